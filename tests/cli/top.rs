//! `highwater top`, and the metrics and log lines that name rejected and throttled clients.

use highwater_tests::caller::Caller;
use highwater_tests::command::{CommandOutput, DEADLINE, ERROR, NOT_FOUND, OK, finish, spawn};
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use serde_json::Value;

use crate::user_groups::{as_admin, start};

fn as_orders(node: &LoginNode, code: i32, command: &str) -> CommandOutput {
    let bootstrap = format!("kafka://orders:secret@{}", node.process.kafka());
    let done = finish(spawn(&command.split(' ').collect::<Vec<_>>(), &bootstrap), b"record\n");
    assert_eq!(done.code, code, "{command}: {}", done.stderr);
    done
}

fn metrics(caller: &Caller) -> String {
    String::from_utf8(caller.get("/metrics").bytes(200)).expect("text")
}

/// Returns the first row of a table of `top --json` that has this text in a field.
#[track_caller]
fn row<'a>(top: &'a Value, table: &str, field: &str, text: &str) -> &'a Value {
    let found = top[table].as_array().expect("a table").iter().find(|row| row[field] == text);
    found.unwrap_or_else(|| panic!("no {field} {text} in {table}: {top}"))
}

/// No metric, log line or command named the client that flooded a topic, and that a default quota throttled.
#[test]
fn a_flooding_and_throttled_client_is_named() {
    let node = TestNode::start(&[]);
    node.create_topic("clicks", 1, &[]);
    node.create_topic("quiet", 1, &[]);
    node.ok(&["quota", "set", "client:*", "produce=1000"], "");
    node.ok(&["produce", "quiet", "-X", "client.id=storefront"], "x\n");
    // A little more than the burst of ten seconds, so that the pause is short.
    node.ok(
        &["produce", "clicks", "-X", "client.id=nightly-import", "-X", "compression.type=none"],
        "x".repeat(10_200),
    );
    node.caller().post("/v1/topics/quiet/records", r#"{"value":"x"}"#).json(200);

    let top = node.ok(&["top", "--json"], "").objects().remove(0);
    let loud = &top["clients"][0];
    assert!(loud["client_id"] == "nightly-import" && loud["topic"] == "clicks" && loud["library"].is_string(), "{top}");
    assert!(loud["bytes_in"].as_i64() > Some(10_200) && loud["throttled_ms"].as_i64() > Some(0), "{top}");
    assert_eq!(row(&top, "problems", "quota", "producer_byte_rate")["client_id"], "nightly-import");
    assert_eq!(top["partitions"][0]["bytes_in"], loud["bytes_in"]);
    assert_eq!(row(&top, "clients", "client_id", "http")["topic"], "quiet");

    let of_topic = node.ok(&["top", "-t", "quiet"], "");
    assert!(of_topic.text().contains("storefront") && !of_topic.text().contains("nightly"), "{}", of_topic.text());
    node.fails(NOT_FOUND, &["top", "-t", "missing"]);
    assert!(node.ok(&["top", "--of-user", "nobody"], "").stderr.contains("no client of the user nobody"));
    assert!(node.ok(&["top"], "").text().contains("UNKNOWN_TOPIC_OR_PARTITION (routine)"));

    let series = r#"highwater_client_throttled_seconds_total{user="ANONYMOUS",client_id="nightly-import","#;
    assert!(metrics(&node.caller()).contains(series));
    let line = node.process.wait_for_log("a quota throttles a client", DEADLINE).expect("is logged");
    assert!(line.contains("nightly-import"), "{line}");
}

#[test]
fn a_denied_client_is_named_to_those_who_may_describe_the_cluster() {
    let node = start(&[]);
    as_admin(&node, "produce secret --create");
    as_admin(&node, "acl allow orders describe topic:t");
    as_orders(&node, ERROR, "produce t -X enable.idempotence=false");

    let top: Value = serde_json::from_str(&as_admin(&node, "top --of-user orders --json")).expect("JSON");
    let problem = row(&top, "problems", "api", "Produce");
    assert!(problem["user"] == "orders" && problem["topic"] == "t", "{top}");
    assert_eq!(problem["error"], "TOPIC_AUTHORIZATION_FAILED");
    assert!(row(&top, "clients", "user", "orders")["library"].is_string(), "it was sent before the login: {top}");
    let line = node.process.wait_for_log("a client gets an error", DEADLINE).expect("is logged");
    assert!(line.contains("orders") && line.contains("AUTHORIZATION_FAILED"), "{line}");
    let series = r#"highwater_request_errors_total{api="Produce",error="TOPIC_AUTHORIZATION_FAILED"} "#;
    assert!(metrics(&Caller::new(node.process.http())).contains(series));

    as_orders(&node, ERROR, "top");
    as_admin(&node, "acl allow orders describe cluster");
    as_orders(&node, ERROR, "top -t secret");
    let seen = as_orders(&node, OK, "top");
    assert!(seen.text().contains("TOPIC_AUTHORIZATION_FAILED") && !seen.text().contains("secret"), "{}", seen.text());
}
