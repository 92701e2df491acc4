//! A start continues from the start points of the partitions.

use std::path::PathBuf;

use uuid::Uuid;

use crate::bench::{Bench, Sent};

fn numbered(sequence: i32) -> Sent {
    Sent::big("x", 100_000).numbered(7, 0, sequence)
}

/// Returns a partition with 20 batches before its start point and two after it, and its folder.
fn with_start_point() -> (Bench, Uuid, PathBuf) {
    let mut bench = Bench::new(1);
    let topic = bench.topic("t", &[]);
    for sequence in 0..22 {
        if sequence == 20 {
            bench.node.save_start_point();
        }
        bench.produce(topic, &numbered(sequence));
    }
    assert!(bench.node.store().checkpoint_all().unwrap().is_empty());
    let folder = bench.node.data_dir().join(format!("logs/{topic}-0"));
    (bench, topic, folder)
}

/// A node whose page cache was empty read all its active segments, for minutes.
#[test]
fn a_start_reads_nothing_before_the_start_point_and_knows_its_producers() {
    let (bench, topic, folder) = with_start_point();
    // A start would check this batch, as the first of its producer.
    bench.disk.flip_bit(&folder.join("00000000000000000000.log"), 50_000);
    let mut bench = bench.after_kill();
    assert_eq!(bench.produce(topic, &numbered(18)), 18, "a retry is not written again");
    assert_eq!(bench.produce(topic, &numbered(22)), 22);
}

#[test]
fn a_damaged_start_point_is_ignored() {
    let (bench, topic, folder) = with_start_point();
    bench.disk.flip_bit(&folder.join("start-point"), 32);
    let mut bench = bench.after_kill();
    assert_eq!(bench.produce(topic, &numbered(18)), 18);
    assert_eq!(bench.values(topic).len(), 22);
}
