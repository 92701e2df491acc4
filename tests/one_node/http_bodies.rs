//! The body of a write is read as its headers say, or rejected.

use highwater_protocol::records::compression::{Compression, compress};
use highwater_tests::caller::Caller;
use highwater_tests::node::TestNode;
use serde_json::{Value, json};

const WRITE: &str = "/v1/topics/t/records";
const JSON: &str = "application/json";
const BYTES: &str = "application/octet-stream";
const LINES: &str = "\u{feff}{\"value\":1}\r\n{\"value\":\"ü\"}\r\n";

/// Writes a body, and returns the values that it has become.
fn stored(http: &Caller, content_type: &str, body: &[u8]) -> Value {
    let written = http.post_as(content_type, WRITE, body).json(200);
    let from = written["results"][0]["offset"].as_str().expect("an offset");
    let read = http.get(&format!("/v1/topics/t/partitions/0/records?as=text&from={from}")).json(200);
    read["records"].as_array().expect("records").iter().map(|record| record["value_text"].clone()).collect()
}

fn packed(codec: Compression, text: &str) -> Vec<u8> {
    compress(codec, Some(1), text.as_bytes()).expect("compresses").to_vec()
}

/// `application/jsonl` was stored as one record, and a timestamp in seconds as a day in 1970.
#[test]
fn the_content_type_is_honoured() {
    let node = TestNode::start(&[("cluster.topics", "t:1:1")]);
    let http = node.caller();
    for name in ["jsonl", "ndjson", "X-JSONL; charset=\"UTF-8\"", "jsonlines", "x-json-lines", "vnd.shop+x-ndjson"] {
        assert_eq!(stored(&http, &format!("application/{name}"), LINES.as_bytes()), json!(["1", "\"ü\""]), "{name}");
    }
    let record = r#"{"value":1}"#;
    for (content_type, value) in
        [("text/json", "1"), ("application/json; charset=ISO-8859-1", "1"), ("application/cloudevents+json", record)]
    {
        assert_eq!(stored(&http, content_type, record.as_bytes()), json!([value]), "{content_type}");
    }
    for (content_type, body, status, reason) in [
        ("application/json; charset=ISO-8859-1", r#"{"value":"ü"}"#, 415, "charset=iso-8859-1"),
        ("application/jsonl; charset=windows-1252", LINES, 415, "line 1: Content-Type has charset=windows-1252"),
        ("application/json, application/json", record, 415, "several content types"),
        ("application/json-seq", record, 415, "application/x-ndjson"),
        ("application/vnd.kafka.json.v2+json", record, 415, "is not supported"),
        ("application/cloudevents-batch+json", "[{},{}]", 415, "is not supported"),
        ("multipart/mixed; boundary=x", record, 415, "is not supported"),
        (JSON, r#"{"timestamp":1766686896}"#, 400, "looks like seconds"),
        (JSON, r#"{"headers":{"a":"b"}}"#, 400, "pairs of name and value"),
    ] {
        http.post_as(content_type, WRITE, body.as_bytes()).fails(status, reason);
    }
    http.get("/v1/tail?topic=t&from=@1766686896").fails(400, "looks like seconds");
}

/// A body in gzip was stored as it came.
#[test]
fn the_content_encoding_is_honoured() {
    let node = TestNode::start(&[("cluster.topics", "t:1:1")]);
    let http = node.caller();
    let large = "x".repeat(100_000);
    for (name, codec) in [("GZIP", Compression::Gzip), ("zstd", Compression::Zstd), ("identity", Compression::None)] {
        let http = http.with("Content-Encoding", name);
        assert_eq!(stored(&http, BYTES, &packed(codec, &large)), json!([large]), "{name}");
        assert_eq!(stored(&http, "application/x-ndjson", &packed(codec, LINES)), json!(["1", "\"ü\""]), "{name}");
        http.post_as(JSON, "/v1/tickets", &packed(codec, r#"{"topics":["t"]}"#)).json(200);
    }
    let gzip = packed(Compression::Gzip, "{}");
    let bomb = packed(Compression::Zstd, &"x".repeat((10 << 20) + 1));
    for (name, body, status, reason) in [
        ("br", &gzip[..], 415, "use gzip, zstd or none"),
        ("gzip, gzip", &gzip, 415, "gzip, gzip is not supported"),
        ("gzip", b"{}", 400, "the body is not gzip"),
        ("gzip", &gzip[..gzip.len() - 1], 400, "the body is not gzip"),
        ("zstd", &bomb, 413, "10485760 bytes after decompression"),
    ] {
        http.with("Content-Encoding", name).post_as(BYTES, WRITE, body).fails(status, reason);
    }
    http.post_as(JSON, WRITE, &gzip).fails(400, "set Content-Encoding: gzip");
    let chunked = http.with("Content-Type", BYTES).with("Transfer-Encoding", "gzip, chunked");
    chunked.begin("POST", WRITE).answer().fails(415, "Transfer-Encoding gzip");
}
