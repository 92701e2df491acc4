//! Requests between nodes and their responses.

use bytes::Bytes;
use highwater_core::controller::operations::NodeEntry;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Offset};
use highwater_storage::log::Snapshot;
use highwater_storage::transfer::{Manifest, TransferFile};
use prost::{Message, Oneof};

use super::backups::{TaskRequest, TaskResponse};
use super::disk_use::DiskUse;
pub use super::groups::{GroupsRequest, GroupsResponse};
pub use super::queues::{QueueMessage, QueueMessages, StoreAnswers};
pub use super::transactions::{
    KnownRequest, KnownResponse, VerifyRequest, VerifyResponse, WriteMarkersRequest, WriteMarkersResponse,
};

/// A request to another node, as it is encoded.
#[derive(Clone, PartialEq, Message)]
pub struct RequestEnvelope {
    /// The request.
    #[prost(oneof = "PeerRequest", tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16")]
    pub request: Option<PeerRequest>,
}

/// What a node can ask another one.
#[derive(Clone, PartialEq, Oneof)]
pub enum PeerRequest {
    /// Asks for the receiver's node id, data directory and cluster.
    #[prost(bool, tag = "1")]
    Introduction(bool),
    /// A request to the controller, encoded by `highwater_core::controller::forward`.
    #[prost(bytes = "bytes", tag = "2")]
    Controller(Bytes),
    /// Offer a segment transfer, or send a piece of one.
    #[prost(message, tag = "3")]
    Piece(PieceRequest),
    /// The status of the controller's Raft group, from its leader.
    #[prost(bool, tag = "4")]
    Quorum(bool),
    /// Transfer these leaderships. There is no response.
    #[prost(message, tag = "5")]
    Handovers(LeaderTransfers),
    /// Asks for the consumer lag at these offsets.
    #[prost(message, tag = "6")]
    Lags(PartitionOffsets),
    /// Asks a transaction coordinator whether a partition belongs to a transaction.
    #[prost(message, tag = "7")]
    Verify(VerifyRequest),
    /// End a transaction in these partitions.
    #[prost(message, tag = "8")]
    WriteMarkers(WriteMarkersRequest),
    /// Asks which of these open transactions the receiver's coordinators know.
    #[prost(message, tag = "9")]
    Known(KnownRequest),
    /// Asks for the receiver's disk usage. With `true`, the response lists all replicas, and not only those of moving
    /// partitions.
    #[prost(bool, tag = "10")]
    Usage(bool),
    /// Load or save these queues, whose groups have the same coordinator.
    #[prost(message, tag = "11")]
    StoreQueues(QueueMessages),
    /// These queues were reset or deleted. There is no response.
    #[prost(message, tag = "12")]
    QueuesReplaced(QueueMessages),
    /// These queues have unwritten dead letters. There is no response.
    #[prost(message, tag = "13")]
    DeadLettersWait(QueueMessages),
    /// Back up or restore the groups of a coordinator.
    #[prost(message, tag = "14")]
    Groups(GroupsRequest),
    /// Make or verify backups now.
    #[prost(message, tag = "15")]
    BackupTask(TaskRequest),
    /// Asks how much disk space the topics with this prefix and a disk limit use on the receiver.
    #[prost(string, tag = "16")]
    DiskUse(String),
}

/// Asks for a piece of a segment transfer.
#[derive(Clone, PartialEq, Message)]
pub struct PieceRequest {
    /// The topic.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// The partition.
    #[prost(int32, tag = "2")]
    pub partition: i32,
    /// Id of the transfer; 0 asks for a new one.
    #[prost(uint64, tag = "3")]
    pub shipment: u64,
    /// Number of the file.
    #[prost(uint64, tag = "4")]
    pub file: u64,
    /// Position in the file.
    #[prost(uint64, tag = "5")]
    pub position: u64,
    /// The id of the requesting node. Older releases do not send it, and do not pause for the leader's throttle.
    #[prost(int32, optional, tag = "6")]
    pub receiver: Option<i32>,
}

/// A piece of a file.
#[derive(Clone, PartialEq, Message)]
pub struct Piece {
    /// The bytes.
    #[prost(bytes = "bytes", tag = "1")]
    pub bytes: Bytes,
    /// Time from the request for this piece to the next request, because of the leader's throttle.
    #[prost(uint64, tag = "2")]
    pub pause_ms: u64,
}

/// A response, as it is encoded.
#[derive(Clone, PartialEq, Message)]
pub struct ResponseEnvelope {
    /// The response; `None` if the receiver does not know the request or cannot answer it.
    #[prost(oneof = "PeerResponse", tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14")]
    pub response: Option<PeerResponse>,
}

/// The responses, one per kind of request.
#[derive(Clone, PartialEq, Oneof)]
pub enum PeerResponse {
    /// The responder's node id, data directory and cluster.
    #[prost(message, tag = "1")]
    Introduction(Introduction),
    /// The controller's reply.
    #[prost(message, tag = "2")]
    Controller(ControllerReply),
    /// The offered segment transfer.
    #[prost(message, tag = "3")]
    Offer(TransferOffer),
    /// A piece of a file.
    #[prost(message, tag = "4")]
    Piece(Piece),
    /// The status of the controller's Raft group.
    #[prost(message, tag = "5")]
    Quorum(Quorum),
    /// The consumer lag at each requested offset.
    #[prost(message, tag = "6")]
    Lags(Lags),
    /// A transaction coordinator's answer to whether a partition belongs to a transaction.
    #[prost(message, tag = "7")]
    Verified(VerifyResponse),
    /// The partitions in which the transaction has ended.
    #[prost(message, tag = "8")]
    MarkersWritten(WriteMarkersResponse),
    /// The open transactions that coordinators know.
    #[prost(message, tag = "9")]
    Known(KnownResponse),
    /// The responder's disk usage.
    #[prost(message, tag = "10")]
    Usage(NodeUsage),
    /// A group coordinator's answers to loads and saves of queues.
    #[prost(message, tag = "11")]
    QueuesStored(StoreAnswers),
    /// The coordinator's groups, or what it has restored.
    #[prost(message, tag = "12")]
    Groups(GroupsResponse),
    /// The progress of a backup task.
    #[prost(message, tag = "13")]
    BackupTask(TaskResponse),
    /// The disk space that topics with a disk limit use on the responder.
    #[prost(message, tag = "14")]
    DiskUse(DiskUse),
}

/// A node's release, and what is on its disk.
#[derive(Clone, PartialEq, Message)]
pub struct NodeUsage {
    /// The version number of the node's release.
    #[prost(string, tag = "1")]
    pub release: String,
    /// Size of the disk.
    #[prost(uint64, tag = "2")]
    pub disk_bytes: u64,
    /// Free bytes of the disk.
    #[prost(uint64, tag = "3")]
    pub free_bytes: u64,
    /// The bytes that must stay free.
    #[prost(uint64, tag = "4")]
    pub floor_bytes: u64,
    /// The bytes of all replicas on the node.
    #[prost(uint64, tag = "5")]
    pub log_bytes: u64,
    #[prost(message, repeated, tag = "6")]
    pub(crate) replicas: Vec<ReplicaUsage>,
    /// Index of the last controller entry in the node's image.
    #[prost(uint64, tag = "7")]
    pub image_index: u64,
    /// The node's replicas whose logs cannot be used.
    #[prost(message, repeated, tag = "10")]
    pub stopped: Vec<StoppedReplica>,
}

/// A replica that is offline because of its log.
#[derive(Clone, PartialEq, Message)]
pub struct StoppedReplica {
    /// The topic.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// The partition.
    #[prost(int32, tag = "2")]
    pub partition: i32,
    /// Whether the replica's committed entries differ from its leader's. If not, its log is damaged, or its disk has
    /// failed or is full.
    #[prost(bool, tag = "3")]
    pub has_conflict: bool,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct ReplicaUsage {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) topic_id: Vec<u8>,
    #[prost(int32, tag = "2")]
    pub(crate) partition: i32,
    #[prost(uint64, tag = "3")]
    pub(crate) bytes: u64,
}

/// The reply of the controller's leader.
#[derive(Clone, PartialEq, Message)]
pub struct ControllerReply {
    /// The reply, encoded by `highwater_core::controller::forward`.
    #[prost(bytes = "bytes", tag = "1")]
    pub reply: Bytes,
    /// Commit index of the controller's log after the request. An image from before this index does not include its
    /// effect.
    #[prost(uint64, tag = "2")]
    pub committed: u64,
}

/// How a node introduces itself.
#[derive(Clone, PartialEq, Message)]
pub struct Introduction {
    /// Kafka's `node.id`.
    #[prost(int32, tag = "1")]
    pub node_id: i32,
    /// The directory's id.
    #[prost(bytes = "vec", tag = "2")]
    pub directory_id: Vec<u8>,
    /// The cluster that the directory belongs to; nil for none.
    #[prost(bytes = "vec", tag = "3")]
    pub cluster_id: Vec<u8>,
    /// The nodes that founded the cluster.
    #[prost(message, repeated, tag = "4")]
    pub founders: Vec<Founder>,
    /// The list of nodes in the responder's image.
    #[prost(message, repeated, tag = "5")]
    pub nodes: Vec<NodeEntry>,
    /// Index of the last controller entry in the image from which the list of nodes was taken.
    #[prost(uint64, tag = "6")]
    pub image_index: u64,
    /// Whether the node is in contact with the controller's leader. Older releases do not send this.
    #[prost(bool, tag = "7")]
    pub has_controller: bool,
}

/// Asks for a leadership transfer to a certain replica.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct LeaderTransfer {
    /// The topic's id.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// The partition.
    #[prost(int32, tag = "2")]
    pub partition: i32,
    /// Raft id of the replica that should lead.
    #[prost(uint64, tag = "3")]
    pub raft_id: u64,
}

/// Several leadership transfers.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct LeaderTransfers {
    /// The transfers, one per partition.
    #[prost(message, repeated, tag = "1")]
    pub transfers: Vec<LeaderTransfer>,
}

/// A node that founded the cluster, and its directory.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Founder {
    /// The node.
    #[prost(int32, tag = "1")]
    pub node_id: i32,
    /// The directory's id.
    #[prost(bytes = "vec", tag = "2")]
    pub directory_id: Vec<u8>,
}

/// An offset in a partition.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Message)]
pub struct PartitionOffset {
    /// The topic's id.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// The partition.
    #[prost(int32, tag = "2")]
    pub partition: i32,
    /// The offset.
    #[prost(int64, tag = "3")]
    pub offset: i64,
    /// Term of the leader whose log the offset belongs to, if that is known.
    #[prost(int32, optional, tag = "4")]
    pub term: Option<i32>,
    /// The digest of a client. If it is set, the offset at which that client began to read replaces `offset`. Only the
    /// leader knows that offset.
    #[prost(uint32, optional, tag = "60")]
    pub client: Option<u32>,
}

/// Several offsets.
#[derive(Clone, PartialEq, Message)]
pub struct PartitionOffsets {
    /// The offsets, without duplicates.
    #[prost(message, repeated, tag = "1")]
    pub offsets: Vec<PartitionOffset>,
}

/// The lag of a requested offset.
#[derive(Clone, PartialEq, Message)]
pub struct PartitionLag {
    /// The partition and offset.
    #[prost(message, optional, tag = "1")]
    pub position: Option<PartitionOffset>,
    /// Records from the offset to the high watermark.
    #[prost(int64, tag = "2")]
    pub records: i64,
    /// Timestamp of the first unread record, in ms since 1970.
    #[prost(int64, optional, tag = "3")]
    pub since: Option<i64>,
    /// Offsets from the offset to the log start. Older releases send none.
    #[prost(int64, tag = "4")]
    pub deleted: i64,
}

/// The lags that the node knows. Offsets of partitions without a replica there are left out.
#[derive(Clone, PartialEq, Message)]
pub struct Lags {
    /// The lags, one per offset.
    #[prost(message, repeated, tag = "1")]
    pub lags: Vec<PartitionLag>,
}

/// The status of the controller's Raft group.
#[derive(Clone, PartialEq, Message)]
pub struct Quorum {
    /// The leader's node.
    #[prost(int32, tag = "1")]
    pub leader: i32,
    /// The term in which it leads.
    #[prost(int32, tag = "2")]
    pub epoch: i32,
    /// Index of the last committed entry.
    #[prost(uint64, tag = "3")]
    pub committed: u64,
    /// All replicas, by Raft id.
    #[prost(message, repeated, tag = "4")]
    pub members: Vec<QuorumMember>,
}

/// A replica of the controller.
#[derive(Clone, Copy, PartialEq, Message)]
pub struct QuorumMember {
    /// The node.
    #[prost(int32, tag = "1")]
    pub node_id: i32,
    /// Whether it is a voter; otherwise it is a learner.
    #[prost(bool, tag = "2")]
    pub votes: bool,
    /// The index of the last entry that the replica is known to have.
    #[prost(uint64, tag = "3")]
    pub last: u64,
    /// Time of the node's last heartbeat, in ms since 1970; -1 if there was none.
    #[prost(int64, tag = "4")]
    pub heard_at: i64,
}

/// A segment transfer that a leader offers: its log up to a roll.
#[derive(Clone, PartialEq, Message)]
pub struct TransferOffer {
    /// Id of the transfer.
    #[prost(uint64, tag = "1")]
    pub(crate) shipment: u64,
    #[prost(uint64, tag = "2")]
    pub(crate) index: u64,
    #[prost(int32, tag = "3")]
    pub(crate) term: i32,
    #[prost(int64, tag = "4")]
    pub(crate) next_offset: i64,
    #[prost(bytes = "bytes", tag = "5")]
    pub(crate) membership: Bytes,
    #[prost(bytes = "bytes", tag = "6")]
    pub(crate) machine: Bytes,
    #[prost(int64, tag = "7")]
    pub(crate) compacted_below: i64,
    #[prost(message, repeated, tag = "8")]
    pub(crate) files: Vec<OfferedFile>,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct OfferedFile {
    #[prost(int64, tag = "1")]
    base_offset: i64,
    #[prost(uint64, tag = "2")]
    first_index: u64,
    #[prost(uint64, tag = "3")]
    bytes: u64,
    #[prost(uint32, tag = "4")]
    checksum: u32,
}

impl OfferedFile {
    fn of(file: &TransferFile) -> Self {
        Self {
            base_offset: file.base_offset.0,
            first_index: file.first_index.0,
            bytes: file.bytes,
            checksum: file.checksum,
        }
    }

    fn into_transfer_file(self) -> TransferFile {
        TransferFile {
            base_offset: Offset(self.base_offset),
            first_index: Index(self.first_index),
            bytes: self.bytes,
            checksum: self.checksum,
        }
    }
}

impl TransferOffer {
    pub(crate) fn of(shipment: u64, manifest: &Manifest) -> Self {
        let Snapshot { id, next_offset, membership, machine } = manifest.snapshot.clone();
        Self {
            shipment,
            index: id.index.0,
            term: id.term.0,
            next_offset: next_offset.0,
            membership,
            machine,
            compacted_below: manifest.compacted_below.0,
            files: manifest.files.iter().map(OfferedFile::of).collect(),
        }
    }

    pub(crate) fn into_manifest(self) -> Manifest {
        Manifest {
            snapshot: Snapshot {
                id: EntryId { index: Index(self.index), term: LeaderEpoch(self.term) },
                next_offset: Offset(self.next_offset),
                membership: self.membership,
                machine: self.machine,
            },
            files: self.files.into_iter().map(OfferedFile::into_transfer_file).collect(),
            compacted_below: Offset(self.compacted_below),
        }
    }
}
