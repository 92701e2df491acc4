//! Read-only views of a data directory, for inspection from outside. Pass a [`ScratchDisk`], so that nothing is
//! written.
//!
//! Recovery and replay use the same code, so the results show what a start would see. Each function reads one thing and
//! reports where it stops being valid. [`recovered`] runs recovery itself, in memory.
//!
//! [`ScratchDisk`]: crate::disk::scratch::ScratchDisk

use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Offset};

use crate::cursor::Cursor;
pub use crate::damage::Damage;
pub use crate::disk::scratch::ScratchDisk;
use crate::disk::{Disk, OpenMode};
use crate::disk_queue::DiskQueue;
use crate::entry::{Frame, INTERNAL_HEADER, parse_header};
use crate::error::{Context, StorageError};
use crate::index::file::{IndexFile, Summary};
use crate::index::row::{Row, SegmentRows};
use crate::journal::record::{LogChanges, LogId};
use crate::journal::replay;
use crate::journal::scan::{ScannedFile, scan};
pub use crate::journal::{MissingRecords, Replay, ReplayedLog};
use crate::log::Log;
pub use crate::log_dir::META;
use crate::open_files::OpenFiles;
use crate::segment::{Segment, base_offset_of, file_name, index_path, max_timestamp_of};
use crate::shared_log::AllLogs;
pub use crate::snapshots::Snapshot;
use crate::terms::TermStart;
use crate::{atomic_file, log_dir, recovery, snapshots};

/// Limit for files that are read as a whole. A longer file cannot be valid.
const WHOLE_FILE_BYTES: u64 = 4 << 30;
/// How many segments may be open at a time.
const OPEN_FILES: usize = 64;
/// Memory for segment indices.
const INDEX_BYTES: usize = 64 << 20;

/// A journal file.
#[derive(Clone, Debug)]
pub struct JournalFile {
    /// The path of the journal file.
    pub path: PathBuf,
    /// The file's length in bytes.
    pub length: u64,
    /// The file's valid records, in order.
    pub records: Vec<JournalRecord>,
    /// The position of a torn write: where the last valid record is followed by an invalid one from the same use of the
    /// file.
    pub torn: Option<u64>,
}

/// A journal record.
#[derive(Clone, Debug)]
pub struct JournalRecord {
    /// The record's position in its file.
    pub position: u64,
    /// The record's length in bytes, including padding.
    pub length: u64,
    /// The random id of this use of the journal file. Files are reused, and records with another lap are stale.
    pub lap: u64,
    /// The record's sequence number, which ascends across all journal files.
    pub sequence: u64,
    /// Recovery no longer needs the records below this sequence number.
    pub needed_from: u64,
    /// The random id (lap) that the records of the next journal file will carry.
    pub next_lap: u64,
    /// The highest log id so far.
    pub newest_log: u64,
    /// The entries that the previous record made durable.
    pub proven: Vec<(LogId, EntryId)>,
    /// The changes of each log.
    pub logs: Vec<LogChanges>,
}

/// A journal and what it says of every log.
#[derive(Debug)]
pub struct JournalReport {
    /// The journal's files, sorted by name.
    pub files: Vec<JournalFile>,
    /// Files that cannot be read.
    pub failed: Vec<StorageError>,
    /// The result of replaying the readable journal files.
    pub replay: Replay,
}

/// A segment, read completely.
#[derive(Clone, Debug)]
pub struct SegmentReport {
    /// The path of the segment file.
    pub path: PathBuf,
    /// The offset in the file name.
    pub base_offset: Offset,
    /// The file's length in bytes.
    pub length: u64,
    /// Where the valid entries end.
    pub end: u64,
    /// The Raft index of the segment's first entry.
    pub first_index: Index,
    /// The Raft index after the segment's last entry.
    pub next_index: Index,
    /// The offset after the segment's last record.
    pub next_offset: Offset,
    /// The segment's terms, each with its first index and the next offset at that point.
    pub terms: Vec<(LeaderEpoch, Index, Offset)>,
    /// Batches of records.
    pub batches: u64,
    /// The number of records.
    pub records: u64,
    /// The number of internal frames.
    pub own_frames: u64,
    /// The highest timestamp.
    pub max_timestamp: Option<i64>,
    /// The first invalid position, and the reason.
    pub bad: Option<(u64, String)>,
    /// Whether the segment's index file exists and matches it.
    pub index: IndexState,
}

/// The result of comparing an index file with its segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IndexState {
    /// There is no index file.
    Absent,
    /// The index file matches the part of the segment that it covers.
    Agrees {
        /// Bytes of the segment that the index covers.
        covers: u64,
        /// The number of rows.
        rows: usize,
    },
    /// The index file is intact, but the segment has invalid entries within the covered part.
    NotCompared {
        /// Bytes of the segment that the index covers.
        covers: u64,
    },
    /// The index file is unusable. The node rebuilds it.
    Bad {
        /// The position in the index file.
        position: u64,
        /// Why the index does not match its segment.
        reason: String,
    },
}

/// One entry of a segment.
#[derive(Clone, Copy, Debug)]
pub struct SegmentEntry<'a> {
    /// The entry's position in the segment file.
    pub position: u64,
    /// The entry's id.
    pub id: EntryId,
    /// The decoded frame.
    pub frame: Frame<'a>,
    /// The entry's complete encoded frame.
    pub bytes: &'a [u8],
}

/// An index file, not compared with its segment.
#[derive(Clone, Debug)]
pub struct IndexReport {
    /// Bytes of the segment that the index covers.
    pub covers: u64,
    /// The index of the segment's first entry.
    pub first_index: Index,
    /// The index after the last entry.
    pub next_index: Index,
    /// The segment's base offset.
    pub base_offset: Offset,
    /// The offset after the last record.
    pub next_offset: Offset,
    /// The highest timestamp.
    pub max_timestamp: Option<i64>,
    /// The index rows, each with its file position, next offset, Raft index, and the highest timestamp before it.
    pub rows: Vec<(u64, Offset, Index, Option<i64>)>,
    /// Position and length of each internal frame.
    pub own_frames: Vec<(u64, u32)>,
    /// Each term, with its first index and the next offset at that point.
    pub terms: Vec<(LeaderEpoch, Index, Offset)>,
}

/// The result of recovering a log in memory.
pub struct RecoveredLog {
    /// The log. Changes to its files are kept in memory.
    pub log: Log,
    /// Lost or damaged entries.
    pub damage: Option<Damage>,
}

/// Reads all files of a journal directory. Unreadable files are listed and otherwise ignored.
pub fn journal(disk: &Arc<dyn Disk>, dir: &Path) -> Result<JournalReport, StorageError> {
    let mut read = Vec::new();
    let mut failed = Vec::new();
    for entry in disk.list(dir).context("list", dir)? {
        if crate::journal::number_of(&entry.name).is_some() {
            match read_journal_file(disk, &dir.join(&entry.name)) {
                Ok(file) => read.push(file),
                Err(error) => failed.push(error),
            }
        }
    }
    let (scanned, files): (Vec<_>, Vec<_>) = read.into_iter().unzip();
    Ok(JournalReport { files, failed, replay: replay::combine(&scanned)? })
}

/// Reads one journal file.
pub fn journal_file(disk: &Arc<dyn Disk>, path: &Path) -> Result<JournalFile, StorageError> {
    read_journal_file(disk, path).map(|(_, file)| file)
}

fn read_journal_file(disk: &Arc<dyn Disk>, path: &Path) -> Result<(ScannedFile, JournalFile), StorageError> {
    check_length(disk.as_ref(), path)?;
    let mut records = Vec::new();
    let scanned = scan(disk.as_ref(), path, &mut |position, record| {
        records.push(JournalRecord {
            position,
            length: record.length,
            lap: record.header.lap,
            sequence: record.header.sequence,
            needed_from: record.header.needed_from,
            next_lap: record.header.next_lap,
            newest_log: record.header.newest_log,
            proven: record.proven,
            logs: record.logs,
        });
    })?;
    let file = JournalFile { path: path.to_owned(), length: scanned.file.length, records, torn: scanned.torn };
    Ok((scanned, file))
}

/// Reads the id from a log's directory.
pub fn log_id(disk: &dyn Disk, dir: &Path) -> Result<LogId, StorageError> {
    let path = dir.join(META);
    if disk.open(&path, OpenMode::Read).is_ok() {
        check_length(disk, &path)?;
    }
    if is_leftover(split(dir).1) {
        return Err(StorageError::corrupt(dir, 0, "a log that was being created, deleted, sent or received"));
    }
    log_dir::id(disk, dir)
}

/// Whether a directory belongs to a log that was being created, deleted, sent or received. The next start deletes it,
/// or installs a received log if the journal says so.
pub fn is_leftover(name: &str) -> bool {
    log_dir::is_leftover(name, |_| true)
}

/// Returns the segments in a log's directory, by base offset.
pub fn segments(disk: &dyn Disk, dir: &Path) -> Result<Vec<PathBuf>, StorageError> {
    let entries = disk.list(dir).context("list", dir)?;
    Ok(entries
        .iter()
        .filter(|entry| base_offset_of(&entry.name).is_some())
        .map(|entry| dir.join(&entry.name))
        .collect())
}

/// Returns the base offset in a segment's file name.
pub fn base_offset(path: &Path) -> Option<Offset> {
    base_offset_of(path.file_name()?.to_str()?)
}

/// Returns the path of the segment with this base offset.
pub fn segment_path(dir: &Path, base_offset: Offset) -> PathBuf {
    dir.join(file_name(base_offset))
}

/// Reads a segment and checks every frame, also against the segment before it if that is given. Compares the index file
/// with the result.
pub fn segment(
    disk: &Arc<dyn Disk>,
    path: &Path,
    after: Option<&SegmentReport>,
    visit: &mut dyn FnMut(SegmentEntry<'_>),
) -> Result<SegmentReport, StorageError> {
    let base_offset = base_offset(path).ok_or_else(|| StorageError::corrupt(path, 0, "not the name of a segment"))?;
    let length = disk.open(path, OpenMode::Read).and_then(|file| file.length()).context("open", path)?;
    let first_index = match after {
        Some(after) => after.next_index,
        None => first_index(disk.as_ref(), path)?,
    };
    let files = OpenFiles::new(Arc::clone(disk), DiskQueue::default(), 1, 1);
    let segment = Segment::new(files, path.to_owned(), base_offset, first_index, None);
    let term = after.and_then(|after| after.terms.last()).map_or(LeaderEpoch(i32::MIN), |term| term.0);
    let mut batches = 0;
    let mut records = 0;
    let mut own_frames = 0;
    let mut index = IndexCheck::new(disk.as_ref(), &index_path(path));
    let walked = segment.walk(Cursor { term, ..segment.start() }, length, 0, &mut |found, bytes| {
        let newest = max_timestamp_of(&found.frame, found.total)?;
        segment.content.write().add_frame_with_timestamp(found.position, found.total, found.id, &found.frame, newest);
        index.reached(&segment);
        match found.frame {
            Frame::Batch(batch, _) => {
                batches += 1;
                records += u64::try_from(batch.count).unwrap_or_default();
            }
            Frame::Internal { .. } => own_frames += 1,
        }
        visit(SegmentEntry { position: found.position, id: found.id, frame: found.frame, bytes });
        Ok(true)
    });
    let bad = match walked {
        Ok(()) if length == 0 => Some((0, "the segment is empty".to_owned())),
        Ok(()) => None,
        Err(StorageError::Corrupt { position, reason, .. }) => Some((position, reason)),
        Err(StorageError::NewerFrame { position, what, .. }) => {
            Some((position, format!("{what}, written by a newer version")))
        }
        Err(error) => return Err(error),
    };
    let content = segment.content.read();
    let index = index.finish(content.end, bad.is_some());
    Ok(SegmentReport {
        path: path.to_owned(),
        base_offset,
        length,
        end: content.end,
        first_index,
        next_index: content.next_index,
        next_offset: content.next_offset,
        terms: content.terms.terms().iter().map(|term| (term.epoch, term.from_index, term.from_offset)).collect(),
        batches,
        records,
        own_frames,
        max_timestamp: content.max_timestamp().map(|newest| newest.0),
        bad,
        index,
    })
}

/// Returns the index of a segment's first entry, in the same way as recovery.
pub fn first_index(disk: &dyn Disk, path: &Path) -> Result<Index, StorageError> {
    let mut bytes = vec![0; INTERNAL_HEADER];
    let read = disk.open(path, OpenMode::Read).and_then(|file| file.read_at(&mut bytes, 0)).context("read", path)?;
    bytes.truncate(read);
    Ok(match parse_header(&bytes) {
        Ok(Frame::Internal { id, .. }) => id.index,
        _ => Index(1),
    })
}

/// An index file that was read completely.
struct WholeIndex {
    summary: Summary,
    rows: SegmentRows,
    terms: Vec<TermStart>,
}

impl WholeIndex {
    fn read(disk: &dyn Disk, path: &Path) -> Result<Self, StorageError> {
        check_length(disk, path)?;
        let file = IndexFile::open(disk, path)?;
        file.check()?;
        Ok(Self { summary: file.summary, rows: file.read_rows()?, terms: file.read_terms()? })
    }
}

/// Compares an index with its segment once the part that it covers was read.
enum IndexCheck {
    Waiting(Box<WholeIndex>),
    Done(IndexState),
}

impl IndexCheck {
    fn new(disk: &dyn Disk, path: &Path) -> Self {
        Self::Done(match WholeIndex::read(disk, path) {
            Ok(index) => return Self::Waiting(Box::new(index)),
            Err(StorageError::Io { source, .. }) if source.kind() == std::io::ErrorKind::NotFound => IndexState::Absent,
            Err(StorageError::Corrupt { position, reason, .. }) => IndexState::Bad { position, reason },
            Err(error) => IndexState::Bad { position: 0, reason: error.to_string() },
        })
    }

    fn reached(&mut self, segment: &Segment) {
        let Self::Waiting(index) = self else { return };
        let content = segment.content.read();
        if content.end == index.summary.bytes {
            *self = Self::Done(compare(index, &content));
        }
    }

    fn finish(self, end: u64, is_segment_bad: bool) -> IndexState {
        match self {
            Self::Done(state) => state,
            Self::Waiting(index) if is_segment_bad => IndexState::NotCompared { covers: index.summary.bytes },
            Self::Waiting(index) if index.summary.bytes > end => IndexState::Bad {
                position: 0,
                reason: format!("it covers {} bytes, but the segment has only {end} valid ones", index.summary.bytes),
            },
            Self::Waiting(index) => IndexState::Bad {
                position: 0,
                reason: format!("it covers {} bytes, but no frame of the segment ends there", index.summary.bytes),
            },
        }
    }
}

fn compare(index: &WholeIndex, content: &crate::segment::SegmentContent) -> IndexState {
    let SegmentRows { rows, internal, .. } = content.recent_rows();
    let summary = content.summary();
    // Timestamps after this position are only claimed by headers.
    let timed_upto = index.summary.timestamps.read_to;
    let times = if timed_upto == index.summary.bytes { index.summary.timestamps } else { summary.timestamps };
    let indexed = &index.rows.rows;
    let has_same_rows = indexed.len() == rows.len()
        && indexed.iter().zip(rows).all(|(indexed, actual)| is_same_row(indexed, actual, timed_upto));

    let reason = if (Summary { timestamps: times, ..index.summary }) != summary {
        "its header does not match the segment"
    } else if !has_same_rows {
        "its rows do not match the segment"
    } else if index.rows.internal != *internal {
        "its internal frames do not match the segment"
    } else if index.terms != content.terms.terms() {
        "its terms do not match the segment"
    } else {
        return IndexState::Agrees { covers: index.summary.bytes, rows: rows.len() };
    };
    IndexState::Bad { position: 0, reason: reason.to_owned() }
}

/// Compares a row of an index file with the one computed from the segment. Timestamps are compared only up to the
/// position `timed_upto`.
fn is_same_row(indexed: &Row, actual: &Row, timed_upto: u64) -> bool {
    if indexed.position <= timed_upto {
        return indexed == actual;
    }
    Row { max_timestamp_before: actual.max_timestamp_before, ..*indexed } == *actual
}

/// Reads an index file.
pub fn index(disk: &dyn Disk, path: &Path) -> Result<IndexReport, StorageError> {
    let WholeIndex { summary, rows: SegmentRows { rows, internal, .. }, terms } = WholeIndex::read(disk, path)?;
    Ok(IndexReport {
        covers: summary.bytes,
        first_index: summary.first_index,
        next_index: summary.next_index,
        base_offset: summary.base_offset,
        next_offset: summary.next_offset,
        max_timestamp: known_timestamp(summary.timestamps.max.max(summary.timestamps.max_claimed)),
        rows: rows
            .iter()
            .map(|row| (row.position, row.offset, row.index, known_timestamp(row.max_timestamp_before)))
            .collect(),
        own_frames: internal.iter().map(|internal| (internal.position, internal.length)).collect(),
        terms: terms.iter().map(|term| (term.epoch, term.from_index, term.from_offset)).collect(),
    })
}

fn known_timestamp(timestamp: i64) -> Option<i64> {
    (timestamp != i64::MIN).then_some(timestamp)
}

/// Returns the snapshots in a log's directory, oldest first.
pub fn snapshot_paths(disk: &dyn Disk, dir: &Path) -> Result<Vec<PathBuf>, StorageError> {
    let entries = disk.list(dir).context("list", dir)?;
    Ok(entries.iter().filter(|entry| entry.name.ends_with(".snapshot")).map(|entry| dir.join(&entry.name)).collect())
}

/// Reads one snapshot.
pub fn snapshot(disk: &dyn Disk, path: &Path) -> Result<Snapshot, StorageError> {
    check_length(disk, path)?;
    let (dir, name) = split(path);
    let snapshot =
        snapshots::read(disk, dir, name)?.ok_or_else(|| StorageError::corrupt(path, 0, "the file is missing"))?;
    let is_named = snapshots::file_name(snapshot.id.index) == name;
    is_named
        .then_some(snapshot)
        .ok_or_else(|| StorageError::corrupt(path, 0, "the index in its name is not that of its last entry"))
}

/// Returns the index in the newest snapshot's name.
pub fn newest_snapshot(disk: &dyn Disk, dir: &Path) -> Result<Option<Index>, StorageError> {
    snapshots::newest(disk, dir)
}

/// Returns the content of an atomic file.
pub fn atomic(disk: &dyn Disk, path: &Path) -> Result<Option<bytes::Bytes>, StorageError> {
    let (dir, name) = split(path);
    match check_length(disk, path) {
        Err(StorageError::Io { source, .. }) if source.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
        Ok(()) => atomic_file::read(disk, dir, name),
    }
}

/// Runs recovery of a log in memory. Shows what a start would find and do, without doing it.
pub fn recovered(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    id: LogId,
    replayed: &ReplayedLog,
    all_damaged: bool,
) -> Result<RecoveredLog, StorageError> {
    let scratch: Arc<dyn Disk> = Arc::new(ScratchDisk::over(Arc::clone(disk)));
    let files = OpenFiles::new(scratch, DiskQueue::default(), OPEN_FILES, INDEX_BYTES);
    let name = dir.file_name().unwrap_or_default().to_string_lossy();
    let found = recovery::recover(&files, dir, id, &name, replayed, all_damaged, &AllLogs::apart())?;
    Ok(RecoveredLog { log: found.log, damage: found.damage })
}

fn check_length(disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
    let length = disk.open(path, OpenMode::Read).and_then(|file| file.length()).context("open", path)?;
    if length > WHOLE_FILE_BYTES {
        return Err(StorageError::corrupt(
            path,
            WHOLE_FILE_BYTES,
            format!("{length} bytes are too many for this kind of file"),
        ));
    }
    Ok(())
}

fn split(path: &Path) -> (&Path, &str) {
    let dir = path.parent().unwrap_or(Path::new(""));
    (dir, path.file_name().and_then(|name| name.to_str()).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::sim::SimDisk;
    use crate::entry::{FrameKind, internal_frame, parse_trusted};

    /// An index was written only if a sync had reached the very end of the segment, which a busy one never lets happen.
    #[test]
    fn busy_segment_gets_an_index_of_its_synced_part() {
        let (disk, path) = (SimDisk::new(), PathBuf::from("/00000000000000000000.log"));
        let file = disk.open(&path, OpenMode::CreateNew).expect("creates");
        let files = OpenFiles::new(Arc::new(disk.clone()), DiskQueue::default(), 1, 1);
        let segment = Segment::new(files, path.clone(), Offset(0), Index(1), Some(file));
        let count = crate::limits::RECENT_INDEX_ITEMS + 100;
        for index in 1..=count as u64 {
            let id = EntryId { index: Index(index), term: LeaderEpoch(1 + i32::from(index == count as u64)) };
            let frame = internal_frame(FrameKind::Noop, id, Offset(0), b"");
            let position = segment.write(&[&frame]).expect("writes");
            segment.content.write().add_frame(position, frame.len(), id, &parse_trusted(&frame).expect("a frame"));
        }
        let frames = segment.internal_frames(usize::MAX).expect("are in memory");

        segment.mark_synced(frames[count - 10].position);
        segment.after_sync();

        assert!(segment.content.read().recent_rows().internal.len() < 300);
        assert_eq!(segment.internal_frames(usize::MAX).expect("reads"), frames);
        let disk: Arc<dyn Disk> = Arc::new(disk);
        let index = super::segment(&disk, &path, None, &mut |_| {}).expect("reads").index;
        assert!(matches!(index, IndexState::Agrees { .. }), "{index:?}");
    }
}
