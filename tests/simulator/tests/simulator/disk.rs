//! The laws of the disk policy, and the cases of `benches/compare` on a simulated volume. `highwater-sim --disk` runs more draws.

use std::time::Duration;

use highwater_simulator::disk::{Draw, Load, Measurement, Phase, Scenario, VolumeLimits, broken_laws};
use highwater_storage::policy::{DiskPolicy, LeastSizes};

/// The slow disk of `benches/compare`. The programs that emulate it add 0.3 ms to its delay, and limit its operations.
const SLOW_DISK: VolumeLimits = VolumeLimits {
    latency: Duration::from_micros(1300),
    bytes_per_second: 125_000_000,
    operations_per_second: 4500,
    burst: Duration::from_millis(50),
};

/// Runs a case of `benches/compare/slow_disk.py` for 20 s.
fn saturate(volume: VolumeLimits, partitions: usize, producers: usize, batches: usize) -> Measurement {
    let load = Load { partitions, producers, in_flight: 5, batches, batch_bytes: 15_556, are_leaders: false };
    let scenario = Scenario { load, has_low_rate_client: false, has_reader: false };
    let phases = [6, 20].map(|seconds| Phase { length: Duration::from_secs(seconds), volume, rate: None });
    scenario.run(DiskPolicy::new(LeastSizes::default()), phases)[1]
}

/// Runs the clients of the bad days in `benches/compare` at a fixed rate, after they have saturated the disk.
fn normal_load(rate: u64, has_reader: bool) -> Measurement {
    let load =
        Load { partitions: 24, producers: 1, in_flight: 384, batches: 1, batch_bytes: 16_000, are_leaders: false };
    let scenario = Scenario { load, has_low_rate_client: true, has_reader };
    let phases =
        [None, Some(rate), Some(rate)].map(|rate| Phase { length: Duration::from_secs(15), volume: SLOW_DISK, rate });
    scenario.run(DiskPolicy::new(LeastSizes::default()), phases)[2]
}

#[test]
fn the_first_draws_keep_the_laws() {
    for draw in (1..=12).map(Draw::of) {
        let broken = broken_laws(&draw);
        assert!(broken.is_empty(), "{broken:?} in {draw:?}");
    }
}

/// With 12 partitions, the node changed between the journal and syncs several times a second, and wrote 1.4 bytes for each.
#[test]
fn saturating_writes_to_a_slow_volume_are_written_once() {
    for (partitions, producers, batches) in [(1, 8, 1), (12, 1, 12), (48, 1, 48), (100, 2, 50)] {
        let measured = saturate(SLOW_DISK, partitions, producers, batches);
        assert!(measured.throughput > 90e6 && measured.bytes_per_byte < 1.2, "{partitions} partitions: {measured:?}");
    }
}

/// Syncs would get less than half of this.
#[test]
fn a_fast_volume_with_a_long_latency_gets_the_journal() {
    let volume = VolumeLimits { latency: Duration::from_micros(4300), bytes_per_second: 1_000_000_000, ..SLOW_DISK };
    for (partitions, producers, batches, least) in [(1, 8, 1, 75e6), (12, 1, 12, 125e6)] {
        let measured = saturate(volume, partitions, producers, batches);
        assert!(measured.throughput > least, "{partitions} partitions: {measured:?}");
    }
}

/// Leaders do not wait for the write-back of a follower. Its backlog grew too large for any sync, so it stayed with the journal at half
/// the rate, and its own producers waited forever.
#[test]
fn a_follower_returns_from_the_journal_to_syncs() {
    let load = Load { partitions: 12, producers: 2, in_flight: 20, batches: 6, batch_bytes: 64_000, are_leaders: true };
    let scenario = Scenario { load, has_low_rate_client: true, has_reader: false };
    let fast = VolumeLimits { latency: Duration::from_millis(12), bytes_per_second: 1_000_000_000, ..SLOW_DISK };
    let phases =
        [fast, SLOW_DISK, SLOW_DISK].map(|volume| Phase { length: Duration::from_secs(12), volume, rate: None });

    let [with_journal, _, with_syncs] = scenario.run(DiskPolicy::new(LeastSizes::default()), phases);
    assert!(with_journal.bytes_per_byte > 1.5, "{with_journal:?}");
    assert!(with_syncs.throughput > 100e6 && with_syncs.p99 < Duration::from_millis(400), "{with_syncs:?}");
}

#[test]
fn a_normal_load_returns_to_the_journal_after_saturating_writes() {
    let measured = normal_load(40_000_000, false);
    assert!(measured.path_changes == 0 && measured.p99 < Duration::from_millis(10), "{measured:?}");
}

#[test]
fn a_steady_load_that_the_journal_cannot_bear_keeps_its_rate() {
    let measured = normal_load(85_000_000, false);
    assert!(measured.throughput > 84e6 && measured.path_changes <= 4, "{measured:?}");
}

#[test]
fn a_reader_gets_what_a_normal_load_leaves() {
    let measured = normal_load(40_000_000, true);
    assert!(measured.throughput > 39e6 && measured.read_rate > 35e6, "{measured:?}");
    assert!(measured.p99 < Duration::from_millis(100), "{measured:?}");
}

/// Small flushes that had waited behind reads were taken for the disk's delay. That widened the reads, and so on up to 0.7 s.
#[test]
fn reads_do_not_raise_the_measured_delay() {
    let load = Load { partitions: 1, producers: 1, in_flight: 50, batches: 1, batch_bytes: 4096, are_leaders: false };
    let scenario = Scenario { load, has_low_rate_client: true, has_reader: true };
    let volume = VolumeLimits { latency: Duration::from_millis(5), bytes_per_second: 50_000_000, ..SLOW_DISK };
    let phase = Phase { length: Duration::from_secs(30), volume, rate: Some(500_000) };
    let [measured] = scenario.run(DiskPolicy::new(LeastSizes::default()), [phase]);
    assert!(measured.p99 < Duration::from_millis(250), "{measured:?}");
}
