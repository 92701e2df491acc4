//! The configuration of a topic: its settings, together with what its prefixes, its mirror and the feature levels add.

use super::image::{Image, ResourceType};
use super::prefix_limits::stored::PrefixLimits;
use crate::config::Settings;
use crate::config::topic::TopicConfig;

/// Minimum number of segments in each partition of a topic that uses the whole disk limit of its prefix.
const SEGMENTS_AT_LIMIT: u64 = 16;

/// The lowest value of `segment.bytes`.
const LEAST_SEGMENT_BYTES: u64 = 1 << 20;

impl Image {
    /// Returns the settings of a topic that are in force on a broker.
    pub fn topic_config(&self, topic: &str, node_id: i32, fixed: &Settings) -> TopicConfig {
        let mut config = self.config_with(self.settings(ResourceType::Topic, topic), node_id, fixed);
        self.add_disk_limits(topic, &mut config);
        TopicConfig {
            mirror: self.mirrors.config(topic),
            has_validated_batches: self.has_validated_batches(),
            ..config
        }
    }

    /// Adds the disk limits of a topic's prefixes to its settings, so that the produce path need not look them up. Also
    /// lowers the segment size to fit those limits.
    pub(super) fn add_disk_limits(&self, topic: &str, config: &mut TopicConfig) {
        config.disk_limits = self.limits.of_topic(topic).filter_map(PrefixLimits::disk).collect();
        let Some(lowest_bytes) = config.disk_limits.iter().map(|limit| limit.bytes).min() else { return };
        let Some(topic) = self.topic(topic) else { return };

        // Whole segments are the cheapest to free, and compaction takes only sealed ones.
        let replicas: u64 = topic.partitions.iter().map(|partition| partition.replicas.len() as u64).sum();
        let segment_bytes = lowest_bytes / replicas.max(1) / SEGMENTS_AT_LIMIT;
        config.segment_bytes = config.segment_bytes.min(segment_bytes.max(LEAST_SEGMENT_BYTES));
    }
}
