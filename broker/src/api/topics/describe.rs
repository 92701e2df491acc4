//! DescribeTopicPartitions (key 75): the partitions of topics, a page at a time.

use std::collections::BTreeSet;

use highwater_core::controller::topics::{check_topic_name, is_internal};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use highwater_protocol::message::{DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse};

use crate::api::leaders::current::{PartitionLeader, ReplicaNodes};
use crate::api::request::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::security::access::Resource;

/// Maximum number of partitions in one response of DescribeTopicPartitions, as in Kafka.
const PARTITIONS: usize = 2000;

pub(crate) fn handle(context: &RequestContext, request: DescribeTopicPartitionsRequest, _: &mut Actions) -> Answer {
    let image = context.shell.image();
    let rights = context.rights(&image);
    let may_see = |name: &str| rights.may(Operation::Describe, Resource::Topic(name));
    let names: BTreeSet<String> = if request.topics.is_empty() {
        image.topics().map(|topic| topic.name.clone()).filter(|name| may_see(name)).collect()
    } else {
        request.topics.iter().map(|topic| topic.name.clone()).collect()
    };
    let is_named = !request.topics.is_empty();
    if let Some(cursor) = &request.cursor
        && (cursor.partition_index < 0 || is_named && !names.contains(&cursor.topic_name))
    {
        let rejected = |name| failed(name, ErrorCode::InvalidRequest);
        let topics = if is_named { names.into_iter().map(rejected).collect() } else { Vec::new() };
        return context
            .respond(&DescribeTopicPartitionsResponse { topics, ..DescribeTopicPartitionsResponse::default() });
    }
    let limit = usize::try_from(request.response_partition_limit).unwrap_or(0).clamp(1, PARTITIONS);
    let (from_name, from_index) = match &request.cursor {
        Some(cursor) => (cursor.topic_name.clone(), usize::try_from(cursor.partition_index).unwrap_or(0)),
        None => (String::new(), 0),
    };
    let mut body = DescribeTopicPartitionsResponse::default();
    let mut room = limit;
    for name in names.into_iter().filter(|name| *name >= from_name) {
        let first = if name == from_name { from_index } else { 0 };
        if room == 0 {
            body.next_cursor = Some(Cursor { topic_name: name, partition_index: i32::try_from(first).unwrap_or(0) });
            break;
        }
        if is_named && let Err(code) = rights.require(Operation::Describe, Resource::Topic(&name)) {
            body.topics.push(failed(name, code));
            continue;
        }
        let topic_authorized_operations = rights.operations(Resource::Topic(&name));
        let Some(topic) = image.topic(&name) else {
            let code = check_topic_name(&name).err().map_or(ErrorCode::UnknownTopicOrPartition, |(code, _)| code);
            body.topics
                .push(DescribeTopicPartitionsResponseTopic { topic_authorized_operations, ..failed(name, code) });
            continue;
        };
        let partitions: Vec<_> = topic.partitions.iter().skip(first).take(room).collect();
        let next = first + partitions.len();
        room -= partitions.len();
        let described = partitions.into_iter().map(|partition| {
            let leader = PartitionLeader::of(&context.shell, topic, partition.index);
            let ReplicaNodes { replicas, in_sync, offline } = ReplicaNodes::of(&context.shell, partition, &leader);
            DescribeTopicPartitionsResponsePartition {
                error_code: leader.error.number(),
                partition_index: partition.index,
                leader_id: leader.node_id,
                leader_epoch: leader.epoch,
                isr_nodes: in_sync,
                eligible_leader_replicas: Some(Vec::new()),
                last_known_elr: Some(Vec::new()),
                offline_replicas: offline,
                replica_nodes: replicas,
            }
        });
        body.topics.push(DescribeTopicPartitionsResponseTopic {
            error_code: 0,
            name: Some(name.clone()),
            topic_id: topic.id,
            is_internal: is_internal(&name),
            partitions: described.collect(),
            topic_authorized_operations,
        });
        if next < topic.partitions.len() {
            body.next_cursor = Some(Cursor { topic_name: name, partition_index: i32::try_from(next).unwrap_or(0) });
            break;
        }
    }
    context.respond(&body)
}

fn failed(name: String, code: ErrorCode) -> DescribeTopicPartitionsResponseTopic {
    DescribeTopicPartitionsResponseTopic {
        error_code: code.number(),
        name: Some(name),
        ..DescribeTopicPartitionsResponseTopic::default()
    }
}
