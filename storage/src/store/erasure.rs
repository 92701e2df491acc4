//! Takes the steps by which the journal overwrites its old entries.

use std::ops::Range;
use std::path::Path;

use super::Store;
use crate::disk::DiskFile;
use crate::error::{Context, StorageError};
use crate::journal::erasure::ErasureStep;

impl Store {
    /// Makes the next rounds of [`Store::maintain`] overwrite all current entries in the journal with zeros. Entries of
    /// offline logs stay.
    pub fn erase_journal_soon(&self) {
        self.journal.lock().request_erasure();
    }

    pub(super) fn continue_erasure(&self) -> Result<(), StorageError> {
        if !self.journal.lock().is_erasing() {
            return Ok(());
        }

        // A flush could take this very file, and no file is synced by two threads at once (safety rule 5).
        let _no_flush = self.flushing.lock();
        if self.journal_failure.get().is_some() {
            return Ok(());
        }
        let step = self.journal.lock().next_erasure_step(self.journal_free_bytes());
        match step {
            None => Ok(()),
            Some(ErasureStep::WriteRecord) => self.write_journal_locked(&[]),
            Some(ErasureStep::WriteZeros { file, path, range }) => {
                let written = write_zeros(file.as_ref(), &path, range);
                written.inspect_err(|error| drop(self.journal_failure.set(error.to_string())))
            }
        }
    }
}

fn write_zeros(file: &dyn DiskFile, path: &Path, range: Range<u64>) -> Result<(), StorageError> {
    let zeros = vec![0; usize::try_from(range.end - range.start).expect("a piece is small")];
    file.write_at(&[&zeros], range.start).context("write", path)?;
    file.sync_data().context("sync", path)
}
