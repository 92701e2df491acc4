//! Formats, their flags, and records that do not fit.

use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::command::{NOT_FOUND, OK, UNHEALTHY, USAGE};
use highwater_tests::wire::Wire;
use serde_json::{Value, json};

use super::ArchivedTopic;

/// Returns whether each row has `kafka_error`.
fn misfits(fixture: &ArchivedTopic) -> Vec<bool> {
    fixture.rows(&["kafka_error"]).as_array().expect("rows").iter().map(|row| row[0] != Value::Null).collect()
}

#[test]
fn each_record_is_a_row_whatever_its_timestamp_and_value() {
    let fixture = ArchivedTopic::new();
    fixture.ok(&format!("topic alter t --set message.timestamp.after.max.ms={}", i64::MAX), "");
    let mut wire = Wire::connect(fixture.broker.process.kafka()).expect("connects");
    for (value, timestamp) in [(Some(r#"{"id":1}"#), -1), (Some(r#"{"id":2}"#), i64::MAX), (Some("{"), 5), (None, 5)] {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&Record::new(Some("k"), value, timestamp));
        let answer = calls::produce(&mut wire, "t", 0, -1, builder.build().expect("builds")).expect("is answered");
        assert_eq!(answer.error_code, 0, "{timestamp}");
    }

    fixture.archive("--column id:long", OK, "2 did not fit");
    let rows = fixture.rows(&["id", "kafka_timestamp", "kafka_tombstone"]);
    assert_eq!(rows, json!([[1, null, false], [2, null, false], [null, 5000, false], [null, 5000, true]]));
    assert_eq!(misfits(&fixture), [false, true, true, false]);
    assert_eq!(fixture.values()[2], json!([2, "{"]));
}

#[test]
fn an_unknown_schema_is_a_row_and_a_new_field_a_column() {
    let fixture = ArchivedTopic::new();
    let id = r#"{"name":"id","type":"long"}"#;
    let note = r#"{"name":"note","type":"string","default":""}"#;
    for (fields, value) in [(id.to_owned(), r#"{"id":1}"#), (format!("{id},{note}"), r#"{"id":2,"note":"n"}"#)] {
        let schema = format!(r#"{{"type":"record","name":"Order","fields":[{fields}]}}"#);
        fixture.ok("schema register - --type avro -s t-value", &schema);
        fixture.ok("produce t --schema t-value", value);
        fixture.ok("produce t", "\0\0\0\0\x63\x02");
        fixture.archive("--format schema", OK, "committed 2 records");
    }
    assert_eq!(fixture.rows(&["id", "note"]), json!([[1, null], [null, null], [2, "n"], [null, null]]));
    assert_eq!(misfits(&fixture), [false, true, false, true]);
}

#[test]
fn a_registry_without_any_of_the_schemas_needs_a_decision() {
    let fixture = ArchivedTopic::new();
    fixture.ok("produce t", "\0\0\0\0\x63\x02");
    fixture.archive("--format schema", UNHEALTHY, "Name the producers' registry with --registry");
    let registry = format!("--registry http://{}", fixture.broker.process.http());
    fixture.archive(&format!("--format schema --accept-loss {registry}"), OK, "1 did not fit");
    fixture.archive("--accept-loss", USAGE, "was created with the registry at 127.0.0.1");
}

#[test]
fn columns_are_proposed_and_later_flags_may_only_add_and_widen() {
    let fixture = ArchivedTopic::new();
    fixture.ok("produce t", r#"{"id": 1, "n": 5}"#);
    let stderr = fixture.ok("archive t --to ~/.other -e --format json", "").stderr;
    assert!(stderr.contains("id:long=/id") && stderr.contains("in `value` alone"), "{stderr}");
    fixture.archive("--format JSON --yes", OK, "id:long=/id");

    fixture.archive("--format raw", USAGE, "the table has the format json, and cannot change to raw");
    fixture.archive("--column id:string", USAGE, "has the column id:long=/id, which cannot change");
    fixture.archive("--column id:long=/n", USAGE, "has the column id:long=/id, which cannot change");
    fixture.archive("--format schema --column id:long", USAGE, "--column needs --format json");
    fixture.archive("--column typo:long=/N", OK, "found nothing in the newest 1 record for --column typo:long=/N");
    fixture.archive("--s3-region eu-north-1", USAGE, "need an s3:// URL");
    assert!(fixture.run(NOT_FOUND, "archive tt --to ~ -e", "").stderr.contains("tt"));

    for (flags, value) in
        [("--column m:int=/n", r#"{"id": 2, "n": 6}"#), ("--column m:long=/n", r#"{"n": 5000000000}"#)]
    {
        fixture.ok("produce t", value);
        fixture.archive(flags, OK, "committed 1 record");
    }
    assert_eq!(fixture.rows(&["id", "m"]), json!([[1, null], [2, 6], [null, 5_000_000_000_i64]]));
}

#[test]
fn columns_are_proposed_also_after_many_deletions() {
    let fixture = ArchivedTopic::new();
    fixture.ok("produce t -k a -Z", &format!("{{\"id\":1}}{}", "\n".repeat(2_500)));
    fixture.archive("--format json --yes", OK, "id:long");
}

#[test]
fn a_format_that_does_not_fit_creates_no_table() {
    let fixture = ArchivedTopic::new();
    fixture.ok("produce t", "a,b\n1,2\n");
    fixture.archive("--format json", UNHEALTHY, "no table was created: the value is not JSON");
    fixture.archive("--format schema", UNHEALTHY, "2 of the newest 2 records");
    fixture.archive("--format json --accept-loss", OK, "created the table");
}
