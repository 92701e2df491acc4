//! Recovery by an operator after more disks are lost than the cluster can do without.

use std::path::Path;
use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_core::controller::image::{Image, Partition, ReplicaId};
use highwater_node::{Node, StoppedNode};
use highwater_protocol::ids::PartitionId;
use highwater_storage::disk::sim::SimDisk;

use super::{Event, ProcessEvent, SECOND, World};
use crate::host::{DATA, Effects};
use crate::ledger::Violation;

/// Time for a partition to serve again after an operator recovered it.
const RECOVERY_MS: u64 = 30_000;

impl World {
    /// Replaces the disks of hosts by empty ones, and starts the hosts again after this many ms.
    pub fn replace_disks(&mut self, hosts: &[usize], ms: u64) {
        for host in hosts {
            self.fall(*host, true);
            self.hosts[*host].insert(SimDisk::new());
            self.at(ms * 1000, Event::Start(*host));
        }
    }

    /// Recovers the cluster from one remaining node, and makes another one join it.
    pub fn recover_cluster(&mut self, chosen: usize, other: usize) -> Result<(), Violation> {
        for host in [chosen, other] {
            self.fall(host, false);
            let disk = Arc::new(self.hosts[host].disk.clone());
            let mut source = self.chance.fork();
            let node = StoppedNode::open(disk, Path::new(DATA), &mut || source.draw());
            let done = node.and_then(|node| {
                if host == chosen { node.decide_alone(source.draw()) } else { node.rejoin(&mut || source.draw()) }
            });
            done.map_err(|error| Violation(format!("host {host} could not be recovered: {error}")))?;
            self.at(SECOND, Event::Start(host));
        }
        Ok(())
    }

    /// Recovers a partition from one host. Records that its clients know may be lost, so they no longer count.
    pub fn recover_from(&mut self, place: PartitionId, host: usize) -> Result<(), Violation> {
        self.forget_told(place);
        self.recover(place, host)
    }

    /// Recovers every partition without a leader from a replica that has a log.
    pub fn recover_all(&mut self) -> Result<(), Violation> {
        for place in self.all_places() {
            if self.serving(place).is_some() {
                continue;
            }
            let image = self.newest_image().unwrap_or_default();
            let has_log = |partition: &Partition| {
                let complete = partition.replicas.iter().find(|one| !partition.joining.contains(&one.raft_id))?;
                self.place_of(complete.node_id)
            };
            let host = image.partition(place.0, place.1).and_then(has_log);
            let host = host.ok_or_else(|| Violation(format!("no replica of {place:?} is left")))?;
            self.recover(place, host)?;
        }
        Ok(())
    }

    /// Recovers partitions that have no majority because one replica is damaged and another has lost its page cache.
    pub(super) fn recover_damaged(&mut self, image: &Image) {
        for (place, (damaged, _)) in self.rotten.clone() {
            let Some(partition) = image.partition(place.0, place.1) else { continue };
            let is_undamaged = |node_id| node_id != self.nodes[damaged];
            // A replica that withdraws before the leader steps down is replaced, and then has no end to report.
            let is_replaced = partition.lost.iter().any(|lost| is_undamaged(ReplicaId::from_raft_id(*lost).node_id));
            let has_withdrawn = is_replaced || !partition.log_ends.is_empty();
            // If the controller knows that the majority is gone, it must choose a log without help.
            let is_left_to_operator = has_withdrawn && !partition.lacks_majority();
            if !is_left_to_operator || partition.has_majority(is_undamaged) || !self.reports_damage(damaged, place) {
                continue;
            }

            let can_vote = |node_id: i32| partition.voters(|other| other == node_id).1 > 0;
            let intact = partition.nodes().find(|node_id| is_undamaged(*node_id) && can_vote(*node_id));
            if let Some(host) = intact.and_then(|node_id| self.place_of(node_id)) {
                self.forget_told(place);
                self.request_recovery(place, host);
            }
        }
    }

    fn reports_damage(&self, host: usize, (topic, index): PartitionId) -> bool {
        let stopped = self.hosts[host].node().map(|node| node.local_usage(false).stopped).unwrap_or_default();
        stopped.iter().any(|replica| replica.topic_id == topic.as_bytes() && replica.partition == index)
    }

    fn recover(&mut self, place: PartitionId, host: usize) -> Result<(), Violation> {
        self.request_recovery(place, host);
        if self.wait(RECOVERY_MS, |world| world.serving(place) == Some(host))? {
            return Ok(());
        }
        Err(Violation(format!("{place:?} is not served by host {host} after {RECOVERY_MS} ms")))
    }

    fn request_recovery(&mut self, place: PartitionId, host: usize) {
        self.queue_history.allow_duplicates();
        let image = self.newest_image().unwrap_or_default();
        let raft_id = image.partition(place.0, place.1).and_then(|found| found.raft_id_on(self.nodes[host]));
        let (topic_id, partition) = place;
        let request = Request::RecoverPartition { topic_id, partition, raft_id: raft_id.unwrap_or_default() };
        let visit = move |node: &Arc<Node>, clock, effects: &mut Effects| {
            drop(node.send_to_controller(request, clock, effects))
        };
        self.inside(0, host, ProcessEvent::Client(Box::new(visit)));
    }
}
