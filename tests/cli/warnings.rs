//! What nodes report about themselves to `cluster health`.

use std::time::Instant;

use highwater_tests::certificates::Certificates;
use highwater_tests::command::DEADLINE;
use highwater_tests::node::TestNode;
use highwater_tests::process::pause;
use highwater_tests::{http, wait};

fn run(node: &TestNode, arguments: &[&str]) -> String {
    node.ok(arguments, "").stderr
}

/// A start without the settings for security opened the cluster to every client, and it was healthy.
#[test]
fn a_node_that_enforces_neither_users_nor_acls_says_so() {
    let mut node = TestNode::start(&[
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", "User:ANONYMOUS"),
    ]);
    assert_eq!(run(&node, &["cluster", "health"]), "");
    run(&node, &["user", "create", "orders"]);
    run(&node, &["acl", "allow", "orders", "read", "topic:orders"]);
    let said = run(&node, &["cluster", "health"]);
    assert!(said.contains("node 1 does not enforce the ACLs at its listener PLAINTEXT"), "{said}");
    node.stop();

    node.restart_with(&[]);
    let said = run(&node, &["cluster", "health"]);
    for warning in ["does not enforce the ACLs of the cluster", "asks no client for a password"] {
        assert!(said.contains(&format!("node 1 {warning}")), "{said}");
        assert!(node.process.wait_for_log(warning, DEADLINE).is_some_and(|line| line.contains("WARN")), "{warning}");
    }
    // This line came before the last steps of the start, when the port for clients did not listen yet.
    assert!(node.process.wait_for_log("node is ready", DEADLINE).is_some(), "the line follows the warnings");
    run(&node, &["user", "delete", "orders", "--yes"]);
    assert!(!run(&node, &["cluster", "health"]).contains("password"));
}

/// Only the log said it, and the next start failed.
#[test]
fn a_certificate_that_cannot_be_reloaded_is_reported_until_it_is_repaired() {
    let certificates = Certificates::new(&["127.0.0.1".to_owned()]);
    let tls = certificates.text("127.0.0.1");
    let node = TestNode::start(&[("tls.dir", &tls)]);
    let file = certificates.path("127.0.0.1").join("tls.crt");
    let good = std::fs::read(&file).expect("reads");

    // The command needs the files that are about to be damaged.
    let copy = tempfile::tempdir().expect("a directory");
    for name in ["ca.crt", "tls.crt", "tls.key"] {
        std::fs::copy(file.with_file_name(name), copy.path().join(name)).expect("copies");
    }
    let health = ["cluster", "health", "--tls", copy.path().to_str().expect("text")];

    for (content, is_reported) in [(&b"half a certif"[..], true), (&good, false)] {
        std::fs::write(&file, content).expect("writes");
        let deadline = Instant::now() + DEADLINE;
        let line = if is_reported { "the node keeps the old one" } else { "get the new certificate" };
        assert!(node.process.wait_for_log(line, DEADLINE).is_some(), "{line}");
        while run(&node, &health).contains("node 1 keeps its old certificate") != is_reported {
            assert!(Instant::now() < deadline, "reported: {is_reported}");
            pause();
        }
    }
}

/// Only the log said it, while outside clients could not use the node.
#[test]
fn an_advertised_host_that_the_certificate_lacks_is_named() {
    let certificates = Certificates::new(&["127.0.0.1".to_owned()]);
    let tls = certificates.text("127.0.0.1");
    let settings = [("tls.dir", tls.as_str()), ("node.external", "outside.example:0")];
    let node = TestNode::start(&settings);

    let said = run(&node, &["cluster", "health", "--tls", &tls]);
    assert!(said.contains("node 1 advertises outside.example") && said.lines().count() == 1, "{said}");
}

/// A disk that was 99% full was healthy without a warning, and no metric had its size.
#[test]
fn a_disk_that_is_nearly_full_is_a_warning_that_names_only_visible_topics() {
    // More than 1% of the disk that holds the tests is in use.
    let node = TestNode::start(&[
        ("disk.warning.percent", "1"),
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("allow.everyone.if.no.acl.found", "true"),
    ]);
    node.ok(&["produce", "orders", "--create"], "an order\n");
    node.ok(&["produce", "salaries", "--create"], "a salary\n");
    wait::until("health names the topics", DEADLINE, || {
        let said = run(&node, &["cluster", "health"]);
        ["the data disk of node 1", "% used", "orders ", "salaries "].iter().all(|part| said.contains(part))
    });

    // A topic with an ACL is closed to everybody else.
    run(&node, &["acl", "allow", "payroll", "read", "topic:salaries"]);
    wait::until("health hides the topic", DEADLINE, || {
        let said = run(&node, &["cluster", "health"]);
        said.contains("orders ") && !said.contains("salaries")
    });

    for command in ["health", "nodes"] {
        let disk = node.ok(&["cluster", command, "--json"], "").objects().remove(0)["disks"][0].take();
        assert!(disk["total_bytes"].as_i64() > disk["free_bytes"].as_i64(), "{disk}");
        assert!(disk["needs_space"] == true && disk["used_percent"].as_i64() > Some(0), "{disk}");
    }
    let table = node.ok(&["cluster", "nodes"], "");
    assert!(table.text().contains("FULL-IN") && table.text().contains('%'), "{}", table.text());

    let (_, page) = http::get(node.process.http(), "/metrics").expect("answers");
    for series in ["size_bytes{kind=\"data\"} ", "used_ratio{kind=\"data\"} 0.", "space_low{kind=\"data\"} 1"] {
        assert!(page.contains(&format!("\nhighwater_disk_{series}")), "{series}");
    }
}
