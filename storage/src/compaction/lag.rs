//! How long records have waited for compaction.

use highwater_protocol::ids::Timestamp;

use crate::entry::Frame;
use crate::error::StorageError;
use crate::log::LogHandle;
use crate::segment::Segment;

/// Which segments have records that have waited longer than `max.compaction.lag.ms`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Overdue {
    /// Whether a sealed segment has records that are overdue for compaction.
    pub is_sealed_overdue: bool,
    /// Whether the active segment has records that are overdue for compaction.
    pub is_active_overdue: bool,
}

impl LogHandle {
    /// Finds the segments whose compaction is overdue. The first call for a segment reads the header of its first batch.
    pub fn overdue(&self, now: Timestamp, max_lag_ms: i64) -> Result<Overdue, StorageError> {
        let mut overdue = Overdue::default();
        if max_lag_ms == i64::MAX {
            return Ok(overdue);
        }

        let compacted_up_to = self.0.compaction_progress().clean;
        let segments = self.0.state.read().segments.starting_at(compacted_up_to).to_vec();
        for segment in segments {
            let overview = segment.overview();
            if overview.next_offset <= compacted_up_to.max(segment.base_offset) {
                continue;
            }
            let since = match overview.waiting_since {
                Some(since) => since,
                None => find_waiting_since(&segment.load(), now)?,
            };
            if now.0.saturating_sub(since.0) <= max_lag_ms {
                continue;
            }
            if overview.is_sealed {
                overdue.is_sealed_overdue = true;
            } else {
                overdue.is_active_overdue = true;
            }
        }
        Ok(overdue)
    }
}

/// Returns and caches the time since which a segment has waited for compaction: the timestamp of its first batch. If
/// that is missing or in the future, it uses the file's modification time as of the first call, which a restart does
/// not change.
fn find_waiting_since(segment: &Segment, now: Timestamp) -> Result<Timestamp, StorageError> {
    let modified = segment.file()?.modified().ok().flatten();
    let mut since = modified.map_or(now, |modified| modified.min(now));
    let end = segment.content.read().end;
    segment.walk(segment.start(), end, u64::MAX, &mut |found, _| {
        let Frame::Batch(header, _) = found.frame else { return Ok(true) };
        if (0..=now.0).contains(&header.claimed_timestamp()) {
            since = Timestamp(header.claimed_timestamp());
        }
        Ok(false)
    })?;
    Ok(*segment.waiting_since.get_or_init(|| since))
}
