//! Topics, their partitions, and settings.

use std::collections::BTreeSet;

use highwater_client::admin::{ConfigEntry, RemotePartition};
use serde::Serialize;

use super::access::Operations;
use crate::json::OffsetText;
use crate::json::status::{PartitionStatus, RemoteStatus, SettingStatus, TopicStatus};

/// All topics that the user may describe.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TopicList {
    pub topics: Vec<Topic>,
    /// When the offsets were read, in milliseconds since 1970.
    pub time: i64,
    pub missing: BTreeSet<String>,
}

/// A topic in the list of all topics. A sum is null if the number of any partition is missing.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Topic {
    pub name: String,
    #[serde(flatten)]
    pub status: TopicStatus,
    /// The sum of the high watermarks.
    pub end: Option<OffsetText>,
    pub partitions: usize,
    pub replicas: usize,
    /// The number of partitions without a leader.
    pub leaderless: usize,
    /// The number of partitions with a replica that is not in sync.
    pub under_replicated: usize,
    pub records: Option<i64>,
    /// The size on the disks of the leaders.
    pub bytes: Option<i64>,
    /// The number of records on the disks of the leaders.
    pub local_records: Option<i64>,
    /// The size in the bucket, if the topic is tiered.
    pub remote_bytes: Option<i64>,
    /// The cleanup policy. It and the retention are null unless the user may describe the topic's settings.
    pub cleanup: Option<String>,
    /// -1 is unlimited.
    pub retention_ms: Option<i64>,
    /// -1 is unlimited.
    pub retention_bytes: Option<i64>,
}

/// A topic with its partitions.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TopicDetails {
    #[serde(flatten)]
    pub status: TopicStatus,
    pub partitions: Vec<Partition>,
    /// When the offsets were read, in milliseconds since 1970.
    pub time: i64,
    /// The context of the schema registry in which the topic's schemas are.
    pub schema_context: String,
    pub allowed: Operations,
    pub missing: BTreeSet<String>,
}

/// A partition of a topic.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Partition {
    pub index: i32,
    pub leader: Option<i32>,
    /// The leader epoch.
    pub epoch: i32,
    #[serde(flatten)]
    pub status: PartitionStatus,
    pub in_sync: Vec<i32>,
    /// The log start.
    pub start: Option<OffsetText>,
    /// The high watermark.
    pub end: Option<OffsetText>,
    /// The offset at which the oldest open transaction begins.
    pub open_transaction: Option<OffsetText>,
    /// The size on the leader's disk.
    pub bytes: Option<i64>,
    /// The number of records on the leader's disk.
    pub local_records: Option<i64>,
    pub remote: Option<PartitionInBucket>,
}

/// What a leader reports about a partition that uses the bucket.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Remote"))]
pub struct PartitionInBucket {
    #[serde(flatten)]
    status: RemoteStatus,
    /// The first offset on the leader's disk.
    local_start: OffsetText,
    /// The size of the tiered segments.
    bytes: i64,
    /// The size of the segments that wait for their upload.
    waiting_bytes: i64,
    /// How long the oldest segment has waited for its upload.
    waiting_ms: Option<u128>,
}

impl From<&RemotePartition> for PartitionInBucket {
    fn from(partition: &RemotePartition) -> Self {
        Self {
            status: partition.into(),
            local_start: partition.local_start.into(),
            bytes: partition.remote_bytes,
            waiting_bytes: partition.waiting_bytes,
            waiting_ms: partition.waiting_for.map(|waited| waited.as_millis()),
        }
    }
}

/// A setting of a topic, a node, a group, a mirror or a subscription.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Setting {
    name: String,
    value: Option<String>,
    /// Where the value comes from, such as `default` or `topic`.
    source: &'static str,
    documentation: Option<String>,
    is_secret: bool,
}

impl Setting {
    /// Converts a setting of a mirror or a subscription. `owner` is the source of a value that is not the default.
    pub fn of_owner(owner: &'static str, setting: SettingStatus) -> Self {
        Self::new(if setting.is_default { "default" } else { owner }, None, setting)
    }

    fn new(source: &'static str, documentation: Option<String>, setting: SettingStatus) -> Self {
        let SettingStatus { name, value, is_default: _, is_secret } = setting;
        Self { name, value, source, documentation, is_secret }
    }
}

impl From<&ConfigEntry> for Setting {
    fn from(config: &ConfigEntry) -> Self {
        Self::new(config.source, config.documentation.clone(), config.into())
    }
}
