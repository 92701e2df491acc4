//! An operator's mistakes with directories: a host is restored from an old copy, or starts once without its volume. One at a time, and
//! only while every Raft group can do without that host's replica. The operator then follows the node's advice.

use std::path::Path;
use std::sync::Arc;

use highwater_core::controller::image::{Image, Partition, ReplicaId};
use highwater_node::StoppedNode;
use highwater_node::peer_frame::Heartbeat;
use highwater_storage::disk::sim::SimDisk;

use super::{COPIES, Event, SECOND, World};
use crate::host::DATA;
use crate::ledger::Violation;
use crate::nemesis::Fault;

/// How often the operator looks for a moment to bring the directory back, a second apart.
const ATTEMPTS: u32 = 60;

/// A host with two directories.
pub(super) struct OldDirectory {
    host: usize,
    /// The directory that the host does not have now.
    spare: SimDisk,
    stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// The spare is a copy with journal records up to this one. The process of the witness has seen later ones.
    Copied { sequence: u64, witness: Option<usize> },
    /// The host runs on the copy, and must be refused.
    Restored { witness: usize },
    /// The host runs on an empty directory, and the spare is its real one.
    Unmounted,
    /// The host has a directory that it can serve with, if need be after it has rejoined.
    Returning,
}

impl World {
    /// Copies the directory of a running host, to restore it later. Half of the time, another host is away and learns of nothing newer.
    pub(super) fn copy_directory(&mut self, host: usize, after_us: u64) -> bool {
        if !(self.is_running(host) && self.has_all_copies(&self.image())) {
            return false;
        }
        if self.chance.below(2) == 0 {
            let other = (host + 1) % self.hosts.len();
            self.fall(other, false);
            let away_us = after_us + self.chance.below(3 * SECOND);
            self.at(away_us, Event::Start(other));
        }
        let is_cold = self.chance.below(2) == 0;
        self.take_copy(host, is_cold);
        self.at(after_us, Event::Restore(ATTEMPTS));
        true
    }

    /// Copies a host's directory: as a snapshot of its disk, or with its process killed for that.
    pub fn take_copy(&mut self, host: usize, is_cold: bool) {
        // One more record may be on its way to the disk.
        let sequence = self.node(host).store().durable_sequence() + 1;
        let disk = &self.hosts[host].disk;
        let spare = if is_cold { disk.after_kill() } else { disk.after_power_cut(self.chance.draw()) };
        if is_cold {
            self.fail(&[host], false, 100);
        }
        self.old_directory = Some(OldDirectory { host, spare, stage: Stage::Copied { sequence, witness: None } });
    }

    /// Starts a host on an empty directory, and later on its real one again.
    pub(super) fn start_without_mount(&mut self, host: usize, after_us: u64) -> bool {
        let spare = self.hosts[host].disk.after_kill();
        if !self.lose_disk(host, after_us) {
            return false;
        }
        self.old_directory = Some(OldDirectory { host, spare, stage: Stage::Unmounted });
        let noticed_us = after_us + self.chance.below(25 * SECOND);
        self.at(noticed_us, Event::Restore(ATTEMPTS));
        true
    }

    /// Brings the spare directory back if the cluster can bear that now. Otherwise tries again, and in the end throws it away.
    pub(super) fn restore(&mut self, attempts: u32) {
        let Some(&OldDirectory { host, stage, .. }) = self.old_directory.as_ref() else { return };
        let is_awake = |witness: usize| self.hosts[witness].paused_until_us <= self.now_us;
        match stage {
            _ if attempts == 0 || !self.is_disturbed => self.old_directory = None,
            _ if !self.can_do_without(host, &self.image()) => self.at(SECOND, Event::Restore(attempts - 1)),
            Stage::Copied { witness: Some(witness), .. } if is_awake(witness) => {
                self.nemesis.count(Fault::OldCopy);
                self.restore_copy(witness);
            }
            Stage::Unmounted => {
                self.nemesis.count(Fault::EmptyDirectory);
                self.lost_disk = None;
                self.swap_directories(Stage::Returning);
            }
            _ => self.at(SECOND, Event::Restore(attempts - 1)),
        }
    }

    /// Starts the host on its copy, while a witness that has seen the newer directory can be reached.
    pub fn restore_copy(&mut self, witness: usize) {
        self.heal();
        self.network.links.clear();
        self.swap_directories(Stage::Restored { witness });
    }

    /// The host that runs on an old copy, and has not been refused yet.
    pub(super) fn runs_old_copy(&self) -> Option<usize> {
        self.old_directory.as_ref().filter(|old| matches!(old.stage, Stage::Restored { .. })).map(|old| old.host)
    }

    /// Whether a host has two directories, and does not serve again yet.
    pub fn has_old_directory(&self, host: usize) -> bool {
        self.old_directory.as_ref().is_some_and(|old| old.host == host)
    }

    /// Notes that a host has seen more of the copied directory than the copy has.
    pub(super) fn note_witness(&mut self, from: usize, to: usize, heartbeat: &Heartbeat) {
        if let Some(OldDirectory { host, stage: Stage::Copied { sequence, witness }, .. }) = &mut self.old_directory
            && *host == to
            && let Some(node) = self.hosts[to].node()
            && let Some(seen) = heartbeat.directories.and_then(|report| report.receiver)
            && seen.directory == node.identity().directory_id.as_u64_pair().1
            && seen.sequence > *sequence
        {
            witness.get_or_insert(from);
        }
    }

    /// Handles the end of a process. Without its witness nothing is promised, so the operator takes the copy away in time.
    pub(super) fn lose_witness(&mut self, host: usize) {
        match self.old_directory.as_mut().map(|old| &mut old.stage) {
            Some(Stage::Copied { witness, .. }) if *witness == Some(host) => *witness = None,
            Some(Stage::Restored { witness }) if *witness == host => self.swap_directories(Stage::Returning),
            _ => {}
        }
    }

    /// Does what a node advises that does not start with its directory. Only one that got an earlier directory may refuse to.
    pub(super) fn look_after_directory(&mut self, host: usize) -> Result<(), Violation> {
        let Some(node) = self.hosts[host].node().filter(|node| !node.is_removed()) else { return Ok(()) };
        let (failure, is_ready) = (node.start_failure().map(|error| error.to_string()), node.is_ready());
        let stage = self.old_directory.as_ref().filter(|old| old.host == host).map(|old| old.stage);
        let refusal = failure.filter(|failure| !failure.starts_with("the controller's log is offline"));
        match (stage, refusal) {
            (Some(Stage::Restored { .. }), Some(refusal)) if refusal.contains("is an old copy") => {
                self.fall(host, true);
                let (nodes, now_us) = (self.nodes.clone(), self.now_us);
                if self.hosts[host].start(&nodes, now_us, &mut self.chance).is_ok() {
                    return Err(Violation(format!("host {host} starts again with a directory that was refused")));
                }
                if self.chance.below(3) == 0 {
                    self.swap_directories(Stage::Returning);
                    return Ok(());
                }
                self.rejoin(host)
            }
            (Some(Stage::Returning), Some(refusal)) if refusal.contains("was replaced") => self.rejoin(host),
            // It was removed while it started, and never got that news. The operator switches it off.
            (_, Some(refusal)) if refusal.contains("was removed") && self.is_removed(host) => {
                self.fall(host, false);
                Ok(())
            }
            (_, Some(refusal)) => Err(Violation(format!("host {host} does not start: {refusal}"))),
            (Some(Stage::Returning), None) if is_ready => {
                self.old_directory = None;
                Ok(())
            }
            (_, None) => Ok(()),
        }
    }

    fn rejoin(&mut self, host: usize) -> Result<(), Violation> {
        self.old_directory.iter_mut().for_each(|old| old.stage = Stage::Returning);
        self.fall(host, false);
        self.hosts[host].limit(u64::MAX);
        let mut source = self.chance.fork();
        let node = StoppedNode::open(Arc::new(self.hosts[host].disk.clone()), Path::new(DATA), &mut || source.draw());
        let rejoined = node.and_then(|node| node.rejoin(&mut || source.draw()));
        rejoined.map_err(|error| Violation(format!("host {host} cannot rejoin: {error}")))?;
        self.at(SECOND, Event::Start(host));
        Ok(())
    }

    /// Ends the host's process, and starts it on the other directory.
    fn swap_directories(&mut self, stage: Stage) {
        let Some(OldDirectory { host, spare, .. }) = self.old_directory.take() else { return };
        self.fall(host, false);
        let taken_out = self.hosts[host].disk.clone();
        self.hosts[host].insert(spare);
        self.old_directory = Some(OldDirectory { host, spare: taken_out, stage });
        self.at(SECOND / 10, Event::Start(host));
    }

    /// Whether every Raft group has all its replicas on the other hosts, and none moves.
    fn can_do_without(&self, host: usize, image: &Image) -> bool {
        let is_here = |raft_id: u64| ReplicaId::from_raft_id(raft_id).node_id == self.nodes[host];
        let is_whole = |partition: &Partition| {
            let mut changing = partition.leaving.iter().map(|one| one.raft_id).chain(partition.joining.iter().copied());
            partition.replicas.len() >= COPIES && partition.reassigned_from.is_empty() && changing.all(is_here)
        };
        let mut all = image.topics().flat_map(|topic| &topic.partitions).chain(&image.controllers);
        self.all_nodes_stay()
            && image.operations.moves.is_empty()
            && all.all(is_whole)
            && (0..self.hosts.len()).all(|other| other == host || self.broken_on(other).is_empty())
    }
}
