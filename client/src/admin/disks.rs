//! The disks of a node. Only Highwater reports them.

use std::time::Duration;

use highwater_protocol::message::describe_nodes_response::DescribedDisk;

/// A disk of a node, as measured in the last few seconds. Sizes are those that `df` shows.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct NodeDisk {
    /// Whether the disk holds only the node's journal. Otherwise it holds the data directory.
    pub is_journal: bool,
    /// The node's directory on the disk.
    pub path: String,
    /// The size of the disk.
    pub total_bytes: i64,
    /// The bytes in use, including the files of other programs.
    pub used_bytes: i64,
    /// The free bytes, without those that the file system reserves for root.
    pub free_bytes: i64,
    /// The time until the node rejects records at the recent rate. `None` if the disk is not filling steadily.
    pub time_to_full: Option<Duration>,
    /// Whether the disk has passed the node's `disk.warning.percent` or `disk.warning.ms`.
    pub needs_space: bool,
}

impl NodeDisk {
    /// Returns the share of the disk that is in use, in percent. It is rounded up, as in `df`.
    pub fn used_percent(&self) -> u8 {
        let used = u128::try_from(self.used_bytes).unwrap_or(0);
        let free = u128::try_from(self.free_bytes).unwrap_or(0);
        u8::try_from((100 * used).div_ceil((used + free).max(1))).unwrap_or(100)
    }

    pub(super) fn of(disk: DescribedDisk) -> Self {
        Self {
            is_journal: disk.kind == "journal",
            path: disk.path,
            total_bytes: disk.total_bytes,
            used_bytes: disk.used_bytes,
            free_bytes: disk.free_bytes,
            time_to_full: u64::try_from(disk.time_to_full_ms).ok().map(Duration::from_millis),
            needs_space: disk.needs_space,
        }
    }
}
