//! What each fault does, and how it ends.

use std::sync::Arc;

use highwater_core::data;
use highwater_node::{LeaderTransfer, Node, NodeError};
use highwater_protocol::ids::{Offset, PartitionId};
use highwater_storage::disk::Disk;
use highwater_storage::disk::sim::SimDisk;

use super::{COPIES, Event, ProcessEvent, RETENTION_US, SECOND, TICK_US, UPKEEP_US, World};
use crate::host::{DATA, Effects};
use crate::ledger::Violation;
use crate::nemesis::{Fault, Nemesis};
use crate::network::Weather;
use crate::tiering_thread::TieringThread;

/// How often a stopping node checks whether it still leads something, 0.1 s apart.
const HAND_OVERS: u32 = 20;
/// Largest free space of a full disk.
const FREE_BYTES: u64 = 200_000;
/// After this time, a process says that its disk is stuck.
const STUCK_US: u64 = 10 * SECOND;

/// Whether an error comes from a simulated disk fault, and not from the node.
pub(super) fn is_of_the_disk(reason: &str) -> bool {
    ["an injected failure", "the simulated disk has stopped", "no storage space"].iter().any(|of| reason.contains(of))
}

/// Whether a replica withdrew: after losing its page cache, or because an operator chose it to continue alone.
pub(super) fn stands_back(reason: &str) -> bool {
    reason.contains("page cache") || reason.contains("an operator chose")
}

impl World {
    pub(super) fn start(&mut self, host: usize) -> Result<(), Violation> {
        if self.hosts[host].is_up() || self.hosts[host].is_off {
            return Ok(());
        }
        let (nodes, now_us) = (self.nodes.clone(), self.now_us);
        let started = self.hosts[host].start(&nodes, now_us, &mut self.chance);
        if !self.came_up(host, started)? {
            return Ok(());
        }
        self.inside(TICK_US, host, ProcessEvent::Tick);
        self.inside(UPKEEP_US, host, ProcessEvent::Upkeep);
        self.inside(RETENTION_US, host, ProcessEvent::Retain);
        if self.tiering_plan.is_some() {
            self.hosts[host].tiering = Some(TieringThread::new());
            self.inside(SECOND, host, ProcessEvent::Tiering);
        }
        self.verify(host);
        self.finish_turn(host);
        self.take_violation()
    }

    /// Whether a node has started. If its disk failed meanwhile, it crashes and starts again.
    pub(super) fn came_up(&mut self, host: usize, opened: Result<(), NodeError>) -> Result<bool, Violation> {
        if self.hosts[host].disk.stopped_at().is_some() {
            self.crash(host, true);
            return Ok(false);
        }
        match opened {
            Ok(()) => Ok(true),
            Err(error) if is_of_the_disk(&error.to_string()) => {
                self.crash(host, false);
                Ok(false)
            }
            Err(error) => Err(Violation(format!("node {} does not start: {error}", self.nodes[host]))),
        }
    }

    /// Checks that every replica that came back kept its promises.
    pub(super) fn verify(&mut self, host: usize) {
        let Some(node) = self.hosts[host].node().cloned() else { return };
        if self.runs_old_copy() == Some(host) {
            // It has broken its promises, and so must not say anything.
            return;
        }
        for standing in node.raft_statuses() {
            let place = (standing.topic_id, standing.partition);
            if !self.hosts[host].verified.insert(place) {
                continue;
            }
            if let Err(violation) = self.watch.returns(&standing) {
                self.violation.get_or_insert(violation);
            }
        }
    }

    pub(super) fn disturb(&mut self) {
        let fault = self.nemesis.draw(&mut self.chance);
        let host = usize::try_from(self.chance.below(self.hosts.len() as u64)).unwrap_or(0);
        let lasts = self.chance.between(SECOND / 100, 15 * SECOND);
        // These two count when the earlier directory comes back.
        if self.befall(fault, host, lasts) && ![Fault::OldCopy, Fault::EmptyDirectory].contains(&fault) {
            self.nemesis.count(fault);
        }
        self.at(lasts, Event::Heal);
    }

    /// Makes a fault happen. Returns false if it was not possible.
    fn befall(&mut self, fault: Fault, host: usize, lasts: u64) -> bool {
        let other = (host + 1) % self.hosts.len();
        let (own, neighbour) = (self.nodes[host], self.nodes[other]);
        let disk = self.hosts[host].disk.clone();
        match fault {
            // What an old copy is promised holds only while its witness can be reached.
            _ if self.runs_old_copy().is_some() => return false,
            Fault::Remove if self.old_directory.is_some() => return false,
            Fault::OldCopy => return self.copy_directory(host, lasts),
            Fault::EmptyDirectory => return self.start_without_mount(host, lasts),
            Fault::Kill => self.crash(host, false),
            Fault::PowerCut => self.crash(host, true),
            Fault::Blackout => (0..self.hosts.len()).for_each(|host| self.crash(host, true)),
            Fault::CrashAtOperation => disk.stop_at(disk.operations() + self.chance.below(40)),
            Fault::CrashInRecovery => {
                self.crash(host, true);
                let disk = self.hosts[host].disk.clone();
                disk.stop_at(disk.operations() + self.chance.below(60));
            }
            Fault::Pause => self.hosts[host].paused_until_us = self.now_us + lasts,
            Fault::LongPause => self.hosts[host].paused_until_us = self.now_us + 4 * lasts,
            Fault::Isolate => self.isolate(host),
            Fault::OneWay => self.network.cut(own, neighbour),
            Fault::Ring => {
                for (place, node_id) in self.nodes.iter().enumerate() {
                    let after_next = self.nodes[(place + 2) % self.nodes.len()];
                    self.network.cut(*node_id, after_next);
                }
            }
            Fault::Loss | Fault::Double | Fault::Late => {
                self.network.weather = Nemesis::weather(fault, &mut self.chance)
            }
            Fault::SlowDisk if lasts > STUCK_US => self.hang_disk(host, 2 * lasts / 1000),
            Fault::SlowDisk => self.hosts[host].flush_us = lasts / 10,
            Fault::SickDisk | Fault::NarrowLinks | Fault::LargeFramesLost | Fault::Firewall | Fault::CutLink => {
                self.begin_slowness(fault, host, 4 * lasts)
            }
            Fault::FailedSync => disk.fail_sync_of(""),
            Fault::LostWriteBack => disk.lose_writeback_of(".log"),
            Fault::Drift => {
                let drift = i64::try_from(self.chance.below(1000)).unwrap_or(0) - 500;
                tracing::info!(host, drift, "changing the speed of a clock");
                self.hosts[host].drift_by(drift, self.now_us);
            }
            Fault::Skew => {
                self.hosts[host].skew_ms = i64::try_from(self.chance.below(20_000_000)).unwrap_or(0) - 10_000_000
            }
            Fault::CleanStop => self.stop_cleanly(host),
            Fault::Trim => self.trim(host),
            Fault::Absence => {
                self.fall(host, true);
                self.at(8 * lasts, Event::Start(host));
            }
            Fault::FullDisk => self.fill(host),
            Fault::Rot => return self.rot(host, lasts),
            Fault::LostDisk => return self.lose_disk(host, lasts),
            Fault::Move => return self.move_one(),
            Fault::OtherLeader => return self.depose(),
            Fault::Balance => return self.balance().is_ok(),
            Fault::Drain => return self.drain(host).is_ok(),
            Fault::Remove => return self.nodes.len() > COPIES && self.all_nodes_stay() && self.remove(host).is_ok(),
            _ => unreachable!("{fault:?} is not on the menu"),
        }
        true
    }

    /// Asks another replica to lead a partition.
    fn depose(&mut self) -> bool {
        let places = self.all_places();
        let Some((topic, partition)) = self.chance.pick(&places).copied() else { return false };
        let image = self.newest_image().unwrap_or_default();
        let replicas = image.partition(topic, partition).map(|found| found.replicas.clone()).unwrap_or_default();
        let Some(next) = self.chance.pick(&replicas).copied() else { return false };
        self.ask_to_lead((topic, partition), next.raft_id)
    }

    /// Asks a node to transfer a partition's leadership. Returns whether a node got the request.
    pub(super) fn ask_to_lead(&mut self, (topic, partition): PartitionId, raft_id: u64) -> bool {
        let Some(host) = self.any() else { return false };
        let handover = LeaderTransfer { topic_id: topic.as_bytes().to_vec(), partition, raft_id };
        let visit =
            move |node: &Arc<Node>, _, effects: &mut Effects| node.request_leader_transfers([handover], effects);
        self.inside(0, host, ProcessEvent::Client(Box::new(visit)));
        true
    }

    /// Fills a disk almost completely with other files.
    fn fill(&mut self, host: usize) {
        let free_bytes = self.chance.below(FREE_BYTES);
        self.leave_free_bytes(host, free_bytes);
    }

    /// Fills a disk with other files, except for this many bytes.
    pub fn leave_free_bytes(&mut self, host: usize, free_bytes: u64) {
        let disk = &self.hosts[host].disk;
        let used = disk.space(DATA.as_ref()).map_or(0, |space| space.total - space.free);
        self.hosts[host].limit(used + free_bytes);
    }

    /// Begins a planned stop. The node starts again within seconds.
    pub fn stop_cleanly(&mut self, host: usize) {
        self.inside(0, host, ProcessEvent::HandOver(HAND_OVERS));
    }

    /// Stops a node cleanly: first it transfers its leaderships, unless that takes too long.
    pub(super) fn hand_over(&mut self, host: usize, left: u32) {
        let leads = self.with(host, |node, _, effects| node.transfer_all_leaderships(effects));
        if left > 0 && leads == Some(true) {
            self.inside(SECOND / 10, host, ProcessEvent::HandOver(left - 1));
            return;
        }
        self.with(host, |node, _, effects| node.stop(effects).is_ok());
        self.crash(host, false);
    }

    /// Cuts a host off from all others.
    pub(super) fn isolate(&mut self, host: usize) {
        let own = self.nodes[host];
        for node_id in &self.nodes {
            self.network.cut(own, *node_id);
            self.network.cut(*node_id, own);
        }
    }

    /// Deletes all records of the partitions that a host leads.
    pub(super) fn trim(&mut self, host: usize) {
        self.places().into_iter().for_each(|place| self.delete_records_before(host, place, Offset(-1)));
    }

    /// Deletes the records below an offset, or with -1 all, if a host leads their partition.
    pub fn delete_records_before(&mut self, host: usize, (topic, partition): PartitionId, before: Offset) {
        let visit = move |node: &Arc<Node>, clock, effects: &mut Effects| {
            let Some(replica) = node.data(topic, partition) else { return };
            let Some(serving) = replica.serving() else { return };
            let high_watermark = serving.view.high_watermark;
            let request = data::Request::DeleteRecords { before, high_watermark };
            drop(replica.submit(request, clock, effects));
        };
        self.inside(0, host, ProcessEvent::Client(Box::new(visit)));
    }

    /// Lets no flush of a host return for this many ms.
    pub fn hang_disk(&mut self, host: usize, ms: u64) {
        self.hosts[host].disk_hangs_us = self.now_us..self.now_us + ms * 1000;
    }

    /// Tells a node whether its disk is stuck, as its process does.
    pub(super) fn watch_disk(&self, host: usize) {
        let host = &self.hosts[host];
        let stuck_us = host.disk_hangs_us.start + STUCK_US..host.disk_hangs_us.end;
        if let Some(node) = host.node() {
            node.set_disk_stuck(node.identity().node_id, host.is_flushing && stuck_us.contains(&self.now_us));
        }
    }

    pub(super) fn heal(&mut self) {
        self.network.mend();
        self.network.weather = Weather::default();
        for host in &mut self.hosts {
            host.flush_us = 1000;
            host.read_delay_us = 0;
            host.disk.set_cold(false);
            host.limit(u64::MAX);
        }
    }

    /// Ends a process, or cuts the power of its host, and starts it again later.
    pub(super) fn crash(&mut self, host: usize, loses_power: bool) {
        self.fall(host, loses_power);
        let after = self.chance.between(SECOND / 100, 10 * SECOND);
        self.at(after, Event::Start(host));
    }

    /// Ends a process, or cuts the power of its host.
    pub(super) fn fall(&mut self, host: usize, loses_power: bool) {
        if loses_power {
            self.forget_page_cache(host);
        }
        let disk = if loses_power {
            self.hosts[host].disk.after_power_cut(self.chance.draw())
        } else {
            self.hosts[host].disk.after_kill()
        };
        self.stop_host(host, disk, loses_power);
    }

    /// Stops a host, which keeps this disk.
    pub(super) fn stop_host(&mut self, host: usize, disk: SimDisk, loses_power: bool) {
        self.hosts[host].stop(disk);
        self.lose_witness(host);
        let node_id = self.nodes[host];
        for other in 0..self.hosts.len() {
            // If the host still has power, its kernel closes the connections.
            if !loses_power && other != host && self.network.is_open(node_id, self.nodes[other]) {
                // The other node learns of that, and then tries to connect again.
                self.inside(1000 + 3 * self.network.latency_us, other, ProcessEvent::Lost(node_id));
            }
        }
    }
}
