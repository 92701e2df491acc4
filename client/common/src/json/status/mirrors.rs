//! Mirrors, and the partitions that they copy.

use highwater_client::admin::{Mirror, MirrorFinding, MirroredPartition, MirroredTopic};
use serde::Serialize;

use crate::mirror::{self, Progress};

/// A mirror, with the sums of its topics.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MirrorStatus {
    #[serde(flatten)]
    progress: Progress,
    /// The addresses of the source cluster.
    source: Option<String>,
    topic_count: usize,
}

impl From<&Mirror> for MirrorStatus {
    fn from(mirror: &Mirror) -> Self {
        Self {
            progress: Progress::of_mirror(mirror),
            source: mirror.setting("source").map(str::to_owned),
            topic_count: mirror.topics.len(),
        }
    }
}

/// A partition that a mirror copies.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "MirroredPartition"))]
pub struct MirroredPartitionStatus<Offset> {
    partition: i32,
    state: &'static str,
    /// The leader that copies the partition, if it has reported.
    node: Option<i32>,
    /// The offset after the last copied record.
    copied_end: Option<Offset>,
    /// The number of offsets that are not copied yet.
    lag: Option<i64>,
    /// How far the copy is behind its source in time.
    lag_ms: Option<i64>,
    /// Why the partition is not being copied.
    error: Option<String>,
}

impl<Offset: From<i64>> MirroredPartitionStatus<Offset> {
    pub fn new(topic: &MirroredTopic, partition: &MirroredPartition) -> Self {
        Self {
            partition: partition.partition,
            state: mirror::partition_state(topic, partition),
            node: partition.node,
            copied_end: partition.copied_end.map(Offset::from),
            lag: partition.lag(),
            lag_ms: partition.lag_ms,
            error: partition.error.clone(),
        }
    }
}

/// Something that a mirror does not copy, or that will not work in this cluster.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Finding {
    #[cfg_attr(test, schemars(schema_with = "crate::json::generated::names::severity"))]
    severity: &'static str,
    /// The type of the affected thing, such as `topic`.
    kind: String,
    /// The name of the affected thing.
    name: String,
    message: String,
}

impl From<&MirrorFinding> for Finding {
    fn from(finding: &MirrorFinding) -> Self {
        Self {
            severity: mirror::severity(finding.severity),
            kind: finding.kind.clone(),
            name: finding.name.clone(),
            message: finding.message.clone(),
        }
    }
}
