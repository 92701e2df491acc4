//! A wrong bucket is reported when it is set, with the cause.

use std::time::Duration;

use highwater_tests::command::OK;
use highwater_tests::http;
use highwater_tests::node::TestNode;
use highwater_tests::s3::{self, Fault, Operation, S3};

const WITHIN: Duration = Duration::from_secs(20);

/// Runs a command. Returns everything that it printed, as an error if it failed.
fn run(node: &TestNode, arguments: &str) -> Result<String, String> {
    let output = node.run(&arguments.split(' ').collect::<Vec<_>>(), "");
    if output.code == OK { Ok(output.all_text()) } else { Err(output.all_text()) }
}

#[track_caller]
fn check_rejected(node: &TestNode, arguments: &str, cause: &str) {
    let text = run(node, arguments).expect_err(arguments);
    assert!(text.contains(cause), "{arguments}: {text}");
}

#[test]
fn a_node_starts_with_a_bucket_that_fails_and_tiers_nothing_until_it_works() {
    let s3 = S3::start();
    s3.set(|call| if call.operation == Operation::List { Fault::Fail(403, "AccessDenied") } else { Fault::None });
    let node = TestNode::start(s3.settings(&[]));
    let line = node.process.wait_for_log("the test of the bucket failed", WITHIN).expect("is logged");
    assert!(line.contains("s3:ListBucket"), "{line}");
    run(&node, "topic create local").expect("needs no bucket");
    check_rejected(&node, "topic create tiered -c remote.storage.enable=true", "s3:ListBucket");
    check_rejected(&node, "topic alter local --set remote.storage.enable=true", "s3:ListBucket");
    let (_, page) = http::get(node.process.http(), "/metrics").expect("answers");
    let denied = "highwater_remote_errors_total{operation=\"list\",kind=\"denied\"} ";
    assert!(page.lines().filter_map(|line| line.strip_prefix(denied)).any(|count| count != "0"), "{page}");

    s3.heal();
    node.process.wait_for_log("the bucket works", WITHIN).expect("the node tries again");
    run(&node, "topic create tiered -c remote.storage.enable=true").expect("is accepted");
    assert!(!s3.keys().iter().any(|key| key.contains("/test-")), "{:?}", s3.keys());
}

#[test]
fn a_bucket_is_tested_before_it_is_set() {
    let s3 = S3::start();
    let node = TestNode::start(&[("remote.endpoint", &s3.endpoint())]);
    let set = |value: &str| format!("cluster config --set remote.bucket={value}");
    check_rejected(&node, &set("s3://other"), "has no such bucket");
    check_rejected(&node, &set("s3://other --dry-run"), "has no such bucket");
    check_rejected(&node, &set("s3a://logs"), "write s3://logs");
    let folder = node.dir.path().join("folder");
    std::fs::create_dir(&folder).expect("creates");
    check_rejected(&node, &set(&format!("file://{}", folder.display())), "folder");
    assert_eq!(std::fs::read_dir(folder).expect("is there").count(), 0, "a client cannot have a folder written to");

    run(&node, &set(s3::URL)).expect("is accepted");
    node.process.wait_for_log("the bucket works", WITHIN).expect("the node follows the setting");
    s3.set(|_| Fault::Fail(400, "AuthorizationHeaderMalformed"));
    check_rejected(&node, "cluster config --set remote.region=eu-west-1", "set remote.region=eu-north-1");
}
