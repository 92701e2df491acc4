//! The peers of this node: which nodes there are, which process counts as each of them, and what follows when one is
//! lost.

pub(crate) mod peer_list;
pub(crate) mod peer_loss;
pub(crate) mod peer_processes;
