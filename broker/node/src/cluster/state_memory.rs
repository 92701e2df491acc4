//! Adds up the state of all machines on this node, and keeps what the other nodes say about theirs.
//!
//! A follower has to fold whatever its leader accepts. So a leader goes by the fullest node that has a replica.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use highwater_core::controller::FreeMemory;
use highwater_core::delayed_budget::DelayedBudget;
use highwater_core::memory::{MemoryPressure, MemoryUse, StateKind};
use highwater_protocol::ids::Monotonic;
use highwater_protocol::records::memory::{ReservedMemory, UNRESERVED_BYTES, reserve};
use parking_lot::{Mutex, RwLock};

use crate::error::ReplicaError;
use crate::limits::{REPLICA_BYTES, STATE_MEMORY_LOG_MS};
use crate::peer::reports::MemoryReport;

/// The memory that a kind of state takes on a node.
#[derive(Clone, Copy, Debug)]
pub struct StateUse {
    /// The estimate of all machines.
    pub bytes: usize,
    /// The size at which new clients have to wait, if nothing else changes.
    pub max_bytes: usize,
    /// How much memory is left for this kind of state, which decides whether new clients have to wait.
    pub pressure: MemoryPressure,
}

/// The memory that grows with the number of segments on a node, including those in the bucket.
#[derive(Clone, Copy, Debug)]
pub struct SegmentUse {
    /// The estimated memory that the segments take.
    pub bytes: usize,
    /// The size from which the node's partitions roll by size only, if nothing else changes.
    pub max_bytes: usize,
}

impl SegmentUse {
    /// Whether the node's partitions roll by size only.
    pub fn is_full(self) -> bool {
        self.bytes >= self.max_bytes
    }

    /// Whether segments have grown well beyond their limit, by the rolls that are never put off.
    pub(crate) fn is_far_beyond_limit(self) -> bool {
        self.bytes - self.bytes / 8 > self.max_bytes
    }
}

pub(crate) struct StateMemory {
    measured: Measured,
    totals: [StateTotal; StateKind::ALL.len()],
    pub(crate) delayed_budget: DelayedBudget,
    /// The lists of local segments, as last counted.
    pub(crate) segment_bytes: AtomicUsize,
    /// The lists of objects in the bucket, as last counted.
    pub(crate) object_bytes: AtomicUsize,
    peers: RwLock<BTreeMap<i32, MemoryReport>>,
    /// Whether any peer is short of memory for state, so that a request need not take the lock to find out.
    is_any_peer_short: AtomicBool,
    next_rejection_warning: Mutex<Monotonic>,
}

/// The last measurement of the process, and what the node held at that time. The simulator measures nothing.
#[derive(Default)]
struct Measured {
    limit_bytes: AtomicUsize,
    used_bytes: AtomicUsize,
    state_bytes: AtomicUsize,
    replicas: AtomicUsize,
}

#[derive(Default)]
struct StateTotal {
    bytes: AtomicUsize,
    replicas: AtomicUsize,
}

/// One replica's share of the node's total memory for state. Dropping it subtracts that share from the total.
pub(crate) struct StateAccount {
    memory: Arc<StateMemory>,
    kind: StateKind,
    bytes: usize,
}

impl StateMemory {
    pub(crate) fn new(limit_bytes: usize) -> Arc<Self> {
        Arc::new(Self {
            measured: Measured { limit_bytes: limit_bytes.into(), ..Measured::default() },
            totals: Default::default(),
            delayed_budget: DelayedBudget::default(),
            segment_bytes: AtomicUsize::new(0),
            object_bytes: AtomicUsize::new(0),
            peers: RwLock::default(),
            is_any_peer_short: AtomicBool::new(false),
            next_rejection_warning: Mutex::new(Monotonic(0)),
        })
    }

    pub(crate) fn open_account(self: &Arc<Self>, kind: StateKind) -> StateAccount {
        self.total(kind).replicas.fetch_add(1, Ordering::Relaxed);
        StateAccount { memory: Arc::clone(self), kind, bytes: 0 }
    }

    pub(crate) fn set_measured(&self, memory: MemoryUse) {
        self.measured.limit_bytes.store(memory.limit_bytes, Ordering::Relaxed);
        self.measured.used_bytes.store(memory.used_bytes, Ordering::Relaxed);
        self.measured.state_bytes.store(self.state_bytes(), Ordering::Relaxed);
        self.measured.replicas.store(self.replicas(), Ordering::Relaxed);
        self.delayed_budget.set_used_up(memory.free_for_state() == 0);
    }

    /// Returns the last measurement, corrected by the state that has come or gone since.
    fn current(&self) -> MemoryUse {
        let used_bytes = self.measured.used_bytes.load(Ordering::Relaxed) + self.state_bytes();
        MemoryUse {
            limit_bytes: self.measured.limit_bytes.load(Ordering::Relaxed),
            used_bytes: used_bytes.saturating_sub(self.measured.state_bytes.load(Ordering::Relaxed)),
        }
    }

    pub(crate) fn use_of(&self, kind: StateKind) -> StateUse {
        let memory = self.current();
        let bytes = self.total(kind).bytes.load(Ordering::Relaxed);
        let short_bytes = memory.max_state_bytes(bytes, self.state_bytes());
        let max_bytes = short_bytes + memory.reserve_bytes();

        let pressure = if bytes >= max_bytes {
            MemoryPressure::Full
        } else if bytes >= short_bytes {
            MemoryPressure::Short
        } else {
            MemoryPressure::Enough
        };
        StateUse { bytes, max_bytes, pressure }
    }

    /// Returns the worst memory shortage for a kind of state among this node and the peers for which `counts` is true.
    pub(crate) fn worst_pressure(&self, kind: StateKind, counts: impl Fn(i32) -> bool) -> MemoryPressure {
        let mut pressure = self.use_of(kind).pressure;
        if self.is_any_peer_short.load(Ordering::Relaxed) {
            for (_, report) in self.peers.read().iter().filter(|(node_id, _)| counts(**node_id)) {
                pressure = pressure.max(report.pressures().nth(kind as usize).unwrap_or(MemoryPressure::Enough));
            }
        }
        pressure
    }

    /// Reserves the working memory of a request on this node. Fails unless this node and every peer for which
    /// `gets_entry` is true have `bytes` free.
    pub(crate) fn reserve_for_request(
        &self,
        bytes: usize,
        own_id: i32,
        gets_entry: impl Fn(i32) -> bool,
        now: Monotonic,
    ) -> Result<ReservedMemory, ReplicaError> {
        if bytes <= UNRESERVED_BYTES {
            return Ok(ReservedMemory::default());
        }

        let short_node = match reserve(bytes) {
            Ok(reserved) => match self.peer_without_memory(bytes, gets_entry) {
                Some(node_id) => node_id,
                None => return Ok(reserved),
            },
            Err(_) => own_id,
        };
        if self.may_log_rejection(now) {
            tracing::warn!(
                node = short_node,
                needed_bytes = bytes,
                "a node lacks the memory to store many changes at once, or the members of a large group; give it more \
                 memory, or send smaller requests"
            );
        }
        Err(ReplicaError::NoMemory)
    }

    pub(crate) fn segment_use(&self) -> SegmentUse {
        let bytes = self.segment_bytes.load(Ordering::Relaxed) + self.object_bytes.load(Ordering::Relaxed);
        SegmentUse { bytes, max_bytes: self.current().max_segment_bytes(bytes) }
    }

    /// Whether this node and all peers for which `counts` is true have memory for further segments.
    pub(crate) fn has_memory_for_segments(&self, counts: impl Fn(i32) -> bool) -> bool {
        let peers = self.peers.read();
        let is_peer_full = peers.iter().any(|(node_id, report)| report.has_too_many_segments && counts(*node_id));
        !is_peer_full && !self.segment_use().is_full()
    }

    /// Returns a peer for which `counts` is true and whose last report shows that a buffer of `bytes` bytes would not
    /// fit.
    fn peer_without_memory(&self, bytes: usize, counts: impl Fn(i32) -> bool) -> Option<i32> {
        let size = |number: u64| usize::try_from(number).unwrap_or(usize::MAX);
        for (node_id, report) in self.peers.read().iter() {
            let Some(free_bytes) = report.free_bytes else { continue };
            let memory = MemoryUse::with_free_for_state(size(report.bytes), size(free_bytes));
            if memory.free_for_buffers() < bytes && counts(*node_id) {
                return Some(*node_id);
            }
        }
        None
    }

    /// Whether the log may report a rejected request now. Clients repeat those many times.
    fn may_log_rejection(&self, now: Monotonic) -> bool {
        let mut next = self.next_rejection_warning.lock();
        if now < *next {
            return false;
        }
        *next = now.after_ms(STATE_MEMORY_LOG_MS);
        true
    }

    /// Returns the reserve of the smallest node that is alive.
    fn least_reserve_bytes(&self) -> usize {
        let own = self.current();
        let peers = self.peers.read();
        let limits = peers.values().filter_map(|report| usize::try_from(report.bytes).ok());
        MemoryUse { limit_bytes: limits.fold(own.limit_bytes, usize::min), ..own }.reserve_bytes()
    }

    /// Returns the free memory of this node and of its live peers.
    pub(crate) fn free_memory(&self, own_id: i32) -> FreeMemory {
        let own = self.report();
        let peers = self.peers.read();
        let size = |number: u64| usize::try_from(number).unwrap_or(usize::MAX);

        let mut free = FreeMemory::default();
        for (node_id, report) in peers.iter().chain([(&own_id, &own)]) {
            let (Some(bytes), Some(max_replicas)) = (report.free_bytes, report.max_replicas) else { continue };
            free.least_bytes = Some(size(bytes).min(free.least_bytes.unwrap_or(usize::MAX)));
            free.max_replicas.insert(*node_id, size(max_replicas));
        }
        free
    }

    /// Returns the report on this node's memory for the next heartbeat.
    pub(crate) fn report(&self) -> MemoryReport {
        let pressures = StateKind::ALL.map(|kind| self.use_of(kind).pressure);
        let is_short = pressures.iter().any(|pressure| *pressure != MemoryPressure::Enough);
        let pressures = if is_short { pressures.map(i32::from).to_vec() } else { Vec::new() };

        // A total, because a new topic takes its memory only some time after the controller has created it.
        let memory = self.current();
        let max_replicas = self.measured.replicas.load(Ordering::Relaxed) + memory.free_for_state() / REPLICA_BYTES;
        MemoryReport {
            bytes: memory.limit_bytes as u64,
            pressures,
            free_bytes: Some(memory.free_for_state() as u64),
            max_replicas: Some(max_replicas.max(memory.reserve_bytes() / REPLICA_BYTES) as u64),
            has_too_many_segments: self.segment_use().is_full(),
        }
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

    /// Forgets the memory reports of all peers that are not in `others`.
    pub(crate) fn retain_peers(&self, others: &[i32]) {
        self.change_peers(|peers| peers.retain(|node_id, _| others.contains(node_id)));
    }

    fn change_peers(&self, change: impl FnOnce(&mut BTreeMap<i32, MemoryReport>)) {
        let mut peers = self.peers.write();
        change(&mut peers);
        self.is_any_peer_short.store(peers.values().any(|report| !report.pressures.is_empty()), Ordering::Relaxed);
    }

    fn state_bytes(&self) -> usize {
        self.totals.iter().map(|total| total.bytes.load(Ordering::Relaxed)).sum()
    }

    pub(crate) fn replicas(&self) -> usize {
        self.totals.iter().map(|total| total.replicas.load(Ordering::Relaxed)).sum()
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

    /// Returns whether there is memory for more state of this replica. Each replica always gets a small share, so that
    /// the clients of one topic cannot lock out all others.
    pub(crate) fn pressure(&self, has_replica: impl Fn(i32) -> bool) -> MemoryPressure {
        let memory = self.memory.current();
        if self.bytes > memory.reserve_bytes() && !memory.snapshot_fits(self.bytes) {
            return MemoryPressure::Full;
        }

        let replicas = self.memory.total(self.kind).replicas.load(Ordering::Relaxed);
        match self.memory.worst_pressure(self.kind, has_replica) {
            MemoryPressure::Full if self.bytes < self.memory.least_reserve_bytes() / replicas => MemoryPressure::Short,
            pressure => pressure,
        }
    }
}

impl Drop for StateAccount {
    fn drop(&mut self) {
        self.set(0);
        self.memory.total(self.kind).replicas.fetch_sub(1, Ordering::Relaxed);
    }
}
