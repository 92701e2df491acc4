//! Actions for scripted stories. Only clients and the network stay random.

use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_node::Node;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::CreateTopicsRequest;
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_storage::error::StorageError;

use super::tiering::alter_topic;
use super::{COPIES, Event, ProcessEvent, SECOND, World};
use crate::host::{Effects, Host};
use crate::ledger::Violation;
use crate::network::Weather;

/// Time for a cluster to form and create its topics.
const BEGINNING_US: u64 = 60 * SECOND;
/// Time for a partition to elect a leader, if most replicas are available.
const ELECTION_MS: u64 = 30_000;
/// Time between two checks of a condition.
const GLANCE_MS: u64 = 10;

impl World {
    /// Creates a cluster that serves and has no faults except those of the script. Its second topic requires every
    /// replica to be in sync.
    pub fn calm(seed: u64, nodes: i32) -> Result<Self, Violation> {
        let mut world = Self::new(seed, nodes);
        world.in_sync = COPIES;
        world.begin_calmly()
    }

    /// Runs without faults until all partitions serve.
    pub fn begin_calmly(mut self) -> Result<Self, Violation> {
        self.calm_down();
        while self.topics.is_empty() || !self.places().into_iter().all(|place| self.serving(place).is_some()) {
            self.live(100)?;
            if self.now_us > BEGINNING_US {
                return Err(Violation("a cluster without faults does not begin to serve".to_owned()));
            }
        }
        Ok(self)
    }

    /// Turns off the random faults and operations.
    pub(super) fn calm_down(&mut self) {
        self.is_disturbed = false;
        self.is_operated = false;
        self.has_page_cache = false;
    }

    /// Lets this many ms pass.
    pub fn live(&mut self, ms: u64) -> Result<(), Violation> {
        self.pass(self.now_us + ms * 1000)
    }

    /// Lets a random time pass, up to this many ms.
    pub fn live_up_to(&mut self, ms: u64) -> Result<(), Violation> {
        let some = self.chance.below(ms);
        self.live(some)
    }

    /// Stops or resumes new requests of clients.
    pub fn be_quiet(&mut self, is_quiet: bool) {
        self.is_quiet = is_quiet;
    }

    /// The first partition of the first topic.
    pub fn first_place(&self) -> PartitionId {
        self.places().first().copied().unwrap_or_default()
    }

    /// The last partition of the last topic.
    pub fn last_place(&self) -> PartitionId {
        self.places().last().copied().unwrap_or_default()
    }

    /// The highest acknowledged offset.
    pub fn acknowledged(&self, place: PartitionId) -> i64 {
        self.ledger.newest(place)
    }

    /// Moves a partition to these hosts.
    pub fn move_to(&mut self, (topic, partition): PartitionId, hosts: &[usize]) {
        let nodes = hosts.iter().map(|host| self.nodes[*host]).collect();
        let image = self.newest_image().unwrap_or_default();
        if let Some(topic) = image.topic_by_id(topic) {
            self.reassign(&topic.name, partition, Some(nodes));
        }
    }

    /// Sets `flush.mode=os` for the first topic.
    pub fn acknowledge_from_page_cache(&mut self) -> Result<(), Violation> {
        let Some(host) = self.any() else { return Ok(()) };
        self.with(host, |node, clock, effects| {
            drop(node.send_to_controller(alter_topic(node, "topic0", &[("flush.mode", "os")]), clock, effects));
        });
        self.live(1000)
    }

    /// Returns the host on which the controller leads, once there is one.
    pub fn controller(&mut self) -> Result<usize, Violation> {
        let leads = |host: &Host| host.node().is_some_and(|node| node.controller().serving().is_some());
        self.wait(ELECTION_MS, |world| world.hosts.iter().any(leads))?;
        let found = self.hosts.iter().position(leads);
        found.ok_or_else(|| Violation(format!("no controller leads after {ELECTION_MS} ms")))
    }

    /// Creates a topic that no client uses.
    pub fn create_topic(&mut self, name: &str) {
        let topic = CreatableTopic {
            name: name.to_owned(),
            num_partitions: 6,
            replication_factor: -1,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 5000, ..CreateTopicsRequest::default() };
        let Some(host) = self.any() else { return };
        self.with(host, |node, clock, effects| {
            let fixed = Arc::clone(node.static_config());
            drop(node.send_to_controller(
                Request::CreateTopics { request, ids: vec![node.random_id()], fixed },
                clock,
                effects,
            ));
        });
    }

    /// Deletes all committed records.
    pub fn delete_records(&mut self) {
        (0..self.hosts.len()).for_each(|host| self.trim(host));
    }

    /// The hosts to which a partition is assigned.
    pub fn hosts_of(&self, (topic, partition): PartitionId) -> Vec<usize> {
        let image = self.newest_image().unwrap_or_default();
        let nodes = image.partition(topic, partition).into_iter().flat_map(|found| found.nodes());
        nodes.filter_map(|node_id| self.place_of(node_id)).collect()
    }

    /// The host that serves a partition. If several claim to, the one with the highest term.
    pub fn serving(&self, (topic, partition): PartitionId) -> Option<usize> {
        let serving = |host: &usize| {
            let replica = self.hosts[*host].node()?.partition(topic, partition)?;
            Some((replica.serving()?.epoch, *host))
        };
        (0..self.hosts.len()).filter_map(|host| serving(&host)).max().map(|(_, host)| host)
    }

    /// The same, but waits until there is one.
    pub fn led(&mut self, place: PartitionId) -> Result<usize, Violation> {
        if self.wait(ELECTION_MS, |world| world.serving(place).is_some())?
            && let Some(host) = self.serving(place)
        {
            return Ok(host);
        }
        Err(Violation(format!("{place:?} has no leader after {ELECTION_MS} ms")))
    }

    /// Whether a host claims to lead a partition.
    pub fn serves(&self, host: usize, (topic, partition): PartitionId) -> bool {
        let replica = self.hosts[host].node().and_then(|node| node.partition(topic, partition));
        replica.is_some_and(|replica| replica.serving().is_some())
    }

    /// Whether the cluster has fenced a host.
    pub fn is_fenced(&self, host: usize) -> bool {
        let image = self.newest_image().unwrap_or_default();
        image.brokers.get(&self.nodes[host]).is_some_and(|broker| broker.is_fenced)
    }

    /// Whether all other nodes say that the host's replica is not in sync.
    pub fn is_behind(&self, host: usize, (topic, partition): PartitionId) -> bool {
        let mut others =
            (0..self.hosts.len()).filter(|other| *other != host).filter_map(|other| self.hosts[other].node());
        others.all(|node| node.out_of_sync_nodes(topic, partition).contains(&self.nodes[host]))
    }

    /// Whether two hosts show the same committed view of a partition.
    pub fn agree(&self, (topic, partition): PartitionId, one: usize, other: usize) -> bool {
        let shown = |host: usize| self.hosts[host].node()?.partition(topic, partition)?.committed();
        shown(one) == shown(other)
    }

    /// Waits until a condition holds, up to a limit. Returns whether it holds.
    pub fn wait(&mut self, most_ms: u64, holds: impl Fn(&Self) -> bool) -> Result<bool, Violation> {
        for _ in 0..most_ms / GLANCE_MS {
            if holds(self) {
                return Ok(true);
            }
            self.live(GLANCE_MS)?;
        }
        Ok(holds(self))
    }

    /// Waits until another host serves a partition.
    pub fn wait_for_another(&mut self, than: usize, place: PartitionId, most_ms: u64) -> Result<(), Violation> {
        if self.wait(most_ms, |world| world.serving(place).is_some_and(|host| host != than))? {
            return Ok(());
        }
        Err(Violation(format!("{place:?} has no leader in place of host {than} after {most_ms} ms")))
    }

    /// Waits until all hosts show the same committed view of a partition.
    pub fn wait_for_agreement(&mut self, place: PartitionId, most_ms: u64) -> Result<(), Violation> {
        if self.wait(most_ms, |world| (1..world.hosts.len()).all(|host| world.agree(place, 0, host)))? {
            return Ok(());
        }
        Err(Violation(format!("{place:?}: hosts still show different views after {most_ms} ms")))
    }

    /// Waits until a partition has acknowledged another record.
    pub fn wait_for_a_record(&mut self, place: PartitionId, most_ms: u64) -> Result<(), Violation> {
        let before = self.acknowledged(place);
        if self.wait(most_ms, |world| world.acknowledged(place) > before)? {
            return Ok(());
        }
        Err(Violation(format!("{place:?} has acknowledged no record for {most_ms} ms")))
    }

    /// The term of a partition's replica on a host; 0 if there is none.
    pub fn term(&self, host: usize, place: PartitionId) -> u64 {
        let standings = self.hosts[host].node().map(|node| node.raft_statuses()).unwrap_or_default();
        let found = standings.iter().find(|one| (one.topic_id, one.partition) == place);
        found.map_or(0, |standing| standing.term)
    }

    /// Compares what nodes show as committed with everything shown before.
    pub fn look(&mut self) -> Result<(), Violation> {
        self.compare()
    }

    /// Asks for a leadership transfer to a host.
    pub fn hand_to(&mut self, place: PartitionId, host: usize) {
        let image = self.newest_image().unwrap_or_default();
        let raft_id = image.partition(place.0, place.1).and_then(|found| found.raft_id_on(self.nodes[host]));
        self.ask_to_lead(place, raft_id.unwrap_or_default());
    }

    /// Cuts these hosts off from all others, but not from each other and from clients.
    pub fn cut_off(&mut self, hosts: &[usize]) {
        for host in hosts {
            for other in (0..self.hosts.len()).filter(|other| !hosts.contains(other)) {
                self.network.cut(self.nodes[*host], self.nodes[other]);
                self.network.cut(self.nodes[other], self.nodes[*host]);
            }
        }
    }

    /// Slows down one direction between two hosts. Messages in flight arrive even if the connection is cut.
    pub fn slow_way(&mut self, from: usize, to: usize, ms: u64) {
        self.network.slow(self.nodes[from], self.nodes[to], ms * 1000);
    }

    /// Loses this many of a thousand messages.
    pub fn lose_messages(&mut self, of_a_thousand: u64) {
        self.network.weather = Weather { loss: of_a_thousand * 1000, ..Weather::default() };
    }

    /// Repairs the network and the disks.
    pub fn mend(&mut self) {
        self.heal();
    }

    /// Makes all disks sync slowly, up to this many ms.
    pub fn slow_disks(&mut self, ms: u64) {
        (0..self.hosts.len()).for_each(|host| self.slow_disk(host, ms));
    }

    /// Makes one disk sync slowly.
    pub fn slow_disk(&mut self, host: usize, ms: u64) {
        self.hosts[host].flush_us = ms * 1000;
    }

    /// Makes a host read all older entries from its disk, and each read take this many ms.
    pub fn slow_reads(&mut self, host: usize, ms: u64) {
        self.hosts[host].disk.set_cold(true);
        self.hosts[host].read_delay_us = ms * 1000;
    }

    /// Lets a host's reads of older entries fail for lack of file descriptors and memory, or work again.
    pub fn starve_reads(&mut self, host: usize, starves: bool) {
        self.hosts[host].reads_lack_resources = starves;
    }

    /// Pauses a host.
    pub fn stand_still(&mut self, host: usize, ms: u64) {
        self.hosts[host].paused_until_us = self.now_us + ms * 1000;
    }

    /// Cuts the power of hosts at the same moment, or only ends their processes, and starts them again after this many
    /// ms.
    pub fn fail(&mut self, hosts: &[usize], loses_power: bool, ms: u64) {
        for host in hosts {
            self.fall(*host, loses_power);
            self.at(ms * 1000, Event::Start(*host));
        }
    }

    /// Cuts the power of hosts as [`World::fail`] does, but no unsynced write happens to reach their disks.
    pub fn lose_all_unsynced(&mut self, hosts: &[usize], ms: u64) {
        for host in hosts {
            self.forget_page_cache(*host);
            let disk = self.hosts[*host].disk.only_synced();
            self.stop_host(*host, disk, true);
            self.at(ms * 1000, Event::Start(*host));
        }
    }

    /// Makes a host find damage in a partition's log.
    pub fn damage(&mut self, host: usize, (topic, partition): PartitionId) {
        let image = self.newest_image().unwrap_or_default();
        let replica = image.partition(topic, partition).and_then(|found| found.raft_id_on(self.nodes[host]));
        self.rotten.insert((topic, partition), (host, replica.unwrap_or_default()));
        self.rotted.insert((host, (topic, partition)));
        let visit = move |node: &Arc<Node>, _, effects: &mut Effects| {
            if let Some(replica) = node.partition(topic, partition) {
                let (path, reason) = ("a segment".into(), "made by the story".to_owned());
                replica.read_failed(StorageError::Corrupt { path, position: 0, reason }, effects);
            }
        };
        self.inside(0, host, ProcessEvent::Client(Box::new(visit)));
    }

    /// Makes a host fail to read the controller's log until its next start.
    pub fn fail_controller(&mut self, host: usize) {
        let visit = |node: &Arc<Node>, _, effects: &mut Effects| {
            let (what, reason) = ("the controller's log".to_owned(), "an injected failure".to_owned());
            node.controller().read_failed(StorageError::Poisoned { what, reason }, effects);
        };
        self.inside(0, host, ProcessEvent::Client(Box::new(visit)));
    }

    /// Whether a host knows everything that the controller decided.
    pub fn is_up_to_date(&self, host: usize) -> bool {
        self.hosts[host].node().is_some_and(|node| Some(node.image()) == self.newest_image())
    }

    /// Ends the story: the cluster must recover completely and have everything that it acknowledged.
    pub fn end(mut self) -> Result<(), Violation> {
        self.settle()
    }
}
