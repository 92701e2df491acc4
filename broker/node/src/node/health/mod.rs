//! The checks of disks, links, clocks and memory.

pub(crate) mod clock_check;
pub(crate) mod link_check;
pub(crate) mod memory_check;
pub(crate) mod self_check;
pub(crate) mod send_only_nodes;
pub(crate) mod stuck_disks;
pub(crate) mod throughput;
