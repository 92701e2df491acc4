//! Fetch requests: waiting, limits, sessions and errors.

use std::time::{Duration, Instant};

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use highwater_protocol::message::fetch_response::PartitionData;
use highwater_protocol::message::metadata_request::MetadataRequestTopic;
use highwater_protocol::message::{FetchRequest, FetchResponse, MetadataRequest};
use highwater_protocol::records::batch::{Batch, verify_crc};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, http};
use uuid::Uuid;

const TOPIC: &str = "fetched";
const BATCH_RECORDS: i64 = 10;
/// A connection of a test gives up long before this wait ends. So a fetch that is answered has not used it up.
const ENDLESS_WAIT_MS: i32 = 600_000;
const DEADLINE: Duration = Duration::from_secs(60);
/// The newest version with topic names, and the newest version.
const NAMED: i16 = calls::FETCH;
const NEWEST: i16 = 18;

struct FetchedTopic {
    node: TestNode,
    wire: Wire,
}

fn start(partitions: i32) -> FetchedTopic {
    let node = TestNode::start(&[]);
    node.create_topic(TOPIC, partitions, &[]);
    let wire = node.connect();
    FetchedTopic { node, wire }
}

fn batch() -> BytesMut {
    let mut builder = BatchBuilder::new(Compression::None);
    for number in 0..BATCH_RECORDS {
        builder.push(&Record::new(Some("key"), Some(&"v".repeat(100)), number));
    }
    builder.build().expect("a batch")
}

impl FetchedTopic {
    fn fill(&mut self, partition: i32, batches: usize) {
        for _ in 0..batches {
            let answer = calls::produce(&mut self.wire, TOPIC, partition, -1, batch()).expect("answers");
            assert_eq!(answer.error_code, 0);
        }
    }

    fn fetch(&mut self, request: &FetchRequest) -> FetchResponse {
        self.wire.call(request, NAMED).expect("answers")
    }
}

fn from(partition: i32, offset: i64) -> FetchPartition {
    FetchPartition {
        partition,
        current_leader_epoch: -1,
        fetch_offset: offset,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    }
}

fn request(partitions: Vec<FetchPartition>) -> FetchRequest {
    let topics = vec![FetchTopic { topic: TOPIC.to_owned(), partitions, ..FetchTopic::default() }];
    FetchRequest { replica_id: -1, max_bytes: 50 << 20, session_epoch: -1, topics, ..FetchRequest::default() }
}

fn found(response: FetchResponse) -> Vec<PartitionData> {
    assert_eq!(response.error_code, 0, "the fetch as a whole is refused");
    response.responses.into_iter().flat_map(|topic| topic.partitions).collect()
}

fn only(response: FetchResponse) -> PartitionData {
    let mut partitions = found(response);
    assert_eq!(partitions.len(), 1);
    partitions.remove(0)
}

fn batches(data: &PartitionData) -> Vec<Batch> {
    let bytes = data.records.as_ref().and_then(|records| records.bytes().cloned()).expect("records, maybe none");
    Batch::all(bytes).expect("whole batches")
}

fn code(data: &PartitionData) -> ErrorCode {
    ErrorCode::from_number(data.error_code)
}

/// A subscribed consumer created the topic again with its next metadata request.
#[test]
fn a_deleted_topic_stays_deleted_for_its_consumers() {
    let node = TestNode::start(&[]);
    let connect = || node.connect();
    let (mut admin, mut consumer, mut producer) = (connect(), connect(), connect());
    calls::create_topic(&mut admin, "t", 1, &[]).expect("answers").expect("creates");
    calls::fetch(&mut consumer, "t", 0, 0).expect("answers");
    calls::delete_topic(&mut admin, "t").expect("answers").expect("deletes");
    let code = |wire: &mut Wire, topic: &str| {
        let topics = vec![MetadataRequestTopic { name: Some(topic.to_owned()), ..Default::default() }];
        let request = MetadataRequest { topics: Some(topics), allow_auto_topic_creation: true, ..Default::default() };
        ErrorCode::from_number(wire.call(&request, 12).expect("answers").topics[0].error_code)
    };
    assert_eq!(code(&mut consumer, "t"), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(code(&mut consumer, "new"), ErrorCode::None, "a topic that never was is created as in Kafka");
    assert_eq!(code(&mut producer, "t"), ErrorCode::None, "and a deleted one for a producer");
    assert_eq!(code(&mut consumer, "t"), ErrorCode::None);
}

/// The response was computed at once, and sent after the fetch. Java's consumer then gave up the partitions of a topic
/// that had been recreated meanwhile, and skipped their first records when it got them back.
#[test]
fn metadata_behind_a_waiting_fetch_is_current() {
    let mut fixture = start(1);
    let mut reader = fixture.node.connect();
    let waiting = FetchRequest { max_wait_ms: ENDLESS_WAIT_MS, min_bytes: 1, ..request(vec![from(0, 0)]) };
    reader.send(&waiting, NAMED).expect("sends");
    let topics = vec![MetadataRequestTopic { name: Some("later".to_owned()), ..Default::default() }];
    let lookup = MetadataRequest { topics: Some(topics), allow_auto_topic_creation: false, ..Default::default() };
    reader.send(&lookup, 12).expect("sends");

    fixture.node.create_topic("later", 1, &[]);
    fixture.fill(0, 1);

    reader.receive::<FetchRequest>(NAMED).expect("answers");
    let (_, response) = reader.receive::<MetadataRequest>(12).expect("answers");
    assert_eq!(ErrorCode::from_number(response.topics[0].error_code), ErrorCode::None);
}

#[test]
fn min_bytes_counts_all_partitions() {
    let mut fixture = start(2);
    let bytes = i32::try_from(batch().len()).expect("small");
    let mut reader = fixture.node.connect();
    let waiting =
        FetchRequest { max_wait_ms: ENDLESS_WAIT_MS, min_bytes: 2 * bytes, ..request(vec![from(0, 0), from(1, 0)]) };
    reader.send(&waiting, NAMED).expect("sends");
    fixture.fill(0, 1);
    fixture.fill(1, 1);
    let (_, response) = reader.receive::<FetchRequest>(NAMED).expect("answers");
    let partitions = found(response);
    assert_eq!(partitions.iter().map(|data| batches(data).len()).sum::<usize>(), 2, "one batch did not wake it");
}

#[test]
fn min_bytes_counts_existing_records() {
    let mut fixture = start(1);
    fixture.fill(0, 1);
    let mut reader = fixture.node.connect();
    let min_bytes = i32::try_from(2 * batch().len()).expect("small");
    reader
        .send(&FetchRequest { max_wait_ms: ENDLESS_WAIT_MS, min_bytes, ..request(vec![from(0, 0)]) }, NAMED)
        .expect("sends");
    fixture.fill(0, 1);
    let (_, response) = reader.receive::<FetchRequest>(NAMED).expect("answers");
    assert_eq!(batches(&only(response)).len(), 2);
}

#[test]
fn a_fetch_without_new_records_ends_after_max_wait() {
    let mut fixture = start(1);
    let begun = Instant::now();
    let data = only(fixture.fetch(&FetchRequest { max_wait_ms: 300, min_bytes: 1, ..request(vec![from(0, 0)]) }));
    assert!(begun.elapsed() >= Duration::from_millis(300), "after {:?}", begun.elapsed());
    assert_eq!((batches(&data).len(), data.high_watermark), (0, 0), "no records, and not null: librdkafka insists");
}

#[test]
fn the_first_batch_is_complete_despite_smaller_limits() {
    let mut fixture = start(2);
    fixture.fill(0, 3);
    fixture.fill(1, 3);
    let small = |partition| FetchPartition { partition_max_bytes: 1, ..from(partition, 0) };
    let partitions = found(fixture.fetch(&FetchRequest { max_bytes: 1, ..request(vec![small(0), small(1)]) }));
    let counts: Vec<usize> = partitions.iter().map(|data| batches(data).len()).collect();
    assert_eq!(counts, [1, 0], "one batch of the first, so that a reader never stands still, and no more");
}

#[test]
fn limits_apply_to_whole_batches() {
    let mut fixture = start(2);
    fixture.fill(0, 5);
    fixture.fill(1, 5);
    let bytes = i32::try_from(batch().len()).expect("small");
    let limited = |partition, bytes| FetchPartition { partition_max_bytes: bytes, ..from(partition, 0) };
    let counts = |fixture: &mut FetchedTopic, request: &FetchRequest| -> Vec<usize> {
        found(fixture.fetch(request)).iter().map(|data| batches(data).len()).collect()
    };
    let by_partition = request(vec![limited(0, 2 * bytes + 5), limited(1, 3 * bytes)]);
    assert_eq!(counts(&mut fixture, &by_partition), [2, 3]);
    let by_request = FetchRequest { max_bytes: 6 * bytes + 5, ..request(vec![from(0, 0), from(1, 0)]) };
    assert_eq!(counts(&mut fixture, &by_request), [5, 1]);
}

/// Only whole batches are sent, so a partition never filled its limit. With fetch.min.bytes equal to the limit, each fetch waited for
/// its timeout, although there were records.
#[test]
fn a_fetch_does_not_wait_for_records_beyond_its_limits() {
    let mut fixture = start(1);
    fixture.fill(0, 3);
    let bytes = i32::try_from(2 * batch().len()).expect("small") + 5;
    let limited = FetchPartition { partition_max_bytes: bytes, ..from(0, 0) };
    let data =
        only(fixture.fetch(&FetchRequest { max_wait_ms: ENDLESS_WAIT_MS, min_bytes: bytes, ..request(vec![limited]) }));
    assert_eq!(batches(&data).len(), 2);
}

/// With acks=1 a producer gets an offset before it is committed. A consumer that started there got OFFSET_OUT_OF_RANGE and reset its
/// position.
#[test]
fn an_offset_that_is_not_committed_yet_is_in_range() {
    let mut fixture = start(1);
    for _ in 0..100 {
        let answer = calls::produce(&mut fixture.wire, TOPIC, 0, 1, batch()).expect("answers");
        let data = only(fixture.fetch(&request(vec![from(0, answer.base_offset + BATCH_RECORDS)])));
        assert_eq!(code(&data), ErrorCode::None);
    }
    let data = only(fixture.fetch(&request(vec![from(0, 100 * BATCH_RECORDS + 1)])));
    assert_eq!(code(&data), ErrorCode::OffsetOutOfRange, "what is behind the end of the log is not");
}

#[test]
fn an_offset_inside_a_batch_returns_the_whole_batch() {
    let mut fixture = start(1);
    fixture.fill(0, 3);
    for offset in 0..3 * BATCH_RECORDS {
        let data = only(fixture.fetch(&request(vec![from(0, offset)])));
        let first = batches(&data).first().map(|batch| batch.header.base_offset);
        assert_eq!(first, Some(offset - offset % BATCH_RECORDS));
    }
}

#[test]
fn offsets_outside_the_log_are_out_of_range() {
    let mut fixture = start(1);
    fixture.fill(0, 3);
    calls::delete_records(&mut fixture.wire, TOPIC, 0, BATCH_RECORDS).expect("answers").expect("moves the start");
    let outcome = |fixture: &mut FetchedTopic, offset| code(&only(fixture.fetch(&request(vec![from(0, offset)]))));
    assert_eq!(outcome(&mut fixture, BATCH_RECORDS - 1), ErrorCode::OffsetOutOfRange);
    assert_eq!(outcome(&mut fixture, BATCH_RECORDS), ErrorCode::None);
    assert_eq!(outcome(&mut fixture, 3 * BATCH_RECORDS), ErrorCode::None);
    assert_eq!(outcome(&mut fixture, 3 * BATCH_RECORDS + 1), ErrorCode::OffsetOutOfRange);
    assert_eq!(outcome(&mut fixture, -1), ErrorCode::OffsetOutOfRange);
    let elsewhere = only(fixture.fetch(&request(vec![from(7, 0)])));
    assert_eq!(code(&elsewhere), ErrorCode::UnknownTopicOrPartition);
}

#[test]
fn wrong_leader_epochs_are_rejected() {
    let mut fixture = start(1);
    fixture.fill(0, 1);
    let epoch = calls::metadata(&mut fixture.wire, Some(&[TOPIC])).expect("answers")[0].partitions[0].leader_epoch;
    let outcome = |fixture: &mut FetchedTopic, epoch| {
        let partition = FetchPartition { current_leader_epoch: epoch, ..from(0, 0) };
        code(&only(fixture.fetch(&request(vec![partition]))))
    };
    assert_eq!(outcome(&mut fixture, epoch), ErrorCode::None);
    assert_eq!(outcome(&mut fixture, epoch + 1), ErrorCode::UnknownLeaderEpoch);
    assert_eq!(outcome(&mut fixture, epoch - 1), ErrorCode::FencedLeaderEpoch);
}

#[test]
fn new_versions_use_topic_ids() {
    let mut fixture = start(1);
    fixture.fill(0, 2);
    let id = calls::metadata(&mut fixture.wire, Some(&[TOPIC])).expect("answers")[0].topic_id;
    let by_id = |topic_id| {
        let mut request = request(vec![from(0, 0)]);
        (request.topics[0].topic, request.topics[0].topic_id) = (String::new(), topic_id);
        request
    };
    for version in 13..=NEWEST {
        let data = only(fixture.wire.call(&by_id(id), version).expect("answers"));
        assert_eq!(batches(&data).len(), 2, "version {version}");
        let unknown = only(fixture.wire.call(&by_id(Uuid::from_u128(7)), version).expect("answers"));
        assert_eq!(code(&unknown), ErrorCode::UnknownTopicId, "version {version}");
    }
}

#[test]
fn a_session_returns_only_changes() {
    let mut fixture = start(3);
    fixture.fill(0, 1);
    let whole = FetchRequest { session_epoch: 0, ..request(vec![from(0, 0), from(1, 0), from(2, 0)]) };
    let first = fixture.fetch(&whole);
    let session_id = first.session_id;
    assert!(session_id > 0, "a session is begun");
    assert_eq!(found(first).len(), 3, "the first answer names all partitions");

    let next = |session_epoch, partitions| FetchRequest { session_id, session_epoch, ..request(partitions) };
    let quiet = fixture.fetch(&FetchRequest { topics: Vec::new(), ..next(1, vec![from(0, BATCH_RECORDS)]) });
    assert_eq!(found(quiet).len(), 1, "the records of partition 0 come again: its position did not move");
    assert!(found(fixture.fetch(&next(2, vec![from(0, BATCH_RECORDS)]))).is_empty(), "nothing is new");
    fixture.fill(2, 1);
    let news = found(fixture.fetch(&FetchRequest { topics: Vec::new(), ..next(3, Vec::new()) }));
    assert_eq!(news.iter().map(|data| data.partition_index).collect::<Vec<_>>(), [2]);

    let forgotten = vec![ForgottenTopic { topic: TOPIC.to_owned(), partitions: vec![2], ..ForgottenTopic::default() }];
    let forgetting = FetchRequest { topics: Vec::new(), forgotten_topics_data: forgotten, ..next(4, Vec::new()) };
    assert!(found(fixture.fetch(&forgetting)).is_empty(), "partition 2 is left out from now on");
    fixture.fill(2, 1);
    assert!(found(fixture.fetch(&FetchRequest { topics: Vec::new(), ..next(5, Vec::new()) })).is_empty());

    let wrong = fixture.fetch(&FetchRequest { topics: Vec::new(), ..next(5, Vec::new()) });
    assert_eq!(ErrorCode::from_number(wrong.error_code), ErrorCode::InvalidFetchSessionEpoch);
    let ended = fixture.fetch(&FetchRequest { topics: Vec::new(), ..next(-1, Vec::new()) });
    assert_eq!((ended.session_id, ended.error_code), (0, 0));
    let gone = fixture.fetch(&FetchRequest { topics: Vec::new(), ..next(6, Vec::new()) });
    assert_eq!(ErrorCode::from_number(gone.error_code), ErrorCode::FetchSessionIdNotFound);
}

/// Java's consumer fetches by name while it knows no id for a deleted topic, and then by id again. Its session kept the partitions
/// under their names, so the consumer dropped every response, and got no more records of its other topics.
#[test]
fn a_session_does_not_change_between_names_and_ids() {
    let mut fixture = start(1);
    fixture.fill(0, 1);
    let mut whole = FetchRequest { session_epoch: 0, ..request(vec![from(0, 0)]) };
    let by_name = whole.clone();
    whole.topics[0].topic = String::new();
    whole.topics[0].topic_id = calls::metadata(&mut fixture.wire, Some(&[TOPIC])).expect("answers")[0].topic_id;

    for (first, version, other_version) in [(by_name, NAMED, NEWEST), (whole, NEWEST, NAMED)] {
        let session_id = fixture.wire.call(&first, version).expect("answers").session_id;
        let next = FetchRequest { session_id, session_epoch: 1, topics: Vec::new(), ..first };
        let rejected = fixture.wire.call(&next, other_version).expect("answers");
        assert_eq!(ErrorCode::from_number(rejected.error_code), ErrorCode::FetchSessionTopicIdError);
        assert_eq!(batches(&only(fixture.wire.call(&next, version).expect("answers"))).len(), 1);
    }
}

/// The error for a deleted topic ended the wait for the other topics. So Java and franz-go fetched without a pause.
#[test]
fn an_unknown_topic_ends_the_wait_only_if_there_is_no_other() {
    const WAIT_MS: u16 = 300;
    let mut fixture = start(1);
    let mut waiting = FetchRequest { min_bytes: 1, max_wait_ms: WAIT_MS.into(), ..request(vec![from(0, 0)]) };
    waiting.topics.push(FetchTopic { topic: "deleted".to_owned(), ..waiting.topics[0].clone() });

    let started = Instant::now();
    let codes: Vec<ErrorCode> = found(fixture.fetch(&waiting)).iter().map(code).collect();
    assert!(started.elapsed() >= Duration::from_millis(WAIT_MS.into()));
    assert_eq!(codes, [ErrorCode::None, ErrorCode::UnknownTopicOrPartition]);

    waiting.topics.remove(0);
    waiting.max_wait_ms = ENDLESS_WAIT_MS;
    assert_eq!(code(&only(fixture.fetch(&waiting))), ErrorCode::UnknownTopicOrPartition);
}

#[test]
fn records_are_the_same_after_a_restart() {
    let mut fixture = start(1);
    fixture.fill(0, 40);
    let before = calls::batches(&mut fixture.wire, TOPIC, 0, 0).expect("reads");
    fixture.node.restart();
    fixture.wire = fixture.node.connect();
    let after = calls::batches(&mut fixture.wire, TOPIC, 0, 0).expect("reads");
    assert_eq!(before.len(), 40);
    assert!(before.iter().zip(&after).all(|(one, other)| one.bytes == other.bytes), "byte for byte");
    assert_eq!(after.len(), before.len());
}

/// A consumer of old records waited for the disk and for the check of the CRCs in each fetch.
#[test]
fn what_follows_old_records_is_read_before_it_is_fetched() {
    const BATCHES: i64 = 6;
    let FetchedTopic { mut node, mut wire } = start(1);
    calls::set_config(&mut wire, TOPIC, "segment.bytes", "1048576").expect("answers").expect("sets");
    let value = |number: i64| number.to_string().repeat(200_000);
    // The last one is in a new segment, which a start may check.
    for number in 0..=BATCHES {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&Record::new(Some("key"), Some(&value(number)), number));
        let answer = calls::produce(&mut wire, TOPIC, 0, -1, builder.build().expect("a batch")).expect("answers");
        assert_eq!(answer.error_code, 0);
    }
    node.stop();
    node.restart_with(&[("log.scrub.bytes.per.second", "0")]);
    let mut fixture = FetchedTopic { wire: node.connect(), node };
    let address = fixture.node.process.http();
    let cold_reads = || {
        let (_, page) = http::get(address, "/metrics").expect("answers");
        page.lines().find_map(|line| line.strip_prefix("highwater_cold_reads_total ")?.parse::<i64>().ok())
    };
    let deadline = Instant::now() + DEADLINE;
    for number in 0..BATCHES {
        let partitions = vec![FetchPartition { partition_max_bytes: 210_000, ..from(0, number) }];
        let topics = vec![FetchTopic { topic: TOPIC.to_owned(), partitions, ..FetchTopic::default() }];
        let response = fixture.fetch(&FetchRequest { topics, ..FetchRequest::default() });
        let records = response.responses[0].partitions[0].records.as_ref().and_then(|records| records.bytes());
        let batches = Batch::all(records.expect("records").clone()).expect("whole batches");
        assert!(batches.len() == 1 && batches[0].bytes.ends_with(format!("{}\0", value(number)).as_bytes()));
        // The first fetch is enough for all batches to be read, and none is read again.
        while cold_reads() < Some(BATCHES) {
            assert!(Instant::now() < deadline, "only {:?} batches were read", cold_reads());
            highwater_tests::process::pause();
        }
        assert!(cold_reads() <= Some(BATCHES + 1), "{:?} batches were read", cold_reads());
    }
}

/// A fetch ended at every internal entry, so a compacted topic was served one batch at a time. The sizes are those that
/// are read and checked, copied to the socket, and sent by sendfile.
#[test]
fn a_fetch_continues_past_internal_entries() {
    let mut fixture = start(3);
    for (partition, between) in [(0, 1), (1, 5), (2, 40)] {
        for deleted in 1..8 {
            fixture.fill(partition, between);
            // Each leaves a command in the log, and the first batch stays.
            calls::delete_records(&mut fixture.wire, TOPIC, partition, deleted).expect("answers").expect("deletes");
        }
        for isolation_level in [0, 1] {
            let request = FetchRequest { isolation_level, ..request(vec![from(partition, 8)]) };
            let data = only(fixture.fetch(&request));
            let found = batches(&data);
            found.iter().for_each(|batch| verify_crc(&batch.bytes).expect("the bytes of the batch"));
            let offsets: Vec<i64> = found.iter().map(|batch| batch.header.base_offset / BATCH_RECORDS).collect();
            assert_eq!(offsets, (0..).take(7 * between).collect::<Vec<i64>>());
        }
    }
}

/// With one replica, `acks=1` was answered before the flush, and a look right after that did not find the record.
#[test]
fn what_a_single_replica_has_acknowledged_is_visible() {
    let mut fixture = start(1);
    let mut other = fixture.node.connect();
    let mut produce = || calls::produce(&mut fixture.wire, TOPIC, 0, 1, batch()).expect("answers").base_offset;
    for _ in 0..20 {
        let end = produce() + BATCH_RECORDS;
        assert_eq!(calls::list_offset(&mut other, TOPIC, 0, -1).expect("answers").offset, end);
        let offset = produce();
        assert_eq!(batches(&calls::fetch(&mut other, TOPIC, 0, offset).expect("answers")).len(), 1);
        produce();
        assert_eq!(batches(&calls::fetch(&mut other, TOPIC, 0, offset).expect("answers")).len(), 2);
        let end = produce() + BATCH_RECORDS;
        assert_eq!(calls::delete_records(&mut other, TOPIC, 0, end).expect("answers"), Ok(end));
    }
}
