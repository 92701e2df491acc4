//! When a follower learns of a commit.
//!
//! Each append carries the commit index. An append only for that, and its response, would double the messages of a busy partition.
//! So the index waits for the next entries or the next tick, if the follower has said that no consumer waits there.

use bytes::Bytes;
use highwater_core::machine::Machine;
use raft::eraftpb::{Message, MessageType};

use crate::replica::Replica;
use crate::replica::pipelines::Pipeline;

/// The context of a confirmation from a follower without consumers. Older releases neither send nor read it.
const NO_CONSUMERS: &[u8] = &[1];

impl<M: Machine> Replica<M> {
    /// Says in a confirmation whether the commit index may wait.
    pub(super) fn report_consumers(&self, message: &mut Message) {
        let mut has_consumers = self.waiters().was_used_lately();
        if planted!(CommitWaitsDespiteConsumer) {
            has_consumers = false;
        }
        if message.get_msg_type() == MessageType::MsgAppendResponse && !has_consumers {
            message.context = Bytes::from_static(NO_CONSUMERS);
        }
    }
}

impl Pipeline {
    /// Whether a new commit index can wait for something that goes to this follower anyway.
    pub(super) fn commit_can_wait(&self) -> bool {
        let expects_entries = self.appends_since_tick > 1;
        !self.in_flight.is_empty() || (expects_entries && !self.has_consumers)
    }
}

/// Whether the sender of a confirmation may have consumers.
pub(super) fn reports_consumers(confirmation: &Message) -> bool {
    confirmation.context != NO_CONSUMERS
}
