//! Keeps a copy from writing keys to other partitions than the producers of its target use.
//!
//! A copied record keeps its partition number. That is right for a key only if the source and the target have the same
//! number of partitions. Otherwise the key's later records land elsewhere: out of order, and out of reach of
//! compaction. If the source cannot be looked up, the key has to be where one of the usual partitioners would put it.

use std::collections::HashMap;
use std::sync::Arc;

use highwater_client::Partitioner;
use highwater_client::admin::Admin;
use highwater_common::record::CliRecord;
use highwater_common::wording;

use super::topics::Source;

/// The default partitioners of the Java client, librdkafka and Sarama.
const USUAL_PARTITIONERS: [Partitioner; 3] = [Partitioner::Murmur2, Partitioner::Consistent, Partitioner::Fnv1a];

/// Checks the partitions of copied records that have keys.
pub(super) struct CopiedKeys {
    target: Admin,
    /// The cluster that `--source` names.
    source: Option<Admin>,
    /// By the names of the source topic and the target topic.
    counts: HashMap<(Arc<str>, Arc<str>), PartitionCounts>,
}

/// The numbers of partitions of a copy's two topics, as far as they are known.
#[derive(Clone, Copy)]
struct PartitionCounts {
    source: Option<i32>,
    target: Option<i32>,
}

impl CopiedKeys {
    pub(super) fn new(target: Admin, source: Option<Admin>) -> Self {
        Self { target, source, counts: HashMap::new() }
    }

    /// Returns the reason why the record's key does not belong into the partition that the record names, if any.
    pub(super) async fn objection(&mut self, record: &CliRecord, source: &Source) -> Option<String> {
        let key = record.key.as_deref().filter(|key| source.is_copied && !key.is_empty())?;
        let partition = record.partition?;
        let counts = self.counts(&source.topic, &record.topic).await;
        // The producer reports a missing topic.
        let target_count = counts.target?;

        let topic = &record.topic;
        let partitions = wording::count(target_count, "partition");
        match counts.source {
            Some(source_count) if source_count == target_count => None,
            Some(source_count) => Some(format!(
                "{topic} has {partitions} and {} has {source_count}, so its producers would write the copied keys to \
                 other partitions",
                source.topic
            )),
            None if USUAL_PARTITIONERS
                .iter()
                .any(|usual| usual.partition(Some(key), target_count) == Some(partition)) =>
            {
                None
            }
            None => Some(format!(
                "{topic} has {partitions}, so no usual partitioner would write this key to partition {partition}"
            )),
        }
    }

    async fn counts(&mut self, source: &Arc<str>, target: &Arc<str>) -> PartitionCounts {
        let names = (Arc::clone(source), Arc::clone(target));
        if let Some(counts) = self.counts.get(&names) {
            return *counts;
        }

        let source = match &self.source {
            Some(cluster) => partition_count(cluster, source).await,
            // The records come from a file or from another cluster.
            None if source == target => None,
            None => partition_count(&self.target, source).await,
        };
        let counts = PartitionCounts { source, target: partition_count(&self.target, target).await };
        self.counts.insert(names, counts);
        counts
    }
}

async fn partition_count(admin: &Admin, topic: &str) -> Option<i32> {
    let described = admin.describe_topic(topic).await.ok()?;
    i32::try_from(described.partitions.len()).ok()
}
