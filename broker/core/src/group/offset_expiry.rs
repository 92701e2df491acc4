//! Deletion of committed offsets whose topic was deleted, or whose retention time is over.

use std::collections::BTreeSet;

use super::classic::{ClassicGroup, ClassicState};
use super::consumer::ConsumerGroup;
use super::{Decision, Group, GroupMachine, MAX_CHANGES_PER_BATCH};
use crate::machine::LeaderContext;
use crate::record::Change;

/// When the retention time of a group's offsets starts.
pub(super) enum RetentionStart {
    /// Retention starts when the last member left, or at the offset's commit if that is later. The value is the time at
    /// which the last member left, or -1 if the group never had members.
    Emptied(i64),
    /// Retention starts at the offset's commit, and applies only to topics that are not in this set of subscribed
    /// topics.
    Unsubscribed(BTreeSet<String>),
}

impl RetentionStart {
    /// Returns when retention starts for a classic group's offsets, or `None` if none of them can expire in the group's
    /// current state.
    fn of_classic(group: &ClassicGroup) -> Option<Self> {
        if group.protocol_type().is_none() {
            return Some(Self::Emptied(group.state_since().0));
        }
        match group.state() {
            ClassicState::Empty => Some(Self::Emptied(group.state_since().0)),
            ClassicState::Stable => group.subscribed_topics().map(Self::Unsubscribed),
            ClassicState::PreparingRebalance | ClassicState::CompletingRebalance => None,
        }
    }

    /// Returns when retention starts for a consumer group's offsets, or `None` if none of them expire now.
    fn of_consumer(group: &ConsumerGroup) -> Option<Self> {
        if group.is_empty() {
            return Some(Self::Emptied(group.assignment_timestamp));
        }
        (!group.has_unresolved_regex()).then(|| Self::Unsubscribed(group.subscribed_topics()))
    }
}

impl GroupMachine {
    /// Deletes the offsets of deleted topics, as many as fit into one entry.
    pub(super) fn delete_offsets_of_deleted_topics(&mut self, out: &mut Decision) {
        while let Some((name, id)) = self.soft.deleted_topics.first() {
            let changes_left = MAX_CHANGES_PER_BATCH.saturating_sub(out.changes.len());
            if changes_left == 0 {
                return;
            }
            let mut deleted = self.offsets.delete_topic(name, *id, changes_left);
            let pending = self.pending.in_topic(name).take(changes_left - deleted.len());
            deleted.extend(pending.map(|key| Change::offset(&key, None)));
            let is_done = deleted.len() < changes_left;
            out.changes.extend(deleted);
            if !is_done {
                return;
            }
            self.soft.deleted_topics.pop_first();
        }
    }

    pub(super) fn expire_offsets(&mut self, at: &LeaderContext<'_>, out: &mut Decision) {
        let ids: Vec<String> = self.groups.keys().cloned().collect();
        for id in ids {
            let changes_left = MAX_CHANGES_PER_BATCH.saturating_sub(out.changes.len());
            if changes_left <= 1 {
                return;
            }
            let (since, is_unused) = match self.groups.get(&id) {
                None | Some(Group::Share(_)) => continue,
                Some(Group::Classic(group)) => (RetentionStart::of_classic(group), group.is_unused()),
                Some(Group::Consumer(group, _)) => (RetentionStart::of_consumer(group), group.is_empty()),
            };
            let Some(since) = since else { continue };
            let (expired, has_none) = self.offsets.expired(&id, &since, at, changes_left - 1);
            out.changes.extend(expired);
            if has_none && is_unused && !self.pending.has_group(&id) {
                self.delete_group(&id, out);
            } else {
                self.expire_partition_counts(&id, &since, out);
            }
        }
    }

    /// Deletes a group's partition counts for the topics in which it has neither subscribers nor offsets.
    fn expire_partition_counts(&self, id: &str, since: &RetentionStart, out: &mut Decision) {
        for topic in self.partition_counts.topics(id) {
            let is_subscribed = matches!(since, RetentionStart::Unsubscribed(subscribed) if subscribed.contains(topic));
            let has_offsets = self.offsets.partitions(id, topic).next().is_some();
            if !is_subscribed && !has_offsets && out.changes.len() < MAX_CHANGES_PER_BATCH {
                out.changes.push(Change::partition_count(id, topic, None));
            }
        }
    }
}
