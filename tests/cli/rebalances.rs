//! The rebalances of a group in `group describe`, `doctor`, the metrics and the log.

use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;
use highwater_protocol::message::leave_group_request::MemberIdentity;
use highwater_protocol::message::{ConsumerGroupHeartbeatRequest, JoinGroupRequest, LeaveGroupRequest};
use highwater_tests::command::DEADLINE;
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;
use serde_json::json;

const GROUP: &str = "shipping";

/// Starts a node on which the group exists without members, and connects as the client `sluggish`.
fn start() -> (TestNode, Wire) {
    let node = TestNode::start(&[("group.initial.rebalance.delay.ms", "0"), ("offsets.topic.num.partitions", "1")]);
    node.create_topic("orders", 1, &[]);
    node.ok(&["group", "reset", GROUP, "-t", "orders", "--to", "start", "--yes"], "");
    let mut wire = node.connect();
    wire.set_client_id("sluggish");
    (node, wire)
}

/// Joins the classic group under a new member id, and leaves it again.
fn join_and_leave(wire: &mut Wire, reason: Option<&str>) {
    let join = JoinGroupRequest {
        group_id: GROUP.to_owned(),
        session_timeout_ms: 30_000,
        rebalance_timeout_ms: 7000,
        protocol_type: "consumer".to_owned(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".to_owned(), ..Default::default() }],
        ..JoinGroupRequest::default()
    };
    let joined = wire.call(&join, 3).expect("answers");
    assert_eq!(joined.error_code, 0);

    let member =
        MemberIdentity { member_id: joined.member_id, group_instance_id: None, reason: reason.map(str::to_owned) };
    let leave = LeaveGroupRequest { group_id: GROUP.to_owned(), members: vec![member], ..Default::default() };
    assert_eq!(wire.call(&leave, 5).expect("answers").members[0].error_code, 0);
}

/// Checks that `group describe` and `doctor` name the client `sluggish`, and give this advice.
fn check_named(node: &TestNode, advice: &str) {
    for command in [&["group", "describe", GROUP][..], &["doctor", "--group", GROUP]] {
        let done = node.ok(command, "");
        for part in ["client sluggish on 127.", "keeps causing rebalances: 3 times", advice] {
            assert!(done.text().contains(part), "{part} is missing in {}", done.text());
        }
    }
}

/// Neither the log nor a command said why a group rebalanced, and no metric counted it.
#[test]
fn a_classic_member_that_exceeds_its_poll_interval_is_named() {
    let (node, mut wire) = start();
    join_and_leave(&mut wire, None);
    join_and_leave(&mut wire, Some("a reason with \u{1b}[2J\nforged"));
    let described = node.ok(&["group", "describe", GROUP], "");
    let text = described.text();
    assert!(text.contains("forged") && !text.contains("\nforged") && !text.contains('\u{1b}'), "{text}");
    assert!(!text.contains("keeps causing"), "{text}");

    join_and_leave(&mut wire, Some("consumer poll timeout has expired."));
    check_named(&node, "It exceeds max.poll.interval.ms (7 s)");

    let (_, page) = highwater_tests::http::get(node.process.http(), "/metrics").expect("answers");
    for metric in ["highwater_consumergroup_rebalances_total", "highwater_consumergroup_recent_rebalances"] {
        assert!(page.contains(&format!("{metric}{{consumergroup=\"{GROUP}\"}} 3\n")), "{metric} in\n{page}");
    }

    let line = node.process.wait_for_log("a group is rebalancing", DEADLINE).expect("a log line");
    assert!(line.contains(GROUP) && line.contains("sluggish"), "{line}");
    let events = node.ok(&["cluster", "events"], "");
    assert!(!events.text().contains("rebalancing"), "a storm would push other events out: {}", events.text());
}

/// No client sends a reason in the consumer protocol.
#[test]
fn a_member_that_keeps_leaving_in_the_consumer_protocol_is_named() {
    let (node, mut wire) = start();
    for number in 0..3 {
        let leave = ConsumerGroupHeartbeatRequest {
            group_id: GROUP.to_owned(),
            member_id: format!("member-{number}"),
            member_epoch: -1,
            ..ConsumerGroupHeartbeatRequest::default()
        };
        let join = ConsumerGroupHeartbeatRequest {
            member_epoch: 0,
            rebalance_timeout_ms: 7000,
            subscribed_topic_names: Some(vec!["orders".to_owned()]),
            topic_partitions: Some(Vec::new()),
            ..leave.clone()
        };
        for heartbeat in [join, leave] {
            assert_eq!(wire.call(&heartbeat, 1).expect("answers").error_code, 0);
        }
    }
    check_named(&node, "Unless it was restarted, it exceeds max.poll.interval.ms (7 s)");

    let group = node.ok(&["group", "describe", GROUP, "--json"], "").objects().remove(0);
    let history = &group["rebalances"];
    assert_eq!(history["recent"].as_array().map(Vec::len), Some(6), "{history}");
    assert_eq!(history["recent"][5]["causes"][0]["kind"], json!("left"), "{history}");
    assert_eq!(history["culprits"][0]["member"]["client"], json!("sluggish"), "{history}");
}
