//! Records in the bucket, as every kind of reader sees them, also while the bucket is slow or lies.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use highwater_client::{Client, Isolation, StartFrom};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use highwater_protocol::message::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use highwater_protocol::message::{FetchRequest, ListOffsetsRequest, OffsetForLeaderEpochRequest};
use highwater_protocol::records::batch::Batch;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::node::TestNode;
use highwater_tests::s3::{Call, Fault, Operation, S3};
use highwater_tests::size::scaled;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};
use serde_json::json;

const WITHIN: Duration = Duration::from_secs(60);
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
/// Four records fill a segment.
const VALUE_BYTES: usize = 300_000;
const TIERED: [(&str, &str); 3] =
    [("remote.storage.enable", "true"), ("segment.bytes", "1048576"), ("local.retention.bytes", "0")];

/// A node with a tiered topic `t`.
struct TieredTopic {
    node: TestNode,
    wire: Wire,
    s3: S3,
    /// The timestamp of record 0. Each later one is a second newer.
    began: i64,
}

impl TieredTopic {
    fn start(partitions: i32, settings: &[(&'static str, &'static str)]) -> Self {
        let s3 = S3::start();
        let few = [("offsets.topic.num.partitions", "1"), ("transaction.state.log.num.partitions", "1")];
        let settings = s3.settings(&[settings, &few].concat());
        let node = TestNode::start(settings);
        node.create_topic("t", partitions, &TIERED);
        let wire = node.connect();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("is after 1970").as_millis();
        Self { node, wire, s3, began: i64::try_from(now).expect("fits") - 3_600_000 }
    }

    /// Kills and starts it, which also empties its cache.
    fn restart(&mut self) {
        self.node.restart();
        self.wire = self.node.connect();
    }

    /// Writes a batch for each number, which is the key of its record.
    fn write(&mut self, topic: &str, partition: i32, numbers: Range<i64>) {
        for number in numbers {
            let mut batch = BatchBuilder::new(Compression::None);
            batch.push(&Record::new(Some(&number.to_string()), Some(&"v".repeat(VALUE_BYTES)), self.time(number)));
            let answer = calls::produce(&mut self.wire, topic, partition, -1, batch.build().expect("a batch"));
            assert_eq!(answer.expect("answers").error_code, 0);
        }
    }

    fn time(&self, number: i64) -> i64 {
        self.began + number * 1000
    }

    fn offset(&mut self, partition: i32, timestamp: i64) -> i64 {
        let found = calls::list_offset(&mut self.wire, "t", partition, timestamp).expect("answers");
        assert_eq!(found.error_code, 0, "ListOffsets for {timestamp}");
        found.offset
    }

    fn wait_until_only_in_bucket(&mut self, partition: i32, below: i64) {
        wait::until("the disk has only the newest records", WITHIN, || self.offset(partition, EARLIEST_LOCAL) >= below);
    }

    /// Fetches once from each partition at an offset. Returns the error code and the first offsets of the batches for each.
    fn fetch(&mut self, wanted: &[(&str, i32, i64)]) -> Vec<(ErrorCode, Vec<i64>)> {
        let topic = |&(topic, partition, fetch_offset): &(&str, i32, i64)| {
            let partition =
                FetchPartition { partition, fetch_offset, partition_max_bytes: 400_000, ..Default::default() };
            FetchTopic { topic: topic.to_owned(), partitions: vec![partition], ..Default::default() }
        };
        let topics = wanted.iter().map(topic).collect();
        let request =
            FetchRequest { min_bytes: 1, max_bytes: 50 << 20, session_epoch: -1, topics, ..Default::default() };
        let response = self.wire.call(&request, calls::FETCH).expect("answers");
        let partitions = response.responses.into_iter().flat_map(|topic| topic.partitions);
        let result = partitions.map(|data| {
            let bytes = data.records.and_then(|records| records.bytes().cloned()).unwrap_or_default();
            let batches = Batch::all(bytes).expect("whole batches with their CRCs");
            (ErrorCode::from_number(data.error_code), batches.iter().map(|batch| batch.header.base_offset).collect())
        });
        result.collect()
    }

    /// Reads all partitions together, as a consumer does, and checks that each offset comes once and in order.
    fn read_to_end(&mut self, partitions: i32, offsets: Range<i64>) {
        let mut next: Vec<_> = (0..partitions).map(|partition| ("t", partition, offsets.start)).collect();
        wait::until("all records are read", WITHIN, || {
            for ((code, found), (.., next)) in self.fetch(&next).into_iter().zip(&mut next) {
                assert_eq!((code, &found), (ErrorCode::None, &Vec::from_iter(*next..*next + found.len() as i64)));
                *next += found.len() as i64;
            }
            next.iter().all(|(.., next)| *next == offsets.end)
        });
    }

    /// Returns the keys of the objects with records.
    fn objects(&self) -> Vec<String> {
        self.s3.keys().into_iter().filter(|key| key.contains("/0000")).collect()
    }

    fn metric(&self, name: &str) -> Option<f64> {
        self.node.process.first_metric(name)
    }
}

fn is_read_of_first_block(call: &Call) -> bool {
    call.is_block_read() && call.range.as_ref().is_some_and(|range| range.start == 0)
}

#[test]
fn old_records_are_read_like_new_ones() {
    let mut fixture = TieredTopic::start(1, &[]);
    fixture.write("t", 0, 0..6);
    fixture.restart();
    fixture.write("t", 0, 6..14);
    fixture.wait_until_only_in_bucket(0, 12);
    fixture.restart();
    assert_eq!(fixture.objects().len(), 3);

    fixture.read_to_end(1, 0..14);
    let lookups = [EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, fixture.time(5) - 1, fixture.time(12), MAX_TIMESTAMP];
    assert_eq!(lookups.map(|timestamp| fixture.offset(0, timestamp)), [0, 12, 11, 5, 12, 13]);

    // The first epoch ended inside an object. Any other answer would reset a consumer.
    let leader_epoch = calls::list_offset(&mut fixture.wire, "t", 0, EARLIEST).expect("answers").leader_epoch;
    let partitions = vec![OffsetForLeaderPartition { partition: 0, current_leader_epoch: -1, leader_epoch }];
    let topics = vec![OffsetForLeaderTopic { topic: "t".to_owned(), partitions }];
    let ends = fixture.wire.call(&OffsetForLeaderEpochRequest { replica_id: -1, topics }, 4).expect("answers");
    assert_eq!(ends.topics[0].partitions[0].end_offset, 6);

    let http = fixture.node.caller();
    let keys = |range: Range<i64>| range.map(|number| number.to_string()).collect::<Vec<_>>().join(" ");
    assert_eq!(http.get("/v1/topics/t/search?from=earliest&key=5").found().keys(), "5");
    calls::set_group_config(&mut fixture.wire, "work", "share.auto.offset.reset", "earliest")
        .expect("answers")
        .expect("sets");
    let mut received = Vec::new();
    wait::until("the queue hands out all records", WITHIN, || {
        let answer = http.post("/v1/queues/work/receive", r#"{"topics":["t"],"max":20,"wait_ms":1000}"#).json(200);
        let records = answer["records"].as_array().expect("records");
        received.extend(records.iter().map(|record| record["key"].as_str().expect("a key").to_owned()));
        let done: Vec<_> = records.iter().map(|record| &record["receipt"]).collect();
        if !done.is_empty() {
            http.post("/v1/queues/work/settle", &json!({ "done": done }).to_string()).json(200);
        }
        received.len() >= 14
    });
    assert_eq!(received.join(" "), keys(0..14));
}

#[test]
fn a_transaction_that_aborts_three_segments_later_is_never_read() {
    let mut fixture = TieredTopic::start(1, &[]);
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let client = runtime.block_on(Client::builder(fixture.node.bootstrap()).connect()).expect("connects");
    let mut producer = runtime.block_on(client.producer().transactional("id").build()).expect("builds");
    let transaction = runtime.block_on(producer.begin()).expect("begins");
    for number in [0, 4, 8] {
        runtime.block_on(transaction.send(highwater_client::Record::new("t").value("aborted"))).expect("is written");
        fixture.write("t", 0, number..number + 4);
    }
    assert_eq!(fixture.objects(), [""; 0], "nothing is uploaded while the transaction is open");
    runtime.block_on(transaction.abort()).expect("aborts");
    fixture.wait_until_only_in_bucket(0, 15);

    let keys = runtime.block_on(async {
        let builder = client.consumer().topic("t").start_from(StartFrom::Earliest).isolation(Isolation::ReadCommitted);
        let (mut consumer, mut keys) = (builder.build().await.expect("builds"), Vec::new());
        wait::until_async("the end is reached", WITHIN, async || {
            let records = consumer.poll(100, Duration::from_millis(100)).await.expect("polls");
            keys.extend(records.iter().map(|record| record.key.clone()));
            consumer.positions().iter().any(|position| position.offset >= 16)
        })
        .await;
        keys
    });
    assert_eq!(keys, (0..12).map(|number| calls::text(&number.to_string())).collect::<Vec<_>>());
}

#[test]
fn a_slow_bucket_delays_only_its_own_readers() {
    let mut fixture = TieredTopic::start(1, &[("remote.fetch.max.wait.ms", "50")]);
    calls::create_topic(&mut fixture.wire, "local", 1, &[]).expect("answers").expect("creates");
    fixture.write("local", 0, 0..1);
    fixture.write("t", 0, 0..5);
    fixture.wait_until_only_in_bucket(0, 4);

    fixture.s3.set(|call| if is_read_of_first_block(call) { Fault::Hold } else { Fault::None });
    let (nothing, first) = ((ErrorCode::None, vec![]), (ErrorCode::None, vec![0]));
    // A fetch asks for the block only once it has the object's trailer, which may arrive after the fetch has ended.
    wait::until("the download begins", WITHIN, || {
        assert_eq!(fixture.fetch(&[("t", 0, 0)]).remove(0), nothing);
        fixture.s3.count(is_read_of_first_block) > 0
    });
    assert_eq!(fixture.fetch(&[("t", 0, 0), ("local", 0, 0)]), [nothing, first]);
    assert_eq!(fixture.fetch(&[("t", 0, 4)]), [(ErrorCode::None, vec![4])]);

    // Over HTTP, a fetch without records does not mean that the record is missing.
    let fetches = |fixture: &TieredTopic| fixture.metric("highwater_requests_total{api=\"Fetch\"").expect("is there");
    let before = fetches(&fixture);
    let read = fixture.node.caller().begin("GET", "/v1/topics/t/partitions/0/records/0/value");
    wait::until("two fetches have returned no records", WITHIN, || fetches(&fixture) >= before + 2.0);

    // The download has outlived all these fetches.
    fixture.s3.heal();
    assert_eq!(read.answer().bytes(200).len(), VALUE_BYTES);
    fixture.read_to_end(1, 0..5);
    assert_eq!(fixture.s3.count(is_read_of_first_block), 1);
}

#[test]
fn a_lying_bucket_gives_errors_and_takes_no_replica_offline() {
    let mut fixture = TieredTopic::start(1, &[]);
    fixture.write("t", 0, 0..13);
    fixture.wait_until_only_in_bucket(0, 12);

    let faults = [(0, Fault::Flip), (4, Fault::Short), (8, Fault::Fail(404, "NoSuchKey"))];
    for (offset, fault) in faults {
        fixture.s3.set(move |call| if is_read_of_first_block(call) { fault } else { Fault::None });
        wait::until("the read fails", WITHIN, || {
            let (code, found) = fixture.fetch(&[("t", 0, offset)]).remove(0);
            assert!(
                found.is_empty() && [ErrorCode::None, ErrorCode::KafkaStorageError].contains(&code),
                "{code} {found:?}"
            );
            code == ErrorCode::KafkaStorageError
        });
    }
    let line = fixture.node.process.wait_for_log("failed to read records from the bucket", WITHIN).expect("is logged");
    assert!(line.contains(&fixture.objects()[0]), "{line}");
    fixture.write("t", 0, 13..14);

    fixture.s3.heal();
    for offset in [0, 4, 8] {
        wait::until("the read succeeds", WITHIN, || {
            fixture.fetch(&[("t", 0, offset)]) == [(ErrorCode::None, vec![offset])]
        });
    }
    fixture.read_to_end(1, 0..14);
}

#[test]
fn many_partitions_are_read_through_a_cache_of_two_blocks() {
    let partitions = scaled(12, 100);
    let mut fixture = TieredTopic::start(partitions, &[("remote.cache.bytes", "2500000")]);
    (0..partitions).for_each(|partition| fixture.write("t", partition, 0..9));
    (0..partitions).for_each(|partition| fixture.wait_until_only_in_bucket(partition, 8));

    fixture.read_to_end(partitions, 0..9);
    let mut downloads: BTreeMap<String, usize> = BTreeMap::new();
    for call in fixture.s3.calls().into_iter().filter(is_read_of_first_block) {
        *downloads.entry(call.key).or_default() += 1;
    }
    assert_eq!(downloads.len(), fixture.objects().len());
    assert!(downloads.values().all(|times| *times <= 2), "{downloads:?}");
    assert!(fixture.metric("highwater_remote_cache_bytes").is_some_and(|bytes| bytes <= 2_500_000.0));
}

#[test]
fn objects_go_after_their_records_and_the_delay() {
    let mut fixture = TieredTopic::start(1, &[("remote.delete.delay.ms", "1000")]);
    // The bucket stores the first object and seems to fail, which leaves an orphan.
    let mut has_failed = false;
    fixture.s3.set(move |call| {
        let fails = call.is_block_read() && !std::mem::replace(&mut has_failed, true);
        if fails { Fault::Fail(403, "AccessDenied") } else { Fault::None }
    });
    fixture.write("t", 0, 0..13);
    fixture.wait_until_only_in_bucket(0, 12);
    assert_eq!(fixture.s3.count(|call| call.operation == Operation::Put && call.key.contains("/0000")), 4);

    assert_eq!(calls::delete_records(&mut fixture.wire, "t", 0, 5).expect("answers"), Ok(5));
    wait::until("two objects are left", WITHIN, || fixture.objects().len() == 2);
    assert_eq!(fixture.fetch(&[("t", 0, 4)]), [(ErrorCode::OffsetOutOfRange, vec![])]);
    fixture.read_to_end(1, 5..13);

    let mut set = |name, value| calls::set_config(&mut fixture.wire, "t", name, value).expect("answers");
    assert_eq!(set("cleanup.policy", "compact"), Err(ErrorCode::InvalidConfig));
    assert_eq!(set("remote.copy.lag.bytes", "1"), Err(ErrorCode::InvalidConfig));
    assert_eq!(set("remote.storage.enable", "false"), Err(ErrorCode::InvalidConfig));
    assert_eq!([set("remote.log.delete.on.disable", "true"), set("remote.storage.enable", "false")], [Ok(()); 2]);
    wait::until("all objects are deleted", WITHIN, || fixture.objects().is_empty());
    assert_eq!(fixture.offset(0, EARLIEST), 12);

    calls::delete_topic(&mut fixture.wire, "t").expect("answers").expect("deletes");
    wait::until("the folder is empty", WITHIN, || fixture.s3.keys().iter().all(|key| key.ends_with("/owner")));
}

#[test]
fn a_search_in_a_bucket_that_hangs_ends_at_the_timeout_of_its_request() {
    let mut fixture = TieredTopic::start(2, &[]);
    fixture.write("t", 0, 0..6);
    fixture.write("t", 1, 0..2);
    fixture.wait_until_only_in_bucket(0, 4);
    fixture.s3.set(|_| Fault::Hold);

    let timestamp = fixture.time(1);
    let partitions = [0, 1].map(|partition_index| ListOffsetsPartition {
        partition_index,
        current_leader_epoch: -1,
        timestamp,
        ..Default::default()
    });
    let topics = vec![ListOffsetsTopic { name: "t".to_owned(), partitions: partitions.into() }];
    let request = ListOffsetsRequest { replica_id: -1, topics, isolation_level: 0, timeout_ms: 1 };
    let answers = fixture.wire.call(&request, 10).expect("answers").topics.remove(0).partitions;
    assert_eq!(ErrorCode::from_number(answers[0].error_code), ErrorCode::RequestTimedOut);
    assert_eq!((answers[1].error_code, answers[1].offset), (0, 1));

    fixture.s3.heal();
    fixture.s3.release();
    assert_eq!(fixture.offset(0, timestamp), 1);
}

/// A worker went round its partitions, so none of its blocks counted as unused, and all stayed for a minute.
#[test]
fn a_reader_that_fills_the_cache_gives_blocks_up() {
    let mut fixture = TieredTopic::start(4, &[("remote.cache.bytes", "3000000")]);
    for partition in 0..4 {
        fixture.write("t", partition, 0..6);
    }
    for partition in 0..4 {
        fixture.wait_until_only_in_bucket(partition, 3);
    }
    let greedy = [("t", 0, 0), ("t", 1, 0), ("t", 2, 0)];
    wait::until("the cache is full", WITHIN, || {
        fixture.fetch(&greedy).iter().filter(|(_, found)| !found.is_empty()).count() >= 2
    });

    let http = fixture.node.caller();
    let second = std::thread::spawn(move || http.get("/v1/topics/t/partitions/3/records/0/value").bytes(200));
    wait::until("the second reader has its record", WITHIN / 2, || {
        fixture.fetch(&greedy);
        second.is_finished()
    });
    assert_eq!(second.join().expect("no panic").len(), VALUE_BYTES);
}
