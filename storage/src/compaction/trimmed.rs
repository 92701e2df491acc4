//! Erases the records below the log start from the segment that also has later ones. All later batches stay as they are.

use std::sync::Arc;

use highwater_protocol::ids::Offset;
use highwater_protocol::records::batch::Batch;
use highwater_protocol::records::filter::Filtered;

use super::key_map::KeyMap;
use super::rewrite::{Rules, trim_batch};
use super::{CompactionOptions, CompactionResult, TEMPORARY_SEGMENT, Throttle, eligible, rewrite};
use crate::disk::remove_if_there;
use crate::entry::Frame;
use crate::error::StorageError;
use crate::log::LogHandle;
use crate::segment_list::{ListedSegment, starting_at};

impl LogHandle {
    /// Whether the segment with the log start has records below it. Reads one batch.
    pub fn has_trimmed_records(&self, log_start: Offset) -> Result<bool, StorageError> {
        let cut = cut_segment(self.0.state.read().segments.all(), log_start);
        let Some(segment) = cut.as_ref().map(ListedSegment::load) else { return Ok(false) };

        let mut has_any = false;
        let end = segment.content.read().end;
        segment.walk(segment.start(), end, u64::MAX, &mut |found, shown| {
            let Frame::Batch(header, _) = found.frame else { return Ok(true) };
            let batch = Batch { header, bytes: segment.whole_frame(&found, shown)? };
            has_any = trim_batch(&batch, log_start) != Filtered::Unchanged;
            Ok(false)
        })?;
        Ok(has_any)
    }

    /// Rewrites the segment that contains `log_start` without the records below that offset, if the segment is eligible
    /// for compaction. No compaction of this log may run meanwhile.
    pub fn erase_trimmed(
        &self,
        log_start: Offset,
        options: &CompactionOptions,
        throttle: Throttle<'_>,
    ) -> Result<CompactionResult, StorageError> {
        let shared = &self.0;
        let options = &CompactionOptions { min_lag_ms: 0, ..*options };
        let Some(segment) = cut_segment(&eligible(shared, Offset(0), options), log_start) else {
            return Ok(CompactionResult::default());
        };

        let no_keys = KeyMap::new(0);
        let mut rules = Rules { is_trim: true, ..Rules::new(shared, &no_keys, log_start, options) };
        let temporary = shared.dir.join(TEMPORARY_SEGMENT);
        let rewritten = rewrite(shared, vec![segment], &mut rules, &temporary, throttle);
        remove_if_there(shared.files.disk().as_ref(), &temporary)?;
        rewritten
    }
}

fn cut_segment(segments: &[Arc<ListedSegment>], log_start: Offset) -> Option<Arc<ListedSegment>> {
    let segment = starting_at(segments, log_start).first()?;
    let is_cut = segment.base_offset < log_start && log_start < segment.overview().next_offset;
    is_cut.then(|| Arc::clone(segment))
}
