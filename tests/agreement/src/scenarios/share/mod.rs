//! Share groups: their members, sessions, records and start offsets.

mod acknowledge;
mod consumer;
mod fetch;
mod letters;
mod members;
mod offsets;
mod others;
mod sessions;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_configs_request::DescribeConfigsResource;
use highwater_protocol::message::{
    DescribeConfigsRequest, FindCoordinatorRequest, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};

use super::Scenario;
use super::configs::{SET, change};
use super::describe_configs::GROUP;
use super::groups::coordinated;
use super::records::{THEN, appended, batch};
use crate::side::{Made, Side};

/// The version of ShareGroupHeartbeat.
const HEARTBEAT: i16 = 1;
/// The epoch with which a member leaves.
const LEAVE: i32 = -1;
/// The type of key with which Kafka's brokers find the share coordinator.
const SHARE_COORDINATOR: i8 = 2;
const FROM_EARLIEST: (&str, &str) = ("share.auto.offset.reset", "earliest");

pub(super) fn all() -> Vec<Scenario> {
    let mut all = Vec::new();
    all.extend(members::SCENARIOS);
    all.extend(sessions::SCENARIOS);
    all.extend(fetch::SCENARIOS);
    all.extend(acknowledge::SCENARIOS);
    all.extend(letters::SCENARIOS);
    all.extend(offsets::SCENARIOS);
    all.extend(others::SCENARIOS);
    all
}

/// Returns the id of a group that does not exist yet. It has these settings, and computes each assignment at once.
fn configured(side: &mut Side, name: &str, settings: &[(&str, &str)]) -> String {
    let group = side.name(name);
    coordinated(side, &group);
    side.until("Kafka has a share coordinator", |wire| {
        let answer = wire.call(&find_share_coordinator(&group), 6).expect("answers");
        answer.coordinators[0].error_code != ErrorCode::CoordinatorNotAvailable.number()
    });

    let at_once = [("share.assignment.interval.ms", "0")];
    let changes: Vec<_> = settings.iter().chain(&at_once).map(|(name, value)| (*name, SET, Some(*value))).collect();
    let changed = side.setup(&change(&[(GROUP, &group, &changes)], false), 1).responses.remove(0);
    assert_eq!(changed.error_code, 0, "{group} is configured: {:?}", changed.error_message);

    let resource = DescribeConfigsResource {
        resource_type: GROUP,
        resource_name: group.clone(),
        configuration_keys: Some(vec![at_once[0].0.to_owned()]),
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..DescribeConfigsRequest::default() };
    side.until("the group has its settings", |wire| {
        wire.call(&request, 4).expect("answers").results[0].configs[0].value.as_deref() == Some("0")
    });
    group
}

fn find_share_coordinator(group: &str) -> FindCoordinatorRequest {
    let coordinator_keys = vec![format!("{group}:d3d3d3d3d3d3d3d3d3d3dw:0")];
    FindCoordinatorRequest { key_type: SHARE_COORDINATOR, coordinator_keys, ..FindCoordinatorRequest::default() }
}

fn join(group: &str, member: &str, topics: &[&str]) -> ShareGroupHeartbeatRequest {
    let subscribed_topic_names = Some(topics.iter().map(|topic| (*topic).to_owned()).collect());
    ShareGroupHeartbeatRequest { subscribed_topic_names, ..heartbeat(group, member, 0) }
}

fn heartbeat(group: &str, member: &str, member_epoch: i32) -> ShareGroupHeartbeatRequest {
    ShareGroupHeartbeatRequest {
        group_id: group.to_owned(),
        member_id: member.to_owned(),
        member_epoch,
        ..ShareGroupHeartbeatRequest::default()
    }
}

/// Lets a member join, and returns its epoch once it has partitions of all topics. Kafka assigns them only after it has
/// written their state.
fn assigned(side: &mut Side, group: &str, member: &str, topics: &[&Made]) -> i32 {
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let mut request = join(group, member, &names);
    side.until("the member has its partitions", |wire| {
        let answer: ShareGroupHeartbeatResponse = wire.call(&request, HEARTBEAT).expect("answers");
        assert_eq!(answer.error_code, 0, "{member} is in {group}: {:?}", answer.error_message);
        request.member_epoch = answer.member_epoch;
        answer.assignment.is_some_and(|assignment| assignment.topic_partitions.len() == topics.len())
    });
    request.member_epoch
}

fn leave(side: &mut Side, group: &str, member: &str) {
    assert_eq!(side.setup(&heartbeat(group, member, LEAVE), HEARTBEAT).error_code, 0, "{member} leaves {group}");
}

/// Returns a group whose only member, `m-a`, has the topic.
fn reading(side: &mut Side, name: &str, topic: &Made, settings: &[(&str, &str)]) -> String {
    let group = configured(side, name, settings);
    assigned(side, &group, "m-a", &[topic]);
    group
}

/// Returns a group that has had the topic, and has no members.
fn emptied(side: &mut Side, name: &str, topic: &Made) -> String {
    let group = reading(side, name, topic, &[FROM_EARLIEST]);
    leave(side, &group, "m-a");
    group
}

/// Creates a topic of one partition, with batches of these sizes.
fn filled(side: &mut Side, name: &str, sizes: &[usize]) -> Made {
    let topic = side.make(name, 1, &[]);
    for size in sizes {
        appended(side, &topic, 0, batch(&vec![THEN; *size]));
    }
    topic
}
