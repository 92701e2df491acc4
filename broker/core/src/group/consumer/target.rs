//! The target assignment of a group epoch, computed by an assignor.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::error_code::ErrorCode;
use uuid::Uuid;

use super::assignors::{self, Spec, Subscriber};
use super::member::{Member, Partitions};
use super::{ConsumerGroup, ConsumerRecords, GroupError};
use crate::group::Context;
use crate::record::Change;

/// The members of a group, with the changes of the current request.
pub(super) struct Membership<'a> {
    members: BTreeMap<&'a str, &'a Member>,
    /// The id of a returning static member, and the id of the member whose target assignment it takes over.
    former: Option<(&'a str, &'a str)>,
}

impl<'a> Membership<'a> {
    /// Returns the members with one changed or new member, which may replace a static member.
    pub(super) fn with(group: &'a ConsumerGroup, id: &'a str, member: &'a Member, replaces: Option<&'a str>) -> Self {
        let mut members: BTreeMap<&str, &Member> = group.members.iter().map(|(id, of)| (id.as_str(), of)).collect();
        if let Some(replaced) = replaces {
            members.remove(replaced);
        }
        members.insert(id, member);
        Self { members, former: replaces.map(|replaced| (id, replaced)) }
    }

    pub(super) fn members(&self) -> impl Iterator<Item = &'a Member> {
        self.members.values().copied()
    }

    fn target(&self, group: &ConsumerGroup, id: &str) -> Option<Partitions> {
        match self.former {
            Some((successor, former)) if successor == id => group.target.get(former).cloned(),
            _ => group.target.get(id).cloned(),
        }
    }
}

/// Computes the target assignment for an epoch. Writes a record for each member whose part changes.
pub(super) fn compute(
    group: &ConsumerGroup,
    membership: &Membership<'_>,
    epoch: i32,
    at: Context<'_>,
    out: &mut Vec<Change>,
) -> BTreeMap<String, Partitions> {
    debug_assert!(epoch > group.assignment_epoch, "epoch {epoch} gets a second target (heartbeat step 2)");

    // Most members of a group have the same subscription.
    let mut subscriptions: BTreeMap<(&BTreeSet<String>, &str), BTreeSet<Uuid>> = BTreeMap::new();
    let mut members: BTreeMap<String, Subscriber> = BTreeMap::new();
    for (id, member) in &membership.members {
        let topics = subscriptions.entry((&member.topics, &member.regex));
        let subscriber = Subscriber {
            instance_id: member.instance_id.clone(),
            topics: topics.or_insert_with(|| group.subscribed_ids(member, at.image)).clone(),
            assigned: membership.target(group, id).unwrap_or_default(),
        };
        members.insert((*id).to_owned(), subscriber);
    }

    let ids = members.values().flat_map(|member| &member.topics);
    let partitions = ids.filter_map(|id| {
        let topic = at.image.topic_by_id(*id)?;
        Some((*id, i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX)))
    });
    let spec = Spec { topics: partitions.collect(), members };

    let config = &at.config.consumer;
    let preferred = ConsumerGroup::preferred_assignor(membership.members());
    let assignor = config.assignors.iter().find(|assignor| preferred.as_deref() == Some(assignor.name()));
    let target = assignors::assign(assignor.copied().unwrap_or_else(|| config.default_assignor()), &spec);

    let records = ConsumerRecords(&group.id);
    for (id, partitions) in &target {
        if membership.target(group, id).as_ref() != Some(partitions) {
            out.push(records.target_member(id, Some(partitions)));
        }
    }
    out.push(records.target(Some((epoch, at.wall.0))));
    target
}

impl ConsumerGroup {
    /// Whether `interval_ms` has passed since the last target assignment was computed. As in Kafka, this interval
    /// combines several changes into one assignment.
    pub(super) fn may_assign(&self, wall: i64, interval_ms: i64) -> bool {
        let wait = self.assignment_timestamp..self.assignment_timestamp.saturating_add(interval_ms);
        self.is_empty() || self.assignment_timestamp == 0 || !wait.contains(&wall)
    }

    /// Rejects a new member if the group is full.
    pub(super) fn check_max_size(&self, id: &str, instance: Option<&str>, max_size: usize) -> Result<(), GroupError> {
        let is_known = self.members.contains_key(id)
            || instance.is_some_and(|instance| self.static_members.contains_key(instance));
        if is_known || self.members.len() < max_size {
            return Ok(());
        }
        let message = format!("Group {} is full: group.consumer.max.size is {max_size}.", self.id);
        Err(GroupError::new(ErrorCode::GroupMaxSizeReached, message))
    }
}
