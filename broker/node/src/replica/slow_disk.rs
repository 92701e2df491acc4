//! Keeps a replica that waits for the disk from holding up others, and from looking silent.
//!
//! A write into the page cache can block, and the replica's lock is held meanwhile. Requests then wait outside the
//! threads that serve other connections. Ticks and messages without entries are postponed.
//!
//! A follower's responses wait for its flush. If that takes long, it sends *keep-alives*: responses to heartbeats that
//! confirm nothing, not even a commit index (safety rule 2).

use std::sync::atomic::Ordering;

use highwater_core::machine::Machine;
use highwater_storage::scheduler::Blocking;
use parking_lot::MutexGuard;
use raft::eraftpb::{Message, MessageType};

use crate::base::outbox::Outbox;
use crate::limits::LOCK_WAIT;
use crate::replica::{Inner, Replica};

impl<M: Machine> Replica<M> {
    /// Takes the lock. After unlocking, the caller has to look into the mailbox (safety rule 15).
    pub(super) fn lock(&self) -> MutexGuard<'_, Inner<M>> {
        let at_once = self.inner.try_lock_for(LOCK_WAIT);
        let inner = at_once.unwrap_or_else(|| self.context.scheduler.block(Blocking::Lock, || self.inner.lock()));
        self.was_blocked.store(false, Ordering::Relaxed);
        inner
    }

    /// Whether another thread holds the replica's lock for longer than a short wait. If not, this call may have held
    /// the lock itself, so a locked step has to follow (safety rule 15).
    pub(crate) fn is_blocked(&self) -> bool {
        // Only the first caller waits, or many blocked replicas would hold up ticks and messages after all.
        let was_blocked = self.was_blocked.load(Ordering::Relaxed);
        let is_blocked = self.inner.is_locked() && (was_blocked || self.inner.try_lock_for(LOCK_WAIT).is_none());
        self.was_blocked.store(is_blocked, Ordering::Relaxed);
        is_blocked
    }

    /// Whether the holder that [`Self::is_blocked`] has found still keeps the lock. This does not try the lock.
    pub(super) fn is_still_blocked(&self) -> bool {
        self.was_blocked.load(Ordering::Relaxed) && self.inner.is_locked()
    }

    /// Sends the leader a keep-alive if `held` contains a heartbeat response while an earlier one still waits for its
    /// flush. Term and vote must be durable (safety rule 3).
    pub(super) fn send_keep_alive(&self, inner: &Inner<M>, held: &[Message], outbox: &mut dyn Outbox) {
        if planted!(SlowFollowerIsSilent) {
            return;
        }
        let Some(response) = held.iter().find(|message| is_heartbeat_response(message)) else { return };
        if !inner.durability.unpersisted().messages().any(is_heartbeat_response) {
            return;
        }

        // Raft never sets `reject` in such a response, and older releases ignore it.
        let mut keep_alive = Message { reject: true, commit: 0, ..response.clone() };
        keep_alive.clear_context();
        self.send(inner, vec![keep_alive], outbox);
    }
}

impl<M: Machine> Inner<M> {
    /// Counts the sender of a keep-alive for the leader's majority. Raft does not get the message.
    pub(super) fn receive_keep_alive(&mut self, message: &Message) {
        if self.raft.is_leader() && self.raft.term() == message.term {
            self.raft.count_as_active(message.from);
        }
    }
}

pub(super) fn is_keep_alive(message: &Message) -> bool {
    message.reject && is_heartbeat_response(message)
}

fn is_heartbeat_response(message: &Message) -> bool {
    message.get_msg_type() == MessageType::MsgHeartbeatResponse
}
