//! How far a log is compacted, and the file that stores this.
//!
//! A leader must not send compacted segments to a follower as if they held the original entries, also after a crash. So
//! the file has two offsets: how far the log is clean, and how far it may have been rewritten.
//!
//! Invariant: the second offset is durable before a segment below it is rewritten.

use std::path::Path;

use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::records::batch::RecordsError;

use super::SharedLog;
use crate::atomic_file;
use crate::disk::Disk;
use crate::error::StorageError;

/// The file that holds the progress.
const CLEANED: &str = "cleaned";

/// How far a log is compacted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Progress {
    /// Everything below this offset is compacted.
    pub(crate) clean: Offset,
    /// Segments that begin below this offset may have been rewritten. Saved before the first rewrite.
    pub(crate) rewritten: Offset,
}

/// The work that this process's last compaction pass has left for later.
#[derive(Clone, Copy)]
pub(crate) struct LastPass {
    /// The offset after the segments that were eligible for the last compaction pass.
    pub(crate) end: Offset,
    /// The smallest free disk space with which one of the skipped segments could be rewritten.
    pub(crate) needed_bytes: Option<u64>,
    /// When the first of the tombstones that the pass kept may be removed; `i64::MAX` without any.
    pub(crate) next_horizon: i64,
    /// The offset of a tombstone that the pass left alone, if any. That tombstone does not count for `next_horizon`.
    pub(crate) kept_offset: Option<Offset>,
}

impl LastPass {
    /// Whether a pass with these options could remove a tombstone that the last pass kept.
    pub(crate) fn may_drop_tombstones(&self, now: Timestamp, kept_offset: Option<Offset>) -> bool {
        let is_released = self.kept_offset.is_some() && self.kept_offset != kept_offset;
        is_released || self.next_horizon <= now.0
    }
}

/// The first batch whose records compaction could not read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnreadBatch {
    /// The batch's first offset.
    pub base_offset: Offset,
    /// The offset after the batch.
    pub next_offset: Offset,
    /// Why the batch's records could not be read.
    pub error: RecordsError,
    /// The decompression limit with which the read failed.
    pub(crate) inflated_bytes: usize,
}

impl Progress {
    /// Reads the progress. If the file is damaged, assumes that every segment except the active one was rewritten.
    fn read(shared: &SharedLog) -> Self {
        match atomic_file::read(shared.files.disk().as_ref(), &shared.dir, CLEANED) {
            Ok(None) => Self::default(),
            Ok(Some(content)) => Self::decode(&content),
            Err(_) => {
                let written = shared.state.read().segments.active().map(|segment| segment.base_offset);
                Self { clean: Offset(0), rewritten: written.unwrap_or_default() }
            }
        }
    }

    /// Decodes the progress file. The first builds wrote only one offset, for both fields.
    fn decode(content: &[u8]) -> Self {
        let offset = |from: usize| {
            let number = content.get(from..from + 8).and_then(|bytes| bytes.try_into().ok());
            number.map(|number| Offset(i64::from_be_bytes(number)))
        };
        let clean = offset(0).unwrap_or_default();
        Self { clean, rewritten: offset(8).unwrap_or(clean) }
    }

    /// Saves the progress durably.
    pub(crate) fn write(self, disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
        let content = [self.clean, self.rewritten].map(|offset| offset.0.to_be_bytes()).concat();
        atomic_file::write(disk, dir, CLEANED, &content)
    }
}

impl SharedLog {
    /// Returns how far the log is compacted.
    pub(crate) fn compaction_progress(&self) -> Progress {
        *self.compaction_progress.lock().get_or_insert_with(|| Progress::read(self))
    }

    pub(crate) fn save_compaction_progress(&self, progress: Progress) -> Result<(), StorageError> {
        let _alone = self.rewriting.lock();
        // The log was deleted, and its directory may belong to another one by now.
        if self.state.read().segments.all().is_empty() {
            return Ok(());
        }
        // A start forgets the unread batch, and has to find it again.
        let unread = self.unread_batch.lock().as_ref().map(|unread| unread.base_offset);
        let clean = unread.map_or(progress.clean, |unread| unread.min(progress.clean));
        Progress { clean, ..progress }.write(self.files.disk().as_ref(), &self.dir)?;
        *self.compaction_progress.lock() = Some(progress);
        Ok(())
    }
}
