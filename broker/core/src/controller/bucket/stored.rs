//! The bucket in the controller's log. Fields may be added, but never changed or removed.

use prost::{Message, Oneof};

use crate::config::Settings;
use crate::controller::uptime::Uptime;

/// The current backup series. A new series begins whenever a log has lost entries, so that its backups do not overwrite
/// more complete ones.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct History {
    /// The number of the series. The first is 0.
    #[prost(uint32, tag = "1")]
    pub number: u32,
    /// The sequence number of the last backup of the controller's state. It is committed before the backup is written,
    /// so a controller with a lower number has lost entries.
    #[prost(uint64, tag = "2")]
    pub saved_state: u64,
}

/// The random tokens in the bucket's `owner` object, which distinguish this cluster from one that was started from a
/// copy of its disks.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Owner {
    /// The bucket in which `owner` was created.
    #[prost(string, tag = "1")]
    pub url: String,
    /// The last tokens, the newest last.
    #[prost(fixed64, repeated, tag = "2")]
    pub tokens: Vec<u64>,
    /// Whether the `owner` object may be created if it is missing.
    #[prost(bool, tag = "3")]
    pub is_new: bool,
    /// Whether the `owner` object is to be overwritten whatever it contains, also in the folders of the origins.
    #[prost(bool, tag = "4")]
    pub takes_over: bool,
    /// Counts the times that another cluster may have written to this cluster's folder. Each increase makes partition
    /// leaders check their backups again.
    #[prost(uint32, tag = "5")]
    pub intrusions: u32,
}

/// A deleted topic, with what a restore needs.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct DeletedTopic {
    /// The topic's id.
    #[prost(bytes = "vec", tag = "1")]
    pub id: Vec<u8>,
    /// The topic's name.
    #[prost(string, tag = "2")]
    pub name: String,
    /// The number of the topic's partitions.
    #[prost(uint32, tag = "3")]
    pub partitions: u32,
    /// The topic's replication factor.
    #[prost(uint32, tag = "4")]
    pub replicas: u32,
    /// The topic's own settings.
    #[prost(btree_map = "string, string", tag = "5")]
    pub settings: Settings,
    /// When the topic was deleted, in ms since 1970. `remote.delete.delay.ms` does not count from this, because clocks
    /// may be wrong.
    #[prost(int64, tag = "6")]
    pub deleted_at: i64,
    /// How often the wait for `remote.delete.delay.ms` was restarted.
    #[prost(uint32, tag = "7")]
    pub revision: u32,
    /// The [`Uptime::stamp`] at which the wait for `remote.delete.delay.ms` last started, or 0 if the uptime was not
    /// counted then.
    #[prost(uint64, tag = "8")]
    pub waits_since: u64,
}

/// The state in which all replicas of a restored partition begin. The default is that of a new partition.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Beginning {
    /// The log start.
    #[prost(int64, tag = "1")]
    pub log_start: i64,
    /// The offset of the first record on the disk.
    #[prost(int64, tag = "2")]
    pub next_offset: i64,
    /// The term before the first election.
    #[prost(uint64, tag = "3")]
    pub term: u64,
}

/// The initial offsets and terms of a restored topic's partitions.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Beginnings {
    /// The topic's id.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// The initial offsets and term of each partition, in the order of the partition numbers.
    #[prost(message, repeated, tag = "2")]
    pub partitions: Vec<Beginning>,
}

/// The clusters that this one was restored from.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Origins {
    /// The ids of the clusters.
    #[prost(bytes = "vec", repeated, tag = "1")]
    pub cluster_ids: Vec<Vec<u8>>,
}

/// A change in the controller's log.
#[derive(Clone, PartialEq, Oneof)]
pub(in crate::controller) enum BucketChange {
    #[prost(message, tag = "1")]
    Owner(Owner),
    #[prost(message, tag = "2")]
    Origins(Origins),
    #[prost(message, tag = "3")]
    Deleted(DeletedTopic),
    #[prost(bytes, tag = "4")]
    Emptied(Vec<u8>),
    #[prost(message, tag = "5")]
    Beginnings(Beginnings),
    #[prost(message, tag = "6")]
    History(History),
    #[prost(message, tag = "7")]
    Uptime(Uptime),
}

#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct StoredBucketChange {
    #[prost(oneof = "BucketChange", tags = "1, 2, 3, 4, 5, 6, 7")]
    pub(in crate::controller) change: Option<BucketChange>,
}

impl Beginning {
    /// Whether the partition comes from a backup.
    pub fn is_restored(&self) -> bool {
        self.term > 0
    }
}
