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
use uuid::Uuid;

use crate::api::request::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::base::broad_requests;
use crate::base::by_topic::by_topic;
use crate::security::access::Resource;

pub(crate) fn describe(context: &RequestContext, request: DescribeLogDirsRequest, _: &mut Actions) -> Answer {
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

pub(crate) fn alter(context: &RequestContext, request: AlterReplicaLogDirsRequest, _: &mut Actions) -> Answer {
    let denied = context.require(Operation::Alter, Resource::Cluster).err();
    let image = context.shell.image();
    let node = &context.shell.node;
    let absolute = std::path::absolute(node.data_dir()).ok();
    let mut codes = Vec::new();
    for dir in &request.dirs {
        let path = Path::new(&dir.path);
        let is_own = path == node.data_dir() || Some(path) == absolute.as_deref();
        let of_all = denied.or((!is_own).then_some(ErrorCode::LogDirNotFound));
        for topic in &dir.topics {
            for partition in &topic.partitions {
                let code =
                    of_all.unwrap_or_else(|| find_replica(&image, &topic.name, *partition, node.identity().node_id));
                codes.push((topic.name.as_str(), *partition, code));
            }
        }
    }

    let partition = |(partition_index, code): (i32, ErrorCode)| AlterReplicaLogDirPartitionResult {
        partition_index,
        error_code: code.number(),
    };
    let topics = by_topic(codes.into_iter().map(|(name, index, code)| (name.to_owned(), Uuid::nil(), index, code)));
    let results = topics.into_iter().map(|(topic_name, _, partitions)| AlterReplicaLogDirTopicResult {
        topic_name,
        partitions: partitions.into_iter().map(partition).collect(),
    });
    context.respond(&AlterReplicaLogDirsResponse { results: results.collect(), ..Default::default() })
}

/// Returns whether a node has a replica, as an error code. Kafka's tool asks again while the replica is not available.
fn find_replica(image: &Image, topic: &str, partition: i32, node_id: i32) -> ErrorCode {
    match image.topic(topic).and_then(|topic| image.partition(topic.id, partition)) {
        None => ErrorCode::UnknownTopicOrPartition,
        Some(partition) if partition.raft_id_on(node_id).is_none() => ErrorCode::ReplicaNotAvailable,
        Some(_) => ErrorCode::None,
    }
}
