//! The unfinished records of a queue that are not delayed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_protocol::ids::Monotonic;

use crate::queue::{Holder, StoredRange};

/// The `not_before` of a record that an operator has resent. Such a record is due at once, whatever its age.
pub(super) const RESENT: i64 = -1;

/// The unfinished records of a queue, as ranges by their first offset.
///
/// Invariant: the ranges do not overlap, and the counters equal the sums over the ranges.
#[derive(Default)]
pub(super) struct Window {
    spans: BTreeMap<i64, Span>,
    /// The first offset of each available span, so that a take need not walk over locked and blocked ones.
    available_spans: BTreeSet<i64>,
    records: usize,
    available: usize,
    blocked: usize,
    dead: usize,
}

/// Consecutive records with the same state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Span {
    pub(super) first: i64,
    pub(super) last: i64,
    /// Number of failed attempts.
    pub(super) attempts: u32,
    /// The end of the records' back-off, as in [`StoredRange`], or [`RESENT`] if an operator has resent them.
    pub(super) not_before: i64,
    pub(super) state: SpanState,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum SpanState {
    Available,
    /// Waiting for an earlier record with the same key, in a queue that keeps the order of keys.
    Blocked,
    /// Locked by a holder, perhaps until some time.
    Locked(Holder, Option<Monotonic>),
    /// Given up for this reason. The dead letter is not written yet.
    Dead(Arc<str>),
}

impl Span {
    /// Returns records that were never handed out.
    pub(super) fn new(first: i64, last: i64) -> Self {
        Self { first, last, attempts: 0, not_before: 0, state: SpanState::Available }
    }

    pub(super) fn records(&self) -> usize {
        usize::try_from(self.last - self.first + 1).expect("a span has records")
    }

    pub(super) fn is_available(&self) -> bool {
        self.state == SpanState::Available
    }

    pub(super) fn is_blocked(&self) -> bool {
        self.state == SpanState::Blocked
    }

    /// Whether the records have yet to be handed out, now or when it is their turn.
    pub(super) fn is_pending(&self) -> bool {
        self.is_available() || self.is_blocked()
    }

    pub(super) fn is_dead(&self) -> bool {
        matches!(self.state, SpanState::Dead(_))
    }

    pub(super) fn is_held_by(&self, holder: Holder) -> bool {
        matches!(self.state, SpanState::Locked(own, _) if own == holder)
    }

    /// Returns when the span's lock ends, if it has one that times out.
    pub(super) fn lock_timeout(&self) -> Option<Monotonic> {
        match self.state {
            SpanState::Locked(_, until) => until,
            SpanState::Available | SpanState::Blocked | SpanState::Dead(_) => None,
        }
    }

    /// Whether this span directly follows another, and has the same state.
    fn continues(&self, before: &Self) -> bool {
        before.last + 1 == self.first
            && before.attempts == self.attempts
            && before.not_before == self.not_before
            && before.state == self.state
    }
}

impl Window {
    pub(super) fn load(ranges: Vec<StoredRange>) -> Self {
        let mut window = Self::default();
        for StoredRange { first, last, attempts, not_before, dead } in ranges {
            let state = dead.map_or(SpanState::Available, |reason| SpanState::Dead(reason.into()));
            window.insert(Span { first, last, attempts, not_before, state });
        }
        window
    }

    /// Returns the ranges in the form in which the coordinator stores them. Locked and blocked records appear as
    /// available.
    pub(super) fn save(&self) -> Vec<StoredRange> {
        let mut ranges: Vec<StoredRange> = Vec::new();
        for &Span { first, last, attempts, not_before, ref state } in self.spans.values() {
            let dead = if let SpanState::Dead(reason) = state { Some(&**reason) } else { None };
            match ranges.last_mut() {
                Some(before)
                    if before.last + 1 == first
                        && before.attempts == attempts
                        && before.not_before == not_before
                        && before.dead.as_deref() == dead =>
                {
                    before.last = last
                }
                _ => ranges.push(StoredRange { first, last, attempts, not_before, dead: dead.map(str::to_owned) }),
            }
        }
        ranges
    }

    pub(super) fn records(&self) -> usize {
        self.records
    }

    pub(super) fn blocked(&self) -> usize {
        self.blocked
    }

    pub(super) fn has_dead(&self) -> bool {
        self.dead > 0
    }

    pub(super) fn has_locks(&self) -> bool {
        self.records > self.available + self.blocked + self.dead
    }

    pub(super) fn first_available(&self) -> Option<i64> {
        self.available_spans.first().copied()
    }

    /// Returns the first available span that has any of these offsets.
    pub(super) fn first_available_within(&self, first: i64, last: i64) -> Option<&Span> {
        let before = self.available_spans.range(..first).next_back();
        let starts = before.into_iter().chain(self.available_spans.range(first..));
        let span = starts.map(|start| &self.spans[start]).find(|span| span.last >= first)?;
        (span.first <= last).then_some(span)
    }

    /// Returns the spans that have any of these offsets.
    pub(super) fn within(&self, first: i64, last: i64) -> impl Iterator<Item = &Span> {
        let before = self.spans.range(..first).next_back().filter(|(_, span)| span.last >= first);
        before
            .into_iter()
            .chain(self.spans.range(first..))
            .map(|(_, span)| span)
            .take_while(move |span| span.first <= last)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Span> {
        self.spans.values()
    }

    /// Adds records that the window does not have.
    pub(super) fn insert(&mut self, span: Span) {
        assert!(self.within(span.first, span.last).next().is_none(), "{span:?} is in the window already");
        self.records += span.records();
        self.available += if span.is_available() { span.records() } else { 0 };
        self.blocked += if span.is_blocked() { span.records() } else { 0 };
        self.dead += if span.is_dead() { span.records() } else { 0 };

        let before = self.spans.range_mut(..span.first).next_back().map(|(_, before)| before);
        match before {
            Some(before) if span.continues(before) => before.last = span.last,
            _ => self.put(span),
        }
    }

    /// Removes and returns the records from `first` to `last` that are in spans for which `is_wanted` returns true.
    pub(super) fn remove(&mut self, first: i64, last: i64, is_wanted: impl Fn(&Span) -> bool) -> Vec<Span> {
        if first > last {
            return Vec::new();
        }
        let mut removed: Vec<Span> = self.within(first, last).filter(|span| is_wanted(span)).cloned().collect();
        for span in &mut removed {
            self.spans.remove(&span.first);
            self.available_spans.remove(&span.first);
            if span.first < first {
                self.put(Span { last: first - 1, ..span.clone() });
                span.first = first;
            }
            if span.last > last {
                self.put(Span { first: last + 1, ..span.clone() });
                span.last = last;
            }
            self.records -= span.records();
            self.available -= if span.is_available() { span.records() } else { 0 };
            self.blocked -= if span.is_blocked() { span.records() } else { 0 };
            self.dead -= if span.is_dead() { span.records() } else { 0 };
        }
        removed
    }

    /// Removes and returns all spans for which `is_wanted` returns true.
    pub(super) fn remove_all(&mut self, is_wanted: impl Fn(&Span) -> bool) -> Vec<Span> {
        self.remove(0, i64::MAX, is_wanted)
    }

    /// Stores a span whose records are already counted.
    fn put(&mut self, span: Span) {
        if span.is_available() {
            self.available_spans.insert(span.first);
        }
        self.spans.insert(span.first, span);
    }
}
