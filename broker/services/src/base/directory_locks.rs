//! Keeps other processes and other accounts away from a data directory and from its journal.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use highwater_node::IDENTITY_FILE;
use highwater_storage::disk::Disk;
use highwater_storage::disk::os::{DirectoryLock, OsDisk, is_in_memory};
use highwater_storage::journal::location::JournalLocation;

use super::permissions::{make_private, warn_of_open_directory};

/// Locks a data directory, the directory that holds its journal, and the one that `log.journal.dir` names. Removes the
/// permissions of others from the data directory and from the journal's folder.
pub fn lock_directories(root: &Path, journal_dir: Option<&Path>) -> io::Result<Vec<DirectoryLock>> {
    let mut locks = vec![DirectoryLock::take(root)?];
    let home = root.join("journal");
    if home.is_symlink() && home.is_dir() {
        // A copy of the data directory has the same link, and nothing tells the two apart.
        let advice = format!(
            "{} is a symbolic link, which a copy of the data directory would share: stop the node, replace the link by a directory with the same files, and then use log.journal.dir",
            home.display()
        );
        if journal_dir.is_some() {
            return Err(io::Error::other(advice));
        }
        tracing::warn!("{advice}");
        locks.push(DirectoryLock::take_as(&home, "journal directory")?);
    }

    let location = JournalLocation::find(&OsDisk, root, journal_dir).map_err(io::Error::other)?;
    let configured = journal_dir.and_then(|dir| location.outside(&OsDisk, dir));
    if let Some(dir) = &configured {
        check_journal_dir(root, dir)?;
        location.check_no_journal_waits(&OsDisk, dir).map_err(io::Error::other)?;
    }

    for dir in location.other_dir().into_iter().chain(configured.as_deref()).collect::<BTreeSet<_>>() {
        locks.push(DirectoryLock::take_as(dir, "journal directory")?);
    }

    let journal = location.dir();
    let is_elsewhere = location.other_dir().is_some() || journal.is_symlink();
    let outside = (is_elsewhere && journal.is_dir()).then_some(journal.as_path());
    for dir in [root].into_iter().chain(outside) {
        if let Err(error) = make_private(dir) {
            warn_of_open_directory(dir, &error);
        }
    }
    Ok(locks)
}

/// Rejects a `log.journal.dir` that is probably a mistake, because a start would silently move the journal there.
fn check_journal_dir(root: &Path, dir: &Path) -> io::Result<()> {
    let mistake = match dir.try_exists() {
        _ if dir.starts_with(OsDisk.real_path(&OsDisk.real_path(root).join("logs"))) => {
            "is among the logs: name a directory on another disk"
        }
        Err(error) => &format!("cannot be used: {error}"),
        Ok(false) => "does not exist: correct the path, mount its disk, or create the directory",
        _ if dir.join(IDENTITY_FILE).exists() => "is a data directory: check that the two paths are not swapped",
        _ if dir.join("owner").is_file() => "is the folder of a journal: name the directory above it",
        _ if is_in_memory(dir) && !is_in_memory(root) => {
            "is on tmpfs, and the data directory would be of no use after a reboot: name a directory on a disk"
        }
        _ => return Ok(()),
    };
    Err(io::Error::other(format!("log.journal.dir {} {mistake}", dir.display())))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn refusal(root: &Path, journal_dir: Option<&Path>) -> String {
        lock_directories(root, journal_dir).expect_err("is refused").to_string()
    }

    #[test]
    fn a_linked_journal_has_one_user_and_is_not_moved() {
        let temp = tempfile::tempdir().expect("a directory");
        let [data, copy, journal] = ["data", "copy", "journal"].map(|name| temp.path().join(name));
        [&data, &copy, &journal].iter().for_each(|dir| fs::create_dir(dir).expect("creates"));
        for root in [&data, &copy] {
            std::os::unix::fs::symlink(&journal, root.join("journal")).expect("links");
        }
        assert!(refusal(&copy, Some(&journal)).contains("is a symbolic link"));
        let _locks = lock_directories(&data, None).expect("works without the setting");
        assert!(refusal(&copy, None).contains("another process uses this journal directory"));
    }

    #[test]
    fn a_wrong_journal_directory_is_refused_with_its_cause() {
        let temp = tempfile::tempdir().expect("a directory");
        let data = temp.path().join("data");
        for (file, cause) in [(IDENTITY_FILE, "swapped"), ("owner", "the directory above it")] {
            let dir = temp.path().join(file);
            assert!(refusal(&data, Some(&dir)).contains("does not exist"));
            fs::create_dir(&dir).expect("creates");
            fs::write(dir.join(file), "").expect("writes");
            assert!(refusal(&data, Some(&dir)).contains(cause), "{file}");
            assert!(refusal(&data, Some(&dir.join(file).join("below"))).contains("cannot be used"));
        }
    }
}
