//! Gives the same input to the form of the command line and to that of HTTP. Both are released, so no row may change.
//! The manual has the same table for users.

use bytes::Bytes;
use highwater_client::{Header, Record};
use highwater_protocol::records::record::Record as StoredRecord;

use crate::json::command_line::{self, InputObject};
use crate::json::http::{Encoding, Format, Parser};
use crate::position::Position;
use crate::record::CliRecord;

const NOW_MS: i64 = 1_800_000_000_000;

/// The expected result of parsing a test input: the value, or a substring of the error message.
type Expected<T> = Result<T, &'static str>;

fn check<T: PartialEq + std::fmt::Debug>(input: &str, actual: Result<T, String>, expected: Expected<T>) {
    match (actual, expected) {
        (Err(error), Err(part)) => assert!(error.contains(part), "{input}: {error}"),
        (actual, expected) => assert_eq!(actual, expected.map_err(str::to_owned), "{input}"),
    }
}

#[test]
fn positions_in_both_forms() {
    use Position::{AfterStart, BeforeEnd, Earliest, Latest, Offset, Time};
    const NOVEMBER_MS: i64 = 1_793_491_200_000;
    const NOT_HTTP: Expected<Position> = Err("write earliest, latest");

    for (text, of_command_line, of_http) in [
        ("earliest", Ok(Earliest), Ok(Earliest)),
        ("latest", Ok(Latest), Ok(Latest)),
        ("42", Ok(Offset(42)), Ok(Offset(42))),
        ("-5", Ok(BeforeEnd(5)), Ok(BeforeEnd(5))),
        ("@1793491200000", Ok(Time(NOVEMBER_MS)), Ok(Time(NOVEMBER_MS))),
        ("start", Ok(Earliest), NOT_HTTP),
        ("end", Ok(Latest), NOT_HTTP),
        ("LATEST", Err("is not an offset"), Ok(Latest)),
        ("+5", Ok(AfterStart(5)), Ok(Offset(5))),
        ("@1793491200", Ok(Time(NOVEMBER_MS)), Err("looks like seconds")),
        ("@5", Ok(Time(5000)), Ok(Time(5))),
        ("@-1h", Ok(Time(NOW_MS - 3_600_000)), NOT_HTTP),
        ("@2026-11-01", Ok(Time(NOVEMBER_MS)), NOT_HTTP),
        ("@2026-11-01T00:00:00Z", Ok(Time(NOVEMBER_MS)), NOT_HTTP),
        ("2026-11-01T00:00:00Z", Err("is not an offset"), Ok(Time(NOVEMBER_MS))),
    ] {
        check(text, Position::parse_argument(text, NOW_MS), of_command_line);
        check(text, text.parse().map_err(str::to_owned), of_http);
    }
}

#[test]
fn records_that_are_read_in_both_forms() {
    let empty = || Record::new("");
    let value = |value: &'static str| Ok(empty().value(value));
    let with_header = |value: &'static [u8]| Ok(empty().header("h", value));

    for (json, of_command_line, of_http) in [
        (r#"{"key":"k","value":1.50}"#, Ok(empty().key("k").value("1.50")), Ok(empty().key("k").value("1.50"))),
        (r#"{"value":null}"#, Ok(empty()), Ok(empty())),
        (r#"{"value_base64":"YQ=="}"#, value("a"), value("a")),
        (r#"{"headers":[["h","1"]]}"#, with_header(b"1"), with_header(b"1")),
        (r#"{"value":"a"}"#, value("a"), value(r#""a""#)),
        (r#"{"value":[1, 2]}"#, value("[1,2]"), value("[1, 2]")),
        (r#"{"value_text":"a"}"#, Err("unknown field `value_text`"), value("a")),
        (r#"{"value_base64":"YQ\n=="}"#, Err("value_base64"), value("a")),
        ("{}", Err("has no value"), Ok(empty())),
        (r#"{"key":17}"#, Ok(empty().key("17")), Err("expected a string")),
        (r#"{"headers":[{"key":"h","value":"1"}]}"#, with_header(b"1"), Err("headers are pairs")),
        (r#"{"headers":{"h":"1"}}"#, with_header(b"1"), Err("headers are pairs")),
        (r#"{"headers":["h","1"]}"#, with_header(b"1"), Err("headers are pairs")),
        (r#"{"headers":[["h",1]]}"#, with_header(b"1"), Err("neither text")),
        (r#"{"headers":[["h",{"base64":"/w=="}]]}"#, with_header(br#"{"base64":"/w=="}"#), with_header(b"\xff")),
        (r#"{"value":null,"offset":"7"}"#, Err("invalid type"), Ok(empty())),
        (r#"{"value":null,"timestamp":-1}"#, Ok(empty().timestamp(-1)), Err("is negative")),
        (r#"{"value":null,"timestamp":1764000000}"#, Err("is in 1970"), Err("looks like seconds")),
        (r#"{"value":null,"timestamp":500000000}"#, Err("is in 1970"), Ok(empty().timestamp(500_000_000))),
        (
            r#"{"value":null,"timestamp":1764000000,"offset":7}"#,
            Ok(empty().timestamp(1_764_000_000)),
            Err("looks like seconds"),
        ),
        (r#"{"payload":"a","ts":5}"#, Ok(empty().value("a").timestamp(5)), Err("unknown field `payload`")),
    ] {
        let object = serde_json::from_str::<InputObject>(json).map_err(|error| error.to_string());
        check(json, object.and_then(InputObject::into_record).map(CliRecord::into_record), of_command_line);
        check(json, Parser { max_records: 1, max_headers: 10 }.parse("", json), of_http);
    }
}

#[test]
fn records_that_are_written_in_both_forms() {
    for (value, of_command_line, of_http) in [
        (&b"a"[..], r#""value":"a""#, r#""value_text":"a""#),
        (b"[1]", r#""value":"[1]""#, r#""value":[1]"#),
        (b"\xff", r#""value_base64":"/w==""#, r#""value_base64":"/w==""#),
    ] {
        let value = Some(Bytes::from(value));
        let headers = vec![Header { key: "h".into(), value: Some("1".into()) }];

        let stored =
            StoredRecord { offset: 7, timestamp: 5, key: None, value: value.clone(), headers: headers.clone() };
        let written = Format { encoding: Encoding::Json, preview: usize::MAX }.json("t", 0, &stored.into());
        let start = r#""topic":"t","partition":0,"offset":"7","timestamp":5,"key":null"#;
        assert_eq!(String::from_utf8_lossy(&written), format!(r#"{{{start},{of_http},"headers":[["h","1"]]}}"#));

        let partition = Some(0);
        let offset = Some(7);
        let timestamp = Some(5);
        let record =
            CliRecord { topic: "t".into(), partition, offset, timestamp, value, headers, ..CliRecord::default() };
        let mut written = Vec::new();
        command_line::write(&record, false, &mut written).expect("writes");
        let start = r#""topic":"t","partition":0,"offset":7,"timestamp":5,"key":null"#;
        let expected = format!(r#"{{{start},{of_command_line},"headers":[{{"key":"h","value":"1"}}]}}"#);
        assert_eq!(String::from_utf8_lossy(&written).trim_end(), expected);
    }
}
