//! The loads, saves and checks of one queue that its coordinator has not answered, and what it has confirmed.
//!
//! Messages and answers can be lost, repeated or overtaken. So each message has a new sequence number, and remembers
//! the last change that it contains.
//!
//! Invariant: an answer confirms only the changes that its own message contained (queue rule 2).

use std::collections::VecDeque;

use highwater_protocol::ids::Monotonic;

/// How long to wait for an answer before asking again. The time doubles, up to eight times as long.
const ANSWER_MS: u64 = 400;
/// How soon to ask again after the coordinator was unavailable.
const QUICK_RETRY_MS: u64 = 50;
/// How soon to ask the coordinator again once more than `QUICK_RETRIES` messages have had no answer.
const SLOW_RETRY_MS: u64 = 500;
/// Number of unanswered messages after which `SLOW_RETRY_MS` replaces `QUICK_RETRY_MS`.
const QUICK_RETRIES: u32 = 40;
/// Maximum number of unanswered messages whose answers are still accepted.
const KEPT: usize = 8;
/// How long the leader assumes that a queue was not reset, counted from when it sent a message that the coordinator has
/// confirmed (queue rule 6).
const FRESH_MS: u64 = 5_000;

/// The messages of one queue to its coordinator. One is in flight at a time, unless it had to be repeated (queue rule
/// 3).
#[derive(Default)]
pub(super) struct Messages {
    sent: VecDeque<Sent>,
    /// Number of messages since the last answer.
    tries: u32,
    /// When the next message is due, if the last one has no answer.
    repeat_at: Option<Monotonic>,
    /// The last change that the coordinator has stored.
    pub(super) saved: u64,
    fresh_until: Option<Monotonic>,
}

#[derive(Clone, Copy)]
struct Sent {
    sequence: u64,
    /// The number of the last change that the message contains.
    change: u64,
    at: Monotonic,
}

impl Messages {
    /// Whether a message may be sent now.
    pub(super) fn may_send(&self, now: Monotonic) -> bool {
        self.repeat_at.is_none_or(|due| due <= now)
    }

    /// Returns when a message has to be repeated, if one has no answer.
    pub(super) fn repeat_at(&self) -> Option<Monotonic> {
        self.repeat_at
    }

    pub(super) fn is_fresh(&self, now: Monotonic) -> bool {
        self.fresh_until.is_some_and(|until| now < until)
    }

    /// Discards earlier confirmations, and ignores the answers that are still in flight.
    pub(super) fn invalidate(&mut self) {
        self.fresh_until = None;
        self.forget_sent();
    }

    /// Stops waiting for answers.
    pub(super) fn forget_sent(&mut self) {
        self.repeat_at = None;
        self.tries = 0;
        self.sent.clear();
    }

    pub(super) fn note_sent(&mut self, sequence: u64, change: u64, now: Monotonic) {
        debug_assert!(self.sent.back().is_none_or(|last| last.sequence < sequence), "an old fence (queue rule 1)");
        debug_assert!(self.may_send(now), "a second message is in flight (queue rule 3)");
        debug_assert!(change >= self.saved, "a confirmed change is rolled back (queue rule 4)");

        if self.sent.len() == KEPT {
            self.sent.pop_front();
        }
        self.sent.push_back(Sent { sequence, change, at: now });
        let doublings = (self.sent.len() - 1).min(3);
        self.repeat_at = Some(now.after_ms(ANSWER_MS << doublings));
        self.tries += 1;
    }

    /// Whether an answer to this message still counts.
    pub(super) fn expects(&self, sequence: u64) -> bool {
        self.sent.iter().any(|sent| sent.sequence == sequence)
    }

    pub(super) fn is_newest(&self, sequence: u64) -> bool {
        self.sent.back().is_some_and(|sent| sent.sequence == sequence)
    }

    /// Records that a message did not reach the coordinator, or reached a node that no longer is the coordinator.
    pub(super) fn note_failed(&mut self, sequence: u64, now: Monotonic) {
        if self.is_newest(sequence) {
            let pause_ms = if self.tries > QUICK_RETRIES { SLOW_RETRY_MS } else { QUICK_RETRY_MS };
            self.repeat_at = Some(now.after_ms(pause_ms));
        }
        self.sent.retain(|sent| sent.sequence != sequence);
    }

    /// Records that the coordinator has answered the message `sequence`. The answer confirms only the changes that this
    /// message contained (queue rule 2).
    pub(super) fn note_confirmed(&mut self, sequence: u64) {
        let newest = self.sent.back().map_or(0, |sent| sent.change);
        while let Some(sent) = self.sent.pop_front_if(|sent| sent.sequence <= sequence) {
            self.saved = self.saved.max(sent.change);
            self.fresh_until = Some(sent.at.after_ms(FRESH_MS));
        }
        if planted!(LateSaveConfirmsAll) {
            self.saved = newest.max(self.saved);
        }
        if self.sent.is_empty() {
            self.forget_sent();
        }
    }
}
