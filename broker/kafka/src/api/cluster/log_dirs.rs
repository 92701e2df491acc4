//! DescribeLogDirs (key 35), and AlterReplicaLogDirs (34), whose version 1 equals 0, and version 2 is flexible.
//!
//! A node has one data directory, so each of its replicas is already where it can be, and nothing changes. Kafka's tool for
//! reassignments asks for the change for every plan that names a directory.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use highwater_core::controller::image::Image;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use highwater_protocol::message::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use highwater_protocol::message::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::broad_requests;
use highwater_services::base::by_topic::by_topic;
use highwater_services::security::access::Resource;
use uuid::Uuid;

use crate::api::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeLogDirsRequest, _: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Describe, Resource::Cluster) {
        return context.respond(&DescribeLogDirsResponse { error_code: code.number(), ..Default::default() });
    }
    if context.server.image().topics().flat_map(|topic| &topic.partitions).nth(broad_requests::BROAD).is_none() {
        return context.respond(&describe_log_dirs(context, &request));
    }
    context.respond_broad(move |context| describe_log_dirs(context, &request))
}

fn describe_log_dirs(context: &RequestContext, request: &DescribeLogDirsRequest) -> DescribeLogDirsResponse {
    let node = context.server.node();
    let mut named: BTreeSet<(&str, i32)> = BTreeSet::new();
    for topic in request.topics.iter().flatten() {
        named.extend(topic.partitions.iter().map(|partition| (topic.topic.as_str(), *partition)));
    }

    let mut topics: BTreeMap<String, Vec<DescribeLogDirsPartition>> = BTreeMap::new();
    for partition in node.partitions() {
        let key = partition.key();
        if request.topics.is_none() || named.contains(&(key.topic.as_str(), key.partition)) {
            topics.entry(key.topic.clone()).or_default().push(DescribeLogDirsPartition {
                partition_index: key.partition,
                partition_size: i64::try_from(partition.reader().bytes()).unwrap_or(i64::MAX),
                ..DescribeLogDirsPartition::default()
            });
        }
    }

    let space = node.store().check_space();
    let result = DescribeLogDirsResult {
        log_dir: node.data_dir().display().to_string(),
        topics: topics.into_iter().map(|(name, partitions)| DescribeLogDirsTopic { name, partitions }).collect(),
        total_bytes: i64::try_from(space.total).unwrap_or(i64::MAX),
        usable_bytes: i64::try_from(space.usable()).unwrap_or(i64::MAX),
        ..DescribeLogDirsResult::default()
    };
    DescribeLogDirsResponse { results: vec![result], ..DescribeLogDirsResponse::default() }
}

pub(crate) fn alter(context: &RequestContext, request: AlterReplicaLogDirsRequest, _: &mut Actions) -> Answer {
    let denied = context.require(Operation::Alter, Resource::Cluster).err();
    let image = context.server.image();
    let node = context.server.node();
    let absolute = std::path::absolute(node.data_dir()).ok();
    let mut codes = Vec::new();
    for dir in &request.dirs {
        let path = Path::new(&dir.path);
        let is_own = path == node.data_dir() || Some(path) == absolute.as_deref();
        for topic in &dir.topics {
            for partition in &topic.partitions {
                let code = match denied {
                    Some(code) => code,
                    None if !is_own => ErrorCode::LogDirNotFound,
                    None => find_replica(&image, &topic.name, *partition, node.identity().node_id),
                };
                codes.push((topic.name.as_str(), *partition, code));
            }
        }
    }

    let topics = by_topic(codes.into_iter().map(|(name, index, code)| (name.to_owned(), Uuid::nil(), index, code)));
    let mut results = Vec::new();
    for (topic_name, _, codes) in topics {
        let mut partitions = Vec::new();
        for (partition_index, code) in codes {
            partitions.push(AlterReplicaLogDirPartitionResult { partition_index, error_code: code.number() });
        }
        results.push(AlterReplicaLogDirTopicResult { topic_name, partitions });
    }
    context.respond(&AlterReplicaLogDirsResponse { results, ..Default::default() })
}

/// Returns `ErrorCode::None` if a node has a replica of the partition, and otherwise the error to report. Kafka's tool
/// retries while it gets REPLICA_NOT_AVAILABLE.
fn find_replica(image: &Image, topic: &str, partition: i32, node_id: i32) -> ErrorCode {
    match image.topic(topic).and_then(|topic| image.partition(topic.id, partition)) {
        None => ErrorCode::UnknownTopicOrPartition,
        Some(partition) if partition.raft_id_on(node_id).is_none() => ErrorCode::ReplicaNotAvailable,
        Some(_) => ErrorCode::None,
    }
}
