//! What a node has in its bucket, for tiered storage and backups. Only Highwater has this request.

use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::DescribeRemoteStorageRequest;
use highwater_protocol::message::describe_remote_storage_response::{self as wire, DescribedBucket};
use uuid::Uuid;

use super::Admin;
use crate::cluster::Needs;
use crate::error::{Result, check_code};

/// The result of [`Admin::describe_remote_storage`]. Ages are by the clock of the node.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RemoteStorage {
    /// The node's bucket, if it was asked for.
    pub bucket: Option<NodeBucket>,
    /// The partitions that the node leads, if they are tiered or being restored, or if backups are on.
    pub partitions: Vec<RemotePartition>,
}

/// The bucket, as one node sees it.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct NodeBucket {
    /// The node's `remote.bucket`, if it has one.
    pub url: Option<String>,
    /// Whether a topic is tiered, backups are on, or the cluster is being restored.
    pub is_needed: bool,
    /// Why the node cannot use the bucket.
    pub problem: Option<String>,
    /// Which cluster may change the objects.
    pub owner: BucketOwner,
    /// The ids of the clusters that this one was restored from, and has not taken over.
    pub origins: Vec<Uuid>,
    /// Whether a restore of the whole cluster has begun, and is not finished.
    pub is_restoring: bool,
    /// The node's `remote.backup.ms`, if backups are on.
    pub backup_interval: Option<Duration>,
    /// The backup of the cluster's state, if this node is the controller and backups are on.
    pub backup: Option<Backup>,
    /// The age of the backup of the cluster's state. While there is no controller, each node reads that from the
    /// bucket.
    pub backup_age: Option<Duration>,
    /// Why the last backup of the cluster's state failed.
    pub backup_failure: Option<String>,
    /// How long ago a read of old records last failed, and why.
    pub read_failure: Option<ReadFailure>,
}

/// The owner of a bucket's objects according to its `owner` object, which decides whether a cluster may change them.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum BucketOwner {
    /// The node has not read the bucket's `owner` object yet.
    #[default]
    Unknown,
    /// The objects belong to this cluster.
    Ours,
    /// The bucket has no `owner` object.
    Missing,
    /// Another cluster has written the `owner` object. That cluster has the same id as this one if either runs on a
    /// copy of the other's disks. There is no id if the object is damaged.
    Foreign(Option<Uuid>),
}

/// The status of the backup of a partition, or of the cluster's state.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Backup {
    /// The time between two backups.
    pub interval: Duration,
    /// The age of the backup: everything older is in the bucket. A new leader does not know it before its first backup.
    pub age: Option<Duration>,
    /// How long the node has been the leader.
    pub led_for: Duration,
}

/// A partition, as its leader sees it.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RemotePartition {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The node that leads the partition.
    pub leader: i32,
    /// Whether the topic has `remote.storage.enable=true`.
    pub is_tiered: bool,
    /// Whether the topic has `remote.log.copy.disable=true`, which turns off both tiered uploads and backups.
    pub is_copy_disabled: bool,
    /// Whether the partition is being restored, and serves no clients yet.
    pub is_restoring: bool,
    /// The size of the log on the leader's disk.
    pub local_bytes: i64,
    /// The first offset on the leader's disk.
    pub local_start: i64,
    /// The size of the tiered segments. The newest of them are also on the disk.
    pub remote_bytes: i64,
    /// The offset after the last tiered segment.
    pub remote_end: Option<i64>,
    /// The number of tiered segments.
    pub objects: i32,
    /// The size of the sealed segments that are not tiered yet.
    pub waiting_bytes: i64,
    /// How long sealed segments have been waiting for their upload without any upload succeeding.
    pub waiting_for: Option<Duration>,
    /// The state of the partition's backup, if it gets one.
    pub backup: Option<Backup>,
    /// Why the leader's last work in the bucket failed.
    pub failure: Option<String>,
}

impl Backup {
    /// Returns the age of the last backup or, if that is unknown, how long the node has been the leader.
    pub fn age_or_wait(&self) -> Duration {
        self.age.unwrap_or(self.led_for)
    }
}

/// A node's last failure to read old records from the bucket.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReadFailure {
    /// How long ago the read failed.
    pub age: Duration,
    /// Why it failed.
    pub reason: String,
}

/// What [`Admin::describe_remote_storage`] returns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RemoteDetail {
    /// Reports what each partition has in tiered storage, without the state of the bucket itself.
    Partitions,
    /// Also the state of the bucket itself. This needs the permission to describe the cluster.
    WithBucket,
}

impl Admin {
    /// Returns what a node has in its bucket for the partitions that it leads: of these topics, or of all that the client may
    /// describe.
    ///
    /// The result is empty for Apache Kafka, and for a release without tiered storage.
    pub async fn describe_remote_storage(
        &self,
        node: i32,
        topics: Option<&[&str]>,
        detail: RemoteDetail,
    ) -> Result<RemoteStorage> {
        let connection = self.client.connection(node).await?;
        if connection.version(ApiKey::DescribeRemoteStorage).is_err() {
            return Ok(RemoteStorage::default());
        }

        let topics = topics.map(|names| names.iter().map(|name| (*name).to_owned()).collect());
        let include_bucket = detail == RemoteDetail::WithBucket;
        let response = connection.call(&DescribeRemoteStorageRequest { topics, include_bucket }).await?;
        let action = || format!("describing the remote storage of node {node}");
        let checked = check_code(response.error_code, action, response.error_message.as_deref());
        checked.needs(&self.client, Operation::Describe, "")?;

        let mut partitions = Vec::new();
        for topic in &response.topics {
            let action = || format!("describing the remote storage of topic {}", topic.name);
            check_code(topic.error_code, action, None).needs(&self.client, Operation::Describe, &topic.name)?;
            partitions.extend(topic.partitions.iter().map(|partition| partition_of(node, topic, partition)));
        }
        Ok(RemoteStorage { bucket: response.bucket.map(bucket_of), partitions })
    }
}

fn bucket_of(bucket: DescribedBucket) -> NodeBucket {
    let owner = match bucket.ownership.as_str() {
        "ours" => BucketOwner::Ours,
        "missing" => BucketOwner::Missing,
        "foreign" => BucketOwner::Foreign(Some(bucket.owner_cluster_id).filter(|id| !id.is_nil())),
        _ => BucketOwner::Unknown,
    };
    NodeBucket {
        url: bucket.url,
        is_needed: bucket.is_needed,
        problem: bucket.problem,
        owner,
        origins: bucket.foreign_origins,
        is_restoring: bucket.is_restoring,
        backup_interval: duration(bucket.backup_interval_ms),
        backup: backup_of(bucket.backup_interval_ms, bucket.backup_age_ms, bucket.led_ms),
        backup_age: duration(bucket.backup_age_ms),
        backup_failure: bucket.backup_failure,
        read_failure: duration(bucket.read_failure_age_ms)
            .zip(bucket.read_failure)
            .map(|(age, reason)| ReadFailure { age, reason }),
    }
}

fn partition_of(leader: i32, topic: &wire::RemoteTopic, partition: &wire::RemotePartition) -> RemotePartition {
    RemotePartition {
        topic: topic.name.clone(),
        partition: partition.partition,
        leader,
        is_tiered: topic.is_tiered,
        is_copy_disabled: topic.is_copy_disabled,
        is_restoring: partition.is_restoring,
        local_bytes: partition.local_bytes,
        local_start: partition.local_start_offset,
        remote_bytes: partition.remote_bytes,
        remote_end: Some(partition.remote_end_offset).filter(|offset| *offset >= 0),
        objects: partition.objects,
        waiting_bytes: partition.waiting_bytes,
        waiting_for: duration(partition.waiting_ms),
        backup: backup_of(topic.backup_interval_ms, partition.backup_age_ms, partition.led_ms),
        failure: partition.failure.clone(),
    }
}

fn backup_of(interval_ms: i64, age_ms: i64, led_ms: i64) -> Option<Backup> {
    Some(Backup { interval: duration(interval_ms)?, age: duration(age_ms), led_for: duration(led_ms)? })
}

/// Converts milliseconds to a duration. A negative number stands for none.
fn duration(ms: i64) -> Option<Duration> {
    u64::try_from(ms).ok().map(Duration::from_millis)
}
