//! The *send-only* peers: their heartbeats arrive, and say that they receive none themselves. Such a node cannot lead
//! or follow, so it counts as lost, and the controller fences it.

use std::collections::BTreeMap;

use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;

use crate::limits::{SILENCE_MS, SLOWEST_HEARTBEAT_MS};

/// The send-only peers, each with the time of its last heartbeat.
#[derive(Default)]
pub(crate) struct SendOnlyNodes(Mutex<BTreeMap<i32, Monotonic>>);

impl SendOnlyNodes {
    pub(crate) fn set(&self, node_id: i32, is_send_only: bool, now: Monotonic) {
        let mut nodes = self.0.lock();
        if is_send_only {
            nodes.insert(node_id, now);
        } else {
            nodes.remove(&node_id);
        }
    }

    pub(crate) fn forget_silent(&self, now: Monotonic) {
        self.0.lock().retain(|_, said_at| now < said_at.after_ms(SLOWEST_HEARTBEAT_MS + SILENCE_MS));
    }

    pub(crate) fn all(&self) -> Vec<i32> {
        self.0.lock().keys().copied().collect()
    }

    /// Panics if this node is listed. Its own state is in its report.
    pub(crate) fn check_invariants(&self, own_id: i32) {
        assert!(!self.0.lock().contains_key(&own_id), "this node has received its own heartbeat");
    }
}
