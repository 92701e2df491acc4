//! Keeps the entries for new replicas within the node's throttle.
//!
//! Only learners are slowed down. No commit waits for them, and the controller's log is never throttled.

use highwater_core::machine::Machine;

use crate::base::ids::node_of;
use crate::peer::throttle::Allowance;
use crate::replica::{Inner, Replica};

impl<M: Machine> Replica<M> {
    pub(super) fn is_new_replica(&self, inner: &Inner<M>, raft_id: u64) -> bool {
        !self.is_controller && inner.raft.is_learner(raft_id)
    }

    /// Whether a replica has to stay a learner, because it is throttled and was not sent the whole log yet. A voter
    /// would get the rest of the log at full speed, and even a few entries can be large.
    pub(super) fn is_held_back(&self, inner: &Inner<M>, raft_id: u64) -> bool {
        let was_sent_all =
            inner.leadership.pipelines().by_follower.get(&raft_id).is_some_and(|pipeline| pipeline.was_sent_all);
        !was_sent_all && self.allowance(inner, raft_id).is_some()
    }

    pub(super) fn is_throttle_used_up(&self, inner: &Inner<M>, raft_id: u64) -> bool {
        self.allowance(inner, raft_id).is_some_and(|allowance| allowance.bytes <= 0)
    }

    pub(super) fn charge_throttle(&self, inner: &Inner<M>, raft_id: u64, bytes: u64) {
        if self.is_new_replica(inner, raft_id) {
            self.context().throttle.charge(node_of(raft_id), bytes as usize);
        }
    }

    fn allowance(&self, inner: &Inner<M>, raft_id: u64) -> Option<Allowance> {
        if self.is_new_replica(inner, raft_id) { self.context().throttle.allowance(node_of(raft_id)) } else { None }
    }
}
