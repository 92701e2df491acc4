//! Assigns partitions to a consumer without a group.

use highwater_client::{ConsumerBuilder, StartFrom};

/// Adds a partition that is read from an offset on.
pub fn assign_from(builder: ConsumerBuilder, topic: &str, partition: i32, offset: i64) -> ConsumerBuilder {
    builder.assign(topic, [partition]).start_partition_from(topic, partition, StartFrom::Offset(offset))
}
