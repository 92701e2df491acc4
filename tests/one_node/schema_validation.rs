//! Topics that validate the schemas of their records.

use bytes::{Bytes, BytesMut};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::produce_response::PartitionProduceResponse;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Header, Record};
use highwater_tests::calls;
use highwater_tests::node::TestNode;
use highwater_tests::registry::order;
use highwater_tests::wire::Wire;
use serde_json::{Value, json};

/// A record of `order("a")` with the id 1.
const FIRST: &[u8] = b"\0\0\0\0\x01\x02";

fn record(value: &[u8]) -> Record {
    Record { value: Some(Bytes::copy_from_slice(value)), ..Record::default() }
}

fn batch(mut builder: BatchBuilder, records: &[Record]) -> BytesMut {
    for record in records {
        builder.push(record);
    }
    builder.build().expect("a batch")
}

fn produce(wire: &mut Wire, topic: &str, codec: Compression, records: &[Record]) -> PartitionProduceResponse {
    calls::produce(wire, topic, 0, -1, batch(BatchBuilder::new(codec), records)).expect("answers")
}

/// Checks that a record passes, or that it makes its batch fail with a message that contains a text.
#[track_caller]
fn check(wire: &mut Wire, topic: &str, record: Record, expected: Result<(), &str>) {
    for codec in [Compression::None, Compression::Zstd] {
        let answer = produce(wire, topic, codec, &[Record::default(), record.clone()]);
        let Err(text) = expected else {
            assert_eq!(answer.error_code, 0, "{answer:?}");
            continue;
        };
        assert_eq!((answer.error_code, answer.record_errors[0].batch_index), (ErrorCode::InvalidRecord.number(), 1));
        let message = answer.record_errors[0].batch_index_error_message.as_deref().unwrap_or_default();
        assert!(message.contains(text), "{message:?} lacks {text:?}");
    }
}

fn create(wire: &mut Wire, topic: &str, settings: &[(&str, &str)]) {
    calls::create_topic(wire, topic, 1, settings).expect("answers").expect("creates");
}

#[test]
fn an_id_has_to_be_that_of_a_live_version_of_the_topic() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    let wire = &mut node.connect();
    create(wire, "t", &[("confluent.value.schema.validation", "true")]);
    check(wire, "t", record(FIRST), Err("there is no schema with id 1"));
    http.register("t-value", &order("a"));
    http.register("other-value", &order("b"));

    let guid = http.get("/schemas/ids/1").json(200)["guid"].as_str().and_then(|guid| guid.parse::<uuid::Uuid>().ok());
    let guid = [&[1], guid.expect("a GUID").as_bytes().as_slice()].concat();
    let header = |value: &[u8]| Header { key: "__value_schema_id".into(), value: Some(Bytes::copy_from_slice(value)) };
    check(wire, "t", record(FIRST), Ok(()));
    check(wire, "t", Record { key: Some("plain".into()), ..record(&FIRST[..5]) }, Ok(()));
    check(wire, "t", Record { headers: vec![header(b"x"), header(&guid)], ..record(b"\x02") }, Ok(()));
    check(
        wire,
        "t",
        Record { headers: vec![header(b"\0\0\0\0\x02")], ..record(FIRST) },
        Err("no live version of t-value"),
    );
    check(wire, "t", record(b"{}"), Err("rejects the value of record 1: it names no schema"));
    http.registry("DELETE /subjects/t-value", &Value::Null).json(200);
    check(wire, "t", record(FIRST), Err("no live version"));
    assert_eq!(calls::read_all(wire, "t", 0, 0).expect("reads").len(), 12);
}

#[test]
fn full_validation_decodes_and_a_strategy_names_the_subject() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    let wire = &mut node.connect();
    let full = ("value.schema.validation", "full");
    create(wire, "avro", &[full, ("value.subject.name.strategy", "record"), ("compression.type", "gzip")]);
    http.register("Order", &order("a"));
    check(wire, "avro", record(FIRST), Ok(()));
    check(wire, "avro", record(&FIRST[..5]), Err("does not fit the schema with id 1"));
    http.register("Order", &order("a b?"));
    let mixed = [FIRST, b"\0\0\0\0\x02\x02\x02", FIRST, b"\0\0\0\0\x02\x02", FIRST].map(record);
    assert_eq!(produce(wire, "avro", Compression::None, &mixed[..3]).error_code, 0);
    assert_eq!(produce(wire, "avro", Compression::None, &mixed).record_errors[0].batch_index, 3);
    // This passed, although clients read only the value.
    let header = Header { key: "__value_schema_id".into(), value: Some(FIRST.into()) };
    check(wire, "avro", Record { headers: vec![header], ..record(b"") }, Err("and no more"));

    create(wire, "proto", &[full, ("value.subject.name.strategy", "topic-record"), ("schema.context", "shop")]);
    let messages = "syntax = \"proto3\"; package p; message A { int32 a = 1; } message B {}";
    http.register(":.shop:proto-p.A", &json!({ "schemaType": "PROTOBUF", "schema": messages }));
    check(wire, "proto", record(b"\0\0\0\0\x01\0\x08\x01"), Ok(()));
    let both = [record(b"\0\0\0\0\x01\0"), record(b"\0\0\0\0\x01\x02\x02")];
    let message = produce(wire, "proto", Compression::None, &both).error_message.unwrap_or_default();
    assert!(message.contains("record 1") && message.contains(":.shop:proto-p.B"), "{message}");

    create(wire, "json", &[("key.schema.validation", "full")]);
    http.register("json-key", &json!({ "schemaType": "JSON", "schema": r#"{"type":"integer","minimum":1}"# }));
    let keyed = |key: &[u8]| Record { key: Some(Bytes::copy_from_slice(key)), ..record(b"plain") };
    check(wire, "json", keyed(b"\0\0\0\0\x031"), Ok(()));
    check(wire, "json", keyed(b"\0\0\0\0\x030"), Err("rejects the key"));

    for wrong in [("value.schema.validation", "true"), ("schema.context", "a b"), ("key.subject.name.strategy", "x")] {
        assert_eq!(calls::create_topic(wire, "wrong", 1, &[wrong]).expect("answers"), Err(ErrorCode::InvalidConfig));
    }
}

/// The producer has not heard that its batch is stored, and the schema is deleted before it sends it again.
#[test]
fn the_retry_of_a_stored_batch_succeeds() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    let wire = &mut node.connect();
    create(wire, "t", &[("value.schema.validation", "id")]);
    http.register("t-value", &order("a"));
    let producer = calls::init_producer_id(wire).expect("answers");
    let mut send = |sequence| {
        let builder = BatchBuilder::new(Compression::None).producer(producer, 0, sequence);
        let answer = calls::produce(wire, "t", 0, -1, batch(builder, &[record(FIRST)])).expect("answers");
        (ErrorCode::from_number(answer.error_code), answer.base_offset)
    };
    assert_eq!(send(0), (ErrorCode::None, 0));
    http.registry("DELETE /subjects/t-value", &Value::Null).json(200);
    assert_eq!([send(0), send(1)], [(ErrorCode::None, 0), (ErrorCode::InvalidRecord, -1)]);
}
