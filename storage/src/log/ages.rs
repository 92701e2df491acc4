//! The ages of a log's segments, for retention, compaction and lookups by timestamp.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_protocol::ids::Timestamp;

use super::LogHandle;
use crate::error::StorageError;
use crate::segment_list::ListedSegment;
use crate::shared_log::{SegmentInfo, info};

impl LogHandle {
    /// Returns the segments, oldest first, each with the highest timestamp of its records. Without any timestamp it is
    /// the file's modification time, as in Kafka.
    ///
    /// Records are read only up to the first segment that is `until` or newer, or whose age is unknown. Later segments are not
    /// read, so their `max_timestamp` may be `None`.
    pub fn ages(&self, until: Timestamp) -> Result<Vec<SegmentInfo>, StorageError> {
        let segments = self.0.state.read().segments.all().to_vec();
        let earliest_file_time = Timestamp(self.0.files.earliest_file_time.load(Ordering::Relaxed));
        let mut has_reached_until = false;
        let mut infos = Vec::with_capacity(segments.len());
        for segment in &segments {
            let mut overview = segment.overview();
            if !has_reached_until && !overview.is_max_timestamp_certain(until.0) {
                let mut unlimited_bytes = u64::MAX;
                segment.load().try_to_compute_timestamps(until.0, &mut unlimited_bytes)?;
                overview = segment.overview();
            }

            let mut info = info(segment, &overview);
            let is_certain = overview.is_max_timestamp_certain(until.0);
            info.max_timestamp = match info.max_timestamp.filter(|newest| newest.0 >= 0) {
                _ if !is_certain => None,
                None => {
                    segment.load().file()?.modified().ok().flatten().map(|modified| modified.max(earliest_file_time))
                }
                newest => newest,
            };

            has_reached_until |= info.max_timestamp.is_none_or(|newest| newest >= until);
            infos.push(info);
        }
        Ok(infos)
    }

    /// Reads the timestamps of recent records that were skipped on append, for up to about `left` bytes.
    pub(crate) fn compute_recent_timestamps(&self, left: &mut u64) -> Result<(), StorageError> {
        for segment in self.segments_lacking_timestamps() {
            if *left == 0 {
                break;
            }
            segment.load().compute_timestamps(i64::MAX, left)?;
        }
        Ok(())
    }

    pub(crate) fn segments_lacking_timestamps(&self) -> Vec<Arc<ListedSegment>> {
        let mut due = Vec::new();
        for segment in self.0.state.read().segments.all() {
            let overview = segment.overview();
            // Segments sealed by an older version may add up to terabytes. The scrub reads their timestamps.
            let is_of_older_version = overview.is_sealed && overview.has_only_claimed_timestamps();
            if !overview.is_max_timestamp_certain(i64::MAX) && !is_of_older_version {
                due.push(Arc::clone(segment));
            }
        }
        due
    }
}
