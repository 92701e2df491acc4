//! Lets Raft forget entries, so that compaction may rewrite them. A replica that lacks them gets the segment files
//! instead.

use std::sync::Arc;

use highwater_core::machine::Machine;
use highwater_protocol::ids::Index;

use crate::base::ids::node_of;
use crate::replica::{Inner, Replica};

/// The replicas for which entries are kept from compaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeptFor {
    /// Entries are kept for all replicas, including those whose nodes have been down for some minutes.
    All,
    /// The replicas whose nodes are alive. A follower does not know what they lack, and keeps nothing.
    Alive,
    /// Entries are kept for no replica.
    Nobody,
}

impl<M: Machine> Replica<M> {
    /// Lets Raft forget entries that compaction may rewrite. Returns the first index that Raft keeps.
    pub(crate) fn release_for_compaction(self: &Arc<Self>, kept_for: KeptFor) -> Index {
        self.with_lock(|inner| {
            let held = match kept_for {
                KeptFor::All => inner.held_by_all(&self.context().heartbeats),
                KeptFor::Alive if inner.raft.is_leader() => self.held_by_alive(inner),
                KeptFor::Alive | KeptFor::Nobody => Index(u64::MAX),
            };
            inner.raft.mut_store().release(held)
        })
    }

    /// Returns the last entry that is durable on all followers whose nodes are alive.
    fn held_by_alive(&self, inner: &Inner<M>) -> Index {
        let mut held = u64::MAX;
        for (id, progress) in inner.raft.replicas() {
            if self.context().heartbeats.is_alive(node_of(id)) {
                held = held.min(progress.matched);
            }
        }
        Index(held)
    }
}
