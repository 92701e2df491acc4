//! Records that fill the disk: they stop before the space that the journal and the controller's log depend on.

use std::path::Path;

use highwater_storage::disk::Disk;
use highwater_storage::disk::sim::SimDisk;
use uuid::Uuid;

use crate::bench::{Bench, Sent, appended, start_clock};

const FLOOR: u64 = 1 << 20;

/// Returns a node with this number of topics, whose disk has `above_floor` more free bytes than the floor.
fn nearly_full(topics: usize, above_floor: u64) -> (Bench, Vec<Uuid>) {
    let mut bench = Bench::open(SimDisk::new(), 1, start_clock(), FLOOR).expect("opens");
    let topics = (0..topics).map(|number| bench.topic(&format!("t{number}"), &[])).collect();
    bench.upkeep();
    bench.disk.set_capacity(bench.used_bytes() + FLOOR + above_floor);
    bench.upkeep();
    (bench, topics)
}

/// Records were admitted for the space that they take in segments, and a flush then copied them into the journal. Its
/// files grew until the disk was full, and the failed write ended the process.
#[test]
fn the_journal_takes_no_space_for_copies_of_records_near_the_floor() {
    // A flush journals batches of this size, unless the disk is saturated.
    let sent = Sent::big("x", 200_000);
    let (mut bench, topics) = nearly_full(20, 4 << 20);
    let mut replies: Vec<_> = topics.iter().map(|topic| bench.send(*topic, &sent)).collect();
    assert!(bench.node.check_space().is_ok(), "all records fit above the floor");

    bench.settle();
    assert!(replies.iter_mut().all(|reply| appended(reply) == 0));
    let free = bench.disk.space(Path::new("/data")).expect("measures").free;
    assert!(free >= FLOOR, "{free} bytes are free");

    let bench = bench.after_power_cut(1);
    assert!(topics.iter().all(|topic| bench.values(*topic) == [sent.value.as_str()]), "the records are durable");
}

/// Each thread compared only its own records with the free space, so together they could fill the disk.
#[test]
fn records_count_as_used_space_until_they_are_written() {
    let (mut bench, topics) = nearly_full(1, FLOOR);
    let node = std::sync::Arc::clone(&bench.node);
    let replica = bench.replica(topics[0]);
    let first = node.admit_records(replica.key(), FLOOR).expect("one batch fits");

    // A tick offers the free space again, and the disk does not show the first batch yet.
    bench.pass(1000);
    bench.settle();
    let reason = node.admit_records(replica.key(), FLOOR).err().expect("two batches do not fit");
    assert!(reason.contains("could take it below the floor"), "{reason}");

    drop(first);
    assert!(node.admit_records(replica.key(), FLOOR).is_ok(), "a batch that was not written takes no space");
}
