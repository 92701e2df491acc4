//! The inodes of a file system. Without them no segment can be created, however many bytes are free.

use std::path::Path;

/// Health warns below a tenth of all inodes, within these limits.
const WARNING_PART: u64 = 10;
const LEAST_WARNING: u64 = 200;
const HIGHEST_WARNING: u64 = 100_000;

pub struct Inodes {
    pub free: u64,
    total: u64,
}

impl Inodes {
    /// Returns `None` if the file system of a directory has no fixed number of them.
    pub fn of(dir: &Path) -> Option<Self> {
        let counts = rustix::fs::statvfs(dir).ok()?;
        (counts.f_files > 0).then_some(Self { free: counts.f_favail, total: counts.f_files })
    }

    /// Returns a warning if few are left for a directory.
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
