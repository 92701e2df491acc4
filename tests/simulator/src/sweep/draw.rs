//! The cluster and the load that a seed stands for.

use highwater_core::data::Acks;

use crate::chance::Chance;
use crate::session::Protocol;
use crate::world::{DiskSpeed, SECOND};

/// Producers fill their batches for this long.
const LINGER_US: u64 = 10_000;

/// A cluster and its load.
#[derive(Clone, Debug)]
pub struct Draw {
    pub(super) seed: u64,
    pub(super) nodes: usize,
    pub(super) workers: usize,
    pub(super) replicas: usize,
    pub(super) min_insync_replicas: usize,
    pub(super) flush_mode: &'static str,
    pub(super) acks: Acks,
    pub(super) compacts: bool,
    pub(super) transactions: Option<Protocol>,
    pub(super) partitions: i32,
    pub(super) record_bytes: u64,
    /// The disks at their slowest.
    pub(super) disk: DiskSpeed,
    /// Their rate in the first half of the load.
    pub(super) first_rate: u64,
    pub(super) round_trip_us: u64,
}

impl Draw {
    /// Returns the draw of a seed.
    pub fn of(seed: u64) -> Self {
        let chance = &mut Chance::new(seed);
        let nodes = chance.one_of(&[1, 3, 3, 3, 5, 5]);
        let replicas = chance.one_of(&[1, 2, 3, 3, 3, 4, 5, 5]).min(nodes);
        let record_bytes = chance.log_uniform(100, 30_000_000);

        // Each byte costs processor time, so the disks are slow. But they flush a record within a second.
        let rate = chance.log_uniform(1_000_000, 10_000_000).max(record_bytes);
        let round_trip_us = chance.log_uniform(1000, 100_000);

        Self {
            seed,
            nodes,
            workers: chance.log_uniform(2, 32) as usize,
            replicas,
            min_insync_replicas: 1 + chance.below(replicas as u64) as usize,
            flush_mode: chance.one_of(&["fsync", "fsync", "os"]),
            acks: chance.one_of(&[Acks::All, Acks::All, Acks::Leader]),
            compacts: chance.one_of(&[false, false, true]),
            transactions: chance.one_of(&[None, None, Some(Protocol::Older), Some(Protocol::Newer)]),
            partitions: chance.log_uniform(1, 2000) as i32,
            record_bytes,
            disk: DiskSpeed { delay_us: chance.log_uniform(100, 50_000), rate },
            first_rate: rate * chance.one_of(&[1, 1, 5, 100]),
            round_trip_us: chance.one_of(&[0, round_trip_us, round_trip_us]),
        }
    }

    /// Whether a majority and `min.insync.replicas` are left without one replica.
    pub(super) fn survives_a_kill(&self) -> bool {
        let left = self.replicas - 1;
        left * 2 > self.replicas && left >= self.min_insync_replicas
    }

    pub(super) fn records_per_batch(&self) -> u64 {
        let bytes = self.load_rate() * LINGER_US / SECOND;
        bytes.div_ceil(self.record_bytes)
    }

    pub(super) fn batch_interval_us(&self) -> u64 {
        self.records_per_batch() * self.record_bytes * SECOND / self.load_rate()
    }

    /// A third of the bytes per second that a node can take. With the journal, it writes each of them twice.
    fn load_rate(&self) -> u64 {
        self.disk.rate / 2 / 3
    }
}
