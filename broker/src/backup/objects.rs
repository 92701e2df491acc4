//! The objects of a backup that belong to no partition. Fields may be added, but never changed or removed.
//!
//! ```text
//! <cluster id>/backup/state-<term>      topics, settings, ACLs, quotas, schemas, subscriptions
//! <cluster id>/backup/groups-<term>     the offsets of groups and queues
//! <cluster id>/restore-<run>            what a restore into this cluster has decided to do
//! ```
//!
//! The term is that of the controller's leader, and the highest one counts. So a deposed leader replaces nothing of its successor.

use highwater_core::controller::backup::SavedState;
use highwater_core::controller::restore::Step;
use highwater_core::group::SavedGroup;
use highwater_node::bucket::{Bucket, BucketError};
use highwater_node::tiering::{cluster_key, seal, unseal};
use highwater_protocol::ids::LeaderEpoch;
use prost::Message;
use uuid::Uuid;

use super::{Report, compute};

/// How often a reader lists the folder, because a new leader may delete what it has just found.
const READ_ATTEMPTS: usize = 3;

/// The state of a cluster.
#[derive(Clone, PartialEq, Message)]
pub(super) struct StateObject {
    #[prost(int64, tag = "1")]
    pub(super) saved_at: i64,
    /// `remote.backup.ms`
    #[prost(int64, tag = "2")]
    pub(super) interval_ms: i64,
    #[prost(message, required, tag = "3")]
    pub(super) state: SavedState,
    /// The ids of the topics with a partition whose backup was overdue. Its manifest cannot tell that from being idle.
    #[prost(bytes = "vec", repeated, tag = "4")]
    pub(super) overdue: Vec<Vec<u8>>,
}

/// The groups of a cluster.
#[derive(Clone, PartialEq, Message)]
pub(super) struct GroupsObject {
    /// One for each partition of `__consumer_offsets`.
    #[prost(message, repeated, tag = "1")]
    pub(super) coordinators: Vec<Coordinator>,
    /// The run of the restore into this cluster, or 0. What was saved before a restore is worthless after it.
    #[prost(fixed64, tag = "2")]
    pub(super) run: u64,
}

/// The groups of one coordinator.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Coordinator {
    /// When it last answered; 0 if it never has.
    #[prost(int64, tag = "1")]
    pub(super) saved_at: i64,
    #[prost(message, repeated, tag = "2")]
    pub(super) groups: Vec<SavedGroup>,
}

/// All that a restore does after its first step. A second attempt continues with this, even if the backup has changed since.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Script {
    #[prost(message, repeated, tag = "1")]
    pub(super) steps: Vec<Step>,
    /// Their offsets are within the restored partitions.
    #[prost(message, repeated, tag = "2")]
    pub(super) groups: Vec<SavedGroup>,
    #[prost(message, required, tag = "3")]
    pub(super) report: Report,
    /// The time of the backup.
    #[prost(int64, tag = "4")]
    pub(super) saved_at: i64,
}

/// An object that each leader of the controller writes under its own term.
pub(super) trait TermObject: Message + Default + 'static {
    const PREFIX: &str;
}

impl TermObject for StateObject {
    const PREFIX: &str = "state-";
}

impl TermObject for GroupsObject {
    const PREFIX: &str = "groups-";
}

impl StateObject {
    /// Returns the time before which a part of the backup counts as older than the rest.
    pub(super) fn old_ms(&self) -> i64 {
        self.saved_at.saturating_sub(overdue_ms(self.interval_ms))
    }

    /// Whether its cluster has missed no backup so far.
    pub(super) fn is_recent(&self, now_ms: i64) -> bool {
        now_ms.saturating_sub(self.saved_at) < overdue_ms(self.interval_ms)
    }
}

/// Returns the age from which on a part of a backup should have been written again.
pub(super) fn overdue_ms(interval_ms: i64) -> i64 {
    interval_ms.saturating_mul(2).saturating_add(5000)
}

pub(super) fn folder(cluster_id: Uuid) -> String {
    cluster_key(cluster_id, "backup")
}

pub(super) fn key_of<M: TermObject>(cluster_id: Uuid, term: LeaderEpoch) -> String {
    format!("{}/{}{:010}", folder(cluster_id), M::PREFIX, term.0)
}

pub(super) fn term_of(key: &str) -> Option<LeaderEpoch> {
    let (_, digits) = key.rsplit_once('-').filter(|(_, digits)| digits.len() == 10)?;
    digits.parse().ok().map(LeaderEpoch)
}

pub(super) fn script_key(cluster_id: Uuid, run: u64) -> String {
    cluster_key(cluster_id, &format!("restore-{run:016x}"))
}

/// Returns the object of the highest term, if there is any.
pub(super) async fn read_newest<M: TermObject>(
    bucket: &dyn Bucket,
    cluster_id: Uuid,
) -> Result<Option<M>, BucketError> {
    let prefix = format!("{}/{}", folder(cluster_id), M::PREFIX);
    let mut attempts = 1;
    loop {
        let keys = bucket.list(&folder(cluster_id)).await?.into_iter().map(|listed| listed.key);
        let Some(key) = keys
            .filter(|key| key.len() == prefix.len() + 10 && key.starts_with(&prefix) && term_of(key).is_some())
            .max()
        else {
            return Ok(None);
        };
        match read(bucket, key).await {
            Err(BucketError::NotFound(_)) if attempts < READ_ATTEMPTS => attempts += 1,
            object => return object.map(Some),
        }
    }
}

pub(super) async fn read<M: Message + Default + 'static>(bucket: &dyn Bucket, key: String) -> Result<M, BucketError> {
    let bytes = bucket.get(&key, None).await?;
    compute(move || unseal(&key, bytes)).await
}

/// Writes an object, and hands it back.
pub(super) async fn write<M: Message + 'static>(bucket: &dyn Bucket, key: &str, object: M) -> Result<M, BucketError> {
    let (bytes, object) = compute(move || (seal(&object), object)).await;
    bucket.put(key, bytes).await.map(|()| object)
}
