//! Messages by which one node has the others make or verify backups now. It repeats its request until the task is done.

use highwater_protocol::ids::PartitionId;
use prost::{Enumeration, Message};
use uuid::Uuid;

/// Stands for the cluster's state and groups, which the controller's leader backs up.
pub const CLUSTER_STATE: PartitionId = (Uuid::nil(), -1);

/// The kind of a backup task. The partition's leader carries it out, unless the variant says otherwise.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
pub enum TaskKind {
    /// Only report how far the partition's backup has come.
    Report = 0,
    /// Check that the partition's objects exist, and replace bad pieces.
    Verify = 1,
    /// Look for the partition's objects, read all their bytes, and replace bad pieces.
    VerifyBytes = 2,
    /// Verify the partition's objects, and back up all acknowledged records.
    BackUp = 3,
    /// Reject records for a while, because the topic is about to be deleted.
    Close = 4,
    /// Close the partition to producers and back it up, without waiting for open transactions.
    BackUpLast = 5,
    /// Each replica uploads the lost objects whose files it has.
    UploadAgain = 6,
    /// Verify the partition's objects, and replace the pieces that have deleted records.
    Renew = 7,
    /// End the task with the same id, so that the partition takes records again, unless another task has closed it.
    Reopen = 8,
}

/// A request to begin a backup task, or to report its progress.
#[derive(Clone, PartialEq, Message)]
pub struct TaskRequest {
    /// The task's id: a random number, which stays the same when the request is repeated.
    #[prost(fixed64, tag = "1")]
    pub id: u64,
    /// The kind of task, as the number of a `TaskKind`.
    #[prost(enumeration = "TaskKind", tag = "2")]
    pub kind: i32,
    /// The partitions to work on. Only the id and the lost ranges of each report are read.
    #[prost(message, repeated, tag = "3")]
    pub partitions: Vec<TaskReport>,
}

/// A node's answer to a request for a backup task.
#[derive(Clone, PartialEq, Message)]
pub struct TaskResponse {
    /// One report for each partition of the request.
    #[prost(message, repeated, tag = "1")]
    pub partitions: Vec<TaskReport>,
    /// The bytes that restores may still write to the node's disk.
    #[prost(uint64, tag = "2")]
    pub free_bytes: u64,
}

/// The progress of a backup task in one partition.
#[derive(Clone, PartialEq, Message)]
pub struct TaskReport {
    #[prost(bytes = "vec", tag = "1")]
    topic_id: Vec<u8>,
    #[prost(int32, tag = "2")]
    partition: i32,
    /// Whether the task has finished for this partition.
    #[prost(bool, tag = "3")]
    pub is_done: bool,
    /// Why the task makes no progress for this partition.
    #[prost(string, optional, tag = "4")]
    pub obstacle: Option<String>,
    /// The offset and time up to which the partition is backed up.
    #[prost(message, optional, tag = "5")]
    pub reach: Option<Reach>,
    /// The number of objects that were checked.
    #[prost(uint64, tag = "6")]
    pub objects: u64,
    /// The bytes of the objects that were checked.
    #[prost(uint64, tag = "7")]
    pub bytes: u64,
    /// The number of checked objects that were bad, and are replaced.
    #[prost(uint64, tag = "8")]
    pub replaced: u64,
    /// The number of checked objects that are still missing or damaged.
    #[prost(uint64, tag = "9")]
    pub lost_objects: u64,
    /// The offsets of the lost records, in order. If there are many ranges, the last one spans all that are left.
    #[prost(message, repeated, tag = "10")]
    pub lost: Vec<LostRange>,
}

/// The offset and time up to which a partition is backed up: it had no records beyond that offset at that time. This is
/// stored in the bucket, so its fields never change.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Reach {
    /// The offset after the last record in the partition's backup.
    #[prost(int64, tag = "1")]
    pub next_offset: i64,
    /// The time before which all committed records are in the backup, in ms since 1970.
    #[prost(int64, tag = "2")]
    pub complete_at: i64,
}

/// Offsets whose objects are gone or damaged.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct LostRange {
    /// The first lost offset.
    #[prost(int64, tag = "1")]
    pub first: i64,
    /// The offset after the last lost one.
    #[prost(int64, tag = "2")]
    pub next: i64,
}

impl TaskReport {
    /// Returns the report of a task that has not begun.
    pub fn new((topic_id, partition): PartitionId) -> Self {
        Self { topic_id: topic_id.as_bytes().to_vec(), partition, ..Self::default() }
    }

    /// Returns the partition that this report is about.
    pub fn id(&self) -> PartitionId {
        (Uuid::from_slice(&self.topic_id).unwrap_or_default(), self.partition)
    }
}
