//! `produce` loads all of a file or nothing, or says how to continue.

use std::io::Write;

use highwater_tests::clock::now_ms;
use highwater_tests::command::{DEADLINE, ERROR, USAGE, finish};
use highwater_tests::node::TestNode;
use highwater_tests::wait;
use serde_json::json;

use crate::restore::{fails, run};

fn with_topic() -> TestNode {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-p", "3"], "");
    broker
}

fn file(broker: &TestNode, name: &str, bytes: impl AsRef<[u8]>) -> String {
    let path = broker.dir.path().join(name);
    std::fs::write(&path, bytes).expect("writes");
    path.display().to_string()
}

/// Returns more than 1 MiB of rows, and then this one.
fn long_csv(last_row: &[u8]) -> Vec<u8> {
    let rows: String = (0..300).map(|id| format!("{id},{}\n", "Smith".repeat(800))).collect();
    [b"id,name\n", rows.as_bytes(), last_row].concat()
}

fn sorted_lines(broker: &TestNode, format: &str) -> Vec<String> {
    let mut lines: Vec<_> = broker.consumed(&["t", "-f", format]).lines().map(str::to_owned).collect();
    lines.sort();
    lines
}

fn resume_point(messages: &str) -> &str {
    let (_, rest) = messages.split_once("--resume ").unwrap_or_else(|| panic!("no advice in {messages}"));
    rest.lines().next().expect("a point")
}

/// The rows before a late mistake were sent, and the corrected file doubled them.
#[test]
fn files_are_checked_before_the_first_record_is_sent() {
    let broker = with_topic();
    let good = file(&broker, "good", long_csv(b"300,M\xfcller\n"));
    for (last_row, cause) in
        [("1,2,3".to_owned(), "row 302"), (format!("1,{}", "x".repeat(1 << 20)), "max.request.size")]
    {
        let bad = file(&broker, "bad", long_csv(last_row.as_bytes()));
        assert!(broker.fails(ERROR, &["produce", "t", "--input", "csv", &good, &bad]).contains(cause));
    }
    broker.fails(ERROR, &["produce", "t", "--input", "array", &file(&broker, "cut", "[1,2")]);
    assert_eq!(broker.consumed(&["t"]), "");

    assert!(broker.ok(&["produce", "t", "--input", "csv", &good], "").stderr.contains("windows-1252"));
    let values = sorted_lines(&broker, "%v\n");
    assert!(values.len() == 301 && values.contains(&r#"{"id":300,"name":"Müller"}"#.to_owned()));
}

#[test]
fn a_pipe_that_fails_halfway_is_continued() {
    let broker = with_topic();
    let input = long_csv(b"300,M\xfcller\n");
    let failed = broker.run(&["produce", "t", "--input", "csv"], &input);
    assert_eq!((failed.code, resume_point(&failed.stderr)), (ERROR, "300"));
    broker.ok(&["produce", "t", "--input", "csv", "--encoding", "latin1", "--resume", "300"], &input);
    assert_eq!(sorted_lines(&broker, "%o\n").len(), 301);
}

/// The paused node has the requests, and writes their records after the command has stopped waiting.
#[test]
fn records_without_an_acknowledgement_are_not_doubled() {
    let broker = with_topic();
    let lines: Vec<_> = (100..200).map(|number| format!("{} x\n", number / 2)).collect();
    let mut child = broker.spawn(&["produce", "t", "-f", "%k %v\n", "-X", "delivery.timeout.ms=3000"]);
    child.stdin.as_mut().expect("piped").write_all(lines[..11].concat().as_bytes()).expect("writes");
    wait::until("the first records are written", DEADLINE, || sorted_lines(&broker, "%k\n").len() == 11);

    broker.process.pause();
    let failed = finish(child, lines[11..51].concat().as_bytes());
    broker.process.resume();
    wait::until("the others are written", DEADLINE, || sorted_lines(&broker, "%k\n").len() > 11);

    broker.ok(&["produce", "t", "-f", "%k %v\n", "--resume", resume_point(&failed.stderr)], lines.concat());
    assert_eq!(sorted_lines(&broker, "%k %v\n"), Vec::from_iter(lines.concat().lines()));
}

#[test]
fn a_dry_run_shows_the_records_that_a_real_one_sends() {
    let broker = with_topic();
    let command = ["produce", "t", "--input", "csv", "--key-column", "id", "--timestamp-column", "at"];
    let input = "id,at\n7,2026-11-01 01:00+01:00\n";
    let shown = &broker.ok(&[&command[..], &["--dry-run", "--json"]].concat(), input).objects()[0];
    assert_eq!(shown["columns"], json!([{ "name": "id", "type": "number" }, { "name": "at", "type": "string" }]));
    let value = r#"{"id":7,"at":"2026-11-01 01:00+01:00"}"#;
    assert_eq!(shown["first_records"], json!([{ "timestamp": 1_793_491_200_000_i64, "key": "7", "value": value }]));

    assert!(broker.run(&command, "id,at\n7,01/02/2026\n").stderr.contains("is no time"));
    broker.ok(&[&command[..], &["--yes"]].concat(), input);
    assert_eq!(sorted_lines(&broker, "%k %d %v\n"), [format!("7 1793491200000 {value}")]);
}

#[test]
fn a_file_with_a_record_that_its_topic_rejects_is_not_sent() {
    let broker = TestNode::start(&[]);
    let large = json!({ "value": "x".repeat(5000) });
    let schema = file(&broker, "other.avsc", r#""string""#);
    run(&broker, &format!("schema register {schema} --topic other"), "");
    let cases = [
        ("cleanup.policy=compact", json!({ "value": "v" }), "has no key"),
        ("max.message.bytes=1000", large.clone(), "max.message.bytes"),
        (
            "message.timestamp.before.max.ms=1d",
            json!({ "value": "v", "timestamp": 1_000_000_000_000_i64 }),
            "before.max.ms",
        ),
        ("retention.ms=-1", json!({ "value": "v", "timestamp": 9_000_000_000_000_i64 }), "after.max.ms"),
        ("retention.ms=-1", json!({ "value": "v", "partition": 7 }), "no partition 7"),
        ("value.schema.validation=id", json!({ "value": "v" }), "--schema"),
        ("value.schema.validation=id", json!({ "value": "\0\0\0\0\u{1}\0" }), "no version of t6-value"),
    ];
    for (number, (setting, record, cause)) in cases.into_iter().enumerate() {
        let topic = format!("t{number}");
        run(&broker, &format!("topic create {topic} -p 1 -c {setting}"), "");
        let path = file(&broker, "records", format!("{}{record}", json!({ "key": "k", "value": null })));
        for flags in ["-q", "--dry-run"] {
            fails(&broker, ERROR, &format!("produce {topic} {path} --input json -z none {flags}"), cause);
        }
        assert_eq!(broker.consumed(&[&topic]), "");
    }

    run(&broker, &format!("produce t1 {} --input json", file(&broker, "compressible", large.to_string())), "");
    fails(
        &broker,
        ERROR,
        &format!("produce t0 {} --input csv --key-column a", file(&broker, "rows", "a,b\n1,2\n,3\n")),
        "row 3",
    );
    run(&broker, "topic create other -c value.schema.validation=full -c delivery.delay.enable=true", "");
    let command = format!("produce other {} --schema other-value -q", file(&broker, "texts", "\"a\"\n"));
    assert_eq!(run(&broker, &command, "").stderr, "");
    fails(&broker, ERROR, &format!("{command} --delay 30d --dry-run"), "nine tenths");
}

/// The manual's example loaded 500 rows, which retention deleted at once.
#[test]
fn a_load_says_what_its_topic_will_delete() {
    let broker = with_topic();
    let rows = "sku,counted\nA,2020-01-01\nA,2020-01-02\n";
    let path = file(&broker, "stock.csv", rows);
    let flags = "--input csv --key-column sku --timestamp-column counted -q";
    fails(&broker, USAGE, &format!("produce t {path} {flags}"), "add --yes to send these records");
    assert_eq!(broker.consumed(&["t"]), "");

    let load = |target: &str, input| run(&broker, &format!("produce {target} {flags} --yes"), input).stderr;
    for target in ["t", "t --dry-run", "new --create"] {
        let stderr = load(&format!("{target} {path}"), "");
        assert!(stderr.contains("retention may delete 2 of 2 records") && stderr.lines().count() == 1, "{stderr}");
        let advice = if target == "new --create" { "topic create new -c" } else { "topic alter t --set" };
        assert!(stderr.contains(advice), "{stderr}");
    }
    assert!(load("t", rows).contains("retention may delete records"));

    for (topic, settings, warning) in [
        ("kept", "retention.ms=-1", ""),
        ("stamped", "message.timestamp.type=LogAppendTime", ""),
        ("keyed", "cleanup.policy=compact", "will delete 1 of 2 records"),
        ("small", "retention.ms=-1 -c retention.bytes=50", "retention.bytes=50"),
    ] {
        run(&broker, &format!("topic create {topic} -p 1 -c {settings}"), "");
        let stderr = load(&format!("{topic} {path}"), "");
        assert!(stderr.contains(warning) && stderr.is_empty() == warning.is_empty(), "{stderr}");
    }
}

/// A pipe of rows from 2020 ended with status 0, and retention deleted them.
#[test]
fn a_pipe_stops_before_a_record_that_is_too_old() {
    let broker = with_topic();
    let input = "{\"value\":\"new\"}\n{\"value\":\"old\",\"timestamp\":1600000000000}\n";
    let stopped = broker.run(&["produce", "t", "--input", "json"], input);
    assert_eq!(stopped.code, USAGE, "{}", stopped.stderr);
    assert!(stopped.stderr.contains("produced 1 record") && stopped.stderr.contains("--yes"), "{}", stopped.stderr);
    assert_eq!(sorted_lines(&broker, "%v\n"), ["new"]);

    run(&broker, &format!("produce t --input json --yes --resume {}", resume_point(&stopped.stderr)), input);
    assert_eq!(sorted_lines(&broker, "%v\n"), ["new", "old"]);

    // The original deletes the old record as soon as its copy does.
    run(&broker, "produce copy --input json --create", &broker.consumed(&["t"]));

    run(&broker, "topic create brief -c retention.ms=1m", "");
    run(&broker, "produce brief --input json", &json!({ "value": "v", "timestamp": now_ms() }).to_string());
}

#[test]
fn notes_at_the_end_of_a_long_pipe_are_named() {
    let stderr = with_topic().ok(&["produce", "t", "--input", "csv"], long_csv(b"\nSource: a list\n")).stderr;
    assert!(stderr.contains("skipped 1 row of notes") && stderr.contains("produced 300 records"), "{stderr}");
}
