//! The latest rebalances of a group.

use highwater_client::admin::{CausingMember, Rebalance, RebalanceCause, RebalanceHistory};
use serde::Serialize;

use crate::rebalances::{Culprit, culprits};

/// The latest rebalances of a group, and the members that keep causing them.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RebalanceHistoryStatus {
    /// How far back the history reaches, in milliseconds since 1970. A new coordinator starts a new history.
    since_ms: i64,
    /// The rebalances, the oldest first.
    recent: Vec<RebalanceStatus>,
    /// The members that have left, timed out or changed their subscription at least three times in the last hour.
    culprits: Vec<CulpritStatus>,
}

impl From<&RebalanceHistory> for RebalanceHistoryStatus {
    fn from(history: &RebalanceHistory) -> Self {
        Self {
            since_ms: history.since_ms,
            recent: history.rebalances.iter().map(Into::into).collect(),
            culprits: culprits(history).iter().map(Into::into).collect(),
        }
    }
}

/// One rebalance of a group.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct RebalanceStatus {
    /// Milliseconds since 1970.
    started_ms: i64,
    /// The time until the group was stable or empty, or null if it is still rebalancing.
    duration_ms: Option<u128>,
    /// What started the rebalance, followed by what prolonged it.
    causes: Vec<RebalanceCauseStatus>,
    /// The number of further causes, which the coordinator has not kept.
    omitted_causes: u32,
}

impl From<&Rebalance> for RebalanceStatus {
    fn from(rebalance: &Rebalance) -> Self {
        Self {
            started_ms: rebalance.started_ms,
            duration_ms: rebalance.duration.map(|duration| duration.as_millis()),
            causes: rebalance.causes.iter().map(Into::into).collect(),
            omitted_causes: rebalance.omitted_causes,
        }
    }
}

/// Something that started or prolonged a rebalance.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct RebalanceCauseStatus {
    /// The name of the cause, such as `left` or `session_timeout`.
    kind: String,
    /// Milliseconds since 1970.
    time_ms: i64,
    /// The member that caused the rebalance, or null if a change of topics did.
    member: Option<CausingMemberStatus>,
    /// The reason that the client sent.
    reason: Option<String>,
}

impl From<&RebalanceCause> for RebalanceCauseStatus {
    fn from(cause: &RebalanceCause) -> Self {
        Self {
            kind: cause.kind.name().to_owned(),
            time_ms: cause.time_ms,
            member: cause.member.as_ref().map(Into::into),
            reason: cause.reason.clone(),
        }
    }
}

/// A member that caused a rebalance.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct CausingMemberStatus {
    /// The member id, which may change with each join.
    id: String,
    /// The instance id of a static member.
    instance: Option<String>,
    /// The client id.
    client: String,
    host: String,
    /// The member's rebalance timeout, which consumers set to their `max.poll.interval.ms`.
    rebalance_timeout_ms: Option<u128>,
}

impl From<&CausingMember> for CausingMemberStatus {
    fn from(member: &CausingMember) -> Self {
        Self {
            id: member.id.clone(),
            instance: member.instance.clone(),
            client: member.client.clone(),
            host: member.host.clone(),
            rebalance_timeout_ms: member.rebalance_timeout.map(|timeout| timeout.as_millis()),
        }
    }
}

/// A member that keeps causing rebalances.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct CulpritStatus {
    member: CausingMemberStatus,
    /// How often the member has left, timed out or changed its subscription in the last hour.
    count: usize,
    /// When it last did so, in milliseconds since 1970.
    last_ms: i64,
    /// Who the member is and what it does, in words.
    summary: String,
    /// The likely reason, and what to do about it.
    advice: String,
}

impl From<&Culprit<'_>> for CulpritStatus {
    fn from(culprit: &Culprit<'_>) -> Self {
        Self {
            member: culprit.member.into(),
            count: culprit.count,
            last_ms: culprit.last.time_ms,
            summary: culprit.summary(),
            advice: culprit.advice(),
        }
    }
}
