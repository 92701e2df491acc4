//! Keeps the entries for new replicas within the node's throttle, by the number of messages that Raft may have in flight to them.
//!
//! Only learners are slowed down. No commit waits for them, and the controller's log is never throttled.

use std::collections::BTreeMap;

use highwater_core::machine::Machine;
use raft::eraftpb::{Message, MessageType};
use raft::{ProgressState, StateRole};

use crate::base::ids::node_of;
use crate::limits::{RAFT_INFLIGHT_MESSAGES, RAFT_MESSAGE_BYTES};
use crate::replica::{Inner, Replica};

/// The learners that a leader slows down, by Raft id.
#[derive(Default)]
pub(crate) struct ThrottledLearners(BTreeMap<u64, Learner>);

#[derive(Default)]
struct Learner {
    /// It was sent all of the log at some time.
    was_sent_all: bool,
    /// Raft is still looking for the end of its log, and the throttle allows nothing now.
    must_not_probe: bool,
}

impl ThrottledLearners {
    /// Whether a replica has to stay a learner. A voter would get the rest of the log at full speed, and even a few entries can be large.
    pub(crate) fn holds_back(&self, raft_id: u64) -> bool {
        self.0.get(&raft_id).is_some_and(|learner| !learner.was_sent_all)
    }

    /// Whether to drop a message as if it was lost. Raft would answer it with a probe, which has entries and ignores the limit.
    pub(crate) fn ignores(&self, message: &Message) -> bool {
        let kind = message.get_msg_type();
        let causes_probe =
            kind == MessageType::MsgHeartbeatResponse || kind == MessageType::MsgAppendResponse && message.reject;
        causes_probe && self.0.get(&message.from).is_some_and(|learner| learner.must_not_probe)
    }
}

impl<M: Machine> Replica<M> {
    /// Lets Raft send each learner as much as the throttle allows now.
    pub(crate) fn throttle_learners(&self, inner: &mut Inner<M>) {
        let raft = &mut inner.raw.raft;
        let throttled = &mut inner.throttled.0;
        if self.is_controller || throttled.is_empty() && raft.prs().conf().learners().is_empty() {
            return;
        }

        let mut allowances: BTreeMap<u64, i64> = BTreeMap::new();
        if raft.state == StateRole::Leader {
            for raft_id in raft.prs().conf().learners() {
                if let Some(allowance) = self.context().throttle.allowance(node_of(*raft_id)) {
                    allowances.insert(*raft_id, allowance.bytes);
                }
            }
        }

        // Replicas that are no longer throttled get the usual limit back.
        for (raft_id, _) in throttled.extract_if(.., |raft_id, _| !allowances.contains_key(raft_id)) {
            raft.adjust_max_inflight_msgs(raft_id, RAFT_INFLIGHT_MESSAGES);
        }

        let last = raft.raft_log.last_index();
        for (raft_id, bytes) in allowances {
            let messages = u64::try_from(bytes).unwrap_or(0).div_ceil(RAFT_MESSAGE_BYTES);
            let messages = usize::try_from(messages).unwrap_or(usize::MAX).min(RAFT_INFLIGHT_MESSAGES);
            raft.adjust_max_inflight_msgs(raft_id, messages);
            let replicating = raft.prs().get(raft_id).filter(|progress| progress.state == ProgressState::Replicate);
            let learner = throttled.entry(raft_id).or_default();
            learner.was_sent_all |= replicating.is_some_and(|progress| progress.next_idx > last);
            learner.must_not_probe = replicating.is_none() && messages == 0;
        }
    }

    /// Takes the entries of a message from the throttle's budget, if it is for such a learner.
    pub(crate) fn charge_throttle(&self, inner: &Inner<M>, message: &Message) {
        if inner.throttled.0.contains_key(&message.to) {
            let bytes = message.get_entries().iter().map(|entry| entry.data.len()).sum();
            self.context().throttle.charge(node_of(message.to), bytes);
        }
    }
}
