//! Adding missing replicas when brokers join.

use super::change::{Change, Kind};
use super::image::Image;
use super::placement::{AvoidedNodes, Placement};

/// Adds replicas to topics that have fewer than they should.
pub(super) fn changes(image: &Image, avoided: &AvoidedNodes) -> Vec<Change> {
    let alive = image.alive_brokers();
    let mut placement = Placement::of(image).avoiding(avoided);
    let mut changes = Vec::new();
    for topic in image.topics().filter(|topic| topic.target_replicas > 0) {
        let replication_factor = usize::try_from(topic.target_replicas).unwrap_or(usize::MAX).min(alive);
        placement.start_topic(&topic.partitions);
        for partition in &topic.partitions {
            if partition.replicas.len() >= replication_factor || !partition.reassigned_from.is_empty() {
                continue;
            }
            let nodes = placement.add_replicas(partition.nodes().collect(), replication_factor);
            changes.push(partition.moved_to(&nodes, &mut placement.next_replica).changed(topic.id));
        }
    }

    if !changes.is_empty() {
        changes.push(Kind::NextReplica(placement.next_replica).into());
    }
    changes
}
