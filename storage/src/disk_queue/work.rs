//! The kinds of work that share a disk with the flushes.

use std::cell::Cell;

thread_local! {
    static READS_FOR: Cell<DiskWork> = const { Cell::new(DiskWork::Read) };
}

/// A kind of background work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskWork {
    /// Writes segments from the page cache to the device.
    WriteBack,
    /// Fills new journal files with zeros.
    JournalFile,
    /// Reads for a client, and all reads without another kind.
    Read,
    /// Reads what a consumer will fetch next.
    ReadAhead,
    /// Copies entries and segment files between nodes.
    Replication,
    /// Reads and writes segments to compact them.
    Compaction,
    /// Reads for the bucket.
    Upload,
    /// Verifies old segments.
    Scrub,
}

impl DiskWork {
    /// All kinds, in the order of their numbers.
    pub const ALL: [Self; 8] = [
        Self::WriteBack,
        Self::JournalFile,
        Self::Read,
        Self::ReadAhead,
        Self::Replication,
        Self::Compaction,
        Self::Upload,
        Self::Scrub,
    ];

    /// Runs a job whose reads from the device count as this kind. All kinds read through the same code.
    pub fn run<T>(self, job: impl FnOnce() -> T) -> T {
        let _restore = Restore(READS_FOR.replace(self));
        job()
    }

    /// Whether it has a lower priority than the writes of producers. A commit may wait for replication, and the scrub has a low rate anyway.
    pub(super) fn can_wait(self) -> bool {
        matches!(self, Self::Read | Self::ReadAhead | Self::Compaction | Self::Upload)
    }

    /// The kind for which this thread reads.
    pub(crate) fn of_reads() -> Self {
        READS_FOR.get()
    }
}

/// Gives a thread its earlier kind back, also after a panic.
struct Restore(DiskWork);

impl Drop for Restore {
    fn drop(&mut self) {
        READS_FOR.set(self.0);
    }
}
