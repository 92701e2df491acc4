//! Lines up the batches of another log, for a restore or a mirror, so that they follow each other without a gap.

use bytes::BytesMut;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::records::batch::{BatchHeader, stamp, stamp_last_offset_delta};
use highwater_protocol::records::builder::BatchBuilder;

/// Collects batches that are copied from another log, and fills the offset gaps between them, because a local log needs
/// consecutive offsets.
pub struct Copies {
    /// The batches that are ready to be appended.
    pub ready: Vec<BytesMut>,
    /// The offset after the last batch in `ready`.
    next: Offset,
    /// The batch that begins at `next`. It is held back, because it may still be extended over a gap.
    held: Option<BytesMut>,
}

impl Copies {
    /// Returns an empty collection that begins at `next`, the end of the local log.
    pub fn starting_at(next: Offset) -> Self {
        Self { ready: Vec::new(), next, held: None }
    }

    /// Adds a batch that begins at `base_offset`, after all earlier ones.
    pub fn push(&mut self, base_offset: Offset, batch: BytesMut) {
        self.fill_to(base_offset);
        self.held = Some(batch);
    }

    /// Extends `ready` to cover all offsets below `end`. Filler batches take the offsets without records, so consumers
    /// see a gap, as after compaction.
    pub(super) fn fill_to(&mut self, end: Offset) {
        if let Some(batch) = self.held.take() {
            self.append(batch);
        }
        while self.next < end {
            self.append(BatchBuilder::filler(i32::try_from(end.0 - self.next.0).unwrap_or(i32::MAX)));
        }
    }

    /// Extends `ready` to cover all offsets below `end`, where the log ends. A consumer reaches the log end only
    /// through a batch that it receives, so the last batch is extended over the remaining offsets. An empty batch is
    /// added only if that fails.
    pub fn end_at(&mut self, end: Offset) {
        match (&mut self.held, i32::try_from(end.0 - self.next.0)) {
            (Some(batch), Ok(offsets)) if offsets_of(batch) < offsets => stamp_last_offset_delta(batch, offsets - 1),
            (Some(_), Ok(_)) | (None, Ok(..=0)) => {}
            _ => self.push(Offset(end.0 - 1), BatchBuilder::empty(1)),
        }
        self.fill_to(end);
    }

    fn append(&mut self, mut batch: BytesMut) {
        stamp(&mut batch, self.next, LeaderEpoch::default());
        self.next.0 += i64::from(offsets_of(&batch));
        self.ready.push(batch);
    }
}

fn offsets_of(batch: &[u8]) -> i32 {
    BatchHeader::decode(batch).expect("it was checked or built here").last_offset_delta.saturating_add(1)
}
