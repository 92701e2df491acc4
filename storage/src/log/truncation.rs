//! Truncation: removes the newest entries of a log, when a new leader has others in their position.
//!
//! A truncation changes both the segments and the journal. After a crash between the two, a shortened segment could
//! look like damage, or a replay could bring entries back. So the owner first plans the truncation, and the plan says
//! which change has to come first.
//!
//! Invariant: synced bytes and whole segments are removed only after the truncation's journal record is durable (safety
//! rule 4).

use std::sync::atomic::Ordering;

use highwater_protocol::ids::{EntryId, Index, Offset};

use super::{Log, LogHandle};
use crate::entry::Frame;
use crate::error::StorageError;
use crate::journal::record::{Change, Checkpoint, Position, SegmentPosition};
use crate::segment::Segment;
use crate::shared_log::State;

/// A planned truncation: the removal of a log's newest entries.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Truncation {
    /// The first index to remove.
    pub from: Index,
    end: Checkpoint,
    /// Whether the journal record must be durable before the truncation: it removes a whole segment, or bytes below a
    /// checkpoint.
    pub waits_for_record: bool,
}

impl Truncation {
    /// The change to write to the journal.
    pub fn change(&self) -> Change {
        Change::Truncate(self.end)
    }
}

impl Log {
    /// Plans the removal of every entry from `from` on.
    pub fn plan_truncation(&self, from: Index) -> Result<Truncation, StorageError> {
        let mut first = None;
        self.reader().walk(from, from, &mut |segment, id, position, _, frame| {
            let offset = match frame {
                Frame::Batch(batch, _) => Offset(batch.base_offset),
                Frame::Internal { next_offset, .. } => *next_offset,
            };
            first = Some((id.index, segment.position_at(position), offset));
            Ok(false)
        })?;
        let (index, position, next_offset) =
            first.ok_or_else(|| self.shared.misuse(format!("there is no entry {from:?} to remove")))?;

        let state = self.shared.state.read();
        let before = state.segments.all().iter().rfind(|segment| segment.first_index < index);
        let end = match before {
            Some(before) if position.position == Position(0) => before.load().position_at(before.overview().end),
            _ => position,
        };
        let last = Index(index.0.saturating_sub(1));
        let last = EntryId { index: last, term: state.terms.at_index(last).unwrap_or_default() };

        // After a whole segment is removed, the next entries go into the segment before it. If the journal still held
        // the removed segment, a replay would bring it back, behind entries of another history.
        let is_whole_segment = position.position == Position(0);
        let mut waits_for_record = is_whole_segment || state.is_synced_beyond(&end);
        if planted!(CutBeforeItsRecord) {
            waits_for_record = false;
        }
        let end = Checkpoint { end, last, next_offset, truncations: state.truncations + 1 };
        Ok(Truncation { from: index, end, waits_for_record })
    }

    /// Removes the newest entries as planned. If the plan waits for its record, the caller has already made
    /// [`Truncation::change`] durable. Returns `false` without any change if a checkpoint came in between: plan again.
    pub fn truncate(&mut self, plan: &Truncation) -> Result<bool, StorageError> {
        self.shared.check_usable()?;
        let done = self.apply_truncation(plan);
        self.shared.note_failure(done)
    }

    fn apply_truncation(&mut self, plan: &Truncation) -> Result<bool, StorageError> {
        let mut state = self.shared.state.write();
        let is_below = state.is_synced_beyond(&plan.end.end);
        let mut is_overtaken = is_below && !plan.waits_for_record;
        if planted!(OvertakenPlanCarriedOut) {
            is_overtaken = false;
        }
        if plan.end.truncations != state.truncations + 1 || is_overtaken {
            return Ok(false);
        }

        let unsynced = state.unsynced();
        // A power cut may bring the removed names back until the directory is synced.
        self.shared.has_new_names.store(true, Ordering::Release);
        state.truncate_after(plan)?;
        self.last = state.last;
        self.shared.discount_unsynced(unsynced - state.unsynced());
        // Journal records about the removed entries must stay until a later checkpoint is journalled.
        self.shared.checkpointed_index.store(0, Ordering::Release);
        drop(state);
        if planted!(CutNotJournalled) {
            return Ok(true);
        }
        // A plan that waits has had its record made durable already (safety rule 4).
        if !plan.waits_for_record {
            self.changes.push(plan.change());
        }
        Ok(true)
    }
}

impl LogHandle {
    /// Advances the log's truncation counter to this number, which cancels planned truncations that were not carried
    /// out.
    pub(crate) fn skip_truncations(&self, truncations: u64) {
        let mut state = self.0.state.write();
        state.truncations = state.truncations.max(truncations);
    }
}

impl State {
    /// Whether any bytes after that position are synced.
    fn is_synced_beyond(&self, position: &SegmentPosition) -> bool {
        if planted!(CutBeforeItsRecord) {
            return false;
        }
        self.segments.all().iter().any(|segment| match segment.first_index.cmp(&position.segment) {
            std::cmp::Ordering::Less => false,
            std::cmp::Ordering::Equal => segment.load().is_synced_beyond(position.position.0),
            std::cmp::Ordering::Greater => segment.load().is_synced_beyond(0),
        })
    }

    /// Deletes whole segments, newest first, then truncates the last remaining one.
    fn truncate_after(&mut self, plan: &Truncation) -> Result<(), StorageError> {
        let end = &plan.end;
        while self.segments.active().is_some_and(|active| lies_behind(active, &end.end))
            && let Some(gone) = self.segments.pop()
        {
            gone.remove()?;
        }
        if let Some(active) = self.segments.active() {
            active.truncate(end)?;
        }

        self.truncations = end.truncations;
        self.terms.truncate(plan.from);
        self.last = end.last;
        self.next_offset = end.next_offset;
        Ok(())
    }
}

/// Whether a segment lies entirely at or after a position of its log.
fn lies_behind(segment: &Segment, end: &SegmentPosition) -> bool {
    segment.first_index > end.segment || (segment.first_index == end.segment && end.position.0 == 0)
}
