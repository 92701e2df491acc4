//! Comparisons between nodes during a run, and the final check: the cluster must recover completely and have everything
//! that it acknowledged.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::internal_topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::view::View;
use highwater_node::Node;
use highwater_protocol::ids::{Offset, PartitionId};
use highwater_storage::reader::Isolation::ReadUncommitted;

use super::faults::{is_of_the_disk, stands_back};
use super::reads::Fetched;
use super::transactions::TIMEOUT_US;
use super::{Event, Meanwhile, SECOND, World};
use crate::client::batches;
use crate::host::Host;
use crate::ledger::Violation;

/// Time for the cluster to recover once there are no more faults.
const RECOVERY_US: u64 = 120 * SECOND;
/// Time without requests at the end, after which all partitions hibernate.
const REST_US: u64 = 20 * SECOND;
/// Bytes read at once.
const READ_BYTES: usize = 1 << 20;

impl World {
    /// Compares what every node shows as committed with everything shown before, and checks that no replica is offline
    /// without a reason.
    pub(super) fn compare(&mut self) -> Result<(), Violation> {
        for host in 0..self.hosts.len() {
            let Some(node) = self.hosts[host].node().cloned() else { continue };
            if let Some(reason) = node.controller().state().offline {
                self.excuse(host, PartitionId::default(), &reason)?;
            }
            let raft_ids: BTreeMap<PartitionId, u64> =
                node.raft_statuses().iter().map(|one| ((one.topic_id, one.partition), one.raft_id)).collect();
            for partition in node.partitions() {
                let place = (partition.key().topic_id, partition.key().partition);
                if let Some(reason) = Arc::clone(&partition).state().offline {
                    self.excuse(host, place, &reason)?;
                }
                let Some(view) = shown(&node, place).filter(|_| !self.is_forgotten(place)) else { continue };
                let process = (host, self.hosts[host].lives);
                let raft_id = raft_ids.get(&place).copied().unwrap_or_default();
                let before = self.watch.shows(process, raft_id, place, view)?;
                let mut at = before.high_watermark.max(view.log_start).max(self.given_up(place));
                while at < view.high_watermark {
                    let Some(bytes) = self.fetch(host, place, view, at, READ_BYTES)? else { break };
                    let watch = &mut self.watch;
                    let next = batches(place, view, at, bytes, &mut |batch| watch.sees(host, place, &batch.header))?;
                    let is_compacted = Arc::clone(&partition).topic_config().compacts();
                    if next <= at && (partition.serving().is_none() || is_compacted) {
                        // The replica received segment files, and learns only later that the leader has trimmed the
                        // beginning. Or compaction has removed everything up to the end.
                        break;
                    }
                    if next <= at && node.image().mirrors.topic(&partition.key().topic).is_some() {
                        // A filler is committed, and the batch after it is not yet.
                        break;
                    }
                    if next <= at {
                        return Err(Violation(format!(
                            "{place:?} on host {host} shows no records from {at:?} on, but its view is {view:?}"
                        )));
                    }
                    at = next;
                }
            }
        }
        Ok(())
    }

    /// Fails if a replica is offline for another reason than its disk.
    fn excuse(&self, host: usize, place: PartitionId, reason: &str) -> Result<(), Violation> {
        if is_of_the_disk(reason) || stands_back(reason) || self.is_rotten(host, place) {
            return Ok(());
        }
        Err(Violation(format!("{place:?} on host {host} is offline, and its disk is not the reason: {reason}")))
    }

    /// Reads a partition on a host. Returns `None` if its records are not available now.
    pub(super) fn fetch(
        &mut self,
        host: usize,
        place: PartitionId,
        view: View,
        from: Offset,
        most: usize,
    ) -> Result<Option<Bytes>, Violation> {
        let partition = self.hosts[host].node().and_then(|node| node.partition(place.0, place.1));
        let Some(partition) = partition else { return Ok(None) };
        let found = partition.find(from..view.high_watermark, most, true, ReadUncommitted);
        Ok(match self.read_found(host, &partition, from..view.high_watermark, found)? {
            Fetched::Batches { bytes, .. } => Some(bytes),
            Fetched::Nothing => Some(Bytes::new()),
            Fetched::Unavailable => None,
        })
    }

    /// Ends all faults. The cluster must recover and have everything that it acknowledged, now and once more after all
    /// nodes were restarted.
    pub(super) fn settle(&mut self) -> Result<(), Violation> {
        self.is_disturbed = false;
        self.is_operated = true;
        self.heal();
        self.end_slowness();
        self.bucket.trouble = None;
        for host in 0..self.hosts.len() {
            // Only a restart repairs a node's replica of the controller.
            let is_broken = self.hosts[host].node().is_some_and(|node| node.controller().state().offline.is_some());
            if is_broken {
                self.fall(host, false);
            }
        }
        self.become_whole()?;
        (0..self.hosts.len()).for_each(|host| self.fall(host, false));
        self.become_whole()?;
        if self.tiering_plan.is_some() { self.settle_bucket() } else { Ok(()) }
    }

    fn become_whole(&mut self) -> Result<(), Violation> {
        self.is_quiet = false;
        // A paused host handles its messages and ticks only after the pause.
        let awake = self.hosts.iter().map(|host| host.paused_until_us).max().unwrap_or_default();
        self.pass(awake.max(self.now_us))?;
        for host in 0..self.hosts.len() {
            self.hosts[host].drift_by(0, self.now_us);
            let after = self.chance.below(SECOND);
            self.at(after, Event::Start(host));
        }
        let written: Vec<u64> = self.places().into_iter().map(|place| self.ledger.count(place)).collect();
        self.transactors.iter_mut().for_each(|one| one.has_ended_one = false);
        let until = self.now_us + RECOVERY_US;
        while let Err(violation) = self.find_unwell(&written) {
            if self.now_us >= until {
                return Err(violation);
            }
            self.pass(self.now_us + SECOND)?;
        }
        self.is_quiet = true;
        self.set_clocks();
        self.close_transactors();
        self.pass(self.now_us + REST_US)?;
        let until = self.now_us + TIMEOUT_US;
        while let Err(violation) = self.find_unstable() {
            if self.now_us >= until {
                return Err(violation);
            }
            self.pass(self.now_us + SECOND)?;
        }
        self.settle_queues()?;
        // A node that has just recovered may be taking its leaderships back.
        let until = self.now_us + TIMEOUT_US;
        while self.now_us < until && !self.all_places().into_iter().all(|place| self.is_served(place)) {
            self.pass(self.now_us + SECOND)?;
        }
        let mut log_starts = BTreeMap::new();
        for place in self.all_places() {
            log_starts.extend(self.settle_one(place)?.map(|start| (place, start)));
        }
        self.settle_security()?;
        self.settle_schemas()?;
        self.settle_transactions(&log_starts)?;
        // A very late message may have woken a partition.
        let until = self.now_us + REST_US;
        while let Err(violation) = self.find_restless() {
            if self.now_us >= until {
                return Err(violation);
            }
            self.pass(self.now_us + SECOND)?;
        }
        Ok(())
    }

    /// Checks that every partition takes writes, has all its replicas and is not moving.
    fn find_unwell(&mut self, written: &[u64]) -> Result<(), Violation> {
        let after = format!("{} s after the last fault", RECOVERY_US / SECOND);
        if let Some(down) = self.hosts.iter().find(|host| host.node().is_none()) {
            return Err(Violation(format!("node {} is not running {after}", down.node_id)));
        }
        if self.old_directory.is_some() {
            return Err(Violation(format!("a node with an earlier directory does not serve {after}")));
        }
        if self.topics.is_empty() {
            return Err(Violation(format!("there are no topics {after}")));
        }
        for (place, written) in self.places().into_iter().zip(written.iter().chain(std::iter::repeat(&0))) {
            if self.ledger.count(place) <= *written {
                return Err(Violation(format!("{place:?} accepts no writes {after}")));
            }
        }
        if let Some(stuck) = self.transactors.iter().find(|one| !one.has_ended_one) {
            return Err(Violation(format!(
                "the producer {} is stuck at {:?} {after}",
                stuck.session.id,
                stuck.steps.front()
            )));
        }
        let image = self.newest_image().unwrap_or_default();
        if let Some(fenced) = image.brokers.values().find(|broker| broker.is_fenced) {
            return Err(Violation(format!("node {} is fenced {after}", fenced.node_id)));
        }
        if !self.all_nodes_stay() || !image.operations.moves.is_empty() {
            return Err(Violation(format!("operations have not finished {after}: {:?}", image.operations)));
        }
        for topic in image.topics() {
            let is_known = |host: &Host| {
                let node = host.node();
                node.is_some_and(|node| topic.partitions.iter().all(|one| node.leader(topic.id, one.index).is_some()))
            };
            if let Some(host) = self.hosts.iter().find(|host| !is_known(host)) {
                let (name, node_id) = (&topic.name, host.node_id);
                return Err(Violation(format!("node {node_id} does not know the leaders of {name} {after}")));
            }
        }
        for place in self.all_places() {
            let Some(partition) = image.partition(place.0, place.1) else { continue };
            let is_moving =
                [partition.joining.len(), partition.leaving.len(), partition.reassigned_from.len()] != [0; 3];
            if is_moving || partition.replicas.len() != self.copies() {
                return Err(Violation(format!("{place:?} has not all its replicas {after}: {partition:x?}")));
            }
        }
        match (0..self.hosts.len()).find_map(|host| Some((host, self.broken_on(host).first().copied()?))) {
            Some((host, place)) => Err(Violation(format!("{place:?} on host {host} is offline {after}"))),
            None => Ok(()),
        }
    }

    fn is_served(&mut self, place: PartitionId) -> bool {
        let Some(leader) = self.leader(place) else { return false };
        let Some(node) = self.hosts[leader].node() else { return false };
        let Some(partition) = node.partition(place.0, place.1) else { return false };
        partition.serving().is_some()
    }

    /// Checks that the log has every acknowledged record and is the same on all nodes. Returns the log start, unless
    /// the log is damaged.
    fn settle_one(&mut self, place: PartitionId) -> Result<Option<i64>, Violation> {
        let after = "after the cluster has recovered";
        let leader = self.leader(place).ok_or_else(|| Violation(format!("{place:?} has no leader {after}")))?;
        let partition = self.hosts[leader].node().and_then(|node| node.partition(place.0, place.1));
        let Some(serving) = partition.and_then(|one| one.serving()) else {
            return Err(Violation(format!("the leader of {place:?} does not serve {after}")));
        };
        let view = serving.view;
        if self.rotten.contains_key(&place) {
            // The host may not have noticed the damage.
            return Ok(None);
        }
        let log = self.records(leader, place, Meanwhile::Idle)?;
        let log_start = view.log_start.max(self.given_up(place)).0;
        self.ledger.find_missing(place, log_start.., &log)?;
        let image = self.newest_image().unwrap_or_default();
        for host in 0..self.hosts.len() {
            let is_here = image.partition(place.0, place.1).is_some_and(|one| one.has_replica_on(self.nodes[host]));
            let other = self.hosts[host].node().and_then(|node| shown(node, place));
            if other != is_here.then_some(view) {
                return Err(Violation(format!(
                    "{place:?}: host {host} shows {other:?}, but the leader {view:?} {after}"
                )));
            }
            if is_here && host != leader && self.records(host, place, Meanwhile::Idle)? != log {
                return Err(Violation(format!("{place:?}: host {host} has other records than the leader {after}")));
            }
        }
        Ok(Some(log_start))
    }

    /// Checks that idle partitions hibernate.
    fn find_restless(&self) -> Result<(), Violation> {
        for host in self.hosts.iter().filter(|_| self.hosts.len() > 1) {
            let standings = host.node().map(|node| node.raft_statuses()).unwrap_or_default();
            if let Some(restless) = standings.iter().find(|standing| !standing.is_hibernating) {
                return Err(Violation(format!(
                    "node {} has an idle replica that does not hibernate: {restless:x?}",
                    host.node_id
                )));
            }
        }
        Ok(())
    }

    /// All partitions, except the controller's.
    pub(super) fn all_places(&self) -> Vec<PartitionId> {
        let image = self.newest_image().unwrap_or_default();
        let coordinators = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].into_iter().filter_map(|name| image.topic(name));
        let groups = coordinators.map(|topic| (topic.id, topic.partitions.len()));
        let groups = groups.flat_map(|(topic, count)| (0..).take(count).map(move |one| (topic, one)));
        self.places().into_iter().chain(groups).collect()
    }
}

/// What a node shows as committed, whether it leads or not.
fn shown(node: &Arc<Node>, (topic, partition): PartitionId) -> Option<View> {
    node.partition(topic, partition).and_then(|replica| replica.committed())
}
