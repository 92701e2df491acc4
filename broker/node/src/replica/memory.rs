//! Counts the state of a machine in the node's memory, and reserves memory for requests that need much of it.

use highwater_core::machine::Machine;
use highwater_core::memory::MemoryPressure;
use highwater_protocol::ids::Monotonic;
use highwater_protocol::records::memory::ReservedMemory;

use crate::base::ids::node_of;
use crate::error::ReplicaError;
use crate::replica::{Inner, Replica};

impl<M: Machine> Replica<M> {
    /// Reserves the working memory of a request. Followers cannot reject its entry, so this fails unless their nodes
    /// have the same amount free.
    pub(super) fn reserve_memory(
        &self,
        inner: &Inner<M>,
        request: &M::Request,
        now: Monotonic,
    ) -> Result<ReservedMemory, ReplicaError> {
        let bytes = inner.machine.working_bytes(request);
        let has_replica = |node_id| inner.has_replica_on(node_id);
        self.context().memory.reserve_for_request(bytes, node_of(self.raft_id()), has_replica, now)
    }
}

impl<M: Machine> Inner<M> {
    pub(super) fn count_state(&mut self) {
        if let Some(account) = &mut self.state_account {
            account.set(self.machine.state_bytes());
        }
    }

    /// Returns the worst shortage of memory for more state among the nodes of all replicas.
    pub(super) fn memory_pressure(&self) -> MemoryPressure {
        let Some(account) = &self.state_account else { return MemoryPressure::Enough };
        account.pressure(|node_id| self.has_replica_on(node_id))
    }

    pub(super) fn has_replica_on(&self, node_id: i32) -> bool {
        self.raft.replicas().any(|(raft_id, _)| node_of(raft_id) == node_id)
    }
}
