//! Rust values come back from Avro and Protobuf as they went.

use std::collections::BTreeMap;
use std::fmt::Debug;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_protocol::random::Random;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::{Checks, Format, ReadErrorKind, Schema};

#[derive(Serialize, Deserialize, Debug)]
struct Order {
    id: i64,
    paid_at: i64,
    day: i32,
    photo: Vec<u8>,
    price: String,
    limit: Option<f64>,
    weights: Vec<f32>,
    state: State,
    counts: BTreeMap<u32, i64>,
    payment: Option<Payment>,
}

#[derive(Serialize, Deserialize, Debug)]
#[serde(rename_all = "UPPERCASE")]
enum State {
    Open,
    Paid,
}

#[derive(Serialize, Deserialize, Debug)]
enum Payment {
    String(String),
    GiftCard { code: i64 },
}

#[derive(Serialize, Deserialize, Debug)]
struct One<T> {
    x: T,
}

#[derive(Serialize, Deserialize, Debug)]
struct Flattened<T> {
    #[serde(flatten)]
    inner: One<T>,
}

#[derive(Serialize, Deserialize, Debug)]
struct Time {
    seconds: i64,
    nanos: i32,
}

const MILLIS: &str = r#"{"type":"long","logicalType":"timestamp-millis"}"#;
const CENTS: &str = r#"{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}"#;

fn parse(format: Format, text: &str) -> Schema {
    Schema::parse(format, text, &[], Checks::All).unwrap()
}

fn order_schemas() -> [Schema; 2] {
    [
        parse(Format::Avro, include_str!("../../testdata/order.avsc")),
        parse(Format::Protobuf, include_str!("../../testdata/order.proto")),
    ]
}

fn avro(type_of_x: &str) -> Schema {
    parse(Format::Avro, &format!(r#"{{"type":"record","name":"One","fields":[{{"name":"x","type":{type_of_x}}}]}}"#))
}

fn protobuf(fields: &str) -> Schema {
    let head = r#"syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/struct.proto";"#;
    parse(Format::Protobuf, &format!("{head} message One {{ {fields} }}"))
}

fn write(schema: &Schema, value: &impl Serialize) -> Vec<u8> {
    let mut payload = Vec::new();
    schema.serialize(value, None, None, &mut payload).unwrap();
    payload
}

/// Compares as text, in which NaN equals itself and the two zeros differ.
#[track_caller]
fn check<T: Serialize + DeserializeOwned + Debug>(schema: &Schema, value: T) {
    let payload = write(schema, &value);
    assert_eq!(format!("{:?}", schema.deserialize::<T>(&payload, None)), format!("Ok({value:?})"));

    // A type that asks for no form gets that of JSON.
    let mut json = Vec::new();
    schema.decode(&payload, &mut json).unwrap();
    assert_eq!(schema.deserialize::<Value>(&payload, None).unwrap(), serde_json::from_slice::<Value>(&json).unwrap());
}

fn long(random: &mut Random) -> i64 {
    let any = random.draw().cast_signed() >> random.below(64);
    *[0, i64::MIN, i64::MAX].get(random.index(12)).unwrap_or(&any)
}

fn double(random: &mut Random) -> f64 {
    let any = f64::from_bits(random.draw());
    [0.0, -0.0, f64::INFINITY, f64::NEG_INFINITY, f64::NAN, any, long(random) as f64 / 1e3][random.index(7)]
}

fn order(random: &mut Random) -> Order {
    Order {
        id: long(random),
        paid_at: long(random),
        day: long(random) as i32,
        photo: (0..random.below(5)).map(|_| random.draw() as u8).collect(),
        price: format!("{}.{:02}", long(random), random.below(100)),
        limit: (random.below(3) > 0).then(|| double(random)),
        weights: (0..random.below(3)).map(|_| double(random) as f32).collect(),
        state: if random.below(2) == 0 { State::Open } else { State::Paid },
        counts: (0..random.below(3)).map(|_| (random.draw() as u32, long(random))).collect(),
        payment: match random.below(3) {
            0 => None,
            1 => Some(Payment::String("é".repeat(random.index(3)))),
            _ => Some(Payment::GiftCard { code: long(random) }),
        },
    }
}

/// Values passed through JSON, so times and 64-bit numbers came back as text, and an infinity became null.
#[test]
fn random_values_come_back_as_they_went() {
    for schema in order_schemas() {
        let mut random = Random(1);
        (0..2000).for_each(|_| check(&schema, order(&mut random)));
    }
}

/// `tests/oracles/confluent_orders.py` has recorded the bytes.
#[test]
fn confluents_python_serializers_have_the_same_bytes_for_the_same_values() {
    let empty = || Order {
        id: 0,
        paid_at: 0,
        day: 0,
        photo: Vec::new(),
        price: "1.00".to_owned(),
        limit: None,
        weights: Vec::new(),
        state: State::Open,
        counts: BTreeMap::new(),
        payment: None,
    };
    let high = Order {
        id: i64::MAX,
        paid_at: 1_767_225_600_123,
        day: 20_454,
        photo: vec![1, 2, 255],
        price: "12345678901234567890.12".to_owned(),
        limit: Some(f64::INFINITY),
        weights: vec![0.5],
        state: State::Paid,
        counts: [(7, -1)].into(),
        payment: Some(Payment::GiftCard { code: 9 }),
    };
    let low = Order {
        id: i64::MIN,
        paid_at: -1,
        day: -1,
        photo: vec![0],
        price: "-0.01".to_owned(),
        limit: Some(0.0),
        weights: vec![f32::NEG_INFINITY],
        payment: Some(Payment::String("cash".to_owned())),
        ..empty()
    };

    let mut recorded = include_str!("../../testdata/orders.txt").split_whitespace();
    for order in [high, low, empty()] {
        for schema in order_schemas() {
            let payload = STANDARD.decode(recorded.next().unwrap()).unwrap();
            assert_eq!(write(&schema, &order), payload, "{order:?}");
            assert_eq!(format!("{:?}", schema.deserialize::<Order>(&payload, None)), format!("Ok({order:?})"));
        }
    }
}

#[test]
fn a_damaged_record_fails_as_it_does_for_json() {
    for schema in order_schemas() {
        for seed in 1..2000 {
            let mut random = Random(seed);
            let mut payload = write(&schema, &order(&mut random));
            let position = random.index(payload.len());
            payload[position] = random.draw() as u8;

            let expected = schema.decode(&payload, &mut Vec::new()).err().map(|_| ReadErrorKind::Record);
            let read = schema.deserialize::<serde::de::IgnoredAny>(&payload, None);
            assert_eq!(read.err().map(|error| error.kind()), expected, "seed {seed}");
        }
    }
}

#[test]
fn a_type_chooses_the_form_of_each_value() {
    let text = |x: &str| One { x: x.to_owned() };
    check(&avro(MILLIS), text("2026-01-01T00:00:00.123Z"));
    check(&avro(MILLIS), Flattened { inner: One { x: 1_767_225_600_123_i64 } });
    check(&avro(CENTS), One { x: 12.5 });
    check(&avro(CENTS), One { x: 12 });
    check(&avro(CENTS), One { x: RawValue::from_string("12.50".to_owned()).unwrap() });
    check(&avro(r#""bytes""#), text("AQL/"));
    check(&avro(r#""float""#), One { x: 0.1_f64 });
    check(&avro(r#"["null","bytes"]"#), One { x: Some(vec![1_u8, 2, 255]) });
    check(&avro(r#"["string","double"]"#), One { x: f64::INFINITY });
    check(&avro(r#"{"type":"fixed","name":"Id","size":16,"logicalType":"uuid"}"#), One { x: [7_u8; 16] });
    check(&protobuf("uint64 x = 1;"), One { x: u64::MAX });
    check(&protobuf("int64 x = 1;"), text("7"));
    check(&protobuf(r#"optional int64 y = 1 [json_name = "x"];"#), One { x: Some(7) });
    check(&protobuf("enum E { A = 0; B = 5; } E x = 1;"), One { x: 5 });
    check(&protobuf("map<bool, bytes> x = 1;"), One { x: BTreeMap::from([(true, vec![1_u8])]) });
    check(&protobuf("google.protobuf.Timestamp x = 1;"), One { x: Time { seconds: -5, nanos: 7 } });
    check(&protobuf("google.protobuf.Timestamp x = 1;"), text("2026-01-01T00:00:00Z"));
    check(&protobuf("google.protobuf.Struct x = 1;"), One { x: json!({"a": [1.5, null, {"b": "c"}]}) });
}

#[test]
fn a_type_for_decimals_gets_all_digits_without_asking_for_text() {
    #[derive(Serialize, Debug)]
    struct Decimal(String);

    impl<'de> Deserialize<'de> for Decimal {
        fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
            deserializer.deserialize_any(DecimalVisitor)
        }
    }

    struct DecimalVisitor;

    impl serde::de::Visitor<'_> for DecimalVisitor {
        type Value = Decimal;

        fn expecting(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            out.write_str("a Decimal")
        }

        fn visit_str<E>(self, text: &str) -> Result<Decimal, E> {
            Ok(Decimal(text.to_owned()))
        }

        fn visit_f64<E>(self, number: f64) -> Result<Decimal, E> {
            Ok(Decimal(number.to_string()))
        }
    }

    check(&avro(CENTS), One { x: Decimal("12345678901234567890.12".to_owned()) });
}

#[test]
fn the_schema_of_a_reader_gives_names_and_defaults() {
    let list = |fields: Value| {
        avro(
            &json!({"type": "array", "items": ["null", {"type": "record", "name": "R", "fields": fields}]}).to_string(),
        )
    };
    let old = list(json!([{"name": "a", "type": {"type": "enum", "name": "E", "symbols": ["GONE", "OTHER"]}}]));
    let new = list(json!([
        {"name": "b", "aliases": ["a"], "type": {"type": "enum", "name": "E", "symbols": ["OTHER"], "default": "OTHER"}},
        {"name": "day", "type": {"type": "int", "logicalType": "date"}, "default": 1},
    ]));
    let read: Value = old.deserialize(&write(&old, &json!({"x": [{"a": "GONE"}, null]})), Some(&new)).unwrap();
    assert_eq!(read, json!({"x": [{"b": "OTHER", "day": "1970-01-02"}, null]}));

    let old = protobuf("int32 x = 1;");
    let new = protobuf("int64 seconds = 1; int32 nanos = 2;");
    let read: Time = old.deserialize(&write(&old, &One { x: 7 }), Some(&new)).unwrap();
    assert_eq!((read.seconds, read.nanos), (7, 0));
}

#[test]
fn only_an_error_that_depends_on_the_value_is_about_the_record() {
    fn kind<T: DeserializeOwned + Debug>(schema: Schema, x: Value) -> ReadErrorKind {
        schema.deserialize::<T>(&write(&schema, &One { x }), None).unwrap_err().kind()
    }

    assert_eq!(kind::<One<u8>>(avro(r#""int""#), json!(300)), ReadErrorKind::Record);
    assert_eq!(kind::<One<u8>>(avro(r#"["null","int"]"#), json!(null)), ReadErrorKind::Record);
    assert_eq!(kind::<One<u8>>(protobuf("optional int32 x = 1;"), json!(null)), ReadErrorKind::Record);
    assert_eq!(kind::<One<u8>>(avro(r#""string""#), json!("7")), ReadErrorKind::Type);
    assert_eq!(kind::<One<i32>>(avro(MILLIS), json!("2026-01-01T00:00:00Z")), ReadErrorKind::Type);
    assert_eq!(kind::<One<String>>(parse(Format::Json, "{}"), json!(7)), ReadErrorKind::Type);
    assert_eq!(kind::<One<State>>(protobuf("enum E { open = 0; } E x = 1;"), json!(0)), ReadErrorKind::Version);
    assert_eq!(kind::<Time>(avro(r#""int""#), json!(7)), ReadErrorKind::Version);
}

#[test]
fn a_few_bytes_cannot_ask_for_any_amount_of_memory() {
    let nulls = avro(r#"{"type":"array","items":"null"}"#);
    let error = nulls.deserialize::<Value>(&[0xfe, 0xff, 0xff, 0xff, 0x7f, 0], None).unwrap_err();
    assert!(error.to_string().contains("take more than"), "{error}");
}
