//! The file `progress`: the starts of this data directory, how far those of other nodes have come, and whether this one
//! was refused.

use std::collections::BTreeMap;
use std::path::Path;

use highwater_storage::atomic_file;
use highwater_storage::disk::Disk;
use highwater_storage::error::StorageError;
use prost::Message;

use crate::error::NodeError;
use crate::limits::RUNS_KEPT;
use crate::peer::directories::{Mark, Refusal};

/// The name of the file that holds a [`ProgressFile`].
pub const PROGRESS_FILE: &str = "progress";

/// The content of the file `progress`, with which nodes detect old copies of data directories.
#[derive(Clone, PartialEq, Message)]
pub struct ProgressFile {
    /// The newest processes that used this directory, the oldest first.
    #[prost(message, repeated, tag = "1")]
    pub(crate) runs: Vec<Run>,
    /// The newest mark of each other node.
    #[prost(btree_map = "int32, message", tag = "2")]
    pub(crate) peers: BTreeMap<i32, Mark>,
    /// Why no node may run with this directory.
    #[prost(enumeration = "Refusal", optional, tag = "3")]
    pub(crate) refusal: Option<i32>,
    /// The evidence for `refusal`, as a clause of the message for the operator.
    #[prost(string, tag = "4")]
    pub(crate) evidence: String,
    /// Raft ids of replicas that have stopped, because their committed entries differ from their leader's.
    #[prost(uint64, repeated, tag = "5")]
    pub(crate) conflicts: Vec<u64>,
    /// While the directory rejoins: the Raft id to which its copy of the controller's log belongs.
    #[prost(uint64, optional, tag = "6")]
    pub(crate) rejoins_from: Option<u64>,
    /// Set if this directory is a cluster of one node, and another cluster has a node with the same id and address.
    #[prost(message, optional, tag = "7")]
    pub(crate) claim: Option<Claim>,
}

/// Another cluster that has this node's id and address.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Claim {
    #[prost(string, tag = "1")]
    pub(crate) cluster_id: String,
    #[prost(string, tag = "2")]
    pub(crate) address: String,
    /// False if release 0.5 has saved the claim. That release also stopped for strangers and former members.
    #[prost(bool, tag = "3")]
    pub(crate) is_confirmed: bool,
}

/// The history of a data directory, which its node shows when it connects to a peer.
#[derive(Clone, PartialEq, Message)]
pub struct DirectoryHistory {
    /// The newest processes that used the directory, the oldest first.
    #[prost(message, repeated, tag = "1")]
    pub(crate) runs: Vec<Run>,
    /// The current point in the directory's history.
    #[prost(message, required, tag = "2")]
    pub(crate) now: Mark,
}

impl DirectoryHistory {
    /// Whether `seen` is a mark of an earlier process on this directory that the directory has never reached. The
    /// directory is then an old copy.
    pub(crate) fn lacks(&self, seen: Mark) -> bool {
        // The running process may have come further since it sent its history.
        let is_of_another_process = seen.incarnation != self.now.incarnation;
        seen.directory == self.now.directory && is_of_another_process && !has_reached(&self.runs, seen, self.now)
    }
}

/// A process that used the directory. It wrote the journal's records from `first_sequence` up to those of the next run.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Run {
    #[prost(fixed64, tag = "1")]
    incarnation: u64,
    #[prost(uint64, tag = "2")]
    first_sequence: u64,
}

impl ProgressFile {
    /// Reads the file. A directory without one remembers nothing.
    pub fn read(disk: &dyn Disk, root: &Path) -> Result<Self, NodeError> {
        let damaged = |error: String| {
            NodeError::Identity(format!(
                "{error}: remove only this file, and start the node while all other nodes run, so that they can check its directory"
            ))
        };
        match atomic_file::read(disk, root, PROGRESS_FILE) {
            Ok(bytes) => Self::decode(bytes.unwrap_or_default())
                .map_err(|_| damaged(format!("{} cannot be decoded", root.join(PROGRESS_FILE).display()))),
            Err(error @ StorageError::Corrupt { .. }) => Err(damaged(error.to_string())),
            Err(error) => Err(error.into()),
        }
    }

    /// Replaces the file. Durable on return.
    pub(crate) fn write(&self, disk: &dyn Disk, root: &Path) -> Result<(), StorageError> {
        atomic_file::write(disk, root, PROGRESS_FILE, &self.encode_to_vec())
    }

    /// Why no node may run with this directory, if so.
    pub fn refused(&self) -> Option<Refusal> {
        // A reason that only a later release knows is still a refusal.
        self.refusal.map(|number| Refusal::try_from(number).unwrap_or(Refusal::Excluded))
    }

    /// Says why the directory is refused, and what to do.
    pub(crate) fn refusal_message(&self, root: &Path) -> Option<String> {
        let dir = root.display();
        let evidence = &self.evidence;
        let rejoin = format!("run `highwater recover-cluster --rejoin {dir}`, and start the node");
        Some(match self.refused()? {
            Refusal::OldCopy => format!(
                "the data directory {dir} is an old copy: {evidence}. This node has forgotten records that it acknowledged, so it must not vote. If the newer directory still exists, start the node with that. Otherwise {rejoin}: it keeps its partitions, and gets the rest from the other nodes"
            ),
            Refusal::Conflict | Refusal::Excluded => format!(
                "the data directory {dir} may have the last copy of acknowledged records: {evidence}. Do not delete it. To continue, {rejoin}: replicas that differ from their leaders then keep their files, and `highwater cluster health` names them"
            ),
        })
    }

    /// Adds the run of this process.
    pub(crate) fn begin_run(&mut self, incarnation: u64, first_sequence: u64) {
        // The journal has lost the records of such runs.
        self.runs.retain(|run| run.first_sequence < first_sequence);
        self.runs.push(Run { incarnation, first_sequence });

        let excess = self.runs.len().saturating_sub(RUNS_KEPT);
        self.runs.drain(..excess);
    }

    /// Whether the history of this directory, whose current mark is `now`, includes the mark `seen`. A mark from before
    /// all remembered runs counts as included.
    pub(crate) fn has_reached(&self, seen: Mark, now: Mark) -> bool {
        has_reached(&self.runs, seen, now)
    }
}

fn has_reached(runs: &[Run], seen: Mark, now: Mark) -> bool {
    let writer = runs.iter().rfind(|run| run.first_sequence <= seen.sequence);
    seen.sequence <= now.sequence && writer.is_none_or(|run| run.incarnation == seen.incarnation)
}

#[cfg(test)]
mod tests {
    use highwater_storage::disk::sim::SimDisk;

    use super::*;

    fn mark(incarnation: u64, sequence: u64) -> Mark {
        Mark { directory: 1, incarnation, sequence }
    }

    #[test]
    fn a_copy_has_not_reached_what_came_after_it() {
        let mut file = ProgressFile::default();
        file.begin_run(7, 100);
        // The copy was taken at 150, while process 7 ran.
        file.begin_run(9, 151);
        let now = mark(9, 400);

        for earlier in [mark(3, 99), mark(7, 100), mark(7, 150), mark(9, 151), now] {
            assert!(file.has_reached(earlier, now), "{earlier:?}");
        }
        for later in [mark(7, 151), mark(8, 200), mark(8, 900), mark(9, 401)] {
            assert!(!file.has_reached(later, now), "{later:?}");
        }
    }

    #[test]
    fn only_the_newest_runs_are_kept() {
        let mut file = ProgressFile::default();
        (1..=1000).for_each(|number| file.begin_run(number, number * 10));
        assert_eq!(file.runs.len(), RUNS_KEPT);
        assert!(file.has_reached(mark(1, 15), mark(1000, 10_000)), "a node was away for all those starts");
    }

    #[test]
    fn a_damaged_file_is_named() {
        let (disk, root) = (SimDisk::new(), Path::new("/data"));
        disk.create_dir(root).expect("creates");
        ProgressFile { conflicts: vec![5], ..ProgressFile::default() }.write(&disk, root).expect("writes");
        disk.flip_bit(&root.join(PROGRESS_FILE), 10);
        let error = ProgressFile::read(&disk, root).expect_err("the CRC is wrong").to_string();
        assert!(error.contains("/data/progress") && error.contains("remove only this file"), "{error}");
    }
}
