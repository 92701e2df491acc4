//! Hands out records: says what to read, and locks what was read.
//!
//! A machine does no I/O, so a take has two phases. `peek` names the offsets that are worth reading, and reserves
//! nothing. The caller reads them, and `lock` takes those that are still available. So a failed or cancelled read
//! leaves no lock behind, and two workers that have read the same records cannot both get them.
//!
//! `lock` walks the offsets in order, so records that wait for another attempt come before new ones. It finishes
//! offsets without a record, delays records that are not due, and gives up those that are too old. In a queue that keeps
//! the order of keys, it blocks the records that have to wait for their turn.
//!
//! Poison messages are isolated by bisection. Once records have used half of their attempts, and at least two, each
//! further take gets half as many of their batch, and no other records. A record's last retry is made alone.

use highwater_protocol::ids::{Monotonic, Offset};

use super::keys::Turn;
use super::state::QueueState;
use super::window::{RESENT, Span, SpanState};
use crate::machine::LeaderContext;
use crate::queue::{DropReason, Holder, Limits, LockId, LockTime, Locked, LockedRange, Mode, Read, Run, Wanted};
use crate::view::View;

/// The reason in the dead letter of a record that is older than the maximum age.
pub(super) const TOO_OLD: &str = "too old";

/// The records that one request to lock records has locked so far.
struct Taking {
    limits: Limits,
    state: SpanState,
    ranges: Vec<LockedRange>,
    records: usize,
    /// Base offset of the batch of the last record.
    batch: i64,
    /// The maximum number of records for this request, if its first record has failed often and is being isolated.
    isolated: Option<usize>,
}

impl QueueState {
    /// Returns the offsets that a caller has to read in order to lock up to `max_records` records, or `None` if no
    /// record is available.
    pub(super) fn peek(&self, view: &View, max_records: usize) -> Option<Wanted> {
        let first = self.first_available(view)?;
        let reach = first.saturating_add(count(max_records.clamp(1, self.settings.window)));
        let mut below = match self.end {
            Some(end) if end < reach && self.free_slots_for_new() > 0 => {
                reach.min(end + count(self.free_slots_for_new()))
            }
            _ => {
                let last = self.window.within(first, reach - 1).filter(|span| span.is_available()).last();
                reach.min(last.map_or(first, |span| span.last) + 1)
            }
        };

        let mut keys_from = None;
        if let (Some(keys), Some(end)) = (&self.keys, self.end) {
            // Later takes need all unknown keys, however few records this one wants.
            if keys.first_unknown() == Some(first) {
                let last = keys.last_unknown(first..first.saturating_add(count(self.settings.window)));
                below = below.max(last.unwrap_or(first) + 1);
            }
            let unread = keys.first_unread(end);
            keys_from = (unread < below).then_some(Offset(unread));
        }

        Some(Wanted {
            offsets: Offset(first)..Offset(below).min(self.readable_end(view)),
            reads_committed: self.settings.reads_committed,
            needs_timestamps: self.settings.max_age_ms.is_some(),
            keys_from,
        })
    }

    /// Locks available records among those that were read, and no others (queue rule 8).
    pub(super) fn lock(&mut self, holder: Holder, mut limits: Limits, read: &Read, at: &LeaderContext<'_>) -> Locked {
        debug_assert!(self.end.is_some(), "records are handed out before the queue has a start (queue rule 7)");

        self.learn_keys(read);
        // A worker that got a whole batch would hold up all its keys.
        if self.keys.is_some() && matches!(limits.mode, Mode::Batches(_)) {
            limits.mode = Mode::Records;
        }

        let lock = LockId { generation: self.generation, term: at.epoch, holder };
        let until = self.lock_end(limits.lock, at);
        let mut taking = Taking {
            limits,
            state: SpanState::Locked(holder, until),
            ranges: Vec::new(),
            records: 0,
            batch: -1,
            isolated: None,
        };

        let mut next = read.offsets.start;
        for run in &read.runs {
            self.skip(next, run.first);
            if !self.lock_run(run, &mut taking, at) {
                return taking.finish(lock);
            }
            next = run.last + 1;
        }
        self.skip(next, read.offsets.end);
        taking.finish(lock)
    }

    /// Returns when a lock ends that starts now, and sets the timer.
    pub(super) fn lock_end(&mut self, time: LockTime, at: &LeaderContext<'_>) -> Option<Monotonic> {
        let until = at.now.after_ms(match time {
            LockTime::OfGroup => self.settings.lock_ms,
            LockTime::Millis(ms) => ms,
            LockTime::Unlimited => return None,
        });
        self.next_timeout = Some(self.next_timeout.map_or(until, |known| known.min(until)));
        Some(until)
    }

    /// Marks the offsets from `first` up to `below` as finished, because they have no record for this group.
    fn skip(&mut self, first: i64, below: i64) {
        let passes_end = self.end.is_some_and(|end| (first..below).contains(&end));
        if passes_end {
            self.end = Some(below);
        }
        let removed = self.window.remove(first, below - 1, Span::is_pending);
        if passes_end || !removed.is_empty() {
            self.change();
        }
        for span in removed {
            self.note_finished(span.first..=span.last);
        }
    }

    /// Locks the available records of a run. Records that are not due yet are delayed instead, and records that are too
    /// old are given up. Returns whether the request may lock more records.
    fn lock_run(&mut self, run: &Run, taking: &mut Taking, at: &LeaderContext<'_>) -> bool {
        let age_ms = at.earliest().0.saturating_sub(run.timestamp.max(run.deliver_at));
        let is_old =
            run.timestamp > 0 && self.settings.max_age_ms.is_some_and(|max| age_ms > 0 && age_ms.unsigned_abs() > max);
        let mut is_early = run.deliver_at > at.earliest().0;
        if planted!(QueueDeliversEarly) {
            is_early = false;
        }

        while let Some(mut span) = self.next_available(run) {
            let turn = self.turn(span.first);
            if turn == Turn::Unknown {
                return false;
            }
            // Each record has a turn of its own.
            if self.keys.is_some() {
                span.last = span.first;
            }

            if is_early {
                self.take_out(&span);
                self.delay(&span, run.deliver_at);
                continue;
            }
            if is_old && span.not_before != RESENT {
                self.take_out(&span);
                self.give_up(span, DropReason::Age, TOO_OLD, at.earliest());
                continue;
            }
            if turn == Turn::Later {
                self.block(span);
                continue;
            }

            let isolated = self.isolated_records(&span, run, taking.limits.mode);
            if taking.records == 0 {
                taking.isolated = isolated;
            }
            let allowed = taking.allowed(&span, run, isolated.is_some());
            if allowed == 0 {
                return false;
            }

            span.last = span.first + count(span.records().min(allowed)) - 1;
            self.take_out(&span);
            taking.add(&span, run);
            self.window.insert(Span { state: taking.state.clone(), ..span });
        }
        self.end.is_some_and(|end| end > run.last)
    }

    /// Returns the first available records of a run: either unfinished records in the queue's window, or new records at
    /// the queue's end offset.
    fn next_available(&self, run: &Run) -> Option<Span> {
        if let Some(span) = self.window.first_available_within(run.first, run.last) {
            return Some(Span { first: span.first.max(run.first), last: span.last.min(run.last), ..span.clone() });
        }

        let end = self.end?;
        if !(run.first..=run.last).contains(&end) || self.free_slots_for_new() == 0 {
            return None;
        }
        Some(Span::new(end, run.last.min(end + count(self.free_slots_for_new()) - 1)))
    }

    /// Removes available records from the queue's window of unfinished records, or advances the queue's end offset past
    /// them if they are new.
    pub(super) fn take_out(&mut self, span: &Span) {
        if let Some(keys) = &mut self.keys
            && self.end == Some(span.first)
        {
            keys.add_new(span.first);
        }
        self.window.remove(span.first, span.last, Span::is_available);
        self.end = self.end.max(Some(span.last + 1));
    }

    /// Returns the maximum number of records to deliver together if a span has failed often, or `None` if it need not
    /// be isolated. Isolation keeps one bad record from using up the attempts of its whole batch.
    fn isolated_records(&self, span: &Span, run: &Run, mode: Mode) -> Option<usize> {
        let limit = self.settings.attempt_limit?;
        if mode == Mode::Driver {
            return None;
        }
        if span.attempts > 0 && span.attempts + 1 >= limit {
            return Some(1);
        }
        let halvings = span.attempts.checked_sub(limit.div_ceil(2).max(2))? + 1;
        Some(run.batch_records.checked_shr(halvings).unwrap_or(0).max(1))
    }
}

impl Taking {
    fn finish(self, lock: LockId) -> Locked {
        Locked { is_isolated: self.records > 0 && self.isolated.is_some(), ranges: self.ranges, lock }
    }

    /// Returns how many records of a span may be added to this response. Records that have failed often are not mixed
    /// with other records.
    fn allowed(&self, span: &Span, run: &Run, has_failed_often: bool) -> usize {
        let Some(isolated_limit) = self.isolated else {
            let has_records = !self.ranges.is_empty();
            return if has_failed_often && has_records { 0 } else { self.records_left(run) };
        };

        let would_mix = match self.ranges.first() {
            None => self.limits.has_others,
            Some(first) => first.attempts != span.attempts || run.batch != self.batch,
        };
        if would_mix {
            return 0;
        }
        self.records_left(run).min(isolated_limit - self.records)
    }

    /// Returns how many records of a run may be added.
    fn records_left(&self, run: &Run) -> usize {
        let left = self.limits.max_records.saturating_sub(self.records);
        match self.limits.mode {
            Mode::Batches(_) if left > 0 || run.batch == self.batch => usize::MAX,
            _ => left,
        }
    }

    fn add(&mut self, span: &Span, run: &Run) {
        let Span { first, last, attempts, not_before, .. } = *span;
        debug_assert!(run.first <= first && last <= run.last, "{span:?} is locked, but was not read (queue rule 8)");

        let range =
            LockedRange { first, last, attempts, not_before: not_before.max(0), is_resent: not_before == RESENT };
        match self.ranges.last_mut() {
            Some(before)
                if continues(before, &range) && !is_full(before, self.limits.mode, run.batch != self.batch) =>
            {
                before.last = last;
            }
            _ => self.ranges.push(range),
        }
        self.records += span.records();
        self.batch = run.batch;
    }
}

/// Whether a range directly follows another, and has the same history.
fn continues(before: &LockedRange, range: &LockedRange) -> bool {
    before.last + 1 == range.first && LockedRange { first: range.first, last: range.last, ..*before } == *range
}

/// Whether a locked range has reached the requested size, so that further records start a new range. A range is only
/// closed at a batch boundary.
fn is_full(range: &LockedRange, mode: Mode, is_new_batch: bool) -> bool {
    match mode {
        Mode::Batches(size) => size > 0 && is_new_batch && range.last - range.first + 1 >= count(size),
        Mode::Records | Mode::Driver => false,
    }
}

/// Converts a number of records into a distance between offsets.
pub(super) fn count(records: usize) -> i64 {
    i64::try_from(records).unwrap_or(i64::MAX)
}
