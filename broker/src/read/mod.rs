//! Reads records from the replicas on this node.

pub(crate) mod acknowledged;
pub(crate) mod ahead;
pub(crate) mod sessions;
