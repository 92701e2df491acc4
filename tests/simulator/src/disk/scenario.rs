//! Runs a load on a volume, phase after phase, and measures each phase.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use highwater_storage::policy::{DiskPolicy, DiskWork};

use super::clients::{self, Load};
use super::executor::{Executor, Task};
use super::node::{Node, Totals};
use super::volume::VolumeLimits;
use super::{background, flusher};

/// The clients of a node.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// The producers.
    pub load: Load,
    /// Whether a client writes 20 small records a second to another partition.
    pub has_low_rate_client: bool,
    /// Whether a consumer reads old records from the disk, as fast as it can.
    pub has_reader: bool,
}

/// A time in which neither the volume nor the load changes.
#[derive(Clone, Copy, Debug)]
pub struct Phase {
    /// How long it lasts.
    pub length: Duration,
    /// The limits of the volume.
    pub volume: VolumeLimits,
    /// The bytes per second that the producers offer. `None` means as many as they can.
    pub rate: Option<u64>,
}

/// What happened in a phase.
#[derive(Clone, Copy, Debug)]
pub struct Measurement {
    /// The acknowledged bytes per second. Those that the phase has left to be written a second time count half.
    pub throughput: f64,
    /// The bytes that went to the volume for each acknowledged byte, including those that are left.
    pub bytes_per_byte: f64,
    /// The bytes per second that the consumer has read.
    pub read_rate: f64,
    /// The median latency of the low-rate client.
    pub p50: Duration,
    /// Its 99th percentile.
    pub p99: Duration,
    /// How often flushes changed between the journal and segment syncs.
    pub path_changes: u64,
}

/// The counters of a node at one moment.
struct Snapshot {
    totals: Totals,
    written_bytes: u64,
    dirty_bytes: u64,
}

impl Scenario {
    /// Runs the phases on a new node with this policy.
    pub fn run<const N: usize>(&self, policy: DiskPolicy, phases: [Phase; N]) -> [Measurement; N] {
        let executor = &Executor::default();
        let load = self.load;
        let node = &Node::new(executor, phases[0].volume, policy, load.partitions + 1, load.producers + 1);
        let rate = &Cell::new(phases[0].rate);
        let latencies = &RefCell::default();

        let mut tasks: Vec<Task<'_>> = vec![
            Box::pin(flusher::run(node)),
            Box::pin(background::write_back(node)),
            Box::pin(background::maintain(node)),
        ];
        for client in 0..load.producers {
            tasks.push(Box::pin(clients::produce(node, load, client, rate)));
        }
        if self.has_low_rate_client {
            tasks.push(Box::pin(clients::write_small_records(node, load, latencies)));
        }
        if self.has_reader {
            tasks.push(Box::pin(background::read(node, DiskWork::Read)));
            tasks.push(Box::pin(background::read(node, DiskWork::ReadAhead)));
        }

        let measurements = executor.run(tasks, async {
            let mut measurements = Vec::new();
            for phase in phases {
                node.files.set_limits(phase.volume);
                rate.set(phase.rate);
                let before = Snapshot::of(node);
                executor.sleep(phase.length).await;
                measurements.push(Snapshot::of(node).since(&before, phase.length, latencies.take()));
            }
            measurements
        });
        measurements.try_into().expect("each phase has a measurement")
    }
}

impl Snapshot {
    fn of(node: &Node<'_>) -> Self {
        let state = node.state();
        let dirty_bytes = state.dirty_bytes().saturating_sub(state.unflushed_bytes as u64);
        Self { totals: state.totals, written_bytes: node.files.written_bytes(), dirty_bytes }
    }

    fn since(&self, before: &Self, length: Duration, mut latencies: Vec<Duration>) -> Measurement {
        let acknowledged = (self.totals.acknowledged_bytes - before.totals.acknowledged_bytes) as f64;
        let written = (self.written_bytes - before.written_bytes) as f64;
        let left = self.dirty_bytes as f64 - before.dirty_bytes as f64;

        latencies.sort_unstable();
        // A client that got no response at all has waited for the whole phase.
        let percentile = |percent| latencies.get(latencies.len() * percent / 100).copied().unwrap_or(length);
        Measurement {
            throughput: (acknowledged - left / 2.0) / length.as_secs_f64(),
            bytes_per_byte: (written + left) / acknowledged,
            read_rate: (self.totals.read_bytes - before.totals.read_bytes) as f64 / length.as_secs_f64(),
            p50: percentile(50),
            p99: percentile(99),
            path_changes: self.totals.path_changes - before.totals.path_changes,
        }
    }
}
