//! Creates, replaces and deletes the directory of a log.
//!
//! Each of these changes several files, and recovery would take a half-finished directory for a damaged log. So a
//! directory is filled and synced under a temporary name (`.new`, `.received`) and then renamed, and it is renamed
//! (`.gone`) before it is emptied. Recovery cleans up the temporary names. Where overlayfs rejects the rename, a log
//! that the journal has dropped is deleted in place, with its id last.
//!
//! Invariant: a crash never leaves a live log's directory half created, half deleted, or with the files of two logs.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::atomic_file;
use crate::disk::{DirEntry, Disk, DiskFile};
use crate::error::{Context, StorageError};
use crate::journal::record::LogId;
use crate::parallel::map_in_parallel;
use crate::snapshots::{self, Snapshot};

/// The file that holds the log's id.
pub const META: &str = "log.meta";
const NEW: &str = ".new";
const DELETED: &str = ".gone";
const RECEIVED: &str = ".received";
const SENT: &str = ".shipment";

/// Reads the id of the log in a directory.
pub(crate) fn id(disk: &dyn Disk, dir: &Path) -> Result<LogId, StorageError> {
    let corrupt = |reason: &str| StorageError::corrupt(&dir.join(META), 0, reason);
    let bytes = atomic_file::read(disk, dir, META)?
        .ok_or_else(|| corrupt("the file is missing: restore it, or see `highwater partition recover --dry-run`"))?;
    let number = <[u8; 8]>::try_from(&bytes[..]).map_err(|_| corrupt("not a log id"))?;
    Ok(LogId(u64::from_be_bytes(number)))
}

/// Writes the id of the log in a directory.
pub(crate) fn write_id(disk: &dyn Disk, dir: &Path, id: LogId) -> Result<(), StorageError> {
    atomic_file::write(disk, dir, META, &id.0.to_be_bytes())
}

/// Whether a directory belongs to a log that was being created, deleted, sent or received.
pub(crate) fn is_leftover(name: &str, is_log: fn(&str) -> bool) -> bool {
    let is_of_a_log = name.split('.').next().is_some_and(is_log);
    is_of_a_log && [NEW, DELETED, RECEIVED, SENT].iter().any(|kind| name.ends_with(kind))
}

/// The directory of a log while it is being received.
pub(crate) fn received_path(logs: &Path, name: &str) -> PathBuf {
    logs.join(format!("{name}{RECEIVED}"))
}

/// The directory with links to the files of a log that is being sent.
pub(crate) fn sent_path(logs: &Path, name: &str, number: u64) -> PathBuf {
    logs.join(format!("{name}.{number}{SENT}"))
}

/// Deletes leftover log directories. Installs a log received from another node if `counts` says that the journal lists
/// it.
pub(crate) fn clean_up(
    disk: &dyn Disk,
    logs: &Path,
    is_log: fn(&str) -> bool,
    counts: impl Fn(LogId) -> bool,
) -> Result<(), StorageError> {
    let mut taken = Vec::new();
    let mut left = disk.list(logs).context("list", logs)?;
    left.retain(|entry| entry.is_dir && is_leftover(&entry.name, is_log));
    for entry in left {
        let dir = logs.join(&entry.name);
        match entry.name.strip_suffix(RECEIVED) {
            Some(name) if id(disk, &dir).is_ok_and(&counts) => taken.push(name.to_owned()),
            _ => remove_tree(disk, &dir)?,
        }
    }
    taken.iter().try_for_each(|name| rename_received(disk, logs, name))
}

/// Creates a log's directory with its first snapshot. Durable on return.
pub(crate) fn create(
    disk: &dyn Disk,
    logs: &Path,
    name: &str,
    id: LogId,
    first: &Snapshot,
) -> Result<(), StorageError> {
    let (temporary, files) = write_temporary(disk, logs, name, id, first)?;
    sync_temporary(disk, &temporary, &files)?;
    disk.rename(&temporary, &logs.join(name)).context("rename", &temporary)?;
    sync_new_logs(disk, logs)
        .inspect_err(|_| free_name(disk, logs, name, &temporary))
        .context("sync the directory", logs)
}

/// Renames a log's directory back to its temporary name after a failed creation, so that a retry can use the name. If
/// this fails too, the retry reports it.
fn free_name(disk: &dyn Disk, logs: &Path, name: &str, temporary: &Path) {
    drop(disk.rename(&logs.join(name), temporary));
}

/// Makes the files of a new directory and their names durable, before the directory gets its real name.
fn sync_temporary(disk: &dyn Disk, temporary: &Path, files: &[Arc<dyn DiskFile>]) -> Result<(), StorageError> {
    for file in files {
        if planted!(RenamedBeforeSync) {
            break;
        }
        file.sync_data().context("sync the files in", temporary)?;
    }
    if planted!(RenameNotSynced) {
        return Ok(());
    }
    disk.sync_dir(temporary).context("sync the directory", temporary)
}

/// Makes the names of new logs durable.
fn sync_new_logs(disk: &dyn Disk, logs: &Path) -> io::Result<()> {
    if planted!(LogNameNotSynced) {
        return Ok(());
    }
    disk.sync_dir(logs)
}

/// The directory of a log that is to be created.
pub(crate) struct NewLogDir<'a> {
    pub(crate) name: &'a str,
    pub(crate) id: LogId,
    pub(crate) first: &'a Snapshot,
}

/// Creates directories as [`create`] does, many of them with one sync of the file system.
pub(crate) fn create_all(disk: &dyn Disk, logs: &Path, new: &[NewLogDir<'_>]) -> Vec<Result<(), StorageError>> {
    if new.len() >= disk.min_files_for_bulk_sync()
        && let Ok(written) = write_all_temporary(disk, logs, new)
    {
        return rename_all(disk, logs, new, &written);
    }
    map_in_parallel(disk.parallel_syncs(), new, |log| create(disk, logs, log.name, log.id, log.first))
}

/// Gives directories their real names, and makes all of them durable with one sync.
fn rename_all(
    disk: &dyn Disk,
    logs: &Path,
    new: &[NewLogDir<'_>],
    written: &[PathBuf],
) -> Vec<Result<(), StorageError>> {
    let mut results = Vec::new();
    for (temporary, log) in written.iter().zip(new) {
        results.push(disk.rename(temporary, &logs.join(log.name)).context("rename", temporary));
    }

    if let Err(error) = sync_new_logs(disk, logs) {
        for (number, result) in results.iter_mut().enumerate().filter(|(_, result)| result.is_ok()) {
            free_name(disk, logs, new[number].name, &written[number]);
            let copy = io::Error::new(error.kind(), error.to_string());
            *result = Err(copy).context("sync the directory", logs);
        }
    }
    results
}

/// Creates directories under temporary names and makes them durable.
fn write_all_temporary(disk: &dyn Disk, logs: &Path, new: &[NewLogDir<'_>]) -> Result<Vec<PathBuf>, StorageError> {
    let write = |log: &NewLogDir<'_>| write_temporary(disk, logs, log.name, log.id, log.first);
    let Some((first, others)) = new.split_first() else { return Ok(Vec::new()) };

    // This file is open before any other is written, so its sync reports every failed write-back.
    let (temporary, [witness, _]) = write(first)?;
    // Close all other files at once.
    let others = map_in_parallel(disk.parallel_syncs(), others, |log| write(log).map(|(temporary, _)| temporary));
    let mut all = vec![temporary];
    for other in others {
        all.push(other?);
    }

    if planted!(RenamedBeforeSync) {
        return Ok(all);
    }
    witness.sync_file_system().context("sync the file system of", logs)?;
    Ok(all)
}

/// Creates a log's directory under a temporary name. Nothing is durable yet.
fn write_temporary(
    disk: &dyn Disk,
    logs: &Path,
    name: &str,
    id: LogId,
    first: &Snapshot,
) -> Result<(PathBuf, [Arc<dyn DiskFile>; 2]), StorageError> {
    let temporary = logs.join(format!("{name}{NEW}"));
    match disk.create_dir(&temporary) {
        Ok(()) => {}
        Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {
            // Left over from a failed attempt.
            remove_tree(disk, &temporary)?;
            disk.create_dir(&temporary).context("create", &temporary)?;
        }
        Err(error) => return Err(error).context("create", &temporary),
    }

    let meta = atomic_file::create(disk, &temporary.join(META), &id.0.to_be_bytes())?;
    let snapshot_path = temporary.join(snapshots::file_name(first.id.index));
    let snapshot = atomic_file::create(disk, &snapshot_path, &first.encode())?;
    Ok((temporary, [meta, snapshot]))
}

/// Deletes a log's directory. Renames it first, so that it never looks like a log with missing files.
pub(crate) fn delete(disk: &dyn Disk, logs: &Path, name: &str) -> Result<(), StorageError> {
    if planted!(RemovedInPlace) {
        return remove_tree(disk, &logs.join(name));
    }
    match rename_for_deletion(disk, logs, name)? {
        Some(temporary) => remove_tree(disk, &temporary),
        None => Ok(()),
    }
}

/// Renames a received log to its final name. The old log is durably renamed before, so no directory ever holds files of
/// both.
pub(crate) fn rename_received(disk: &dyn Disk, logs: &Path, name: &str) -> Result<(), StorageError> {
    let before = rename_for_deletion(disk, logs, name)?;
    let received = received_path(logs, name);
    let dir = logs.join(name);
    disk.rename(&received, &dir).context("rename", &received)?;
    disk.sync_dir(logs).context("sync the directory", logs)?;
    before.map_or(Ok(()), |before| remove_tree(disk, &before))
}

/// Renames a log's directory to its temporary name and returns the new path; `None` if nothing is left of it.
fn rename_for_deletion(disk: &dyn Disk, logs: &Path, name: &str) -> Result<Option<PathBuf>, StorageError> {
    let dir = logs.join(name);
    let temporary = logs.join(format!("{name}{DELETED}"));
    match disk.rename(&dir, &temporary) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        // Overlayfs does not rename the directories of a lower layer.
        Err(error) if error.kind() == std::io::ErrorKind::CrossesDevices => {
            remove_in_place(disk, logs, &dir)?;
            return Ok(None);
        }
        // Left over from a failed deletion.
        Err(error) if error.kind() == std::io::ErrorKind::DirectoryNotEmpty => {
            remove_tree(disk, &temporary)?;
            disk.rename(&dir, &temporary).context("rename", &dir)?;
        }
        renamed => renamed.context("rename", &dir)?,
    }
    if planted!(AsideNotSynced) {
        return Ok(Some(temporary));
    }
    disk.sync_dir(logs).context("sync the directory", logs)?;
    Ok(Some(temporary))
}

/// Deletes the directory of a log that the journal has dropped. Its id goes last, because a start that finds it deletes the rest.
fn remove_in_place(disk: &dyn Disk, logs: &Path, dir: &Path) -> Result<(), StorageError> {
    for entry in disk.list(dir).context("list", dir)? {
        if entry.name != META {
            remove_entry(disk, dir, &entry)?;
        }
    }
    disk.sync_dir(dir).context("sync the directory", dir)?;

    remove_tree(disk, dir)?;
    disk.sync_dir(logs).context("sync the directory", logs)
}

/// Deletes a directory with everything in it, including directories that users have put there.
pub(crate) fn remove_tree(disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
    for entry in disk.list(dir).context("list", dir)? {
        remove_entry(disk, dir, &entry)?;
    }
    disk.remove_dir(dir).context("remove", dir)
}

fn remove_entry(disk: &dyn Disk, dir: &Path, entry: &DirEntry) -> Result<(), StorageError> {
    let path = dir.join(&entry.name);
    if entry.is_dir { remove_tree(disk, &path) } else { disk.remove_file(&path).context("remove", &path) }
}
