//! `highwater doctor`.

use std::net::TcpListener;
use std::process::Command;
use std::time::{Duration, SystemTime};

use highwater_tests::certificates::{Certificates, TestCa};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::command::{DEADLINE, OK, UNHEALTHY, USAGE, finish, spawn, spawn_with};
use highwater_tests::loopback::unused_address;
use highwater_tests::node::TestNode;
use highwater_tests::wrong_clock::Clock;

/// Runs the doctor, and checks that a step of this name and outcome says this. Only a problem changes the exit status.
fn check(bootstrap: &str, options: &[&str], expected: &[(&str, &str, &str)]) {
    let variables = [("HIGHWATER_BOOTSTRAP", bootstrap), ("HIGHWATER_PASSWORD", "secret")];
    let done = finish(spawn_with(&[&["doctor", "--json"], options].concat(), &variables), b"");
    let report = done.objects().pop().unwrap_or_else(|| panic!("{options:?}: {}", done.stderr));
    let steps = report["steps"].as_array().expect("steps");
    for (outcome, step, text) in expected {
        let fits = |one: &serde_json::Value| {
            one["outcome"] == *outcome && one["step"] == *step && one.to_string().contains(text)
        };
        assert!(steps.iter().any(fits), "{options:?}: no {outcome} in {step} with {text:?}: {report:#}");
    }
    let is_healthy = expected.iter().all(|(outcome, ..)| *outcome != "problem");
    assert!(report["is_healthy"] == is_healthy && done.code == if is_healthy { OK } else { UNHEALTHY }, "{report:#}");
}

#[test]
fn a_wrong_port_is_recognised() {
    let broker = TestNode::start(&[]);
    let silent = TcpListener::bind(unused_address()).expect("a port");
    let other = silent.local_addr().expect("an address").to_string();
    check(&other, &["--timeout", "200ms"], &[("ok", "port", &other), ("problem", "protocol", "paused or overloaded")]);
    drop(silent);
    check(&other, &[], &[("problem", "port", "nothing listens at")]);
    let both = format!("{other},localhost:{}", broker.process.kafka().port());
    check(
        &both,
        &[],
        &[("warning", "port", "nothing listens at"), ("ok", "name", "localhost is"), ("ok", "versions", "Fetch 4-")],
    );
    // A name with an empty part is rejected without a question to a name server.
    check("no..name", &[], &[("problem", "name", "cannot resolve no..name")]);
    check(&broker.process.http().to_string(), &[], &[("problem", "protocol", "speaks HTTP, ")]);
    check(&broker.bootstrap(), &["--user", "u"], &[("problem", "login", "this port has no logins")]);
    let tls = Certificates::new(&["127.0.0.1".to_owned()]);
    check(&broker.bootstrap(), &["--tls", &tls.text("")], &[("problem", "protocol", "if the port has no TLS")]);
    broker.fails(USAGE, &["doctor", "-b", "http://localhost"]);
}

#[test]
fn wrong_advertised_addresses_are_named() {
    let other = TestNode::start(&[]);
    // A node reports the address that it advertises, so the test chooses the real one.
    let kafka = unused_address();
    let _misleading = TestNode::builder().address(kafka).start(&[("node.advertise", &other.bootstrap())]);
    check(&kafka.to_string(), &[], &[("problem", "broker", "where another cluster answers")]);
    let both = format!("{},{}", other.bootstrap(), kafka);
    check(&both, &[], &[("problem", "cluster", "belong to different clusters")]);
    drop(other);
    let text = finish(spawn(&["doctor"], &kafka.to_string()), b"").text().to_owned();
    assert!(text.contains("PROBLEM  broker       node 1 advertises ") && text.contains("--advertise"), "{text}");
}

#[test]
fn each_step_to_a_secured_topic_is_explained() {
    let certificates = Certificates::new(&["127.0.0.1".to_owned()]);
    let (ca, node) = (certificates.text(""), certificates.text("127.0.0.1"));
    let broker = TestNode::start(&[("tls.dir", &node)]);
    let (address, operate) =
        (broker.bootstrap(), |verb: &[&str]| broker.ok(&[verb, &["--tls", &node]].concat(), "secret"));
    check(&address, &[], &[("problem", "protocol", "it speaks TLS: add --tls")]);
    let stranger = Certificates::new(&["127.0.0.1".to_owned()]);
    check(
        &address,
        &["--tls", &stranger.text("")],
        &[("problem", "protocol", "not from a CA that this client trusts")],
    );
    check(&address, &["--tls", &ca, "--tls-server-name", "db"], &[("problem", "protocol", "not for db: connect by")]);
    check(&address, &["--tls", &ca], &[("ok", "certificate", "valid until"), ("problem", "login", "wants a login")]);
    let user = ["--tls", &ca, "--user", "app", "--topic", "t", "--group", "g"];
    check(&address, &user, &[("problem", "login", "wrong user or password")]);
    operate(&["user", "create", "app", "--new-password-file", "-"]);
    operate(&["topic", "create", "t"]);
    operate(&["acl", "allow", "app", "produce", "topic:t"]);
    let missing = [
        ("problem", "rights", "acl allow app consume topic:t"),
        ("problem", "rights", "acl allow app consume group:g"),
    ];
    check(&address, &user, &missing);
    operate(&["acl", "allow", "app", "consume", "topic:t", "group:g"]);
    check(
        &address,
        &user,
        &[("ok", "rights", "may read t, and write to it"), ("skipped", "clock", "may not describe")],
    );
}

#[test]
fn the_dates_of_a_certificate_are_checked() {
    let (broker, dir) = node_whose_certificate_expires_in_three_days();
    let tls = dir.path().to_str().expect("text");
    check(&broker.bootstrap(), &["--tls", tls], &[("warning", "certificate", "Renew it soon")]);
}

#[test]
#[ignore = "needs libfaketime"]
fn an_expired_certificate_is_named() {
    let (broker, dir) = node_whose_certificate_expires_in_three_days();
    let tls = dir.path().to_str().expect("text");
    let output = with_clock("+5d", &["-b", &broker.bootstrap(), "--tls", tls]);
    assert!(output.contains("its certificate expired 2 days ago"), "{output}");
}

/// Also returns the directory of the certificates.
fn node_whose_certificate_expires_in_three_days() -> (TestNode, tempfile::TempDir) {
    let (ca, dir, day) = (TestCa::create(), tempfile::tempdir().expect("a directory"), Duration::from_secs(24 * 3600));
    ca.write(dir.path(), "node", Some("127.0.0.1"), 1, SystemTime::now() + 3 * day);
    let tls = dir.path().to_str().expect("text");
    (TestNode::start(&[("tls.dir", tls)]), dir)
}

/// Returns the output of a doctor whose clock is wrong.
fn with_clock(offset: &str, options: &[&str]) -> String {
    let clock = Clock::create();
    clock.jump(offset);
    // Through the shell: a script that was just written may still be open in a process that another test forks.
    let done = Command::new("sh").arg(clock.program()).arg("doctor").args(options).output().expect("runs");
    String::from_utf8(done.stdout).expect("text")
}

#[test]
#[ignore = "needs libfaketime"]
fn a_wrong_clock_is_named() {
    let broker = TestNode::start(&[]);
    check(&broker.bootstrap(), &[], &[("ok", "clock", "agree")]);
    let ahead = with_clock("+2h", &["-b", &broker.bootstrap()]);
    assert!(ahead.contains("PROBLEM  clock") && ahead.contains("s ahead of that of node 1"), "{ahead}");
    let behind = with_clock("-5m", &["-b", &broker.bootstrap()]);
    assert!(behind.contains("warning  clock") && behind.contains("s behind that of node 1"), "{behind}");
}

#[test]
fn topics_and_groups_are_explained_and_not_created() {
    let broker = TestNode::start(&[("offsets.topic.num.partitions", "1")]);
    let (address, both) = (broker.bootstrap(), ["-t", "orders", "-g", "g"]);
    broker.ok(&["topic", "create", "orders"], "");
    check(&address, &["-t", "oders", "-g", "g"], &[("problem", "topic", "Did you mean orders?")]);
    check(&address, &both, &[("warning", "records", "no record was written"), ("ok", "group", "the first consumer")]);
    assert_eq!(broker.ok(&["topics", "--internal", "--json"], "").objects().len(), 1);
    broker.ok(&["produce", "orders"], "a\nb\nc\n");
    let reset = |to: &str| broker.ok(&["group", "reset", "g", "-t", "orders", "--to", to, "-y"], "");
    reset("1");
    check(
        &address,
        &both,
        &[("warning", "members", "No consumer is running"), ("ok", "offsets", "g is 2 offsets behind")],
    );
    check(&address, &["-g", "other"], &[("warning", "members", "no members and no offsets yet")]);
    assert_eq!(broker.ok(&["group", "list", "--json"], "").objects().len(), 1);
    broker.ok(&["topic", "trim", "orders", "--offset", "2", "--yes"], "");
    check(&address, &both, &[("warning", "offsets", "records were deleted before g read them")]);
    reset("end");
    check(&address, &both, &[("ok", "offsets", "has read all of orders")]);
}

#[test]
fn the_port_between_nodes_and_a_lost_leader_are_named() {
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    check(&cluster.peer(0).to_string(), &[], &[("problem", "protocol", "as the port between nodes does")]);
    cluster.operate(&["topic", "create", "t", "-p", "3", "-r", "1", "--if-not-exists"]);
    cluster.wait_until_healthy(DEADLINE);
    let first = cluster.process(0).kafka().to_string();
    cluster.kill(&[2]);
    let text = finish(spawn(&["doctor", "-t", "t", "--timeout", "2s"], &first), b"").text().to_owned();
    assert!(text.contains("PROBLEM  broker       node 3 advertises") && text.contains("leads partitions "), "{text}");
}
