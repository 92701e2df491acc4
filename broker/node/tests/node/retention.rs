//! Rolls, retention and DeleteRecords: a command moves the log start, then files are deleted.

use highwater_core::memory::MemoryUse;
use highwater_protocol::ids::Offset;

use crate::bench::{Bench, Sent, WALL};

fn names(bench: &Bench, topic: uuid::Uuid) -> Vec<i64> {
    let number = |name: &String| name.trim_end_matches(".log").parse().expect("an offset");
    bench.files(topic).keys().map(number).collect()
}

#[test]
fn a_segment_is_rolled_when_it_is_full() {
    let mut bench = Bench::new(1);
    let topic = bench.topic("t", &[("segment.bytes", "1048576")]);
    for _ in 0..8 {
        bench.produce(topic, &Sent::big("x", 300_000));
    }
    assert_eq!(names(&bench, topic), [0, 4]);
    assert_eq!(bench.after_kill().values(topic).len(), 8);
}

#[test]
fn a_batch_that_is_too_new_begins_the_next_segment() {
    let mut bench = Bench::new(2);
    let topic = bench.topic("t", &[("segment.ms", "1000")]);
    bench.produce(topic, &Sent::new("a").at(WALL));
    bench.produce(topic, &Sent::new("b").at(WALL + 1000));
    assert_eq!(names(&bench, topic), [0]);
    bench.produce(topic, &Sent::new("c").at(WALL + 1001));
    bench.produce(topic, &Sent::new("d").at(WALL + 1002));
    assert_eq!(names(&bench, topic), [0, 2]);
    assert_eq!(bench.after_kill().values(topic), ["a", "b", "c", "d"]);
}

/// The leader compared the timestamps only after the append. So each segment began with an old batch, and ended with the
/// next new one.
#[test]
fn old_and_new_timestamps_in_turn_make_two_segments() {
    let mut bench = Bench::new(2);
    let topic = bench.topic("t", &[]);
    for _ in 0..10 {
        bench.produce(topic, &Sent::new("old").at(WALL - 30 * 86_400_000));
        bench.produce(topic, &Sent::new("new").at(WALL));
    }
    assert_eq!(names(&bench, topic), [0, 1]);
}

#[test]
fn a_rejected_batch_rolls_no_segment() {
    let mut bench = Bench::new(2);
    let topic = bench.topic("t", &[("segment.ms", "1000"), ("message.timestamp.after.max.ms", "5000")]);
    bench.produce(topic, &Sent::new("a").at(WALL));
    drop(bench.send(topic, &Sent::new("from the future").at(WALL + 60_000)));
    bench.settle();
    assert_eq!((names(&bench, topic), bench.values(topic).len()), (vec![0], 1));
}

/// A node kept rolling short segments until it was killed.
#[test]
fn a_node_without_memory_for_segments_rolls_by_size_and_for_retention_only() {
    let mut bench = Bench::new(2);
    let topic = bench.topic("t", &[("segment.ms", "10"), ("segment.bytes", "1048576"), ("retention.ms", "5000")]);
    bench.node.set_measured_memory(MemoryUse { limit_bytes: 16 << 10, used_bytes: 0 });
    let mut timestamp = WALL;
    let mut produce = |bench: &mut Bench, sent: Sent, later_ms: i64| {
        timestamp += later_ms;
        bench.produce(topic, &sent.at(timestamp));
        bench.upkeep();
        names(bench, topic).len()
    };

    let counts: Vec<usize> = (0..60).map(|_| produce(&mut bench, Sent::new("x"), 20)).collect();
    let most = counts[59];
    assert!(most > 20 && counts[45] == most, "{counts:?}");
    assert!(bench.node.segment_use().is_full());

    produce(&mut bench, Sent::big("x", 600_000), 0);
    produce(&mut bench, Sent::big("x", 600_000), 0);
    assert_eq!(produce(&mut bench, Sent::new("x"), 0), most + 1, "a full segment is rolled");
    assert_eq!(produce(&mut bench, Sent::new("x"), 5001), most + 1);
    bench.retain();
    assert_eq!(produce(&mut bench, Sent::new("x"), 0), most + 2, "one that spans more than the retention is rolled");

    bench.node.set_measured_memory(MemoryUse { limit_bytes: 1 << 20, used_bytes: 0 });
    assert_eq!(produce(&mut bench, Sent::new("x"), 20), most + 3);
}

/// Five segments with one large record each, a second apart, and a sixth with a small one.
fn five_segments(seed: u64, settings: &[(&str, &str)]) -> (Bench, uuid::Uuid) {
    let mut bench = Bench::new(seed);
    let all: Vec<(&str, &str)> = [("segment.bytes", "1048576")].iter().chain(settings).copied().collect();
    let topic = bench.topic("t", &all);
    for _ in 0..5 {
        bench.produce(topic, &Sent::big("x", 1_048_480));
        bench.pass(1000);
    }
    bench.produce(topic, &Sent::new("small"));
    (bench, topic)
}

#[test]
fn retention_by_time_moves_the_log_start_by_a_command_and_then_files_go() {
    let (mut bench, topic) = five_segments(3, &[("retention.ms", "3500")]);
    assert_eq!(names(&bench, topic), [0, 1, 2, 3, 4, 5]);
    let node = std::sync::Arc::clone(&bench.node);
    node.apply_retention(bench.clock, &mut bench.outbox).expect("retains");
    assert_eq!(bench.view(topic).log_start, Offset(0), "the command is not committed yet");
    assert_eq!(names(&bench, topic), [0, 1, 2, 3, 4, 5]);
    bench.upkeep();
    assert_eq!(bench.view(topic).log_start, Offset(2));
    node.trim().expect("trims");
    assert_eq!(names(&bench, topic), [2, 3, 4, 5]);
    let bench = bench.after_kill();
    assert_eq!(bench.view(topic).log_start, Offset(2));
    assert_eq!(bench.values(topic).len(), 4);
}

#[test]
fn retention_by_time_takes_the_active_segment_as_well_and_offsets_go_on() {
    let (mut bench, topic) = five_segments(4, &[("retention.ms", "3500")]);
    bench.pass(100_000);
    bench.retain();
    assert_eq!(bench.view(topic).log_start, Offset(6));
    assert!(bench.values(topic).is_empty());
    bench.retain();
    assert_eq!(names(&bench, topic), [6]);
    let mut bench = bench.after_kill();
    assert_eq!(bench.produce(topic, &Sent::new("next")), 6);
    assert_eq!(bench.values(topic), ["next"]);
}

/// Records without a timestamp used to count as expired, so every retention check rolled their segment.
#[test]
fn records_without_a_timestamp_close_no_segment() {
    let mut bench = Bench::new(10);
    let topic = bench.topic("t", &[]);
    for number in 0..3 {
        assert_eq!(bench.produce(topic, &Sent::new("x").at(-1)), number);
        bench.retain();
    }
    assert_eq!(names(&bench, topic), [0]);
    assert_eq!(bench.values(topic).len(), 3);
}

#[test]
fn retention_by_size_keeps_at_least_what_is_asked_for() {
    let (mut bench, topic) = five_segments(5, &[("retention.bytes", "2500000")]);
    bench.retain();
    assert_eq!(
        bench.view(topic).log_start,
        Offset(2),
        "the remaining segments have more than 2.5 MB, and would have less without one of them"
    );
    assert_eq!(names(&bench, topic), [2, 3, 4, 5]);
}

#[test]
fn a_compacted_topic_is_never_trimmed_by_retention() {
    for policy in ["compact", ""] {
        let (mut bench, topic) =
            five_segments(6, &[("retention.ms", "1"), ("retention.bytes", "1"), ("cleanup.policy", policy)]);
        bench.pass(1_000_000);
        bench.retain();
        assert_eq!(bench.view(topic).log_start, Offset(0), "{policy:?}");
        assert_eq!(names(&bench, topic), [0, 1, 2, 3, 4, 5]);
    }
    let (mut bench, topic) = five_segments(6, &[("retention.bytes", "1"), ("cleanup.policy", "compact,delete")]);
    bench.retain();
    assert_eq!(bench.view(topic).log_start, Offset(5));
}

#[test]
fn delete_records_moves_the_log_start_at_once_and_whole_segments_go() {
    let (mut bench, topic) = five_segments(7, &[]);
    bench.upkeep();
    assert_eq!(bench.delete_records(topic, 3), 3);
    assert_eq!(names(&bench, topic), [0, 1, 2, 3, 4, 5]);
    bench.node.trim().expect("trims");
    assert_eq!(names(&bench, topic), [3, 4, 5]);
    assert_eq!(bench.delete_records(topic, -1), 6);
    bench.node.trim().expect("trims");
    assert_eq!(names(&bench, topic), [5], "the active segment is kept");
    let mut bench = bench.after_kill();
    assert_eq!(bench.view(topic).log_start, Offset(6));
    assert_eq!(bench.produce(topic, &Sent::new("next")), 6);
}

/// Retention used to keep the active segment even if all its records were trimmed or beyond `retention.bytes`.
#[test]
fn the_active_segment_goes_too_where_all_of_it_is_trimmed() {
    let mut bench = Bench::open(Default::default(), 11, crate::bench::start_clock(), 1 << 20).expect("opens");
    let topic = bench.topic("t", &[("retention.ms", "-1")]);
    for number in 0..3 {
        assert_eq!(bench.produce(topic, &Sent::big("x", 300_000)), number);
    }
    // Records are rejected, but there is enough free space for a new segment.
    let used = bench.used_bytes();
    bench.disk.set_capacity(used + (1 << 20) - 1);
    bench.upkeep();
    assert!(bench.node.check_space().is_err());
    assert_eq!(bench.delete_records(topic, -1), 3);
    bench.retain();
    bench.retain();
    assert_eq!(names(&bench, topic), [3]);
    assert!(bench.used_bytes() + 800_000 < used, "the files are deleted");
    let mut bench = bench.after_kill();
    assert_eq!(bench.produce(topic, &Sent::new("next")), 3);
}

#[test]
fn a_segment_is_closed_once_it_has_all_that_retention_keeps() {
    let mut bench = Bench::new(12);
    let topic = bench.topic("t", &[("retention.bytes", "1000000")]);
    for _ in 0..9 {
        bench.produce(topic, &Sent::big("x", 300_000));
        bench.retain();
    }
    let kept = names(&bench, topic);
    assert!(kept[0] > 0, "nothing was deleted: {kept:?}");
    assert!((4..=8).contains(&bench.values(topic).len()), "at least the configured size, but less than twice as much");
}

/// Files are deleted only after a snapshot of a later entry is durable.
#[test]
fn files_stay_until_the_snapshot_above_them_is_durable() {
    let (mut bench, topic) = five_segments(8, &[]);
    assert_eq!(bench.delete_records(topic, 3), 3);
    bench.node.trim().expect("trims");
    assert_eq!(names(&bench, topic), [0, 1, 2, 3, 4, 5], "no snapshot has been saved yet");
    assert!(bench.outbox.wants_upkeep);
    bench.upkeep();
    bench.node.trim().expect("trims");
    assert_eq!(names(&bench, topic), [3, 4, 5]);
}

#[test]
fn a_power_cut_at_any_operation_of_retention_keeps_what_is_above_the_log_start() {
    let last = {
        let (mut bench, _) = five_segments(9, &[("retention.bytes", "2500000")]);
        let first = bench.disk.operations();
        bench.retain();
        bench.disk.operations() - first
    };
    for stop in 1..=last {
        let (mut bench, topic) = five_segments(9, &[("retention.bytes", "2500000")]);
        let values = bench.values(topic);
        bench.disk.stop_at(bench.disk.operations() + stop);
        let node = std::sync::Arc::clone(&bench.node);
        let steps: [&dyn Fn(&mut Bench) -> bool; 4] = [
            &|bench| node.apply_retention(bench.clock, &mut bench.outbox).is_ok(),
            &|bench| bench.try_flush().is_ok(),
            &|bench| node.maintain(&mut bench.outbox).is_ok(),
            &|_| node.trim().is_ok(),
        ];
        // Some errors end a step, others take the partition offline or skip a snapshot. Only the contents of the disk
        // matter.
        steps.iter().take_while(|step| step(&mut bench)).for_each(drop);
        let bench = bench.after_power_cut(stop);
        let start = usize::try_from(bench.view(topic).log_start.0).expect("an offset");
        assert!(start == 0 || start == 2, "stopped at {stop}: {start}");
        assert_eq!(bench.values(topic), values[start..], "stopped at {stop}");
    }
}
