//! Probes the connections to other nodes, and resizes their replication windows.
//!
//! Heartbeats are small and have a connection of their own, so they do not show whether entries get through. A *probe*
//! is a frame that follows the entries on their connection, and whose arrival the receiver reports at once.
//! `crate::peer::link` times the probes of one connection; this file decides when to send them, and sums up all links
//! of the node.
//!
//! One late link may be the fault of either end, so only the delay that two links share counts against this node.

use std::cmp::Reverse;
use std::sync::Arc;

use crate::base::outbox::Outbox;
use crate::context::NodeContext;
use crate::limits::{LARGEST_LINK_PROBE_BYTES, LINK_PROBE_BYTES};
use crate::node::health::stuck_disks::StuckDisks;
use crate::node::local::LocalNode;
use crate::peer::frame::PeerMessage;
use crate::peer::queue::{Lane, PeerQueue};
use crate::peer::reports::LinkProbe;
use crate::peer::window::Priority;

/// Number of late links that show that this node is at fault. A single late link may be the fault of either end.
const WITNESSES: usize = 2;

/// What the links of a node have done in one tick.
#[derive(Default)]
pub(crate) struct LinkProgress {
    /// The nodes to which a connection for entries is stalled.
    pub(crate) stalled: Vec<i32>,
    pub(crate) delivered_bytes: u64,
    /// The number of ticks for which the probes to at least [`WITNESSES`] nodes have been in flight.
    pub(crate) waited_ticks: u32,
    pub(crate) has_entries_in_flight: bool,
}

/// What the connections for records to one node have done in one tick.
#[derive(Default)]
struct Delivery {
    bytes: u64,
    waited_ticks: u32,
}

/// Whether a live peer receives nothing over the connection for `lane`. A proxy or a firewall may have dropped the
/// connection, so reconnecting may help.
pub(crate) fn is_connection_dead(local: &LocalNode, stuck_disks: &StuckDisks, to: i32, lane: Lane) -> bool {
    let Some(report) = local.context.reports.of(to) else { return false };
    if lane == Lane::Control {
        return report.unheard.contains(&local.node_id()) && !stuck_disks.is_deposed(local);
    }
    local.peer_queue(to).is_some_and(|queue| queue.watches[&lane].is_dead())
}

/// Probes the links to `peers`, updates their replication windows, and returns their progress. Call it at each tick.
pub(super) fn check_links(local: &LocalNode, peers: &[i32], outbox: &mut dyn Outbox) -> LinkProgress {
    answer_probe_requests(local, peers);
    let flush_time = local.store.journal_queue().estimate().flush_time();
    let mut progress = LinkProgress::default();
    let mut deliveries = Vec::new();
    for &peer in peers {
        let Some(queue) = local.peer_queue(peer) else { continue };
        let report = local.context.reports.of(peer);
        if report.as_ref().is_some_and(|report| !report.unheard.contains(&local.node_id())) {
            send_probes(&local.context, peer, &queue, outbox);
            deliveries.push(Delivery::take(&queue));
            progress.has_entries_in_flight |= queue.bytes_in_flight() > 0;
        }
        if queue.watches.values().any(|watch| watch.is_stalled()) {
            progress.stalled.push(peer);
        }

        // With `flush.mode=os`, confirmations do not wait for the follower's disk.
        let is_congested = report.is_some_and(|report| report.is_congested);
        let last_admitted = if is_congested { Priority::Small } else { Priority::Move };
        queue.window.tick(last_admitted, flush_time);
        queue.window.serve(outbox);
    }

    deliveries.sort_unstable_by_key(|delivery| Reverse(delivery.waited_ticks));
    progress.waited_ticks = deliveries.get(WITNESSES - 1).map_or(0, |delivery| delivery.waited_ticks);
    // If the wait of a link does not count, its bytes would look quick.
    if progress.waited_ticks == 0 {
        deliveries.retain(|delivery| delivery.waited_ticks == 0);
    }
    progress.delivered_bytes = deliveries.iter().map(|delivery| delivery.bytes).fold(0, u64::saturating_add);
    progress
}

/// Probes a slow node's links with about twice `bytes`, so that they count as slow until they can deliver more.
pub(super) fn probe_links(local: &LocalNode, peers: &[i32], bytes: u64) {
    let probe_bytes = (bytes as usize).saturating_mul(2).clamp(LINK_PROBE_BYTES, LARGEST_LINK_PROBE_BYTES);
    for queue in witness_queues(local, peers) {
        queue.watches[&Lane::Appends(0)].suspect(probe_bytes);
    }
}

fn send_probes(context: &NodeContext, peer: i32, queue: &PeerQueue, outbox: &mut dyn Outbox) {
    if queue.window.holds_up_commits() {
        queue.suspect();
    }
    for (&lane, watch) in &queue.watches {
        let Some((number, bytes)) = watch.tick(context.heartbeats.incarnation) else { continue };
        // The internal lane has no large packets to probe, and its entries should not wait.
        let padding = if lane == Lane::Internal { Vec::new() } else { vec![0; bytes] };
        let lane_number = lane.number().expect("a lane for entries has a number");
        let probe = LinkProbe { number, padding: padding.into(), lane: lane_number };
        context.peers.send_on(lane, peer, &PeerMessage::LinkProbe(probe), outbox);
    }
}

/// Sends a series of large probes if a peer's deliveries are behind and this node sends less. Without that comparison,
/// the peer could not tell whether it is slow or only busier.
fn answer_probe_requests(local: &LocalNode, peers: &[i32]) {
    let own = local.node_id();
    let table = local.context.reports.table();
    let Some(own_throughput) = table.0.get(&own).map(|report| report.deliveries) else { return };
    let asking = table.0.values().filter(|report| report.asks_for_probes);
    let Some(bytes) = asking.map(|report| report.deliveries.bytes).min() else { return };
    drop(table);
    if !own_throughput.is_behind() && (own_throughput.bytes..LARGEST_LINK_PROBE_BYTES as u64).contains(&bytes) {
        for queue in witness_queues(local, peers) {
            queue.watches[&Lane::Appends(0)].begin_series(bytes as usize);
        }
    }
}

fn witness_queues(local: &LocalNode, peers: &[i32]) -> Vec<Arc<PeerQueue>> {
    let own = local.node_id();
    // Each node takes the next ones, so that no node gets all probes.
    let (lower, higher) = peers.split_at(peers.partition_point(|peer| *peer < own));
    let alive = higher.iter().chain(lower).filter(|peer| local.is_alive(**peer));
    alive.take(WITNESSES).filter_map(|peer| local.peer_queue(*peer)).collect()
}

impl Delivery {
    fn take(queue: &PeerQueue) -> Self {
        let mut delivery = Self::default();
        for (_, watch) in queue.watches.range(Lane::Appends(0)..) {
            let (bytes, waited_ticks) = watch.take_progress();
            delivery.bytes = delivery.bytes.saturating_add(bytes);
            delivery.waited_ticks = delivery.waited_ticks.max(waited_ticks);
        }
        delivery
    }
}
