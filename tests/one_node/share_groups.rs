//! What the coordinator of a share group answers, request by request: members, offsets, lag, and the feature level.

use std::time::Duration;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use highwater_protocol::message::describe_share_group_offsets_request::{
    DescribeShareGroupOffsetsRequestGroup, DescribeShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::update_features_request::FeatureUpdateKey;
use highwater_protocol::message::*;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::http::get;
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

pub(crate) const GROUP: &str = "workers";
pub(crate) const TOPIC: &str = "jobs";
const SAFE_DOWNGRADE: i8 = 2;
pub(crate) const SETTINGS: &[(&str, &str)] = &[("offsets.topic.num.partitions", "1"), ("push.allow", "127.0.0.1:1")];

/// Waits until the node coordinates the group.
pub(crate) fn wait_for_coordinator(wire: &mut Wire) {
    let find = FindCoordinatorRequest { key: GROUP.to_owned(), ..FindCoordinatorRequest::default() };
    wait::until("the coordinator serves", Duration::from_secs(10), || {
        let is_found = wire.call(&find, 3).expect("answers").error_code == 0;
        is_found && wire.call(&ListGroupsRequest::default(), 5).expect("answers").error_code == 0
    });
}

pub(crate) fn heartbeat(wire: &mut Wire, member_epoch: i32) -> ShareGroupHeartbeatResponse {
    let request = ShareGroupHeartbeatRequest {
        group_id: GROUP.to_owned(),
        member_id: "a".to_owned(),
        member_epoch,
        rack_id: None,
        subscribed_topic_names: (member_epoch == 0).then(|| vec![TOPIC.to_owned()]),
        is_from_highwater: false,
    };
    wire.call(&request, 1).expect("answers")
}

pub(crate) fn reset(wire: &mut Wire, group: &str, start_offset: i64) -> ErrorCode {
    let partitions = vec![AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset }];
    let topics = vec![AlterShareGroupOffsetsRequestTopic { topic_name: TOPIC.to_owned(), partitions }];
    let response =
        wire.call(&AlterShareGroupOffsetsRequest { group_id: group.to_owned(), topics, ..Default::default() }, 0);
    ErrorCode::from_number(response.expect("answers").error_code)
}

/// Returns start and lag of the first partition of a topic, or of all partitions.
pub(crate) fn offsets(wire: &mut Wire, group: &str, topic: Option<&str>) -> Vec<(i64, i64)> {
    let named =
        |name: &str| vec![DescribeShareGroupOffsetsRequestTopic { topic_name: name.to_owned(), partitions: vec![0] }];
    let groups = vec![DescribeShareGroupOffsetsRequestGroup { group_id: group.to_owned(), topics: topic.map(named) }];
    let group = wire.call(&DescribeShareGroupOffsetsRequest { groups }, 1).expect("answers").groups.remove(0);
    assert_eq!(group.error_code, 0);
    group
        .topics
        .iter()
        .flat_map(|topic| &topic.partitions)
        .map(|partition| (partition.start_offset, partition.lag))
        .collect()
}

#[test]
fn members_and_offsets_survive_a_kill() {
    let mut node = TestNode::start(SETTINGS);
    let mut wire = node.connect();
    wait_for_coordinator(&mut wire);
    calls::create_topic(&mut wire, TOPIC, 2, &[]).expect("answers").expect("creates");
    let mut builder = BatchBuilder::new(Compression::None);
    (1..=10).for_each(|time| builder.push(&Record::new(None, Some("job"), time)));
    assert_eq!(
        calls::produce(&mut wire, TOPIC, 0, -1, builder.build().expect("a batch")).expect("answers").error_code,
        0
    );

    assert_eq!(reset(&mut wire, GROUP, 3), ErrorCode::None);
    let joined = heartbeat(&mut wire, 0);
    assert_eq!(joined.assignment.expect("an assignment").topic_partitions[0].partitions, [0, 1]);
    assert_eq!(reset(&mut wire, GROUP, 0), ErrorCode::NonEmptyGroup);
    assert_eq!(offsets(&mut wire, GROUP, None), [(3, 7), (-1, -1)]);
    assert_eq!(offsets(&mut wire, GROUP, Some(TOPIC)), [(3, 7)]);
    assert_eq!(offsets(&mut wire, GROUP, Some("unknown")), [(-1, -1)]);
    let (_, page) = get(node.process.http(), "/metrics").expect("answers");
    let lag = r#"kafka_consumergroup_lag{consumergroup="workers",topic="jobs",partition="0"} 7"#;
    assert!(page.contains(lag) && page.contains(r#"kafka_consumergroup_members{consumergroup="workers"} 1"#), "{page}");

    node.restart();
    let mut wire = node.connect();
    wait_for_coordinator(&mut wire);
    let stayed = heartbeat(&mut wire, joined.member_epoch);
    assert_eq!((stayed.error_code, stayed.member_epoch, stayed.assignment), (0, joined.member_epoch, None));
    let describe = ShareGroupDescribeRequest { group_ids: vec![GROUP.to_owned()], ..Default::default() };
    let group = wire.call(&describe, 1).expect("answers").groups.remove(0);
    assert_eq!((group.group_state.as_str(), group.members.len()), ("Stable", 1));
    assert_eq!(offsets(&mut wire, GROUP, None)[0].0, 3);

    assert_eq!(heartbeat(&mut wire, -1).member_epoch, -1);
    let topics = vec![DeleteShareGroupOffsetsRequestTopic { topic_name: TOPIC.to_owned() }];
    let deleted =
        wire.call(&DeleteShareGroupOffsetsRequest { group_id: GROUP.to_owned(), topics }, 0).expect("answers");
    assert_eq!((deleted.error_code, deleted.responses[0].error_code), (0, 0));
    assert_eq!(offsets(&mut wire, GROUP, None), []);
}

#[test]
fn without_the_feature_a_client_learns_what_to_do() {
    let node = TestNode::start(SETTINGS);
    let mut wire = node.connect();
    wait_for_coordinator(&mut wire);
    let off =
        FeatureUpdateKey { feature: "share.version".to_owned(), upgrade_type: SAFE_DOWNGRADE, ..Default::default() };
    let lowered = wire.call(&UpdateFeaturesRequest { feature_updates: vec![off], ..Default::default() }, 1);
    assert_eq!(lowered.expect("answers").error_code, 0);

    let rejected = heartbeat(&mut wire, 0);
    assert_eq!(ErrorCode::from_number(rejected.error_code), ErrorCode::UnsupportedVersion);
    assert!(rejected.error_message.is_some_and(|message| message.contains("highwater cluster upgrade finish")));
    assert_eq!(reset(&mut wire, GROUP, 0), ErrorCode::UnsupportedVersion);

    // During a rolling upgrade, a worker over HTTP got 500 without the cause.
    let answer = node.caller().post("/v1/queues/g/receive", r#"{"topics":["jobs"]}"#).json(503);
    assert!(answer.to_string().contains("highwater cluster upgrade finish"), "{answer}");
}
