//! Log lines about nodes and planned moves. Every node writes them as its image changes.

use highwater_core::controller::image::Image;
use highwater_core::controller::operations::Mode;

/// Logs what a new image changes about nodes and moves.
pub(crate) fn log_node_changes(before: &Image, image: &Image) {
    for (node_id, node) in &image.operations.nodes {
        let known = before.operations.nodes.get(node_id).filter(|known| !known.is_removed());
        let address = node.address.as_str();
        match known {
            None if node.is_removed() => continue,
            None if !image.brokers.contains_key(node_id) => {
                tracing::info!(node_id, address, "node added; it may start now")
            }
            Some(known) if known.address != address => tracing::info!(node_id, address, "node has a new address"),
            _ => {}
        }
        match node.mode() {
            mode if mode == known.map_or(Mode::Active, |known| known.mode()) => {}
            Mode::Active => tracing::info!(node_id, "node is active again"),
            Mode::Drained => tracing::info!(node_id, "draining a node; its partitions get other leaders"),
            Mode::Leaving => tracing::info!(node_id, "removing a node; its replicas move to other nodes"),
            Mode::Stopping | Mode::Removed => tracing::info!(node_id, "node removed; its host may be switched off"),
        }
    }
    for (node_id, broker) in &image.brokers {
        match before.brokers.get(node_id) {
            None => tracing::info!(node_id, rack = broker.rack, "node joined the cluster"),
            Some(known) if known.directory_id != broker.directory_id => {
                tracing::info!(node_id, "node joined with another data directory; it copies its replicas");
            }
            Some(_) => {}
        }
    }
    if before.operations.voters != image.operations.voters {
        tracing::info!(voters = ?image.controller_voters(), "the controller gets other voters");
    }
    match (before.operations.moves.len(), image.operations.moves.len()) {
        (0, count @ 1..) => tracing::info!(count, "moving partitions as planned"),
        (1.., 0) => tracing::info!("no planned moves are left"),
        _ => {}
    }
}
