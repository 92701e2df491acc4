//! A consumer's position in a partition.

/// The offset that a consumer returns next from a partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionPosition {
    /// The topic's name.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The next offset.
    pub offset: i64,
}

impl PartitionPosition {
    /// Names an offset in a partition.
    pub fn new(topic: impl Into<String>, partition: i32, offset: i64) -> Self {
        Self { topic: topic.into(), partition, offset }
    }
}
