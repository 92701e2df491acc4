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

/// Where a group continues.
#[derive(Clone, PartialEq, Message)]
pub struct SavedGroup {
    /// Group id.
    #[prost(string, tag = "1")]
    pub id: String,
    /// Of a share group: its [`crate::queue::Origin`].
    #[prost(int32, optional, tag = "2")]
    pub share_origin: Option<i32>,
    /// The committed offsets, or the first unfinished offset of each queue, with -1 for one that has not begun.
    #[prost(message, repeated, tag = "3")]
    pub offsets: Vec<SavedOffset>,
}

/// Where a group continues in one partition.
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
    /// The offset.
    #[prost(int64, tag = "4")]
    pub offset: i64,
    /// The leader epoch that was committed with it, or -1.
    #[prost(int32, tag = "5")]
    pub leader_epoch: i32,
    /// The text that was committed with it.
    #[prost(string, tag = "6")]
    pub metadata: String,
    /// In the last backup of a deleted topic: the whole queue, unless that is too large.
    #[prost(message, optional, boxed, tag = "7")]
    pub queue: Option<Box<SavedQueue>>,
    /// The failed records that a queue keeps, in ascending order.
    #[prost(message, repeated, tag = "8")]
    pub failed: Vec<FailedRange>,
    /// How many partitions of the topic a consumer group knows about. It starts later ones at offset 0. A group whose
    /// consumers assign their own partitions has no count.
    #[prost(int32, optional, tag = "9")]
    pub partition_count: Option<i32>,
}

/// A queue that also knows which records after its first unfinished one are done.
#[derive(Clone, PartialEq, Message)]
pub struct SavedQueue {
    /// Its end, and its unfinished records.
    #[prost(message, required, tag = "1")]
    pub state: StoredQueue,
    /// Its delayed records.
    #[prost(message, repeated, tag = "2")]
    pub delayed: Vec<DelayedRecord>,
}

impl SavedQueue {
    /// Forgets the records from an offset on, because others will get their offsets.
    pub fn end_at(&mut self, end: i64) {
        self.state.end = self.state.end.min(end);
        self.state.unfinished.retain(|range| range.first < end);
        if let Some(range) = self.state.unfinished.last_mut() {
            range.last = range.last.min(end - 1);
        }
        self.delayed.retain(|record| record.offset < end);
    }
}

/// What became of a group that a coordinator was to restore or copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Restored {
    /// The group's offsets are set.
    Done,
    /// The coordinator's image lacks the restore, or a topic.
    Later,
    /// A group of another type has its id.
    Taken,
    /// The group's offsets are copied, except those that a client has used in this cluster.
    Moved,
}

impl SavedOffset {
    /// Returns the id of its topic.
    pub fn topic_uuid(&self) -> Uuid {
        Uuid::from_slice(&self.topic_id).unwrap_or_default()
    }

    /// Returns the failed records to store for a queue with this end. Later ones are delivered again anyway.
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

    /// Returns the offsets and the whole queues in some topics.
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

    /// Sets offsets of a group, only while groups are closed: a late request must not move a group that runs again.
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

    /// Makes the consumers that came before the restore join again, so that they drop their positions and fetch the offsets.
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
