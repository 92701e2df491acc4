//! Tracks the first batch whose records compaction cannot read, for example because it is too large to decompress.
//!
//! Such a batch may hold a value of any key, and removing that key's tombstone would bring the value back. Passes
//! continue after the batch, but keep all later tombstones.
//!
//! Invariant: the progress on disk never passes the batch, so the first pass after a restart finds it again.

use highwater_protocol::ids::Offset;
use highwater_protocol::records::batch::{Batch, BatchHeader, RecordsError};
use highwater_protocol::records::filter::visit_keys;

use super::CompactionOptions;
use super::key_map::KeyHash;
use crate::entry::Frame;
use crate::error::StorageError;
use crate::log::LogHandle;
use crate::shared_log::{Progress, SharedLog, UnreadBatch};

impl LogHandle {
    /// Returns the first batch that compaction could not read.
    pub fn unread_batch(&self) -> Option<UnreadBatch> {
        self.0.unread_batch.lock().clone()
    }

    /// Checks whether the batch that compaction could not read is readable now, or gone. If so, the next pass begins at
    /// it. No compaction of this log may run meanwhile.
    pub fn retry_unread_batch(&self, inflated_bytes: usize, log_start: Offset) -> Result<(), StorageError> {
        let Some(unread) = self.unread_batch() else { return Ok(()) };
        let shared = &self.0;

        if unread.next_offset > log_start {
            let may_pass = matches!(unread.error, RecordsError::NoMemory(_)) || unread.inflated_bytes != inflated_bytes;
            if !may_pass {
                return Ok(());
            }
            if let Some(error) = read_again(shared, unread.base_offset, inflated_bytes)? {
                *shared.unread_batch.lock() = Some(UnreadBatch { error, inflated_bytes, ..unread });
                return Ok(());
            }
        }

        // Its keys have not removed older records, nor have later keys removed its records.
        let progress = shared.compaction_progress();
        shared.save_compaction_progress(Progress { clean: progress.clean.min(unread.base_offset), ..progress })?;
        *shared.unread_batch.lock() = None;
        *shared.last_pass.lock() = None;
        Ok(())
    }
}

/// Records a batch that compaction could not read, unless an earlier one is already recorded. A batch below the log
/// start is ignored, because no reader gets its values.
pub(super) fn note(shared: &SharedLog, header: &BatchHeader, error: RecordsError, options: &CompactionOptions) {
    let base_offset = Offset(header.base_offset);
    let next_offset = header.next_offset();
    if next_offset > options.log_start && !is_behind_unread(shared, header) {
        let inflated_bytes = options.inflated_bytes;
        *shared.unread_batch.lock() = Some(UnreadBatch { base_offset, next_offset, error, inflated_bytes });
    }
}

/// Whether the batch with this header is at or after the first batch that compaction could not read.
pub(super) fn is_behind_unread(shared: &SharedLog, header: &BatchHeader) -> bool {
    shared.unread_batch.lock().as_ref().is_some_and(|unread| unread.base_offset.0 <= header.base_offset)
}

/// Returns why the batch at an offset cannot be read, if it still exists.
fn read_again(shared: &SharedLog, offset: Offset, inflated_bytes: usize) -> Result<Option<RecordsError>, StorageError> {
    let listed = shared.state.read().segments.starting_at(offset).first().cloned();
    let Some(listed) = listed.filter(|listed| listed.base_offset <= offset) else { return Ok(None) };
    let segment = listed.load();

    let mut error = None;
    let end = segment.content.read().end;
    segment.walk(segment.start(), end, u64::MAX, &mut |found, shown| {
        if let Frame::Batch(header, _) = found.frame
            && header.base_offset == offset.0
        {
            let batch = Batch { header, bytes: segment.whole_frame(&found, shown)? };
            error = visit_keys::<KeyHash>(&header, &batch.payload(), inflated_bytes, |_| true).err();
        }
        Ok(found.next.offset <= offset)
    })?;
    Ok(error)
}
