//! DescribeQuorum (key 55), versions 0 to 2: describes the controller's Raft group, as its leader sees it. Offsets are
//! Raft indices.

use highwater_core::controller::image::Image;
use highwater_node::{CONTROLLER, Quorum, QuorumMember};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_quorum_response::{Listener, Node, PartitionData, ReplicaState, TopicData};
use highwater_protocol::message::{DescribeQuorumRequest, DescribeQuorumResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use crate::api::request::errors::controller_error_code;
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeQuorumRequest, actions: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Describe, Resource::Cluster) {
        let error_message = Some(missing_right(Operation::Describe));
        return context.respond(&DescribeQuorumResponse { error_message, ..failed(code) });
    }
    if !names_only_controller(&request) {
        return context.respond(&unknown(&request));
    }
    let quorum = context.server.node().quorum(context.server.clock(), actions);
    let owned_context = context.clone();
    context.respond_later(async move {
        match quorum.await {
            Ok(quorum) => described(&owned_context, &quorum),
            Err(refusal) => failed(controller_error_code(&refusal)),
        }
    })
}

fn failed(code: ErrorCode) -> DescribeQuorumResponse {
    DescribeQuorumResponse { error_code: code.number(), ..Default::default() }
}

fn names_only_controller(request: &DescribeQuorumRequest) -> bool {
    let [topic] = request.topics.as_slice() else { return false };
    let [partition] = topic.partitions.as_slice() else { return false };
    topic.topic_name == CONTROLLER && partition.partition_index == 0
}

fn described(context: &RequestContext, quorum: &Quorum) -> DescribeQuorumResponse {
    let image = context.server.image();
    let mut partition = PartitionData {
        leader_id: quorum.leader,
        leader_epoch: quorum.epoch,
        high_watermark: as_offset(quorum.committed),
        ..PartitionData::default()
    };
    for member in &quorum.members {
        let state = replica_state(&image, quorum, member);
        if member.votes {
            partition.current_voters.push(state);
        } else {
            partition.observers.push(state);
        }
    }
    DescribeQuorumResponse {
        topics: vec![TopicData { topic_name: CONTROLLER.to_owned(), partitions: vec![partition] }],
        nodes: quorum.members.iter().filter_map(|member| node(context, &image, member.node_id)).collect(),
        ..DescribeQuorumResponse::default()
    }
}

fn replica_state(image: &Image, quorum: &Quorum, member: &QuorumMember) -> ReplicaState {
    ReplicaState {
        replica_id: member.node_id,
        replica_directory_id: image.brokers.get(&member.node_id).map(|broker| broker.directory_id).unwrap_or_default(),
        log_end_offset: as_offset(member.last),
        last_fetch_timestamp: member.heard_at,
        last_caught_up_timestamp: if member.last >= quorum.committed { member.heard_at } else { -1 },
    }
}

fn as_offset(index: u64) -> i64 {
    i64::try_from(index).unwrap_or(i64::MAX)
}

/// Returns the address of a controller quorum member for this client. Controllers use their broker's address.
fn node(context: &RequestContext, image: &Image, node_id: i32) -> Option<Node> {
    let listener = context.listener(image.brokers.get(&node_id)?)?;
    let listener = Listener { name: listener.name.clone(), host: listener.host.clone(), port: listener.port };
    Some(Node { node_id, listeners: vec![listener] })
}

/// Returns a DescribeQuorum response with UNKNOWN_TOPIC_OR_PARTITION for every requested partition. This API describes
/// only the controller's partition.
fn unknown(request: &DescribeQuorumRequest) -> DescribeQuorumResponse {
    let mut topics = Vec::new();
    for topic in &request.topics {
        let partitions = topic.partitions.iter().map(|partition| PartitionData {
            partition_index: partition.partition_index,
            error_code: ErrorCode::UnknownTopicOrPartition.number(),
            ..PartitionData::default()
        });
        topics.push(TopicData { topic_name: topic.topic_name.clone(), partitions: partitions.collect() });
    }
    DescribeQuorumResponse { topics, ..DescribeQuorumResponse::default() }
}
