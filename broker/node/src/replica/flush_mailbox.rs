//! Results that the flusher leaves for a replica.
//!
//! One flusher serves all replicas, so it must never wait for the lock of one. It writes its result into the replica's
//! mailbox, and then only tries the lock. The lock's holder checks the mailbox after unlocking. Messages
//! without entries wait here too while the replica is blocked.
//!
//! Invariant: every result is handled by the flusher, by the lock's holder, or at the next tick (safety rule 15).

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering, fence};

use highwater_protocol::ids::Index;
use highwater_storage::error::StorageError;
use parking_lot::Mutex;
use raft::eraftpb::Message;

use crate::limits::POSTPONED_MESSAGES;

/// The mailbox of one replica.
///
/// The flusher writes into the mailbox, then tries the replica's lock. The lock's holder unlocks, then looks into the
/// mailbox. A fence between the two steps of each makes sure that at least one of them sees the other.
#[derive(Default)]
pub(crate) struct FlushMailbox {
    /// The newest durable Ready.
    flushed: AtomicU64,
    /// The newest Ready that was taken from the mailbox.
    taken: AtomicU64,
    /// The journal record of a truncation is durable.
    truncated: AtomicBool,
    /// Why the log can no longer be made durable.
    failure: Mutex<Option<StorageError>>,
    has_failed: AtomicBool,
    /// The postponed messages, each with the last entry that all replicas store, as its sender knows it.
    messages: Mutex<VecDeque<(Message, Index)>>,
    has_messages: AtomicBool,
}

impl FlushMailbox {
    pub(crate) fn is_empty(&self) -> bool {
        fence(Ordering::SeqCst);
        self.flushed.load(Ordering::SeqCst) <= self.taken.load(Ordering::SeqCst)
            && !self.truncated.load(Ordering::SeqCst)
            && !self.has_failed.load(Ordering::SeqCst)
            && !self.has_messages.load(Ordering::SeqCst)
    }

    pub(crate) fn put_flushed(&self, ready: u64) {
        self.flushed.fetch_max(ready, Ordering::SeqCst);
        fence(Ordering::SeqCst);
    }

    pub(crate) fn put_truncated(&self) {
        self.truncated.store(true, Ordering::SeqCst);
        fence(Ordering::SeqCst);
    }

    pub(crate) fn put_failure(&self, error: StorageError) {
        *self.failure.lock() = Some(error);
        self.has_failed.store(true, Ordering::SeqCst);
        fence(Ordering::SeqCst);
    }

    pub(crate) fn put_message(&self, message: Message, held_by_all: Index) {
        let mut messages = self.messages.lock();
        if messages.len() == POSTPONED_MESSAGES {
            messages.pop_front();
        }
        messages.push_back((message, held_by_all));
        self.has_messages.store(true, Ordering::SeqCst);
        fence(Ordering::SeqCst);
    }

    pub(crate) fn take_messages(&self) -> VecDeque<(Message, Index)> {
        if self.has_messages.swap(false, Ordering::SeqCst) {
            std::mem::take(&mut *self.messages.lock())
        } else {
            VecDeque::new()
        }
    }

    pub(crate) fn take_flushed(&self) -> u64 {
        let flushed = self.flushed.load(Ordering::SeqCst);
        self.taken.store(flushed, Ordering::SeqCst);
        flushed
    }

    pub(crate) fn take_truncated(&self) -> bool {
        self.truncated.swap(false, Ordering::SeqCst)
    }

    pub(crate) fn take_failure(&self) -> Option<StorageError> {
        if self.has_failed.swap(false, Ordering::SeqCst) { self.failure.lock().take() } else { None }
    }
}
