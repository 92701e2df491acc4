//! `highwater user import`, with dumps that Kafka's tools have made.

use highwater_tests::command::{CommandOutput, ERROR, NOT_FOUND, OK, finish, spawn};
use highwater_tests::login_node::LoginNode;
use highwater_tests::sasl::{self, Scram};
use serde_json::json;

const DUMPS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../client/cli/testdata");

fn run(node: &LoginNode, code: i32, arguments: &[&str], input: &str) -> CommandOutput {
    let done = finish(spawn(&[&["user"], arguments].concat(), &node.address("INSIDE").to_string()), input.as_bytes());
    assert_eq!(done.code, code, "{arguments:?}: {}", done.stderr);
    done
}

fn logs_in(node: &LoginNode, scram: Scram, user: &str, password: &str) -> bool {
    sasl::log_in(&mut node.outside(), scram, user, password).expect("answers").error_code == 0
}

/// The node has a user `orders` of its own, with the password `secret`.
#[test]
fn users_of_kafka_log_in_with_their_passwords() {
    let (node, dump) = (LoginNode::start(&[]), format!("{DUMPS}/kafka-4.4.dump"));
    let results = |arguments: &[&str]| {
        let objects = run(&node, OK, &[&["import", &dump, "--json"], arguments].concat(), "").objects();
        json!(objects.iter().map(|object| [&object["user"], &object["result"]]).collect::<Vec<_>>())
    };
    let first = json!([["jürgen, o'neil", "created"], ["orders", "kept"]]);
    assert_eq!([results(&["--dry-run"]), results(&[])], [first.clone(), first]);
    assert_eq!(sasl::log_in_plain(&mut node.outside(), "jürgen, o'neil", "juergen").expect("answers").error_code, 0);
    assert!(logs_in(&node, Scram::Sha256, "orders", "secret"));

    assert_eq!(results(&["--replace", "--only", "orders"]), json!([["orders", "replaced"]]));
    assert_eq!(results(&[]), json!([["jürgen, o'neil", "unchanged"], ["orders", "unchanged"]]));
    assert!(!logs_in(&node, Scram::Sha256, "orders", "old") && !logs_in(&node, Scram::Sha512, "orders", "secret"));
    for other in ["kafka-4.4", "kafka-3.9", "zookeeper-3.9"] {
        run(&node, OK, &["import", &format!("{DUMPS}/{other}.dump"), "--replace"], "");
        // Our client also checks the node's signature, which comes from the server key.
        let login = format!("kafka://orders:new@{}", node.process.kafka());
        assert_eq!(finish(spawn(&["topics"], &login), b"").code, OK, "{other}");
    }

    run(&node, NOT_FOUND, &["import", &dump, "--only", "gone"], "");
    run(&node, OK, &["create", "gone"], "");
    assert!(run(&node, OK, &["import", &dump], "").stderr.contains("`highwater user delete gone`"));
}

#[test]
fn one_rejected_user_among_many_stops_no_other() {
    let node = LoginNode::start(&[]);
    let key = format!("{}=", "A".repeat(43));
    let line = |number| {
        let iterations = if number == 7 { 100_000 } else { 4096 };
        format!(
            "Configs for user-principal 'u{number}' are SCRAM-SHA-256=salt=AA==,stored_key={key},server_key={key},iterations={iterations}\n"
        )
    };
    let done = run(&node, ERROR, &["import", "-"], &(0..1001).map(line).collect::<String>());
    assert!(done.stderr.contains("1001 users: 1000 created, 1 failed"), "{}", done.stderr);
    assert!(done.text().contains("has 100000 iterations, and must have 4096 to 16384"), "{}", done.text());
    assert_eq!(run(&node, OK, &["list", "--json"], "").objects().len(), 1001);
}
