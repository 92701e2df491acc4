//! The cluster of a draw, with the topic that takes its load.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::CreateTopicsRequest;
use highwater_protocol::message::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use uuid::Uuid;

use super::Draw;
use crate::ledger::Violation;
use crate::world::{DiskSpeed, SECOND, World};

/// A new cluster or topic has this long to become healthy.
const WARM_UP_US: u64 = 60 * SECOND;

pub(super) struct Cluster {
    pub(super) world: World,
    pub(super) topic: Uuid,
    nodes: usize,
}

#[derive(PartialEq, Eq)]
pub(super) struct Leadership {
    pub(super) host: usize,
    term: u64,
}

impl Cluster {
    /// Returns a healthy cluster in which the preferred replicas lead.
    pub(super) fn start(draw: &Draw) -> Result<Self, Violation> {
        let mut world = World::new(draw.seed, draw.nodes as i32);
        world.set_workers(draw.workers);
        world.set_disk_speed(Some(DiskSpeed { rate: draw.first_rate, ..draw.disk }));
        world.set_round_trip(draw.round_trip_us);
        world.stop_comparing();

        let world = world.scheduled()?;
        let topic = world.node(0).random_id();
        let mut cluster = Self { world, topic, nodes: draw.nodes };
        cluster.warm_up()?;
        cluster.create_topic(draw)?;
        cluster.warm_up()?;
        Ok(cluster)
    }

    /// Returns why the cluster is not healthy, if it is not.
    pub(super) fn health_problem(&self) -> Option<&'static str> {
        let observer = self.world.node(0);
        for host in 0..self.nodes {
            let node = self.world.node(host);
            let node_id = node.identity().node_id;
            if node.is_demoted(node_id) {
                return Some("a node is demoted");
            }
            if !node.is_ready() || !observer.is_alive(node_id) {
                return Some("a node is missing");
            }
        }

        for topic in observer.image().topics() {
            for partition in &topic.partitions {
                if observer.leader(topic.id, partition.index).is_none() {
                    return Some("a partition has no leader");
                }
                if !observer.out_of_sync_nodes(topic.id, partition.index).is_empty() {
                    return Some("a replica is out of sync");
                }
            }
        }
        None
    }

    /// The leaders of all partitions and of the controller.
    pub(super) fn leaderships(&self) -> BTreeMap<PartitionId, Leadership> {
        let mut leaderships = BTreeMap::new();
        for host in 0..self.nodes {
            for status in self.world.node(host).raft_statuses() {
                if status.is_leader {
                    leaderships.insert((status.topic_id, status.partition), Leadership { host, term: status.term });
                }
            }
        }
        leaderships
    }

    fn warm_up(&mut self) -> Result<(), Violation> {
        let deadline_us = self.world.now_us() + WARM_UP_US;
        while let Some(problem) = self.health_problem().or_else(|| self.pending_move()) {
            if self.world.now_us() > deadline_us {
                return Err(Violation(format!("the cluster does not warm up: {problem}")));
            }
            self.world.live(100)?;
        }
        Ok(())
    }

    fn pending_move(&self) -> Option<&'static str> {
        let observer = self.world.node(0);
        for topic in observer.image().topics() {
            for partition in &topic.partitions {
                if !partition.joining.is_empty() {
                    return Some("a replica is still joining");
                }
                let leader = observer.leader(topic.id, partition.index);
                if leader.map(|leader| leader.node_id) != partition.nodes().next() {
                    return Some("a preferred replica does not lead");
                }
            }
        }
        None
    }

    fn create_topic(&mut self, draw: &Draw) -> Result<(), Violation> {
        let id = self.topic;
        let request = CreateTopicsRequest { topics: vec![topic_of(draw)], ..CreateTopicsRequest::default() };
        let host = self.world.controller()?;
        let pending = self.world.visit(host, |node, clock, effects| {
            let fixed = Arc::clone(node.static_config());
            let request = Request::CreateTopics { request, ids: vec![id], fixed };
            Some(Box::pin(node.send_to_controller(request, clock, effects)))
        });
        let reply = self.world.response(pending)?;

        if !self.world.wait(WARM_UP_US / 1000, |world| world.node(0).image().topic_by_id(id).is_some())? {
            return Err(Violation(format!("the topic is not created: {reply:?}")));
        }
        Ok(())
    }
}

fn topic_of(draw: &Draw) -> CreatableTopic {
    CreatableTopic {
        name: "sweep".to_owned(),
        num_partitions: draw.partitions,
        replication_factor: draw.replicas as i16,
        configs: vec![
            setting("min.insync.replicas", draw.min_insync_replicas),
            setting("flush.mode", draw.flush_mode),
            setting("cleanup.policy", if draw.compacts { "compact" } else { "delete" }),
            setting("max.message.bytes", 32 << 20),
            // The load is short, and only sealed segments are compacted.
            setting("segment.ms", 1000),
        ],
        ..CreatableTopic::default()
    }
}

fn setting(name: &str, value: impl ToString) -> CreatableTopicConfig {
    CreatableTopicConfig { name: name.to_owned(), value: Some(value.to_string()) }
}
