//! Acts when the memory for the state of machines is short.

use std::sync::atomic::Ordering;

use highwater_core::controller::Request;
use highwater_core::memory::{MemoryRoom, MemoryUse, StateKind};
use highwater_protocol::ids::Monotonic;
use highwater_protocol::records::memory::ReservedMemory;

use crate::base::outbox::Outbox;
use crate::cluster::state_memory::{SegmentUse, StateUse};
use crate::error::ReplicaError;
use crate::limits::{MISSING_MEMORY_NAMED_MS, OBJECT_ROW_BYTES, STATE_MEMORY_LOG_MS};
use crate::node::Node;

/// When the log may next speak of each kind of state.
pub(crate) type NextMemoryWarnings = [Monotonic; StateKind::ALL.len()];

impl Node {
    /// Tells the node what its process uses. Without that, it counts only the state of its machines.
    pub fn set_measured_memory(&self, memory: MemoryUse) {
        self.context.memory.set_measured(memory);
        self.count_segments();
    }

    /// Returns what the fullest node of the cluster has left for schemas and the like.
    pub fn least_free_bytes(&self) -> usize {
        self.context.memory.free_memory(self.identity.node_id).least_bytes.expect("this node has a report")
    }

    /// Returns the memory that a kind of state takes on this node.
    pub fn state_use(&self, kind: StateKind) -> StateUse {
        self.context.memory.use_of(kind)
    }

    /// Returns the number of replicas on this node, without that of the controller.
    pub fn replica_count(&self) -> usize {
        self.context.memory.replicas()
    }

    /// Checks that every node has the working memory for a request to the controller, and reserves it for the reply.
    ///
    /// The leader checks again, but only after it has received and decoded the request.
    pub fn reserve_for_controller(&self, request: &Request, now: Monotonic) -> Result<ReservedMemory, ReplicaError> {
        let bytes = request.working_bytes(&self.image());
        let reserved = self.context.memory.reserve_for_request(bytes, self.identity.node_id, |_| true, now)?;
        // The leader makes its own reservation, and this node would need the memory twice.
        let is_leader = self.controller().serving().is_some();
        Ok(if is_leader { ReservedMemory::default() } else { reserved })
    }

    /// Notes that this node has given up a message of another node, for which it lacked this much memory.
    pub fn note_missing_memory(&self, bytes: usize, now: Monotonic) {
        self.self_check.lock().missing_memory = Some((bytes as u64, now.after_ms(MISSING_MEMORY_NAMED_MS)));
    }

    /// Returns the memory that grows with the number of segments on this node.
    pub fn segment_use(&self) -> SegmentUse {
        self.context.memory.segment_use()
    }

    pub(crate) fn count_segments(&self) {
        self.context.memory.segment_bytes.store(self.store.segment_memory().listed_bytes, Ordering::Relaxed);
    }

    fn count_objects(&self) {
        let replicas = self.hosting.all_data();
        let rows: usize =
            replicas.iter().filter_map(|replica| replica.manifest()).map(|manifest| manifest.rows().len()).sum();
        self.context.memory.object_bytes.store(rows * OBJECT_ROW_BYTES, Ordering::Relaxed);
    }

    /// Has idle producers forgotten, and logs what is short. Call it about once a second.
    pub fn check_memory(&self, now: Monotonic, outbox: &mut dyn Outbox) {
        self.count_objects();
        self.log_short_memory(now);
        if self.context.memory.least_room(StateKind::Producers, |_| true) == MemoryRoom::Enough {
            return;
        }

        // A partition without requests would not notice it for minutes.
        for replica in self.hosting.all_data().into_iter().filter(|replica| replica.serving().is_some()) {
            replica.locked_step(outbox, |_, inner, _| inner.machine.expire_soon(now));
        }
    }

    fn log_short_memory(&self, now: Monotonic) {
        let mut next_warnings = self.next_memory_warnings.lock();
        for (kind, next) in StateKind::ALL.into_iter().zip(next_warnings.iter_mut()) {
            let used = self.state_use(kind);
            if used.room == MemoryRoom::Enough || now < *next {
                continue;
            }
            *next = now.after_ms(STATE_MEMORY_LOG_MS);
            tracing::warn!(
                kind = kind.name(),
                bytes = used.bytes,
                max_bytes = used.max_bytes,
                "the memory for a kind of state is nearly used up, and new clients may have to wait; see `highwater cluster health`"
            );
        }
    }
}
