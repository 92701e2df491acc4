//! Share groups on the command line: `consume --share`, `group`, `dead-letter` and `produce --delay`.

use std::io::Read as _;
use std::time::{Duration, Instant};

use highwater_client::Client;
use highwater_protocol::message::ShareGroupHeartbeatRequest;
use highwater_tests::caller::Caller;
use highwater_tests::command::{DEADLINE, ERROR, NOT_FOUND, OK, USAGE, finish};
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};
use serde_json::{Value, json};

/// Starts a broker whose topic `jobs` has these lines.
fn broker_with(lines: &str) -> TestNode {
    let broker = TestNode::start(&[("offsets.topic.num.partitions", "1")]);
    broker.ok(&["produce", "jobs", "--create"], lines);
    broker
}

/// Takes records of `jobs` in a share group, and returns their values.
fn work(broker: &TestNode, group: &str, options: &[&str]) -> String {
    broker.ok(&[&["consume", "jobs", "--share", group, "-f", "%v"], options].concat(), "").text().to_owned()
}

/// Rejects this many records in the group `workers`, and waits until `waiting` letters wait.
pub(crate) fn reject(broker: &TestNode, mut count: usize, waiting: usize) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let client = Client::builder(broker.process.kafka().to_string()).connect().await.expect("connects");
        let mut consumer = client.share_consumer("workers").topic("jobs").build().await.expect("joins");
        wait::until_async("the records arrive", DEADLINE, async || {
            for record in consumer.poll(count, Duration::from_millis(100)).await.expect("polls") {
                consumer.reject(&record);
                count -= 1;
            }
            count == 0
        })
        .await;
        consumer.close().await.expect("closes");
    });
    wait::until("the letters are written", DEADLINE, || letters(broker, &[]).len() == waiting);
}

fn letters(broker: &TestNode, options: &[&str]) -> Vec<Value> {
    broker.ok(&[&["dead-letter", "list", "workers", "--json"], options].concat(), "").objects()
}

fn with_dead_letters(lines: &str) -> TestNode {
    let broker = broker_with(lines);
    broker.ok(
        &["group", "alter", "workers", "--dead-letter", "dlq.jobs", "--set", "share.auto.offset.reset=earliest"],
        "",
    );
    broker
}

#[test]
fn workers_take_what_they_print_and_their_group_is_shown_reset_and_deleted() {
    let broker = broker_with("a\nb\nc\nd\n");
    assert_eq!(work(&broker, "workers", &["-n", "1"]), "a");
    assert_eq!(work(&broker, "workers", &["-n", "2"]), "bc");
    let lag = json!({ "group": "workers", "topic": "jobs", "partition": 0, "offset": 3, "end_offset": 4, "lag": 1, "delayed": 0 });
    assert_eq!(broker.ok(&["group", "lag", "workers", "--json"], "").objects(), [lag]);
    assert_eq!(broker.ok(&["group", "lag", "--json"], "").objects()[0]["lag"], json!(1));
    assert_eq!(broker.ok(&["group", "list", "--type", "share", "--json"], "").objects()[0]["group"], json!("workers"));
    assert_eq!(broker.ok(&["group", "describe", "workers", "--json"], "").objects()[0]["type"], json!("share"));
    let findings = broker.ok(&["doctor", "-t", "jobs", "-g", "workers"], "");
    assert!(findings.text().contains("workers has 1 record to finish in jobs"), "{}", findings.text());

    broker.ok(&["group", "reset", "workers", "--all-topics", "--to", "+1", "--yes"], "");
    assert_eq!(work(&broker, "workers", &["-e"]), "bcd");
    broker.ok(&["group", "delete", "workers", "--yes"], "");
    assert_eq!(work(&broker, "workers", &["-e", "-o", "-1"]), "d");
}

/// The group stood beyond the end of the new log. Its lag was 0, so nobody started a worker, and `--exit` printed nothing.
#[test]
fn the_records_after_a_recovery_are_lag_at_once() {
    let mut broker = broker_with("a\nb\nc\n");
    assert_eq!(work(&broker, "workers", &["-e"]), "abc");
    fail_over_http(&broker, "failing", 3, "reject");
    let mut wire = Wire::connect(broker.process.kafka()).expect("connects");
    let topic_id = calls::metadata(&mut wire, Some(&["jobs"])).expect("answers")[0].topic_id;
    broker.stop();
    std::fs::remove_dir_all(broker.dir.path().join(format!("logs/{topic_id}-0"))).expect("removes the log");

    broker.restart_with(&[]);
    let recover = ["partition", "recover", "jobs", "0", "--empty", "--yes"];
    wait::until("it is recovered", DEADLINE, || broker.run(&recover, "").stderr.contains("started jobs-0 empty"));
    broker.ok(&["produce", "jobs"], "d\ne\n");
    assert_eq!(broker.ok(&["group", "lag", "workers", "--json"], "").objects()[0]["lag"], json!(2));
    assert_eq!(work(&broker, "workers", &["-e"]), "de");

    // The new records have the offsets of the failed ones.
    assert_eq!(broker.ok(&["dead-letter", "list", "failing", "--json"], "").text(), "");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /dev/full")]
fn a_record_that_is_not_written_out_is_not_accepted() {
    let broker = broker_with("a\nb\n");
    let mut command = std::process::Command::new(highwater_tests::programs::binary());
    command.args(["consume", "jobs", "--share", "workers", "-e", "-b", &broker.process.kafka().to_string()]);
    let full = std::fs::File::options().write(true).open("/dev/full").expect("opens");
    assert_eq!(command.stdout(full).output().expect("runs").status.code(), Some(ERROR));
    assert_eq!(work(&broker, "workers", &["-e"]), "ab");
}

/// The reader of a pipe was slower than the locks. All records were printed several times, and became dead letters.
#[test]
fn locks_are_renewed_while_the_output_is_blocked() {
    let settings = [("offsets.topic.num.partitions", "1"), ("group.share.min.record.lock.duration.ms", "1000")];
    let broker = TestNode::start(&settings);
    let larger_than_a_pipe = "x".repeat(200_000);
    broker.ok(&["produce", "jobs", "--create"], &larger_than_a_pipe);
    broker.ok(&["group", "alter", "workers", "--set", "share.record.lock.duration.ms=2000"], "");
    let mut worker = broker.spawn(&["consume", "jobs", "--share", "workers", "-n", "1", "-f", "%v"]);
    worker.stdout.as_mut().expect("a pipe").read_exact(&mut [0]).expect("it has the record");

    let other = Caller::new(broker.process.http());
    let received = other.post("/v1/queues/workers/receive", r#"{"topics":["jobs"],"wait_ms":3000}"#).json(200);
    assert_eq!(received["records"].as_array().map(Vec::len), Some(0));
    let done = finish(worker, b"");
    assert_eq!((done.code, done.text().len(), done.stderr.as_str()), (OK, larger_than_a_pipe.len() - 1, ""));
}

#[test]
fn mistakes_with_share_groups_change_nothing() {
    let broker = broker_with("a\n");
    broker.ok(&["group", "reset", "readers", "-t", "jobs", "--to", "start", "--yes"], "");
    for (code, arguments, why) in [
        (USAGE, &["consume", "jobs", "--share", "g", "--group", "g"][..], "cannot be used with"),
        (USAGE, &["consume", "jobs", "--share", "g", "-p", "0"], "cannot be used with"),
        (USAGE, &["consume", "jobs", "--share", "g", "-o", "1:2"], "cannot have an end"),
        (USAGE, &["consume", "jobs", "--share", "g", "--uncommitted"], "share.isolation.level=read_uncommitted"),
        (USAGE, &["consume", "jobs", "--share", "readers"], "is a consumer group"),
        (NOT_FOUND, &["consume", "job", "--share", "g"], "did you mean jobs?"),
        (USAGE, &["group", "reset", "readers", "--share", "-t", "jobs", "--to", "end"], "is a consumer group"),
        (USAGE, &["group", "alter", "g", "--unset", "share.delivery.count"], "unknown group setting"),
        (ERROR, &["group", "alter", "g", "--dead-letter", "failed"], "dlq."),
        (ERROR, &["group", "alter", "g", "--dead-letter", "dlq.g", "--set", "share.delivery.count.limit=0"], "limit"),
        (NOT_FOUND, &["dead-letter", "list", "g"], "GROUP_ID_NOT_FOUND"),
        (ERROR, &["produce", "jobs", "--delay", "1m"], "--set delivery.delay.enable=true"),
    ] {
        let stderr = broker.fails(code, arguments);
        assert!(stderr.contains(why), "{arguments:?}: {stderr}");
    }
    assert_eq!(broker.ok(&["group", "list", "--json"], "").objects().len(), 1);
    assert_eq!(broker.ok(&["topics", "--json"], "").objects().len(), 1);
    assert_eq!(broker.ok(&["group", "config", "g", "--json"], "").objects()[0]["configs"], json!([]));
}

#[test]
fn letters_are_sent_again_once_and_only_to_their_group() {
    let broker = with_dead_letters("a\nb\nc\n");
    assert_eq!(work(&broker, "others", &["-e"]), "abc");
    reject(&broker, 2, 2);
    let second = letters(&broker, &[]).remove(1);
    assert_eq!(
        [&second["letter"], &second["offset"], &second["copy"]["value"]],
        [&json!("0:1"), &json!(1), &json!("b")]
    );
    assert!(second["reason"].as_str().is_some_and(|reason| reason.contains("reject")), "{second}");
    assert_eq!(work(&broker, "workers", &["-e"]), "c");

    let resend = ["dead-letter", "resend", "workers", "--json"];
    assert_eq!(broker.ok(&resend, "").objects().len(), 2);
    reject(&broker, 1, 1);
    assert_eq!(work(&broker, "workers", &["-e"]), "b");
    assert_eq!(broker.ok(&resend, "").objects()[0]["letter"], json!("0:2"), "only the letter of the second failure");
    assert_eq!(work(&broker, "workers", &["-e"]), "a");
    assert_eq!(broker.ok(&resend, "").text(), "");
    assert_eq!((letters(&broker, &[]).len(), letters(&broker, &["--all"]).len()), (0, 3));

    broker.ok(&["dead-letter", "resend", "workers", "0:1"], "");
    assert_eq!(work(&broker, "workers", &["-e"]), "b");
    assert_eq!(work(&broker, "others", &["-e"]), "");
    broker.fails(NOT_FOUND, &["dead-letter", "resend", "workers", "0:9"]);
}

/// Takes records of `jobs` over HTTP, and gives each of them an outcome with a reason.
pub(crate) fn fail_over_http(broker: &TestNode, group: &str, count: usize, outcome: &str) {
    let http = Caller::new(broker.process.http());
    let wanted = json!({ "topics": ["jobs"], "max": count, "wait_ms": 20_000 });
    let received = http.post(&format!("/v1/queues/{group}/receive"), &wanted.to_string()).json(200);
    let records = received["records"].as_array().expect("records");
    assert_eq!(records.len(), count);
    let items: Vec<Value> =
        records.iter().map(|record| json!({ "receipt": record["receipt"], "reason": "down" })).collect();
    http.post(&format!("/v1/queues/{group}/settle"), &json!({ outcome: items }).to_string()).json(200);
}

fn names(broker: &TestNode) -> Vec<String> {
    letters(broker, &[]).iter().map(|letter| letter["letter"].as_str().expect("a name").to_owned()).collect()
}

fn health(broker: &TestNode) -> String {
    broker.ok(&["cluster", "health"], "").stderr
}

/// A queue without a dead-letter topic dropped the jobs that had no attempts left, while health said `healthy`.
#[test]
fn failed_records_are_listed_reported_and_resent_without_any_set_up() {
    let mut broker = broker_with("a\nb\nc\nd\ne\n");
    let settings = ["--set", "share.retry.backoff.ms=0", "--set", "share.delivery.count.limit=2"];
    broker.ok(&[&["group", "alter", "workers"][..], &settings].concat(), "");
    (0..2).for_each(|_| fail_over_http(&broker, "workers", 1, "retry"));
    reject(&broker, 3, 4);
    assert_eq!(work(&broker, "workers", &["-e"]), "e");

    broker.restart_with(&[]);
    let first = letters(&broker, &[]).remove(0);
    assert_eq!(
        [&first["letter"], &first["attempts"], &first["reason"], &first["copy"]["value"]],
        [&json!("jobs:0:0"), &json!(2), &json!("no attempts left: released: down"), &json!("a")]
    );
    assert!(health(&broker).contains("group workers has 4 dead letters"), "{}", health(&broker));

    broker.ok(&["dead-letter", "resend", "workers", "jobs:0:2"], "");
    assert_eq!(work(&broker, "workers", &["-e"]), "c");
    broker.fails(NOT_FOUND, &["dead-letter", "resend", "workers", "0:2"]);
    assert!(broker.fails(USAGE, &["dead-letter", "discard", "workers"]).contains("--yes"));
    broker.ok(&["dead-letter", "discard", "workers", "0:1", "--yes"], "");
    broker.ok(&["group", "reset", "workers", "--all-topics", "--to", "end", "--yes"], "");
    assert_eq!(names(&broker), ["jobs:0:0", "jobs:0:3"]);

    broker.ok(&["topic", "trim", "jobs", "--offset", "1", "--yes"], "");
    assert_eq!(names(&broker), ["jobs:0:3"]);
    broker.ok(&["dead-letter", "resend", "workers"], "");
    assert_eq!(work(&broker, "workers", &["-e"]), "d");
    assert_eq!((names(&broker).len(), health(&broker).contains("dead letter")), (0, false));
}

/// `list` and `resend` failed, and `discard` failed after it had discarded the letters.
#[test]
fn kept_letters_outlast_a_deleted_dead_letter_topic() {
    let broker = broker_with("a\nb\n");
    reject(&broker, 2, 2);
    broker.ok(&["group", "alter", "workers", "--dead-letter", "dlq.jobs"], "");
    broker.ok(&["topic", "delete", "dlq.jobs", "--yes"], "");
    assert_eq!(names(&broker), ["jobs:0:0", "jobs:0:1"]);
    broker.fails(NOT_FOUND, &["dead-letter", "list", "workers", "--topic", "dlq.jobs"]);

    broker.ok(&["dead-letter", "resend", "workers", "jobs:0:0"], "");
    assert_eq!(work(&broker, "workers", &["-e"]), "a");
    let discarded = broker.ok(&["dead-letter", "discard", "workers", "--yes", "--json"], "").objects();
    assert_eq!((&discarded[0]["discarded"], names(&broker).len()), (&json!(1), 0));
}

/// Only a metric counted them.
#[test]
fn health_reports_jobs_that_were_deleted_before_they_were_finished() {
    let broker = broker_with("a\nb\nc\nd\n");
    assert_eq!(work(&broker, "workers", &["-n", "1"]), "a");
    broker.ok(&["topic", "trim", "jobs", "--offset", "3", "--yes"], "");
    let done = broker.run(&["consume", "jobs", "--share", "workers", "-f", "%v", "-e"], "");
    assert_eq!((done.code, done.text()), (ERROR, "d"), "{}", done.stderr);
    let warning = "up to 2 records of topic jobs that group workers had not finished";
    assert!(health(&broker).contains(warning), "{}", health(&broker));
}

/// The records of a crashed worker backed off and were no lag, so `--exit` ended without them.
#[test]
fn a_worker_that_exits_at_the_end_waits_for_retries() {
    let broker = broker_with("a\n");
    fail_over_http(&broker, "workers", 1, "retry");
    assert_eq!(work(&broker, "workers", &["-e"]), "a");
}

/// A listing showed Kafka's defaults for every group, whatever was in force.
#[test]
fn the_settings_of_a_group_show_the_defaults_of_its_creator() {
    let broker = broker_with("a\n");
    let values = |group: &str| {
        let listing = broker.ok(&["group", "config", group, "--all", "--json"], "").objects().remove(0);
        let names = [
            "share.auto.offset.reset",
            "share.isolation.level",
            "share.delivery.count.limit",
            "share.retry.backoff.ms",
        ];
        names.map(|name| {
            let configs = listing["configs"].as_array().expect("a list");
            let config = configs.iter().find(|config| config["name"] == name).expect("it is listed");
            config["value"].as_str().expect("a text").to_owned()
        })
    };
    work(&broker, "workers", &["-e"]);
    assert_eq!(values("workers"), ["earliest", "read_committed", "10", "2000"]);
    broker.ok(&["group", "alter", "workers", "--set", "share.retry.backoff.ms=0"], "");
    assert_eq!(values("workers"), ["earliest", "read_committed", "10", "0"]);

    let join = ShareGroupHeartbeatRequest {
        group_id: "java".to_owned(),
        member_id: "a".to_owned(),
        subscribed_topic_names: Some(vec!["jobs".to_owned()]),
        ..Default::default()
    };
    assert_eq!(broker.connect().call(&join, 1).expect("answers").error_code, 0);
    assert_eq!(values("java"), ["latest", "read_uncommitted", "5", "0"]);
}

#[test]
fn a_copy_is_produced_only_on_request_and_only_to_a_topic_of_the_group() {
    let broker = with_dead_letters("a\n");
    reject(&broker, 1, 1);
    broker.ok(&["topic", "trim", "jobs", "--offset", "end", "--yes"], "");
    let stderr = broker.fails(ERROR, &["dead-letter", "resend", "workers"]);
    assert!(stderr.contains("no longer has") && stderr.contains("resend workers 0:0 --copy"), "{stderr}");
    assert_eq!(broker.consumed(&["jobs"]), "");
    broker.ok(&["dead-letter", "resend", "workers", "0:0", "--copy"], "");
    assert_eq!(work(&broker, "workers", &["-e"]), "a");

    broker.ok(&["topic", "create", "payments"], "");
    for (group, topic) in [("workers", "payments"), ("others", "jobs")] {
        let headers = [("group", group), ("topic", topic), ("partition", "0"), ("offset", "1")];
        let headers = headers.map(|(name, value)| (format!("__dlq.errors.{name}"), value));
        broker.ok(&["produce", "dlq.jobs", "--input", "json"], json!({ "value": "x", "headers": headers }).to_string());
    }
    let stderr = broker.fails(ERROR, &["dead-letter", "resend", "workers", "--copy"]);
    assert!(stderr.contains("0:1: workers does not read") && stderr.contains("skipped 1 record"), "{stderr}");
    assert_eq!((broker.consumed(&["payments"]), work(&broker, "workers", &["-e"])), (String::new(), String::new()));
}

#[test]
fn a_delayed_record_does_not_come_early() {
    let broker = TestNode::start(&[("offsets.topic.num.partitions", "1")]);
    broker.ok(&["produce", "jobs", "--create", "--delay", "1h"], "never\n");
    let start = Instant::now();
    broker.ok(&["produce", "jobs", "--delay", "1s"], "late\n");
    broker.ok(&["produce", "jobs", "--deliver-at", "2020-01-01"], "due\n");
    let values = work(&broker, "workers", &["-n", "2"]);
    assert!(["duelate", "latedue"].contains(&values.as_str()) && start.elapsed() >= Duration::from_secs(1), "{values}");

    // The group looked finished, and safe to delete.
    let lag = broker.ok(&["group", "lag", "workers", "--json"], "").objects().remove(0);
    assert_eq!((&lag["lag"], &lag["delayed"]), (&json!(0), &json!(1)));
    assert!(broker.ok(&["group", "lag", "workers"], "").text().contains("LAG  DELAYED"));
}

/// A topic has large records, which endpoints like to refuse, and keeps them for a month. Their letters must not have less.
#[test]
fn a_new_topic_for_letters_fits_the_records_of_its_source() {
    let broker = TestNode::start(&[("offsets.topic.num.partitions", "1"), ("push.allow", "127.0.0.1:*")]);
    let endpoint = highwater_tests::endpoint::Endpoint::start(|_| highwater_tests::endpoint::Reply::Status(200));
    broker.ok(&["topic", "create", "jobs"], "");
    broker
        .ok(&["topic", "alter", "jobs", "--set", "max.message.bytes=5000000", "--set", "retention.ms=2592000000"], "");
    broker.ok(&["subscription", "create", "s", "--topic", "jobs", "--url", &endpoint.url()], "");
    broker.ok(&["subscription", "alter", "s", "--dead-letter", "failed"], "");
    let settings = broker.ok(&["topic", "describe", "failed", "--json"], "").text().to_owned();
    assert!(settings.contains("5065536") && settings.contains("2592000000"), "{settings}");
}

#[test]
fn a_wrong_kind_of_group_and_an_early_option_get_advice() {
    let broker = broker_with("a\n");
    work(&broker, "g", &["-n", "1"]);
    assert!(broker.fails(ERROR, &["consume", "jobs", "--group", "g", "-e"]).contains("--share"));
    assert!(broker.fails(USAGE, &["-b", "localhost", "topic", "list"]).contains("after the command"));
}

#[test]
fn an_ordered_group_prints_a_record_only_after_the_earlier_ones_of_its_key_are_accepted() {
    let broker = TestNode::start(&[("offsets.topic.num.partitions", "1")]);
    let records = [("a", "1"), ("a", "2"), ("b", "3"), ("a", "4"), ("b", "5")];
    let lines = records.map(|(key, value)| format!("{}\n", json!({ "key": key, "value": value })));
    broker.ok(&["produce", "jobs", "--create", "--input", "json"], lines.concat());
    broker.ok(&["group", "alter", "workers", "--set", "share.order=key"], "");

    assert_eq!(work(&broker, "workers", &["-e"]), "13254");
}
