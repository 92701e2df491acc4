//! `highwater topic`, and other commands while a broker is down.

use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::command::{ERROR, NOT_FOUND, OK, USAGE, finish, spawn};
use highwater_tests::node::TestNode;
use serde_json::{Value, json};

fn config(object: &Value, name: &str) -> Option<Value> {
    let configs = object["configs"].as_array().expect("configs");
    configs.iter().find(|config| config["name"] == name).cloned()
}

#[test]
fn a_topic_is_created_listed_described_and_deleted() {
    let broker = TestNode::start(&[]);
    let create = ["topic", "create", "orders", "other", "-p", "3", "-r", "1", "-c", "retention.ms=60000"];
    broker.ok(&[&create[..], &["--dry-run"]].concat(), "");
    assert_eq!(broker.ok(&["topics", "--json"], "").objects(), Vec::<Value>::new());
    broker.ok(&create, "");
    let stderr = broker.fails(ERROR, &create);
    assert!(stderr.contains("TOPIC_ALREADY_EXISTS") && stderr.contains("orders"), "{stderr}");
    broker.ok(&[&create[..], &["--if-not-exists"]].concat(), "");

    let listed = broker.ok(&["topic", "ls", "^ord", "--json"], "").objects();
    assert_eq!(listed.len(), 1, "{listed:?}");
    assert_eq!(
        (&listed[0]["topic"], &listed[0]["partitions"], &listed[0]["replication_factor"]),
        (&json!("orders"), &json!(3), &json!(1))
    );
    assert_eq!(broker.ok(&["topics"], "").text().lines().count(), 3, "a header and two topics");

    broker.ok(&["produce", "orders", "-p", "1"], "a\nb\n");
    let described = broker.ok(&["topic", "get", "orders", "--json"], "").objects().remove(0);
    let partition = &described["partitions"][1];
    assert_eq!(
        (&partition["leader"], &partition["replicas"], &partition["isr"]),
        (&json!(1), &json!([1]), &json!([1]))
    );
    assert_eq!((&partition["log_start_offset"], &partition["end_offset"]), (&json!(0), &json!(2)));
    assert!(partition["leader_epoch"].as_i64().is_some_and(|epoch| epoch >= 0), "{partition}");
    let retention = config(&described, "retention.ms").expect("it was set");
    assert_eq!((&retention["value"], &retention["source"]), (&json!("60000"), &json!("topic")));
    assert_eq!(config(&described, "segment.bytes"), None, "it has its default");
    let configs = broker.ok(&["topic", "describe", "orders", "-c", "--json"], "").objects().remove(0);
    assert_eq!(config(&configs, "segment.bytes").expect("all settings")["source"], json!("default"));
    assert!(
        configs.get("partitions").is_none()
            && broker.ok(&["topic", "describe", "orders", "-p"], "").text().contains("LOG-START")
    );

    let stderr = broker.fails(USAGE, &["topic", "delete", "orders"]);
    assert!(stderr.contains("--yes"), "{stderr}");
    broker.ok(&["topic", "rm", "orders", "--yes"], "");
    let stderr = broker.fails(NOT_FOUND, &["topic", "describe", "orders"]);
    assert!(stderr.contains("orders"), "{stderr}");
    broker.fails(NOT_FOUND, &["topic", "delete", "orders", "--yes"]);
}

#[test]
fn a_topic_gets_settings_and_partitions() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-c", "retention.ms=60000", "-c", "cleanup.policy=delete"], "");
    let value = |name: &str| {
        let described = broker.ok(&["topic", "describe", "t", "-c", "--json"], "").objects().remove(0);
        let config = config(&described, name).expect("it is known");
        (config["value"].as_str().expect("text").to_owned(), config["source"].as_str().expect("text").to_owned())
    };
    let alter = |arguments: &[&str]| broker.ok(&[&["topic", "alter", "t"], arguments].concat(), "");
    let was = |value: &str, source: &str| (value.to_owned(), source.to_owned());
    alter(&["--dry-run", "--set", "retention.ms=5"]);
    assert_eq!(value("retention.ms"), was("60000", "topic"), "a dry run changes nothing");
    alter(&["--set", "segment.bytes=1048576", "--unset", "retention.ms", "--append", "cleanup.policy=compact"]);
    assert_eq!(value("segment.bytes"), was("1048576", "topic"));
    assert_eq!(value("retention.ms").1, "default");
    assert_eq!(value("cleanup.policy"), was("delete,compact", "topic"));
    alter(&["--subtract", "cleanup.policy=delete"]);
    assert_eq!(value("cleanup.policy"), was("compact", "topic"));
    let stderr = broker.fails(ERROR, &["topic", "alter", "t", "--set", "retention.ms=x"]);
    assert!(stderr.contains("INVALID_CONFIG") && stderr.contains("topic t"), "{stderr}");
    broker.fails(USAGE, &["topic", "alter", "t"]);
    broker.fails(USAGE, &["topic", "alter", "t", "--set", "retention.ms"]);

    broker.ok(&["topic", "add-partitions", "t", "-n", "2"], "");
    broker.ok(&["topic", "add-partitions", "t", "--to", "5"], "");
    assert_eq!(broker.ok(&["topics", "--json"], "").objects()[0]["partitions"], json!(5));
    broker.fails(ERROR, &["topic", "add-partitions", "t", "--to", "2"]);
    broker.fails(NOT_FOUND, &["topic", "add-partitions", "nope", "-n", "1"]);

    alter(&["--partitions", "7", "--dry-run"]);
    broker.fails(ERROR, &["topic", "alter", "t", "--partitions", "7", "--set", "retention.ms=x"]);
    broker.fails(ERROR, &["topic", "alter", "t", "--partitions", "2", "--set", "segment.bytes=2097152"]);
    assert_eq!(value("segment.bytes"), was("1048576", "topic"), "a rejected command changes nothing");
    alter(&["--partitions", "6"]);
    assert_eq!(broker.ok(&["topics", "--json"], "").objects()[0]["partitions"], json!(6));
}

#[test]
fn trim_moves_the_log_start_and_needs_confirmation() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-p", "2"], "");
    for partition in ["0", "1"] {
        broker.ok(&["produce", "t", "-p", partition], "0\n1\n2\n3\n4\n");
    }
    let starts = || -> Vec<(i64, i64)> {
        let listed = broker.ok(&["topic", "offsets", "t", "--json"], "").objects();
        let number = |one: &Value, name: &str| one[name].as_i64().expect("a number");
        listed.iter().map(|one| (number(one, "log_start_offset"), number(one, "end_offset"))).collect()
    };
    let stderr = broker.fails(USAGE, &["topic", "trim", "t", "--offset", "3"]);
    assert!(stderr.contains("--yes"), "{stderr}");
    assert_eq!(starts(), [(0, 5), (0, 5)]);
    let done = broker.ok(&["topic", "trim", "t", "-p", "1", "--offset", "3", "--yes", "--json"], "");
    assert_eq!(done.objects(), [json!({ "topic": "t", "partition": 1, "log_start_offset": 3 })]);
    assert_eq!(starts(), [(0, 5), (3, 5)]);
    assert_eq!(broker.consumed(&["t", "-p", "1", "-f", "%v"]), "34");
    broker.ok(&["topic", "trim", "t", "--offset", "-1", "--yes"], "");
    assert_eq!(starts(), [(4, 5), (4, 5)]);
    broker.ok(&["topic", "trim", "t", "--offset", "@-1h", "-p", "0", "--yes"], "");
    assert_eq!(starts(), [(4, 5), (4, 5)], "all records are younger than an hour");
    broker.ok(&["topic", "trim", "t", "--offset", "end", "--yes"], "");
    assert_eq!(starts(), [(5, 5), (5, 5)]);
    broker.fails(USAGE, &["topic", "trim", "t", "--offset", "1:2", "--yes"]);
    broker.fails(NOT_FOUND, &["topic", "trim", "nope", "--offset", "1", "--yes"]);
}

/// A partition without a leader prevented the others from being shown and read, and `group list` failed.
#[test]
fn a_lost_broker_does_not_hide_the_others() {
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    cluster.operate(&["topic", "create", "s", "-p", "3", "-r", "1"]);
    let bootstrap = cluster.bootstrap();
    for partition in ["0", "1", "2"] {
        let done = finish(spawn(&["produce", "s", "-p", partition], &bootstrap), b"v\n");
        assert_eq!(done.code, OK, "{}", done.stderr);
    }
    cluster.operate(&["group", "reset", "g", "-t", "s", "--to", "start", "--yes"]);
    let leaders = cluster.leaders("s");
    cluster.kill(&[leaders[2]]);
    let ends = leaders.iter().map(|leader| json!((*leader != leaders[2]).then_some(1))).collect::<Vec<_>>();
    // Each waits for a leader for a while, so they run at the same time.
    let [list, all_lags, describe, offsets, consume, lag] = [
        &["group", "list", "--json"][..],
        &["group", "lag", "--json"],
        &["topic", "describe", "s", "-p", "--json"],
        &["topic", "offsets", "s", "--json"],
        &["consume", "s", "-e", "--output", "lines"],
        &["group", "lag", "g", "--json"],
    ]
    .map(|arguments| spawn(arguments, &bootstrap));
    let found = |partitions: &[Value]| partitions.iter().map(|one| one["end_offset"].clone()).collect::<Vec<_>>();
    for groups in [list, all_lags] {
        let done = finish(groups, b"");
        assert_eq!(done.code, OK, "{}", done.stderr);
        // Its coordinator may be the lost broker.
        let is_listed = done.objects().iter().any(|group| group["group"] == "g");
        assert!(is_listed || done.stderr.contains("some groups may be missing"), "{}", done.stderr);
    }
    let done = finish(describe, b"");
    assert_eq!(done.code, OK, "{}", done.stderr);
    assert_eq!(found(done.objects()[0]["partitions"].as_array().expect("partitions")), ends);
    let done = finish(offsets, b"");
    assert_eq!((done.code, found(&done.objects())), (OK, ends.clone()), "{}", done.stderr);
    let done = finish(lag, b"");
    assert_eq!((done.code, found(&done.objects())), (OK, ends.clone()), "{}", done.stderr);
    assert!(done.stderr.contains("s-2"), "{}", done.stderr);
    let done = finish(consume, b"");
    assert_eq!(done.code, ERROR, "a partition was not read: {}", done.stderr);
    assert_eq!(done.text().lines().count(), ends.iter().filter(|end| !end.is_null()).count(), "{}", done.stderr);
    assert!(done.stderr.contains("skipping this partition"), "{}", done.stderr);
}

/// If a trim failed in one partition, the results of the others were not shown.
#[test]
fn trim_reports_the_result_of_each_partition() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "-p", "2"], "");
    broker.ok(&["produce", "t", "-p", "0"], "v\n".repeat(10));
    let done = broker.run(&["topic", "trim", "t", "-o", "5", "--yes", "--json"], "");
    assert_eq!(done.code, ERROR, "{}", done.stderr);
    let starts: Vec<Value> = done.objects().iter().map(|one| one["log_start_offset"].clone()).collect();
    assert_eq!(starts, [json!(5), json!(null)]);
    assert!(done.stderr.contains("t-1: OFFSET_OUT_OF_RANGE"), "{}", done.stderr);
}

#[test]
fn settings_take_units_and_changes_come_as_json() {
    let broker = TestNode::start(&[]);
    let create = ["topic", "create", "t", "-c", "retention.ms=7d", "-c", "segment.bytes=1GiB", "--json"];
    let done = broker.ok(&create, "");
    assert_eq!(
        (done.objects(), done.stderr.as_str()),
        (vec![json!({ "topic": "t", "result": "created", "dry_run": false })], "")
    );
    let again = broker.ok(&[&create[..], &["--if-not-exists"]].concat(), "").objects();
    assert_eq!(again[0]["result"], json!("exists"));
    let value = |name: &str| {
        let described = broker.ok(&["topic", "describe", "t", "-c", "--json"], "").objects().remove(0);
        config(&described, name).expect("it is known")["value"].clone()
    };
    assert_eq!((value("retention.ms"), value("segment.bytes")), (json!("604800000"), json!("1073741824")));
    let altered = broker.ok(&["topic", "alter", "t", "--set", "retention.bytes=10g", "--json"], "").objects();
    assert_eq!(altered, [json!({ "topic": "t", "result": "changed", "dry_run": false })]);
    assert_eq!(value("retention.bytes"), json!("10737418240"));
    let stderr = broker.fails(USAGE, &["topic", "alter", "t", "--set", "retention.ms=7 weeks"]);
    assert!(stderr.contains("retention.ms: 7 weeks"), "{stderr}");

    let grown = broker.ok(&["topic", "add-partitions", "t", "-n", "1", "--json"], "").objects();
    assert_eq!(grown, [json!({ "topic": "t", "partitions": 2, "result": "changed", "dry_run": false })]);
    let led = broker.ok(&["partition", "move", "t", "0", "--to", "1", "--wait", "--json"], "").objects();
    assert_eq!(led, [json!({ "topic": "t", "partition": 0, "replicas": [1], "result": "moved" })]);
    let deleted = broker.ok(&["topic", "delete", "t", "--yes", "--json"], "").objects();
    assert_eq!(deleted, [json!({ "topic": "t", "result": "deleted" })]);
}

#[test]
fn sizes_of_topics_and_settings_of_brokers_are_shown() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "a", "b"], "");
    broker.ok(&["produce", "b", "-z", "none"], "x".repeat(100_000));
    let listed = broker.ok(&["topic", "list", "--size", "--json"], "").objects();
    assert_eq!((&listed[0]["topic"], &listed[1]["topic"]), (&json!("b"), &json!("a")), "largest first");
    assert!(listed[0]["size_bytes"].as_i64().is_some_and(|bytes| bytes > 100_000), "{}", listed[0]);
    assert!(broker.ok(&["topics", "--size"], "").text().contains(" KiB"));

    let all = broker.ok(&["cluster", "config", "--all", "--json"], "").objects();
    assert_eq!((all.len(), &all[0]["broker"]), (1, &json!(1)));
    assert!(config(&all[0], "log.retention.ms").is_some(), "{}", all[0]);
    let set = broker.ok(&["cluster", "config", "1"], "");
    assert!(set.text().lines().count() < all[0]["configs"].as_array().expect("configs").len(), "{}", set.text());
    broker.fails(NOT_FOUND, &["cluster", "config", "7"]);
}

/// `topics list` took `list` for a filter, and showed an empty cluster without a word.
#[test]
fn a_filter_that_matches_nothing_says_so() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    assert!(broker.ok(&["topics", "list"], "").stderr.contains("no topic matches 'list'"));
}

#[test]
fn flags_of_kafkas_tools_are_accepted() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t", "--replication-factor", "1"], "");
    broker.ok(&["produce", "t"], "a\n");
    assert_eq!(broker.consumed(&["t", "--from-beginning", "-f", "%v"]), "a");
    let error = broker.fails(USAGE, &["topics", "--bootstrap-server"]);
    assert!(error.contains("a value is required for '--bootstrap"), "{error}");
}
