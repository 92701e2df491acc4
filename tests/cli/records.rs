//! `produce` and `consume` without a group.

use std::io::{BufRead, BufReader, Read, Write};
use std::time::{Duration, Instant};

use highwater_tests::command::{DEADLINE, ERROR, NOT_FOUND, OK, USAGE, collect, exit_code, finish};
use highwater_tests::node::TestNode;
use serde_json::{Value, json};

/// 2023-11-14, in milliseconds.
const NOVEMBER: i64 = 1_700_000_000_000;

/// Removes the fields that differ between two topics.
fn content(mut object: Value) -> Value {
    let map = object.as_object_mut().expect("an object");
    map.retain(|name, _| !matches!(name.as_str(), "topic" | "partition" | "offset"));
    object
}

#[test]
fn lines_with_key_and_headers_are_printed_in_each_form() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-p", "2"], "");
    let produce = ["produce", "t", "-k", "k", "-H", "a:1", "-H", "b=", "-p", "1", "-z", "zstd"];
    let done = broker.ok(&produce, "one\n\nthree");
    assert_eq!((done.text(), done.stderr.as_str()), ("", "produced 3 records to t\n"));
    let objects = broker.ok(&["consume", "t", "-e"], "").objects();
    assert_eq!(objects.len(), 3);
    assert!(objects[0]["timestamp"].as_i64().is_some_and(|time| time > NOVEMBER), "{}", objects[0]);
    let headers = json!([{ "key": "a", "value": "1" }, { "key": "b", "value": "" }]);
    let expected = json!({ "topic": "t", "partition": 1, "offset": 2, "timestamp": objects[2]["timestamp"], "key": "k", "value": "three", "headers": headers });
    assert_eq!(objects[2], expected);
    assert_eq!(
        broker.consumed(&["t", "-f", "%t/%p/%o %k=%s %h{%k:%v,}%a{compression}\\n", "-n", "1"]),
        "t/1/0 k=one a:1,b:,zstd\n"
    );
    assert_eq!(broker.consumed(&["t", "--output", "lines"]), "one\n\nthree\n");
    assert_eq!(broker.consumed(&["t", "--output", "raw"]), "onethree");
    assert_eq!(broker.consumed(&["t", "-p", "0"]), "");
    assert_eq!(broker.ok(&["produce", "t", "--quiet", "--acks", "1"], "x\n").stderr, "");
}

#[test]
fn the_partitioner_decides_where_a_key_goes() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-p", "13"], "");
    broker.ok(&["produce", "t", "-k", "0"], "default");
    broker.ok(&["produce", "t", "-k", "0", "--partitioner", "consistent_random"], "flag");
    broker.ok(&["produce", "t", "-k", "0", "-X", "partitioner=fnv1a"], "property");
    for (partition, value) in [("1", "default"), ("3", "flag"), ("8", "property")] {
        assert_eq!(broker.consumed(&["t", "-p", partition, "--output", "raw"]), value);
    }
}

#[test]
fn ranges_select_offsets_and_times() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-c", "retention.ms=-1"], "");
    let mut input = String::new();
    for number in 0..10i64 {
        input += &format!("{}\n", json!({ "value": number.to_string(), "timestamp": NOVEMBER + number * 1000 }));
    }
    broker.ok(&["produce", "t", "--input", "json"], &input);
    let check = |arguments: &[&str], expected: &str| {
        let arguments = [&["t", "-f", "%v"], arguments].concat();
        assert_eq!(broker.consumed(&arguments), expected, "{arguments:?}");
    };
    check(&[], "0123456789");
    check(&["-o", "beginning"], "0123456789");
    check(&["-o", "end"], "");
    check(&["-o", "7"], "789");
    check(&["-o", "+8"], "89");
    check(&["-o", "-3"], "789");
    check(&["-o", "2:5"], "234");
    check(&["-o", ":2"], "01");
    check(&["-o", "-3:end"], "789");
    check(&["-o", "-3", "-n", "2"], "78");
    check(&["-o", &format!("@{}", NOVEMBER + 7500)], "89");
    check(&["-o", &format!("@{NOVEMBER}:3s")], "012");
    check(&["-o", &format!("s@{}", NOVEMBER + 9000)], "9");
    check(&["-o", "@-1h"], "");
    let end = ["consume", "t", "-o", "8:10", "-f", "%v"];
    assert_eq!(broker.ok(&end, "").text(), "89", "a range with an end needs no -e");
    let stderr = broker.fails(USAGE, &["consume", "t", "-o", "soon"]);
    assert!(stderr.contains("soon") && stderr.contains("write"), "{stderr}");
    let placed =
        broker.ok(&["topic", "offsets", "t", "--at", &format!("@{}", NOVEMBER + 3500), "--json"], "").objects();
    assert_eq!(placed, [json!({ "topic": "t", "partition": 0, "log_start_offset": 0, "end_offset": 10, "offset": 4 })]);
}

#[test]
fn records_are_copied_without_loss() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "a", "b", "c", "-p", "2", "-c", "retention.ms=-1"], "");
    let records = [
        json!({ "timestamp": NOVEMBER, "key": "k", "value": "ü\n", "headers": [{ "key": "h", "value": "1" }, { "key": "h", "value": null }] }),
        json!({ "timestamp": NOVEMBER + 1, "key": null, "value": null, "headers": [] }),
        json!({ "timestamp": NOVEMBER + 2, "key_base64": "/w==", "value_base64": "AP8=", "headers": [{ "key_base64": "/w==", "value_base64": "/w==" }] }),
        json!({ "timestamp": NOVEMBER + 3, "key": "", "value": "", "headers": [] }),
    ];
    let input: String = records.iter().map(|record| format!("{record}\n")).collect();
    broker.ok(&["produce", "a", "--input", "json", "-p", "1"], &input);
    let first = broker.consumed(&["a"]);
    let objects: Vec<Value> = first.lines().map(|line| serde_json::from_str(line).expect("an object")).collect();
    assert!(objects.iter().all(|object| object["partition"] == 1), "{first}");
    assert_eq!(objects.into_iter().map(content).collect::<Vec<_>>(), records);
    broker.ok(&["produce", "b", "--input", "json"], &first);
    assert_eq!(broker.consumed(&["b"]), first.replace("\"topic\":\"a\"", "\"topic\":\"b\""), "with their partitions");

    let format = "%p %d %K %V %H %k%v%h{%K %V %k%v}\\n";
    let third = broker.ok(&["consume", "b", "-e", "-f", format], "");
    broker.ok(&["produce", "c", "-f", format], &third.stdout);
    assert_eq!(broker.consumed(&["c"]), first.replace("\"topic\":\"a\"", "\"topic\":\"c\""), "also in a format");
    broker.ok(&["produce", "-", "--input", "json", "-p", "-1"], broker.consumed(&["a", "-n", "1"]));
    assert_eq!(broker.consumed(&["a"]).lines().count(), 5, "- stands for the topic that a record names");
}

#[test]
fn files_are_read_in_a_format_and_whole() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    let dir = tempfile::tempdir().expect("a directory");
    let (one, two) = (dir.path().join("one"), dir.path().join("two"));
    std::fs::write(&one, "k1:v1\nk2:v:2\n").expect("writes");
    std::fs::write(&two, ":v3\n").expect("writes");
    let (one, two) = (one.to_str().expect("text"), two.to_str().expect("text"));
    broker.ok(&["produce", "t", "-f", "%k:%v\\n", one, two], "not this");
    broker.ok(&["produce", "t", "--input", "raw", one], "");
    broker.ok(&["produce", "t", "-Z", "-k", "gone"], "\n");
    let json = broker.consumed(&["t", "-f", "%k{json}%v{json}\\n"]);
    assert_eq!(json, "\"k1\"\"v1\"\n\"k2\"\"v:2\"\nnull\"v3\"\nnull\"k1:v1\\nk2:v:2\\n\"\n\"gone\"null\n");
    let stderr = broker.fails(NOT_FOUND, &["produce", "t", "no-such-file"]);
    assert!(stderr.contains("no-such-file"), "{stderr}");
    let done = broker.run(&["produce", "t", "--input", "json"], "{\"value\":\"good\"}\n{\"vlaue\":\"bad\"}\n");
    assert_eq!(done.code, ERROR);
    assert!(done.stderr.contains("record 2 of stdin") && done.stderr.contains("vlaue"), "{}", done.stderr);
    assert_eq!(broker.consumed(&["t", "-o", "-1", "-f", "%v"]), "good", "earlier records are sent");
}

#[test]
fn failed_records_are_named() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-p", "2", "-c", "max.message.bytes=1000"], "");
    let large = "x".repeat(5000);
    let input = [(0, "a"), (1, large.as_str()), (0, "b")]
        .map(|(partition, value)| format!("{}\n", json!({ "partition": partition, "value": value })))
        .concat();
    let done = broker.run(&["produce", "t", "--input", "json", "-z", "none"], &input);
    assert_eq!(done.code, ERROR, "{}", done.stderr);
    assert!(done.stderr.contains("record 2 of stdin") && done.stderr.contains("MESSAGE_TOO_LARGE"), "{}", done.stderr);
    assert!(done.stderr.contains("produced 2 records") && done.stderr.contains("1 record failed"), "{}", done.stderr);
    let done = broker.run(&["produce", "t", "-p", "7"], "a\n");
    assert_eq!(done.code, ERROR);
    assert!(
        done.stderr.contains("record 1 of stdin") && done.stderr.contains("there is no partition 7"),
        "{}",
        done.stderr
    );
}

#[test]
fn consume_ends_quietly_when_its_output_is_closed() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    broker.ok(&["produce", "t"], "0123456789\n".repeat(50_000));
    let mut child = broker.spawn(&["consume", "t"]);
    let mut lines = BufReader::new(child.stdout.take().expect("piped")).lines();
    assert!(lines.next().expect("a line").expect("text").contains("0123456789"));
    drop(lines);
    assert_eq!(exit_code(&mut child), OK);
    let mut stderr = String::new();
    child.stderr.take().expect("piped").read_to_string(&mut stderr).expect("text");
    assert_eq!(stderr, "");
}

#[test]
fn consume_waits_for_new_records() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    broker.ok(&["produce", "t"], "old\n");
    let mut child = broker.spawn(&["consume", "t", "-o", "end", "-n", "1", "-f", "%v\\n"]);
    let deadline = Instant::now() + DEADLINE;
    // Nothing shows when it has found the end, so new records are sent until it has printed one.
    while child.try_wait().expect("waits").is_none() {
        broker.ok(&["produce", "t"], "new\n");
        assert!(Instant::now() < deadline, "it ends with one record");
    }
    let done = finish(child, b"");
    assert_eq!((done.code, done.text()), (OK, "new\n"), "{}", done.stderr);
}

/// The first file was sent before the second was missed, and sent again by the corrected command.
#[test]
fn nothing_is_sent_if_a_file_is_missing() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    let mut file = tempfile::NamedTempFile::new().expect("a file");
    file.write_all(b"a\n").expect("writes");
    let path = file.path().to_str().expect("text");
    let message = broker.fails(NOT_FOUND, &["produce", "t", path, "missing.txt"]);
    assert!(message.contains("missing.txt"), "{message}");
    assert_eq!(broker.consumed(&["t"]), "");
}

#[test]
fn records_without_acknowledgement_arrive() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    let done = broker.ok(&["produce", "t", "--acks", "0"], "x\n".repeat(20_000));
    assert!(done.stderr.contains("produced 20000 records"), "{}", done.stderr);
    // The broker may still be reading them from its socket.
    let count = ["consume", "t", "-n", "20000", "--for", "30s", "-f", "%v"];
    assert_eq!(broker.ok(&count, "").text().len(), 20_000);
    assert_eq!(broker.consumed(&["t", "-o", "20000"]), "", "none is duplicated");
}

/// Readers began at the first remaining record without a word, and exited with 0.
#[test]
fn a_reader_fails_at_a_deleted_offset() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-p", "2"], "");
    broker.ok(&["produce", "t", "-p", "1"], "a\nb\nc\n");
    broker.ok(&["topic", "trim", "t", "-p", "1", "--offset", "2", "--yes"], "");
    for command in ["consume t -o 1 -e", "consume t -o 0:3", "consume t -o 1 --share workers -e"] {
        let message = broker.fails(ERROR, &command.split(' ').collect::<Vec<_>>());
        assert!(message.contains("t-1 was deleted, and the partition now begins at offset 2"), "{message}");
    }
    for range in ["2", "start", "-10", ":3"] {
        assert_eq!(broker.consumed(&["t", "-o", range, "-f", "%v"]), "c", "{range}");
    }
}

/// If a partition ended before the range began, later records were printed from its end on.
#[test]
fn records_before_a_range_are_not_printed() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-p", "2"], "");
    let lines = |count: i64| (0..count).map(|number| format!("{number}\n")).collect::<String>();
    broker.ok(&["produce", "t", "-p", "0"], lines(20));
    let mut child = broker.spawn(&["consume", "t", "-o", "5:8", "-f", "%v"]);
    let mut messages = BufReader::new(child.stderr.take().expect("piped")).lines();
    let message = messages.next().expect("a message about the other partition").expect("text");
    assert!(message.contains("t-1 ends at offset 0, before 5"), "{message}");
    broker.ok(&["produce", "t", "-p", "1"], lines(10));
    let out = collect(child.stdout.take());
    assert_eq!(exit_code(&mut child), OK);
    assert_eq!(String::from_utf8(out.recv().expect("collected")).expect("text"), "567567");
}

/// A range with an end in the future ended at once.
#[test]
fn a_range_waits_for_an_end_in_the_future() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    broker.ok(&["produce", "t"], "old\n");
    let mut child = broker.spawn(&["consume", "t", "-o", "@-1h:2h", "-n", "2", "-f", "%v\\n"]);
    let mut lines = BufReader::new(child.stdout.take().expect("piped")).lines();
    assert_eq!(lines.next().expect("a line").expect("text"), "old");
    broker.ok(&["produce", "t"], "new\n");
    assert_eq!(lines.next().expect("it waits for the end").expect("text"), "new");
    assert_eq!(exit_code(&mut child), OK);
    let begun = Instant::now();
    let done = broker.ok(&["consume", "t", "-o", "@-1h:3602s", "-f", "%v"], "");
    assert_eq!(done.text(), "oldnew");
    assert!(begun.elapsed() > Duration::from_secs(1), "it ended after {:?}", begun.elapsed());
}

/// A copy got the default number of partitions, and records of the other partitions failed.
#[test]
fn a_copy_has_the_partitions_of_its_source() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "orders", "-p", "4", "-c", "retention.ms=-1"], "");
    for partition in ["0", "2"] {
        broker.ok(&["produce", "orders", "-p", partition], "a\nb\n");
    }
    let count = |topic: &str| {
        broker.ok(&["topic", "list", "--json", &format!("^{topic}$")], "").objects()[0]["partitions"].clone()
    };
    let records = broker.consumed(&["orders"]);
    let done = broker.ok(&["produce", "copy", "--input", "json", "--create", "--json"], &records);
    assert_eq!(done.objects(), [json!({ "topic": "copy", "records": 4, "failed": 0 })]);
    assert_eq!(broker.consumed(&["copy"]), records.replace("\"orders\"", "\"copy\""));
    assert_eq!(count("copy"), json!(4));
    let settings = broker.ok(&["topic", "describe", "--configs", "copy"], "");
    let retention = settings.text().lines().find(|line| line.starts_with("retention.ms ")).expect("is shown");
    assert!(retention.contains(" -1 "), "old records would be gone at once: {retention}");

    // Records that people write have no source: the topic gets the partitions that they name.
    let written = r#"{"topic":"far","partition":0,"value":"a"}{"topic":"far","partition":3,"value":"b"}"#;
    broker.ok(&["produce", "-", "--input", "json", "--create"], written);
    assert_eq!((count("far"), broker.consumed(&["far", "-p", "3", "-f", "%v"])), (json!(4), "b".to_owned()));
    broker.ok(&["produce", "plain", "--create"], "a\n");
    assert_eq!(count("plain"), json!(1), "the broker's default");
}

/// `--regex` worked only in a group.
#[test]
fn topics_are_read_by_pattern() {
    let broker = TestNode::start(&[]);
    for topic in ["orders-a", "orders-b", "more-orders"] {
        broker.ok(&["topic", "create", topic], "");
        broker.ok(&["produce", topic], "x\n");
    }
    let found = broker.consumed(&["ord.*", "--regex", "-f", "%t\\n"]);
    let mut topics: Vec<&str> = found.lines().collect();
    topics.sort_unstable();
    assert_eq!(topics, ["orders-a", "orders-b"]);
    let stderr = broker.fails(NOT_FOUND, &["consume", "ord", "--regex"]);
    assert!(stderr.contains("no topic matches ord"), "{stderr}");
}

/// `consume … | head -1` waited for the next record before it ended.
#[test]
fn consume_notices_a_closed_output_without_new_records() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    broker.ok(&["produce", "t"], "only\n");
    for arguments in [&["consume", "t"][..], &["consume", "t", "--group", "g"]] {
        let mut child = broker.spawn(arguments);
        let mut lines = BufReader::new(child.stdout.take().expect("piped")).lines();
        assert!(lines.next().expect("a line").expect("text").contains("only"));
        drop(lines);
        assert_eq!(exit_code(&mut child), OK, "{arguments:?}");
    }
}

/// A range after the end printed nothing, without a message.
#[test]
fn a_range_after_the_end_is_reported() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    broker.ok(&["produce", "t"], "a\nb\n");
    let done = broker.ok(&["consume", "t", "-e", "-o", "5"], "");
    assert_eq!((done.text(), done.stderr.contains("t-0 ends at offset 2, before 5")), ("", true), "{}", done.stderr);
    assert_eq!(broker.ok(&["consume", "t", "-e", "-o", "2"], "").stderr, "");
}

/// The topics of `produce -` were created by the broker.
#[test]
fn topics_are_created_only_with_create() {
    let broker = TestNode::start(&[]);
    let produce = ["produce", "-", "--input", "json"];
    let done = broker.run(&produce, r#"{"topic":"new","value":"a"}"#);
    assert_eq!(done.code, NOT_FOUND, "{}", done.stderr);
    assert!(done.stderr.contains("topic new") && done.stderr.contains("add --create"), "{}", done.stderr);
    assert_eq!(broker.ok(&["topics", "--json"], "").text(), "");
    broker.ok(&[&produce[..], &["--create"]].concat(), r#"{"topic":"new","value":"a"}"#);
    assert_eq!(broker.consumed(&["new", "-f", "%v"]), "a");
}

/// Records of partitions that were added later were never printed.
#[test]
fn consume_reads_partitions_that_are_added_later() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    broker.ok(&["produce", "t"], "old\n");
    let mut child = broker.spawn(&["consume", "t", "-n", "3", "--for", "30s", "-f", "%p %v\\n"]);
    let mut lines = BufReader::new(child.stdout.take().expect("piped")).lines();
    let mut next = || lines.next().expect("a line").expect("text");
    assert_eq!(next(), "0 old");
    broker.ok(&["topic", "add-partitions", "t", "-n", "1"], "");
    broker.ok(&["produce", "t", "-p", "1"], "new\n");
    assert_eq!(next(), "1 new");
    broker.ok(&["produce", "t", "-p", "0"], "next\n");
    assert_eq!(next(), "0 next", "the other partition continues where it was");
    assert_eq!(exit_code(&mut child), OK);
}

/// With timestamps out of order, records of a span were missing and others were printed.
#[test]
fn a_span_of_time_has_exactly_its_records() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-c", "retention.ms=-1"], "");
    let record =
        |second: i64| json!({ "value": second.to_string(), "timestamp": NOVEMBER + second * 1000 }).to_string();
    broker.ok(&["produce", "t", "--input", "json"], [5, 1, 7, 2, 6, 3].map(record).concat());
    let span = |begin: i64, end: i64| {
        let range = format!("@{}:{}", NOVEMBER + begin * 1000, NOVEMBER + end * 1000);
        broker.ok(&["consume", "t", "-o", &range, "-f", "%v"], "").text().to_owned()
    };
    assert_eq!([span(2, 6), span(1, 2), span(6, 9), span(8, 9), span(0, 9)], ["523", "1", "76", "", "517263"]);
    assert_eq!(broker.consumed(&["t", "-o", &format!("e@{}", NOVEMBER + 3000), "-f", "%v"]), "12");
}

/// A copy from another cluster had only the partitions whose records were copied.
#[test]
fn a_copy_from_another_cluster_has_the_partitions_of_its_source() {
    let (old, new) = (TestNode::start(&[]), TestNode::start(&[]));
    old.ok(&["topic", "create", "orders", "-p", "4", "-c", "retention.ms=-1"], "");
    old.ok(&["produce", "orders", "-p", "1"], "a\n");
    let records = old.consumed(&["orders"]);
    let produce = ["produce", "copy", "--input", "json", "--create"];
    let done = new.run(&produce, &records);
    assert_eq!(done.code, NOT_FOUND, "{}", done.stderr);
    assert!(done.stderr.contains("--source"), "{}", done.stderr);
    assert_eq!(new.ok(&["topics", "--json"], "").text(), "");

    let source = old.process.kafka().to_string();
    new.ok(&[&produce[..], &["--source", &source]].concat(), &records);
    let copy = new.ok(&["topic", "describe", "copy", "--json"], "").objects().remove(0);
    assert_eq!(copy["partitions"].as_array().expect("partitions").len(), 4);
    assert_eq!((&copy["configs"][0]["name"], &copy["configs"][0]["value"]), (&json!("retention.ms"), &json!("-1")));
}

/// `produce` was silent for two minutes while the disk was full, and then said that the records may have been written.
#[test]
fn produce_says_why_records_are_not_written() {
    let broker = TestNode::start(&[("log.free.space.floor.bytes", "9000000000000000000")]);
    broker.ok(&["topic", "create", "t"], "");
    let done = broker.run(&["produce", "t", "-X", "delivery.timeout.ms=3000"], "a\n");
    assert_eq!(done.code, ERROR, "{}", done.stderr);
    let (retrying, failed) = done.stderr.split_once('\n').expect("two messages");
    assert!(retrying.contains("retrying, 1 record not acknowledged") && retrying.contains("bytes free"), "{retrying}");
    assert!(failed.contains("bytes free") && !failed.contains("may have been written"), "{failed}");
}

/// `consume a b` ended with UNKNOWN_TOPIC_ID when one of its topics was deleted.
#[test]
fn consume_reads_the_other_topics_when_one_is_deleted() {
    let broker = TestNode::start(&[]);
    for topic in ["a", "b"] {
        broker.ok(&["topic", "create", topic], "");
        broker.ok(&["produce", topic], "old\n");
    }
    let mut child = broker.spawn(&["consume", "a", "b", "-f", "%t %v\\n"]);
    let mut lines = BufReader::new(child.stdout.take().expect("piped")).lines();
    let mut messages = BufReader::new(child.stderr.take().expect("piped")).lines();
    for _ in 0..2 {
        lines.next().expect("a line").expect("text");
    }
    broker.ok(&["topic", "delete", "a", "--yes"], "");
    let message = messages.next().expect("a message").expect("text");
    assert!(message.contains("topic a was deleted"), "{message}");
    broker.ok(&["produce", "b"], "new\n");
    assert_eq!(lines.next().expect("a line").expect("text"), "b new");
    broker.ok(&["topic", "delete", "b", "--yes"], "");
    assert_eq!(exit_code(&mut child), NOT_FOUND);
    let message = messages.next().expect("a message").expect("text");
    assert!(message.contains("topic b was deleted"), "{message}");
}

/// A copy into a topic with more partitions kept the partition numbers, so later records of most keys landed elsewhere.
#[test]
fn a_copy_does_not_misplace_keys() {
    let broker = TestNode::start(&[]);
    let other_cluster = TestNode::start(&[]);
    for (node, topic, partitions) in [(&broker, "t", "2"), (&broker, "wide", "7"), (&other_cluster, "t", "7")] {
        node.ok(&["topic", "create", topic, "-p", partitions], "");
    }
    let lines: String = (0..50).map(|key| format!("key-{key} v\n")).collect();
    broker.ok(&["produce", "t", "-f", "%k %v\\n"], &lines);
    let records = broker.consumed(&["t"]);

    for (node, topic) in [(&broker, "wide"), (&other_cluster, "t")] {
        let done = node.run(&["produce", topic, "--input", "json"], &records);
        assert!(done.code == USAGE && done.stderr.contains("Add -p -1"), "{}", done.stderr);
        assert!(done.stderr.contains("move it back with `highwater group reset`"), "{}", done.stderr);
    }
    assert_eq!(broker.consumed(&["wide"]), "");

    broker.ok(&["produce", "wide", "--input", "json", "-p", "-1"], &records);
    broker.ok(&["produce", "wide", "-f", "%k %v\\n"], &lines);
    let placed = broker.consumed(&["wide", "-f", "%k %p\\n"]);
    assert_eq!(placed.lines().collect::<std::collections::BTreeSet<_>>().len(), 50);

    broker.ok(&["produce", "t", "--input", "json"], &records);
    let confirmed = other_cluster.ok(&["produce", "t", "--input", "json", "--yes"], &records);
    assert_eq!(confirmed.stderr.matches("warning").count(), 1, "{}", confirmed.stderr);
}

/// A job that was due in an hour ran at once, because the target of its copy ignored the delay.
#[test]
fn a_copy_keeps_the_delays_of_its_records() {
    let broker = TestNode::start(&[]);
    broker.ok(&["produce", "jobs", "--create", "--delay", "1h"], "later\n");
    broker.ok(&["topic", "create", "plain"], "");
    let records = broker.consumed(&["jobs"]);

    let done = broker.run(&["produce", "plain", "--input", "json"], &records);
    assert!(done.code == ERROR && done.stderr.contains("would deliver the records at once"), "{}", done.stderr);
    assert_eq!(broker.consumed(&["plain"]), "");
    broker.ok(&["produce", "copy", "--input", "json", "--create"], &records);
}
