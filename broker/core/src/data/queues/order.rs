//! Keeps the records of each key in order, in a group with `share.order=key` (queue rule 12).
//!
//! [`Keys`] knows whose turn it is. A take asks it about each available record, and marks those that have to wait as
//! blocked, so that no later take looks at them again. A delayed record that is due before its turn is parked instead,
//! and stays outside the window. Both are undone when the record gets its turn.
//!
//! Blocked records are saved as ordinary unfinished ones, and count against the window. So a stuck key stops new
//! records once it has filled the window. In a queue without an order, the methods here do nothing.

use std::ops::RangeInclusive;

use super::keys::{Keys, Turn};
use super::lock::count;
use super::state::QueueState;
use super::window::{Span, SpanState};
use crate::machine::LeaderContext;
use crate::queue::Read;

impl QueueState {
    /// Begins or ends the order of keys, if the group's setting differs from what the queue does.
    pub(super) fn follow_order_setting(&mut self) {
        if !self.settings.keeps_key_order {
            if let Some(keys) = self.keys.take() {
                self.unblock(keys.held_back());
            }
            return;
        }
        if self.keys.is_some() {
            return;
        }

        let mut keys = Keys::default();
        let in_window = self.window.all().flat_map(|span| span.first..=span.last);
        for offset in in_window.chain(self.delayed.within(.., usize::MAX)) {
            keys.add_unfinished(offset);
        }
        self.keys = Some(keys);
        // Records that were finished before now are in no line, so all takes have to wait for their save.
        self.began = self.changes;
    }

    /// Returns whether the order of keys lets a take have this record, which is available or at the queue's end.
    pub(super) fn turn(&self, offset: i64) -> Turn {
        match &self.keys {
            None => Turn::Now,
            Some(keys) if self.end == Some(offset) => keys.turn_of_new(offset),
            Some(keys) => keys.turn_of_unfinished(offset),
        }
    }

    /// Learns the keys that a read has found. Beyond the queue's end, it keeps as many as the window has places.
    pub(super) fn learn_keys(&mut self, read: &Read) {
        let (Some(keys), Some(end)) = (&mut self.keys, self.end) else { return };
        keys.learn_ahead(read, end..end.saturating_add(count(self.settings.window)));
        let free = keys.learn_unknown(read);
        self.unblock(free);
    }

    /// Marks a record that is available or at the queue's end as waiting for its turn.
    pub(super) fn block(&mut self, span: Span) {
        self.take_out(&span);
        self.window.insert(Span { state: SpanState::Blocked, ..span });
    }

    /// Blocks the new records that are already known to wait for their turn, so that no worker is woken to read them.
    pub(super) fn block_new_records(&mut self, at: &LeaderContext<'_>) {
        // Only a read tells which of them to delay or give up instead.
        if self.settings.max_age_ms.is_some() || at.config.delays_delivery {
            return;
        }
        while let Some(end) = self.end
            && self.turn(end) == Turn::Later
            && self.free_slots_for_new() > 0
        {
            self.block(Span::new(end, end));
        }
    }

    /// Notes records that become unfinished without being read. Later records wait until the keys of these are known.
    pub(super) fn note_unfinished(&mut self, offsets: RangeInclusive<i64>) {
        let Some(keys) = &mut self.keys else { return };
        for offset in offsets {
            keys.add_unfinished(offset);
        }
    }

    /// Notes that the last change has finished these records. Their keys pass on once that change is saved.
    pub(super) fn note_finished(&mut self, offsets: RangeInclusive<i64>) {
        let Some(keys) = &mut self.keys else { return };
        keys.finish(offsets, self.changes);
        if planted!(KeyFreedBeforeSave) {
            let free = keys.confirm(self.changes);
            self.unblock(free);
        }
    }

    /// Passes on the keys of the records that were finished up to the change `saved`, which the coordinator has stored.
    pub(super) fn free_keys(&mut self, saved: u64) {
        let Some(keys) = &mut self.keys else { return };
        let free = keys.confirm(saved);
        self.unblock(free);

        if cfg!(debug_assertions) {
            self.check_order();
        }
    }

    /// Stops waiting for keys that can no longer be read, because they are below the log start.
    pub(super) fn forget_keys_below(&mut self, log_start: i64) {
        let Some(keys) = &mut self.keys else { return };
        let free = keys.forget_unknown_below(log_start);
        self.unblock(free);
    }

    /// Whether the window is full, and some of its records wait for their turn.
    pub(super) fn is_full_of_blocked_records(&self) -> bool {
        self.window.blocked() > 0 && self.free_slots() == 0
    }

    fn unblock(&mut self, offsets: impl IntoIterator<Item = i64>) {
        for offset in offsets {
            self.delayed.unpark(offset);
            if let Some(span) = self.window.remove(offset, offset, Span::is_blocked).pop() {
                self.window.insert(Span { state: SpanState::Available, ..span });
            }
        }
    }

    /// Panics if a record is blocked for no reason, or if a key's turn can never pass on.
    fn check_order(&self) {
        let Some(keys) = &self.keys else { return };
        for span in self.window.all().filter(|span| span.is_blocked()) {
            assert!((span.first..=span.last).all(|offset| keys.holds_back(offset)), "{span:?} waits for nothing");
        }

        keys.check_invariants(|offset| {
            self.delayed.is_scheduled(offset) || self.window.within(offset, offset).any(|span| !span.is_blocked())
        });
    }
}
