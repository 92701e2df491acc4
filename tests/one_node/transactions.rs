//! Transactions by hand: what consumers of committed records see, what a restart keeps, delayed requests, and lost coordinators.

use std::process::Command;
use std::time::Duration;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::fetch_response::PartitionData;
use highwater_protocol::message::offset_fetch_request::OffsetFetchRequestGroup;
use highwater_protocol::message::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_protocol::message::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use highwater_protocol::message::{
    AddOffsetsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest, FetchRequest, FindCoordinatorRequest,
    InitProducerIdRequest, OffsetFetchRequest, ProduceRequest, TxnOffsetCommitRequest, WriteTxnMarkersRequest,
};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::clock::now_ms;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::node::{TestNode, start_and_connect};
use highwater_tests::process::Process;
use highwater_tests::wait;
use highwater_tests::wire::Wire;

use crate::released::{archive, unpacked};

const TOPIC: &str = "t";
const GROUP: &str = "g";
const DEADLINE: Duration = Duration::from_secs(60);
const ONE_COORDINATOR: &[(&str, &str)] =
    &[("transaction.state.log.num.partitions", "1"), ("offsets.topic.num.partitions", "1")];
const READ_COMMITTED: i8 = 1;

/// The records of the archive are old.
const SETTINGS: &[(&str, &str)] = &[("log.retention.ms", "-1")];

/// Writes a value in a new transaction, which also commits an offset. Returns the producer id and epoch.
fn write(wire: &mut Wire, id: &str, value: &str, offset: i64) -> (i64, i16) {
    write_at(wire, id, value, offset, now_ms())
}

fn find_coordinators(wire: &mut Wire, id: &str) {
    for (key_type, key) in [(0, GROUP), (1, id)] {
        let request = FindCoordinatorRequest { key_type, coordinator_keys: vec![key.to_owned()], ..Default::default() };
        wait::until("a coordinator is found", DEADLINE, || {
            wire.call(&request, 4).expect("answers").coordinators[0].error_code == 0
        });
    }
}

/// Returns the producer id and epoch of a new transaction, and the request with its first value.
fn begin(wire: &mut Wire, id: &str, value: &str, timestamp: i64) -> ((i64, i16), ProduceRequest) {
    find_coordinators(wire, id);
    let init = InitProducerIdRequest {
        transactional_id: Some(id.to_owned()),
        transaction_timeout_ms: 60_000,
        producer_id: -1,
        producer_epoch: -1,
    };
    let (producer, epoch) = wait::until_some("the producer gets an id", DEADLINE, || {
        let answer = wire.call(&init, 4).expect("answers");
        (answer.error_code == 0).then_some((answer.producer_id, answer.producer_epoch))
    });
    let mut batch = BatchBuilder::new(Compression::None).producer(producer, epoch, 0).transactional();
    batch.push(&Record::new(Some("k"), Some(value), timestamp));
    let mut request = calls::produce_request(TOPIC, 0, -1, batch.build().expect("a batch"));
    request.transactional_id = Some(id.to_owned());
    ((producer, epoch), request)
}

fn write_at(wire: &mut Wire, id: &str, value: &str, offset: i64, timestamp: i64) -> (i64, i16) {
    let ((producer, epoch), request) = begin(wire, id, value, timestamp);
    let answer = wire.call(&request, 12).expect("answers");
    assert_eq!(answer.responses[0].partition_responses[0].error_code, 0, "{answer:?}");
    let partition = TxnOffsetCommitRequestPartition { committed_offset: offset, ..Default::default() };
    let topic =
        TxnOffsetCommitRequestTopic { name: TOPIC.to_owned(), partitions: vec![partition], ..Default::default() };
    let commit = TxnOffsetCommitRequest {
        transactional_id: id.to_owned(),
        group_id: GROUP.to_owned(),
        producer_id: producer,
        producer_epoch: epoch,
        topics: vec![topic],
        ..Default::default()
    };
    let answer = wire.call(&commit, 5).expect("answers");
    assert_eq!(answer.topics[0].partitions[0].error_code, 0, "{answer:?}");
    (producer, epoch)
}

/// Ends a transaction, and waits until all partitions know.
fn end(wire: &mut Wire, id: &str, (producer_id, producer_epoch): (i64, i16), committed: bool) {
    let request = EndTxnRequest { transactional_id: id.to_owned(), producer_id, producer_epoch, committed };
    assert_eq!(wire.call(&request, 5).expect("answers").error_code, 0);
    let request = DescribeTransactionsRequest { transactional_ids: vec![id.to_owned()] };
    wait::until("the transaction is complete", DEADLINE, || {
        let state = wire.call(&request, 0).expect("answers").transaction_states.remove(0).transaction_state;
        state.starts_with("Complete")
    });
}

/// Reads from where the aborted transaction begins.
fn fetch(wire: &mut Wire, isolation_level: i8) -> PartitionData {
    let partition = FetchPartition {
        fetch_offset: 2,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    let topics = vec![FetchTopic { topic: TOPIC.to_owned(), partitions: vec![partition], ..FetchTopic::default() }];
    let (replica_id, max_bytes, session_epoch) = (-1, 1 << 20, -1);
    let request =
        FetchRequest { replica_id, max_bytes, session_epoch, isolation_level, topics, ..FetchRequest::default() };
    wire.call(&request, 12).expect("answers").responses.remove(0).partitions.remove(0)
}

/// Returns the committed offset of the group, or the error.
fn offset(wire: &mut Wire, require_stable: bool) -> Result<i64, ErrorCode> {
    let group = OffsetFetchRequestGroup { group_id: GROUP.to_owned(), topics: None, ..Default::default() };
    let request = OffsetFetchRequest { groups: vec![group], require_stable, ..OffsetFetchRequest::default() };
    let group = wire.call(&request, 8).expect("answers").groups.remove(0);
    let found = group.topics.first().map(|topic| &topic.partitions[0]);
    match ErrorCode::from_number(found.map_or(group.error_code, |found| found.error_code)) {
        ErrorCode::None => Ok(found.map_or(-1, |found| found.committed_offset)),
        code => Err(code),
    }
}

/// One committed transaction, one that was aborted, and one that is still open.
fn write_all(wire: &mut Wire) {
    calls::create_topic(wire, TOPIC, 1, &[]).expect("answers").expect("creates");
    let committed = write(wire, "committed", "a", 1);
    end(wire, "committed", committed, true);
    let aborted = write(wire, "aborted", "b", 2);
    end(wire, "aborted", aborted, false);
    write(wire, "open", "c", 3);
}

fn check(wire: &mut Wire) {
    let all = fetch(wire, 0);
    assert_eq!((all.high_watermark, all.last_stable_offset), (5, 4), "two records with their markers, and an open one");
    assert_eq!(all.aborted_transactions, None);
    let committed = fetch(wire, READ_COMMITTED);
    let aborted = committed.aborted_transactions.expect("a list");
    assert_eq!(aborted.iter().map(|one| one.first_offset).collect::<Vec<_>>(), [2]);
    assert!(committed.records.expect("records").len() < all.records.expect("records").len());
    assert_eq!((offset(wire, false), offset(wire, true)), (Ok(1), Err(ErrorCode::UnstableOffsetCommit)));
}

#[test]
fn a_restart_keeps_transactions() {
    let mut node = TestNode::start(SETTINGS);
    let mut wire = node.connect();
    write_all(&mut wire);
    check(&mut wire);
    node.restart();
    let mut wire = node.connect();
    finish(&mut wire);
}

/// Each transaction with old records began a new segment, because its marker had the time of the broker.
#[test]
fn old_records_fill_segments_as_others_do() {
    let node = TestNode::start(SETTINGS);
    let mut wire = node.connect();
    node.create_topic(TOPIC, 1, &[]);
    let id = calls::metadata(&mut wire, Some(&[TOPIC])).expect("answers")[0].topic_id;
    for value in ["a", "b", "c"] {
        let producer = write_at(&mut wire, "old", value, 1, 1);
        end(&mut wire, "old", producer, true);
    }
    let files = std::fs::read_dir(node.dir.path().join(format!("logs/{id}-0"))).expect("lists").flatten();
    let segments = files.filter(|file| file.path().extension().is_some_and(|extension| extension == "log"));
    assert_eq!(segments.count(), 1);
}

/// Checks everything, and commits the open transaction.
fn finish(wire: &mut Wire) {
    wait::until("the partition serves", DEADLINE, || {
        calls::list_offset(wire, TOPIC, 0, -1).expect("answers").error_code == 0
    });
    let request = DescribeTransactionsRequest { transactional_ids: vec!["open".to_owned()] };
    let open = wait::until_some("the open transaction is described", DEADLINE, || {
        let found = wire.call(&request, 0).expect("answers").transaction_states.remove(0);
        (found.error_code == 0).then_some(found)
    });
    assert_eq!((open.transaction_state.as_str(), open.topics.len()), ("Ongoing", 2));
    wait::until("the offset is fetched", DEADLINE, || offset(wire, false).is_ok());
    check(wire);
    end(wire, "open", (open.producer_id, open.producer_epoch), true);
    assert_eq!((fetch(wire, READ_COMMITTED).last_stable_offset, offset(wire, true)), (6, Ok(3)));
}

/// The archive was written by `REWRITE=1`, with the functions of this file.
#[test]
fn transactions_of_level_3_are_complete() {
    if !archive("level-3").exists() && std::env::var_os("REWRITE").is_some() {
        let dir = tempfile::tempdir().expect("a directory");
        let (mut process, mut wire) = start_and_connect(&dir.path().join("data"), SETTINGS);
        write_all(&mut wire);
        process.kill();
        let archive = archive("level-3");
        let packed = Command::new("tar").arg("czSf").arg(archive).arg("-C").arg(dir.path()).arg("data").status();
        assert!(packed.expect("tar runs").success());
    }
    let dir = unpacked("level-3");
    let (_process, mut wire) = start_and_connect(&dir.path().join("data"), SETTINGS);
    finish(&mut wire);
}

fn metric(process: &Process, name: &str) -> f64 {
    process.first_metric(&format!("{name} ")).expect("the metric exists")
}

/// Aborts a transaction in one partition, as `kafka-transactions.sh abort` does.
fn write_abort_marker(wire: &mut Wire, (producer_id, producer_epoch): (i64, i16)) -> ErrorCode {
    let topics = vec![WritableTxnMarkerTopic { name: TOPIC.to_owned(), partition_indexes: vec![0] }];
    let markers = vec![WritableTxnMarker { producer_id, producer_epoch, topics, ..Default::default() }];
    let answer = wire.call(&WriteTxnMarkersRequest { markers }, 1).expect("answers");
    ErrorCode::from_number(answer.markers[0].topics[0].partitions[0].error_code)
}

#[test]
fn a_live_transaction_is_in_the_metrics_and_cannot_be_aborted_in_one_partition() {
    let node = TestNode::start(SETTINGS);
    let mut wire = node.connect();
    node.create_topic(TOPIC, 1, &[]);
    let producer = write(&mut wire, "live", "a", 1);
    assert_eq!(write_abort_marker(&mut wire, producer), ErrorCode::TransactionCoordinatorFenced);
    assert_eq!(metric(&node.process, "highwater_transactions_open"), 1.0);
    wait::until("the metrics show the transaction", DEADLINE, || {
        metric(&node.process, "highwater_transaction_oldest_seconds") > 0.0
    });
    end(&mut wire, "live", producer, true);
    for name in
        ["highwater_transactions_open", "highwater_transaction_oldest_seconds", "highwater_transaction_markers_pending"]
    {
        assert_eq!(metric(&node.process, name), 0.0, "{name}");
    }
}

/// With the older protocol, the commit of one transaction looks like that of the next.
#[test]
fn a_delayed_commit_does_not_end_the_next_transaction() {
    let node = TestNode::start(SETTINGS);
    let mut old = node.connect();
    calls::create_topic(&mut old, TOPIC, 1, &[]).expect("answers").expect("creates");
    let (producer_id, producer_epoch) = write(&mut old, "id", "a", 1);
    let commit = EndTxnRequest { transactional_id: "id".to_owned(), producer_id, producer_epoch, committed: true };
    let mut new = node.connect();
    assert_eq!(new.call(&commit, 3).expect("answers").error_code, 0);
    let begin = AddOffsetsToTxnRequest {
        transactional_id: "id".to_owned(),
        producer_id,
        producer_epoch,
        group_id: GROUP.to_owned(),
    };
    wait::until("the transaction begins", DEADLINE, || new.call(&begin, 3).expect("answers").error_code == 0);
    assert_eq!(old.call(&commit, 3).expect_err("is closed").kind(), std::io::ErrorKind::UnexpectedEof);
    assert_eq!(new.call(&EndTxnRequest { committed: false, ..commit }, 3).expect("answers").error_code, 0);
}

/// The only replica of the coordinator is restored from a copy that is older than two open transactions.
#[test]
#[ignore = "needs ten seconds or more"]
fn transactions_that_no_coordinator_knows_are_aborted() {
    let mut cluster =
        Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: ONE_COORDINATOR });
    let connect = |cluster: &Cluster| Wire::connect(cluster.process(0).kafka()).expect("connects");
    let lead_on_first_node = |cluster: &Cluster| {
        cluster.wait_until_healthy(DEADLINE);
        for topic in [TOPIC, "__consumer_offsets"] {
            cluster.operate(&["partition", "transfer-leader", topic, "0", "--to", "1"]);
        }
    };
    cluster.operate(&["topic", "create", TOPIC, "-p", "1", "-r", "3"]);
    find_coordinators(&mut connect(&cluster), "any");
    cluster.operate(&["partition", "move", "__transaction_state", "0", "--to", "1", "--wait"]);
    let copy = tempfile::tempdir().expect("a directory");
    let (dir, old) = (cluster.directory(0), copy.path().join("old"));
    cluster.stop(0);
    assert!(Command::new("cp").arg("-a").args([&dir, &old]).status().expect("cp runs").success());
    cluster.start_missing();
    lead_on_first_node(&cluster);
    let mut wire = connect(&cluster);
    let first = write(&mut wire, "first", "a", 1);
    write(&mut wire, "second", "b", 2);
    cluster.stop(0);
    cluster.kill(&[1, 2]);
    std::fs::remove_dir_all(&dir).and_then(|()| std::fs::rename(&old, &dir)).expect("restores");
    // The other nodes would notice the old copy.
    (1..3).for_each(|node| drop(std::fs::remove_file(cluster.directory(node).join("progress"))));
    cluster.start_missing();
    lead_on_first_node(&cluster);

    let mut wire = connect(&cluster);
    wait::until("the marker is written", DEADLINE, || write_abort_marker(&mut wire, first) == ErrorCode::None);
    // The broker finds the other one, and both in the group's partition.
    wait::until("hanging transactions are aborted", DEADLINE, || {
        metric(cluster.process(0), "highwater_hanging_transactions_aborted_total") >= 3.0
    });
    let read = fetch(&mut wire, READ_COMMITTED);
    assert_eq!((read.last_stable_offset, read.aborted_transactions.map(|aborted| aborted.len())), (4, Some(2)));
    assert_eq!(offset(&mut wire, true), Ok(-1));
}

/// librdkafka never committed its offsets after a node that was cut off had answered that there is no coordinator.
#[test]
fn a_node_without_its_peers_names_one_of_them_as_the_coordinator() {
    let mut cluster =
        Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: ONE_COORDINATOR });
    cluster.wait_until_healthy(DEADLINE);
    let mut wire = Wire::connect(cluster.process(0).kafka()).expect("connects");
    find_coordinators(&mut wire, "any");
    cluster.kill(&[1, 2]);
    wait::until("the partition has no leader", DEADLINE, || {
        let topics = calls::metadata(&mut wire, Some(&["__consumer_offsets"])).expect("answers");
        topics[0].partitions[0].leader_id < 0
    });
    let found = wire.call(&FindCoordinatorRequest { key: GROUP.to_owned(), ..Default::default() }, 2).expect("answers");
    assert!(found.error_code == 0 && found.node_id > 1, "{found:?}");
}

#[test]
fn a_commit_does_not_overtake_the_records_before_it() {
    let node = TestNode::start(SETTINGS);
    let mut wire = node.connect();
    node.create_topic(TOPIC, 1, &[]);
    let ((producer_id, producer_epoch), produce) = begin(&mut wire, "shop", "a", now_ms());
    let commit = EndTxnRequest { transactional_id: "shop".to_owned(), producer_id, producer_epoch, committed: true };

    // The node finds both requests at once.
    node.process.pause();
    wire.send(&produce, 12).expect("sends");
    wire.send(&commit, 5).expect("sends");
    node.process.resume();
    let (_, produced) = wire.receive::<ProduceRequest>(12).expect("answers");
    let (_, committed) = wire.receive::<EndTxnRequest>(5).expect("answers");
    assert_eq!((produced.responses[0].partition_responses[0].error_code, committed.error_code), (0, 0));
}
