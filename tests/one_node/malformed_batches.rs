//! Batches whose CRC is right and whose records are not: what Produce does with them, and readers with stored ones.

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Record, records};
use highwater_tests::calls;
use highwater_tests::clock::now_ms;
use highwater_tests::malformed::{self, FIRST_TIMESTAMP, NEWEST_TIMESTAMP};
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;

/// Topics whose settings take a batch on different paths through the node.
const TOPICS: [(&str, &[(&str, &str)]); 5] = [
    ("plain", &[("retention.ms", "-1")]),
    ("stamped", &[("message.timestamp.type", "LogAppendTime")]),
    ("compacted", &[("cleanup.policy", "compact")]),
    ("delayed", &[("delivery.delay.enable", "true"), ("retention.ms", "-1")]),
    ("recompressed", &[("compression.type", "lz4"), ("retention.ms", "-1")]),
];

fn produce(wire: &mut Wire, topic: &str, batch: BytesMut) -> ErrorCode {
    ErrorCode::from_number(calls::produce(wire, topic, 0, -1, batch).expect("answers").error_code)
}

fn batch_of(values: &[&str]) -> BatchBuilder {
    let mut builder = BatchBuilder::new(Compression::Zstd);
    values.iter().for_each(|value| builder.push(&Record::new(None, Some(value), now_ms())));
    builder
}

/// Starts a node whose topic `t` has the values `a`, an unreadable batch at the offsets 1 and 2, and `d`.
fn start_with_stored_bad_batch() -> TestNode {
    let node = TestNode::start(&[("offsets.topic.num.partitions", "1"), ("group.initial.rebalance.delay.ms", "0")]);
    node.create_topic("t", 1, &[]);
    for values in [&["a"][..], &["b", "c"], &["d"]] {
        assert_eq!(produce(&mut node.connect(), "t", batch_of(values).build().expect("builds")), ErrorCode::None);
    }
    node.spoil_stored_batch("t", 1);
    node
}

/// Returns the arguments of the command in a message that begins with this word.
fn advised<'a>(message: &'a str, command: &str) -> Vec<&'a str> {
    let mut quoted = message.split('`').filter_map(|text| text.strip_prefix("highwater "));
    quoted.find(|text| text.starts_with(command)).unwrap_or_else(|| panic!("{message}")).split(' ').collect()
}

/// A compressed batch with a wrong count or cut data was stored, and consumers got no later record of its partition.
#[test]
fn unreadable_batches_are_rejected() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    for (topic, settings) in TOPICS {
        node.create_topic(topic, 1, settings);
        for codec in Compression::ALL {
            for (case, batch) in malformed::unreadable(codec) {
                assert_eq!(produce(&mut wire, topic, batch), ErrorCode::InvalidRecord, "{topic}, {codec:?}, {case}");
            }
        }
        assert_eq!(calls::list_offset(&mut wire, topic, 0, -1).expect("answers").offset, 0, "{topic} is empty");
    }
}

/// Records kept the offsets that their producer had written, so consumers skipped others or saw an offset twice.
#[test]
fn stored_batches_have_the_right_offsets_and_highest_timestamp() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    for (topic, settings) in TOPICS.into_iter().filter(|(topic, _)| *topic != "stamped") {
        node.create_topic(topic, 1, settings);
        let mut next = 0;
        for codec in Compression::ALL {
            let mut cases = malformed::with_claimed_timestamps(codec);
            let is_recompressed = topic == "recompressed" && codec != Compression::Lz4;
            if codec == Compression::None || is_recompressed {
                cases.extend(malformed::with_wrong_offsets(codec));
            } else {
                for (case, batch) in malformed::with_wrong_offsets(codec) {
                    assert_eq!(
                        produce(&mut wire, topic, batch),
                        ErrorCode::InvalidRecord,
                        "{topic}, {codec:?}, {case}"
                    );
                }
            }

            for (case, batch) in cases {
                let case = format!("{topic}, {codec:?}, {case}");
                assert_eq!(produce(&mut wire, topic, batch), ErrorCode::None, "{case}");

                let stored = calls::batches(&mut wire, topic, 0, next).expect("answers").remove(0);
                let expected = [(0, 0), (1, 20), (2, 10)].map(|(position, ms)| Record {
                    offset: next + position,
                    ..Record::new(Some("k"), Some("v"), FIRST_TIMESTAMP + ms)
                });
                let found: Result<Vec<Record>, _> = records(&stored, 1 << 20).expect("decompresses").collect();
                assert_eq!(found, Ok(expected.to_vec()), "{case}");
                assert_eq!(stored.header.max_timestamp, NEWEST_TIMESTAMP, "{case}");
                next += 3;
            }
        }
    }
}

/// A large batch is validated on another thread, and the middle ones take turns with other connections.
#[test]
fn batches_that_take_long_to_validate_are_not_overtaken() {
    let node = TestNode::start(&[]);
    node.create_topic("t", 1, &[]);
    let mut wire = node.connect();
    let sizes = [1, 8 << 20, 1, 400_000, 400_000, 400_000, 1, 2 << 20, 1];
    for bytes in sizes {
        let batch = batch_of(&[&"v".repeat(bytes)]).build().expect("builds");
        wire.send(&calls::produce_request("t", 0, 0, batch), 12).expect("sends");
    }
    assert_eq!(produce(&mut wire, "t", batch_of(&["end"]).build().expect("builds")), ErrorCode::None);

    let stored = calls::read_all(&mut wire, "t", 0, 0).expect("answers");
    let stored_sizes: Vec<usize> = stored.iter().flat_map(|record| &record.value).map(|value| value.len()).collect();
    assert_eq!(stored_sizes, [&sizes[..], &[3]].concat());
}

/// The error named only the start of the fetch, and the good records before the batch were not delivered.
#[test]
fn a_consumer_says_how_to_skip_a_stored_bad_batch() {
    let node = start_with_stored_bad_batch();

    let stopped = node.run(&["consume", "t", "-e", "-f", "%v"], "");
    assert_eq!((stopped.text(), stopped.code), ("a", 1), "{}", stopped.stderr);
    assert!(stopped.stderr.contains("t-0: cannot read offsets 1 to 2"), "{}", stopped.stderr);
    let rest = node.ok(&[&advised(&stopped.stderr, "consume")[..], &["-e", "-f", "%v"]].concat(), "");
    assert_eq!(rest.text(), "d");

    let member = ["consume", "t", "--group", "GROUP", "-e", "-f", "%v"];
    let stopped = node.run(&member, "");
    assert_eq!((stopped.text(), stopped.code), ("a", 1), "{}", stopped.stderr);
    node.ok(&[&advised(&stopped.stderr, "group")[..], &["--yes"]].concat(), "");
    assert_eq!(node.ok(&member, "").text(), "d");
}

/// The worker ended at the batch, and the good records after it used up their attempts.
#[test]
fn a_worker_gets_past_a_stored_bad_batch() {
    let node = start_with_stored_bad_batch();

    let worked = node.ok(&["consume", "t", "--share", "workers", "-n", "2", "-f", "%v"], "");

    assert_eq!(worked.text(), "ad");
    assert!(worked.stderr.contains("t-0: cannot read offsets 1 to 2"), "{}", worked.stderr);
}
