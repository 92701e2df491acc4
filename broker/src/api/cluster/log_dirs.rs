//! AlterReplicaLogDirs (key 34). Version 1 equals 0, and version 2 is flexible.
//!
//! A node has one data directory, so each of its replicas is already where it can be, and nothing changes. Kafka's tool for
//! reassignments sends this for every plan that names a directory.

use std::path::Path;

use highwater_core::controller::image::Image;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use highwater_protocol::message::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse};
use uuid::Uuid;

use crate::api::{Answer, RequestContext};
use crate::base::by_topic::by_topic;
use crate::security::access::Resource;

pub(crate) fn alter(context: &RequestContext, request: &AlterReplicaLogDirsRequest) -> Answer {
    let denied = context.require(Operation::Alter, Resource::Cluster).err();
    let (image, node) = (context.shell.image(), &context.shell.node);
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
