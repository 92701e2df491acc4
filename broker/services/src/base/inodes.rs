//! The inodes of a file system. Without them no segment can be created, however many bytes are free.

use std::path::Path;

/// The divisor for the warning about inodes: `cluster health` warns when fewer than the total divided by this are free.
const WARNING_PART: u64 = 10;
/// Lower limit of the number of free inodes at which health warns.
const LEAST_WARNING: u64 = 200;
/// Upper limit of the number of free inodes at which health warns.
const HIGHEST_WARNING: u64 = 100_000;

pub struct Inodes {
    pub free: u64,
    total: u64,
}

impl Inodes {
    /// Returns the inode counts of a directory's file system, or `None` if it has no fixed number of inodes.
    pub fn of(dir: &Path) -> Option<Self> {
        let counts = rustix::fs::statvfs(dir).ok()?;
        (counts.f_files > 0).then_some(Self { free: counts.f_favail, total: counts.f_files })
    }

    /// Returns a warning if the directory's file system has few free inodes.
    pub fn warning(dir: &Path) -> Option<String> {
        let Self { free, total } = Self::of(dir)?;
        let is_low = free < (total / WARNING_PART).clamp(LEAST_WARNING, HIGHEST_WARNING);
        is_low.then(|| {
            format!(
                "has only {free} of {total} inodes left for {}, and needs them for new segments: enlarge the file system, \
                 delete topics, or raise their segment.ms and segment.bytes",
                dir.display()
            )
        })
    }
}
