//! Receives the segments of a log. The files stay in a directory of their own, under a new log id, until they replace a
//! log or are deleted.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_protocol::ids::{EntryId, Offset};

use super::{Manifest, TransferFile, head};
use crate::disk::{DiskFile, OpenMode, remove_if_there};
use crate::disk_queue::DiskWork;
use crate::error::{Context, StorageError};
use crate::journal::record::{Checkpoint, LogId, Position, SegmentPosition};
use crate::journal::{LogState, ReplayedLog};
use crate::limits::SYNC_BYTES;
use crate::log::{LogHandle, Snapshot};
use crate::log_dir;
use crate::open_files::OpenFiles;
use crate::recovery;
use crate::segment::{Segment, file_name};
use crate::shared_log::{AllLogs, Progress};
use crate::snapshots;

/// The name of the partly received file of a log transfer. It is renamed once all of it is durable.
const PART: &str = "part";

/// A log that is being received.
///
/// The receiver requests the bytes that [`IncomingTransfer::next_missing`] names and passes them to
/// [`IncomingTransfer::receive`], until none are missing. Then [`crate::store::Store::install_received`] replaces the
/// current log with it, or [`IncomingTransfer::discard`] deletes it.
pub struct IncomingTransfer {
    pub(crate) id: LogId,
    pub(crate) name: String,
    manifest: Manifest,
    files: Arc<OpenFiles>,
    dir: PathBuf,
    /// The missing files, next one last, each with its number in the manifest.
    missing: Vec<(usize, TransferFile)>,
    /// The incomplete file, and how many bytes it has.
    part: Option<(Arc<dyn DiskFile>, u64)>,
    is_whole: bool,
}

impl IncomingTransfer {
    /// Starts a transfer. Reuses files that an earlier attempt has left, and equal files of the current log.
    pub(crate) fn begin(
        files: &Arc<OpenFiles>,
        logs: &Path,
        name: &str,
        id: LogId,
        manifest: Manifest,
        in_use: Option<&LogHandle>,
    ) -> Result<Self, StorageError> {
        let dir = log_dir::received_path(logs, name);
        match files.disk().create_dir(&dir) {
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            created => created.context("create", &dir)?,
        }
        let files = Arc::clone(files);
        let name = name.to_owned();
        let mut incoming = Self { id, name, manifest, files, dir, missing: Vec::new(), part: None, is_whole: false };
        incoming.remove_others()?;
        let mut missing = Vec::new();
        for (number, file) in incoming.manifest.files.iter().enumerate().rev() {
            // A file has its final name only after it was synced.
            if incoming.check(file).is_err() && !incoming.is_in_use(file, in_use)? {
                missing.push((number, *file));
            }
        }
        incoming.missing = missing;
        if incoming.missing.is_empty() {
            incoming.finish()?;
        }
        Ok(incoming)
    }

    /// Returns the next missing bytes: the file's number in the manifest, and the position. `None` if nothing is
    /// missing.
    pub fn next_missing(&self) -> Option<(usize, u64)> {
        let position = self.part.as_ref().map_or(0, |(_, position)| *position);
        self.missing.last().map(|(number, _)| (*number, position))
    }

    /// Adds the next missing bytes, as [`super::OutgoingTransfer::read`] returned them. After an error the file starts
    /// again from its beginning. The last bytes complete the log, which is then checked as a whole; if that fails, the
    /// transfer is unusable.
    pub fn receive(&mut self, bytes: &[u8]) -> Result<(), StorageError> {
        let Some((_, file)) = self.missing.last().copied() else {
            return Err(StorageError::corrupt(&self.dir, 0, "received bytes although none are missing"));
        };
        if !self.write(&file, bytes)? {
            return Ok(());
        }
        self.check(&file)?;
        self.missing.pop();
        if self.missing.is_empty() { self.finish() } else { Ok(()) }
    }

    /// The last entry of the log.
    pub fn last(&self) -> EntryId {
        self.manifest.snapshot.id
    }

    /// Deletes the received files.
    pub fn discard(self) -> Result<(), StorageError> {
        log_dir::remove_tree(self.files.disk().as_ref(), &self.dir)
    }

    /// The state to journal when the log is installed.
    pub(crate) fn state(&self) -> LogState {
        assert!(self.is_whole, "only a complete log can be installed");
        self.end()
    }

    fn end(&self) -> LogState {
        let end = match self.manifest.files.last() {
            Some(file) => SegmentPosition {
                segment: file.first_index,
                base_offset: file.base_offset,
                position: Position(file.bytes),
            },
            None => SegmentPosition::default(),
        };
        let Snapshot { id, next_offset, .. } = self.manifest.snapshot;
        LogState {
            checkpoint: Checkpoint { end, last: id, next_offset, truncations: 0 },
            last: id,
            ..LogState::default()
        }
    }

    fn path(&self, file: &TransferFile) -> PathBuf {
        self.dir.join(file_name(file.base_offset))
    }

    /// Writes bytes of a file. Returns whether the file is complete and has its final name.
    fn write(&mut self, file: &TransferFile, bytes: &[u8]) -> Result<bool, StorageError> {
        let disk = self.files.disk();
        let path = self.dir.join(PART);
        let (part, position) = match self.part.take() {
            Some(part) => part,
            None => {
                remove_if_there(disk.as_ref(), &path)?;
                (disk.open(&path, OpenMode::CreateNew).context("create", &path)?, 0)
            }
        };
        let end = position + bytes.len() as u64;
        if bytes.is_empty() || end > file.bytes {
            let reason = format!("received {} bytes, but {} are missing", bytes.len(), file.bytes - position);
            return Err(StorageError::corrupt(&path, position, reason));
        }
        self.files.queue.write(DiskWork::Replication, part.as_ref(), bytes, position).context("write", &path)?;
        let is_last = end == file.bytes;
        let mut needs_sync = is_last || position / SYNC_BYTES < end / SYNC_BYTES;
        if planted!(ReceivedNotSynced) {
            needs_sync = false;
        }
        if needs_sync {
            part.sync_data().context("sync", &path)?;
        }
        if is_last {
            disk.rename(&path, &self.path(file)).context("rename", &path)?;
        } else {
            self.part = Some((part, end));
        }
        Ok(is_last)
    }

    /// Deletes files of an earlier attempt that are no longer needed.
    fn remove_others(&self) -> Result<(), StorageError> {
        let disk = self.files.disk();
        let wanted: BTreeSet<String> = self.manifest.files.iter().map(|file| file_name(file.base_offset)).collect();
        let left = disk.list(&self.dir).context("list", &self.dir)?;
        left.iter().filter(|entry| !wanted.contains(&entry.name)).try_for_each(|entry| {
            let path = self.dir.join(&entry.name);
            disk.remove_file(&path).context("remove", &path)
        })
    }

    /// Hard-links a file of the transfer from the current log `in_use`, if that has an equal one, and returns whether
    /// it did. Transferred entries are committed, so no truncation can affect them.
    fn is_in_use(&self, file: &TransferFile, in_use: Option<&LogHandle>) -> Result<bool, StorageError> {
        let disk = self.files.disk();
        let path = self.path(file);
        remove_if_there(disk.as_ref(), &path)?;
        let Some(log) = in_use else { return Ok(false) };
        if self.is_written_on(file) {
            return Ok(false);
        }

        let is_synced = log.sealed_segment(file.base_offset).is_some_and(|same| same.base_offset == file.base_offset);
        // Nothing is written to an offline log, so its files can be used if their bytes are valid.
        let may_be_shared = is_synced || log.is_poisoned();
        if !may_be_shared || disk.link(&log.0.dir.join(file_name(file.base_offset)), &path).is_err() {
            return Ok(false);
        }
        let is_same = match self.check(file) {
            Ok(segment) if !is_synced => segment.rewrite(0, file.bytes).is_ok(),
            checked => checked.is_ok(),
        };
        if !is_same {
            remove_if_there(disk.as_ref(), &path)?;
        }
        Ok(is_same)
    }

    /// Whether this is the transfer's last file, which begins with the roll and receives the next appends.
    fn is_written_on(&self, file: &TransferFile) -> bool {
        file.first_index == self.manifest.snapshot.id.index
    }

    /// Checks every byte of a complete file and writes its index.
    fn check(&self, file: &TransferFile) -> Result<Segment, StorageError> {
        let segment = Segment::new(Arc::clone(&self.files), self.path(file), file.base_offset, file.first_index, None);
        let length = segment.file()?.length().context("get the length of", &segment.path)?;
        let mut heads = crc32fast::Hasher::new();
        segment.walk(segment.start(), length.min(file.bytes), 0, &mut |found, shown| {
            segment.content.write().add_frame(found.position, found.total, found.id, &found.frame);
            heads.update(head(shown));
            Ok(true)
        })?;
        if length != file.bytes || heads.finalize() != file.checksum {
            return Err(StorageError::corrupt(&segment.path, 0, "not the same as the file that was sent"));
        }
        segment.content.write().is_sealed = !self.is_written_on(file);
        segment.mark_synced(length);
        segment.after_sync();
        Ok(segment)
    }

    /// Makes the name of the received directory durable, before a journal record refers to it.
    fn sync_dir_name(&self) -> Result<(), StorageError> {
        if planted!(ReceivedNameNotSynced) {
            return Ok(());
        }
        let logs = self.dir.parent().unwrap_or(&self.dir);
        self.files.disk().sync_dir(logs).context("sync the directory", logs)
    }

    /// Completes the log with its snapshot and id, then opens it as a start would.
    fn finish(&mut self) -> Result<(), StorageError> {
        let disk = self.files.disk().as_ref();
        let snapshot = &self.manifest.snapshot;
        snapshots::save(disk, &self.dir, snapshot, usize::MAX)?;
        Progress { clean: Offset(0), rewritten: self.manifest.compacted_below }.write(disk, &self.dir)?;
        log_dir::write_id(disk, &self.dir, self.id)?;
        self.sync_dir_name()?;
        let replayed = ReplayedLog { state: self.end(), ..ReplayedLog::default() };
        let found =
            recovery::recover(&self.files, &self.dir, self.id, &self.name, &replayed, false, &AllLogs::apart())?;
        if let Some(damage) = found.damage {
            return Err(StorageError::corrupt(&damage.path, damage.position, damage.reason));
        }
        let last = found.log.last();
        let next_offset = found.log.next_offset();
        if (last, next_offset) != (snapshot.id, snapshot.next_offset) {
            let reason =
                format!("the log ends with {last:?} at {next_offset:?}, but its snapshot with {:?}", snapshot.id);
            return Err(StorageError::corrupt(&self.dir, 0, reason));
        }
        self.is_whole = true;
        Ok(())
    }
}
