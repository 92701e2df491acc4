//! Commits offset 0 in the partitions that are added to the topics of a group.
//!
//! A member with `auto.offset.reset=latest` begins at the end of a partition that has no committed offset. It may get
//! an added partition minutes after the producers did, and would skip what they have written since.
//!
//! So the coordinator stores a topic's partition count when it first assigns one of its partitions to a member. If the
//! topic grows, one entry commits offset 0 in the added partitions and raises the count. From then on these are
//! ordinary offsets: they can be reset, be deleted and expire, and do not come back. The cost is one record for each
//! topic of a group, and a look at all groups whenever topics change.
//!
//! A stopped group gets no assignment. If it had members before level 17, its committed offsets say which topics to
//! count. If it comes from a backup or a mirror, the counts come with its offsets.

use std::collections::BTreeSet;

use highwater_protocol::coordinator_record::{OffsetCommitValue, PartitionCountValue};
use highwater_protocol::message::offset_fetch_request::OffsetFetchRequestGroup;

use super::mirror::COPIED;
use super::uncommitted::assigned_partitions;
use super::{Decision, Group, GroupMachine, MAX_CHANGES_PER_BATCH, Reply, SavedGroup, embedded, offsets};
use crate::controller::image::{Image, Topic};
use crate::machine::LeaderContext;
use crate::memory::MemoryPressure;
use crate::record::Change;

/// The largest size in bytes of a record that stores a committed offset or a topic's partition count, excluding the
/// group id.
const RECORD_BYTES: usize = 512;

impl GroupMachine {
    /// Stores the partition count of each topic that the replies in `out` assign to members of a group, so that
    /// partitions added later can be detected.
    pub(super) fn count_assigned_topics(&mut self, id: &str, at: &LeaderContext<'_>, out: &mut Decision) {
        let image = &at.cluster.image;
        let has_other_members = matches!(self.groups.get(id), Some(Group::Classic(group)) if !group.has_consumers());
        if has_other_members || !image.has_partition_counts() {
            return;
        }

        let mut names = BTreeSet::new();
        for (_, reply) in &out.replies {
            names.extend(assigned_topics(reply, image).into_iter().map(|topic| topic.name.as_str()));
        }
        if !self.raise_counts(id, &names, at, out) {
            self.soft.outdated_counts.insert(id.to_owned());
        }
    }

    /// Stores the topic partition counts that come with the offsets of a restored or mirrored group, unless the group
    /// already has its own. The topics need not exist yet.
    pub(super) fn restore_counts(&self, saved: &SavedGroup, image: &Image, out: &mut Decision) {
        if !image.has_partition_counts() {
            return;
        }

        let mut names = BTreeSet::new();
        for offset in &saved.offsets {
            let Some(partitions) = offset.partition_count else { continue };
            let topic_id = offset.topic_uuid();
            let has_count = self.partition_counts.get_by_id(&saved.id, &offset.topic, topic_id).is_some();
            if !has_count && names.insert(&offset.topic) {
                let value = PartitionCountValue { topic_id, partitions };
                out.changes.push(Change::partition_count(&saved.id, &offset.topic, Some(&value)));
            }
        }
    }

    /// Marks the groups whose stored partition counts need an update, because a topic that they use has no stored count
    /// or has gained partitions.
    pub(super) fn find_outdated_counts(&mut self, image: &Image) {
        if !image.has_partition_counts() {
            return;
        }
        for (id, group) in &self.groups {
            let mut topics = self.used_topics(id, group, image).into_iter().filter_map(|name| image.topic(name));
            if topics.any(|topic| self.is_outdated(id, topic)) {
                self.soft.outdated_counts.insert(id.clone());
            }
        }
    }

    /// Updates the stored partition counts of the groups that are marked as outdated, as many as fit into one log
    /// entry.
    pub(super) fn update_counts(&mut self, at: &LeaderContext<'_>, out: &mut Decision) {
        while let Some(id) = self.soft.outdated_counts.first() {
            // A stopped group can do without these offsets until a member is assigned the topic again.
            let is_served = |group: &&Group| group.member_count() > 0 || at.memory == MemoryPressure::Enough;
            if let Some(group) = self.groups.get(id).filter(is_served) {
                let names = self.used_topics(id, group, &at.cluster.image);
                if !self.raise_counts(id, &names, at, out) {
                    return;
                }
            }
            self.soft.outdated_counts.pop_first();
        }
    }

    /// Whether the client has to retry an OffsetFetch later, because it asks for a newly added partition for which the
    /// coordinator is about to commit offset 0. Without a committed offset, the member could start at the log end and
    /// skip records.
    pub(super) fn holds_back(&mut self, request: &OffsetFetchRequestGroup, image: &Image) -> bool {
        let id = &request.group_id;
        let Some(group) = self.groups.get(id).filter(|group| group.member_count() > 0) else { return false };

        for requested in request.topics.iter().flatten() {
            let Some(topic) = image.topic(&requested.name) else { continue };
            let Some(count) = self.partition_counts.get(id, topic) else { continue };
            let Some(first) = requested.partition_indexes.iter().copied().filter(|index| *index >= count).min() else {
                continue;
            };

            if first < partition_count(topic) {
                self.soft.outdated_counts.insert(id.clone());
                return true;
            }
            // The leader of a classic group may have learned of the partition before this node has.
            if is_assigned_by_leader(group, &topic.name, first) {
                return true;
            }
        }
        false
    }

    /// Returns the names of the existing topics for which a group has a stored partition count, or whose partitions are
    /// assigned to its members. If consumers have ever joined the group, the topics with committed offsets are included
    /// too.
    fn used_topics<'a>(&self, id: &str, group: &Group, image: &'a Image) -> BTreeSet<&'a str> {
        let mut names: BTreeSet<&str> = assigned_partitions(group, image).into_keys().map(|(name, _)| name).collect();
        for name in self.partition_counts.topics(id) {
            let topic = image.topic(name).filter(|topic| self.partition_counts.get(id, topic).is_some());
            names.extend(topic.map(|topic| topic.name.as_str()));
        }

        if has_had_consumers(group) {
            names.extend(self.offsets.existing_topics(id, image).map(|topic| topic.name.as_str()));
        }
        names
    }

    fn is_outdated(&self, id: &str, topic: &Topic) -> bool {
        self.partition_counts.get(id, topic).is_none_or(|count| count < partition_count(topic))
    }

    /// Stores a group's current partition counts for the topics in `names`, and commits offset 0 for partitions that
    /// were added since the last count. Returns whether all records fit into the log entry.
    fn raise_counts(&self, id: &str, names: &BTreeSet<&str>, at: &LeaderContext<'_>, out: &mut Decision) -> bool {
        // At least one offset and its count have to fit.
        let max_changes = (at.config.max_message_bytes / (id.len() + RECORD_BYTES)).clamp(2, MAX_CHANGES_PER_BATCH);
        let topics = names.iter().filter_map(|name| at.cluster.image.topic(name));

        for topic in topics.filter(|topic| self.is_outdated(id, topic)) {
            let mut count = self.partition_counts.get(id, topic).unwrap_or(partition_count(topic));
            if out.changes.len() + 2 > max_changes {
                return false;
            }
            while count < partition_count(topic) && out.changes.len() + 2 <= max_changes {
                out.changes.extend(self.first_offset(id, topic, count, at));
                count += 1;
            }

            let value = PartitionCountValue { topic_id: topic.id, partitions: count };
            out.changes.push(Change::partition_count(id, &topic.name, Some(&value)));
            if count < partition_count(topic) {
                return false;
            }
        }
        true
    }

    /// Returns the record that commits offset 0 for a newly added partition, or `None` if the group already has a
    /// committed offset or a pending transactional offset there.
    fn first_offset(&self, id: &str, topic: &Topic, partition: i32, at: &LeaderContext<'_>) -> Option<Change> {
        let key = offsets::key(id, &topic.name, partition);
        let stored = self.offsets.get(&key).filter(|stored| stored.topic_id.is_nil() || stored.topic_id == topic.id);
        if stored.is_some() || self.pending.has(id, &topic.name, partition) {
            return None;
        }

        // No client has chosen this offset, so a mirror may replace it with that of its source.
        let is_mirrored = at.cluster.image.mirrors.topic(&topic.name).is_some();
        let value = OffsetCommitValue {
            offset: 0,
            leader_epoch: -1,
            metadata: String::new(),
            commit_timestamp: if is_mirrored { COPIED } else { at.wall.0 },
            expire_timestamp: -1,
            topic_id: topic.id,
        };
        Some(Change::offset(&key, Some(&value)))
    }
}

/// Returns the existing topics whose partitions a SyncGroup or ConsumerGroupHeartbeat reply assigns to a consumer.
fn assigned_topics<'a>(reply: &Reply, image: &'a Image) -> Vec<&'a Topic> {
    let mut topics: Vec<&Topic> = Vec::new();
    match reply {
        Reply::Sync(response) => {
            let assignment = embedded::read_assignment(&response.assignment).unwrap_or_default();
            for (name, _) in &assignment.partitions {
                topics.extend(image.topic(name).map(|topic| &**topic));
            }
        }
        Reply::ConsumerHeartbeat(response) => {
            for assigned in response.assignment.iter().flat_map(|assignment| &assignment.topic_partitions) {
                topics.extend(image.topic_by_id(assigned.topic_id).map(|topic| &**topic));
            }
        }
        _ => {}
    }
    topics
}

/// Whether consumers have ever joined a group as members. Consumers that assign partitions manually never join; they
/// only commit offsets.
fn has_had_consumers(group: &Group) -> bool {
    match group {
        Group::Classic(group) => group.has_consumers(),
        Group::Consumer(..) => true,
        Group::Share(_) => false,
    }
}

/// Whether the leader of a classic group has assigned this partition to a member. The partition need not exist in this
/// node's metadata.
fn is_assigned_by_leader(group: &Group, topic: &str, partition: i32) -> bool {
    let Group::Classic(group) = group else { return false };
    let assignments = group.members().filter_map(|(_, member)| embedded::read_assignment(&member.assignment).ok());
    let mut assigned = assignments.flat_map(|assignment| assignment.partitions);
    assigned.any(|(name, partitions)| name == topic && partitions.contains(&partition))
}

fn partition_count(topic: &Topic) -> i32 {
    i32::try_from(topic.partitions.len()).expect("partitions are numbered with 32 bits")
}
