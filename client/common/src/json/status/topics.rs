//! Topics and their partitions.

use highwater_client::{Partition, Topic};
use serde::Serialize;

/// A topic, in a list or alone.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TopicStatus {
    id: String,
    is_internal: bool,
}

impl From<&Topic> for TopicStatus {
    fn from(topic: &Topic) -> Self {
        Self { id: topic.id.to_string(), is_internal: topic.is_internal }
    }
}

/// A partition of a topic.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PartitionStatus {
    /// The nodes that have a replica.
    replicas: Vec<i32>,
}

impl From<&Partition> for PartitionStatus {
    fn from(partition: &Partition) -> Self {
        Self { replicas: partition.replicas.clone() }
    }
}
