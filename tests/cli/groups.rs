//! `highwater group`, and `consume` as a member of a group.

use std::io::{BufRead, BufReader};

use highwater_tests::command::{DEADLINE, ERROR, KillOnDrop, NOT_FOUND, OK, USAGE, exit_code};
use highwater_tests::node::TestNode;
use highwater_tests::wait;
use serde_json::{Value, json};
use tokio::signal::unix::{SignalKind, signal};

/// Offsets can be set before a group has had any member. While it has one, reset and deletion are rejected.
#[test]
fn groups_are_listed_described_reset_and_deleted() {
    use highwater_protocol::message::JoinGroupRequest;
    use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "orders", "-p", "2"], "");
    broker.ok(&["produce", "orders", "-p", "0"], "a\nb\nc\n");
    broker.ok(&["produce", "orders", "-p", "1"], "d\n");
    assert_eq!(broker.ok(&["group", "list", "--json"], "").text(), "");

    let dry = broker.ok(&["group", "reset", "readers", "-t", "orders", "--to", "end", "--dry-run", "--json"], "");
    let planned: Vec<Value> = dry.objects().iter().map(|one| one["new_offset"].clone()).collect();
    assert_eq!(planned, [json!(3), json!(1)]);
    assert_eq!(broker.ok(&["group", "list", "--json"], "").text(), "", "a dry run sets no offsets");
    broker.ok(&["group", "reset", "readers", "-t", "orders", "--to", "+1", "--yes"], "");
    let listed = broker.ok(&["group", "list", "--json", "--state", "empty"], "").objects();
    assert_eq!((&listed[0]["group"], &listed[0]["type"]), (&json!("readers"), &json!("classic")));
    let lag = |broker: &TestNode| -> Vec<(i64, i64)> {
        let lines = broker.ok(&["group", "lag", "readers", "--json"], "").objects();
        lines.iter().map(|one| (one["offset"].as_i64().expect("a number"), one["lag"].as_i64().expect("one"))).collect()
    };
    assert_eq!(lag(&broker), [(1, 2), (1, 0)]);
    assert!(broker.ok(&["group", "lag", "readers"], "").text().ends_with("2 records behind\n"));

    let (_, page) = highwater_tests::http::get(broker.process.http(), "/metrics").expect("answers");
    let labels = "{consumergroup=\"readers\",topic=\"orders\",partition=\"0\"}";
    for (name, value) in [("kafka_consumergroup_current_offset", "1"), ("kafka_consumergroup_lag", "2")] {
        assert!(page.contains(&format!("{name}{labels} {value}\n")), "{name} in\n{page}");
    }
    let seconds = page.lines().find(|line| line.starts_with(&format!("highwater_consumergroup_lag_seconds{labels}")));
    let seconds: f64 = seconds.and_then(|line| line.rsplit(' ').next()?.parse().ok()).expect("seconds");
    assert!(seconds > 0.0 && seconds < DEADLINE.as_secs_f64(), "{seconds} s");
    assert!(page.contains("kafka_consumergroup_lag_sum{consumergroup=\"readers\",topic=\"orders\"} 2\n"), "{page}");

    let mut member = highwater_tests::wire::Wire::connect(broker.process.kafka()).expect("connects");
    let protocol = JoinGroupRequestProtocol { name: "range".to_owned(), metadata: bytes::Bytes::from_static(b"m") };
    let join = JoinGroupRequest {
        group_id: "readers".to_owned(),
        session_timeout_ms: 30_000,
        rebalance_timeout_ms: 30_000,
        protocol_type: "consumer".to_owned(),
        protocols: vec![protocol],
        ..JoinGroupRequest::default()
    };
    member.call(&join, 3).expect("joins");
    let described = broker.ok(&["group", "describe", "readers", "--json"], "").objects().remove(0);
    assert_eq!(
        (&described["state"], &described["members"][0]["client"]),
        (&json!("CompletingRebalance"), &json!("test"))
    );
    let stderr = broker.fails(ERROR, &["group", "reset", "readers", "-t", "orders", "--to", "start", "--yes"]);
    assert!(stderr.contains("stop all its consumers first"), "{stderr}");
    let stderr = broker.fails(ERROR, &["group", "delete", "readers", "--yes"]);
    assert!(stderr.contains("the group has members: stop them first"), "{stderr}");

    broker.fails(NOT_FOUND, &["group", "lag", "nobody"]);
    let stderr = broker.fails(NOT_FOUND, &["group", "describe", "nobody"]);
    assert!(stderr.contains("nobody"), "{stderr}");
    broker.ok(&["group", "reset", "others", "-t", "orders", "--to", "start", "--yes"], "");
    broker.ok(&["group", "delete", "others", "--yes"], "");
    assert_eq!(broker.ok(&["group", "list", "--json", "--state", "empty"], "").text(), "");
}

/// A group that was reset to an offset after the end was out of range, and read everything again.
#[test]
fn a_group_is_reset_to_an_offset_in_the_log() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    broker.ok(&["produce", "t"], "a\nb\nc\n");
    broker.ok(&["topic", "trim", "t", "--offset", "1", "--yes"], "");
    for (to, expected) in [("0", 1), ("2", 2), ("3", 3), ("100", 3)] {
        let reset = ["group", "reset", "readers", "-t", "t", "--to", to, "--yes", "--json"];
        assert_eq!(broker.ok(&reset, "").objects()[0]["new_offset"], json!(expected), "{to}");
    }
    assert_eq!(broker.ok(&["group", "lag", "readers", "--json"], "").objects()[0]["offset"], json!(3));
}

/// A member skipped deleted records, and exited with 0.
#[test]
fn a_member_prints_the_rest_and_fails_after_deleted_records() {
    let broker = TestNode::start(&[("group.initial.rebalance.delay.ms", "0")]);
    broker.ok(&["produce", "t", "--create"], "a\nb\nc\n");
    for (group, start, rest) in [("some", "2", "c"), ("all", "3", "")] {
        broker.ok(&["group", "reset", group, "-t", "t", "--to", "start", "--yes"], "");
        broker.ok(&["topic", "trim", "t", "--offset", start, "--yes"], "");
        let done = broker.run(&["consume", "t", "-g", group, "-e", "-f", "%v"], "");
        assert_eq!((done.code, done.text()), (ERROR, rest), "{}", done.stderr);
        assert!(done.stderr.contains("records may be missing"), "{}", done.stderr);
        assert_eq!(broker.consumed(&["t", "-g", group]), "", "the group is past the gap");
    }
}

/// A worker of a share group passed the deleted jobs, and exited with 0.
#[test]
fn a_worker_prints_the_rest_and_fails_after_deleted_records() {
    let broker = TestNode::start(&[]);
    broker.ok(&["produce", "t", "--create"], "a\nb\nc\nd\n");
    assert_eq!(broker.ok(&["consume", "t", "--share", "g", "-n", "1", "-f", "%v"], "").text(), "a");
    broker.ok(&["topic", "trim", "t", "--offset", "3", "--yes"], "");

    let done = broker.run(&["consume", "t", "--share", "g", "-e", "-f", "%v"], "");
    assert_eq!((done.code, done.text()), (ERROR, "d"), "{}", done.stderr);
    assert!(done.stderr.contains("offsets 1 to 2 of t-0 were deleted"), "{}", done.stderr);
    assert_eq!(broker.consumed(&["t", "--share", "g"]), "", "the group is past the gap");
}

/// With `--num`, a member committed the offset after a gap in another partition, and ended before it reported the gap.
#[test]
fn a_member_does_not_pass_a_gap_that_it_does_not_report() {
    let broker = TestNode::start(&[("group.initial.rebalance.delay.ms", "0")]);
    broker.ok(&["topic", "create", "t", "-p", "2"], "");
    for partition in ["0", "1"] {
        broker.ok(&["produce", "t", "-p", partition], "a\nb\n");
    }
    broker.ok(&["group", "reset", "g", "-t", "t", "--to", "start", "--yes"], "");
    broker.ok(&["topic", "trim", "t", "-p", "1", "--offset", "1", "--yes"], "");

    let first = broker.run(&["consume", "t", "-g", "g", "-n", "1"], "");
    let second = broker.run(&["consume", "t", "-g", "g", "-e"], "");
    assert!([first.code, second.code].contains(&ERROR), "{}{}", first.stderr, second.stderr);
}

/// `--group` and `--exit` excluded each other.
#[test]
fn a_member_with_exit_reads_the_existing_records() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-p", "2"], "");
    for partition in ["0", "1"] {
        broker.ok(&["produce", "t", "-p", partition], "a\nb\n");
    }
    for protocol in ["classic", "consumer"] {
        let consume = ["consume", "t", "--group", protocol, "--protocol", protocol, "--exit", "-f", "%v"];
        assert_eq!(broker.ok(&consume, "").text().len(), 4, "{protocol}");
        assert_eq!(broker.ok(&consume, "").text(), "", "all records are committed");
    }
}

/// Records that retention had removed counted as lag, and each group had to be queried alone.
#[test]
fn lag_counts_only_existing_records() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "u"], "");
    broker.ok(&["produce", "t"], "v\n".repeat(10));
    broker.ok(&["produce", "u"], "v\n".repeat(5));
    for (group, topic, to) in [("early", "t", "0"), ("late", "t", "9"), ("late", "u", "3"), ("done", "t", "end")] {
        broker.ok(&["group", "reset", group, "-t", topic, "--to", to, "--yes"], "");
    }
    broker.ok(&["topic", "trim", "t", "--offset", "4", "--yes"], "");
    let lag = broker.ok(&["group", "lag", "early", "--json"], "").objects();
    let expected = json!({ "group": "early", "topic": "t", "partition": 0, "offset": 0, "end_offset": 10, "lag": 6 });
    assert_eq!(lag, [expected]);
    let all = broker.ok(&["group", "lag", "--json"], "").objects();
    let sums: Vec<_> = all.iter().map(|one| (one["group"].clone(), one["lag"].clone())).collect();
    assert_eq!(sums, [(json!("early"), json!(6)), (json!("late"), json!(3)), (json!("done"), json!(0))]);
    let table = broker.ok(&["group", "lag"], "");
    assert!(table.text().lines().nth(1).is_some_and(|line| line.starts_with("early")), "{}", table.text());

    // A record without a timestamp has no age. It used to be 57 years old.
    broker.ok(&["produce", "u", "--input", "json"], r#"{"value":"v","timestamp":-1}"#);
    broker.ok(&["group", "reset", "late", "-t", "u", "--to", "-1", "--yes"], "");
    let (_, page) = highwater_tests::http::get(broker.process.http(), "/metrics").expect("answers");
    let labels = "{consumergroup=\"late\",topic=\"u\",partition=\"0\"}";
    assert!(page.contains(&format!("kafka_consumergroup_lag{labels} 1\n")), "{page}");
    assert!(!page.contains(&format!("highwater_consumergroup_lag_seconds{labels}")), "{page}");
}

#[test]
fn a_group_is_reset_in_all_its_topics() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "a", "b", "c"], "");
    for topic in ["a", "b", "c"] {
        broker.ok(&["produce", topic], "1\n2\n");
    }
    broker.fails(NOT_FOUND, &["group", "reset", "g", "--all-topics", "--to", "start", "--yes"]);
    broker.ok(&["group", "reset", "g", "-t", "a", "-t", "b", "--to", "end", "--yes"], "");
    let done = broker.ok(&["group", "reset", "g", "--all-topics", "--to", "+1", "--yes", "--json"], "");
    let reset: Vec<_> = done.objects().iter().map(|one| (one["topic"].clone(), one["new_offset"].clone())).collect();
    assert_eq!(reset, [(json!("a"), json!(1)), (json!("b"), json!(1))]);
    broker.fails(USAGE, &["group", "reset", "g", "--to", "start", "--yes"]);
    assert_eq!(
        broker.ok(&["group", "delete", "g", "--yes", "--json"], "").objects(),
        [json!({ "group": "g", "result": "deleted" })]
    );
}

/// A group that had not committed any offset was "0 records behind".
#[test]
fn partitions_without_a_committed_offset_are_shown() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    broker.ok(&["produce", "t"], "a\n");
    let consume = ["consume", "t", "--group", "g", "-X", "enable.auto.commit=false", "-f", "%v\\n"];
    let mut member = KillOnDrop(broker.spawn(&consume));
    let mut lines = BufReader::new(member.0.stdout.take().expect("piped")).lines();
    assert_eq!(lines.next().expect("a line").expect("text"), "a");
    let expected = json!({ "group": "g", "topic": "t", "partition": 0, "offset": null, "end_offset": 1, "lag": null });
    assert_eq!(broker.ok(&["group", "lag", "g", "--json"], "").objects(), [expected]);
    let text = broker.ok(&["group", "lag", "g"], "").text().to_owned();
    assert!(text.ends_with("0 records behind, 1 partition without a committed offset\n"), "{text}");
}

/// A group that hung before its first commit was listed last, with 0 partitions and a lag of 0, and no metric showed it.
#[test]
fn a_group_without_commits_has_an_unknown_lag_and_a_metric() {
    let broker = TestNode::start(&[("group.initial.rebalance.delay.ms", "0")]);
    broker.ok(&["topic", "create", "t", "-p", "2"], "");
    broker.ok(&["produce", "t", "-p", "0"], "a\nb\nc\n");
    broker.ok(&["produce", "t", "-p", "1"], "d\n");
    broker.ok(&["group", "reset", "done", "-t", "t", "--to", "end", "--yes"], "");
    broker.ok(&["group", "reset", "partial", "-t", "t", "-p", "0", "--to", "+2", "--yes"], "");

    // Each with its protocol, its start, and the records that it holds without a commit.
    let groups = [
        ("stuck", "classic", "earliest", 4),
        ("stuck-new", "consumer", "earliest", 4),
        ("partial", "classic", "earliest", 1),
        ("idle", "classic", "latest", 0),
    ];
    let _members = groups.map(|(group, protocol, start, _)| {
        let properties = format!("-X client.id={group} -X group.protocol={protocol} -X auto.offset.reset={start}");
        let command = format!("consume t --group {group} -X enable.auto.commit=false {properties}");
        KillOnDrop(broker.spawn(&command.split(' ').collect::<Vec<_>>()))
    });
    for (group, _, _, records) in groups {
        let series = format!("highwater_consumergroup_lag_without_commit{{consumergroup=\"{group}\",topic=\"t\"}} ");
        wait::until(&format!("{series}is {records}"), DEADLINE, || {
            broker.process.first_metric(&series) == Some(records)
        });
    }

    let listed = broker.ok(&["group", "lag", "--json"], "").objects();
    let numbers = |group: &str| {
        let row = listed.iter().find(|row| row["group"] == group).expect("is listed");
        ["partitions", "lag", "unknown_partitions"].map(|field| row[field].as_i64().expect("a number"))
    };
    assert_eq!(["stuck", "stuck-new", "partial", "done"].map(numbers), [[2, 0, 2], [2, 0, 2], [2, 1, 1], [2, 0, 0]]);
    assert_eq!(listed[4]["group"], "done");
    assert!(broker.ok(&["group", "lag"], "").text().contains("1 (unknown in 1 partition)"));
    let doctor = broker.run(&["doctor", "--topic", "t", "--group", "partial"], "").all_text();
    assert!(doctor.contains("at least 1 offset behind"), "{doctor}");

    let console = broker.caller().get("/console/api/groups").json(200);
    let stuck = console["groups"].as_array().expect("groups").iter().find(|group| group["name"] == "stuck");
    let expected = json!([{ "topic": "t", "records": null, "ms": null, "unknown_partitions": 2 }]);
    assert_eq!(stuck.expect("is listed")["topics"], expected);
}

/// A closed terminal ended a member before it had committed, and its group waited for the session timeout.
#[test]
fn a_member_commits_and_leaves_at_a_hangup() {
    // Under nohup, this process ignores SIGHUP, and so would the command. A handler is not inherited.
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let _hangups = runtime.block_on(async { signal(SignalKind::hangup()) }).expect("a handler");

    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    broker.ok(&["produce", "t"], "a\n");
    let mut member = broker.spawn(&["consume", "t", "--group", "g", "-f", "%v\\n"]);
    let mut lines = BufReader::new(member.stdout.take().expect("piped")).lines();
    assert_eq!(lines.next().expect("a line").expect("text"), "a");
    let pid = rustix::process::Pid::from_child(&member);
    rustix::process::kill_process(pid, rustix::process::Signal::HUP).expect("it runs");
    assert_eq!(exit_code(&mut member), OK);
    assert_eq!(broker.ok(&["group", "lag", "g", "--json"], "").objects()[0]["offset"], json!(1));
    assert_eq!(broker.ok(&["group", "describe", "g", "--json"], "").objects()[0]["state"], json!("Empty"));
}

/// It waited for 15 s, less than the session of the crashed member, and exited with 0 without a record.
#[test]
fn exit_reads_the_backlog_after_a_member_has_crashed() {
    let broker = TestNode::start(&[]);
    broker.ok(&["produce", "t", "--create"], "a\n");
    let mut crashed = broker.spawn(&["consume", "t", "--group", "g", "-X", "session.timeout.ms=18000"]);
    let mut lines = BufReader::new(crashed.stdout.take().expect("piped")).lines();
    lines.next().expect("a line").expect("text");
    crashed.kill().expect("it runs");
    crashed.wait().expect("it ends");

    broker.ok(&["produce", "t"], "b\n");
    let rerun = broker.ok(&["consume", "t", "--group", "g", "--exit", "--output", "lines"], "");
    assert!(rerun.text().ends_with("b\n"), "{}", rerun.stderr);
}
