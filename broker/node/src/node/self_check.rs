//! A node judges itself by the progress of its disk and its links, and says the result in its heartbeats.
//!
//! A node that is *set aside* hands its leaderships to nodes that are not. This is advice to Raft, and no rule of safety needs it.

use highwater_protocol::ids::Monotonic;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::cluster::disk_watch::DiskWatch;
use crate::limits::{BROKEN_LINK_TICKS, FIRST_SET_ASIDE_MS, LONGEST_SET_ASIDE_MS, SLOW_DISK_NAMED_MS};
use crate::node::Node;
use crate::peer::frame::PeerMessage;
use crate::peer::queue::Lane;
use crate::peer::reports::{NodeReport, RecentFlushes};
use crate::peer::window::Priority;

/// What the check remembers.
#[derive(Default)]
pub(crate) struct SelfCheck {
    disk: DiskWatch,
    slow_disk_until: Monotonic,
    /// For how long this node has missed a node that others reach.
    cut_ticks: u32,
    /// For how long heartbeats have passed in both directions with no node.
    pub(super) isolated_ticks: u32,
    /// For how long it has heard no node, although they answer its requests.
    deaf_ticks: u32,
    set_aside_until: Monotonic,
    /// How long it stays aside once it is well.
    set_aside_ms: u64,
}

impl SelfCheck {
    /// Each repeat lasts twice as long, so that leaderships do not go round.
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
        report.stalled = self.check_links(&peers, outbox);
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

    /// Returns the nodes that entries do not reach.
    fn check_links(&self, peers: &[i32], outbox: &mut dyn Outbox) -> Vec<i32> {
        let own = self.identity.node_id;
        let mut stalled = Vec::new();
        for &peer in peers {
            let Some(queue) = self.peer_queue(peer) else { continue };
            let report = self.context.reports.of(peer);
            if report.as_ref().is_some_and(|report| !report.unheard.contains(&own))
                && let Some(test) = queue.link.tick(self.context.heartbeats.incarnation)
            {
                self.context.peers.send_on(Lane::TESTED, peer, &PeerMessage::LinkTest(test), outbox);
            }

            // With `flush.mode=os`, confirmations do not wait for the follower's disk.
            let is_congested = report.is_some_and(|report| report.is_congested);
            let last_admitted = if is_congested { Priority::Small } else { Priority::Move };
            if queue.link.is_stalled() {
                stalled.push(peer);
            }
            queue.window.tick(last_admitted);
            queue.window.serve(outbox);
        }
        stalled
    }

    /// Adds to a report what follows from comparing this node with the others.
    fn judge(&self, report: &mut NodeReport, peers: &[i32], now: Monotonic) {
        let mut check = self.self_check.lock();
        let (count, bytes) = self.context.flush.totals();
        let waits_for_disk = self.unflushed_bytes() > 0 || self.missed_ticks() > 0;
        report.flushes = check.disk.tick(count, bytes, waits_for_disk);
        if self.is_disk_slow(report.flushes, peers.len() + 1) {
            check.slow_disk_until = now.after_ms(SLOW_DISK_NAMED_MS);
        }
        report.has_slow_disk = now < check.slow_disk_until;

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

        if report.has_slow_disk || self.has_worst_links(&report.cut_from) {
            check.set_aside(now);
        }
        report.is_set_aside = now < check.set_aside_until;
    }

    fn is_disk_slow(&self, flushes: RecentFlushes, nodes: usize) -> bool {
        if planted!(SlowDiskLeads) {
            return false;
        }
        let table = self.context.reports.table();
        let others = table.0.iter().filter(|(node_id, _)| **node_id != self.identity.node_id).map(|(_, report)| report);
        let slow_nodes = 1 + others.clone().filter(|report| report.has_slow_disk).count();
        slow_nodes * 2 < nodes && flushes.is_slow_among(others.map(|report| report.flushes))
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
    if report.is_deaf && !before.is_deaf {
        tracing::warn!(
            "no other node reaches this one, so it sends its clients away; check the way to its port for nodes"
        );
    }
    match (before.is_set_aside, report.is_set_aside) {
        (false, true) if report.has_slow_disk => {
            tracing::warn!("this node hands its leaderships over, because its disk is much slower than the others");
        }
        (false, true) => {
            tracing::warn!(nodes = ?report.cut_from, "this node hands its leaderships over, because its links with other nodes are broken");
        }
        (true, false) => tracing::info!("this node has been well for a while, and takes leaderships again"),
        _ => {}
    }
}
