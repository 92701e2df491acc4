//! Requests about the cluster and its nodes, and about where partitions are.

pub(crate) mod activity;
mod capacity_warnings;
pub(crate) mod describe;
pub(crate) mod elections;
pub(crate) mod events;
pub(crate) mod features;
pub(crate) mod load;
pub(crate) mod log_dirs;
pub(crate) mod nodes;
pub mod operations;
mod owner_warnings;
pub(crate) mod quorum;
pub(crate) mod reassignments;
pub mod remote_storage;
pub(crate) mod restore;
pub(crate) mod unregister;
pub mod warnings;
