//! The offsets that a table covers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// How far a topic is archived. The table has every record below these offsets exactly once, except those in `lost`,
/// and no other record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offsets {
    /// The id of the archived topic, or empty if the cluster has no topic ids.
    pub topic_id: String,
    /// The next position to archive in each partition.
    pub next: BTreeMap<i32, Position>,
    /// The offset ranges that could not be archived, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<LostRange>,
    /// Whether the table also has rows of a truncated or replaced log, so that an offset may be there twice.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub repeats: bool,
    /// One checksummed record from each of the most recently read partitions, the oldest first. They show whether the
    /// topic still has the same log.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub witnesses: Vec<Witness>,
}

/// One of the last archived records of a partition. In JSON it is `[partition, offset, checksum]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(i32, i64, u32)", into = "(i32, i64, u32)")]
pub struct Witness {
    pub partition: i32,
    pub offset: i64,
    /// The CRC-32 of its timestamp, key and value.
    pub checksum: u32,
}

/// A consumer's position. In JSON it is `[offset, epoch]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(i64, i32)", into = "(i64, i32)")]
pub struct Position {
    pub offset: i64,
    /// The leader epoch of the record before this position, or -1.
    pub epoch: i32,
}

/// Records that were unreadable, or deleted before they were archived: `from..to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostRange {
    pub partition: i32,
    pub from: i64,
    pub to: i64,
}

impl From<(i64, i32)> for Position {
    fn from((offset, epoch): (i64, i32)) -> Self {
        Self { offset, epoch }
    }
}

impl From<Position> for (i64, i32) {
    fn from(position: Position) -> Self {
        (position.offset, position.epoch)
    }
}

impl From<(i32, i64, u32)> for Witness {
    fn from((partition, offset, checksum): (i32, i64, u32)) -> Self {
        Self { partition, offset, checksum }
    }
}

impl From<Witness> for (i32, i64, u32) {
    fn from(witness: Witness) -> Self {
        (witness.partition, witness.offset, witness.checksum)
    }
}
