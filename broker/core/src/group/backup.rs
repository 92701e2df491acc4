//! What a backup has of groups, and how a coordinator takes it back. Fields may be added, but never changed or removed.

use std::collections::BTreeSet;

use highwater_protocol::coordinator_record::OffsetCommitValue;
use highwater_protocol::message::LeaveGroupRequest;
use highwater_protocol::message::leave_group_request::MemberIdentity;
use prost::Message;
use uuid::Uuid;

use super::classic::ClassicGroup;
use super::share::NO_FENCE;
use super::{Decision, Group, GroupMachine, offsets};
use crate::controller::image::Image;
use crate::machine::LeaderContext;
use crate::queue::{DelayedRecord, FailedRange, StoredQueue};
use crate::record::Change;

/// A group's offsets, as a backup stores them or a mirror copies them.
#[derive(Clone, PartialEq, Message)]
pub struct SavedGroup {
    /// Group id.
    #[prost(string, tag = "1")]
    pub id: String,
    /// The [`crate::queue::Origin`] of a share group, or `None` for other groups.
    #[prost(int32, optional, tag = "2")]
    pub share_origin: Option<i32>,
    /// The committed offsets. For a share group, these are the first unfinished offset of each queue, or -1 for a queue
    /// that has no start offset yet.
    #[prost(message, repeated, tag = "3")]
    pub offsets: Vec<SavedOffset>,
}

/// A group's offset in one partition, as a backup stores it or a mirror copies it.
#[derive(Clone, PartialEq, Message)]
pub struct SavedOffset {
    /// Topic id.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// Topic name.
    #[prost(string, tag = "2")]
    pub topic: String,
    /// Partition number.
    #[prost(int32, tag = "3")]
    pub partition: i32,
    /// The committed offset or, for a share group, the first unfinished offset.
    #[prost(int64, tag = "4")]
    pub offset: i64,
    /// The leader epoch that was committed with the offset, or -1.
    #[prost(int32, tag = "5")]
    pub leader_epoch: i32,
    /// The metadata string that was committed with the offset.
    #[prost(string, tag = "6")]
    pub metadata: String,
    /// The complete state of a share group's queue. It is set only in the last backup of a deleted topic, and only if
    /// the state is not too large.
    #[prost(message, optional, boxed, tag = "7")]
    pub queue: Option<Box<SavedQueue>>,
    /// The failed records that a queue keeps, in ascending order.
    #[prost(message, repeated, tag = "8")]
    pub failed: Vec<FailedRange>,
    /// The topic's partition count as the consumer group last saw it. The group starts partitions that were added later
    /// at offset 0. It is `None` for a group whose consumers assign partitions manually.
    #[prost(int32, optional, tag = "9")]
    pub partition_count: Option<i32>,
}

/// The complete state of a queue in a backup. Unlike a single offset, it also shows which records after the first
/// unfinished one are done.
#[derive(Clone, PartialEq, Message)]
pub struct SavedQueue {
    /// The queue's end offset and its unfinished records.
    #[prost(message, required, tag = "1")]
    pub state: StoredQueue,
    /// The queue's delayed records.
    #[prost(message, repeated, tag = "2")]
    pub delayed: Vec<DelayedRecord>,
}

impl SavedQueue {
    /// Removes the queue's state for all offsets from `end` on, because new records will reuse those offsets.
    pub fn end_at(&mut self, end: i64) {
        self.state.end = self.state.end.min(end);
        self.state.unfinished.retain(|range| range.first < end);
        if let Some(range) = self.state.unfinished.last_mut() {
            range.last = range.last.min(end - 1);
        }
        self.delayed.retain(|record| record.offset < end);
    }
}

/// The outcome of asking a coordinator to restore a group's offsets from a backup, or to copy them from a mirror's
/// source.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Restored {
    /// The group's offsets are set.
    Done,
    /// The caller has to retry later, because the coordinator's metadata image does not show the restore or one of the
    /// topics yet.
    Later,
    /// The offsets were not set, because a group of another type already uses the group id.
    Taken,
    /// The group's offsets are copied, except those that a client has used in this cluster.
    Moved,
}

impl SavedOffset {
    /// Returns the topic id as a `Uuid`.
    pub fn topic_uuid(&self) -> Uuid {
        Uuid::from_slice(&self.topic_id).unwrap_or_default()
    }

    /// Returns the ranges of failed records below `end`, which a restored queue keeps. Records from `end` on are
    /// delivered again anyway.
    pub(super) fn failed_below(&self, end: i64, image: &Image) -> Vec<FailedRange> {
        if !image.has_safe_queues() {
            return Vec::new();
        }
        self.failed.iter().filter_map(|range| range.within(0, end.saturating_sub(1))).collect()
    }
}

impl GroupMachine {
    /// Returns the groups that have offsets or queues.
    pub(super) fn back_up(&self, image: &Image) -> Vec<SavedGroup> {
        let consumers = self.offsets.groups().map(|id| SavedGroup {
            id: id.clone(),
            share_origin: None,
            offsets: self.offsets.back_up(id, &self.partition_counts, image),
        });
        let shares = self.groups.keys().filter_map(|id| self.back_up_queues(id, image));
        consumers.chain(shares).filter(|group| !group.offsets.is_empty()).collect()
    }

    /// Returns all groups' offsets and complete queue states for the topics in `topic_ids`.
    pub(super) fn back_up_topics(&self, image: &Image, topic_ids: &BTreeSet<Uuid>) -> Vec<SavedGroup> {
        let mut groups = self.back_up(image);
        for group in &mut groups {
            group.offsets.retain(|offset| topic_ids.contains(&offset.topic_uuid()));
            if group.share_origin.is_some() {
                self.add_whole_queues(group);
            }
        }
        groups.retain(|group| !group.offsets.is_empty());
        groups
    }

    /// Sets a group's offsets from a backup. This works only while the cluster restore is running, so that a delayed
    /// request cannot move the offsets of a group that is consuming again.
    pub(super) fn restore(&mut self, saved: &SavedGroup, at: &LeaderContext<'_>, out: &mut Decision) -> Restored {
        let image = &at.cluster.image;
        if !image.is_restoring() {
            return Restored::Later;
        }
        if let Some(origin) = saved.share_origin {
            return self.restore_queues(saved, origin, NO_FENCE, at, out);
        }
        if self.is_share(&saved.id, image) {
            return Restored::Taken;
        }

        self.remove_members(&saved.id, at, out);
        self.groups.entry(saved.id.clone()).or_insert_with(|| Group::Classic(ClassicGroup::simple(&saved.id)));
        for offset in &saved.offsets {
            let value = OffsetCommitValue {
                offset: offset.offset,
                leader_epoch: offset.leader_epoch,
                metadata: offset.metadata.clone(),
                commit_timestamp: at.wall.0,
                expire_timestamp: -1,
                topic_id: offset.topic_uuid(),
            };
            out.changes.push(Change::offset(&offsets::key(&saved.id, &offset.topic, offset.partition), Some(&value)));
        }
        self.restore_counts(saved, image, out);
        Restored::Done
    }

    /// Removes the members that joined a group before the restore. They then rejoin, drop their positions and fetch the
    /// restored offsets.
    fn remove_members(&mut self, id: &str, at: &LeaderContext<'_>, out: &mut Decision) {
        let ids: Vec<String> = match self.groups.get(id) {
            Some(Group::Classic(group)) => group.members().map(|(id, _)| id.clone()).collect(),
            Some(Group::Consumer(group, _)) => group.members.keys().cloned().collect(),
            Some(Group::Share(_)) | None => return,
        };
        let members = ids.into_iter().map(|member_id| MemberIdentity { member_id, ..Default::default() }).collect();
        self.leave(&LeaveGroupRequest { group_id: id.to_owned(), members, ..Default::default() }, at, out);
    }
}
