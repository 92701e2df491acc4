//! Which log is compacted next.

use std::sync::Arc;

use highwater_storage::disk::sim::SimDisk;
use uuid::Uuid;

use crate::bench::{Bench, Recorder, Sent, WALL, start_clock};

/// Creates a compacted topic with a full segment. Its records have no keys, so compaction removes them all.
fn dirty(bench: &mut Bench, name: &str, settings: &[(&str, &str)]) -> Uuid {
    let all = [&[("cleanup.policy", "compact"), ("segment.bytes", "1048576")], settings].concat();
    let topic = bench.topic(name, &all);
    for bytes in [1_000_000, 1_000_000, 1] {
        bench.produce(topic, &Sent::big("x", bytes));
    }
    bench.upkeep();
    topic
}

fn clean(bench: &mut Bench) -> bool {
    clean_while(bench, &|| ())
}

/// Compacts a log while something else happens.
fn clean_while(bench: &mut Bench, happens: &dyn Fn()) -> bool {
    let node = Arc::clone(&bench.node);
    let mut throttle = |_| {
        happens();
        Ok(())
    };
    let cleaned = node.compact(bench.clock, &mut throttle, &mut bench.outbox);
    bench.settle();
    cleaned.is_some()
}

fn is_clean(bench: &Bench, topic: Uuid) -> bool {
    bench.files(topic).values().sum::<u64>() < 1_000_000
}

/// Compaction used to retry a log that failed, and never reached the others.
#[test]
fn a_log_that_cannot_be_compacted_keeps_no_other_from_it() {
    let mut bench = Bench::new(1);
    let worst = dirty(&mut bench, "worst", &[("max.compaction.lag.ms", "1")]);
    let others = ["one", "two"].map(|name| dirty(&mut bench, name, &[]));
    bench.pass(1000);
    let fail = |bench: &Bench| bench.disk.fail_sync_of(&format!("{worst}-0/segment.clean"));
    let cleaned = |bench: &Bench| others.iter().filter(|other| is_clean(bench, **other)).count();
    fail(&bench);
    assert!(clean(&mut bench), "the next log is compacted");
    assert_eq!(cleaned(&bench), 1);
    fail(&bench);
    assert!(clean(&mut bench), "the failed log comes after all others");
    assert_eq!(cleaned(&bench), 2);
    assert!(!clean(&mut bench), "it fails again");
    assert!(!is_clean(&bench, worst));
    assert!(clean(&mut bench));
    assert!(is_clean(&bench, worst));
}

/// Compaction used to ignore the free space, and filled the disk.
#[test]
fn compaction_leaves_the_floor_to_records() {
    const FLOOR: u64 = 1_000_000;
    const SEGMENT: u64 = 2_100_000;
    let mut bench = Bench::open(SimDisk::new(), 2, start_clock(), FLOOR).expect("a node starts on an empty disk");
    let topic = dirty(&mut bench, "t", &[]);
    let used = bench.used_bytes();
    let (disk, node) = (bench.disk.clone(), Arc::clone(&bench.node));
    let leave = |free| {
        disk.set_capacity(used + free);
        node.store().maintain().expect("upkeep");
    };
    leave(FLOOR + 1);
    assert!(!clean(&mut bench), "the new segment would not fit above the floor");
    leave(FLOOR + SEGMENT);
    assert!(!clean_while(&mut bench, &|| leave(FLOOR / 2)), "other writes have used the space meanwhile");
    assert!(!is_clean(&bench, topic));
    leave(FLOOR + SEGMENT);
    assert!(clean(&mut bench));
    assert!(is_clean(&bench, topic));
}

/// Below the floor records are rejected, so only compaction can free space.
#[test]
fn compaction_goes_on_below_the_floor() {
    const FLOOR: u64 = 5_000_000;
    let mut bench = Bench::open(SimDisk::new(), 3, start_clock(), FLOOR).expect("a node starts on an empty disk");
    let topic = dirty(&mut bench, "t", &[]);
    let used = bench.used_bytes();
    bench.disk.set_capacity(used + FLOOR - 1);
    bench.upkeep();
    assert!(clean(&mut bench));
    assert!(is_clean(&bench, topic));
}

/// The process ended before it had saved the snapshot of a roll. The segment before that roll stayed until the next one.
#[test]
fn a_segment_that_was_sealed_just_before_a_kill_is_compacted() {
    let mut bench = Bench::new(4);
    let topic = bench.topic("t", &[("cleanup.policy", "compact"), ("segment.bytes", "1048576")]);
    for bytes in [1_000_000, 1_000_000, 1] {
        bench.produce(topic, &Sent::big("x", bytes));
    }
    let mut bench = bench.after_kill();
    bench.upkeep();
    assert!(clean(&mut bench));
    assert!(is_clean(&bench, topic));
}

/// The active segment filled the disk. No write could seal it any more, and compaction wanted room for a whole copy.
#[test]
fn an_active_segment_is_compacted_on_a_full_disk_if_its_output_fits() {
    const FLOOR: u64 = 5_000_000;
    let mut bench = Bench::open(SimDisk::new(), 5, start_clock(), FLOOR).expect("a node starts on an empty disk");
    let topic = bench.topic("t", &[("cleanup.policy", "compact")]);
    for _ in 0..40 {
        bench.produce(topic, &Sent::big("x", 100_000).keyed("key"));
        bench.upkeep();
    }
    bench.disk.set_capacity(bench.used_bytes() + FLOOR * 2 / 5);
    bench.upkeep();

    bench.node.roll_for_compaction(bench.clock.wall, &mut bench.outbox);
    bench.upkeep();
    assert!(clean(&mut bench));
    assert!(is_clean(&bench, topic));
    assert!(!clean(&mut bench));
}

/// Lets time pass, and returns whether a log is compacted then.
fn is_compacted_after(bench: &mut Bench, ms: u64) -> bool {
    bench.pass(ms);
    bench.node.roll_for_compaction(bench.clock.wall, &mut bench.outbox);
    bench.upkeep();
    clean(bench)
}

/// Only a write sealed a segment, so an old value stayed on a quiet topic for good.
#[test]
fn the_longest_lag_holds_without_a_write_whatever_the_timestamps_are() {
    for timestamp in [WALL, WALL + 600_000, -1] {
        let mut bench = Bench::new(6);
        let topic = bench.topic("t", &[("cleanup.policy", "compact"), ("max.compaction.lag.ms", "3000")]);
        for value in ["old", "new"] {
            bench.produce(topic, &Sent::new(value).keyed("key").at(timestamp));
        }
        assert!(!is_compacted_after(&mut bench, 0));
        assert!(!is_compacted_after(&mut bench, 3000));
        assert!(is_compacted_after(&mut bench, 1), "with the timestamp {timestamp}");
        assert!(!is_compacted_after(&mut bench, 10_000));
    }
}

/// The lag was counted from the newest record of a segment.
#[test]
fn the_longest_lag_counts_from_the_first_record_also_after_a_restart() {
    let mut bench = Bench::new(7);
    let topic = bench.topic("t", &[("cleanup.policy", "compact"), ("max.compaction.lag.ms", "3000")]);
    bench.produce(topic, &Sent::new("old").keyed("key"));
    bench.pass(2000);
    bench.produce(topic, &Sent::new("new").keyed("key"));
    assert!(is_compacted_after(&mut bench.after_kill(), 1001));
}

#[test]
fn two_threads_compact_different_logs_and_a_third_none() {
    let mut bench = Bench::new(1);
    let topics = ["first", "second", "third"].map(|name| dirty(&mut bench, name, &[]));
    let node = Arc::clone(&bench.node);
    let clock = bench.clock;

    let second_pass = std::sync::Once::new();
    let try_a_third = |_| {
        assert!(node.compact(clock, &mut |_| Ok(()), &mut Recorder::default()).is_none());
        Ok(())
    };
    assert!(clean_while(&mut bench, &|| {
        second_pass
            .call_once(|| assert!(node.compact(clock, &mut { try_a_third }, &mut Recorder::default()).is_some()));
    }));
    assert_eq!(topics.iter().filter(|topic| is_clean(&bench, **topic)).count(), 2);
    assert_eq!(node.running_compactions(), 0);
}

#[test]
fn while_clocks_disagree_the_shortest_lag_counts_by_the_earliest() {
    const DISPUTE_MS: i64 = 86_400_000;
    let mut bench = Bench::new(1);
    dirty(&mut bench, "t", &[("min.compaction.lag.ms", "3000")]);
    bench.clock.wall.0 += DISPUTE_MS;
    bench.clock.dispute_ms = DISPUTE_MS;
    assert!(!is_compacted_after(&mut bench, 1000));
    assert!(is_compacted_after(&mut bench, 3000));
}
