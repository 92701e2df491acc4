//! Assigns the partitions of a classic group. Pure functions from subscriptions and owned partitions to an assignment.

mod cooperative_sticky;
mod range;
mod round_robin;

use std::collections::BTreeMap;
use std::str::FromStr;

use super::PartitionSet;
use super::subscription::MemberSubscription;
use crate::error::{Error, Result};
use crate::property;

/// How a classic group assigns partitions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Assignor {
    /// Consecutive partitions of each topic, so that one member gets the same partition numbers of several topics.
    Range,
    /// The partitions of all topics are dealt out to the members one by one.
    RoundRobin,
    /// As balanced as possible with as few moves as possible. If all members support nothing else, a rebalance
    /// interrupts only the partitions that move.
    CooperativeSticky,
}

impl FromStr for Assignor {
    type Err = Error;

    fn from_str(name: &str) -> Result<Self> {
        let name = match name.strip_prefix("org.apache.kafka.clients.consumer.") {
            Some("RangeAssignor") => Self::Range.name(),
            Some("RoundRobinAssignor") => Self::RoundRobin.name(),
            Some("CooperativeStickyAssignor") => Self::CooperativeSticky.name(),
            _ => name,
        };
        let known = [Self::Range, Self::RoundRobin, Self::CooperativeSticky].into_iter();
        known.into_iter().find(|assignor| assignor.name().eq_ignore_ascii_case(name)).ok_or_else(|| {
            property::invalid_value("partition.assignment.strategy", name, "range, roundrobin or cooperative-sticky")
        })
    }
}

/// Partition counts by topic.
pub(crate) type Counts = BTreeMap<String, i32>;
/// Assigned partitions by member id.
pub(crate) type Assignments = BTreeMap<String, PartitionSet>;

/// A member and its subscription.
#[derive(Clone, Debug)]
pub(crate) struct Subscriber {
    pub(crate) id: String,
    pub(crate) instance: Option<String>,
    pub(crate) subscription: MemberSubscription,
}

impl Subscriber {
    /// Returns the order of members. Static ones come first, by instance id, so that they keep their partitions after a
    /// restart with a new member id.
    fn sort_key(&self) -> (bool, &str) {
        (self.instance.is_none(), self.instance.as_deref().unwrap_or(&self.id))
    }

    fn wants(&self, topic: &str) -> bool {
        self.subscription.topics.iter().any(|wanted| wanted == topic)
    }
}

impl Assignor {
    /// Returns Kafka's name of the assignor.
    pub fn name(self) -> &'static str {
        match self {
            Self::Range => "range",
            Self::RoundRobin => "roundrobin",
            Self::CooperativeSticky => "cooperative-sticky",
        }
    }

    pub(crate) fn assign(self, mut members: Vec<Subscriber>, counts: &Counts) -> Assignments {
        members.sort_by(|member, other| member.sort_key().cmp(&other.sort_key()));
        match self {
            Self::Range => range::assign(&members, counts),
            Self::RoundRobin => round_robin::assign(&members, counts),
            Self::CooperativeSticky => cooperative_sticky::assign(&members, counts),
        }
    }
}

/// Returns an assignment without partitions for every member.
fn empty_assignments(members: &[Subscriber]) -> Assignments {
    members.iter().map(|member| (member.id.clone(), PartitionSet::new())).collect()
}

#[cfg(test)]
mod tests;
