//! A node judges itself by the progress of its disk and its links, and says the result in its heartbeats.
//!
//! A node that is *set aside* hands its leaderships to nodes that are not. This is advice to Raft, and no rule of safety needs it.

use highwater_protocol::ids::Monotonic;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::{
    BROKEN_LINK_TICKS, FIRST_SET_ASIDE_MS, LEAST_PEER_WINDOW_BYTES, LINK_TEST_BYTES, LONGEST_SET_ASIDE_MS,
    SLOW_DISK_NAMED_MS, SLOW_LINKS_NAMED_MS,
};
use crate::node::Node;
use crate::node::health::link_check::LinkProgress;
use crate::node::health::throughput::{FlushAges, PaceMeter};
use crate::peer::reports::{NodeReport, Pace};

/// What the check remembers.
#[derive(Default)]
pub(crate) struct SelfCheck {
    flush_ages: FlushAges,
    flushes: PaceMeter,
    background: PaceMeter,
    background_bytes: u64,
    deliveries: PaceMeter,
    slow_disk_until: Monotonic,
    slow_links_until: Monotonic,
    /// The most bytes that this node's links delivered in one measurement while they counted as slow.
    slow_links_bytes: u64,
    /// For how long this node has missed a node that others reach.
    cut_ticks: u32,
    /// For how many ticks this node has had no peer with which heartbeats pass in both directions.
    pub(crate) isolated_ticks: u32,
    /// For how long it has heard no node, although they answer its requests.
    deaf_ticks: u32,
    /// The bytes of the last message for which it lacked the memory, and until when it reports that.
    pub(crate) missing_memory: Option<(u64, Monotonic)>,
    set_aside_until: Monotonic,
    /// How long this node stays demoted once it is healthy again.
    set_aside_ms: u64,
}

impl SelfCheck {
    /// Demotes this node. Each repeated demotion lasts twice as long, so that leaderships do not keep moving.
    fn set_aside(&mut self, now: Monotonic) {
        let mut is_forgotten = self.set_aside_until.after_ms(LONGEST_SET_ASIDE_MS) <= now;
        if planted!(SetAsideNeverLonger) {
            is_forgotten = true;
        }
        if is_forgotten {
            self.set_aside_ms = 0;
        }
        if self.set_aside_until <= now {
            self.set_aside_ms *= 2;
        }
        self.set_aside_ms = self.set_aside_ms.clamp(FIRST_SET_ASIDE_MS, LONGEST_SET_ASIDE_MS);
        self.set_aside_until = now.after_ms(self.set_aside_ms);
    }
}

impl Node {
    /// Whether a node should lead nothing that another one can lead, because its disk or its links are bad, or were so lately.
    pub fn is_set_aside(&self, node_id: i32) -> bool {
        self.context.reports.is_set_aside(node_id)
    }

    /// Looks after the windows and links, and writes the report of this node. Call it at each tick.
    pub(crate) fn check_self(&self, clock: Clock, outbox: &mut dyn Outbox) {
        let own = self.identity.node_id;
        let peers = self.context.peers.nodes();
        let mut report = NodeReport { is_congested: self.store.above_unsynced_limit(), ..NodeReport::default() };
        report.unheard = peers.iter().copied().filter(|peer| !self.is_alive(*peer)).collect();
        self.context
            .reports
            .retain(|node_id| peers.binary_search(&node_id).is_ok() && !report.unheard.contains(&node_id));
        let links = self.check_links(&peers, outbox);
        self.judge_pace(&mut report, &links, &peers, clock.now);
        report.stalled = links.stalled;
        if let Some((bytes, until)) = self.self_check.lock().missing_memory
            && clock.now < until
        {
            report.missing_memory_bytes = bytes;
        }
        self.judge(&mut report, &peers, clock.now);

        let before = self.context.reports.of(own).unwrap_or_default();
        log_changes(&before, &report);
        let has_new_stall = report.stalled.iter().any(|peer| !before.stalled.contains(peer));
        self.context.reports.set(own, report);
        if has_new_stall {
            // This wakes the leaders, which may have to step down.
            self.node_lost(own, clock, outbox);
        }
    }

    /// Adds to a report how the flushes and the deliveries of this node keep up, and whether that makes it slow.
    fn judge_pace(&self, report: &mut NodeReport, links: &LinkProgress, peers: &[i32], now: Monotonic) {
        let nodes = peers.len() + 1;
        let check = &mut *self.self_check.lock();
        let appended_bytes = self.appended_bytes();
        let unflushed_bytes = self.unflushed_bytes() as u64;
        let (flushed_bytes, waited_ticks) = check.flush_ages.tick(appended_bytes, unflushed_bytes);
        let flushes = check.flushes.tick(flushed_bytes, waited_ticks.max(self.missed_ticks()));
        // With more logs or more background work, entries would wait this long here too.
        let flush_ms = self.store.journal_queue().estimate().flush_time().as_millis() as u64;
        report.flushes = Pace { wait_ms: flushes.wait_ms.max(flush_ms), ..flushes };

        let background_bytes = self.store.journal_queue().done_bytes();
        let background = check.background.tick(background_bytes - check.background_bytes, 0);
        check.background_bytes = background_bytes;

        // A running flush may be nearly done, and background work may be what keeps the disk busy.
        let at_best = Pace { bytes: flushes.bytes.max(unflushed_bytes).max(background.bytes), ..flushes };
        // No disk is busy with as little as the least window.
        if self.is_slow(at_best, |other| other.flushes, LEAST_PEER_WINDOW_BYTES, nodes) {
            check.slow_disk_until = now.after_ms(SLOW_DISK_NAMED_MS);
        }

        report.deliveries = check.deliveries.tick(links.delivered_bytes, links.waited_ticks);
        // A node that has handed over sends no entries, so only tests can show whether its links are still slow.
        let was_slow = now < check.slow_links_until;
        if was_slow {
            self.test_links(peers, check.slow_links_bytes);
        }
        // Links that deliver less than a test may be stalled, which has another cure.
        let is_delivering =
            (links.has_entries_in_flight || was_slow) && report.deliveries.bytes >= LINK_TEST_BYTES as u64;
        report.asks_for_tests = is_delivering && report.deliveries.is_behind();
        if is_delivering && self.is_slow(report.deliveries, |other| other.deliveries, 0, nodes) {
            check.slow_links_until = now.after_ms(SLOW_LINKS_NAMED_MS);
            if !was_slow {
                check.slow_links_bytes = 0;
            }
            check.slow_links_bytes = check.slow_links_bytes.max(report.deliveries.bytes);
        }

        report.has_slow_disk = now < check.slow_disk_until;
        report.has_slow_links = now < check.slow_links_until;
    }

    /// Adds to a report which links are broken, and whether this node is set aside.
    fn judge(&self, report: &mut NodeReport, peers: &[i32], now: Monotonic) {
        let mut check = self.self_check.lock();
        let cut_from = self.cut_from(peers);
        check.cut_ticks = if cut_from.is_empty() { 0 } else { check.cut_ticks.saturating_add(1) };
        // Several stalled links show this end to be at fault, without the tests of the others.
        let stalled_links = cut_from.iter().filter(|peer| report.stalled.contains(peer)).count();
        if check.cut_ticks >= BROKEN_LINK_TICKS || stalled_links > 1 {
            report.cut_from = cut_from;
        }

        let is_isolated = self.exchanges_no_heartbeats(peers, &report.unheard);
        check.isolated_ticks = if is_isolated { check.isolated_ticks.saturating_add(1) } else { 0 };

        // After a cut, the requests of this node may work some seconds before the others have connected again.
        let seems_deaf = is_isolated && report.unheard.len() == peers.len() && self.others_have_controller(now);
        check.deaf_ticks = if seems_deaf { check.deaf_ticks.saturating_add(1) } else { 0 };
        report.is_deaf = check.deaf_ticks >= BROKEN_LINK_TICKS;
        if planted!(DeafNodeServes) {
            report.is_deaf = false;
        }

        if report.is_slow() || self.has_worst_links(&report.cut_from) {
            check.set_aside(now);
        }
        report.is_set_aside = now < check.set_aside_until;
    }

    /// Fewer than half of the nodes can be slow.
    fn is_slow(&self, pace: Pace, pace_of: fn(&NodeReport) -> Pace, spare_bytes: u64, nodes: usize) -> bool {
        if planted!(SlowDiskLeads) {
            return false;
        }
        let table = self.context.reports.table();
        let others = table.0.iter().filter(|(node_id, _)| **node_id != self.identity.node_id).map(|(_, report)| report);
        let slow_nodes = 1 + others.clone().filter(|report| report.is_slow()).count();
        slow_nodes * 2 < nodes && pace.is_slow_among(others.map(pace_of), spare_bytes)
    }

    /// The nodes with which this one has no working link, although another node has one.
    fn cut_from(&self, peers: &[i32]) -> Vec<i32> {
        let image = self.image();
        let table = self.context.reports.table();
        // The others may not know a node that has never registered, and so not miss it.
        let registered = peers.iter().copied().filter(|peer| image.brokers.contains_key(peer));
        registered.filter(|peer| table.is_broken(self.identity.node_id, *peer) && table.is_connected(*peer)).collect()
    }

    /// Both ends of a single broken link step aside, so that the leaders reach all nodes. If one end has more broken links than
    /// the other, only that one does.
    fn has_worst_links(&self, cut_from: &[i32]) -> bool {
        if planted!(CutLinkIgnored) {
            return false;
        }
        let table = self.context.reports.table();
        cut_from.iter().any(|peer| table.broken_links(*peer) <= cut_from.len())
    }

    fn exchanges_no_heartbeats(&self, peers: &[i32], unheard: &[i32]) -> bool {
        let table = self.context.reports.table();
        let deaf_to_this = table.0.values().filter(|report| report.unheard.contains(&self.identity.node_id)).count();
        !peers.is_empty() && unheard.len() + deaf_to_this >= peers.len()
    }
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
    if report.is_deaf && !before.is_deaf {
        tracing::warn!(
            "no other node reaches this one, so it sends its clients away; check the way to its port for nodes"
        );
    }
    match (before.is_set_aside, report.is_set_aside) {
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
