//! Which nodes and processes are the peers of this node.

pub(crate) mod peer_list;
pub(crate) mod peer_loss;
pub(crate) mod peer_processes;
