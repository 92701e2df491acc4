//! Heartbeats between nodes. Sending and receiving them takes no replica's lock. When a node falls silent, the
//! partitions that it led look for new leaders.
//!
//! In a large cluster, a node sends frequent heartbeats only to a few *watchers*, and rare ones to all others. A
//! watcher that misses them tells everyone, and each node then asks the silent one itself. So the cost of an idle node
//! does not grow with the cluster.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;

use crate::limits::{
    ABANDONED_MS, HEARTBEAT_MS, HEARTBEATS_AT_A_TIME, PROBE_MS, SILENCE_MS, SLOWEST_HEARTBEAT_MS, STABLE_MS,
};
use crate::peer::frame::{DiskSpace, Heartbeat};

#[derive(Default)]
struct PeerState {
    last_heard: Monotonic,
    /// When the node counts as silent, unless a heartbeat comes.
    silent_at: Monotonic,
    /// The node sends only rare heartbeats to this one.
    is_rarely_heard: bool,
    /// The node is one of this node's watchers.
    is_watcher: bool,
    /// When the node gets its next heartbeat.
    next_heartbeat: Monotonic,
    /// Since when the node has been alive without interruption.
    alive_since: Monotonic,
    incarnation: u64,
    is_alive: bool,
    is_stopping: bool,
    /// The node says that it is drained or leaving.
    is_inactive: bool,
    disk_space: DiskSpace,
    /// When the node last said that its disk is full.
    full_at: Option<Monotonic>,
    follower_rate: Option<u64>,
    /// Whether the node has been silent for [`ABANDONED_MS`], so that no segments are kept for it.
    is_abandoned: bool,
    /// DNS does not have the node's address yet, so clients cannot reach it.
    awaits_dns: bool,
}

/// What a heartbeat changes.
pub(crate) struct HeartbeatNews {
    /// The node was silent before, or this is its first heartbeat.
    pub(crate) is_back: bool,
    /// The heartbeat comes from a new process.
    pub(crate) has_restarted: bool,
}

/// A node that has fallen silent.
pub(crate) struct SilentNode {
    pub(crate) node_id: i32,
    /// Whether the node had announced that it would stop.
    pub(crate) is_expected: bool,
    /// Whether other nodes may not notice the silence for a while, and should be told.
    pub(crate) is_news: bool,
}

impl PeerState {
    fn can_lead(&self) -> bool {
        self.is_alive && !self.is_stopping
    }

    fn is_stable(&self) -> bool {
        self.can_lead() && !self.awaits_dns && self.alive_since.after_ms(STABLE_MS) <= self.last_heard
    }

    fn was_heard_lately(&self, now: Monotonic) -> bool {
        self.last_heard.after_ms(SILENCE_MS) > now
    }

    fn was_full_lately(&self) -> bool {
        self.full_at.is_some_and(|full_at| full_at.after_ms(STABLE_MS) > self.last_heard)
    }

    fn is_exhausted(&self) -> bool {
        self.is_alive && self.disk_space == DiskSpace::Exhausted
    }
}

#[derive(Default)]
struct HeartbeatState {
    peers: BTreeMap<i32, PeerState>,
    next_heartbeat: Monotonic,
}

impl HeartbeatState {
    fn is_large(&self) -> bool {
        self.peers.len() > HEARTBEATS_AT_A_TIME
    }
}

/// What this node knows about which other nodes are alive.
pub(crate) struct Heartbeats {
    /// Random number that identifies this run of the process.
    pub(crate) incarnation: u64,
    state: Mutex<HeartbeatState>,
    /// Whether the disk of any peer is exhausted, so that a Produce need not take the lock to find out.
    is_any_exhausted: AtomicBool,
    /// Whether any peer is abandoned, so that a Raft message need not take the lock to find out.
    is_any_abandoned: AtomicBool,
}

impl Heartbeats {
    pub(crate) fn new(incarnation: u64) -> Self {
        Self {
            incarnation,
            state: Mutex::default(),
            is_any_exhausted: AtomicBool::new(false),
            is_any_abandoned: AtomicBool::new(false),
        }
    }

    /// Sets the nodes whose heartbeats are expected from now on, in the order of their ids.
    pub(crate) fn set_peers(&self, own: i32, others: &[i32], now: Monotonic) {
        let peers = &mut self.state.lock().peers;
        peers.retain(|node_id, _| others.contains(node_id));

        let successor = others.partition_point(|other| *other < own);
        let count = others.len();
        // Near and far ids, so that some watchers are in other racks, whether racks have every third id or a block of
        // them.
        let watcher_distances = [0, 1, count / 3 + 1, count * 2 / 3];
        for (position, node_id) in others.iter().enumerate() {
            let peer = peers.entry(*node_id).or_insert_with(|| PeerState {
                last_heard: now,
                alive_since: now,
                ..PeerState::default()
            });
            let distance = (position + count - successor) % count;
            peer.is_watcher = watcher_distances.contains(&distance);
        }
    }

    /// Records a heartbeat and returns what it changes; `None` if the sender is no peer.
    pub(crate) fn receive(&self, from: i32, heartbeat: &Heartbeat, now: Monotonic) -> Option<HeartbeatNews> {
        let mut state = self.state.lock();
        let peer = state.peers.get_mut(&from)?;
        let is_new_process = peer.incarnation != heartbeat.incarnation;
        let news = HeartbeatNews { is_back: !peer.is_alive, has_restarted: is_new_process && peer.incarnation != 0 };

        if news.is_back || is_new_process {
            peer.alive_since = now;
            // A node that is back should not wait long to hear from this one.
            peer.next_heartbeat = now;
        }

        let next_in_ms = heartbeat.next_in_ms.min(SLOWEST_HEARTBEAT_MS);
        peer.last_heard = now;
        peer.silent_at = now.after_ms(next_in_ms + SILENCE_MS);
        peer.is_rarely_heard = next_in_ms > 0;
        peer.is_alive = true;
        peer.is_abandoned = false;

        peer.incarnation = heartbeat.incarnation;
        peer.is_stopping = heartbeat.is_stopping;
        peer.is_inactive = heartbeat.is_inactive;
        peer.follower_rate = heartbeat.follower_rate;
        peer.disk_space = heartbeat.disk_space();
        if peer.disk_space != DiskSpace::Enough {
            peer.full_at = Some(now);
        }
        Some(news)
    }

    /// Restarts the heartbeat timeout of a node. A node that already counts as lost stays lost.
    pub(crate) fn postpone_silence(&self, node_id: i32, now: Monotonic) {
        if let Some(peer) = self.state.lock().peers.get_mut(&node_id) {
            peer.silent_at = peer.silent_at.max(now.after_ms(SILENCE_MS));
        }
    }

    /// Shortens the heartbeat timeout of a node that one of its watchers has reported as silent. Returns whether to ask
    /// that node for a heartbeat now.
    pub(crate) fn suspect(&self, node_id: i32, now: Monotonic) -> bool {
        let mut state = self.state.lock();
        let deadline = now.after_ms(PROBE_MS);
        let Some(peer) = state.peers.get_mut(&node_id) else { return false };
        if !peer.is_alive || !peer.is_rarely_heard || peer.silent_at <= deadline {
            return false;
        }

        peer.silent_at = deadline;
        true
    }

    /// Marks a node as lost without waiting for its silence. Returns `None` if that was known, otherwise whether the
    /// node had announced that it would stop.
    pub(crate) fn mark_lost(&self, node_id: i32) -> Option<bool> {
        let mut state = self.state.lock();
        let peer = state.peers.get_mut(&node_id)?;
        if !peer.is_alive {
            return None;
        }

        peer.is_alive = false;
        Some(peer.is_stopping)
    }

    /// Whether the node has sent a heartbeat recently.
    pub(crate) fn is_alive(&self, node_id: i32) -> bool {
        self.state.lock().peers.get(&node_id).is_some_and(|peer| peer.is_alive)
    }

    /// Whether a node has been silent for [`ABANDONED_MS`], so that no segments are kept for it.
    pub(crate) fn is_abandoned(&self, node_id: i32) -> bool {
        self.is_any_abandoned.load(Ordering::Relaxed)
            && self.state.lock().peers.get(&node_id).is_some_and(|peer| peer.is_abandoned)
    }

    /// Whether the node is alive and not about to stop.
    pub(crate) fn can_lead(&self, node_id: i32) -> bool {
        self.state.lock().peers.get(&node_id).is_some_and(PeerState::can_lead)
    }

    /// Whether the node's last heartbeat said that it is drained or leaving.
    pub(crate) fn is_inactive(&self, node_id: i32) -> bool {
        self.state.lock().peers.get(&node_id).is_some_and(|peer| peer.is_inactive)
    }

    /// Whether a node can lead, and has been alive long enough for clients to have reconnected to it.
    pub(crate) fn is_stable(&self, node_id: i32) -> bool {
        self.state.lock().peers.get(&node_id).is_some_and(PeerState::is_stable)
    }

    /// Records whether a node's DNS name still lacks its address. Clients cannot reach the node meanwhile, so a change
    /// restarts the time for which it counts as alive.
    pub(crate) fn set_awaits_dns(&self, node_id: i32, awaits_dns: bool) {
        if let Some(peer) = self.state.lock().peers.get_mut(&node_id)
            && peer.awaits_dns != awaits_dns
        {
            peer.awaits_dns = awaits_dns;
            peer.alive_since = peer.last_heard;
        }
    }

    /// Returns a node that is alive, and whose address DNS lacks.
    pub(crate) fn node_awaiting_dns(&self) -> Option<i32> {
        self.state.lock().peers.iter().find(|(_, peer)| peer.is_alive && peer.awaits_dns).map(|(node_id, _)| *node_id)
    }

    /// Whether the node's last heartbeat said that its disk is below its floor of free space.
    pub(crate) fn is_full(&self, node_id: i32) -> bool {
        self.state.lock().peers.get(&node_id).is_some_and(|peer| peer.disk_space != DiskSpace::Enough)
    }

    /// Whether the node has recently reported a disk below its floor of free space. This hysteresis keeps leaderships
    /// from moving back and forth while a disk is close to its floor.
    pub(crate) fn was_full_lately(&self, node_id: i32) -> bool {
        self.state.lock().peers.get(&node_id).is_some_and(PeerState::was_full_lately)
    }

    /// The nodes whose disks have no space even for followers; `None` if there are none.
    pub(crate) fn exhausted_nodes(&self) -> Option<Vec<i32>> {
        if !self.is_any_exhausted.load(Ordering::Relaxed) {
            return None;
        }

        let state = self.state.lock();
        let exhausted = state.peers.iter().filter(|(_, peer)| peer.is_exhausted());
        Some(exhausted.map(|(node_id, _)| *node_id).collect())
    }

    /// Returns the `follower.replication.throttled.rate` that a peer was started with, if any.
    pub(crate) fn follower_rate(&self, node_id: i32) -> Option<u64> {
        self.state.lock().peers.get(&node_id)?.follower_rate
    }

    /// The nodes that recently announced that they are about to stop.
    pub(crate) fn stopping_nodes(&self, now: Monotonic) -> Vec<i32> {
        let state = self.state.lock();
        let stopping = state.peers.iter().filter(|(_, peer)| peer.is_stopping && peer.was_heard_lately(now));
        stopping.map(|(node_id, _)| *node_id).collect()
    }

    /// Time of the node's last heartbeat, or of this node's start if there was none.
    pub(crate) fn last_heard(&self, node_id: i32) -> Monotonic {
        self.state.lock().peers.get(&node_id).map_or(Monotonic(0), |peer| peer.last_heard)
    }

    /// Returns the nodes that get a heartbeat now, each with the time until its next one, or 0 for the usual time.
    /// `may_be_rare` says whether they understand rare heartbeats.
    pub(crate) fn due(&self, now: Monotonic, may_be_rare: impl FnOnce() -> bool) -> Vec<(i32, u64)> {
        let mut state = self.state.lock();
        if state.next_heartbeat > now {
            return Vec::new();
        }
        state.next_heartbeat = now.after_ms(HEARTBEAT_MS);

        let mut rare_ms = 0;
        if state.is_large() && may_be_rare() {
            let others = state.peers.values().filter(|peer| !peer.is_watcher).count();
            rare_ms = (others.div_ceil(HEARTBEATS_AT_A_TIME / 2) as u64 * HEARTBEAT_MS).min(SLOWEST_HEARTBEAT_MS);
        }

        let mut due = Vec::new();
        for (node_id, peer) in &mut state.peers {
            if rare_ms > 0 && peer.next_heartbeat > now {
                continue;
            }
            let next_in_ms = if peer.is_watcher { 0 } else { rare_ms };
            peer.next_heartbeat = now.after_ms(next_in_ms);
            due.push((*node_id, next_in_ms));
        }
        due
    }

    /// Returns the time until a node gets its next heartbeat, or 0 for the usual time.
    pub(crate) fn next_in_ms(&self, node_id: i32, now: Monotonic) -> u64 {
        self.state.lock().peers.get(&node_id).map_or(0, |peer| peer.next_heartbeat.0.saturating_sub(now.0))
    }

    /// The nodes that fell silent since the last call.
    pub(crate) fn newly_silent(&self, now: Monotonic) -> Vec<SilentNode> {
        let mut state = self.state.lock();
        self.is_any_exhausted.store(state.peers.values().any(PeerState::is_exhausted), Ordering::Relaxed);

        let is_large = state.is_large();
        let mut silent = Vec::new();
        for (node_id, peer) in &mut state.peers {
            peer.is_abandoned = peer.last_heard.after_ms(ABANDONED_MS) <= now;
            if peer.is_alive && peer.silent_at <= now {
                peer.is_alive = false;
                let is_news = is_large && !peer.is_rarely_heard;
                silent.push(SilentNode { node_id: *node_id, is_expected: peer.is_stopping, is_news });
            }
        }
        self.is_any_abandoned.store(state.peers.values().any(|peer| peer.is_abandoned), Ordering::Relaxed);
        silent
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_stable_only_after_dns_has_had_its_address_for_a_while() {
        let heartbeats = Heartbeats::new(1);
        heartbeats.set_peers(1, &[2], Monotonic(0));
        let is_stable_after = |periods: u64| {
            heartbeats.receive(2, &Heartbeat::default(), Monotonic(0).after_ms(periods * STABLE_MS));
            heartbeats.is_stable(2)
        };

        heartbeats.set_awaits_dns(2, true);
        assert!(!is_stable_after(0) && !is_stable_after(2));
        assert_eq!(heartbeats.node_awaiting_dns(), Some(2));

        heartbeats.set_awaits_dns(2, false);
        assert!(!is_stable_after(2) && is_stable_after(3));
        assert_eq!(heartbeats.node_awaiting_dns(), None);
    }

    /// Heartbeats waited behind the votes of 1,700 partitions, so the two nodes that were left called each other
    /// silent.
    #[test]
    fn a_node_is_not_silent_while_its_votes_arrive() {
        let heartbeats = Heartbeats::new(1);
        heartbeats.set_peers(1, &[2], Monotonic(0));
        heartbeats.receive(2, &Heartbeat::default(), Monotonic(0));
        heartbeats.postpone_silence(2, Monotonic(500));
        assert!(heartbeats.newly_silent(Monotonic(1000)).is_empty());
        assert_eq!(heartbeats.newly_silent(Monotonic(1200)).len(), 1);

        heartbeats.postpone_silence(2, Monotonic(1300));
        assert!(!heartbeats.is_alive(2));
    }
}
