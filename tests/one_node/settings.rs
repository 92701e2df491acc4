//! Topic settings for accepting and storing records.

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::produce_response::PartitionProduceResponse;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::clock::now_ms;
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;

const HOUR: i64 = 3_600_000;
const TOPIC: &str = "set";

/// A node with one topic.
struct ConfiguredTopic {
    _node: TestNode,
    wire: Wire,
}

impl ConfiguredTopic {
    fn with(settings: &[(&str, &str)]) -> Self {
        let node = TestNode::start(&[]);
        node.create_topic(TOPIC, 1, settings);
        let wire = node.connect();
        Self { _node: node, wire }
    }

    fn produce(&mut self, batch: BytesMut) -> Result<PartitionProduceResponse, ErrorCode> {
        let answer = calls::produce(&mut self.wire, TOPIC, 0, -1, batch).expect("answers");
        let code = ErrorCode::from_number(answer.error_code);
        if code == ErrorCode::None { Ok(answer) } else { Err(code) }
    }

    fn set(&mut self, name: &str, value: &str) {
        calls::set_config(&mut self.wire, TOPIC, name, value).expect("answers").expect("is taken");
    }

    fn records(&mut self) -> Vec<Record> {
        calls::read_all(&mut self.wire, TOPIC, 0, 0).expect("reads")
    }
}

fn batch(codec: Compression, records: &[Record]) -> BytesMut {
    let mut builder = BatchBuilder::new(codec);
    records.iter().for_each(|record| builder.push(record));
    builder.build().expect("a batch")
}

fn at(timestamp: i64) -> Record {
    Record::new(Some("key"), Some(&"value ".repeat(100)), timestamp)
}

#[test]
fn compression_type_compresses_anew_unless_it_is_the_producers() {
    let codecs = [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];
    let mut fixture = ConfiguredTopic::with(&[]);
    let sent = [at(now_ms()), at(now_ms() + 1)];
    for producers in codecs {
        fixture.produce(batch(producers, &sent)).expect("taken");
        let stored = calls::batches(&mut fixture.wire, TOPIC, 0, 0).expect("reads").pop().expect("a batch");
        assert_eq!(stored.header.compression(), Ok(producers), "the default keeps it");
    }
    for (name, wanted) in
        [("uncompressed", Compression::None), ("gzip", Compression::Gzip), ("zstd", Compression::Zstd)]
    {
        fixture.set("compression.type", name);
        for producers in codecs {
            fixture.produce(batch(producers, &sent)).expect("taken");
            let stored = calls::batches(&mut fixture.wire, TOPIC, 0, 0).expect("reads").pop().expect("a batch");
            assert_eq!(stored.header.compression(), Ok(wanted), "{name} from {producers:?}");
        }
    }
    let read = fixture.records();
    assert_eq!(read.len(), 2 * codecs.len() * 4);
    for (number, record) in read.iter().enumerate() {
        let original = &sent[number % 2];
        assert_eq!(
            (&record.key, &record.value, record.timestamp),
            (&original.key, &original.value, original.timestamp)
        );
    }
}

#[test]
fn max_message_bytes_refuses_and_a_change_acts_at_once() {
    let mut fixture = ConfiguredTopic::with(&[("max.message.bytes", "500")]);
    assert_eq!(fixture.produce(batch(Compression::None, &[at(now_ms())])).map(|_| ()), Err(ErrorCode::MessageTooLarge));
    assert!(fixture.records().is_empty(), "nothing of it is kept");
    fixture.set("max.message.bytes", "1000");
    assert_eq!(fixture.produce(batch(Compression::None, &[at(now_ms())])).expect("taken").base_offset, 0);
}

/// As Apache Kafka has it: a batch is measured as it was sent, and once more as it is stored.
#[test]
fn max_message_bytes_holds_before_a_batch_is_compressed_anew() {
    let mut fixture = ConfiguredTopic::with(&[("max.message.bytes", "2000"), ("compression.type", "gzip")]);
    let zeros = |bytes| Record { value: Some(vec![0; bytes].into()), ..at(now_ms()) };
    assert_eq!(fixture.produce(batch(Compression::None, &[zeros(5000)])).map(|_| ()), Err(ErrorCode::MessageTooLarge));
    fixture.produce(batch(Compression::None, &[zeros(1500)])).expect("taken");
    assert_eq!(fixture.records().len(), 1);
}

#[test]
fn log_append_time_stamps_the_brokers_clock() {
    let mut fixture = ConfiguredTopic::with(&[("message.timestamp.type", "LogAppendTime")]);
    let before = now_ms();
    let answer = fixture.produce(batch(Compression::Lz4, &[at(1), at(2)])).expect("taken");
    let stamp = answer.log_append_time_ms;
    assert!((before..=now_ms()).contains(&stamp), "{stamp}");
    assert_eq!(fixture.records().iter().map(|record| record.timestamp).collect::<Vec<_>>(), [stamp, stamp]);
}

#[test]
fn timestamps_out_of_range_are_refused() {
    let mut fixture = ConfiguredTopic::with(&[("message.timestamp.before.max.ms", "3600000")]);
    let outcome = |fixture: &mut ConfiguredTopic, timestamp| {
        fixture.produce(batch(Compression::None, &[at(timestamp)])).map(|_| ())
    };
    assert_eq!(outcome(&mut fixture, now_ms() - 2 * HOUR), Err(ErrorCode::InvalidTimestamp));
    assert_eq!(outcome(&mut fixture, now_ms() + 2 * HOUR), Err(ErrorCode::InvalidTimestamp));
    assert_eq!(outcome(&mut fixture, now_ms()), Ok(()));
    fixture.set("message.timestamp.after.max.ms", "100000000");
    assert_eq!(outcome(&mut fixture, now_ms() + 2 * HOUR), Ok(()));
}

#[test]
fn a_compacted_topic_takes_no_record_without_a_key() {
    let mut fixture = ConfiguredTopic::with(&[("cleanup.policy", "compact")]);
    let keyless = Record { key: None, ..at(now_ms()) };
    for codec in [Compression::None, Compression::Zstd] {
        let refused = fixture.produce(batch(codec, &[at(now_ms()), keyless.clone()])).map(|_| ());
        assert_eq!(refused, Err(ErrorCode::InvalidRecord));
        fixture.produce(batch(codec, &[at(now_ms()), at(now_ms())])).expect("taken");
    }
    assert_eq!(fixture.records().len(), 4);
    fixture.set("cleanup.policy", "delete");
    fixture.produce(batch(Compression::None, &[keyless])).expect("taken");
}

#[test]
fn a_protected_topic_can_be_trimmed_but_not_deleted() {
    let mut fixture = ConfiguredTopic::with(&[("delete.protection", "true")]);
    fixture
        .produce(batch(Compression::None, &[Record::new(Some("key"), Some("value"), now_ms())]))
        .expect("is accepted");
    assert_eq!(calls::delete_topic(&mut fixture.wire, TOPIC).expect("answers"), Err(ErrorCode::PolicyViolation));
    assert_eq!(fixture.records().len(), 1);
    assert_eq!(calls::delete_records(&mut fixture.wire, TOPIC, 0, 1).expect("answers"), Ok(1));
    fixture.set("delete.protection", "false");
    assert_eq!(calls::delete_topic(&mut fixture.wire, TOPIC).expect("answers"), Ok(()));
}
