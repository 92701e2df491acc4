//! Describes the cluster and its topics: DescribeCluster (key 60), DescribeLogDirs (35), DescribeTopicPartitions (75).

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::controller::topics::{check_topic_name, is_internal};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_cluster_response::DescribeClusterBroker;
use highwater_protocol::message::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use highwater_protocol::message::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use highwater_protocol::message::{
    DescribeClusterRequest, DescribeClusterResponse, DescribeLogDirsRequest, DescribeLogDirsResponse,
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
};

use super::metadata::{PartitionLeader, ReplicaNodes, controller};
use crate::api::{Answer, RequestContext};
use crate::base::broad_requests;
use crate::security::access::Resource;

/// Maximum number of partitions in one response of DescribeTopicPartitions, as in Kafka.
const PARTITIONS: usize = 2000;

pub(crate) fn cluster(context: &RequestContext, request: &DescribeClusterRequest) -> Answer {
    let image = context.shell.image();
    if request.endpoint_type != 1 {
        let (code, message) = match request.endpoint_type {
            2 => (
                ErrorCode::MismatchedEndpointType,
                "this is a broker's endpoint; there are no separate endpoints for controllers",
            ),
            _ => (ErrorCode::UnsupportedEndpointType, "unknown endpoint type"),
        };
        let body = DescribeClusterResponse {
            error_code: code.number(),
            error_message: Some(message.to_owned()),
            ..DescribeClusterResponse::default()
        };
        return context.respond(&body);
    }
    let broker = |broker: &highwater_core::controller::image::Broker| {
        let listener = context.listener(broker)?;
        Some(DescribeClusterBroker {
            broker_id: broker.node_id,
            host: listener.host.clone(),
            port: i32::from(listener.port),
            rack: broker.rack.clone(),
            is_fenced: broker.is_fenced,
        })
    };
    let shown = image.brokers.values().filter(|broker| request.include_fenced_brokers || !broker.is_fenced);
    let body = DescribeClusterResponse {
        cluster_id: image.cluster_id.to_string(),
        controller_id: controller(&context.shell),
        cluster_authorized_operations: if request.include_cluster_authorized_operations {
            context.rights(&image).operations(Resource::Cluster)
        } else {
            DescribeClusterResponse::default().cluster_authorized_operations
        },
        brokers: shown.filter_map(broker).collect(),
        ..DescribeClusterResponse::default()
    };
    context.respond(&body)
}

pub(crate) fn log_dirs(context: &RequestContext, request: DescribeLogDirsRequest) -> Answer {
    if let Err(code) = context.require(Operation::Describe, Resource::Cluster) {
        return context.respond(&DescribeLogDirsResponse { error_code: code.number(), ..Default::default() });
    }
    if context.shell.image().topics().flat_map(|topic| &topic.partitions).nth(broad_requests::BROAD).is_none() {
        return context.respond(&describe_log_dirs(context, &request));
    }
    context.respond_broad(move |context| describe_log_dirs(context, &request))
}

fn describe_log_dirs(context: &RequestContext, request: &DescribeLogDirsRequest) -> DescribeLogDirsResponse {
    let node = &context.shell.node;
    let named = request.topics.iter().flatten();
    let wanted: BTreeSet<(&str, i32)> =
        named.flat_map(|topic| topic.partitions.iter().map(|partition| (topic.topic.as_str(), *partition))).collect();
    let is_wanted = |topic: &str, partition: i32| request.topics.is_none() || wanted.contains(&(topic, partition));
    let mut topics: BTreeMap<String, Vec<DescribeLogDirsPartition>> = BTreeMap::new();
    for partition in node.partitions() {
        let key = partition.key();
        if is_wanted(&key.topic, key.partition) {
            topics.entry(key.topic.clone()).or_default().push(DescribeLogDirsPartition {
                partition_index: key.partition,
                partition_size: i64::try_from(partition.reader().bytes()).unwrap_or(i64::MAX),
                ..DescribeLogDirsPartition::default()
            });
        }
    }
    let space = node.store().check_space();
    let bytes = |count: u64| i64::try_from(count).unwrap_or(i64::MAX);
    let result = DescribeLogDirsResult {
        log_dir: node.data_dir().display().to_string(),
        topics: topics.into_iter().map(|(name, partitions)| DescribeLogDirsTopic { name, partitions }).collect(),
        total_bytes: bytes(space.total),
        usable_bytes: bytes(space.usable()),
        ..DescribeLogDirsResult::default()
    };
    DescribeLogDirsResponse { results: vec![result], ..DescribeLogDirsResponse::default() }
}

pub(crate) fn topic_partitions(context: &RequestContext, request: &DescribeTopicPartitionsRequest) -> Answer {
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
        let topics = names.into_iter().filter(|_| is_named).map(rejected).collect();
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
