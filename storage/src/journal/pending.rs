//! The appends and truncations of one log that no checkpoint covers, and that recovery has to replay.
//!
//! They can fill many journal files, which is too much to hold in memory. So only their positions are kept, as spans of
//! journal records, and the bytes are read again when they are needed.
//!
//! Invariant: a span is used only if its bytes still have the CRC that they had when their record was verified.

use std::ops::Range;
use std::sync::Arc;

use highwater_protocol::ids::Index;

use super::codec::decode_changes;
use super::record::{Change, Checkpoint};
use super::scan::OpenFile;
use crate::error::StorageError;

/// Neighbouring appends are read together up to this length.
const SPAN_BYTES: usize = 1 << 20;

/// Appends and truncations, in order.
#[derive(Clone, Debug, Default)]
pub struct PendingChanges(Vec<Span>);

/// One truncation, or consecutive appends, in one record. Other kinds of changes may lie between the appends.
#[derive(Clone, Debug)]
struct Span {
    file: Arc<OpenFile>,
    position: u64,
    length: u32,
    /// The CRC of the span's bytes at the time when the CRC of their record was checked.
    crc: u32,
    truncations: u64,
    /// The last appended index; 0 for a truncation.
    last: Index,
    /// A checkpoint covers the appends that end at or below this index.
    covered: Index,
}

impl Span {
    /// Whether the next append, which ends at `last`, can be read together with this span.
    fn can_extend(&self, truncations: u64, last: Index) -> bool {
        self.truncations == truncations && self.last < last && (self.length as usize) < SPAN_BYTES
    }
}

/// A record whose CRC was just checked.
pub(super) struct RecordBytes<'a> {
    pub(super) file: &'a Arc<OpenFile>,
    pub(super) position: u64,
    pub(super) bytes: &'a [u8],
}

impl PendingChanges {
    /// Whether there is nothing to replay.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Counts the changes, as far as they can be read.
    pub fn count(&self) -> usize {
        let mut count = 0;
        drop(self.visit(&mut |_| {
            count += 1;
            Ok(())
        }));
        count
    }

    /// Reads the changes one by one.
    pub(crate) fn visit(&self, visit: &mut dyn FnMut(Change) -> Result<(), StorageError>) -> Result<(), StorageError> {
        for span in &self.0 {
            let bytes = span.file.read(span.position, span.length as usize)?;
            if crc32fast::hash(&bytes) != span.crc {
                return Err(span.file.changed(span.position));
            }

            let changes = decode_changes(bytes).ok_or_else(|| span.file.changed(span.position))?;
            for change in changes {
                match &change {
                    Change::Append(run) if run.last.index > span.covered => visit(change)?,
                    Change::Truncate(_) => visit(change)?,
                    _ => {}
                }
            }
        }
        Ok(())
    }

    /// Reads all pending changes and puts a [`Change::Reset`] before them, so that one new record can repeat them.
    pub(crate) fn to_repeat(&self) -> Result<Vec<Change>, StorageError> {
        let mut changes = vec![Change::Reset];
        self.visit(&mut |change| {
            changes.push(change);
            Ok(())
        })?;
        Ok(changes)
    }

    /// Adds an append or a truncation that occupies `range` in a record. `follows_append` says that it may extend the
    /// last span: that ends with an append of the same record, and no obsolete change lies in between.
    pub(super) fn add(&mut self, change: &Change, record: &RecordBytes<'_>, range: Range<usize>, follows_append: bool) {
        let (truncations, last) = match change {
            Change::Append(run) => (run.truncations, run.last.index),
            Change::Truncate(end) => (end.truncations, Index(0)),
            _ => return,
        };

        let continues_span = follows_append && self.0.last().is_some_and(|span| span.can_extend(truncations, last));
        if !continues_span {
            let file = Arc::clone(record.file);
            let position = record.position + range.start as u64;
            self.0.push(Span { file, position, length: 0, crc: 0, truncations, last, covered: Index(0) });
        }

        let span = self.0.last_mut().expect("there is a span by now");
        let start = usize::try_from(span.position - record.position).expect("the span is in this record");
        let mut crc = crc32fast::Hasher::new_with_initial(span.crc);
        crc.update(&record.bytes[start + span.length as usize..range.end]);
        span.crc = crc.finalize();
        span.length = u32::try_from(range.end - start).expect("the length of a record has 32 bits");
        span.last = last;
    }

    /// Removes the changes that a checkpoint replaces.
    pub(super) fn cover(&mut self, checkpoint: &Checkpoint) {
        self.0.retain_mut(|span| {
            if span.last == Index(0) {
                return span.truncations > checkpoint.truncations;
            }
            span.covered = span.covered.max(checkpoint.last.index);
            span.truncations == checkpoint.truncations && span.last > checkpoint.last.index
        });
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}
