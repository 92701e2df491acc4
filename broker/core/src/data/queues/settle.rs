//! Takes the verdicts of workers. They change the state at once, and nothing is rolled back (queue rule 4).

use highwater_protocol::error_code::ErrorCode;

use super::lock::{TOO_OLD, count};
use super::state::QueueState;
use super::window::{Span, SpanState};
use crate::machine::LeaderContext;
use crate::queue::{Claim, DropReason, Holder, LockId, LockTime, MAX_DELAYED, Origin, QueueError, Settlement, Verdict};

impl QueueState {
    /// Applies a lock holder's acknowledgements to ranges of records. If any of them is invalid, none is applied.
    pub(super) fn settle(
        &mut self,
        holder: Holder,
        settlements: &[Settlement],
        caller: Origin,
        at: &LeaderContext<'_>,
    ) -> Result<(), QueueError> {
        let mut next = 0;
        for Settlement { first, last, verdict } in settlements {
            if *first < next || first > last || self.end.is_none_or(|end| *last >= end) {
                let message = format!("offsets {first} to {last} are not in ascending order, or were not handed out");
                return Err(QueueError::new(ErrorCode::InvalidRequest, message));
            }
            if matches!(verdict, Verdict::Renew(_)) && caller == Origin::Members && !self.settings.may_renew {
                return Err(wrong_state("the group has share.renew.acknowledge.enable=false".to_owned()));
            }
            // Offsets without records are never locked.
            if *verdict != Verdict::Gap {
                self.check_held(holder, self.first_unfinished(*first, *last), *last)?;
            }
            next = last + 1;
        }

        for Settlement { first, last, verdict } in settlements {
            self.apply(holder, *first, *last, verdict, at);
        }
        Ok(())
    }

    /// Applies an acknowledgement or another request about one record, for a caller without a share session.
    pub(super) fn settle_claim(
        &mut self,
        offset: i64,
        claim: &Claim,
        at: &LeaderContext<'_>,
    ) -> Result<(), QueueError> {
        let (LockId { generation, term, holder }, verdict) = match claim {
            Claim::Locked(lock, verdict) => (lock, verdict),
            Claim::Resend(_) => return self.send_again(offset),
            Claim::Discard(last) => {
                self.forget_failed(offset, last.0);
                return Ok(());
            }
        };
        if *generation != self.generation {
            return Err(wrong_state(format!("the group was reset after it handed out offset {offset}")));
        }
        if *verdict == Verdict::Done {
            return self.finish(offset);
        }
        if *term != at.epoch {
            return Err(not_held(offset));
        }
        self.check_held(*holder, offset, offset)?;
        self.apply(*holder, offset, offset, verdict, at);
        Ok(())
    }

    /// Ends all locks of a holder.
    pub(super) fn release(&mut self, holder: Holder, at: &LeaderContext<'_>) {
        for span in self.window.remove_all(|span| span.is_held_by(holder)) {
            if span.state == SpanState::Locked(holder, None) {
                self.window.insert(Span { state: SpanState::Available, ..span });
            } else {
                self.fail(span, None, "the consumer closed or lost its connection", at.earliest());
            }
        }
    }

    /// Returns the first offset from `first` on that is not below the queue's start. As in Kafka, acknowledging earlier
    /// offsets has no effect.
    fn first_unfinished(&self, first: i64, last: i64) -> i64 {
        let start = self.window.all().next().map(|span| span.first).or(self.end).unwrap_or(0);
        let delayed = self.delayed.within(first..=last, 1);
        delayed.into_iter().fold(start.max(first), i64::min)
    }

    fn check_held(&self, holder: Holder, first: i64, last: i64) -> Result<(), QueueError> {
        let mut next = first;
        for span in self.window.within(first, last) {
            if span.first > next || !span.is_held_by(holder) {
                break;
            }
            next = span.last + 1;
        }
        if next > last { Ok(()) } else { Err(not_held(next)) }
    }

    fn apply(&mut self, holder: Holder, first: i64, last: i64, verdict: &Verdict, at: &LeaderContext<'_>) {
        for span in self.window.remove(first, last, |span| span.is_held_by(holder)) {
            let attempted = Span { attempts: span.attempts.saturating_add(1), ..span.clone() };
            match verdict {
                Verdict::Done => {
                    self.change();
                    self.note_finished(span.first..=span.last);
                }
                Verdict::Gap => {
                    self.change();
                    self.note_finished(span.first..=span.last);
                    self.count_dropped(DropReason::Gap, span.records() as u64);
                }
                Verdict::Release { delay_ms, reason } => self.fail(span, *delay_ms, reason, at.earliest()),
                Verdict::Failed { not_before } => {
                    self.change();
                    self.window.insert(Span { not_before: (*not_before).max(0), ..attempted });
                }
                Verdict::Reject(reason) => self.give_up(attempted, DropReason::Rejected, reason, at.earliest()),
                Verdict::Expired => self.give_up(span, DropReason::Age, TOO_OLD, at.earliest()),
                Verdict::Return => self.window.insert(Span { state: SpanState::Available, ..span }),
                Verdict::Renew(time) => self.renew(span, holder, *time, at),
            }
        }
    }

    fn renew(&mut self, span: Span, holder: Holder, time: LockTime, at: &LeaderContext<'_>) {
        let until = self.lock_end(time, at);
        self.window.insert(Span { state: SpanState::Locked(holder, until), ..span });
    }

    /// Finishes a record, even if another worker has locked it since.
    fn finish(&mut self, offset: i64) -> Result<(), QueueError> {
        let end = self.end.ok_or_else(|| not_held(offset))?;
        if offset < end {
            self.forget_failed(offset, offset);
            // The number of the next change, if this is one.
            let was_delayed = self.delayed.remove(offset, self.changes + 1).is_some();
            let was_in_window = !self.window.remove(offset, offset, |_| true).is_empty();
            if was_in_window || was_delayed {
                self.change();
                self.note_finished(offset..=offset);
            }
            return Ok(());
        }

        // An earlier leader handed it out, and locks are not saved. The records before it stay unfinished.
        let is_too_far = offset - end > count(self.free_slots() + self.settings.window);
        let is_overfull = self.window.records() > 2 * self.settings.window;
        if is_too_far || is_overfull {
            return Err(not_held(offset));
        }
        if offset > end {
            self.window.insert(Span::new(end, offset - 1));
        }
        self.end = Some(offset + 1);
        self.change();
        // The record itself holds up its key, too, until this change is saved.
        self.note_unfinished(end..=offset);
        self.note_finished(offset..=offset);
        Ok(())
    }

    fn send_again(&mut self, offset: i64) -> Result<(), QueueError> {
        let is_in_window = self.window.within(offset, offset).any(|span| !span.is_dead());
        if is_in_window || self.delayed.has(offset) || self.end.is_none_or(|end| offset >= end) {
            // A merged range may have unfinished records.
            self.forget_failed(offset, offset);
            return Ok(());
        }
        if self.delayed.is_full() {
            let message = format!(
                "the queue has {MAX_DELAYED} records that wait, or its node has no memory for more: send this one again once workers have taken some"
            );
            return Err(QueueError::new(ErrorCode::PolicyViolation, message));
        }
        self.window.remove(offset, offset, Span::is_dead);
        self.forget_failed(offset, offset);
        self.resend(offset);
        Ok(())
    }
}

fn not_held(offset: i64) -> QueueError {
    wrong_state(format!(
        "offset {offset} is not locked for this caller: it was settled, its lock timed out, or the partition has a new leader"
    ))
}

fn wrong_state(message: String) -> QueueError {
    QueueError::new(ErrorCode::InvalidRecordState, message)
}
