//! A whole node without sockets, threads or a clock: its replicas, the flush queue, and what it knows of the cluster.
//! The broker and the simulator both run it.
//!
//! Each folder uses only those above it: `base`, `peer`, `cluster`, `context`, `replica`, `node`, `tiering`.
//!
//! The caller's duties:
//! 1. Read the clocks once per input, and pass in what [`MajorityTime::correct`] makes of them.
//! 2. Call [`Node::flush`] whenever an outbox asks for it, from one thread only, until it returns `None`.
//! 3. Call [`Node::tick`] about every 50 ms, [`Node::maintain`] from a thread of its own, and [`Node::reconcile`]
//!    whenever an outbox says that the image changed. With a bucket, also call [`tiering::Tiering::run`] from a thread of its own.
//! 4. Run the actions of an outbox only after the call that filled it has returned, because no lock is held then.
//! 5. End the process when a call returns [`Fatal`]. The next start recovers.
//!
//! Invariant: everything that readers see and every reply comes from committed entries, except replies to `acks=0` and
//! `acks=1`.

#[macro_use(planted)]
extern crate highwater_protocol;

mod base;
mod cluster;
mod context;
mod error;
pub mod limits;
mod node;
pub mod peer;
#[cfg(feature = "planted")]
pub mod planted;
mod replica;
pub mod tiering;

pub use crate::base::cold_reads::ColdEntries;
pub use crate::base::fetch_waiters::{FetchWaiter, FetchWaiters, Watch};
pub use crate::base::first_fetches::FirstFetches;
pub use crate::replica::release::KeptFor;
pub use base::bucket;
pub use base::clock::{Clock, MajorityTime};
pub use base::flush::{FlushReport, FlushedReplicas};
pub use base::ids::{CONTROLLER, ReplicaKey, is_log_name};
pub use base::options::NodeOptions;
pub use base::outbox::{DeferredAction, Outbox, Urgency};
pub use cluster::caller::{Caller, ClusterReport};
pub use cluster::formation::Formation;
pub use cluster::identity::{IDENTITY_FILE, Identity};
pub use cluster::leaders::Leader;
pub use cluster::progress_file::{DirectoryHistory, PROGRESS_FILE, ProgressFile};
pub use cluster::second_cluster::{Reaction, SingleNode};
pub use cluster::state_memory::{SegmentUse, StateUse};
pub use error::{Fatal, NodeError, ReplicaError};
pub use node::Node;
pub use node::cleanup::compaction::CompactionPass;
pub use node::coordination::effects::coordinator_partition;
pub use node::coordination::lag::Lag;
pub use node::coordination::producer_ids::ProducerIds;
pub use node::coordination::queues::{DroppedCounts, QueuesWithDeadLetters};
pub use node::joining::recover_cluster::StoppedNode;
pub use node::peers::peer_list::NodeAddresses;
pub use node::peers::peer_processes::PeerAccess;
pub use node::space::disk_account::{DiskAccount, DiskReservation, MeasuredUse};
pub use node::space::disk_limits::DiskMeasurement;
pub use node::space::disk_shares::PendingWrite;
pub use peer::directories::Refusal;
pub use peer::disk_use::DiskUse;
pub use peer::frame as peer_frame;
pub use peer::groups::{GroupsRequest, GroupsResponse};
pub use peer::messages as calls;
pub use peer::messages::{
    Founder, Introduction, LeaderTransfer, NodeUsage, PartitionLag, PartitionOffset, Quorum, QuorumMember,
};
pub use peer::queue::{Lane, PeerQueue};
pub use replica::membership::Membership;
pub use replica::partition::Partition;
pub use replica::replies::Reply;
pub use replica::status::RaftStatus;
pub use replica::tiering::{Found, RemoteRange};
pub use replica::typed_reply::{TypedReply, narrow_reply};
pub use replica::view::Serving;
pub use replica::{Replica, ReplicaState};
