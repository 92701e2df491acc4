//! Completion in a shell.

use highwater_tests::command::{OK, finish, spawn, spawn_with};
use highwater_tests::loopback::unused_address;
use highwater_tests::node::TestNode;

/// Returns the candidates for the last word, as the script for fish asks for them.
fn complete(line: &str) -> Vec<String> {
    let arguments: Vec<&str> = ["--", "highwater"].into_iter().chain(line.split(' ')).collect();
    let done = finish(spawn_with(&arguments, &[("HIGHWATER_COMPLETE", "fish")]), b"");
    assert_eq!((done.code, done.stderr.as_str()), (OK, ""), "{line}");
    done.text().lines().filter_map(|line| line.split('\t').next()).map(str::to_owned).collect()
}

#[test]
fn commands_and_flags_are_completed_without_a_broker() {
    let address = unused_address().to_string();
    for shell in ["bash", "zsh", "fish", "powershell", "elvish"] {
        let done = finish(spawn(&["completion", shell], &address), b"");
        assert!(done.code == OK && done.text().contains("HIGHWATER_COMPLETE"), "{shell}: {}", done.all_text());
    }
    assert_eq!(complete("topic add"), ["add-partitions"]);
    assert_eq!(complete("consume --boot"), ["--bootstrap"]);
    assert_eq!(complete(&format!("consume -b {address} ord")), [""; 0]);
}

#[test]
fn topics_groups_and_settings_come_from_the_cluster() {
    let broker = TestNode::start(&[]);
    broker.ok(&["topic", "create", "orders", "orders-eu", "payments"], "");
    broker.ok(&["produce", "orders"], "one\n");
    for group in ["billing", "bill$(reboot)"] {
        broker.ok(&["consume", "orders", "--group", group, "--from-beginning", "-e"], "");
    }

    let at = format!("-b {}", broker.bootstrap());
    assert_eq!(complete(&format!("consume {at} ord")), ["orders", "orders-eu"]);
    assert_eq!(complete(&format!("topic describe {at} p")), ["payments"]);
    assert_eq!(complete(&format!("group describe {at} bill")), ["billing"], "the shell would run the other name");
    assert_eq!(complete(&format!("topic alter orders {at} --set retention.m")), ["retention.ms="]);
    assert_eq!(complete(&format!("topic alter orders {at} --unset retention.m")), ["retention.ms"]);
    assert_eq!(complete(&format!("cluster config {at} --set log.retention.ms")), ["log.retention.ms="]);
    assert_eq!(broker.ok(&["topics", "--json"], "").objects().len(), 3, "completion creates nothing");
}
