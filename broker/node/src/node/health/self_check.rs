//! Finds out whether this node's disk or links are slow or broken, and demotes the node if so.
//!
//! A leader with a slow disk or a bad link slows down all its partitions, and Raft does not replace it. No fixed
//! threshold fits every disk and network. So at each tick the node compares its own throughput with what the others
//! report, and its view of the links with theirs. The result is its [`NodeReport`], which its heartbeats carry.
//!
//! A *demoted* node transfers its leaderships to nodes that are not demoted. Each repeated demotion lasts twice as
//! long, so that leaderships do not keep moving. This is advice to Raft, and no safety rule depends on it.
//!
//! Invariant: a node is send-only at most as long as it is isolated, and the length of a demotion stays within its
//! limits.

use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::context::NodeContext;
use crate::limits::{
    BROKEN_LINK_TICKS, FIRST_DEMOTION_MS, LEAST_PEER_WINDOW_BYTES, LINK_PROBE_BYTES, LONGEST_DEMOTION_MS,
    MISSING_MEMORY_NAMED_MS, SLOW_DISK_NAMED_MS, SLOW_LINKS_NAMED_MS,
};
use crate::node::health::link_check::{self, LinkProgress};
use crate::node::health::throughput::{FlushAges, ThroughputMeter};
use crate::node::local::LocalNode;
use crate::node::peers::peer_list::PeerList;
use crate::node::peers::peer_loss;
use crate::node::space::disk_shares::DiskShares;
use crate::peer::reports::{NodeReport, Throughput};

/// Measures the disk and the links of this node, and demotes the node while they are slow or broken.
#[derive(Default)]
pub(crate) struct SelfCheck {
    state: Mutex<Measurements>,
}

/// What the check remembers between two ticks.
#[derive(Default)]
struct Measurements {
    flush_ages: FlushAges,
    flushes: ThroughputMeter,
    background: ThroughputMeter,
    background_bytes: u64,
    deliveries: ThroughputMeter,
    slow_disk_until: Monotonic,
    slow_links_until: Monotonic,
    /// The most bytes that this node's links delivered in one measurement while they counted as slow.
    slow_links_bytes: u64,
    /// For how many ticks this node has had no working link to a peer that other nodes reach.
    cut_ticks: u32,
    /// For how many ticks this node has had no peer with which heartbeats pass in both directions.
    isolated_ticks: u32,
    /// For how many ticks this node has received no heartbeat, although its peers answer its requests.
    send_only_ticks: u32,
    /// The size of the last message that this node dropped for lack of memory, and until when it reports that.
    missing_memory: Option<(u64, Monotonic)>,
    demoted_until: Monotonic,
    /// How long this node stays demoted once it is healthy again.
    demotion_ms: u64,
}

impl Measurements {
    /// Demotes this node. Each repeated demotion lasts twice as long, so that leaderships do not keep moving.
    fn demote(&mut self, now: Monotonic) {
        let mut is_forgotten = self.demoted_until.after_ms(LONGEST_DEMOTION_MS) <= now;
        if planted!(DemotionNeverLonger) {
            is_forgotten = true;
        }
        if is_forgotten {
            self.demotion_ms = 0;
        }
        if self.demoted_until <= now {
            self.demotion_ms *= 2;
        }
        self.demotion_ms = self.demotion_ms.clamp(FIRST_DEMOTION_MS, LONGEST_DEMOTION_MS);
        self.demoted_until = now.after_ms(self.demotion_ms);
    }
}

impl SelfCheck {
    /// Checks the links and the disk of this node, resizes the replication windows, and stores the node's new report.
    /// Call it at each tick.
    pub(crate) fn check(
        &self,
        local: &LocalNode,
        disk_shares: &DiskShares,
        peer_list: &PeerList,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) {
        let own = local.node_id();
        let peers = local.context.peers.nodes();
        let mut report = NodeReport { is_congested: local.store.above_unsynced_limit(), ..NodeReport::default() };
        report.unheard = peers.iter().copied().filter(|peer| !local.is_alive(*peer)).collect();
        local
            .context
            .reports
            .retain(|node_id| peers.binary_search(&node_id).is_ok() && !report.unheard.contains(&node_id));
        let links = link_check::check_links(local, &peers, outbox);
        self.check_throughput(local, &mut report, &links, &peers, clock.now);
        report.stalled = links.stalled;
        if let Some((bytes, until)) = self.state.lock().missing_memory
            && clock.now < until
        {
            report.missing_memory_bytes = bytes;
        }
        self.check_connectivity(local, peer_list, &mut report, &peers, clock.now);

        let before = local.context.reports.of(own).unwrap_or_default();
        log_changes(&before, &report);
        let has_new_stall = report.stalled.iter().any(|peer| !before.stalled.contains(peer));
        local.context.reports.set(own, report);
        if has_new_stall {
            // This wakes the leaders, which may have to step down.
            peer_loss::node_lost(local, disk_shares, own, clock, outbox);
        }
    }

    /// Whether this node has exchanged heartbeats with no peer for several seconds. The peers may also all be down.
    pub(crate) fn is_isolated(&self) -> bool {
        self.state.lock().isolated_ticks >= BROKEN_LINK_TICKS
    }

    /// Notes that this node has dropped a peer's message of `bytes` bytes for lack of memory. Its heartbeats report
    /// that for a while.
    pub(crate) fn note_missing_memory(&self, bytes: usize, now: Monotonic) {
        self.state.lock().missing_memory = Some((bytes as u64, now.after_ms(MISSING_MEMORY_NAMED_MS)));
    }

    /// Panics if the counters of ticks or the length of the demotion contradict each other.
    pub(crate) fn check_invariants(&self) {
        let state = self.state.lock();
        assert!(state.send_only_ticks <= state.isolated_ticks, "this node is send-only for longer than it is isolated");
        assert_eq!(
            state.slow_links_bytes > 0,
            state.slow_links_until > Monotonic(0),
            "slow links lack their throughput"
        );

        let was_demoted = state.demoted_until > Monotonic(0);
        let lengths = if was_demoted { FIRST_DEMOTION_MS..=LONGEST_DEMOTION_MS } else { 0..=0 };
        assert!(lengths.contains(&state.demotion_ms), "a demotion lasts {} ms", state.demotion_ms);
    }

    /// Adds to a report how the flushes and the deliveries of this node keep up, and whether that makes it slow.
    fn check_throughput(
        &self,
        local: &LocalNode,
        report: &mut NodeReport,
        links: &LinkProgress,
        peers: &[i32],
        now: Monotonic,
    ) {
        let nodes = peers.len() + 1;
        let check = &mut *self.state.lock();
        let appended_bytes = local.context.flush.appended_bytes();
        let unflushed_bytes = local.context.flush.bytes() as u64;
        let (flushed_bytes, waited_ticks) = check.flush_ages.tick(appended_bytes, unflushed_bytes);
        let flushes = check.flushes.tick(flushed_bytes, waited_ticks.max(local.context.deadlines.missed_ticks()));
        // With more logs or more background work, entries would wait this long here too.
        let flush_ms = local.store.journal_queue().estimate().flush_time().as_millis() as u64;
        report.flushes = Throughput { wait_ms: flushes.wait_ms.max(flush_ms), ..flushes };

        let background_bytes = local.store.journal_queue().done_bytes();
        let background = check.background.tick(background_bytes - check.background_bytes, 0);
        check.background_bytes = background_bytes;

        // A running flush may be nearly done, and background work may be what keeps the disk busy.
        let at_best = Throughput { bytes: flushes.bytes.max(unflushed_bytes).max(background.bytes), ..flushes };
        // Ignore a backlog below the minimum replication window: it cannot saturate a disk.
        if is_slow(local, at_best, |other| other.flushes, LEAST_PEER_WINDOW_BYTES, nodes) {
            check.slow_disk_until = now.after_ms(SLOW_DISK_NAMED_MS);
        }

        report.deliveries = check.deliveries.tick(links.delivered_bytes, links.waited_ticks);
        // A node that has handed over sends no entries, so only probes can show whether its links are still slow.
        let was_slow = now < check.slow_links_until;
        if was_slow {
            link_check::probe_links(local, peers, check.slow_links_bytes);
        }
        // A link that delivers less than one probe may be stalled rather than slow; `check_links` handles that.
        let is_delivering =
            (links.has_entries_in_flight || was_slow) && report.deliveries.bytes >= LINK_PROBE_BYTES as u64;
        report.asks_for_probes = is_delivering && report.deliveries.is_behind();
        if is_delivering && is_slow(local, report.deliveries, |other| other.deliveries, 0, nodes) {
            check.slow_links_until = now.after_ms(SLOW_LINKS_NAMED_MS);
            if !was_slow {
                check.slow_links_bytes = 0;
            }
            check.slow_links_bytes = check.slow_links_bytes.max(report.deliveries.bytes);
        }

        report.has_slow_disk = now < check.slow_disk_until;
        report.has_slow_links = now < check.slow_links_until;
    }

    /// Adds to a report which links are broken, and whether this node is demoted.
    fn check_connectivity(
        &self,
        local: &LocalNode,
        peer_list: &PeerList,
        report: &mut NodeReport,
        peers: &[i32],
        now: Monotonic,
    ) {
        let mut check = self.state.lock();
        let cut_from = broken_peers(local, peers);
        check.cut_ticks = if cut_from.is_empty() { 0 } else { check.cut_ticks.saturating_add(1) };
        // Several stalled links show this end to be at fault, without the probes of the others.
        let stalled_links = cut_from.iter().filter(|peer| report.stalled.contains(peer)).count();
        if check.cut_ticks >= BROKEN_LINK_TICKS || stalled_links > 1 {
            report.cut_from = cut_from;
        }

        let is_isolated = exchanges_no_heartbeats(local, peers, &report.unheard);
        check.isolated_ticks = if is_isolated { check.isolated_ticks.saturating_add(1) } else { 0 };

        // After a cut, the requests of this node may work some seconds before the others have connected again.
        let seems_send_only =
            is_isolated && report.unheard.len() == peers.len() && peer_list.others_have_controller(now);
        check.send_only_ticks = if seems_send_only { check.send_only_ticks.saturating_add(1) } else { 0 };
        report.is_send_only = check.send_only_ticks >= BROKEN_LINK_TICKS;
        if planted!(SendOnlyNodeServes) {
            report.is_send_only = false;
        }

        if report.is_slow() || has_worst_links(&local.context, &report.cut_from) {
            check.demote(now);
        }
        report.is_demoted = now < check.demoted_until;
    }
}

/// Whether this node's throughput is far below that of most other nodes. It is never so if half of the nodes would then
/// count as slow.
fn is_slow(
    local: &LocalNode,
    throughput: Throughput,
    throughput_of: fn(&NodeReport) -> Throughput,
    spare_bytes: u64,
    nodes: usize,
) -> bool {
    if planted!(SlowDiskLeads) {
        return false;
    }
    let table = local.context.reports.table();
    let others = table.0.iter().filter(|(node_id, _)| **node_id != local.node_id()).map(|(_, report)| report);
    let slow_nodes = 1 + others.clone().filter(|report| report.is_slow()).count();
    slow_nodes * 2 < nodes && throughput.is_slow_among(others.map(throughput_of), spare_bytes)
}

/// The nodes with which this one has no working link, although another node has one.
fn broken_peers(local: &LocalNode, peers: &[i32]) -> Vec<i32> {
    let image = local.image();
    let table = local.context.reports.table();
    // The others may not know a node that has never registered, and so not miss it.
    let registered = peers.iter().copied().filter(|peer| image.brokers.contains_key(peer));
    registered.filter(|peer| table.is_broken(local.node_id(), *peer) && table.is_connected(*peer)).collect()
}

/// Whether this node has at least as many broken links as a peer that it is cut off from. Both ends of a single broken
/// link are then demoted, so that the leaders reach all nodes; otherwise only the end with more broken links is.
fn has_worst_links(context: &NodeContext, cut_from: &[i32]) -> bool {
    if planted!(CutLinkIgnored) {
        return false;
    }
    let table = context.reports.table();
    cut_from.iter().any(|peer| table.broken_links(*peer) <= cut_from.len())
}

fn exchanges_no_heartbeats(local: &LocalNode, peers: &[i32], unheard: &[i32]) -> bool {
    let table = local.context.reports.table();
    let not_hearing_this = table.0.values().filter(|report| report.unheard.contains(&local.node_id())).count();
    !peers.is_empty() && unheard.len() + not_hearing_this >= peers.len()
}

fn log_changes(before: &NodeReport, report: &NodeReport) {
    for node_id in report.stalled.iter().filter(|peer| !before.stalled.contains(peer)) {
        tracing::warn!(
            node_id,
            "heartbeats reach another node, but entries do not; check the MTU and the firewalls on the way"
        );
    }
    if report.missing_memory_bytes > 0 && before.missing_memory_bytes == 0 {
        tracing::warn!(
            needed_bytes = report.missing_memory_bytes,
            "this node lacks the memory for a large record from its leader, so its replicas fall behind; give it more \
             memory"
        );
    }
    if report.is_send_only && !before.is_send_only {
        tracing::warn!(
            "no other node reaches this one, so it sends its clients away; check the way to its port for nodes"
        );
    }
    match (before.is_demoted, report.is_demoted) {
        (false, true) if report.has_slow_disk => {
            tracing::warn!("this node hands its leaderships over, because its disk is much slower than the others");
        }
        (false, true) if report.has_slow_links => {
            tracing::warn!("this node hands its leaderships over, because its links are much slower than the others");
        }
        (false, true) => {
            tracing::warn!(nodes = ?report.cut_from, "this node hands its leaderships over, because its links with other nodes are broken");
        }
        (true, false) => tracing::info!("this node has been well for a while, and takes leaderships again"),
        _ => {}
    }
}
