//! The checks by which a node finds slow or stuck disks, broken links, wrong clocks and a lack of memory.
//!
//! Raft only tells a dead node from a live one. A node that is alive but slow or half connected can keep its
//! leaderships and stall its partitions. So each node checks itself, and says the result in its heartbeats.
//!
//! The results only influence who leads and where clients are sent. No safety rule depends on them.

pub(crate) mod clock_check;
pub(crate) mod link_check;
pub(crate) mod memory_check;
pub(crate) mod self_check;
pub(crate) mod send_only_nodes;
pub(crate) mod stuck_disks;
pub(crate) mod throughput;
