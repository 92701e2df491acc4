//! The kinds of background work that share a disk with the flushes, and the order in which they are served.

use std::collections::VecDeque;

const KINDS: usize = DiskWork::ALL.len();

/// A kind of background work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskWork {
    /// Writes segments from the page cache to the device.
    WriteBack,
    /// Fills new journal files with zeros.
    JournalFile,
    /// Reads for a client, and any read that belongs to no other kind of work.
    Read,
    /// Reads what a consumer will fetch next.
    ReadAhead,
    /// Copies entries and segment files between nodes.
    Replication,
    /// Reads and writes segments to compact them.
    Compaction,
    /// Reads segments to upload them to the bucket.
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

    /// Whether this work has a lower priority than the writes of producers. Replication does not, because a commit may
    /// wait for it, and the scrub has a low rate anyway.
    pub(super) fn can_wait(self) -> bool {
        matches!(self, Self::Read | Self::ReadAhead | Self::Compaction | Self::Upload)
    }
}

/// The threads that wait for the disk. Kinds of work are served round-robin, and the waiters of one kind in FIFO order.
#[derive(Debug)]
pub struct WorkLines<W> {
    lines: [VecDeque<W>; KINDS],
    /// The kind of work that was served last.
    last_kind: usize,
}

impl<W> WorkLines<W> {
    /// Adds a waiter to the queue of its kind of work.
    pub fn join(&mut self, work: DiskWork, waiter: W) {
        self.lines[work as usize].push_back(waiter);
    }

    /// Returns the waiter that is served next.
    pub fn next(&self) -> Option<&W> {
        (1..=KINDS).find_map(|step| self.lines[(self.last_kind + step) % KINDS].front())
    }

    /// Removes the first waiter of a kind, whose I/O now begins.
    pub fn leave(&mut self, work: DiskWork) {
        self.lines[work as usize].pop_front();
        self.last_kind = work as usize;
    }

    #[cfg(test)]
    pub(crate) fn waiter_count(&self) -> usize {
        self.lines.iter().flatten().count()
    }
}

impl<W> Default for WorkLines<W> {
    fn default() -> Self {
        Self { lines: Default::default(), last_kind: 0 }
    }
}
