//! Builds this node's heartbeats from the state of its parts, and sends them. `crate::cluster::heartbeats` decides when
//! they are due.
//!
//! Invariant: sending a heartbeat takes no replica's lock, so a node that waits for its disk still counts as alive.

use highwater_core::controller::operations::Mode;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::URGENT_FLUSH_WAIT_MS;
use crate::node::health::clock_check::ClockCheck;
use crate::node::health::stuck_disks::StuckDisks;
use crate::node::hosting::copy_rates;
use crate::node::local::LocalNode;
use crate::node::space::disk_shares::DiskShares;
use crate::node::space::full_disks;
use crate::peer::frame::{Heartbeat, PeerMessage};

/// The parts of a node whose state its heartbeats report.
pub(super) struct HeartbeatSender<'a> {
    pub(super) local: &'a LocalNode,
    pub(super) disk_shares: &'a DiskShares,
    pub(super) clock_check: &'a ClockCheck,
    pub(super) stuck_disks: &'a StuckDisks,
}

impl HeartbeatSender<'_> {
    /// Sends waiting announcements, and a heartbeat if one is due. This takes no replica's lock, so a busy node still
    /// counts as alive.
    pub(super) fn send_due(&self, clock: Clock, outbox: &mut dyn Outbox) {
        self.local.context.leaders.send_unsent(&self.local.context.peers, outbox);
        let is_urgent =
            self.local.is_stopping() || self.local.context.delays.flush_wait_ms(clock.now) >= URGENT_FLUSH_WAIT_MS;
        let may_be_rare = || !is_urgent && self.local.image().has_base_level();
        for (node_id, next_in_ms) in self.local.context.heartbeats.due(clock.now, may_be_rare) {
            self.send_timed(node_id, Heartbeat { next_in_ms, ..self.heartbeat() }, clock, outbox);
        }
    }

    /// Sends a heartbeat before the next regular one is due.
    pub(super) fn send_extra(&self, to: i32, heartbeat: Heartbeat, clock: Clock, outbox: &mut dyn Outbox) {
        let next_in_ms = self.local.context.heartbeats.next_in_ms(to, clock.now);
        self.send_timed(to, Heartbeat { next_in_ms, ..heartbeat }, clock, outbox);
    }

    /// Adds what a heartbeat has to tell this particular peer, and sends it. Without the report on directories, the
    /// peer would conclude that this node has seen nothing of its directory.
    pub(super) fn send_to(&self, to: i32, mut heartbeat: Heartbeat, outbox: &mut dyn Outbox) {
        heartbeat.announcements = self.local.context.leaders.last_announcement(to);
        heartbeat.directories = Some(self.local.context.progress.report(to, self.local.store.durable_sequence()));
        if let Some(queue) = self.local.peer_queue(to) {
            queue.report_arrivals(&mut heartbeat);
            heartbeat.pending_bytes = queue.window.pending_bytes();
        }
        self.local.context.peers.send(to, &PeerMessage::Heartbeat(Box::new(heartbeat)), outbox);
    }

    pub(super) fn heartbeat(&self) -> Heartbeat {
        Heartbeat {
            disk_space: full_disks::disk_space(&self.local.store).into(),
            disk_share: self.disk_shares.offered_share(self.local),
            follower_rate: copy_rates::fixed_follower_rate(self.local),
            incarnation: self.local.context.heartbeats.incarnation,
            is_stopping: self.local.is_stopping(),
            is_inactive: self.local.image().operations.mode(self.local.node_id()) != Mode::Active,
            has_stuck_disk: self.stuck_disks.contains(self.local.node_id()),
            report: self.local.context.reports.of(self.local.node_id()).map(Box::new),
            memory: Some(Box::new(self.local.context.memory.report())),
            ..Heartbeat::default()
        }
    }

    /// Sends a heartbeat with the readings of both clocks.
    fn send_timed(&self, to: i32, mut heartbeat: Heartbeat, clock: Clock, outbox: &mut dyn Outbox) {
        let cannot_sign = self.clock_check.cannot_sign(self.local, self.local.node_id());
        heartbeat.clock = Some(Box::new(self.local.context.clocks.report(clock, cannot_sign)));
        heartbeat.delays = Some(self.local.context.delays.report(to, clock.now));
        self.send_to(to, heartbeat, outbox);
    }
}
