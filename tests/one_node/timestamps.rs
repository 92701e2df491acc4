//! Batches whose header has a wrong newest timestamp, as those of sarama and KafkaJS.

use std::time::{Duration, Instant};

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::records::batch::stamp_max_timestamp;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::clock::now_ms;
use highwater_tests::node::TestNode;
use highwater_tests::process::pause;

const HOUR: i64 = 3_600_000;
const DEADLINE: Duration = Duration::from_secs(30);
const EARLIEST: i64 = -2;

/// Builds a batch with these timestamps, whose header says `claimed`.
fn batch(codec: Compression, timestamps: &[i64], claimed: i64) -> BytesMut {
    let mut builder = BatchBuilder::new(codec);
    timestamps.iter().for_each(|timestamp| builder.push(&Record::new(Some("key"), Some("value"), *timestamp)));
    let mut batch = builder.build().expect("builds");
    stamp_max_timestamp(&mut batch, Timestamp(claimed));
    batch
}

/// Records of this minute were deleted because an older one was named in the header, and old ones stayed for ever.
#[test]
fn retention_uses_the_timestamps_of_records() {
    let settings = [("log.retention.check.interval.ms", "100")];
    let node = TestNode::start(&settings);
    let mut wire = node.connect();
    let mut first_offset = |topic: &str| calls::list_offset(&mut wire, topic, 0, EARLIEST).expect("answers").offset;
    let mut other = node.connect();
    let mut begin = |topic: &str, codec, timestamps: &[i64], claimed| {
        let created = calls::create_topic(&mut other, topic, 1, &[("retention.ms", "3600000")]);
        assert_eq!(created.expect("answers"), Ok(()));
        let answer = calls::produce(&mut other, topic, 0, -1, batch(codec, timestamps, claimed)).expect("answers");
        assert_eq!(answer.error_code, 0, "{topic}");
    };
    let now = now_ms();
    for codec in [Compression::None, Compression::Gzip] {
        begin(&format!("new-{}", codec.name()), codec, &[now - 9 * HOUR, now], now - 9 * HOUR);
        begin(&format!("old-{}", codec.name()), codec, &[now - 9 * HOUR, now - 2 * HOUR], -1);
        begin(&format!("said-to-be-new-{}", codec.name()), codec, &[now - 9 * HOUR, now - 2 * HOUR], now);
    }
    let begun = Instant::now();
    for codec in ["none", "gzip"] {
        for topic in ["old", "said-to-be-new"] {
            while first_offset(&format!("{topic}-{codec}")) != 2 {
                assert!(begun.elapsed() < DEADLINE, "{topic}-{codec} keeps its old records");
                pause();
            }
        }
        assert_eq!(first_offset(&format!("new-{codec}")), 0, "records of this minute stay");
    }
}

/// A wrong header evaded the limits for timestamps.
#[test]
fn timestamp_limits_apply_to_records() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    let limits = [("message.timestamp.after.max.ms", "60000")];
    assert_eq!(calls::create_topic(&mut wire, "limited", 1, &limits).expect("answers"), Ok(()));
    let now = now_ms();
    for codec in Compression::ALL {
        for claimed in [-1, now, now + 9 * HOUR] {
            let mut produce = |timestamps: &[i64]| {
                calls::produce(&mut wire, "limited", 0, -1, batch(codec, timestamps, claimed)).expect("answers")
            };
            let refused = produce(&[now, now + HOUR]);
            assert_eq!(ErrorCode::from_number(refused.error_code), ErrorCode::InvalidTimestamp, "{codec:?}, {claimed}");
            assert_eq!(refused.record_errors.len(), 1, "{codec:?}, {claimed}: the record is named");
            assert_eq!(produce(&[now, now - HOUR]).error_code, 0, "{codec:?}, {claimed}");
        }
    }
}
