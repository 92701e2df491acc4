//! The operator: moves and recovers partitions, restarts nodes after disk errors, and adds missing replicas.

use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_core::controller::image::{Image, Partition};
use highwater_node::Node;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::AlterPartitionReassignmentsRequest;
use highwater_protocol::message::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};

use super::faults::stands_back;
use super::{COPIES, Event, ProcessEvent, SECOND, World};
use crate::host::Effects;

/// Time between two looks at the cluster.
const ROUND_US: u64 = 5 * SECOND;

impl World {
    /// Looks after every partition.
    pub(super) fn operate(&mut self) {
        self.at(ROUND_US, Event::Operate);
        let Some(image) = self.newest_image().filter(|_| self.is_operated) else { return };
        self.forget_rot(&image);
        self.recover_damaged(&image);
        self.forget_lost_disk(&image);
        self.bring_nodes_back(&image);
        self.switch_tiering(&image);
        for host in 0..self.hosts.len() {
            if self.wants_a_start(host) {
                self.crash(host, false);
            }
        }
        for topic in image.topics() {
            for partition in &topic.partitions {
                if let Some(nodes) = self.remedy(partition) {
                    self.reassign(&topic.name, partition.index, Some(nodes));
                }
            }
        }
    }

    /// Returns the nodes for a partition that lacks a replica.
    fn remedy(&mut self, partition: &Partition) -> Option<Vec<i32>> {
        let mut nodes: Vec<i32> = partition.nodes().collect();
        if !partition.reassigned_from.is_empty() || nodes.len() >= self.copies() {
            return None;
        }
        let others: Vec<i32> = self.nodes.iter().filter(|node_id| !nodes.contains(node_id)).copied().collect();
        nodes.extend(self.chance.pick(&others));
        Some(nodes)
    }

    /// Moves a random partition, or cancels a move.
    pub(super) fn move_one(&mut self) -> bool {
        let places = self.all_places();
        let Some(place) = self.chance.pick(&places).copied().filter(|place| !self.rotten.contains_key(place)) else {
            return false;
        };
        let image = self.newest_image().unwrap_or_default();
        let Some(name) = image.topic_by_id(place.0).map(|topic| topic.name.clone()) else { return false };
        let mut nodes = self.nodes.clone();
        let wanted = usize::try_from(self.chance.between(2, 4)).unwrap_or(COPIES);
        while nodes.len() > wanted {
            let goes = usize::try_from(self.chance.below(nodes.len() as u64)).unwrap_or(0);
            nodes.remove(goes);
        }
        let first = usize::try_from(self.chance.below(nodes.len() as u64)).unwrap_or(0);
        nodes.rotate_left(first);
        let is_called_off = self.chance.below(8) == 0;
        self.reassign(&name, place.1, (!is_called_off).then_some(nodes));
        true
    }

    pub(super) fn reassign(&mut self, name: &str, index: i32, nodes: Option<Vec<i32>>) {
        let Some(host) = self.any() else { return };
        let partition = ReassignablePartition { partition_index: index, replicas: nodes };
        let topic = ReassignableTopic { name: name.to_owned(), partitions: vec![partition] };
        let request = AlterPartitionReassignmentsRequest {
            allow_replication_factor_change: true,
            topics: vec![topic],
            ..AlterPartitionReassignmentsRequest::default()
        };
        let visit = move |node: &Arc<Node>, clock, effects: &mut Effects| {
            drop(node.send_to_controller(Request::AlterPartitionReassignments(request), clock, effects));
        };
        self.inside(0, host, ProcessEvent::Client(Box::new(visit)));
    }

    /// Number of replicas that a partition should have.
    pub(super) fn copies(&self) -> usize {
        COPIES.min(self.nodes.len())
    }

    /// The newest image that any node has.
    pub(super) fn newest_image(&self) -> Option<Arc<Image>> {
        let images = self.hosts.iter().filter_map(|host| host.node()).map(|node| {
            let standing = node.raft_statuses().into_iter().find(|standing| standing.topic_id.is_nil());
            (standing.map(|standing| standing.committed), node.image())
        });
        images.max_by_key(|(committed, _)| *committed).map(|(_, image)| image)
    }

    /// Partitions whose replicas on a host are offline.
    pub(super) fn broken_on(&self, host: usize) -> Vec<PartitionId> {
        let partitions = self.hosts[host].node().map(|node| node.partitions()).unwrap_or_default();
        let broken = partitions.into_iter().filter(|partition| Arc::clone(partition).state().offline.is_some());
        broken.map(|partition| (partition.key().topic_id, partition.key().partition)).collect()
    }

    /// Whether a restart may help the offline replicas of a host.
    fn wants_a_start(&self, host: usize) -> bool {
        let partitions = self.hosts[host].node().map(|node| node.partitions()).unwrap_or_default();
        partitions.into_iter().any(|partition| {
            let place = (partition.key().topic_id, partition.key().partition);
            let reason = partition.state().offline;
            reason.is_some_and(|reason| !stands_back(&reason) && !self.is_rotten(host, place))
        })
    }
}
