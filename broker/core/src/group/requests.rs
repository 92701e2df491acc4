//! Requests to a coordinator, and its replies.

use std::collections::BTreeMap;
use std::collections::BTreeSet;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, PartitionId};
use highwater_protocol::message::consumer_group_describe_response::DescribedGroup as DescribedConsumerGroup;
use highwater_protocol::message::describe_groups_response::DescribedGroup;
use highwater_protocol::message::list_groups_response::ListedGroup;
use highwater_protocol::message::offset_fetch_request::OffsetFetchRequestGroup;
use highwater_protocol::message::offset_fetch_response::OffsetFetchResponseGroup;
use highwater_protocol::message::share_group_describe_response::DescribedGroup as DescribedShareGroup;
use highwater_protocol::message::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, ConsumerGroupHeartbeatResponse,
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, HeartbeatRequest, HeartbeatResponse,
    JoinGroupResponse, LeaveGroupRequest, LeaveGroupResponse, ListGroupsRequest, OffsetCommitRequest,
    OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse, ShareGroupHeartbeatResponse, SyncGroupRequest,
    SyncGroupResponse,
};
use uuid::Uuid;

use super::backup::{Restored, SavedGroup};
use super::classic::Join;
use super::consumer::ConsumerHeartbeat;
use super::share::ShareHeartbeat;
use super::transactional::OffsetsTransaction;
use crate::effect::{VerificationId, WriteMarker};
use crate::producer::{OpenTransaction, ProducerIdAndEpoch};
use crate::queue::{FailedRange, Origin, StoreAnswer, StoreRequest};

/// A request to the coordinator of a group. Topics have their name, and their id if it is known.
pub enum Request {
    /// JoinGroup.
    Join(Join),
    /// SyncGroup.
    Sync(SyncGroupRequest),
    /// Heartbeat, by the classic protocol.
    Heartbeat(HeartbeatRequest),
    /// LeaveGroup.
    Leave(LeaveGroupRequest),
    /// ConsumerGroupHeartbeat: a member joins, stays or leaves.
    ConsumerHeartbeat(ConsumerHeartbeat),
    /// ConsumerGroupDescribe, for the group of this id.
    DescribeConsumer(String),
    /// ShareGroupHeartbeat: a member joins, stays or leaves.
    ShareHeartbeat(ShareHeartbeat),
    /// ShareGroupDescribe, for the group of this id.
    DescribeShare(String),
    /// The leaders of partitions load or save queues.
    StoreQueues(Vec<StoreRequest>),
    /// DescribeShareGroupOffsets, for all topics of the group of this id.
    DescribeQueues(String),
    /// DescribeFailedRecords, for one group.
    DescribeFailures {
        /// Group id.
        group: String,
        /// The size to which the ranges of all its queues are shortened.
        max_bytes: usize,
    },
    /// DescribeFailedRecords, for all groups. The reply is [`Reply::DescribeFailures`].
    SummarizeFailures,
    /// Who has created the share groups of these ids.
    DescribeOrigins(Vec<String>),
    /// AlterShareGroupOffsets, with the known leader epochs of its partitions, by topic id and number (queue rule 5).
    ResetQueues(AlterShareGroupOffsetsRequest, BTreeMap<(Uuid, i32), i32>),
    /// DeleteShareGroupOffsets.
    DeleteQueues(DeleteShareGroupOffsetsRequest),
    /// OffsetCommit.
    CommitOffsets {
        /// Contains only topics that exist.
        request: OffsetCommitRequest,
        /// The request's API version.
        version: i16,
        /// The transaction that the offsets are part of. The request is then a TxnOffsetCommit.
        transaction: Option<OffsetsTransaction>,
    },
    /// The answer of a transaction's coordinator to [`crate::effect::Verify`].
    Verified {
        /// The producer.
        producer: ProducerIdAndEpoch,
        /// The verification that this answers.
        verification: VerificationId,
        /// The entry with which the transaction began, or an error.
        answer: Result<DecisionNumber, ErrorCode>,
    },
    /// End a transaction here.
    WriteMarker(WriteMarker),
    /// Abort a transaction that no coordinator knows. The reply is [`Reply::Noted`] if it has changed or ended since.
    AbortHanging(OpenTransaction),
    /// OffsetFetch.
    FetchOffsets {
        /// The group, with the partitions that exist.
        request: OffsetFetchRequestGroup,
        /// Whether an offset that a transaction is about to replace is an error.
        requires_stable: bool,
    },
    /// DescribeGroups, for the group of this id.
    Describe(String),
    /// ListGroups.
    List(ListGroupsRequest),
    /// DeleteGroups, for the group of this id. Its offsets are deleted too.
    Delete(String),
    /// OffsetDelete.
    DeleteOffsets(OffsetDeleteRequest),
    /// Where all groups continue, for a backup.
    BackUp,
    /// The same for the topics with these ids, which are about to be deleted.
    BackUpTopics(BTreeSet<Uuid>),
    /// Sets offsets in such a topic when it comes back. They must fit into one entry.
    Resume(SavedGroup),
    /// Sets offsets from a backup. They must fit into one entry.
    Restore(SavedGroup),
    /// Sets offsets from the source of a mirror. They must fit into one entry.
    Copy(SavedGroup),
    /// The controller's image changed. Offsets of deleted topics are deleted.
    UpdateCluster,
}

/// The answer to a [`Request`] of the same name.
#[derive(Clone, PartialEq, Debug)]
pub enum Reply {
    /// To a JoinGroup.
    Join(JoinGroupResponse),
    /// To a SyncGroup.
    Sync(SyncGroupResponse),
    /// To a Heartbeat.
    Heartbeat(HeartbeatResponse),
    /// To a LeaveGroup.
    Leave(LeaveGroupResponse),
    /// To a ConsumerGroupHeartbeat.
    ConsumerHeartbeat(ConsumerGroupHeartbeatResponse),
    /// To a ConsumerGroupDescribe.
    DescribeConsumer(DescribedConsumerGroup),
    /// To a ShareGroupHeartbeat.
    ShareHeartbeat(ShareGroupHeartbeatResponse),
    /// To a ShareGroupDescribe.
    DescribeShare(DescribedShareGroup),
    /// One answer for each load or save, in their order.
    QueuesStored(Vec<StoreAnswer>),
    /// All partitions of the group's topics, ordered by name and number.
    DescribeQueues(Vec<ReportedQueue>),
    /// The queues that have failed records.
    DescribeFailures(Vec<ReportedFailures>),
    /// The origins of the share groups that exist, by id.
    DescribeOrigins(BTreeMap<String, Origin>),
    /// To an AlterShareGroupOffsets.
    ResetQueues(AlterShareGroupOffsetsResponse),
    /// To a DeleteShareGroupOffsets.
    DeleteQueues(DeleteShareGroupOffsetsResponse),
    /// To an OffsetCommit.
    CommitOffsets(OffsetCommitResponse),
    /// To an OffsetFetch.
    FetchOffsets(OffsetFetchResponseGroup),
    /// To a DescribeGroups.
    Describe(DescribedGroup),
    /// To a ListGroups.
    List(Vec<ListedGroup>),
    /// To a DeleteGroups.
    Delete(ErrorCode),
    /// To an OffsetDelete.
    DeleteOffsets(OffsetDeleteResponse),
    /// The groups that have offsets or queues.
    BackedUp(Vec<SavedGroup>),
    /// To a restore or a copy.
    Restored(Restored),
    /// The coordinator uses the new image.
    ClusterUpdated,
    /// The answer of a transaction's coordinator was noted.
    Noted,
    /// The transaction has ended here.
    MarkerWritten,
}

/// What metrics show of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupReport {
    /// Group id.
    pub id: String,
    /// Number of members.
    pub members: usize,
    /// Committed offsets.
    pub offsets: Vec<ReportedOffset>,
    /// Assigned partitions without a committed offset.
    pub uncommitted: Vec<super::UncommittedPartition>,
    /// The queues of a share group.
    pub queues: Vec<ReportedQueue>,
}

/// How far a share group has come in a partition, as of the last save.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReportedQueue {
    /// Topic name.
    pub topic: String,
    /// Partition number.
    pub partition: i32,
    /// The first offset that is unfinished and due, or -1 if the queue has not begun.
    pub start: i64,
    /// The offset from which no record was handed out, or -1 if the queue has not begun.
    pub end: i64,
    /// Number of records below `end` that are unfinished and due.
    pub waiting: i64,
    /// Number of records below `end` that wait for their time.
    pub delayed: i64,
    /// Number of those that wait for a retry.
    pub backing_off: i64,
    /// Like `start`, but delayed records count, too.
    pub first_unfinished: i64,
    /// Who has created its group, which decides about the defaults of its settings.
    pub origin: Origin,
    /// Term of the leader whose log these offsets belong to, or 0 if that is unknown.
    pub leader_epoch: i32,
}

/// The failed records of a queue, as of its last save.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReportedFailures {
    /// Group id.
    pub group: String,
    /// Topic name.
    pub topic: String,
    /// Topic id and partition number.
    pub partition: PartitionId,
    /// Term of the leader whose log these offsets belong to, or -1 if that is unknown.
    pub leader_epoch: i32,
    /// The records that it has given up, in ascending order.
    pub ranges: Vec<FailedRange>,
    /// The records without attempts left that its subscription keeps retrying.
    pub blocking: Vec<FailedRange>,
}

/// A committed offset.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReportedOffset {
    /// Topic name.
    pub topic: String,
    /// Partition number.
    pub partition: i32,
    /// The offset.
    pub committed: i64,
}
