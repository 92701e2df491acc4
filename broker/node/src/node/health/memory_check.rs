//! Acts when the memory for the state of machines is short: expires idle producers, and logs which kind of state or
//! which partition is at its limit. `crate::cluster::state_memory` does the accounting.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use highwater_core::controller::Request;
use highwater_core::memory::{MemoryPressure, MemoryUse, StateKind};
use highwater_protocol::ids::Monotonic;
use highwater_protocol::records::memory::ReservedMemory;
use parking_lot::Mutex;

use crate::base::outbox::Outbox;
use crate::context::NodeContext;
use crate::error::ReplicaError;
use crate::limits::{OBJECT_ROW_BYTES, STATE_MEMORY_LOG_MS};
use crate::node::local::LocalNode;

/// Reports a shortage of memory for the state of machines.
#[derive(Default)]
pub(crate) struct MemoryCheck {
    /// The earliest time of the next warning about each kind of state.
    next_warnings: Mutex<[Monotonic; StateKind::ALL.len()]>,
    /// The names of the partitions that have lately rejected a new producer.
    at_producer_limit: Mutex<BTreeSet<String>>,
}

impl MemoryCheck {
    /// Logs each kind of state whose memory is nearly used up, and expires idle producers early if theirs is. Call it
    /// about once a second.
    pub(crate) fn check(&self, local: &LocalNode, now: Monotonic, outbox: &mut dyn Outbox) {
        count_objects(local);
        self.log_short_memory(&local.context, now);
        if local.context.memory.worst_pressure(StateKind::Producers, |_| true) == MemoryPressure::Enough {
            return;
        }

        // A partition without requests would not notice it for minutes.
        for replica in local.replicas.all_data().into_iter().filter(|replica| replica.serving().is_some()) {
            replica.locked_step(outbox, |_, inner, _| inner.machine.expire_soon(now));
        }
    }

    /// Finds the partitions that have lately rejected a new producer, and logs each when it begins. Call it about once
    /// a second.
    pub(crate) fn check_producer_limits(&self, local: &LocalNode, now: Monotonic) {
        let mut at_limit = BTreeSet::new();
        for replica in local.replicas.all_data() {
            if replica.serving().is_some() && replica.with_lock(|inner| inner.machine.is_at_producer_limit(now)) {
                at_limit.insert(replica.key().to_string());
            }
        }

        let mut reported = self.at_producer_limit.lock();
        for partition in at_limit.difference(&reported) {
            let message = "too many idempotent producers; new ones wait. Reuse producers, or add partitions";
            local.context.problems.warn(partition, message);
        }
        *reported = at_limit;
    }

    /// Returns the names of the partitions in which new idempotent producers have to wait, as of the last check.
    pub(crate) fn partitions_at_producer_limit(&self) -> BTreeSet<String> {
        self.at_producer_limit.lock().clone()
    }

    fn log_short_memory(&self, context: &NodeContext, now: Monotonic) {
        let mut next_warnings = self.next_warnings.lock();
        for (kind, next) in StateKind::ALL.into_iter().zip(next_warnings.iter_mut()) {
            let used = context.memory.use_of(kind);
            if used.pressure == MemoryPressure::Enough || now < *next {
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

/// Tells the node how much memory its process uses. Without this call, the node counts only the state of its machines.
pub(crate) fn set_measured_memory(local: &LocalNode, memory: MemoryUse) {
    local.context.memory.set_measured(memory);
    count_segments(local);
}

/// Checks that every node has the working memory for a request to the controller, and reserves it for the reply.
///
/// The leader checks again, but only after it has received and decoded the request.
pub(crate) fn reserve_for_controller(
    local: &LocalNode,
    request: &Request,
    now: Monotonic,
) -> Result<ReservedMemory, ReplicaError> {
    let bytes = request.working_bytes(&local.image());
    let reserved = local.context.memory.reserve_for_request(bytes, local.node_id(), |_| true, now)?;
    // The leader makes its own reservation, and this node would need the memory twice.
    let is_leader = local.controller().serving().is_some();
    Ok(if is_leader { ReservedMemory::default() } else { reserved })
}

pub(crate) fn count_segments(local: &LocalNode) {
    local.context.memory.segment_bytes.store(local.store.segment_memory().listed_bytes, Ordering::Relaxed);
}

fn count_objects(local: &LocalNode) {
    let replicas = local.replicas.all_data();
    let rows: usize =
        replicas.iter().filter_map(|replica| replica.manifest()).map(|manifest| manifest.rows().len()).sum();
    local.context.memory.object_bytes.store(rows * OBJECT_ROW_BYTES, Ordering::Relaxed);
}
