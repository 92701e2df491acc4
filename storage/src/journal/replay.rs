//! Reads the journal after a stop or crash, and tells a torn tail from damage.
//!
//! Both look like a record with a bad CRC. But a torn record was never acknowledged and can be dropped, while dropping
//! a damaged one would silently lose acknowledged entries.
//!
//! The newest record contains the first sequence number that still counts. The records of a file have the same lap, and
//! their numbers ascend by one, also from one file to the next. Only the last record may be torn: it was never
//! acknowledged. A bad record before a valid one is damage to the logs that the valid one lists. If several consecutive
//! records are bad, nobody knows which logs they contained, so every log counts as damaged. The same holds if a file's
//! first record is bad and the file has records of the expected next lap.
//!
//! The files are read twice, one record at a time: to find the valid records, and to combine those that count.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_protocol::ids::EntryId;

use super::codec::DecodedRecord;
use super::number_of;
use super::pending::{PendingChanges, RecordBytes};
use super::record::{Change, LogId};
use super::scan::{OpenFile, RecordLocation, ScannedFile, Window, scan, scan_for_start};
use super::state::LogState;
use crate::disk::{Disk, OpenMode};
use crate::error::{Context, StorageError};

/// What the journal holds of one log.
#[derive(Clone, Debug, Default)]
pub struct ReplayedLog {
    /// The state after the last record.
    pub state: LogState,
    /// Appends and truncations that no checkpoint covers, in order.
    pub changes: PendingChanges,
    /// The last entry that a record or checkpoint proves durable.
    pub watermark: EntryId,
    /// Whether the log was deleted.
    pub is_dropped: bool,
}

/// The result of reading a journal.
#[derive(Debug, Default)]
pub struct Replay {
    /// The logs by id.
    pub logs: BTreeMap<LogId, ReplayedLog>,
    /// Whether every log may have lost entries, because several consecutive records are missing.
    pub all_damaged: bool,
    /// The highest sequence number seen.
    pub sequence: u64,
    /// The highest log id seen.
    pub highest_log: u64,
    /// The random id (lap) that the records of the next journal file will carry. `None` if the journal has no record.
    pub next_lap: Option<u64>,
    /// Runs of missing or damaged records that recovery would have needed.
    pub gaps: Vec<MissingRecords>,
    /// Journal files without any record that recovery needs.
    pub unused_files: Vec<PathBuf>,
}

/// Missing or damaged records before a valid one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingRecords {
    /// The journal file in which records are missing.
    pub path: PathBuf,
    /// The position after the last valid journal record before the gap.
    pub position: u64,
    /// The number of missing journal records; `None` if the first record of a file is bad.
    pub count: Option<u64>,
}

/// Reads the journal of a directory. The newest record is durable on return: it may have been in the page cache
/// only, and recovery is about to carry out its truncations.
pub fn replay(disk: &Arc<dyn Disk>, dir: &Path) -> Result<Replay, StorageError> {
    let mut paths = Vec::new();
    for entry in disk.list(dir).context("list", dir)? {
        if number_of(&entry.name).is_some() {
            paths.push(dir.join(&entry.name));
        }
    }
    let files = scan_for_start(disk.as_ref(), &paths)?;

    // Only the newest record can be unsynced, since each record proves the one before it. If recovery acted on it and
    // a power loss then took it back, the segments would contradict the journal (safety rules 4 and 6).
    if let Some((file, newest)) = records_in_order(&files, u64::MAX).last() {
        rewrite_record(disk, file, newest)?;
    }
    combine(&files)
}

/// Merges the records of all scanned journal files into the state to replay.
pub(crate) fn combine(files: &[ScannedFile]) -> Result<Replay, StorageError> {
    let Some(newest) = files.iter().filter_map(|file| file.newest).max_by_key(|header| header.sequence) else {
        return Ok(Replay::default());
    };
    let mut replay = Replay {
        sequence: newest.sequence,
        next_lap: Some(newest.next_lap),
        highest_log: newest.newest_log,
        ..Replay::default()
    };

    // Records of the next lap are newer than the "newest" one. So their file has lost its first record, and with it an
    // unknown number of others (safety rule 6).
    for file in files {
        let mut lacks_first_record = has_record_of(file, newest.next_lap)?;
        if planted!(NextLapNotSearched) {
            lacks_first_record = false;
        }
        if lacks_first_record {
            replay.all_damaged = true;
            replay.gaps.push(MissingRecords { path: file.file.path.clone(), position: 0, count: None });
        }
    }

    // If a first record is bad, its file may have held records that count.
    if !replay.all_damaged {
        let is_unused = |file: &&ScannedFile| file.newest.is_none_or(|last| last.sequence < newest.needed_from);
        replay.unused_files = files.iter().filter(is_unused).map(|file| file.file.path.clone()).collect();
    }

    // Older records were replaced by newer ones, and gaps among them mean nothing (safety rules 5 and 6).
    let mut needed_from = newest.needed_from;
    if planted!(VoidRecordsCount) {
        needed_from = 1;
    }

    let mut expected = needed_from;
    let mut end_of_previous = None;
    let mut window = None;
    for (file, location) in records_in_order(files, needed_from) {
        if location.sequence >= needed_from {
            // A record before a valid one was durable, so a gap is damage and no torn tail (safety rule 6).
            let mut missing = location.sequence.saturating_sub(expected);
            if planted!(GapsNotSeen) {
                missing = 0;
            }
            if missing > 0 {
                let (path, position) = end_of_previous.unwrap_or((&file.path, 0));
                replay.gaps.push(MissingRecords { path: path.clone(), position, count: Some(missing) });
            }
            // This record lists the logs of the one before it, but of no earlier one.
            replay.all_damaged |= missing > 1;
            expected = location.sequence.saturating_add(1);

            window.take_if(|window: &mut Window<'_>| !Arc::ptr_eq(window.file, file));
            replay.add_record(window.get_or_insert_with(|| Window::new(file)), location, missing == 1)?;
        }
        end_of_previous = Some((&file.path, location.position + location.length));
    }
    Ok(replay)
}

/// Whether a journal file has a valid record with the id `lap`, which identifies one use of a file. The valid records
/// of the use that the file's first record names are not considered.
fn has_record_of(file: &ScannedFile, lap: u64) -> Result<bool, StorageError> {
    let mut window = Window::new(&file.file);
    for position in file.laps.get(&lap).into_iter().flatten() {
        if window.record(*position, Some(lap))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the journal records from the sequence number `from` on, oldest first, together with the last earlier record
/// of each file.
fn records_in_order(files: &[ScannedFile], from: u64) -> Vec<(&Arc<OpenFile>, &RecordLocation)> {
    let mut records = Vec::new();
    for file in files {
        let void = file.records.partition_point(|location| location.sequence < from);
        records.extend(file.records[void.saturating_sub(1)..].iter().map(|location| (&file.file, location)));
    }
    records.sort_by_key(|(_, location)| location.sequence);
    records
}

/// Returns a log's changes in these files, oldest first, without those that a checkpoint covers.
pub(super) fn changes_of<'a>(
    disk: &Arc<dyn Disk>,
    files: impl Iterator<Item = &'a Path>,
    log: LogId,
) -> Result<PendingChanges, StorageError> {
    let mut replay = Replay::default();
    for path in files {
        let scanned = scan(disk.as_ref(), path, &mut |_, _| {})?;
        let mut window = Window::new(&scanned.file);
        for location in &scanned.records {
            replay.add_record(&mut window, location, false)?;
            replay.logs.retain(|id, _| *id == log);
        }
    }
    Ok(replay.logs.remove(&log).unwrap_or_default().changes)
}

impl Replay {
    /// Reads a journal record that the scan has found valid, and applies its changes to the replayed state.
    /// `one_is_missing` says that the record before it is lost.
    fn add_record(
        &mut self,
        window: &mut Window<'_>,
        location: &RecordLocation,
        one_is_missing: bool,
    ) -> Result<(), StorageError> {
        let file = window.file;
        let position = location.position;
        let read = window.record(position, None)?.filter(|(record, _)| record.header.sequence == location.sequence);
        let (DecodedRecord { proven, logs, change_ranges, .. }, bytes) = read.ok_or_else(|| file.changed(position))?;

        // The proof is about the previous record. So it comes before this record's truncations, which may lower the
        // watermark again.
        for (log, last) in proven {
            let known = self.logs.entry(log).or_default();
            known.watermark = last;
            known.state.is_damaged |= one_is_missing;
        }

        let record = RecordBytes { file, position, bytes: &bytes };
        let mut change_ranges = change_ranges.into_iter();
        for changed in &logs {
            self.highest_log = self.highest_log.max(changed.log.0);
            let log = self.logs.entry(changed.log).or_default();
            let mut follows_append = false;
            for (change, range) in changed.changes.iter().zip(&mut change_ranges) {
                let counts = log.add_change(change, &record, range, follows_append);
                follows_append = match change {
                    Change::Append(_) => counts,
                    Change::HardState(_) => follows_append,
                    _ => false,
                };
            }
        }
        Ok(())
    }
}

impl ReplayedLog {
    /// The durable watermark: the last entry known to be durable.
    pub fn durable_watermark(&self) -> EntryId {
        let checkpoint = self.state.checkpoint.last;
        if self.watermark.index < checkpoint.index { checkpoint } else { self.watermark }
    }

    /// Adds the change that occupies this range of a record. Returns `false` if it is obsolete.
    fn add_change(
        &mut self,
        change: &Change,
        record: &RecordBytes<'_>,
        range: Range<usize>,
        follows_append: bool,
    ) -> bool {
        if !self.state.update(change) {
            return false;
        }
        match change {
            Change::Append(_) => self.changes.add(change, record, range, follows_append),
            Change::Truncate(end) => {
                if self.watermark.index > end.last.index {
                    self.watermark = end.last;
                }
                self.changes.add(change, record, range, false);
            }
            Change::Checkpoint(checkpoint) => {
                self.watermark = self.state.last.min(self.watermark.max(checkpoint.last));
                if planted!(SyncIsNoCheckpoint) {
                    return true;
                }
                // Replay starts behind the checkpoint. Older entries could overwrite the only copy of the synced ones
                // (safety rule 4).
                self.changes.cover(checkpoint);
            }
            Change::DurableWatermark(id) => self.watermark = *id,
            Change::Reset => self.changes.clear(),
            Change::Drop => self.is_dropped = true,
            Change::HardState(_) | Change::Damaged | Change::UnsyncedSince(_) | Change::Synced => {}
        }
        true
    }
}

/// Writes a record again and syncs it. A sync alone would skip pages that an earlier sync failed to write.
fn rewrite_record(disk: &Arc<dyn Disk>, read_from: &OpenFile, location: &RecordLocation) -> Result<(), StorageError> {
    if planted!(NewestRecordNotWrittenAnew) {
        return Ok(());
    }
    let path = &read_from.path;
    let file = disk.open(path, OpenMode::ReadWrite).context("open", path)?;
    let bytes = read_from.read(location.position, usize::try_from(location.length).unwrap_or_default())?;
    file.write_at(&[&bytes], location.position).context("write", path)?;
    file.sync_data().context("sync", path)
}
