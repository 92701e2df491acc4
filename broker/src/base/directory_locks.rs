//! Keeps other processes away from a data directory and from its journal.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use highwater_storage::disk::Disk;
use highwater_storage::disk::os::{DirectoryLock, OsDisk};
use highwater_storage::journal::place::Place;

/// Locks a data directory, the directory that holds its journal, and the one that `log.journal.dir` names.
pub(crate) fn lock_directories(root: &Path, journal_dir: Option<&Path>) -> io::Result<Vec<DirectoryLock>> {
    let mut locks = vec![DirectoryLock::take(root)?];
    let place = Place::find(&OsDisk, root, journal_dir).map_err(io::Error::other)?;
    let configured = journal_dir.and_then(|dir| place.outside(&OsDisk, dir));
    configured.iter().try_for_each(|dir| check_journal_dir(root, dir))?;

    for dir in place.other_dir().into_iter().chain(configured.as_deref()).collect::<BTreeSet<_>>() {
        locks.push(DirectoryLock::take_as(dir, "journal directory")?);
    }
    Ok(locks)
}

/// A start would move the journal to a mistyped path without a word.
fn check_journal_dir(root: &Path, dir: &Path) -> io::Result<()> {
    let mistake = if dir.starts_with(OsDisk.real_path(root).join("logs")) {
        "is among the logs: name a directory on another disk"
    } else if !dir.exists() {
        "does not exist: mount its disk, or create the directory"
    } else {
        return Ok(());
    };
    Err(io::Error::other(format!("log.journal.dir {} {mistake}", dir.display())))
}
