//! Finds the members that keep causing a group's rebalances, and says what to do about them.
//!
//! A consumer that exceeds `max.poll.interval.ms` leaves its group, and joins again at its next poll. Only the Java
//! client says why, and only in the classic protocol. A static member of a classic group stops its heartbeats instead.
//! Member ids change on the way, so a member is recognized by its instance id, or else by its client id and host.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use highwater_client::admin::{CauseKind, CausingMember, RebalanceCause, RebalanceHistory};

use crate::units;

/// How far back the disruptions of a member count.
const WINDOW_MS: i64 = 60 * 60 * 1000;
/// The number of disruptions from which on a member is named.
const MIN_DISRUPTIONS: usize = 3;
/// Part of the reason with which the Java client leaves a classic group when it has exceeded `max.poll.interval.ms`.
const POLL_TIMEOUT_REASON: &str = "poll timeout has expired";

/// A member that has left, timed out or changed its subscription several times in the last hour.
pub struct Culprit<'a> {
    /// The member, as of its last disruption.
    pub member: &'a CausingMember,
    /// The number of its disruptions.
    pub count: usize,
    /// Its last disruption.
    pub last: &'a RebalanceCause,
}

/// What stays the same when a member joins again.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identity<'a> {
    Instance(&'a str),
    ClientAndHost(&'a str, &'a str),
}

/// Returns the members that keep causing rebalances, the one with the most disruptions first.
pub fn culprits(history: &RebalanceHistory) -> Vec<Culprit<'_>> {
    let earliest_ms = history.now_ms.saturating_sub(WINDOW_MS);
    let mut by_identity: BTreeMap<Identity<'_>, Culprit<'_>> = BTreeMap::new();
    for rebalance in &history.rebalances {
        for cause in &rebalance.causes {
            let Some(member) = &cause.member else { continue };
            if !cause.kind.is_disruption() || cause.time_ms < earliest_ms {
                continue;
            }

            let identity = match &member.instance {
                Some(instance) => Identity::Instance(instance),
                None => Identity::ClientAndHost(&member.client, &member.host),
            };
            let count = by_identity.get(&identity).map_or(0, |earlier| earlier.count) + 1;
            by_identity.insert(identity, Culprit { member, count, last: cause });
        }
    }

    let mut culprits: Vec<_> = by_identity.into_values().filter(|culprit| culprit.count >= MIN_DISRUPTIONS).collect();
    culprits.sort_by_key(|culprit| Reverse(culprit.count));
    culprits
}

/// Describes a cause in words, such as `client billing on 10.0.0.7 left the group`. Names in it are not escaped.
pub fn describe(cause: &RebalanceCause) -> String {
    let subject = cause.member.as_ref().map_or_else(|| "the group's topics".to_owned(), name);
    format!("{subject} {}", predicate(cause))
}

impl Culprit<'_> {
    /// Says who the member is and what it does. Names in the text are not escaped.
    pub fn summary(&self) -> String {
        format!(
            "{} keeps causing rebalances: {} times in the last hour. The last time, it {}",
            name(self.member),
            self.count,
            predicate(self.last)
        )
    }

    /// Returns the likely reason for the member's last disruption, and what to do about it.
    pub fn advice(&self) -> String {
        let mut interval = "max.poll.interval.ms".to_owned();
        if let Some(timeout) = self.member.rebalance_timeout {
            interval += &format!(" ({})", units::human_duration(timeout));
        }
        let remedy = "process fewer records per poll, or raise that setting";

        match (self.last.kind, self.last.reason.as_deref()) {
            (CauseKind::Left, Some(reason)) if reason.contains(POLL_TIMEOUT_REASON) => {
                format!("It exceeds {interval}: {remedy}")
            }
            (CauseKind::Left, Some(_)) => "Find out from its log why it stops or restarts".to_owned(),
            (CauseKind::Left, None) => {
                format!("Unless it was restarted, it exceeds {interval}: {remedy}")
            }
            (CauseKind::SessionTimeout, _) if self.member.instance.is_some() => {
                format!("It crashes, pauses, loses its connection, or exceeds {interval}: read its log")
            }
            (CauseKind::SessionTimeout, _) => "It crashes, pauses or loses its connection: read its log".to_owned(),
            (CauseKind::RebalanceTimeout, _) => format!("It does not poll within {interval}: {remedy}"),
            _ => "Subscribe once, or check whether topics that match its pattern come and go".to_owned(),
        }
    }
}

fn name(member: &CausingMember) -> String {
    let CausingMember { client, host, .. } = member;
    match &member.instance {
        Some(instance) => format!("instance {instance} (client {client} on {host})"),
        None => format!("client {client} on {host}"),
    }
}

/// Says what the subject of a cause has done, with the reason that its client has sent.
fn predicate(cause: &RebalanceCause) -> String {
    let action = match cause.kind {
        CauseKind::Joined => "joined the group",
        CauseKind::Left => "left the group",
        CauseKind::SessionTimeout => "sent no heartbeat within its session timeout",
        CauseKind::RebalanceTimeout => "did not take part in a rebalance in time",
        CauseKind::SubscriptionChanged => "changed its subscription",
        CauseKind::Rejoined => "asked for a rebalance",
        CauseKind::TopicsChanged => "changed",
        CauseKind::GroupFull => "was removed because the group is full",
        _ => "caused a rebalance",
    };
    match &cause.reason {
        Some(reason) => format!("{action} (\"{reason}\")"),
        None => action.to_owned(),
    }
}
