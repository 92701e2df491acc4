//! When a follower learns of a commit.
//!
//! Each append carries the commit index. An append only for that, and its response, would double the messages of a
//! batch. So the index waits for the next entries or for hibernation, if the follower has said that nobody reads there.

use bytes::Bytes;
use highwater_core::machine::Machine;
use raft::eraftpb::{Message, MessageType};

use crate::replica::{Inner, Replica};

/// The context of a confirmation from a follower without consumers. Release 0.3 sends 1, and takes no commit index from
/// hibernation. So it counts as one with consumers, like the releases that send nothing.
const NO_CONSUMERS: &[u8] = &[2];

impl<M: Machine> Replica<M> {
    /// Says in a confirmation whether the commit index may wait.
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
    /// The last entry of whose commit a follower has to learn without delay.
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
