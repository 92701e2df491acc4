//! What arrives, and what clients may do with it.

use std::time::{Duration, Instant};

use highwater_client::Record;
use highwater_protocol::mirror::{CopyState, MirrorOperation};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_tests::mirror::{self, DEADLINE};
use highwater_tests::{calls, http, wait};

use super::OneNodeCluster;

#[test]
fn records_keep_their_offsets_through_restarts_of_both_sides() {
    let mut source = OneNodeCluster::with_topic(3);
    for partition in 0..3 {
        source.produce(partition, "a b c");
    }
    // One log starts inside a batch, and one is empty above 0.
    source.delete_records(1, 1);
    source.delete_records(2, 3);
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    for (partition, start) in [(0, 0), (1, 1), (2, 3)] {
        let copied = target.wait_for(partition, CopyState::Copying, 3);
        assert_eq!((target.log_start(partition), copied.missed_offsets), (start, 0));
    }

    source.restart();
    source.produce(2, "d");
    target.wait_for(2, CopyState::Copying, 4);
    target.restart();
    source.produce(0, "d e");
    source.delete_records(2, 4);
    target.wait_for(0, CopyState::Copying, 5);
    wait::until("the log start follows", DEADLINE, || target.log_start(2) == 4);
    for partition in 0..3 {
        assert_eq!(target.read(partition), source.read(partition));
    }

    assert!(target.try_produce(0, "x", 1000).expect_err("it is read-only").contains("mirror old"));
    // A client that keeps its own offsets may be ahead, and must not reset.
    let ahead = calls::fetch(&mut target.wire, "t", 0, 100).expect("answers");
    assert_eq!((ahead.error_code, ahead.high_watermark), (0, 5));
}

#[tokio::test]
async fn only_committed_transactions_arrive_and_an_open_one_shows_as_lag() {
    let source = OneNodeCluster::with_topic(1);
    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    let mut producer = source.client().await.producer().transactional("p").build().await.expect("builds");
    for (value, commits) in [("a", true), ("aborted", false), ("b", true)] {
        let transaction = producer.begin().await.expect("begins");
        transaction.send(Record::new("t").value(value)).await.expect("is written");
        if commits { transaction.commit().await } else { transaction.abort().await }.expect("ends");
    }
    let open = producer.begin().await.expect("begins");
    open.send(Record::new("t").value("c")).await.expect("is written");

    mirror::wait_until(&mut target.wire, 0, |one| (one.copied_end, one.source_end) == (6, 7));
    let (_, page) = http::get(target.node.process.http(), "/metrics").expect("answers");
    let labels = r#"mirror="old",topic="t",partition="0""#;
    for line in [format!("lag_records{{{labels}}} 1\n"), format!("partition_state{{{labels},state=\"copying\"}} 1\n")] {
        assert!(page.contains(&format!("highwater_mirror_{line}")), "{line} in {page}");
    }
    let promotion = mirror::request(MirrorOperation::Promote, &[]);
    let code = highwater_client::ErrorCode::OperationNotAttempted;
    mirror::rejected(&mut target.wire, &promotion, code, "t-0: a transaction is open at offset 6");

    open.commit().await.expect("commits");
    target.wait_for(0, CopyState::Copying, 8);
    assert_eq!(target.consume(8).await, "0:a 4:b 6:c");
}

#[tokio::test]
async fn a_consumer_reads_through_the_gaps_of_a_compacted_source() {
    let mut source = OneNodeCluster::start();
    source.create_topic(1, &[("cleanup.policy", "compact"), ("segment.ms", "1"), ("min.cleanable.dirty.ratio", "0")]);
    for (number, words) in (1..).zip(["a b", "c", "c a", "c", "d", "e", "f"]) {
        source.try_produce(0, words, number * 1000).expect("produces");
    }
    wait::until("the source is compacted", DEADLINE, || source.read(0).len() == 6);

    let mut target = OneNodeCluster::mirroring(source.address(), &[]);
    target.wait_for(0, CopyState::Copying, 9);
    assert_eq!(target.consume(9).await, "1:b 4:a 5:c 6:d 7:e 8:f");
}

#[test]
fn a_mirror_begins_at_a_time() {
    let mut source = OneNodeCluster::with_topic(2);
    for (partition, words, timestamp) in [(0, "a b", 1000), (0, "c", 2000), (1, "a", 1000)] {
        source.try_produce(partition, words, timestamp).expect("produces");
    }
    let mut target = OneNodeCluster::mirroring(source.address(), &[("from", "1500")]);
    target.wait_for(1, CopyState::Copying, 1);
    assert_eq!(target.wait_for(0, CopyState::Copying, 3).missed_offsets, 0);
    assert_eq!((target.log_start(0), target.log_start(1)), (2, 1));

    // From then on, the times of records do not matter.
    source.produce(1, "b");
    target.wait_for(1, CopyState::Copying, 2);
    assert_eq!(target.read(1), source.read(1)[1..]);
}

#[test]
fn a_rate_slows_the_copy_down_and_starves_no_partition() {
    let mut source = OneNodeCluster::with_topic(2);
    for (partition, batches) in [(0, 20), (1, 1)] {
        for _ in 0..batches {
            let mut batch = BatchBuilder::new(Compression::None);
            batch.push(&highwater_protocol::records::record::Record::new(None, Some(&"x".repeat(20_000)), 1000));
            calls::produce(&mut source.wire, "t", partition, -1, batch.build().expect("a batch")).expect("answers");
        }
    }
    let started = Instant::now();
    let mut target = OneNodeCluster::mirroring(source.address(), &[("rate", "40000")]);
    target.wait_for(1, CopyState::Copying, 1);
    let busy = mirror::wait_until(&mut target.wire, 0, |one| one.copied_end >= 3);
    assert!(busy.copied_end < 20 && started.elapsed() >= Duration::from_secs(1), "{busy:?}");

    mirror::accepted(&mut target.wire, &mirror::request(MirrorOperation::Alter, &[("rate", "100000000")]));
    target.wait_for(0, CopyState::Copying, 20);
}
