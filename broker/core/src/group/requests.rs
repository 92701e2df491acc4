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
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, DescribeRebalancesResponse, HeartbeatRequest,
    HeartbeatResponse, JoinGroupResponse, LeaveGroupRequest, LeaveGroupResponse, ListGroupsRequest,
    OffsetCommitRequest, OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse, ShareGroupHeartbeatResponse,
    SyncGroupRequest, SyncGroupResponse,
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
        /// Requests from partition leaders to load or save the state of their queues.
        StoreQueues(requests: Vec<StoreRequest>) -> Vec<StoreAnswer>,
        /// DescribeShareGroupOffsets, for all topics of the group of this id.
        DescribeQueues(group: String) -> Vec<ReportedQueue>,
        /// DescribeFailedRecords, for one group.
        DescribeFailures {
            /// Group id.
            group: String,
            /// The size limit for the failed ranges of all the group's queues together. Older ranges are merged to fit.
            max_bytes: usize,
        } -> Vec<ReportedFailures>,
        /// DescribeFailedRecords, for all groups.
        SummarizeFailures -> Vec<ReportedFailures>,
        /// Asks which kind of client created each of the share groups with these ids.
        DescribeOrigins(groups: Vec<String>) -> BTreeMap<String, Origin>,
        /// AlterShareGroupOffsets, with the known leader epochs of its partitions, by topic id and number
        /// (queue rule 5).
        ResetQueues(request: AlterShareGroupOffsetsRequest, epochs: BTreeMap<(Uuid, i32), i32>)
            -> AlterShareGroupOffsetsResponse,
        /// DeleteShareGroupOffsets.
        DeleteQueues(request: DeleteShareGroupOffsetsRequest) -> DeleteShareGroupOffsetsResponse,
        /// OffsetCommit.
        CommitOffsets {
            /// The client's request, reduced to the topics that exist.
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
        /// Writes a transaction's commit or abort marker to this partition.
        WriteMarker(marker: effect::WriteMarker) -> (),
        /// Aborts a hanging transaction, which no transaction coordinator knows. The reply is false if the transaction
        /// has changed or ended since it was found.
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
        /// DescribeRebalances, for the group of this id.
        DescribeRebalances(group: String) -> DescribeRebalancesResponse,
        /// ListGroups.
        List(request: ListGroupsRequest) -> Vec<ListedGroup>,
        /// DeleteGroups, for the group of this id. Its offsets are deleted too.
        Delete(group: String) -> ErrorCode,
        /// OffsetDelete.
        DeleteOffsets(request: OffsetDeleteRequest) -> OffsetDeleteResponse,
        /// Returns the offsets of all groups, for a backup.
        BackUp -> Vec<SavedGroup>,
        /// Returns the offsets and queues of all groups in the topics with these ids, which are about to be deleted.
        BackUpTopics(topic_ids: BTreeSet<Uuid>) -> Vec<SavedGroup>,
        /// Sets a group's offsets in a deleted topic that is being restored. The offsets must fit into one log entry.
        Resume(group: SavedGroup) -> Restored,
        /// Sets a group's offsets from a backup. The offsets must fit into one log entry.
        Restore(group: SavedGroup) -> Restored,
        /// Sets a group's offsets from the source of a mirror. The offsets must fit into one log entry.
        Copy(group: SavedGroup) -> Restored,
        /// The controller's image changed. Offsets of deleted topics are deleted.
        UpdateCluster -> (),
    }
}

declare_replies! {
    /// The answer to a [`Request`] of the same name.
    #[derive(Clone, PartialEq, Debug)]
    pub enum Reply {
        /// The response to a JoinGroup request.
        Join(JoinGroupResponse),
        /// The response to a SyncGroup request.
        Sync(SyncGroupResponse),
        /// The response to a Heartbeat request.
        Heartbeat(HeartbeatResponse),
        /// The response to a LeaveGroup request.
        Leave(LeaveGroupResponse),
        /// The response to a ConsumerGroupHeartbeat request.
        ConsumerHeartbeat(ConsumerGroupHeartbeatResponse),
        /// One group's part of a ConsumerGroupDescribe response.
        DescribeConsumer(DescribedConsumerGroup),
        /// The response to a ShareGroupHeartbeat request.
        ShareHeartbeat(ShareGroupHeartbeatResponse),
        /// One group's part of a ShareGroupDescribe response.
        DescribeShare(DescribedShareGroup),
        /// One answer for each request to load or save a queue, in the order of the requests.
        QueuesStored(Vec<StoreAnswer>),
        /// A share group's progress in each partition of its topics, ordered by topic name and partition number.
        DescribeQueues(Vec<ReportedQueue>),
        /// The queues that have failed records.
        DescribeFailures(Vec<ReportedFailures>),
        /// The origins of the share groups that exist, by id.
        DescribeOrigins(BTreeMap<String, Origin>),
        /// The response to an AlterShareGroupOffsets request.
        ResetQueues(AlterShareGroupOffsetsResponse),
        /// The response to a DeleteShareGroupOffsets request.
        DeleteQueues(DeleteShareGroupOffsetsResponse),
        /// The response to an OffsetCommit request.
        CommitOffsets(OffsetCommitResponse),
        /// One group's part of an OffsetFetch response.
        FetchOffsets(OffsetFetchResponseGroup),
        /// One group's part of a DescribeGroups response.
        Describe(DescribedGroup),
        /// The response to a DescribeRebalances request.
        DescribeRebalances(DescribeRebalancesResponse),
        /// This coordinator's groups, for a ListGroups response.
        List(Vec<ListedGroup>),
        /// One group's result in a DeleteGroups response.
        Delete(ErrorCode),
        /// The response to an OffsetDelete request.
        DeleteOffsets(OffsetDeleteResponse),
        /// The groups that have offsets or queues.
        BackedUp(Vec<SavedGroup>),
        /// The outcome of restoring or copying a group's offsets.
        Restored(Restored),
        /// The coordinator uses the new image.
        ClusterUpdated,
        /// The request was handled and has no result, as for the verification answer of a transaction coordinator.
        Noted,
        /// The transaction's marker is written to this partition.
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
    /// How often the group has rebalanced, or `None` if the coordinator knows of no rebalance.
    pub rebalances: Option<super::RebalanceCounts>,
}

/// A share group's progress in one partition, as of the last time that the partition's leader saved the queue.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReportedQueue {
    /// Topic name.
    pub topic: String,
    /// Partition number.
    pub partition: i32,
    /// The first offset that is neither finished nor delayed, or -1 if the queue has no start offset yet.
    pub start: i64,
    /// The offset after the last record that was handed out, or -1 if the queue has no start offset yet.
    pub end: i64,
    /// Number of records below `end` that are unfinished and due.
    pub waiting: i64,
    /// Number of records below `end` that are delayed until a later delivery time.
    pub delayed: i64,
    /// Number of records that wait for a retry.
    pub backing_off: i64,
    /// The first unfinished offset. Unlike `start`, it takes delayed records into account.
    pub first_unfinished: i64,
    /// The kind of client that created the group, which determines the defaults of the group's settings.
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
    /// The ranges of records that the queue no longer tries to deliver, in ascending order.
    pub ranges: Vec<FailedRange>,
    /// The ranges of records that have no attempts left, but that the queue's subscription keeps retrying.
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
