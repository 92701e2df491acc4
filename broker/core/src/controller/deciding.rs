//! The input of a decision, besides the command.

use highwater_protocol::ids::Timestamp;

use super::image::Image;
use super::placement::{AvoidedNodes, FreeMemory, Placement};

/// What the controller's leader knows when it decides a command.
pub(super) struct Deciding<'a> {
    pub(super) image: &'a Image,
    /// The nodes that new replicas avoid.
    pub(super) avoided: &'a AvoidedNodes,
    /// The free memory of the nodes, which limits what clients create.
    pub(super) free_memory: &'a FreeMemory,
    /// The wall clock, for timestamps.
    pub(super) wall: Timestamp,
    /// The earliest time that may be correct while the nodes' clocks disagree. Login expiry uses this time, so that no
    /// login expires early.
    pub(super) earliest: Timestamp,
}

impl<'a> Deciding<'a> {
    pub(super) fn placement(&self) -> Placement<'a> {
        Placement::of(self.image).avoiding(self.avoided)
    }

    /// Returns the free memory of the node that has the least.
    pub(super) fn free_bytes(&self) -> usize {
        self.free_memory.least_bytes.unwrap_or(usize::MAX)
    }
}
