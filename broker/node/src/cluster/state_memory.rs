//! Adds up the state of all machines on this node, and keeps what the other nodes say about theirs.
//!
//! A follower has to fold whatever its leader accepts. So a leader goes by the fullest node that has a replica.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use highwater_core::memory::{MemoryRoom, StateKind};
use parking_lot::RwLock;

use crate::limits::STATE_RESERVE_PART;
use crate::peer::reports::MemoryReport;

/// The memory that a kind of state takes on a node.
#[derive(Clone, Copy, Debug)]
pub struct StateUse {
    /// The estimate of all machines.
    pub bytes: usize,
    /// Its part of the node's memory.
    pub max_bytes: usize,
}

pub(crate) struct StateMemory {
    node_bytes: usize,
    totals: [StateTotal; StateKind::ALL.len()],
    peers: RwLock<BTreeMap<i32, MemoryReport>>,
    /// Whether any peer lacks room, so that a request need not take the lock to find out.
    is_any_peer_short: AtomicBool,
}

#[derive(Default)]
struct StateTotal {
    bytes: AtomicUsize,
    replicas: AtomicUsize,
}

/// What one replica adds to the total. Dropping it takes that back.
pub(crate) struct StateAccount {
    memory: Arc<StateMemory>,
    kind: StateKind,
    bytes: usize,
}

impl StateUse {
    /// Returns how full the part is.
    pub fn room(self) -> MemoryRoom {
        if self.bytes >= self.max_bytes {
            MemoryRoom::Full
        } else if self.bytes >= self.max_bytes - self.max_bytes / STATE_RESERVE_PART {
            MemoryRoom::Short
        } else {
            MemoryRoom::Enough
        }
    }
}

impl StateMemory {
    pub(crate) fn new(node_bytes: usize) -> Arc<Self> {
        Arc::new(Self {
            node_bytes,
            totals: Default::default(),
            peers: RwLock::default(),
            is_any_peer_short: AtomicBool::new(false),
        })
    }

    pub(crate) fn open_account(self: &Arc<Self>, kind: StateKind) -> StateAccount {
        self.total(kind).replicas.fetch_add(1, Ordering::Relaxed);
        StateAccount { memory: Arc::clone(self), kind, bytes: 0 }
    }

    pub(crate) fn use_of(&self, kind: StateKind) -> StateUse {
        StateUse { bytes: self.total(kind).bytes.load(Ordering::Relaxed), max_bytes: kind.part_of(self.node_bytes) }
    }

    /// Returns the least room of this node and of some of its peers.
    pub(crate) fn least_room(&self, kind: StateKind, counts: impl Fn(i32) -> bool) -> MemoryRoom {
        let mut room = self.use_of(kind).room();
        if self.is_any_peer_short.load(Ordering::Relaxed) {
            for (_, report) in self.peers.read().iter().filter(|(node_id, _)| counts(**node_id)) {
                room = room.max(report.rooms().nth(kind as usize).unwrap_or(MemoryRoom::Enough));
            }
        }
        room
    }

    /// Returns the memory of the smallest node that is alive.
    pub(crate) fn least_node_bytes(&self) -> usize {
        let peers = self.peers.read();
        peers.values().filter_map(|report| usize::try_from(report.bytes).ok()).fold(self.node_bytes, usize::min)
    }

    /// Returns what the next heartbeat says.
    pub(crate) fn report(&self) -> MemoryReport {
        let rooms = StateKind::ALL.map(|kind| self.use_of(kind).room());
        let is_short = rooms.iter().any(|room| *room != MemoryRoom::Enough);
        let rooms = if is_short { rooms.map(i32::from).to_vec() } else { Vec::new() };
        MemoryReport { bytes: self.node_bytes as u64, rooms }
    }

    /// Sets the report of a peer. One that is lost, or runs an older release, has none.
    pub(crate) fn set_peer(&self, node_id: i32, report: Option<&MemoryReport>) {
        self.change_peers(|peers| {
            match report {
                Some(report) => peers.insert(node_id, report.clone()),
                None => peers.remove(&node_id),
            };
        });
    }

    /// Forgets all other peers than these.
    pub(crate) fn retain_peers(&self, others: &[i32]) {
        self.change_peers(|peers| peers.retain(|node_id, _| others.contains(node_id)));
    }

    fn change_peers(&self, change: impl FnOnce(&mut BTreeMap<i32, MemoryReport>)) {
        let mut peers = self.peers.write();
        change(&mut peers);
        self.is_any_peer_short.store(peers.values().any(|report| !report.rooms.is_empty()), Ordering::Relaxed);
    }

    fn total(&self, kind: StateKind) -> &StateTotal {
        &self.totals[kind as usize]
    }
}

impl StateAccount {
    pub(crate) fn set(&mut self, bytes: usize) {
        let total = &self.memory.total(self.kind).bytes;
        if bytes > self.bytes {
            total.fetch_add(bytes - self.bytes, Ordering::Relaxed);
        } else if bytes < self.bytes {
            total.fetch_sub(self.bytes - bytes, Ordering::Relaxed);
        }
        self.bytes = bytes;
    }

    /// Returns the room for this replica. It always has a small share, so that the clients of one topic cannot lock out all others.
    pub(crate) fn room(&self, has_replica: impl Fn(i32) -> bool) -> MemoryRoom {
        match self.memory.least_room(self.kind, has_replica) {
            MemoryRoom::Full if self.bytes < self.share_bytes() => MemoryRoom::Short,
            room => room,
        }
    }

    fn share_bytes(&self) -> usize {
        let reserve_bytes = self.kind.part_of(self.memory.least_node_bytes()) / STATE_RESERVE_PART;
        reserve_bytes / self.memory.total(self.kind).replicas.load(Ordering::Relaxed)
    }
}

impl Drop for StateAccount {
    fn drop(&mut self) {
        self.set(0);
        self.memory.total(self.kind).replicas.fetch_sub(1, Ordering::Relaxed);
    }
}
