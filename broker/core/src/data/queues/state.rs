//! The state of a loaded queue, and the ways in which its records change.

use highwater_protocol::ids::{LeaderEpoch, Monotonic, Offset, Timestamp};

use super::delayed::Delayed;
use super::failed::Failed;
use super::keys::Keys;
use super::window::{RESENT, Span, SpanState, Window};
use crate::delayed_budget::DelayedBudget;
use crate::machine::LeaderContext;
use crate::queue::{
    DeadLetters, DeadRecord, DelayedRecord, DropReason, FailedRange, Generation, Loaded, LogState, MAX_REASON_BYTES,
    Origin, QueueSettings, Save, Start, StoredQueue,
};
use crate::view::View;

/// Longest back-off of a group.
const MAX_BACKOFF_MS: u64 = 3_600_000;
/// The bytes that are reserved for the text that the node puts before a worker's reason for a dead letter.
const REASON_PREFIX_BYTES: usize = 30;

/// A share group's delivery state for the records of one partition.
///
/// Invariant: no record is both in the window of unfinished records and delayed, and all these records are below `end`.
pub(super) struct QueueState {
    pub(super) generation: Generation,
    /// The kind of client that created the group.
    pub(super) origin: Origin,
    pub(super) settings: QueueSettings,
    /// The offset after the last record that was handed out, or `None` until the start offset is known.
    pub(super) end: Option<i64>,
    pub(super) window: Window,
    pub(super) delayed: Delayed,
    pub(super) failed: Failed,
    /// The keys of the records, while the queue keeps their order.
    pub(super) keys: Option<Keys>,
    /// Counts the changes that have to be saved.
    pub(super) changes: u64,
    /// The number of the change that set the queue's start offset (queue rule 7), or of the last one before the queue
    /// began to keep the order of keys (queue rule 12). It must be saved before any record is handed out.
    pub(super) began: u64,
    /// No lock ends before this time.
    pub(super) next_timeout: Option<Monotonic>,
    /// Dropped records that were not reported yet.
    pub(super) dropped: Vec<(DropReason, u64)>,
}

impl QueueState {
    pub(super) fn load(loaded: Loaded, settings: QueueSettings, log: LogState, budget: DelayedBudget) -> Self {
        let origin = loaded.origin();
        let StoredQueue { end, epoch, unfinished } = loaded.queue;
        let mut state = Self {
            generation: loaded.generation,
            origin,
            settings,
            end: None,
            window: Window::load(unfinished),
            delayed: Delayed::load(loaded.delayed, budget.clone()),
            failed: Failed::load(loaded.failed, budget),
            keys: None,
            changes: 0,
            began: 0,
            next_timeout: None,
            dropped: Vec::new(),
        };

        if end < 0 {
            // The queue has not begun, so its settings say where it does.
            let start = match state.settings.start {
                Start::Earliest => log.view.log_start,
                Start::Latest => state.readable_end(&log.view),
                Start::Offset(offset) => Offset(offset),
                Start::Age(_) => return state,
            };
            state.begin(start.clamp(log.view.log_start, log.view.high_watermark));
        } else if epoch < 0 {
            // The offset was set without a leader's term, so only the ends of the log can limit it.
            state.begin(Offset(end).max(log.view.log_start));
            state.forget_from(log.view.high_watermark);
        } else {
            state.end = Some(end);
            state.forget_from(log.epoch_end);
        }
        state
    }

    /// Returns the state for the coordinator.
    pub(super) fn save(&self, term: LeaderEpoch) -> Save {
        let (delayed, undelayed) = self.delayed.save();
        let queue = StoredQueue { end: self.end.unwrap_or(-1), epoch: term.0, unfinished: self.window.save() };
        let (mut failed, no_longer_failed) = self.failed.save();
        if planted!(FailedRecordsUnsaved) {
            failed.clear();
        }
        Save { generation: self.generation, queue, delayed, undelayed, failed, no_longer_failed }
    }

    pub(super) fn begin(&mut self, start: Offset) {
        self.end = Some(start.0);
        self.began = self.change();
    }

    /// Forgets the queue's state for the offsets from `lost` on. The log has lost those records, and other records now
    /// have their offsets (queue rule 5).
    fn forget_from(&mut self, lost: Offset) {
        if planted!(QueueIgnoresLostRecords) || self.end.is_none_or(|end| end <= lost.0) {
            return;
        }
        self.begin(lost);
        self.window.remove(lost.0, i64::MAX, |_| true);
        for offset in self.delayed.within(lost.0.., usize::MAX) {
            self.delayed.remove(offset, self.changes);
        }
        self.failed.remove(lost.0, i64::MAX, self.changes);

        debug_assert!(
            self.window.all().all(|span| span.last < lost.0) && self.delayed.within(lost.0.., 1).is_empty(),
            "the queue keeps a record that the log has lost (queue rule 5)"
        );
    }

    /// Counts a change, and returns its number.
    pub(super) fn change(&mut self) -> u64 {
        self.changes += 1;
        self.changes
    }

    pub(super) fn readable_end(&self, view: &View) -> Offset {
        if self.settings.reads_committed { view.last_stable_offset } else { view.high_watermark }
    }

    /// Returns how many more unfinished records fit into the queue's window. Unsaved delayed records count too, so that
    /// a save stays small.
    pub(super) fn free_slots(&self) -> usize {
        self.settings.window.saturating_sub(self.window.records() + self.delayed.unsaved())
    }

    /// Returns how many new records, at or after the queue's end offset, may be handed out.
    pub(super) fn free_slots_for_new(&self) -> usize {
        if self.delayed.is_full() { 0 } else { self.free_slots() }
    }

    /// Returns how many delayed records may move into the window. Blocked records do not count, because they may be
    /// waiting for one of these.
    fn free_slots_for_due(&self) -> usize {
        let unblocked = self.window.records() - self.window.blocked();
        self.settings.window.saturating_sub(unblocked + self.delayed.unsaved())
    }

    /// Returns the lowest offset that may be taken or whose key has to be read, if it can be read.
    pub(super) fn first_available(&self, view: &View) -> Option<i64> {
        let unknown = self.keys.as_ref().and_then(Keys::first_unknown);
        let first = match self.window.first_available().into_iter().chain(unknown).min() {
            Some(first) => first,
            None if self.free_slots_for_new() > 0 => self.end?,
            None => return None,
        };
        (first < self.readable_end(view).0).then_some(first)
    }

    /// Drops the queue's state for records below `log_start`, which the log no longer has. Locked records stay, because
    /// their holders have already received them.
    pub(super) fn trim(&mut self, log_start: Offset) {
        let Some(end) = self.end else { return };
        let dead_letters = self.failed.count_below(log_start.0);
        self.forget_failed(0, log_start.0 - 1);
        self.forget_keys_below(log_start.0);
        let removed = self.window.remove(0, log_start.0 - 1, Span::is_pending);
        let in_window: usize = removed.iter().map(Span::records).sum();
        let delayed = self.delayed.within(..log_start.0, self.free_slots_for_due());
        let never_handed_out = (log_start.0 - end).max(0).unsigned_abs();
        let lost = (in_window + delayed.len()) as u64 + never_handed_out + dead_letters;
        if lost == 0 {
            return;
        }

        let change = self.change();
        for span in removed {
            self.note_finished(span.first..=span.last);
        }
        for offset in delayed {
            self.delayed.remove(offset, change);
            self.note_finished(offset..=offset);
        }
        self.end = Some(end.max(log_start.0));
        self.count_dropped(DropReason::Retention, lost);
    }

    /// Runs the queue's timers: expires locks, moves delayed records that are due into the window, and takes back
    /// records that wait for a dead letter if the group no longer has a dead-letter topic. It also applies the order of
    /// keys, so it has to run before each take.
    pub(super) fn advance(&mut self, at: &LeaderContext<'_>) {
        self.follow_order_setting();

        if self.next_timeout.is_some_and(|timeout| timeout <= at.now) {
            let timed_out = self.window.remove_all(|span| span.lock_timeout().is_some_and(|until| until <= at.now));
            for span in timed_out {
                self.fail(span, None, "the lock timed out", at.earliest());
            }
            self.next_timeout = self.window.all().filter_map(Span::lock_timeout).min();
        }

        while let Some((not_before, offset)) = self.delayed.next()
            && not_before <= at.earliest().0
            && self.free_slots_for_due() > 0
        {
            if self.keys.as_ref().is_some_and(|keys| keys.holds_back(offset)) {
                self.delayed.park(offset);
                continue;
            }

            let change = self.change();
            let attempts = self.delayed.remove(offset, change).expect("the next record is delayed").attempts;
            self.window.insert(Span { attempts, not_before: not_before.min(0), ..Span::new(offset, offset) });
        }

        if self.window.has_dead() && self.settings.dead_letters.is_none() {
            for span in self.window.remove_all(Span::is_dead) {
                self.change();
                self.window.insert(Span { state: SpanState::Available, ..span });
            }
        }

        self.block_new_records(at);
    }

    /// Returns when [`Self::advance`] has something to do.
    pub(super) fn deadline(&self, at: &LeaderContext<'_>) -> Option<Monotonic> {
        let mut due = None;
        if let Some((not_before, _)) = self.delayed.next()
            && self.free_slots_for_due() > 0
        {
            // The wall clock may be set meanwhile.
            let wait_ms = not_before.saturating_sub(at.earliest().0).clamp(1, 60_000).unsigned_abs();
            due = Some(at.now.after_ms(wait_ms));
        }
        due.into_iter().chain(self.next_timeout).min()
    }

    /// Counts a failed attempt of records that were removed from the window, and makes them available, delayed or dead.
    pub(super) fn fail(&mut self, mut span: Span, delay_ms: Option<u64>, reason: &str, wall: Timestamp) {
        span.attempts = span.attempts.saturating_add(1);
        if self.settings.attempt_limit.is_some_and(|limit| span.attempts >= limit) {
            let reason = format!("no attempts left: {reason}");
            return self.give_up(span, DropReason::Attempts, reason.trim_end_matches(": "), wall);
        }

        let doublings = (span.attempts - 1).min(32);
        let longest_ms = MAX_BACKOFF_MS.max(self.settings.backoff_ms);
        let backoff_ms = self.settings.backoff_ms.saturating_mul(1 << doublings).min(longest_ms);
        match delay_ms.unwrap_or(backoff_ms) {
            0 => {
                self.change();
                self.window.insert(Span { state: SpanState::Available, ..span });
            }
            delay_ms => self.delay(&span, wall.0.saturating_add_unsigned(delay_ms)),
        }
    }

    /// Delays records that were removed from the window until `not_before`.
    pub(super) fn delay(&mut self, span: &Span, not_before: i64) {
        let change = self.change();
        for offset in span.first..=span.last {
            self.delayed.insert(DelayedRecord { offset, attempts: span.attempts, not_before }, change);
        }
    }

    /// Delivers a finished record again, with all its attempts.
    pub(super) fn resend(&mut self, offset: i64) {
        self.delay(&Span::new(offset, offset), RESENT);
        self.note_unfinished(offset..=offset);
    }

    /// Makes dead letters of records that were removed from the window.
    pub(super) fn give_up(&mut self, span: Span, why: DropReason, reason: &str, wall: Timestamp) {
        self.change();
        let reason = &reason[..reason.floor_char_boundary(MAX_REASON_BYTES + REASON_PREFIX_BYTES)];
        if self.settings.dead_letters.is_none() {
            // A subscription's request may fail after its settings have changed.
            if why == DropReason::Rejected && !self.settings.may_drop {
                return self.window.insert(Span { state: SpanState::Available, ..span });
            }
            self.note_finished(span.first..=span.last);
            return self.keep_failed(&span, why, reason, wall);
        }
        self.window.insert(Span { state: SpanState::Dead(reason.into()), not_before: 0, ..span });
    }

    /// Counts records that get no dead letter, and keeps their offsets. The same save stores this and their removal
    /// from the window (queue rule 11).
    fn keep_failed(&mut self, span: &Span, why: DropReason, reason: &str, wall: Timestamp) {
        self.count_dropped(why, span.records() as u64);
        if !self.settings.keeps_failed {
            return;
        }

        let Span { first, last, attempts, .. } = *span;
        let range =
            FailedRange { first, last, attempts, failed_at: wall.0, reason: reason.to_owned(), merged_records: 0 };
        self.failed.insert(range, self.changes);
    }

    /// Forgets the failed records between two offsets.
    pub(super) fn forget_failed(&mut self, first: i64, last: i64) {
        // The number of the next change, if this is one.
        if self.failed.remove(first, last, self.changes + 1) {
            self.change();
        }
    }

    pub(super) fn count_dropped(&mut self, why: DropReason, records: u64) {
        match self.dropped.iter_mut().find(|(known, _)| *known == why) {
            Some((_, count)) => *count += records,
            None => self.dropped.push((why, records)),
        }
    }

    pub(super) fn dead_letters(&self, term: LeaderEpoch) -> DeadLetters {
        let mut records = Vec::new();
        for span in self.window.all() {
            if let SpanState::Dead(reason) = &span.state {
                for offset in span.first..=span.last {
                    records.push(DeadRecord { offset, attempts: span.attempts, reason: reason.clone() });
                }
            }
        }
        DeadLetters { generation: self.generation, term, records }
    }

    pub(super) fn finish_dead_letters(&mut self, offsets: &[i64], are_dropped: bool, wall: Timestamp) {
        for offset in offsets {
            let Some(span) = self.window.remove(*offset, *offset, Span::is_dead).pop() else { continue };
            self.change();
            self.note_finished(span.first..=span.last);
            if are_dropped && let SpanState::Dead(reason) = &span.state {
                self.keep_failed(&span, DropReason::DeadLetter, reason, wall);
            }
        }
    }
}
