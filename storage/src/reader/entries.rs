//! Reads a log by index, as Raft does.

use std::sync::Arc;

use highwater_protocol::ids::{EntryId, Index};

use super::LogReader;
use crate::entry::{Frame, LogEntry, parse};
use crate::error::StorageError;
use crate::segment::{ROW_EVERY, Segment};
use crate::segment_list::ListedSegment;

/// Receives the segment, entry id, position, length and header of a frame. Returns whether to continue.
type Visit<'a> = &'a mut dyn FnMut(&Arc<Segment>, EntryId, u64, usize, &Frame<'_>) -> Result<bool, StorageError>;

impl LogReader {
    /// Reads entries and checks their CRC: always at least one, more only within `max_bytes`.
    pub fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Vec<LogEntry>, StorageError> {
        let mut found = Vec::new();
        let mut bytes = 0;
        self.walk(low, Index(high.0.saturating_sub(1)), &mut |segment, id, position, total, _| {
            bytes += total as u64;
            let fits = found.is_empty() || bytes <= max_bytes;
            if fits {
                found.push((Arc::clone(segment), id, position, total));
            }
            Ok(fits)
        })?;
        let mut entries = Vec::with_capacity(found.len());
        for run in found.chunk_by(|(segment, ..), (next, ..)| Arc::ptr_eq(segment, next)) {
            let [(segment, _, start, _), ..] = run else { continue };
            let mut left = segment.read(*start, run.iter().map(|(.., total)| total).sum())?;
            for (_, id, position, total) in run {
                let frame = left.split_to(left.len().min(*total));
                parse(&frame).map_err(|error| StorageError::frame(&segment.path, *position, &error))?;
                entries.push(LogEntry { id: *id, frame });
            }
        }
        Ok(entries)
    }

    /// Whether [`Self::entries`] would probably not wait for the device: the entries are in the part of the active
    /// segment whose index is in memory, and the page cache has them.
    pub fn has_entries_in_memory(&self, low: Index, max_bytes: u64) -> bool {
        let active = self.0.state.read().segments.active().cloned();
        let Some(segment) = active.filter(|segment| segment.first_index <= low) else { return false };
        let (start, end) = {
            let content = segment.content.read();
            let Some(row) = content.recent_row_before(|row| row.index <= low) else { return false };
            (row.position, content.end)
        };
        let length = (end - start).min(max_bytes.saturating_add(ROW_EVERY));
        segment.file().is_ok_and(|file| segment.is_resident(file.as_ref(), start, length))
    }

    /// The segments that have the entries from one index to another.
    pub(crate) fn segments_between(&self, from: Index, to: Index) -> Vec<Arc<ListedSegment>> {
        let state = self.0.state.read();
        let segments = state.segments.all();
        let first = segments.partition_point(|segment| segment.first_index <= from).saturating_sub(1);
        segments[first..].iter().take_while(|segment| segment.first_index <= to).cloned().collect()
    }

    /// Visits the frames from one index to another.
    pub(crate) fn walk(&self, from: Index, to: Index, visit: Visit<'_>) -> Result<(), StorageError> {
        for segment in self.segments_between(from, to).iter().map(ListedSegment::load) {
            let (start, end) = {
                let content = segment.content.read();
                let row = segment.row_before(&content, |row| row.index <= from)?;
                (row.map_or(segment.start(), |row| row.cursor()), content.end)
            };
            let mut goes_on = true;
            segment.walk(start, end, u64::MAX, &mut |found, _| {
                if found.id.index >= from {
                    goes_on =
                        found.id.index <= to && visit(&segment, found.id, found.position, found.total, &found.frame)?;
                }
                Ok(goes_on)
            })?;
            if !goes_on {
                break;
            }
        }
        Ok(())
    }
}
