//! The journal: one write-ahead log for all logs of a data directory.
//!
//! An fsync of each log in each flush would cost one disk operation per partition. Instead, a flush copies the new
//! entries of all logs into one journal record, and one fsync makes them durable (group commit). Journal files are
//! preallocated and reused, so that fsync usually has no file length to store. The cost is that journalled bytes are
//! written twice. Segments are synced later, and a *checkpoint* then records that the copies are no longer needed.
//!
//! Invariants:
//! - Sequence numbers ascend by one across all files. At most one record is written and not yet synced. So each record
//!   proves that the previous one is durable, and lists the entries that it contained.
//! - Every file begins with a record that repeats the checkpoint, last entry and hard state of every log. So an older
//!   file is needed only for entries and truncations that no checkpoint covers. That first record is synced before the
//!   next one is written.
//! - Every record contains the lap of the next file. Records of that lap are therefore found even if the file's first
//!   record is damaged.
//! - Every record contains the first sequence number that still counts, which is that of the first record in the oldest
//!   needed file. A file is reused only after a later record, which says that the file is not needed, is durable.

pub(crate) mod codec;
pub(crate) mod erasure;
pub mod location;
mod pending;
pub mod record;
pub(crate) mod replay;
pub(crate) mod scan;
pub mod state;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::ids::{EntryId, Index};

use self::codec::{Header, encode};
use self::erasure::EntryBytes;
pub use self::pending::PendingChanges;
use self::record::{Change, LogChanges, LogId};
pub use self::replay::{MissingRecords, Replay, ReplayedLog, replay};
pub(crate) use self::state::InitialJournalState;
pub use self::state::LogState;
use crate::disk::{Disk, DiskFile, OpenMode, remove_if_there};
use crate::disk_queue::{DiskQueue, DiskWork};
use crate::error::{Context, StorageError};
use crate::limits::{FIRST_JOURNAL_BYTES, FREE_JOURNAL_FILES, FULL_JOURNAL_FILES};

/// A free journal file is not reused if it is this many times as long as a new one.
const MAX_LENGTH_FACTOR: u64 = 4;
/// Zeros are written in pieces of this size.
const ZERO_CHUNK: usize = 1 << 20;

struct JournalFile {
    number: u64,
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    length: u64,
    /// The bytes that the file has on disk. A file that grows towards its `length` has fewer.
    allocated: u64,
    /// The sequence number of the file's first record.
    first: u64,
    /// A free file may be reused once the record with this number is durable.
    usable_after: u64,
    /// For each log, the number of truncations and the index of the newest entry or truncation in this file.
    entries: BTreeMap<LogId, (u64, Index)>,
    entry_bytes: EntryBytes,
}

impl JournalFile {
    /// Returns a file that has never had a record.
    fn new(number: u64, path: PathBuf, file: Arc<dyn DiskFile>, length: u64) -> Self {
        let entry_bytes = EntryBytes::default();
        let entries = BTreeMap::new();
        Self { number, path, file, length, allocated: length, first: 0, usable_after: 0, entries, entry_bytes }
    }
}

/// The journal of a directory.
pub struct Journal {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    /// The file that is being written, and the position in it.
    current: JournalFile,
    position: u64,
    /// Whether the short first file filled up before a spare was ready. The current file then grows, so each fsync also
    /// has to store its length.
    waits_for_spare: bool,
    /// Whether overwriting old entries with zeros was requested, and has not begun.
    wants_erasure: bool,
    /// Whether the next record has to go to another file, because the current one is marked for erasure.
    must_switch: bool,
    lap: u64,
    next_lap: u64,
    /// Older files that may still be needed, oldest first.
    full: Vec<JournalFile>,
    /// Files that are ready for use.
    free: Vec<JournalFile>,
    next_number: u64,
    /// The sequence number of the next record.
    sequence: u64,
    /// The sequence number up to which all records are durable.
    durable: u64,
    newest_log: u64,
    states: BTreeMap<LogId, LogState>,
    /// The last entry of each log in the newest journal record, which the next record lists as durable.
    newest: Vec<(LogId, EntryId)>,
    file_bytes: u64,
    random: Box<dyn FnMut() -> u64 + Send>,
}

impl Journal {
    /// Starts a new journal that begins with the state of every log, durable on return. Reuses a file without records
    /// that recovery still needs, if there is one, so that a node starts on a full disk too. The other files become
    /// free.
    pub(crate) fn start(
        disk: Arc<dyn Disk>,
        dir: &Path,
        file_bytes: u64,
        after: &Replay,
        carried: &InitialJournalState,
        mut random: Box<dyn FnMut() -> u64 + Send>,
    ) -> Result<Self, StorageError> {
        let mut old = open_existing(&disk, dir)?;
        let next_number = old.iter().map(|file| file.number + 1).max().unwrap_or(0);

        // The old records stay intact until the new first record is durable, so that a crash in between can replay
        // them again (safety rule 6).
        let current = match take_unused(&mut old, after, file_bytes)? {
            Some(unused) => unused,
            None if old.is_empty() => create_file(&disk, dir, next_number, FIRST_JOURNAL_BYTES.min(file_bytes))?,
            None => create_file(&disk, dir, next_number, 0)?,
        };
        disk.sync_dir(dir).context("sync the directory", dir)?;

        let lap = after.next_lap.unwrap_or_else(&mut random);
        let next_lap = random();
        let mut journal = Self {
            disk,
            dir: dir.to_owned(),
            current,
            position: 0,
            waits_for_spare: false,
            wants_erasure: false,
            must_switch: false,
            lap,
            next_lap,
            full: Vec::new(),
            free: old,
            next_number: next_number + 1,
            sequence: after.sequence + 1,
            durable: after.sequence,
            newest_log: after.highest_log,
            states: carried.states.clone(),
            newest: Vec::new(),
            file_bytes,
            random,
        };
        journal.write_first_record(&carried.changes)?;
        debug_assert!(
            journal.header().needed_from > after.sequence,
            "records from before the start still count (safety rule 6)"
        );

        // Only now does nothing in the old files count any more.
        journal.remove_oversized()?;
        journal.remove_surplus()?;
        Ok(journal)
    }

    /// Deletes free journal files that are much longer than the current setting.
    fn remove_oversized(&mut self) -> Result<(), StorageError> {
        let most = self.file_bytes.saturating_mul(MAX_LENGTH_FACTOR);
        let longer: Vec<JournalFile> = self.free.extract_if(.., |file| file.length > most).collect();
        longer.iter().try_for_each(|file| remove_if_there(self.disk.as_ref(), &file.path))
    }

    /// Writes a record to the page cache and returns its sequence number. To make it durable, sync [`Journal::file`]
    /// and then call [`Journal::synced`].
    pub fn append(&mut self, logs: &[LogChanges]) -> Result<u64, StorageError> {
        if planted!(WrongRecordProven) {
            self.newest = logs.iter().filter_map(|log| Some((log.log, self.states.get(&log.log)?.last))).collect();
        }

        let (mut pieces, length) = encode(self.header(), &self.newest, logs);
        let is_full = self.position + length > self.current.length && self.position > 0;
        if is_full || self.must_switch || (self.waits_for_spare && self.has_spares()) {
            if !is_full {
                // A file that was still growing must not count as a spare one later.
                self.current.length = self.current.file.length().context("get the length of", &self.current.path)?;
            }
            self.switch_file(length, holds_entries(logs))?;
            // The new file has another lap, and its first record has taken the sequence number.
            (pieces, _) = encode(self.header(), &self.newest, logs);
        }
        self.write(&pieces, logs)
    }

    /// Returns the length of the longest record with entries that [`Journal::append`] can write into allocated space.
    pub(crate) fn allocated_bytes_left(&self) -> u64 {
        let in_current = self.current.allocated.saturating_sub(self.position);
        let usable = self.free.iter().filter(|file| file.usable_after <= self.durable);

        // A growing file is not left before its end, and entries never get the last free file.
        if self.current.allocated < self.current.length || usable.clone().count() < 2 {
            return in_current;
        }
        let in_next = usable.map(|file| file.allocated).min().expect("there are usable files");
        in_current.max(in_next)
    }

    /// Notes that all records up to this one are durable.
    pub fn synced(&mut self, sequence: u64) {
        assert!(sequence < self.sequence, "record {sequence} is reported durable, but was never written");
        self.durable = self.durable.max(sequence);
    }

    /// The sequence number of the newest durable record.
    pub fn durable(&self) -> u64 {
        self.durable
    }

    /// The file that contains the newest record.
    pub fn file(&self) -> Arc<dyn DiskFile> {
        Arc::clone(&self.current.file)
    }

    /// The path of the current journal file, for messages.
    pub fn path(&self) -> &Path {
        &self.current.path
    }

    /// Returns the journal's state for a log.
    pub fn state(&self, log: LogId) -> Option<LogState> {
        self.states.get(&log).copied()
    }

    /// Returns the logs that need a checkpoint before the oldest full journal file can be reused. If many files are
    /// full, it returns the logs that block any of them.
    pub fn logs_blocking_reuse(&self) -> Vec<LogId> {
        let hurried = if self.full.len() > FULL_JOURNAL_FILES / 2 { self.full.len() } else { 1 };
        let mut logs: Vec<LogId> = self.full.iter().take(hurried).flat_map(|file| self.logs_needing(file)).collect();
        logs.sort_unstable();
        logs.dedup();
        logs
    }

    /// Returns the logs of which a start would replay anything.
    pub(crate) fn logs_to_replay(&self) -> Vec<LogId> {
        self.full.iter().chain([&self.current]).flat_map(|file| self.logs_needing(file)).collect()
    }

    /// The number of full files. They hold entries that no checkpoint covers yet.
    pub fn full_files(&self) -> usize {
        self.full.len()
    }

    /// Returns a log's changes that no checkpoint covers, so that they can be rewritten in one new journal record.
    pub fn changes_to_repeat(&self, log: LogId) -> Result<LogChanges, StorageError> {
        let files = self.full.iter().chain([&self.current]).map(|file| file.path.as_path());
        let mut changes = replay::changes_of(&self.disk, files, log)?.to_repeat()?;
        if planted!(NothingSaidAnew) {
            changes.truncate(1);
        }
        Ok(LogChanges { log, changes })
    }

    /// Notes that a log's changes were rewritten to the current journal file, so that it needs no older file any more.
    pub fn release(&mut self, log: LogId) {
        for file in &mut self.full {
            file.entries.remove(&log);
        }
    }

    /// Frees the full files before the oldest one that is still needed.
    pub fn recycle(&mut self) -> Result<(), StorageError> {
        let count = self.full.iter().take_while(|file| self.logs_needing(file).is_empty()).count();
        for mut file in self.full.drain(..count) {
            file.entries.clear();
            // The next record is the first to say that this file no longer counts. If the file were overwritten before
            // that record is durable, a start would miss its records and report damage (safety rule 5).
            file.usable_after = self.sequence;
            if planted!(RecycledTooEarly) {
                file.usable_after = 0;
            }
            self.free.push(file);
        }
        self.remove_surplus()
    }

    /// Deletes surplus free files, except those that are only unneeded according to a record that is not durable yet.
    fn remove_surplus(&mut self) -> Result<(), StorageError> {
        // The files that are best to keep come first.
        let durable = self.durable;
        self.free.sort_by_key(|file| file.usable_after > durable || file.length < self.file_bytes);

        let kept = self.free.len().min(FREE_JOURNAL_FILES);
        let surplus: Vec<JournalFile> = self.free.extract_if(kept.., |file| file.usable_after <= durable).collect();
        surplus.iter().try_for_each(|file| remove_if_there(self.disk.as_ref(), &file.path))
    }

    /// Whether to create a spare file, so that no flush has to wait for one. There should be one for the next records
    /// and one that only checkpoints may use.
    pub fn needs_spare(&self) -> bool {
        !self.has_spares() && (self.waits_for_spare || self.position > self.current.length / 4)
    }

    fn has_spares(&self) -> bool {
        self.free.iter().filter(|file| file.length >= self.file_bytes).count() >= 2
    }

    /// The length of new files.
    pub fn file_bytes(&self) -> u64 {
        self.file_bytes
    }

    /// Returns the number and length for a spare file. Create it with [`create_zeroed`].
    pub fn reserve_spare(&mut self) -> (u64, u64) {
        self.next_number += 1;
        (self.next_number - 1, self.file_bytes)
    }

    /// Adds a spare file.
    pub fn add_spare(&mut self, number: u64, file: Arc<dyn DiskFile>, length: u64) {
        let path = file_path(&self.dir, number);
        self.free.push(JournalFile::new(number, path, file, length));
    }

    /// Whether the newest journal record contains entries, and so needs a following record to prove it durable. Until
    /// one follows, recovery cannot distinguish damage to it from a torn write.
    pub fn needs_proof(&self) -> bool {
        !self.newest.is_empty()
    }

    fn header(&self) -> Header {
        let oldest = self.full.first().unwrap_or(&self.current);
        Header {
            lap: self.lap,
            sequence: self.sequence,
            needed_from: oldest.first,
            next_lap: self.next_lap,
            newest_log: self.newest_log,
        }
    }

    /// Writes an encoded record to the page cache, and returns its sequence number.
    fn write(&mut self, pieces: &[Bytes], logs: &[LogChanges]) -> Result<u64, StorageError> {
        // Replay takes each record as proof that the one before it was durable (safety rule 6).
        assert_eq!(self.durable + 1, self.sequence, "a record is written before the previous one is durable");

        let slices: Vec<&[u8]> = pieces.iter().map(|piece| &piece[..]).collect();
        let length: u64 = pieces.iter().map(|piece| piece.len() as u64).sum();
        self.current.file.write_at(&slices, self.position).context("write", &self.current.path)?;

        self.current.length = self.current.length.max(self.position + length);
        self.current.allocated = self.current.allocated.max(self.position + length);
        self.current.entry_bytes.note_record(self.position..self.position + length, holds_entries(logs));
        self.position += length;
        self.sequence += 1;
        self.newest.clear();
        logs.iter().for_each(|log| self.note(log));
        Ok(self.sequence - 1)
    }

    /// Applies a log's changes to the journal's state for that log, and records which of its entries the current file
    /// holds.
    fn note(&mut self, changed: &LogChanges) {
        self.newest_log = self.newest_log.max(changed.log.0);
        if changed.changes.contains(&Change::Drop) {
            self.states.remove(&changed.log);
            return;
        }
        let state = self.states.entry(changed.log).or_default();
        for change in &changed.changes {
            let holds = match change {
                Change::Append(run) => Some((run.truncations, run.last.index)),
                Change::Truncate(end) => Some((end.truncations, end.last.index)),
                _ => None,
            };
            if state.update(change)
                && let Some(held) = holds
            {
                let entry = self.current.entries.entry(changed.log).or_default();
                *entry = held.max(*entry);
            }
        }
        self.newest.push((changed.log, state.last));
    }

    /// Continues in another file, which begins with the state of every log. Entries must leave one free file for
    /// checkpoints.
    fn switch_file(&mut self, least: u64, is_for_entries: bool) -> Result<(), StorageError> {
        // The first record of the next file proves that all of this one is durable.
        self.current.file.sync_data().context("sync", &self.current.path)?;
        self.durable = self.sequence - 1;

        let next = match self.take_free_file(least, is_for_entries) {
            Some(file) => file,
            None => self.create_next_file()?,
        };
        // A durable record must have said that the file no longer counts (safety rule 5).
        let is_unneeded = next.entries.is_empty() && next.usable_after <= self.durable;
        assert!(is_unneeded, "{} is reused while a start would still read it", next.path.display());

        let leaves_first_file = (FIRST_JOURNAL_BYTES..self.file_bytes).contains(&self.current.length);
        self.waits_for_spare = leaves_first_file && next.length < self.file_bytes;

        let before = std::mem::replace(&mut self.current, next);
        self.full.push(before);
        self.current.length = self.current.length.max(self.file_bytes);
        self.position = 0;
        self.must_switch = false;

        // A new lap sets the new records apart from what is left in the file (safety rule 6).
        self.lap = self.next_lap;
        self.next_lap = (self.random)();
        self.write_first_record(&BTreeMap::new())
    }

    /// Takes a free journal file that may be overwritten, preferably one with space for well over `least` bytes.
    /// Entries never get the last free file, because the checkpoints that free other files need it (safety rule 5).
    fn take_free_file(&mut self, least: u64, is_for_entries: bool) -> Option<JournalFile> {
        let is_usable = |file: &JournalFile| file.usable_after <= self.durable;
        let usable = self.free.iter().filter(|file| is_usable(file)).count();
        let reserved = usize::from(is_for_entries);
        if usable <= reserved {
            return None;
        }

        let fits = |file: &JournalFile| is_usable(file) && file.length >= least + self.file_bytes / 2;
        let index = self.free.iter().position(fits).or_else(|| self.free.iter().position(is_usable))?;
        Some(self.free.swap_remove(index))
    }

    /// Creates an empty file. Its name is durable on return, or a power loss could take synced records with it.
    fn create_next_file(&mut self) -> Result<JournalFile, StorageError> {
        let number = self.next_number;
        self.next_number += 1;
        let file = create_file(&self.disk, &self.dir, number, 0)?;

        if planted!(JournalNameNotSynced) {
            return Ok(file);
        }
        self.disk.sync_dir(&self.dir).context("sync the directory", &self.dir)?;
        Ok(file)
    }

    /// Writes the first record of a file: the state of every log, and the carried changes of some. Durable on return.
    fn write_first_record(&mut self, carried: &BTreeMap<LogId, Vec<Change>>) -> Result<(), StorageError> {
        // With every state repeated here, no older file holds the only copy of a vote or checkpoint (safety rule 5).
        let mut states = Vec::with_capacity(self.states.len());
        for (log, state) in &self.states {
            let mut changes = state.changes();
            changes.extend(carried.get(log).into_iter().flatten().cloned());
            states.push(LogChanges { log: *log, changes });
        }

        self.current.first = self.sequence;
        let (pieces, _) = encode(self.header(), &self.newest, &states);
        self.durable = self.write(&pieces, &states)?;

        if planted!(FirstRecordNotSynced) {
            return Ok(());
        }
        self.current.file.sync_data().context("sync", &self.current.path)
    }

    /// Returns the logs with entries or truncations in a file that no checkpoint covers.
    fn logs_needing(&self, file: &JournalFile) -> Vec<LogId> {
        if planted!(RecycledWithoutCheckpoint) {
            return Vec::new();
        }
        let mut logs = Vec::new();
        for (log, (truncations, index)) in &file.entries {
            if self.states.get(log).is_some_and(|state| !state.covers(*truncations, *index)) {
                logs.push(*log);
            }
        }
        logs
    }
}

fn holds_entries(logs: &[LogChanges]) -> bool {
    logs.iter().flat_map(|log| &log.changes).any(|change| matches!(change, Change::Append(_)))
}

/// Creates a file of zeros, durable on return. This is slow, so call it from a background thread. It syncs piece by
/// piece, so that a flush of the journal never waits for the whole file. Returns `None` and leaves nothing behind if
/// the file is no longer wanted or the disk is full.
pub fn create_zeroed(
    disk: &dyn Disk,
    queue: &DiskQueue,
    dir: &Path,
    number: u64,
    length: u64,
    is_wanted: impl Fn() -> bool,
) -> Result<Option<Arc<dyn DiskFile>>, StorageError> {
    let path = file_path(dir, number);
    let file = disk.open(&path, OpenMode::CreateNew).context("create", &path)?;
    let zeros = vec![0; ZERO_CHUNK];
    let mut position = 0;
    while position < length {
        if !is_wanted() {
            remove_if_there(disk, &path)?;
            return Ok(None);
        }
        let piece = usize::try_from(length - position).unwrap_or(ZERO_CHUNK).min(ZERO_CHUNK);
        let done = match queue.write(DiskWork::JournalFile, file.as_ref(), &zeros[..piece], position) {
            Ok(()) => file.sync_data().map_err(|error| ("sync", error)),
            Err(error) => Err(("write", error)),
        };
        match done {
            Ok(()) => position += piece as u64,
            // The file holds nothing yet.
            Err((_, error)) if is_out_of_space(&error) => {
                remove_if_there(disk, &path)?;
                return Ok(None);
            }
            Err((action, error)) => return Err(error).context(action, &path),
        }
    }
    disk.sync_dir(dir).context("sync the directory", dir)?;
    Ok(Some(file))
}

fn is_out_of_space(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// Takes the best file to reuse among those that recovery no longer needs, and shortens it if it is much too long.
fn take_unused(
    old: &mut Vec<JournalFile>,
    after: &Replay,
    file_bytes: u64,
) -> Result<Option<JournalFile>, StorageError> {
    let max_length = file_bytes.saturating_mul(MAX_LENGTH_FACTOR);
    let unused = old.iter().enumerate().filter(|(_, file)| file.length > 0 && after.unused_files.contains(&file.path));
    // A file of the usual length is best, and then the longest one.
    let best = unused.max_by_key(|(_, file)| ((file_bytes..=max_length).contains(&file.length), file.length));
    let Some((slot, _)) = best else { return Ok(None) };

    let mut unused = old.swap_remove(slot);
    if unused.length > max_length {
        unused.file.set_len(file_bytes).context("truncate", &unused.path)?;
        unused.length = file_bytes;
        unused.allocated = file_bytes;
    }
    Ok(Some(unused))
}

fn create_file(disk: &Arc<dyn Disk>, dir: &Path, number: u64, length: u64) -> Result<JournalFile, StorageError> {
    let path = file_path(dir, number);
    let file = disk.open(&path, OpenMode::CreateNew).context("create", &path)?;
    if length > 0 {
        let zeros = vec![0; usize::try_from(length).unwrap_or_default()];
        file.write_at(&[&zeros], 0).context("write", &path)?;
    }
    Ok(JournalFile::new(number, path, file, length))
}

fn file_path(dir: &Path, number: u64) -> PathBuf {
    dir.join(format!("{number:010}.journal"))
}

pub(crate) fn number_of(name: &str) -> Option<u64> {
    if name == location::GUARD {
        return None;
    }
    name.strip_suffix(".journal")?.parse().ok()
}

fn open_existing(disk: &Arc<dyn Disk>, dir: &Path) -> Result<Vec<JournalFile>, StorageError> {
    let mut files = Vec::new();
    for entry in disk.list(dir).context("list", dir)? {
        let Some(number) = number_of(&entry.name) else {
            continue;
        };
        let path = dir.join(&entry.name);
        let file = disk.open(&path, OpenMode::ReadWrite).context("open", &path)?;
        let length = file.length().context("get the length of", &path)?;
        files.push(JournalFile {
            entry_bytes: EntryBytes::anywhere(length),
            ..JournalFile::new(number, path, file, length)
        });
    }
    Ok(files)
}
