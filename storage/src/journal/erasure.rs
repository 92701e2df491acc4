//! Overwrites the journal's old entries with zeros.
//!
//! The journal holds copies of records. Without erasure, a deleted record would stay until its part of the file is
//! reused, which on an idle node is never.
//!
//! An erasure marks all entries so far, and continues in another file. Checkpoints then free the marked files as usual. These stay
//! ready for use, and what new records overwrite needs no zeros.
//!
//! The first record of a file stays unless it has entries. From the next lap that it names, recovery notices that the
//! following file has lost its own first record (safety rule 6).
//!
//! Invariant: no journal record that recovery still needs is overwritten.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use super::Journal;
use crate::disk::DiskFile;
use crate::limits::ERASED_PIECE_BYTES;

/// The part of a journal file that may hold log entries, also from earlier uses of the file.
#[derive(Default)]
pub(super) struct EntryBytes {
    /// The position before which the file holds no entries.
    start: u64,
    /// The end position of the log entries in this journal file that are not marked for erasure yet; 0 if there are
    /// none.
    unmarked_end: u64,
    /// The byte range of the journal file that an erasure still has to overwrite with zeros.
    marked: Range<u64>,
}

/// The next step in erasing log entries from the journal files.
pub(crate) enum ErasureStep {
    /// Write an empty record.
    WriteRecord,
    /// Write zeros and sync them, before the next record.
    WriteZeros { file: Arc<dyn DiskFile>, path: PathBuf, range: Range<u64> },
}

impl EntryBytes {
    /// Assumes that log entries may be anywhere in the first `length` bytes, as in a journal file from an earlier
    /// process.
    pub(super) fn anywhere(length: u64) -> Self {
        Self { unmarked_end: length, ..Self::default() }
    }

    pub(super) fn note_record(&mut self, record: Range<u64>, has_entries: bool) {
        if record.start == 0 {
            self.start = if has_entries { 0 } else { record.end };
        }
        if has_entries {
            self.unmarked_end = self.unmarked_end.max(record.end);
        }
        self.marked.start = self.marked.start.max(record.end);
    }

    fn mark(&mut self, file_length: u64) {
        let mut end = std::mem::take(&mut self.unmarked_end);
        if end == 0 {
            return;
        }
        if !self.marked.is_empty() {
            end = end.max(self.marked.end);
        }
        self.marked = self.start..end.min(file_length);
    }

    fn take_piece(&mut self) -> Range<u64> {
        let start = self.marked.start;
        self.marked.start = self.marked.end.min(start + ERASED_PIECE_BYTES);
        start..self.marked.start
    }
}

impl Journal {
    /// Requests that log entries be erased from the journal files, if any were written since the last erasure.
    pub(crate) fn request_erasure(&mut self) {
        let mut files = self.free.iter().chain(&self.full).chain([&self.current]);
        self.wants_erasure = files.any(|file| file.entry_bytes.unmarked_end > 0);
    }

    /// Whether [`Self::next_erasure_step`] may have something to do.
    pub(crate) fn is_erasing(&self) -> bool {
        let mut files = self.free.iter().chain([&self.current]);
        self.wants_erasure || files.any(|file| !file.entry_bytes.marked.is_empty())
    }

    /// Returns the next step, which the caller must take before anyone writes a record. `free_bytes` is the free space
    /// on the disk.
    pub(crate) fn next_erasure_step(&mut self, free_bytes: u64) -> Option<ErasureStep> {
        if self.wants_erasure && self.can_switch_files(free_bytes) {
            for file in self.free.iter_mut().chain(&mut self.full).chain([&mut self.current]) {
                file.entry_bytes.mark(file.length);
            }
            self.wants_erasure = false;
            self.must_switch = true;
            return Some(ErasureStep::WriteRecord);
        }

        let marked_here = &self.current.entry_bytes.marked;
        assert!(
            marked_here.is_empty() || marked_here.start >= self.position,
            "records that count are marked for erasure"
        );

        let mut files = self.free.iter_mut().chain([&mut self.current]);
        let file = files.find(|file| !file.entry_bytes.marked.is_empty())?;
        // One record says that the file no longer counts, and the next one proves that record (safety rule 5).
        if file.usable_after >= self.durable {
            return Some(ErasureStep::WriteRecord);
        }
        let range = file.entry_bytes.take_piece();
        Some(ErasureStep::WriteZeros { file: Arc::clone(&file.file), path: file.path.clone(), range })
    }

    /// Whether the journal can continue in another file: a spare one exists, or the disk has space for one. A file that
    /// grows on a full disk would end the process.
    fn can_switch_files(&self, free_bytes: u64) -> bool {
        let has_spare =
            self.free.iter().any(|file| file.length >= self.file_bytes && file.usable_after <= self.durable);
        has_spare || free_bytes >= self.file_bytes
    }
}
