//! What this node knows about the other nodes.

mod announcements;
pub(crate) mod caller;
pub(crate) mod delays;
pub(crate) mod events;
pub(crate) mod formation;
pub(crate) mod heartbeats;
pub(crate) mod identity;
pub(crate) mod leader_watchers;
pub(crate) mod leaders;
pub(crate) mod node_events;
pub(crate) mod peer_clocks;
pub(crate) mod progress;
pub(crate) mod progress_file;
pub(crate) mod reports;
pub(crate) mod second_cluster;
pub(crate) mod state_memory;
