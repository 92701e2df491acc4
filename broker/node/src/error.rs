//! Errors, named after what the caller can do about them.

use highwater_protocol::ids::LeaderEpoch;
use highwater_storage::error::StorageError;

/// What to do about a node whose copy of the controller's log cannot be used.
pub(crate) const COPY_CONTROLLER_LOG: &str = "If the cluster has other nodes, run `highwater recover-cluster --rejoin` on this data directory, and start the node: it keeps its partitions, and copies the controller's log from the others";

/// Why a replica rejected a request.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ReplicaError {
    /// The replica does not lead, or not yet. The client refreshes its metadata and retries.
    #[error("this replica does not lead (leader epoch {})", epoch.0)]
    NotLeader {
        /// The term that the replica knows.
        epoch: LeaderEpoch,
    },
    /// The log failed. The reason names the file and the error.
    #[error("the partition is offline: {reason}")]
    Offline {
        /// What failed.
        reason: String,
    },
    /// The journal is on a disk of its own, which has no space for its next file.
    #[error("the disk of the journal is full: make room in log.journal.dir; deleting records does not help")]
    JournalFull,
    /// The disk has less free space than `log.free.space.floor.bytes`.
    #[error(
        "the disk has {free} bytes free, below the floor of {floor} bytes: free space, or lower log.free.space.floor.bytes"
    )]
    DiskFull {
        /// Free bytes.
        free: u64,
        /// Bytes that have to be free.
        floor: u64,
    },
    /// The request needs more memory than is free on the node of a replica. It may fit later.
    #[error("a node lacks the memory for this request: try again, or give the node more memory")]
    NoMemory,
    /// The node is stopping, or the partition is being deleted.
    #[error("the partition is closing")]
    Closing,
}

/// Why the process must end.
#[derive(Debug, thiserror::Error)]
pub enum Fatal {
    /// The journal failed, so later writes cannot be trusted.
    #[error("the journal failed, so later writes cannot be trusted; restart to recover: {0}")]
    Journal(#[from] StorageError),
    /// The controller's log failed, so this node no longer learns what the cluster decides. After a restart it gets the
    /// log from the other nodes.
    #[error(
        "the controller's log failed, so this node no longer learns what its cluster decides; check the disk, then restart: {0}"
    )]
    Controller(String),
    /// The node must not run with its data directory. The message says why, and what to do.
    #[error("{0}")]
    Refused(String),
}

/// Why a node does not start.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The data directory cannot be used.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The journal failed during the start.
    #[error(transparent)]
    Fatal(#[from] Fatal),
    /// A machine's snapshot or log cannot be read.
    #[error("log {log}: {reason}")]
    Machine {
        /// Name of the log.
        log: String,
        /// What is wrong with it.
        reason: String,
    },
    /// The data directory belongs to another node or cluster.
    #[error("{0}")]
    Identity(String),
    /// The controller's log cannot be used, and without it the node knows no topics.
    #[error("the controller's log is offline: {reason}")]
    Controller {
        /// What is wrong with it.
        reason: String,
    },
}
