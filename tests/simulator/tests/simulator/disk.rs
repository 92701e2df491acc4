//! The disk simulation, compared with measurements of real processes.

use std::time::Duration;

use highwater_simulator::disk::{Load, Measurement, Phase, Scenario, VolumeLimits};
use highwater_storage::policy::{DiskPolicy, LeastSizes};

/// The slow disk of `benches/compare`. The programs that emulate it add 0.3 ms to its delay.
const SLOW_DISK: VolumeLimits = VolumeLimits {
    latency: Duration::from_micros(1300),
    bytes_per_second: 125_000_000,
    operations_per_second: 100_000,
    burst: Duration::from_millis(50),
};

/// Runs a case of `benches/compare/slow_disk.py` for 20 s.
fn saturate(volume: VolumeLimits, partitions: usize, producers: usize, batches: usize) -> Measurement {
    let load = Load { partitions, producers, in_flight: 5, batches, batch_bytes: 15_556 };
    let scenario = Scenario { load, has_low_rate_client: false, has_reader: false };
    let phases = [6, 20].map(|seconds| Phase { length: Duration::from_secs(seconds), volume, rate: None });
    scenario.run(DiskPolicy::new(LeastSizes::default()), phases)[1]
}

#[test]
fn the_model_has_the_rates_of_real_processes() {
    for (partitions, producers, batches, real) in
        [(1, 8, 1, 72.0), (12, 1, 12, 83.0), (48, 1, 48, 96.0), (100, 2, 50, 110.0), (1000, 8, 1, 55.0)]
    {
        let simulated = saturate(SLOW_DISK, partitions, producers, batches).throughput / 1e6;
        assert!((simulated / real - 1.0).abs() < 0.15, "{simulated:.0} MB/s with {partitions} partitions, not {real}");
    }
}

#[test]
fn twelve_partitions_oscillate_as_on_a_real_volume() {
    let measured = saturate(SLOW_DISK, 12, 1, 12);
    assert!(measured.path_changes >= 27 && measured.bytes_per_byte > 1.35, "{measured:?}");
}
