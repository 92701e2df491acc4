//! When a follower learns of a commit.
//!
//! Each append carries the commit index. An append only for that, and its response, would double the messages of a
//! batch. So the index waits for the next entries or for hibernation, if the follower has said that nobody reads there.

use bytes::Bytes;
use highwater_core::machine::Machine;
use raft::eraftpb::{Message, MessageType};

use crate::replica::{Inner, Replica};

/// The context with which a follower's append response says that it has no consumers. Release 0.3 sends 1, and takes no
/// commit index from a hibernation message. So it counts as having consumers, like the releases that send no context.
const NO_CONSUMERS: &[u8] = &[2];

impl<M: Machine> Replica<M> {
    /// Marks an append response if this follower has no consumers, so that the leader may delay sending it the commit
    /// index.
    pub(super) fn report_consumers(&self, message: &mut Message) {
        if message.get_msg_type() != MessageType::MsgAppendResponse || self.is_internal {
            return;
        }
        let mut has_consumers = self.waiters().was_used_lately();
        if planted!(CommitWaitsDespiteConsumer) {
            has_consumers = false;
        }
        if !has_consumers {
            message.context = Bytes::from_static(NO_CONSUMERS);
        }
    }
}

impl<M: Machine> Inner<M> {
    /// Returns the index up to which a follower must be sent each new commit index at once: the last entry if it has
    /// consumers, otherwise the last internal entry.
    pub(super) fn urgent_commit(&self, follower: u64) -> u64 {
        let has_consumers =
            self.leadership.pipelines().by_follower.get(&follower).is_none_or(|pipeline| pipeline.has_consumers);
        if has_consumers { self.folded.index.0 } else { self.last_internal.0 }
    }
}

/// Whether the sender of a confirmation may have consumers.
pub(super) fn reports_consumers(confirmation: &Message) -> bool {
    confirmation.context != NO_CONSUMERS
}
