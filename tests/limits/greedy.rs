//! Valid requests that ask for too much: their cost is limited.

use std::time::Duration;

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_partitions_request::CreatePartitionsTopic;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::metadata_request::MetadataRequestTopic;
use highwater_protocol::message::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use highwater_protocol::message::{
    CreatePartitionsRequest, FetchRequest, FindCoordinatorRequest, MetadataRequest, OffsetFetchRequest, ProduceRequest,
};
use highwater_protocol::records::batch::stamp_crc;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

const MIB: u64 = 1 << 20;

fn create(wire: &mut Wire, topic: &str, partitions: i32, configs: &[(&str, &str)]) {
    calls::create_topic(wire, topic, partitions, configs).expect("answers").expect("creates");
}

fn batch(codec: Compression, bytes: usize) -> BytesMut {
    let mut builder = BatchBuilder::new(codec);
    builder.push(&Record { key: calls::text("k"), value: Some(vec![0; bytes].into()), ..Record::default() });
    builder.build().expect("builds")
}

/// A few kilobytes that decompress to many megabytes. A broker that has to look inside, or to compress them again,
/// decompresses one block at a time. This test measures resident memory, with the 2 MiB window
/// of zstd. All threads share one arena of each allocator, also that of C: otherwise, a thread that decompresses for the first
/// time adds its own.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn a_compression_bomb_takes_little_memory() {
    const INFLATED: usize = 16 << 20;
    const ALLOWED: u64 = 4 * MIB;
    let node = TestNode::start_under(&["env", "_RJEM_MALLOC_CONF=narenas:1", "MALLOC_ARENA_MAX=1"], &[]);
    let mut wire = node.connect();
    create(&mut wire, "compacted", 1, &[("cleanup.policy", "compact")]);
    create(&mut wire, "gzip", 1, &[("compression.type", "gzip")]);
    create(&mut wire, "plain", 1, &[("compression.type", "uncompressed")]);
    for (codec, topic) in
        Compression::ALL.into_iter().flat_map(|codec| ["compacted", "gzip"].map(|topic| (codec, topic)))
    {
        let answer = calls::produce(&mut wire, topic, 0, 1, batch(codec, 1000)).expect("answers");
        assert_eq!(answer.error_code, 0, "{codec:?} is taken before it is a bomb");
    }
    for codec in [Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd] {
        let bomb = batch(codec, INFLATED);
        let packed = bomb.len();
        for (topic, wanted) in
            [("compacted", ErrorCode::None), ("gzip", ErrorCode::None), ("plain", ErrorCode::MessageTooLarge)]
        {
            let mut code = ErrorCode::UnknownServerError;
            let grown = node.process.growth_while(|| {
                let answer = calls::produce(&mut wire, topic, 0, 1, bomb.clone()).expect("answers");
                code = ErrorCode::from_number(answer.error_code);
            });
            println!("{codec:?} of {packed} bytes to {topic}: {} KiB more", grown / 1024);
            assert_eq!(code, wanted, "{codec:?} to {topic}");
            assert!(grown <= ALLOWED + packed as u64, "{codec:?} of {packed} bytes to {topic}: {grown} bytes more");
        }
    }
    // A lookup by time reads the batches, too.
    let grown = node.process.growth_while(|| {
        calls::list_offset(&mut wire, "compacted", 0, 1).expect("answers");
    });
    assert!(grown <= ALLOWED + MIB, "a look-up by time: {grown} bytes more");
}

/// A small batch may have very many invalid records.
#[test]
fn an_answer_lists_at_most_a_hundred_invalid_records() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    create(&mut wire, "compacted", 1, &[("cleanup.policy", "compact")]);
    let mut builder = BatchBuilder::new(Compression::Zstd);
    (0..100_000).for_each(|_| builder.push(&Record::default()));
    let answer = calls::produce(&mut wire, "compacted", 0, 1, builder.build().expect("builds")).expect("answers");
    assert_eq!(ErrorCode::from_number(answer.error_code), ErrorCode::InvalidRecord);
    let named: Vec<i32> = answer.record_errors.iter().map(|error| error.batch_index).collect();
    assert_eq!(named, (0..100).collect::<Vec<i32>>());
}

/// A header may claim that one record uses two billion offsets.
#[test]
fn an_offset_jump_is_rejected() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    create(&mut wire, "t", 1, &[]);
    for codec in Compression::ALL {
        for (last_offset_delta, count) in [(i32::MAX - 1, 1), (i32::MAX - 1, i32::MAX), (1, 1), (0, 2)] {
            let mut bytes = batch(codec, 10);
            bytes[23..27].copy_from_slice(&i32::to_be_bytes(last_offset_delta));
            bytes[57..61].copy_from_slice(&i32::to_be_bytes(count));
            stamp_crc(&mut bytes);
            let answer = calls::produce(&mut wire, "t", 0, -1, bytes).expect("answers");
            let code = ErrorCode::from_number(answer.error_code);
            assert_eq!(code, ErrorCode::InvalidRecord, "{codec:?}: delta {last_offset_delta}, {count} records");
        }
    }
    assert_eq!(calls::list_offset(&mut wire, "t", 0, -1).expect("answers").offset, 0, "nothing was appended");
}

/// The request names 10,000 partitions and asks for 2 GB of each. The answer keeps to fetch.max.bytes and is sent from files.
/// The kernel may drop records from the page cache at any time, and the node then reads them to check them. The allocator returns free
/// pages at once here, so that the buffers of finished reads do not count.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn a_huge_fetch_takes_little_memory() {
    const PARTITIONS: i32 = 100;
    const CONNECTIONS: usize = 8;
    let node = TestNode::start_under(&["env", "_RJEM_MALLOC_CONF=dirty_decay_ms:0"], &[]);
    let mut wire = node.connect();
    create(&mut wire, "t", PARTITIONS, &[]);
    for partition in 0..PARTITIONS {
        let answer = calls::produce(&mut wire, "t", partition, -1, batch(Compression::None, 900_000)).expect("answers");
        assert_eq!(answer.error_code, 0);
    }
    let everything = |partition| FetchPartition {
        partition,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: i32::MAX,
        ..FetchPartition::default()
    };
    let topics = vec![FetchTopic {
        topic: "t".to_owned(),
        partitions: (0..10_000).map(everything).collect(),
        ..Default::default()
    }];
    let request =
        FetchRequest { replica_id: -1, max_bytes: i32::MAX, session_epoch: -1, topics, ..FetchRequest::default() };
    let mut sizes = Vec::new();
    let grown = node.process.growth_while(|| {
        let mut wires: Vec<Wire> = (0..CONNECTIONS).map(|_| node.connect()).collect();
        for wire in &mut wires {
            wire.send(&request, calls::FETCH).expect("sends");
        }
        sizes.extend(wires.iter_mut().map(|wire| wire.receive_frame().expect("answers").len()));
    });
    println!("{CONNECTIONS} fetches of 10,000 partitions: {} MiB answered, {} MiB more", sizes[0] >> 20, grown / MIB);
    assert!(sizes.iter().all(|size| (50 << 20..56 << 20).contains(size)), "within fetch.max.bytes: {sizes:?}");
    assert!(grown < 64 * MIB, "{grown} bytes more for {CONNECTIONS} fetches");
}

/// Batches with invented producer ids: a partition remembers a limited number of producers.
#[test]
#[ignore = "needs a quarter of a million requests"]
fn the_number_of_producers_is_limited() {
    const MOST: i64 = 250_000;
    const MORE: i64 = 1000;
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    create(&mut wire, "t", 1, &[]);
    let request = |id: i64| {
        let mut builder = BatchBuilder::new(Compression::None).producer(id, 0, 0);
        builder.push(&Record::default());
        calls::produce_request("t", 0, 1, builder.build().expect("builds"))
    };
    let mut refused = 0;
    let grown = node.process.growth_while(|| {
        let mut ids = 1_000_000..1_000_000 + MOST + MORE;
        while !ids.is_empty() {
            let sent = ids.by_ref().take(100).map(|id| wire.send(&request(id), calls::PRODUCE).expect("sends")).count();
            for _ in 0..sent {
                let (_, response) = wire.receive::<ProduceRequest>(calls::PRODUCE).expect("answers");
                match ErrorCode::from_number(response.responses[0].partition_responses[0].error_code) {
                    ErrorCode::None => assert_eq!(refused, 0, "none is taken behind one that was refused"),
                    code => {
                        assert_eq!(code, ErrorCode::NotEnoughReplicas);
                        refused += 1;
                    }
                }
            }
        }
    });
    println!("{} producer ids: {refused} refused, {} MiB more", MOST + MORE, grown / MIB);
    assert_eq!(refused, MORE, "as many as are beyond the bound");
    assert!(grown < 96 * MIB, "{grown} bytes more");
    wait::until("health names the partition", Duration::from_secs(20), || {
        node.run(&["cluster", "health"], "").all_text().contains("lets new producers of t-0 wait")
    });
    create(&mut wire, "other", 1, &[]);
    let answer = calls::produce(&mut wire, "other", 0, -1, batch(Compression::None, 10)).expect("answers");
    assert_eq!(answer.error_code, 0, "other partitions are as before");
}

/// A request may name the same partition many times.
#[test]
fn repeated_partitions_are_answered_once() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    create(&mut wire, "t", 1, &[]);
    let find = FindCoordinatorRequest { key: "g".to_owned(), ..FindCoordinatorRequest::default() };
    assert_eq!(wire.call(&find, 3).expect("answers").error_code, 0);
    let repeated = OffsetFetchRequestTopics {
        name: "t".to_owned(),
        partition_indexes: vec![0; 1000],
        ..OffsetFetchRequestTopics::default()
    };
    let group = OffsetFetchRequestGroup {
        group_id: "g".to_owned(),
        topics: Some(vec![repeated; 10]),
        ..OffsetFetchRequestGroup::default()
    };
    let request = OffsetFetchRequest { groups: vec![group; 10], ..OffsetFetchRequest::default() };
    let groups = wire.call(&request, 8).expect("answers").groups;
    assert_eq!(groups.len(), 1);
    assert_eq!(groups[0].topics.iter().map(|topic| topic.partitions.len()).sum::<usize>(), 1);
}

/// No client may create, write, read, extend, change or delete an internal topic of the broker.
#[test]
fn internal_topics_are_protected() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    for topic in ["__cluster_metadata", "__consumer_offsets", "__transaction_state"] {
        assert!(calls::create_topic(&mut wire, topic, 1, &[]).expect("answers").is_err(), "{topic} is not made");
        let named = MetadataRequestTopic { name: Some(topic.to_owned()), ..Default::default() };
        let request = MetadataRequest {
            topics: Some(vec![named]),
            allow_auto_topic_creation: true,
            ..MetadataRequest::default()
        };
        let found = wire.call(&request, 12).expect("answers").topics;
        assert!(found.iter().all(|found| found.partitions.is_empty()), "{topic} is not made by Metadata: {found:?}");
        let answer = calls::produce(&mut wire, topic, 0, 1, batch(Compression::None, 10)).expect("answers");
        assert_ne!(answer.error_code, 0, "{topic} is not written");
        assert_ne!(calls::fetch(&mut wire, topic, 0, 0).expect("answers").error_code, 0, "{topic} is not read");
        assert!(calls::delete_records(&mut wire, topic, 0, 0).expect("answers").is_err(), "{topic} is not cut");
        let config = calls::set_config(&mut wire, topic, "retention.ms", "1").expect("answers");
        assert!(config.is_err(), "{topic} is not changed");
        let grown = CreatePartitionsTopic { name: topic.to_owned(), count: 9, assignments: None };
        let request = CreatePartitionsRequest { topics: vec![grown], timeout_ms: 1000, validate_only: false };
        assert_ne!(wire.call(&request, 3).expect("answers").results[0].error_code, 0, "{topic} does not grow");
        assert!(calls::delete_topic(&mut wire, topic).expect("answers").is_err(), "{topic} is not deleted");
    }
    assert_eq!(calls::metadata(&mut wire, None).expect("answers"), [], "none came to be");
}
