//! Finds the valid records of one journal file, with one record at a time in memory.
//!
//! Journal files are recycled, so neither the length of a file nor a good CRC says where its log ends: intact records
//! of an earlier use may follow. Each use therefore has a random number, its *lap*, which every record carries.
//!
//! 1. The first record names the lap. If that record is bad, none counts.
//! 2. A further record counts if it decodes, has that lap, and has a higher sequence number than the last one.
//! 3. After anything else, the scan resynchronizes at the next block. Records begin at block boundaries, and the length
//!    in a bad header cannot be trusted.
//!
//! The scan does not stop at the first bad record, because only what follows tells a torn write from corruption. A bad
//! last record may never have been acknowledged. One before a good record was durable, and ending the log there would
//! silently drop acknowledged entries. This file only collects the evidence, and `replay.rs` interprets it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use super::codec::{DecodedRecord, Header, VERSION, decode, lap_of, length_of, version_of};
use crate::disk::{Disk, DiskFile, OpenMode};
use crate::error::{Context, StorageError};
use crate::limits::{BLOCK, UNUSED_JOURNAL_CHECK_BYTES, WALK_BYTES};

/// A journal file that is open for reading.
pub(crate) struct OpenFile {
    pub(crate) path: PathBuf,
    pub(crate) length: u64,
    file: Arc<dyn DiskFile>,
}

/// Where the valid records of a file are.
pub(crate) struct ScannedFile {
    pub(crate) file: Arc<OpenFile>,
    pub(super) records: Vec<RecordLocation>,
    /// The header of the file's last valid record.
    pub(super) newest: Option<Header>,
    /// The position of a torn write: where the last valid record is followed by an invalid one from the same use of the
    /// file.
    pub(crate) torn: Option<u64>,
    /// The positions of other blocks that may begin a journal record, by the id of the file's use (lap).
    pub(super) laps: BTreeMap<u64, Vec<u64>>,
}

/// Where a valid record is.
#[derive(Clone, Copy)]
pub(super) struct RecordLocation {
    pub(super) sequence: u64,
    pub(super) position: u64,
    /// The record's length in bytes, including padding.
    pub(super) length: u64,
}

/// A buffered reader of a journal file, which holds one piece of the file at a time.
pub(super) struct Window<'a> {
    pub(super) file: &'a Arc<OpenFile>,
    position: u64,
    bytes: Bytes,
}

/// Visits the valid records from a journal file's newest use (lap), with their positions. After a bad record, searches
/// for later ones from the same use.
pub(crate) fn scan(
    disk: &dyn Disk,
    path: &Path,
    visit: &mut dyn FnMut(u64, DecodedRecord),
) -> Result<ScannedFile, StorageError> {
    scan_open_file(OpenFile::open(disk, path)?, 0, visit)
}

/// Scans all files of a journal for recovery. Reads only the beginning of files that are no longer needed, which hold
/// most of the bytes.
pub(super) fn scan_for_start(disk: &dyn Disk, paths: &[PathBuf]) -> Result<Vec<ScannedFile>, StorageError> {
    let mut files = Vec::new();
    for path in paths {
        let file = OpenFile::open(disk, path)?;
        let first = Window::new(&file).record(0, None)?;
        files.push((first.map(|(record, _)| record.header.sequence), file));
    }

    // The newest file says which records count.
    files.sort_by_key(|(first_sequence, _)| Reverse(*first_sequence));
    let mut needed_from = 0;
    let mut scanned_files = Vec::new();
    for (_, file) in files {
        let scanned = scan_open_file(file, needed_from, &mut |_, _| {})?;
        if let Some(newest) = scanned.newest {
            needed_from = needed_from.max(newest.needed_from);
        }
        scanned_files.push(scanned);
    }
    Ok(scanned_files)
}

fn scan_open_file(
    file: Arc<OpenFile>,
    needed_from: u64,
    visit: &mut dyn FnMut(u64, DecodedRecord),
) -> Result<ScannedFile, StorageError> {
    let mut window = Window::new(&file);
    let mut records = Vec::new();
    let mut newest: Option<Header> = None;
    let mut laps: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
    let mut has_bad_blocks = false;
    let mut position = 0;
    while position < file.length {
        // A reuse would have overwritten these records, so the file has none of a later lap.
        let is_unused = newest.is_some_and(|header| header.sequence < needed_from) && !has_bad_blocks;
        if is_unused && position >= UNUSED_JOURNAL_CHECK_BYTES {
            break;
        }

        // Only the first record says which lap counts.
        let may_count = position == 0 || newest.is_some();
        let found = if may_count { window.record(position, newest.map(|header| header.lap))? } else { None };
        match found.filter(|(record, _)| newest.is_none_or(|before| before.sequence < record.header.sequence)) {
            Some((record, _)) => {
                let location = RecordLocation { sequence: record.header.sequence, position, length: record.length };
                newest = Some(record.header);
                records.push(location);
                visit(position, record);
                position += location.length;
            }
            None => {
                // With these, the replay can tell that a file with a bad first record was already in use.
                if let Some(lap) = lap_of(&window.read(position, BLOCK)?) {
                    laps.entry(lap).or_default().push(position);
                }
                has_bad_blocks = true;
                position += BLOCK as u64;
            }
        }
    }

    // A header of the same lap right after the last record shows that another write had begun.
    let end = records.last().map(|last| last.position + last.length);
    let of_same_lap = newest.and_then(|newest| laps.get(&newest.lap));
    let torn = end.filter(|end| of_same_lap.is_some_and(|positions| positions.contains(end)));
    Ok(ScannedFile { file, records, newest, torn, laps })
}

impl OpenFile {
    fn open(disk: &dyn Disk, path: &Path) -> Result<Arc<Self>, StorageError> {
        let file = disk.open(path, OpenMode::Read).context("open", path)?;
        let length = file.length().context("get the length of", path)?;
        let file = Self { path: path.to_owned(), length, file };
        check_version(path, &file.read(0, BLOCK)?)?;
        Ok(Arc::new(file))
    }

    /// Reads bytes; fewer only at the end of the file.
    pub(super) fn read(&self, position: u64, length: usize) -> Result<Bytes, StorageError> {
        let left = usize::try_from(self.length.saturating_sub(position)).unwrap_or(usize::MAX);
        let mut bytes = vec![0; length.min(left)];
        let read = self.file.read_at(&mut bytes, position).context("read", &self.path)?;
        bytes.truncate(read);
        Ok(Bytes::from(bytes))
    }

    /// Returns the error for journal bytes that were valid when first read, and have changed since.
    pub(super) fn changed(&self, position: u64) -> StorageError {
        StorageError::corrupt(&self.path, position, "a record changed while the journal was being read")
    }
}

impl fmt::Debug for OpenFile {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.path.fmt(to)
    }
}

impl<'a> Window<'a> {
    pub(super) fn new(file: &'a Arc<OpenFile>) -> Self {
        Self { file, position: 0, bytes: Bytes::new() }
    }

    /// Returns the journal record at a position with its bytes, if it is valid and from the given use of the file
    /// (`lap`).
    pub(super) fn record(
        &mut self,
        position: u64,
        lap: Option<u64>,
    ) -> Result<Option<(DecodedRecord, Bytes)>, StorageError> {
        let length = length_of(&self.read(position, BLOCK)?, lap);
        let Some(length) = length.filter(|length| position + *length as u64 <= self.file.length) else {
            return Ok(None);
        };
        let bytes = self.read(position, length)?;
        Ok(decode(&bytes, lap).map(|record| (record, bytes)))
    }

    fn read(&mut self, position: u64, length: usize) -> Result<Bytes, StorageError> {
        if position < self.position || position + length as u64 > self.position + self.bytes.len() as u64 {
            // Free the old bytes first: a record may be large.
            self.bytes = Bytes::new();
            self.bytes = self.file.read(position, length.max(WALK_BYTES))?;
            self.position = position;
        }
        let start = usize::try_from(position - self.position).expect("the position is in the window");
        Ok(self.bytes.slice(start..self.bytes.len().min(start + length)))
    }
}

/// Fails if a record has a newer format version, so that it is not mistaken for a torn write.
fn check_version(path: &Path, bytes: &[u8]) -> Result<(), StorageError> {
    match version_of(bytes) {
        Some(found) if found > VERSION => {
            Err(StorageError::UnknownFormat { path: path.to_owned(), found, known: VERSION })
        }
        _ => Ok(()),
    }
}
