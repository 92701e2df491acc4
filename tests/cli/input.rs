//! The input of `produce`, as people, Windows and other tools write it.

use highwater_tests::command::ERROR;
use highwater_tests::node::TestNode;
use serde_json::{Value, json};

/// Encodes a text as UTF-8 without and with a byte-order mark and as both kinds of UTF-16, each with LF and with CRLF.
fn encodings(text: &str) -> Vec<Vec<u8>> {
    let marked = |text: &str| format!("\u{feff}{text}");
    let utf_16 = |text: &str, order: fn(u16) -> [u8; 2]| marked(text).encode_utf16().flat_map(order).collect();
    let each = |text: &str| {
        [
            text.as_bytes().to_vec(),
            marked(text).into_bytes(),
            utf_16(text, u16::to_le_bytes),
            utf_16(text, u16::to_be_bytes),
        ]
    };
    [text.to_owned(), text.replace('\n', "\r\n")].iter().flat_map(|text| each(text)).collect()
}

/// Files from Windows left a CR at the end of each value, and a byte-order mark in the first key.
#[test]
fn text_from_windows_is_decoded() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    let check = |arguments: &[&str], text: &str| {
        for bytes in encodings(text) {
            broker.ok(&["topic", "trim", "t", "--offset", "end", "--yes"], "");
            broker.ok(&[&["produce", "t"], arguments].concat(), &bytes);
            let found = broker.consumed(&["t", "-f", "%k{json}%v{json},"]);
            assert_eq!(found, "\"ä\"\"1\",\"b\"\"2\",", "{arguments:?} of {bytes:?}");
        }
    };
    check(&["-f", "%k:%v\\n"], "ä:1\nb:2\n");
    check(&["-f", "%k:%v\\n"], "ä:1\nb:2");
    check(&["--input", "json"], "{\"key\":\"ä\",\n\"value\":\"1\"}\n{\"key\":\"b\",\"value\":\"2\"}\n");

    for bytes in encodings("ä\n\nb\n") {
        broker.ok(&["topic", "trim", "t", "--offset", "end", "--yes"], "");
        broker.ok(&["produce", "t"], &bytes);
        assert_eq!(broker.consumed(&["t", "-f", "%v{json}"]), "\"ä\"\"\"\"b\"", "{bytes:?}");
    }
    broker.ok(&["topic", "trim", "t", "--offset", "end", "--yes"], "");
    broker.ok(&["produce", "t", "--binary"], "\u{feff}a\r\n");
    broker.ok(&["produce", "t", "--binary", "-f", "%v\\n"], "\u{feff}a\r\n");
    broker.ok(&["produce", "t", "--input", "raw"], "\u{feff}a\r\n");
    assert_eq!(broker.consumed(&["t", "--output", "raw"]), "\u{feff}a\r\u{feff}a\r\u{feff}a\r\n");
    let done = broker.run(&["produce", "t"], b"\xff\xfe\0\0a\0\0\0");
    assert!(done.code == ERROR && done.stderr.contains("UTF-32"), "{}", done.stderr);
}

/// An empty object became a record without key and value, and the output of kcat was rejected.
#[test]
fn json_of_other_tools_and_people_is_read() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    let produce = ["produce", "t", "--input", "json", "--yes"];
    for (text, why) in [("{}", "no value"), ("{\"id\":1}", "omit --input"), ("7", "expected a JSON object")] {
        let done = broker.run(&produce, text);
        assert!(done.code == ERROR && done.stderr.contains(why), "{text}: {}", done.stderr);
    }
    assert_eq!(broker.consumed(&["t"]), "");

    let of_kcat = r#"{"topic":"other","partition":0,"offset":7,"tstype":"create","ts":1700000000000,"broker":1,"headers":["h","1","n",null],"key":"k","payload":"v"}"#;
    assert_eq!(broker.ok(&[&produce[..], &["--json"]].concat(), "[]").objects()[0]["records"], json!(0));
    let lines = [of_kcat, r#"{"key":7,"value":{"b":1.50,"a":[null]},"headers":[["h","1"]]}"#, r#"{"key":"gone"}"#];
    broker.ok(&produce, lines.join("\n"));
    let objects = broker.ok(&["consume", "t", "-e"], "").objects();
    let headers = json!([{ "key": "h", "value": "1" }, { "key": "n", "value": null }]);
    let first = json!({ "topic": "t", "partition": 0, "offset": 0, "timestamp": 1_700_000_000_000_i64, "key": "k", "value": "v", "headers": headers });
    assert_eq!(objects[0], first);
    assert_eq!((&objects[1]["key"], &objects[1]["value"]), (&json!("7"), &json!(r#"{"b":1.50,"a":[null]}"#)));
    assert_eq!(objects[1]["headers"], json!([{ "key": "h", "value": "1" }]));
    assert_eq!((&objects[2]["key"], &objects[2]["value"]), (&json!("gone"), &Value::Null));
}

/// A line without the separator became the beginning of the next record's key.
#[test]
fn a_line_in_another_format_is_rejected() {
    let broker = TestNode::start(&[]);
    let lines = "1;Anna\r\ncomment without separator\r\n2;Bernd\r\n";
    let done = broker.run(&["produce", "people", "-f", "%k;%v\\n", "--create"], lines);
    assert_eq!(done.code, ERROR, "{}", done.stderr);
    assert!(done.stderr.contains("\"comment without separator\" has no \";\""), "{}", done.stderr);
    assert_eq!(broker.consumed(&["people", "-f", "%k=%v\\n"]), "1=Anna\n");
}

/// The warning about lines that end with CR also came for formats that do not read lines.
#[test]
fn only_lines_are_checked_for_missing_line_feeds() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    for (arguments, text, is_warned) in [
        (&["produce", "t"][..], "a\rb\r", true),
        (&["produce", "t", "-f", "%k,%v\\n"], "k,a\rb\r", true),
        (&["produce", "t", "-f", "%k,%v"], "k,a\rb\r", false),
        (&["produce", "t"], "a\rb\r\n\n", false),
    ] {
        let done = broker.ok(arguments, text);
        assert_eq!(done.stderr.contains("its lines end with CR"), is_warned, "{arguments:?}: {}", done.stderr);
    }
}
