//! The latest rebalances of a group, and their causes.

use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::DescribeRebalancesRequest;
use highwater_protocol::message::describe_rebalances_response::{DescribedCause, DescribedRebalance};
use highwater_protocol::rebalance::CauseKind;

use super::Admin;
use crate::cluster::Needs;
use crate::error::{Kind, Result, check_code};

/// The latest rebalances of a group. Times are in milliseconds since the Unix epoch, by the coordinator's clock.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RebalanceHistory {
    /// When the coordinator answered.
    pub now_ms: i64,
    /// How far back the history reaches. Earlier rebalances were forgotten, or happened under another coordinator.
    pub since_ms: i64,
    /// The rebalances, the oldest first.
    pub rebalances: Vec<Rebalance>,
}

/// One rebalance of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Rebalance {
    /// When the rebalance began, in milliseconds since the Unix epoch.
    pub started_ms: i64,
    /// How long it took until the group was stable or empty, or `None` if the group is still rebalancing.
    pub duration: Option<Duration>,
    /// What started the rebalance, followed by what prolonged it.
    pub causes: Vec<RebalanceCause>,
    /// The number of further causes, which the coordinator has not kept.
    pub omitted_causes: u32,
}

/// Something that started or prolonged a rebalance.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RebalanceCause {
    /// What happened.
    pub kind: CauseKind,
    /// When it happened, in milliseconds since the Unix epoch.
    pub time_ms: i64,
    /// The member that caused the rebalance, or `None` if a change of topics did.
    pub member: Option<CausingMember>,
    /// The reason that the client sent. Java clients send one in the classic protocol.
    pub reason: Option<String>,
}

/// A member that caused a rebalance. The coordinator shortens very long names.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CausingMember {
    /// The member id, which may change with each join.
    pub id: String,
    /// The `group.instance.id` of a static member.
    pub instance: Option<String>,
    /// The client id.
    pub client: String,
    /// The client's host.
    pub host: String,
    /// The member's rebalance timeout, which consumers set to their `max.poll.interval.ms`.
    pub rebalance_timeout: Option<Duration>,
}

impl Admin {
    /// Returns the latest rebalances of a consumer group of either protocol. Returns `None` if the coordinator keeps no
    /// such history, as with Apache Kafka and Highwater 0.5.0. A share group has no rebalances.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// if let Some(history) = admin.describe_rebalances("billing").await? {
    ///     println!("{} rebalances since {}", history.rebalances.len(), history.since_ms);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn describe_rebalances(&self, group: &str) -> Result<Option<RebalanceHistory>> {
        let request = DescribeRebalancesRequest { group_id: group.to_owned() };
        let (_, response) = match self.call_coordinator(group, &request, |response| Some(response.error_code)).await {
            Err(error) if error.kind() == Kind::Protocol => return Ok(None),
            answer => answer?,
        };
        let checked = check_code(response.error_code, || format!("listing the rebalances of group {group}"), None);
        checked.needs(&self.client, Operation::Describe, group)?;

        let rebalances = response.rebalances.into_iter().map(rebalance).collect();
        Ok(Some(RebalanceHistory { now_ms: response.now_ms, since_ms: response.since_ms, rebalances }))
    }
}

fn rebalance(described: DescribedRebalance) -> Rebalance {
    Rebalance {
        started_ms: described.started_ms,
        duration: duration(described.duration_ms),
        causes: described.causes.into_iter().map(cause).collect(),
        omitted_causes: u32::try_from(described.omitted_causes).unwrap_or(0),
    }
}

fn cause(described: DescribedCause) -> RebalanceCause {
    let member = non_empty(described.member_id).map(|id| CausingMember {
        id,
        instance: non_empty(described.instance_id),
        client: described.client_id,
        host: described.client_host,
        rebalance_timeout: duration(i64::from(described.rebalance_timeout_ms)),
    });
    RebalanceCause {
        kind: CauseKind::from_number(described.kind),
        time_ms: described.time_ms,
        member,
        reason: non_empty(described.reason),
    }
}

/// Converts milliseconds to a duration, or to `None` if they are negative.
fn duration(ms: i64) -> Option<Duration> {
    u64::try_from(ms).ok().map(Duration::from_millis)
}

fn non_empty(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}
