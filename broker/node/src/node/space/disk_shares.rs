//! Admits records only as far as the disks have space for them.
//!
//! A disk shows records only once they are written, and leaders on several nodes fill it at the same time. So each node
//! offers every leader, itself included, a share of its free space. A leader counts the bytes that it admits, and stops
//! when a share is used up. Each tick renews the share of its own disk, and each heartbeat that of the sender's.
//! Heartbeats also say how many bytes are still on their way, so that no space is offered twice.
//!
//! Many threads write records at once, as leaders and as followers. Each counts its bytes before it looks at the free
//! space, so that together they never take the reserve that the journal and the controller's log depend on.
//!
//! Invariant: the limit that a Produce reads without the lock is never above the share of any peer.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use highwater_storage::store::Store;
use parking_lot::Mutex;

use crate::base::ids::ReplicaKey;
use crate::limits::DISK_SHARES;
use crate::node::local::LocalNode;
use crate::node::space::full_disks::{self, follower_reserve, free_bytes_for_followers};
use crate::peer::frame::Heartbeat;

/// Admits records within the shares of free space that the disks of the cluster offer. It counts all admitted bytes,
/// and keeps the values of that count at which each share ends.
pub(crate) struct DiskShares {
    admitted_bytes: AtomicU64,
    /// The value of `admitted_bytes` at which this node's disk reaches its floor of free space. One batch may cross it,
    /// so that the node reports a full disk.
    floor_at: AtomicU64,
    /// The value of `admitted_bytes` at which the share of this node's own disk is used up.
    own_end: AtomicU64,
    peers: Mutex<BTreeMap<i32, PeerShare>>,
    /// The lowest `end` of any peer's share, so that a Produce need not take the lock.
    first_peer_end: AtomicU64,
    /// The bytes of all [`PendingWrite`]s.
    writing_bytes: AtomicU64,
}

/// Records that are about to be written. They count as used space until this is dropped, so drop it after the write.
pub struct PendingWrite<'a> {
    shares: &'a DiskShares,
    bytes: u64,
}

impl Drop for PendingWrite<'_> {
    fn drop(&mut self) {
        self.shares.writing_bytes.fetch_sub(self.bytes, Ordering::AcqRel);
    }
}

/// The share of a peer's disk that its last heartbeat offered to this node.
struct PeerShare {
    /// The value of `admitted_bytes` at which the share of the peer's disk is used up.
    end: u64,
    /// The bytes that the peer has admitted and still has to send to this node.
    incoming_bytes: u64,
}

impl Default for DiskShares {
    fn default() -> Self {
        Self {
            admitted_bytes: AtomicU64::new(0),
            floor_at: AtomicU64::new(u64::MAX),
            own_end: AtomicU64::new(u64::MAX),
            peers: Mutex::default(),
            first_peer_end: AtomicU64::new(u64::MAX),
            writing_bytes: AtomicU64::new(0),
        }
    }
}

impl DiskShares {
    /// Forgets the share of a peer that is lost.
    pub(crate) fn forget_peer(&self, node_id: i32) {
        self.set_peer(node_id, None);
    }

    /// Forgets the shares of all nodes but `others`. The next heartbeat updates `first_peer_end`.
    pub(crate) fn retain_peers(&self, others: &[i32]) {
        self.peers.lock().retain(|node_id, _| others.contains(node_id));
    }

    /// Counts records that are about to be appended to a partition that is led here, or returns why they do not fit.
    pub(crate) fn admit_records(
        &self,
        local: &LocalNode,
        key: &ReplicaKey,
        bytes: u64,
    ) -> Result<PendingWrite<'_>, String> {
        if let Some(reason) = full_disks::why_no_space(local, key) {
            return Err(reason);
        }
        let write = self.begin_write(&local.store, bytes).ok_or_else(|| why_too_large(&local.store, bytes))?;

        let admitted_bytes = &self.admitted_bytes;
        loop {
            let before = admitted_bytes.load(Ordering::Acquire);
            self.check_shares(local, key, before, bytes)?;
            if admitted_bytes.compare_exchange(before, before + bytes, Ordering::AcqRel, Ordering::Acquire).is_ok() {
                return Ok(write);
            }
        }
    }

    /// Counts records that are about to be written. Returns `None` if they and the other pending writes would take
    /// space of the reserve.
    pub(crate) fn begin_write(&self, store: &Store, bytes: u64) -> Option<PendingWrite<'_>> {
        // The count comes first, so that a write that ends meanwhile may be subtracted twice, but is not missed.
        let other_bytes = self.writing_bytes.fetch_add(bytes, Ordering::AcqRel);
        let write = PendingWrite { shares: self, bytes };

        let space = store.check_space();
        if free_bytes_for_followers(&space).saturating_sub(other_bytes + bytes) < follower_reserve(&space) {
            return None;
        }
        Some(write)
    }

    /// The bytes that each leader may add to the disk of this node; `None` if the floor is switched off.
    pub(crate) fn offered_share(&self, local: &LocalNode) -> Option<u64> {
        let space = local.store.check_space();
        if space.floor == 0 {
            return None;
        }
        let usable = space.usable().saturating_sub(self.incoming_bytes());
        let leaders = (local.peers_count() as u64 + 1).min(DISK_SHARES);
        if leaders == 1 {
            return Some(usable.saturating_sub(follower_reserve(&space)));
        }

        // Leaders may still use their last shares while the next ones are on their way, so these have only half of the
        // space.
        let above_floor = usable.saturating_sub(space.floor).saturating_sub(space.journal_file) / 2;
        let below_floor = usable.min(space.floor).saturating_sub(follower_reserve(&space));
        Some((above_floor + below_floor) / leaders)
    }

    /// Renews the share of this node's own disk. Call it at each tick.
    pub(crate) fn renew_own_share(&self, local: &LocalNode) {
        // The count comes first, so that a concurrent batch may be subtracted twice, but is not missed.
        let admitted_bytes = self.admitted_bytes.load(Ordering::Acquire);
        let Some(share) = self.offered_share(local) else { return };
        let space = local.store.check_space();
        let above_floor = space.usable().saturating_sub(space.floor);

        self.floor_at.store(admitted_bytes.saturating_add(above_floor), Ordering::Release);
        self.own_end.store(admitted_bytes.saturating_add(share), Ordering::Release);
    }

    /// Updates this node's share of a peer's free disk space from the peer's heartbeat. The entries that the peer has
    /// not confirmed yet count against the share.
    pub(crate) fn renew_peer_share(&self, local: &LocalNode, node_id: i32, heartbeat: &Heartbeat) {
        let admitted_bytes = self.admitted_bytes.load(Ordering::Acquire);
        let pending_bytes = local.peer_queue(node_id).map_or(0, |queue| queue.window.pending_bytes());
        let left = heartbeat.disk_share.unwrap_or(u64::MAX).saturating_sub(pending_bytes);
        let end = admitted_bytes.saturating_add(left);
        self.set_peer(node_id, Some(PeerShare { end, incoming_bytes: heartbeat.pending_bytes }));
    }

    /// Panics if the lock-free limit would admit bytes beyond the share of a peer, or a write is still pending.
    pub(crate) fn check_invariants(&self) {
        let first_peer_end = self.first_peer_end.load(Ordering::Acquire);
        for (node_id, share) in self.peers.lock().iter() {
            assert!(first_peer_end <= share.end, "records could exceed the share of node {node_id} unnoticed");
        }
        assert_eq!(self.writing_bytes.load(Ordering::Acquire), 0, "a write is pending after its call has returned");
    }

    /// Sets the share of a peer's disk, or removes it if `share` is `None`.
    fn set_peer(&self, node_id: i32, share: Option<PeerShare>) {
        let mut peers = self.peers.lock();
        match share {
            Some(share) => peers.insert(node_id, share),
            None => peers.remove(&node_id),
        };
        let first_end = peers.values().map(|peer| peer.end).min().unwrap_or(u64::MAX);
        self.first_peer_end.store(first_end, Ordering::Release);
    }

    /// The bytes that other leaders have admitted for the disk of this node, and that may not be on it yet.
    fn incoming_bytes(&self) -> u64 {
        self.peers.lock().values().fold(0, |sum, peer| sum.saturating_add(peer.incoming_bytes))
    }

    /// Returns the peers whose shares would be exceeded once `count` bytes are admitted.
    fn peers_ending_below(&self, count: u64) -> Vec<i32> {
        if count <= self.first_peer_end.load(Ordering::Acquire) {
            return Vec::new();
        }
        self.peers.lock().iter().filter(|(_, peer)| peer.end < count).map(|(node_id, _)| *node_id).collect()
    }

    fn check_shares(&self, local: &LocalNode, key: &ReplicaKey, admitted_bytes: u64, bytes: u64) -> Result<(), String> {
        let end = admitted_bytes + bytes;
        if admitted_bytes > self.floor_at.load(Ordering::Acquire) || end > self.own_end.load(Ordering::Acquire) {
            return Err(why_too_large(&local.store, bytes));
        }

        full_disks::why_no_majority(local, key, self.peers_ending_below(end)).map_or(Ok(()), Err)
    }
}

fn why_too_large(store: &Store, bytes: u64) -> String {
    let space = store.check_space();
    format!(
        "the disk has {} bytes free, and {bytes} more, with the records that are being written, could take it \
             below the floor of {} bytes: free space, or send smaller batches",
        space.usable(),
        space.floor
    )
}
