//! The client commands of `highwater`, run as processes against a broker: their output, effects and exit statuses.

mod apply;
mod apply_teams;
mod archive;
mod backup;
mod bucket_health;
mod cleanup_changes;
mod completion;
mod control_characters;
mod copy;
mod data_files;
mod deleted_topics;
mod doctor;
mod earlier_backups;
mod erasure;
mod generate;
mod groups;
mod health;
mod help;
mod input;
mod keys;
mod loading;
mod login;
mod mirror;
mod mirror_tokens;
mod names;
mod on_behalf;
mod pipes;
mod prefix_limits;
mod privacy;
mod queues;
mod quotas;
mod rebalances;
mod records;
mod restore;
mod restore_advice;
mod restored_state;
mod rotation;
mod schemas;
mod security;
mod sign_on;
mod sql;
mod subscriptions;
mod text_files;
mod top;
mod topics;
mod transactions;
mod user_groups;
mod user_import;
mod warnings;
mod workload_identity;

use std::io::{BufRead, BufReader};
use std::time::{Duration, Instant};

use highwater_tests::command::{ERROR, KillOnDrop, NOT_FOUND, TIMED_OUT, UNHEALTHY, USAGE, finish, spawn};
use highwater_tests::loopback::unused_address;
use highwater_tests::node::TestNode;
use highwater_tests::process::any_port;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

#[test]
fn failures_have_exit_statuses_and_messages() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "t"], "");
    for verb in [
        &["consume", "nope"][..],
        &["produce", "nope"],
        &["topic", "offsets", "nope"],
        &["topic", "alter", "nope", "--set", "retention.ms=1"],
    ] {
        let stderr = broker.fails(NOT_FOUND, verb);
        assert!(stderr.contains("nope"), "{verb:?}: {stderr}");
    }
    for (verb, why) in [
        (&["consume", "t", "--bad"][..], "--bad"),
        (&["consume", "t", "-f", "%z"], "%z"),
        (&["produce", "t", "-f", "%k%v"], "no end"),
        (&["produce", "t", "-z", "rar"], "rar"),
        (&["consume", "t", "-X", "fetch.min.byte=1"], "did you mean fetch.min.bytes?"),
        (&["consume", "t", "-X", "fetch.min.bytes=x"], "fetch.min.bytes"),
        (&["consume", "t", "-p", "9", "-e"], "there is no partition 9"),
        (&["topic", "frobnicate"], "frobnicate"),
        (&["topic", "alter", "t", "--unset", "retention.mss"], "unknown topic setting retention.mss"),
    ] {
        let stderr = broker.fails(USAGE, verb);
        assert!(stderr.contains(why), "{verb:?}: {stderr}");
    }
    let stderr = broker.fails(TIMED_OUT, &["consume", "t", "-n", "1", "--for", "200ms"]);
    assert!(stderr.contains("1 did not"), "{stderr}");
    assert_eq!(broker.ok(&["consume", "t", "--for", "200ms"], "").text(), "");
    assert_eq!(broker.ok(&["consume", "t", "--for", "1"], "").text(), "", "a number alone is in seconds");
    broker.ok(&["cluster", "health", "--wait", "5s"], "");
    broker.ok(&["cluster", "health", "--wait", "5"], "");
    let info = broker.ok(&["cluster", "info", "--json"], "").objects().remove(0);
    assert_eq!(info["brokers"][0]["port"], json!(broker.process.kafka().port()));
}

#[test]
fn an_unreachable_bootstrap_address_is_named() {
    let address = unused_address().to_string();
    for verb in [&["topics"][..], &["consume", "t"], &["produce", "t"], &["cluster", "info"]] {
        let done = finish(spawn(verb, &address), b"");
        assert_eq!(done.code, ERROR, "{verb:?}");
        assert!(done.stderr.contains(&address) && done.stderr.contains("refused"), "{verb:?}: {}", done.stderr);
    }
    let health = finish(spawn(&["cluster", "health"], &address), b"");
    assert_eq!(health.code, UNHEALTHY, "an unreachable cluster is not healthy");
    assert!(health.text().contains(&address), "{}", health.text());
    let done = finish(spawn(&["topics", "-b", " , "], &address), b"");
    assert_eq!(done.code, USAGE, "{}", done.stderr);
}

/// The errors did not explain a port that speaks HTTP, or an address with a protocol before it.
#[test]
fn addresses_of_other_services_are_explained() {
    let broker = TestNode::start(&[]);
    let http = broker.process.http().to_string();
    for verb in [&["topics"][..], &["bench", "produce", "--for", "1s"]] {
        let done = finish(spawn(verb, &http), b"");
        assert!(done.code == ERROR && done.stderr.contains("it speaks HTTP"), "{verb:?}: {}", done.stderr);
    }
    let silent = std::net::TcpListener::bind(any_port()).expect("a port");
    let address = silent.local_addr().expect("an address").to_string();
    let closing = std::thread::spawn(move || drop(silent.accept().expect("a client")));
    let done = finish(spawn(&["topics"], &address), b"");
    closing.join().expect("closes");
    assert!(done.code == ERROR && done.stderr.contains("is this the port for Kafka's clients"), "{}", done.stderr);
    let done = finish(spawn(&["topics"], &format!("http://{http}")), b"");
    assert!(done.code == USAGE && done.stderr.contains("http is not supported"), "{}", done.stderr);
    broker.ok(&["topics", "-b", &format!("PLAINTEXT://{}", broker.process.kafka())], "");
}

#[test]
fn an_unreachable_advertised_address_is_named() {
    let kafka = unused_address().to_string();
    let wrong = unused_address().to_string();
    let dir = tempfile::tempdir().expect("a directory");
    let dir = dir.path().to_str().expect("text");
    let serve = ["serve", "--json", "--dir", dir, "--kafka", &kafka, "--http", "127.0.0.1:0", "--advertise", &wrong];
    let mut broker = KillOnDrop(spawn(&serve, &kafka));
    let mut lines = BufReader::new(broker.0.stdout.take().expect("piped")).lines();
    lines.next().expect("it says that it is ready").expect("text");
    let done = finish(spawn(&["topics"], &kafka), b"");
    assert_eq!(done.code, ERROR, "{}", done.stderr);
    for part in [wrong.as_str(), "broker 1", "advertise"] {
        assert!(done.stderr.contains(part), "{part} is missing in {}", done.stderr);
    }
}

#[test]
fn benchmarks_report_and_clean_up() {
    let broker = TestNode::start(&[]);
    let e2e = ["bench", "e2e", "--rate", "200/s", "--for", "1s", "--warmup", "500ms", "--json"];
    let report = broker.ok(&e2e, "").objects().remove(0);
    assert_eq!((&report["bench"], &report["records"]), (&json!("e2e"), &json!(200)), "{report}");
    let latency = |name: &str| report[name].as_f64().expect("a number");
    assert!(latency("latency_ms_p50") > 0.0 && latency("latency_ms_p99") <= latency("latency_ms_max"), "{report}");
    let topics = || broker.ok(&["topics", "--json"], "").text().to_owned();
    assert_eq!(topics(), "", "its topic is deleted");
    broker.ok(&["bench", "produce", "--for", "100ms", "--delete"], "");
    assert_eq!(topics(), "");
    let produce = ["bench", "produce", "--for", "500ms", "--json"];
    assert!(broker.ok(&produce, "").objects()[0]["records"].as_u64().is_some_and(|count| count > 0));
    broker.ok(&["produce", "three", "--create"], "a\nb\nc\n");
    let report = |flag| broker.ok(&["bench", "consume", "-t", "three", "--json", flag], "").objects().remove(0);
    let (once, repeated) = (report("--once"), report("--for=300ms"));
    let number = |report: &serde_json::Value, name: &str| report[name].as_u64().expect("a number");
    assert_eq!(number(&once, "records"), 3);
    assert_eq!(number(&repeated, "records") * number(&once, "bytes"), 3 * number(&repeated, "bytes"), "{repeated}");
    let read = |connections| {
        let consume = ["bench", "consume", "--once", "--json", "--connections", connections];
        broker.ok(&consume, "").objects()[0]["bytes"].as_u64()
    };
    assert!(read("1") > Some(0));
    assert_eq!(read("1"), read("3"), "--once reads nothing twice");
}

#[test]
fn an_unoptimized_build_says_so() {
    let broker = TestNode::start(&[]);
    let version = broker.ok(&["--version"], "");
    let is_unoptimized = version.text().ends_with(", unoptimized)\n");
    // Tests may also run against a release.
    let is_debug_build = highwater_tests::programs::binary().parent().is_some_and(|folder| folder.ends_with("debug"));
    assert!(is_unoptimized || !is_debug_build, "{}", version.text());

    let events = broker.ok(&["cluster", "events"], "");
    assert_eq!(events.text().contains("this build is unoptimized"), is_unoptimized, "{}", events.text());

    for verb in [&["produce"][..], &["consume"], &["e2e", "--warmup", "100ms"]] {
        let messages = broker.ok(&[&["bench"], verb, &["--for", "100ms"]].concat(), "").stderr;
        for warning in ["this command is an unoptimized build", "the cluster runs an unoptimized build"] {
            assert_eq!(messages.contains(warning), is_unoptimized, "{verb:?}: {messages}");
        }
    }
}

/// Ctrl-C left the topic of a benchmark behind, with all that it had written.
#[test]
fn an_interrupted_benchmark_deletes_its_topic() {
    let broker = TestNode::start(&[]);
    for (verb, signal, status) in [(&["e2e"][..], Signal::INT, 130), (&["produce", "--delete"], Signal::TERM, 143)] {
        let bench = broker.spawn(&[&["bench"], verb, &["--topic", "t", "--rate", "200/s", "--for", "5m"]].concat());
        let deadline = Instant::now() + Duration::from_secs(30);
        while broker.run(&["consume", "t", "--exit"], "").stdout.is_empty() {
            assert!(Instant::now() < deadline, "bench {verb:?} writes nothing");
        }
        kill_process(Pid::from_child(&bench), signal).expect("it runs");
        let done = finish(bench, b"");
        assert_eq!(done.code, status, "{}", done.stderr);
        assert_eq!(broker.ok(&["topics", "--json"], "").text(), "");
    }
}

#[test]
fn version_needs_no_broker() {
    let done = finish(spawn(&["version", "--json"], "127.0.0.1:1"), b"");
    assert_eq!(done.objects()[0]["version"], json!(env!("CARGO_PKG_VERSION")));
    let done = finish(spawn(&["--version"], "127.0.0.1:1"), b"");
    assert!(done.text().starts_with(concat!("highwater ", env!("CARGO_PKG_VERSION"), " (commit ")), "{}", done.text());
}
