//! Rebuilds a machine from its newest snapshot and the entries after it: at a start, and after a truncation.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use highwater_core::machine::{Entry, Machine};
use highwater_protocol::ids::{EntryId, Index, Offset};
use highwater_storage::entry::{Frame, FrameKind};
use highwater_storage::log::{Batches, Log, Snapshot};

use crate::error::NodeError;
use crate::limits::SNAPSHOTS_KEPT;
use crate::replica::suspect_batches::SuspectBatches;

/// The state that the log contains.
pub(crate) struct RebuiltState<M: Machine> {
    pub(crate) machine: M,
    /// The snapshot from which the machine was loaded.
    pub(crate) snapshot: Snapshot,
    /// Views that readers may see once their index is committed.
    pub(crate) views: Vec<(Index, M::View)>,
    /// Membership changes after the snapshot.
    pub(crate) memberships: BTreeMap<Index, Bytes>,
    /// The snapshots of the last rolls after it, which were never saved.
    pub(crate) rolls: VecDeque<Snapshot>,
}

/// Loads the newest snapshot and folds the entries after it. Those up to `committed` are known to be committed.
pub(crate) fn rebuild<M: Machine>(log: &Log, committed: Index) -> Result<RebuiltState<M>, NodeError> {
    let corrupt = |reason: String| NodeError::Machine { log: log.name().to_owned(), reason };
    let last = log.last().index;
    let snapshot = log.load_snapshot(last)?;
    let snapshot = snapshot.ok_or_else(|| corrupt("it has no snapshot to start from".to_owned()))?;
    let machine = if snapshot.machine.is_empty() {
        M::default()
    } else {
        M::load(&snapshot.machine).map_err(|error| corrupt(error.to_string()))?
    };
    let begin = snapshot.id.index;
    let views = vec![(begin, machine.view())];
    let mut rebuilt = RebuiltState { machine, snapshot, views, memberships: BTreeMap::new(), rolls: VecDeque::new() };

    // Each part ends with a view, so that readers get the committed one without the rest (safety rule 9).
    let committed = committed.clamp(begin, last);
    let folded = rebuilt.skip_to_start_point(log, committed)?;
    rebuilt.fold(log, folded.next(), committed)?;
    if planted!(TailNotFolded) {
        return Ok(rebuilt);
    }
    rebuilt.fold(log, committed.next(), last)?;
    Ok(rebuilt)
}

/// Returns the snapshot of a machine that has just folded a roll. The membership is added when the roll is applied.
pub(super) fn roll_snapshot(machine: &impl Machine, id: EntryId, next_offset: Offset) -> Snapshot {
    // A vector that grows needs its old and its new memory for a moment. Pages that stay unused cost nothing.
    let mut saved = Vec::with_capacity(machine.state_bytes());
    machine.save(&mut saved);
    Snapshot { id, next_offset, membership: Bytes::new(), machine: Bytes::from(saved) }
}

impl<M: Machine> RebuiltState<M> {
    /// Loads the machine from the log's start point, if that is committed and newer than the snapshot, to skip folding
    /// the entries in between. Returns the index of the last folded entry.
    fn skip_to_start_point(&mut self, log: &Log, committed: Index) -> Result<Index, NodeError> {
        let begin = self.snapshot.id.index;
        let Some(point) = log.start_point() else { return Ok(begin) };
        let end = point.id.index;
        // A roll in between still needs its snapshot.
        let skips_roll =
            log.segments().iter().any(|segment| begin.next() < segment.first_index && segment.first_index <= end);
        if end <= begin || end > committed || skips_roll {
            return Ok(begin);
        }
        let Ok(machine) = M::load(&point.machine) else { return Ok(begin) };

        for (id, change) in log.memberships(begin.next())? {
            if id.index <= end {
                self.memberships.insert(id.index, change);
            }
        }
        self.views.push((end, machine.view()));
        self.machine = machine;
        Ok(end)
    }

    fn fold(&mut self, log: &Log, from: Index, to: Index) -> Result<(), NodeError> {
        if from > to {
            return Ok(());
        }
        let batches = if M::READS_RECORDS { Batches::Whole } else { Batches::Headers };
        let mut suspects = SuspectBatches::default();
        log.scan(from, to, batches, &mut |id: EntryId, frame: Frame<'_>| {
            match frame {
                Frame::Batch(header, bytes) => {
                    if batches == Batches::Headers {
                        suspects.see(id.index, &header);
                    }
                    self.machine.fold(id, Entry::Batch(&header, bytes))
                }
                Frame::Internal { kind: FrameKind::Command, payload, .. } => {
                    self.machine.fold(id, Entry::Command(payload))
                }
                Frame::Internal { kind, payload, .. } => {
                    if kind == FrameKind::Membership {
                        self.memberships.insert(id.index, Bytes::copy_from_slice(payload));
                    }
                    self.machine.fold(id, Entry::Other)
                }
            };
            if let Frame::Internal { kind: FrameKind::Roll, next_offset, .. } = frame {
                self.rolls.push_back(roll_snapshot(&self.machine, id, next_offset));
                if self.rolls.len() > SNAPSHOTS_KEPT {
                    self.rolls.pop_front();
                }
            }
        })?;

        // Reading whole batches checks their CRCs.
        for range in suspects.ranges {
            log.scan(*range.start(), *range.end(), Batches::Whole, &mut |_, _| {})?;
        }
        self.views.push((to, self.machine.view()));
        Ok(())
    }
}
