//! Counts the state of a machine in the node's memory.

use highwater_core::machine::Machine;
use highwater_core::memory::MemoryRoom;

use crate::base::ids::node_of;
use crate::replica::Inner;

impl<M: Machine> Inner<M> {
    pub(super) fn count_state(&mut self) {
        if let Some(account) = &mut self.state_account {
            account.set(self.machine.state_bytes());
        }
    }

    /// Returns the least room for more state on the nodes of all replicas.
    pub(super) fn memory_room(&self) -> MemoryRoom {
        let Some(account) = &self.state_account else { return MemoryRoom::Enough };
        account.room(|node_id| self.raw.raft.prs().iter().any(|(raft_id, _)| node_of(*raft_id) == node_id))
    }
}
