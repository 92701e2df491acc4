//! Requests to the coordinator of a consumer group or share group, each with the type of its reply.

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
use super::transactional::OffsetsTransaction;
use crate::effect::{self, VerificationId};
use crate::producer::{OpenTransaction, ProducerIdAndEpoch};
use crate::queue::{FailedRange, Origin, StoreAnswer, StoreRequest};
use crate::typed_request::{FromReply, declare_replies, declare_requests};

declare_requests! {
    /// A request to the coordinator of a group. Topics have their name, and their id if it is known.
    pub enum Request -> Reply {
        /// JoinGroup.
        Join(join: super::Join) -> JoinGroupResponse,
        /// SyncGroup.
        Sync(request: SyncGroupRequest) -> SyncGroupResponse,
        /// Heartbeat, by the classic protocol.
        Heartbeat(request: HeartbeatRequest) -> HeartbeatResponse,
        /// LeaveGroup.
        Leave(request: LeaveGroupRequest) -> LeaveGroupResponse,
        /// ConsumerGroupHeartbeat: a member joins, stays or leaves.
        ConsumerHeartbeat(heartbeat: super::ConsumerHeartbeat) -> ConsumerGroupHeartbeatResponse,
        /// ConsumerGroupDescribe, for the group of this id.
        DescribeConsumer(group: String) -> DescribedConsumerGroup,
        /// ShareGroupHeartbeat: a member joins, stays or leaves.
        ShareHeartbeat(heartbeat: super::ShareHeartbeat) -> ShareGroupHeartbeatResponse,
        /// ShareGroupDescribe, for the group of this id.
        DescribeShare(group: String) -> DescribedShareGroup,
        /// The leaders of partitions load or save queues.
        StoreQueues(requests: Vec<StoreRequest>) -> Vec<StoreAnswer>,
        /// DescribeShareGroupOffsets, for all topics of the group of this id.
        DescribeQueues(group: String) -> Vec<ReportedQueue>,
        /// DescribeFailedRecords, for one group.
        DescribeFailures {
            /// Group id.
            group: String,
            /// The size to which the ranges of all its queues are shortened.
            max_bytes: usize,
        } -> Vec<ReportedFailures>,
        /// DescribeFailedRecords, for all groups.
        SummarizeFailures -> Vec<ReportedFailures>,
        /// Who has created the share groups of these ids.
        DescribeOrigins(groups: Vec<String>) -> BTreeMap<String, Origin>,
        /// AlterShareGroupOffsets, with the known leader epochs of its partitions, by topic id and number
        /// (queue rule 5).
        ResetQueues(request: AlterShareGroupOffsetsRequest, epochs: BTreeMap<(Uuid, i32), i32>)
            -> AlterShareGroupOffsetsResponse,
        /// DeleteShareGroupOffsets.
        DeleteQueues(request: DeleteShareGroupOffsetsRequest) -> DeleteShareGroupOffsetsResponse,
        /// OffsetCommit.
        CommitOffsets {
            /// Contains only topics that exist.
            request: OffsetCommitRequest,
            /// The request's API version.
            version: i16,
            /// The transaction that the offsets are part of. The request is then a TxnOffsetCommit.
            transaction: Option<OffsetsTransaction>,
        } -> OffsetCommitResponse,
        /// The answer of a transaction's coordinator to [`crate::effect::Verify`].
        Verified {
            /// The producer.
            producer: ProducerIdAndEpoch,
            /// The verification that this answers.
            verification: VerificationId,
            /// The entry with which the transaction began, or an error.
            answer: Result<DecisionNumber, ErrorCode>,
        } -> (),
        /// End a transaction here.
        WriteMarker(marker: effect::WriteMarker) -> (),
        /// Abort a transaction that no coordinator knows. The reply is false if it has changed or ended since.
        AbortHanging(transaction: OpenTransaction) -> bool,
        /// OffsetFetch.
        FetchOffsets {
            /// The group, with the partitions that exist.
            request: OffsetFetchRequestGroup,
            /// Whether an offset that a transaction is about to replace is an error.
            requires_stable: bool,
        } -> OffsetFetchResponseGroup,
        /// DescribeGroups, for the group of this id.
        Describe(group: String) -> DescribedGroup,
        /// ListGroups.
        List(request: ListGroupsRequest) -> Vec<ListedGroup>,
        /// DeleteGroups, for the group of this id. Its offsets are deleted too.
        Delete(group: String) -> ErrorCode,
        /// OffsetDelete.
        DeleteOffsets(request: OffsetDeleteRequest) -> OffsetDeleteResponse,
        /// Where all groups continue, for a backup.
        BackUp -> Vec<SavedGroup>,
        /// Where all groups continue in the topics with these ids, which are about to be deleted.
        BackUpTopics(topic_ids: BTreeSet<Uuid>) -> Vec<SavedGroup>,
        /// Sets offsets in a deleted topic when it comes back. They must fit into one entry.
        Resume(group: SavedGroup) -> Restored,
        /// Sets offsets from a backup. They must fit into one entry.
        Restore(group: SavedGroup) -> Restored,
        /// Sets offsets from the source of a mirror. They must fit into one entry.
        Copy(group: SavedGroup) -> Restored,
        /// The controller's image changed. Offsets of deleted topics are deleted.
        UpdateCluster -> (),
    }
}

declare_replies! {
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
}

impl FromReply<Reply> for () {
    fn from_reply(reply: Reply) -> Option<Self> {
        matches!(reply, Reply::ClusterUpdated | Reply::Noted | Reply::MarkerWritten).then_some(())
    }
}

/// Whether a marker was written.
impl FromReply<Reply> for bool {
    fn from_reply(reply: Reply) -> Option<Self> {
        match reply {
            Reply::MarkerWritten => Some(true),
            Reply::Noted => Some(false),
            _ => None,
        }
    }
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
    /// Number of records that wait for a retry.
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
