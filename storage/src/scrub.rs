//! Verifies sealed segments in the background.
//!
//! Old segments may go unread for months, so damage could stay unnoticed until the other replicas are lost too. A
//! cursor walks through all logs, a budget of bytes at a time, and checks every frame and index page. A damaged log
//! goes offline, and a damaged index is rebuilt.
//!
//! Bytes in the page cache are checked there. Others are read from the device and then dropped from the cache, so that
//! they do not displace recent records.

use std::sync::{Arc, Weak};

use highwater_protocol::ids::Offset;
use parking_lot::Mutex;

use crate::cursor::Cursor;
use crate::error::StorageError;
use crate::journal::record::LogId;
use crate::log::LogHandle;
use crate::segment::Segment;
use crate::segment_list::ListedSegment;

/// The cost of looking at a log, in bytes. Without it, one call would look at thousands of empty logs.
const EMPTY_LOG_COST: u64 = 4096;
/// The cost of opening a segment and checking its index, in bytes of the scrub's budget.
const SEGMENT_COST: u64 = 256 << 10;

/// The progress of the scrub, a background pass that verifies the checksums of all logs.
#[derive(Default)]
pub(crate) struct Scrub(Mutex<ScrubCursor>);

/// The position at which the scrub continues.
#[derive(Default)]
struct ScrubCursor {
    log: LogId,
    segment: Offset,
    /// The position within a segment that is partly verified. If compaction has replaced that segment, its successor is
    /// verified from the beginning.
    inside: Option<(Weak<ListedSegment>, Cursor)>,
}

/// The result of one step of the scrub.
#[derive(Debug, Default)]
pub struct ScrubResult {
    /// Bytes read and found valid.
    pub bytes: u64,
    /// Whether the pass is complete.
    pub is_pass_over: bool,
    /// A damaged log, and where.
    pub damaged: Option<(LogId, StorageError)>,
}

impl Scrub {
    /// Continues the pass for about `budget` bytes. `next_log` returns the first log at or after an id.
    pub(crate) fn advance(&self, mut budget: u64, next_log: impl Fn(LogId) -> Option<LogHandle>) -> ScrubResult {
        let mut progress = self.0.lock();
        let mut done = ScrubResult::default();
        while done.bytes < budget && done.damaged.is_none() {
            let Some(log) = next_log(progress.log) else {
                *progress = ScrubCursor::default();
                done.is_pass_over = true;
                break;
            };
            if log.id() != progress.log {
                *progress = ScrubCursor { log: log.id(), ..ScrubCursor::default() };
            }
            let Some(listed) = log.sealed_segment(progress.segment) else {
                *progress = ScrubCursor { log: LogId(progress.log.0 + 1), ..ScrubCursor::default() };
                budget = budget.saturating_sub(EMPTY_LOG_COST);
                continue;
            };
            let reached =
                progress.inside.take().filter(|(inside, _)| std::ptr::eq(inside.as_ptr(), Arc::as_ptr(&listed)));
            let segment = listed.load();
            let from = reached.map_or(segment.start(), |(_, cursor)| cursor);
            let behind = ScrubCursor { log: progress.log, segment: Offset(segment.base_offset.0 + 1), inside: None };
            match verify(&segment, from, budget - done.bytes) {
                Ok(Some(reached)) => {
                    done.bytes += reached.position - from.position;
                    let inside = Some((Arc::downgrade(&listed), reached));
                    *progress = ScrubCursor { log: progress.log, segment: segment.base_offset, inside };
                }
                Ok(None) => {
                    done.bytes += segment.content.read().end - from.position;
                    budget = budget.saturating_sub(SEGMENT_COST);
                    *progress = behind;
                }
                // That says nothing about the segment. The next call tries again.
                Err(error) if error.is_lack_of_resources() => {
                    progress.inside = Some((Arc::downgrade(&listed), from));
                    break;
                }
                Err(error) => {
                    *progress = behind;
                    log.poison(&error);
                    done.damaged = Some((log.id(), error));
                }
            }
        }
        done
    }
}

/// Checks complete frames from `from` on. Returns where to continue if the segment is not finished.
fn verify(segment: &Arc<Segment>, from: Cursor, budget: u64) -> Result<Option<Cursor>, StorageError> {
    let end = segment.content.read().end;
    let file = segment.file()?;
    let piece = budget.min(end - from.position);
    let was_resident = segment.is_resident(file.as_ref(), from.position, piece);
    let mut reached = from;
    segment.walk(from, end, 0, &mut |found, _| {
        segment.check_term(&found)?;
        reached = found.next;
        Ok(reached.position - from.position < budget)
    })?;
    if reached.position >= end {
        segment.check_index()?;
    }
    // An older version may have left only the timestamps that batch headers claim.
    segment.try_to_compute_timestamps(i64::MAX, &mut (reached.position - from.position))?;
    if was_resident {
        segment.trust(from.position, reached.position);
    } else {
        file.drop_from_cache(from.position, reached.position - from.position);
    }
    Ok((reached.position < end).then_some(reached))
}
