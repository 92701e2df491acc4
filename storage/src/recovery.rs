//! Recovers one log after a stop or crash.
//!
//! The segment files may lack flushed entries, and may end with torn bytes or with entries that a truncation has
//! replaced. Recovery applies the journal's changes to the files, and then reads the rest of the segments.
//!
//! If the files did not yet hold everything that replay writes, then whatever follows belongs to another history and is
//! truncated. Otherwise entries after the journal's last one are kept as long as they are contiguous and pass their
//! CRC. Everything kept above the checkpoint is written again and synced, because the page cache may show bytes that a
//! failed sync never stored. Damage below the durable watermark is reported, and the files stay unchanged.
//!
//! Invariant: everything that recovery keeps is durable before Raft sees it (safety rule 7).
//!
//! All that this module reads comes from the disk. So a contradiction is damage, and never a failed assertion.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_protocol::ids::{EntryId, Index, Offset};

use crate::cursor::Cursor;
use crate::damage::Damage;
use crate::disk::{Disk, DiskFile, OpenMode, remove_if_there};
use crate::entry::{Frame, INTERNAL_HEADER, parse_header};
use crate::error::{Context, StorageError};
use crate::journal::record::{Change, LogId, Run, SegmentPosition};
use crate::journal::{LogState, PendingChanges, ReplayedLog};
use crate::log::Log;
use crate::open_files::OpenFiles;
use crate::segment::{Segment, base_offset_of, file_name, index_path};
use crate::shared_log::{AllLogs, State};
use crate::snapshots;

/// A log that was opened.
pub(crate) struct RecoveredLog {
    pub(crate) log: Log,
    /// The state that the journal must record for the log once the log is durable.
    pub(crate) state: LogState,
    pub(crate) damage: Option<Damage>,
    /// The position of the log's checkpoint in the journal: everything below it was durable before recovery.
    checkpoint: SegmentPosition,
}

/// Recovers the log in a directory. Everything kept is durable on return.
pub(crate) fn recover(
    open_files: &Arc<OpenFiles>,
    dir: &Path,
    id: LogId,
    name: &str,
    replayed: &ReplayedLog,
    all_damaged: bool,
    all_logs: &AllLogs,
) -> Result<RecoveredLog, StorageError> {
    let recovered = recover_unsynced(open_files, dir, id, name, replayed, all_damaged, all_logs)?;
    recovered.make_durable()?;
    Ok(recovered)
}

/// Recovers the log in a directory, but does not make it durable. The caller has to do that before using it.
pub(crate) fn recover_unsynced(
    open_files: &Arc<OpenFiles>,
    dir: &Path,
    id: LogId,
    name: &str,
    replayed: &ReplayedLog,
    all_damaged: bool,
    all_logs: &AllLogs,
) -> Result<RecoveredLog, StorageError> {
    let files = LogFiles { open_files, all_logs, disk: open_files.disk(), dir };

    // Replay comes first: above the checkpoint, the files may lack acknowledged entries, or hold those of another
    // history (safety rule 1).
    files.replay(&replayed.changes)?;
    let names = files.segments()?;
    let (state, corruption) = files.read(&names, replayed)?;

    // Damage is ruled out before anything is removed. A replica that lost durable entries and took them for a torn
    // tail would go on voting without them (safety rule 12).
    let last_durable = replayed.durable_watermark();
    let mut damage = find_damage(dir, replayed, all_damaged, last_durable, &state, corruption.as_ref());
    if planted!(DamageCut) {
        damage = None;
    }

    let LogState { hard_state, unsynced_since, .. } = replayed.state;
    let mut log_state = LogState { hard_state, unsynced_since, ..LogState::default() };
    if damage.is_none() {
        if corruption.is_some() {
            files.truncate_after(&state)?;
        }
        files.remove_merged(&names, &state)?;
        log_state.checkpoint = state.checkpoint();
        log_state.last = state.last;
        log_state.truncations = state.truncations;
    } else {
        // The new journal keeps the old watermark, so that the next start finds the damage again.
        files.sync_damaged()?;
        log_state.checkpoint = replayed.state.checkpoint;
        log_state.truncations = replayed.state.checkpoint.truncations;
        log_state.last = last_durable;
        log_state.is_damaged = true;
    }

    let log = Log::new(open_files, id, dir, name, all_logs, state);
    log.shared.checkpointed_index.store(log_state.checkpoint.last.index.0, Ordering::Release);
    if let Some(damage) = &damage {
        // No more writes: a repair begins from what is left.
        log.poison(damage);
    }
    Ok(RecoveredLog { log, state: log_state, damage, checkpoint: replayed.state.checkpoint.end })
}

impl RecoveredLog {
    /// Rewrites everything kept above the checkpoint, and syncs it with all names. Does nothing to a damaged log.
    pub(crate) fn make_durable(&self) -> Result<(), StorageError> {
        if self.damage.is_some() {
            return Ok(());
        }

        // Raft takes its whole log for durable. A sync alone would skip pages that an earlier sync failed to write,
        // so the write comes first (safety rule 7).
        self.rewrite_tail()?;

        // Sync even if nothing was kept: a truncation may be in the page cache only, and must not come undone.
        let segments = self.log.shared.state.read().segments.starting_at(self.checkpoint.base_offset).to_vec();
        for segment in segments.iter().filter(|segment| segment.base_offset >= self.checkpoint.base_offset) {
            if planted!(TailNotSynced) {
                break;
            }
            segment.load().sync_file()?;
        }
        self.log.shared.sync_names()?;

        self.mark_durable();
        Ok(())
    }

    /// Rewrites everything kept above the checkpoint, because the page cache may show bytes that a failed sync never
    /// stored.
    pub(crate) fn rewrite_tail(&self) -> Result<(), StorageError> {
        if self.damage.is_some() {
            return Ok(());
        }
        // An index counts only for bytes below the checkpoint, so a settled segment has none above it.
        for segment in self.log.shared.state.read().segments.unsettled() {
            let end = segment.content.read().end;
            // Bytes below the checkpoint are left alone: the journal has no copy to repair a torn write of them.
            let mut from = match segment.base_offset.cmp(&self.checkpoint.base_offset) {
                std::cmp::Ordering::Less => continue,
                std::cmp::Ordering::Equal => self.checkpoint.position.0.min(end),
                std::cmp::Ordering::Greater => 0,
            };
            if planted!(AllWrittenAnew) {
                from = 0;
            }
            segment.rewrite(from, end)?;
        }
        Ok(())
    }

    /// Marks the recovered log as durable, including the names of its files.
    pub(crate) fn mark_durable(&self) {
        if self.damage.is_none() {
            let segments = &mut self.log.shared.state.write().segments;
            for segment in segments.unsettled() {
                let end = segment.content.read().end;
                segment.mark_synced(end);
            }
            segments.unsettled().iter().for_each(|segment| segment.after_sync());
            segments.settle();
        }
    }
}

/// Checks whether durable entries are missing or were replaced by others.
fn find_damage(
    dir: &Path,
    replayed: &ReplayedLog,
    all_damaged: bool,
    last_durable: EntryId,
    state: &State,
    corruption: Option<&Corruption>,
) -> Option<Damage> {
    let last_good = state.last;
    let is_inside = state.segments.all().first().is_some_and(|first| first.first_index <= last_durable.index);
    let reason = if last_durable.index > last_good.index {
        "durable entries are missing"
    } else if is_inside && state.terms.at_index(last_durable.index) != Some(last_durable.term) {
        "the last durable entry has another term"
    } else if replayed.state.is_damaged {
        "the journal lost a record of this log, or the log was already damaged"
    } else if all_damaged {
        "the journal lost records of unknown logs"
    } else {
        return None;
    };

    let (path, position, reason) = match corruption {
        Some(first) => (first.path.clone(), first.position, format!("{reason}: {}", first.reason)),
        None => (dir.to_owned(), 0, reason.to_owned()),
    };
    Some(Damage { path, position, reason, last_durable, last_good })
}

/// Whether a segment continues the log that has been read up to `reached`: it begins at the next index, and not in an
/// earlier term.
fn continues_log(segment: &Segment, reached: Option<Cursor>) -> bool {
    let Some(reached) = reached else { return true };
    let first_term = segment.content.read().terms.terms().first().copied();
    segment.first_index == reached.index && first_term.is_some_and(|first| first.epoch >= reached.term)
}

/// The first invalid position that recovery found in a log.
#[derive(Clone)]
struct Corruption {
    path: PathBuf,
    position: u64,
    reason: String,
}

/// The segment file that replay has last compared with the journal.
struct OpenSegment {
    base_offset: Offset,
    path: PathBuf,
    file: Arc<dyn DiskFile>,
}

struct LogFiles<'a> {
    open_files: &'a Arc<OpenFiles>,
    all_logs: &'a AllLogs,
    disk: &'a Arc<dyn Disk>,
    dir: &'a Path,
}

impl LogFiles<'_> {
    fn path(&self, base_offset: Offset) -> PathBuf {
        self.dir.join(file_name(base_offset))
    }

    fn corruption(&self, base_offset: Offset, position: u64, reason: impl Into<String>) -> Corruption {
        Corruption { path: self.path(base_offset), position, reason: reason.into() }
    }

    fn segments(&self) -> Result<Vec<Offset>, StorageError> {
        let parse = |name: &str| base_offset_of(name).map(|base_offset| base_offset.0.cast_unsigned());
        let numbers = self.disk.list_numbers(self.dir, parse).context("list", self.dir)?;
        Ok(numbers.into_iter().map(|number| Offset(number.cast_signed())).collect())
    }

    /// Applies the changes that the journal holds after the checkpoint. Where the files hold other bytes, or end early,
    /// everything that follows belongs to another history. It is truncated before anything is written, so that an
    /// interrupted replay finds the same difference again.
    fn replay(&self, changes: &PendingChanges) -> Result<(), StorageError> {
        let mut is_truncated = false;
        let mut written = BTreeMap::new();
        let mut open_segment = None;
        changes.visit(&mut |change| {
            match change {
                Change::Append(run) => {
                    let expected = run.bytes.concat();
                    if self.read_run(&run, expected.len(), &mut open_segment)? == expected {
                        return Ok(());
                    }

                    if planted!(ReplayWritesFirst) {
                        self.write_run(&run, &expected)?;
                    }
                    if planted!(ReplayKeepsTail) {
                        is_truncated = true;
                    }

                    // Truncate, sync, and only then write (safety rule 1). Once is enough: after that, the files hold
                    // nothing behind what replay has written.
                    if !is_truncated {
                        self.truncate(run.start)?;
                        is_truncated = true;
                        open_segment = None;
                    }
                    let file = self.write_run(&run, &expected)?;
                    written.insert(run.start.base_offset, file);
                }
                Change::Truncate(end) => {
                    self.truncate(end.end)?;
                    is_truncated = true;
                    // The truncation may have deleted that file.
                    open_segment = None;
                }
                _ => {}
            }
            Ok(())
        })?;

        // Sync even below the checkpoint: those bytes are not rewritten later.
        for (base_offset, file) in &written {
            file.sync_data().context("sync", &self.path(*base_offset))?;
        }
        Ok(())
    }

    /// Reads what the files hold at the position of a run. `open` keeps the segment for the next run.
    fn read_run(&self, run: &Run, length: usize, open: &mut Option<OpenSegment>) -> Result<Vec<u8>, StorageError> {
        let base_offset = run.start.base_offset;
        let OpenSegment { path, file, .. } = match open.take().filter(|segment| segment.base_offset == base_offset) {
            Some(same) => open.insert(same),
            None => {
                let path = self.path(base_offset);
                match self.disk.open(&path, OpenMode::Read) {
                    Ok(file) => open.insert(OpenSegment { base_offset, path, file }),
                    Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
                    Err(error) => return Err(error).context("open", &path),
                }
            }
        };

        let mut actual = vec![0; length];
        let read = file.read_at(&mut actual, run.start.position.0).context("read", path)?;
        actual.truncate(read);
        Ok(actual)
    }

    /// Writes a run to its segment, which is created if it is missing. Returns the file, which is not synced yet.
    fn write_run(&self, run: &Run, expected: &[u8]) -> Result<Arc<dyn DiskFile>, StorageError> {
        let path = self.path(run.start.base_offset);
        let file = match self.disk.open(&path, OpenMode::ReadWrite) {
            Ok(file) => file,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                self.disk.open(&path, OpenMode::CreateNew).context("create", &path)?
            }
            Err(error) => return Err(error).context("open", &path),
        };
        file.write_at(&[expected], run.start.position.0).context("write", &path)?;
        Ok(file)
    }

    /// Deletes the files of a segment. The index goes first, so that it never outlives the bytes that it describes.
    fn remove(&self, base_offset: Offset) -> Result<(), StorageError> {
        let path = self.path(base_offset);
        remove_if_there(self.disk.as_ref(), &index_path(&path))?;
        remove_if_there(self.disk.as_ref(), &path)
    }

    /// Durably removes everything after a position, newest segment first, so that it cannot reappear after the next
    /// writes (safety rule 1).
    fn truncate(&self, position: SegmentPosition) -> Result<(), StorageError> {
        for base_offset in self.segments()?.into_iter().rev().take_while(|base| *base > position.base_offset) {
            if planted!(ReplayKeepsSegments) {
                break;
            }
            self.remove(base_offset)?;
        }

        // The index describes bytes that are about to change.
        let path = self.path(position.base_offset);
        remove_if_there(self.disk.as_ref(), &index_path(&path))?;
        if position.position.0 == 0 {
            remove_if_there(self.disk.as_ref(), &path)?;
            return self.sync_names();
        }

        // The deletions are durable before the file shrinks. Otherwise a power loss could bring back the index or a
        // later segment beside the shorter file.
        self.sync_names()?;
        match self.disk.open(&path, OpenMode::ReadWrite) {
            Ok(file) => {
                if file.length().context("get the length of", &path)? > position.position.0 {
                    file.set_len(position.position.0).context("truncate", &path)?;
                }
                if planted!(TailNotSynced) {
                    return Ok(());
                }
                file.sync_data().context("sync", &path)
            }
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error).context("open", &path),
        }
    }

    fn sync_names(&self) -> Result<(), StorageError> {
        self.disk.sync_dir(self.dir).context("sync the directory", self.dir)
    }

    /// Reads all segments up to the first invalid byte.
    fn read(&self, segments: &[Offset], replayed: &ReplayedLog) -> Result<(State, Option<Corruption>), StorageError> {
        let mut state = State::empty(self.open_files, self.all_logs, self.dir);
        state.truncations = replayed.state.truncations;
        let mut reached: Option<Cursor> = None;
        let mut corruption = None;
        let snapshot = snapshots::newest(self.disk.as_ref(), self.dir)?.unwrap_or(Index(u64::MAX - 1));
        let checkpoint = replayed.state.checkpoint.end;

        for base_offset in segments.iter().copied() {
            if let Some(reached) = reached {
                // A crash during compaction leaves segments behind that the previous one already contains.
                let is_merged = base_offset < reached.offset && base_offset < checkpoint.base_offset;
                if is_merged {
                    continue;
                }
                if reached.offset != base_offset {
                    corruption =
                        Some(self.corruption(base_offset, 0, "the segment does not continue the previous one"));
                    break;
                }
            }

            // The machine is rebuilt from the newest snapshot, and needs every entry after it.
            let (segment, invalid) = self.open(base_offset, &replayed.state, reached)?;
            let mut lacks_first_entries = reached.is_none() && segment.first_index > snapshot.next();
            if planted!(HoleNotSeen) {
                lacks_first_entries = false;
            }
            if lacks_first_entries {
                let reason = "entries between the newest snapshot and this segment are missing";
                corruption = Some(self.corruption(base_offset, 0, reason));
                break;
            }

            let end = {
                let content = segment.content.read();
                state.terms.join(&content.terms);
                content.next_cursor()
            };
            if end.position == 0 {
                corruption = invalid.or_else(|| Some(self.corruption(base_offset, 0, "the segment is empty")));
                break;
            }

            // A segment is sealed only now that its successor has a valid entry. Otherwise it is the active one.
            if let Some(previous) = state.segments.active() {
                previous.content.write().is_sealed = true;
                // With its index it can be unloaded, so that the start never holds all segments at once.
                if previous.base_offset < checkpoint.base_offset && previous.needs_sync() {
                    previous.index_checkpointed();
                    previous.close();
                }
            }

            state.last = EntryId { index: Index(end.index.0 - 1), term: end.term };
            state.next_offset = end.offset;
            state.segments.push(Arc::new(segment));
            state.segments.settle();
            reached = Some(Cursor { position: 0, ..end });

            if invalid.is_some() {
                corruption = invalid;
                break;
            }
        }

        match state.segments.active() {
            Some(active) => active.reopen()?,
            None => {
                if let Some(first) = snapshots::load(self.disk, self.dir, Index(u64::MAX))? {
                    state.last = first.id;
                    state.next_offset = first.next_offset;
                }
            }
        }
        Ok((state, corruption))
    }

    /// Reads one segment: from its index as far as possible, then only headers below the checkpoint, and complete
    /// frames above it.
    fn open(
        &self,
        base_offset: Offset,
        state: &LogState,
        reached: Option<Cursor>,
    ) -> Result<(Segment, Option<Corruption>), StorageError> {
        let path = self.path(base_offset);
        let file = self.disk.open(&path, OpenMode::ReadWrite).context("open", &path)?;
        let length = file.length().context("get the length of", &path)?;

        // Bytes below the checkpoint were synced, and cannot be torn (safety rule 4).
        let checkpoint = state.checkpoint.end;
        let known_good = match base_offset.cmp(&checkpoint.base_offset) {
            std::cmp::Ordering::Less => u64::MAX,
            std::cmp::Ordering::Equal => checkpoint.position.0,
            std::cmp::Ordering::Greater => 0,
        };

        let indexed = Segment::from_index(Arc::clone(self.open_files), &path, base_offset, known_good.min(length));
        let segment = match indexed.filter(|segment| continues_log(segment, reached)) {
            Some(segment) if segment.content.read().end == length => return Ok((segment, None)),
            Some(segment) => {
                segment.reopen()?;
                segment
            }
            None => {
                // Delete the unusable index: once a checkpoint covers these bytes, the next start would trust it.
                remove_if_there(self.disk.as_ref(), &index_path(&path))?;
                let first_index = match reached {
                    Some(reached) => reached.index,
                    None => self.first_index(&path, &file)?,
                };
                Segment::new(Arc::clone(self.open_files), path, base_offset, first_index, Some(file))
            }
        };

        let mut corruption = self.walk(&segment, reached, length, known_good)?;
        let is_short = known_good != u64::MAX && segment.content.read().end < known_good;
        if corruption.is_none() && is_short {
            corruption = Some(self.corruption(base_offset, length, "the file is shorter than when it was last synced"));
        }
        Ok((segment, corruption))
    }

    /// Reads the remaining frames of a segment.
    fn walk(
        &self,
        segment: &Segment,
        reached: Option<Cursor>,
        length: u64,
        known_good: u64,
    ) -> Result<Option<Corruption>, StorageError> {
        let start = {
            let content = segment.content.read();
            if content.end > 0 { content.next_cursor() } else { reached.unwrap_or(segment.start()) }
        };

        // Above the checkpoint, a power loss may have kept a frame's header without its body. Only the CRC shows that.
        let mut checked_from = known_good;
        if planted!(TailNotChecked) {
            checked_from = u64::MAX;
        }

        let walked = segment.walk(start, length, checked_from, &mut |found, _| {
            segment.content.write().add_frame(found.position, found.total, found.id, &found.frame);
            // Without index files, as after an upgrade, the rows of all logs may not fit into the memory.
            if found.end() == known_good && self.all_logs.segments.rows.is_exceeded() {
                segment.index_checkpointed();
            }
            if found.position >= known_good {
                segment.trust(found.position, found.end());
            }
            Ok(true)
        });
        match walked {
            Ok(()) => Ok(None),
            Err(StorageError::Corrupt { path, position, reason }) => Ok(Some(Corruption { path, position, reason })),
            Err(error) => Err(error),
        }
    }

    /// Reads the index of a segment's first entry, which is an internal one.
    fn first_index(&self, path: &Path, file: &Arc<dyn DiskFile>) -> Result<Index, StorageError> {
        let mut bytes = vec![0; INTERNAL_HEADER];
        let read = file.read_at(&mut bytes, 0).context("read", path)?;
        bytes.truncate(read);
        // If this is unreadable, reading the frame below reports it.
        Ok(match parse_header(&bytes) {
            Ok(Frame::Internal { id, .. }) => id.index,
            _ => Index(1),
        })
    }

    /// Removes everything after the last valid entry.
    fn truncate_after(&self, state: &State) -> Result<(), StorageError> {
        match state.segments.active() {
            Some(active) => {
                active.forget_index_file()?;
                self.truncate(active.position_at(active.content.read().end))
            }
            None => {
                self.segments()?.into_iter().rev().try_for_each(|base_offset| self.remove(base_offset))?;
                self.sync_names()
            }
        }
    }

    /// Deletes segments that compaction has merged into the one before them. Once that one is trimmed, they would look
    /// like part of the log.
    fn remove_merged(&self, segments: &[Offset], state: &State) -> Result<(), StorageError> {
        if planted!(MergedStay) {
            return Ok(());
        }
        for base_offset in segments.iter().copied() {
            let is_part =
                state.segments.all().binary_search_by_key(&base_offset, |segment| segment.base_offset).is_ok();
            if !is_part {
                self.remove(base_offset)?;
            }
        }
        Ok(())
    }

    /// Syncs a damaged log without changing it. What replay has written must outlive the old journal (safety rule 6).
    fn sync_damaged(&self) -> Result<(), StorageError> {
        for base_offset in self.segments()? {
            let path = self.path(base_offset);
            self.disk.open(&path, OpenMode::ReadWrite).and_then(|file| file.sync_data()).context("sync", &path)?;
        }
        self.sync_names()
    }
}
