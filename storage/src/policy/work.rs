//! The kinds of work that share a disk with the flushes, and the order of their turns.

use std::collections::VecDeque;

const KINDS: usize = DiskWork::ALL.len();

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

    /// Whether it has a lower priority than the writes of producers. A commit may wait for replication, and the scrub has a low rate anyway.
    pub(super) fn can_wait(self) -> bool {
        matches!(self, Self::Read | Self::ReadAhead | Self::Compaction | Self::Upload)
    }
}

/// The waiters for a turn. Kinds of work are served round-robin, and the waiters of a kind in the order of their arrival.
#[derive(Debug)]
pub struct WorkLines<W> {
    lines: [VecDeque<W>; KINDS],
    /// The kind that had the last turn.
    last_kind: usize,
}

impl<W> WorkLines<W> {
    /// Adds a waiter at the end of its line.
    pub fn join(&mut self, work: DiskWork, waiter: W) {
        self.lines[work as usize].push_back(waiter);
    }

    /// Returns the waiter that has the next turn.
    pub fn next(&self) -> Option<&W> {
        (1..=KINDS).find_map(|step| self.lines[(self.last_kind + step) % KINDS].front())
    }

    /// Removes the first waiter of a kind, whose turn begins.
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
