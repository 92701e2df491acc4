//! Finds out whether a process uses a data directory, without taking its lock: even a short lock could prevent a node
//! from starting.

use std::fs;
use std::path::Path;

/// Whether a process uses a data directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DirectoryUsage {
    /// No process on this host uses the directory.
    Free,
    /// The process with this id uses the directory.
    By(u32),
    /// The usage is unknown, because `/proc/locks` cannot be read.
    Unknown,
}

/// Finds out which process holds the lock of a data directory, by reading `/proc/locks`.
pub(super) fn usage(dir: &Path) -> DirectoryUsage {
    let Ok(lock) = rustix::fs::stat(dir.join("lock")) else { return DirectoryUsage::Free };
    let Ok(locks) = fs::read_to_string("/proc/locks") else { return DirectoryUsage::Unknown };
    let major = rustix::fs::major(lock.st_dev);
    let minor = rustix::fs::minor(lock.st_dev);
    let name = format!("{major:02x}:{minor:02x}:{}", lock.st_ino);
    match locks.lines().find_map(|line| holder(line, &name)) {
        Some(process) => DirectoryUsage::By(process),
        None => DirectoryUsage::Free,
    }
}

/// Returns the process id in a line of `/proc/locks`, if the line is an `flock` on the file with the device and inode
/// `name`. A line looks like `1: FLOCK ADVISORY WRITE 4242 fe:00:131077 0 EOF`.
fn holder(line: &str, name: &str) -> Option<u32> {
    let mut words = line.split_whitespace().skip(1);
    let kind = words.next()?;
    let process = words.nth(2)?;
    let file = words.next()?;
    (kind == "FLOCK" && file == name).then(|| process.parse().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use highwater_storage::disk::os::DirectoryLock;

    use super::*;

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
    fn a_held_lock_is_detected_without_taking_it() {
        let dir = tempfile::tempdir().expect("a directory");
        assert_eq!(usage(dir.path()), DirectoryUsage::Free);
        let lock = DirectoryLock::take(dir.path()).expect("takes");
        assert_eq!(usage(dir.path()), DirectoryUsage::By(std::process::id()));
        drop(lock);
        assert_eq!(usage(dir.path()), DirectoryUsage::Free);
    }

    #[test]
    fn other_files_and_kinds_of_locks_are_ignored() {
        assert_eq!(holder("1: FLOCK  ADVISORY  WRITE 42 fe:00:7 0 EOF", "fe:00:7"), Some(42));
        assert_eq!(holder("1: POSIX  ADVISORY  WRITE 42 fe:00:7 0 EOF", "fe:00:7"), None);
        assert_eq!(holder("1: FLOCK  ADVISORY  WRITE 42 fe:00:8 0 EOF", "fe:00:7"), None);
        assert_eq!(holder("1: -> FLOCK", "fe:00:7"), None);
    }
}
