//! The objects of a backup that belong to no partition. Fields may be added, but never changed or removed.
//!
//! ```text
//! <cluster id>/backup/state-<name>      topics, settings, ACLs, quotas, schemas, subscriptions
//! <cluster id>/backup/groups-<name>     the offsets of groups and queues
//! <cluster id>/backup/heartbeat         when both were last found unchanged, and how far each partition was
//! <cluster id>/restore-<run>            what a restore into this cluster has decided to do
//! ```

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::controller::backup::SavedState;
use highwater_core::controller::restore::Step;
use highwater_core::group::SavedGroup;
use highwater_node::bucket::{Bucket, BucketError};
use highwater_node::tiering::{BackupName, RestorePoint, SavedGarbage, cluster_key, seal, unseal};
use prost::Message;
use uuid::Uuid;

use super::times::{Reaches, SavedReach};
use super::{Report, compute};

/// The bucket object with a backup of a cluster's state: its topics, settings, ACLs, quotas, schemas and subscriptions.
#[derive(Clone, PartialEq, Message)]
pub(super) struct StateObject {
    #[prost(int64, tag = "1")]
    pub(super) saved_at: i64,
    /// The value of `remote.backup.ms` at the time of the backup.
    #[prost(int64, tag = "2")]
    pub(super) interval_ms: i64,
    #[prost(message, required, tag = "3")]
    pub(super) state: SavedState,
    /// The ids of the topics with a partition whose backup was overdue. A manifest alone does not show whether its
    /// partition is overdue or just idle.
    #[prost(bytes = "vec", repeated, tag = "4")]
    pub(super) overdue: Vec<Vec<u8>>,
    /// The value of `remote.delete.delay.ms` at the time of the backup.
    #[prost(int64, tag = "5")]
    pub(super) delete_delay_ms: i64,
}

/// The bucket object that records when a state backup was last found to be current. Unlike the other backup objects, it
/// is overwritten.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Heartbeat {
    #[prost(int64, tag = "1")]
    pub(super) saved_at: i64,
    /// The name of the state backup that was current at `saved_at`.
    #[prost(string, tag = "2")]
    pub(super) state: String,
    #[prost(message, repeated, tag = "3")]
    pub(super) reaches: Vec<SavedReach>,
    /// Since when the replaced backups of state and groups have waited for their deletion.
    #[prost(message, optional, tag = "4")]
    pub(super) replaced: Option<SavedGarbage>,
}

/// The bucket object with a backup of the offsets of a cluster's groups.
#[derive(Clone, PartialEq, Message)]
pub(super) struct GroupsObject {
    /// The groups of each coordinator, in the order of the partitions of `__consumer_offsets`.
    #[prost(message, repeated, tag = "1")]
    pub(super) coordinators: Vec<Coordinator>,
    /// The id of the restore run into this cluster, or 0 if there was none. Groups that were saved before a restore are
    /// invalid after it.
    #[prost(fixed64, tag = "2")]
    pub(super) run: u64,
}

/// The backed-up groups of one group coordinator.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Coordinator {
    /// When the coordinator last answered a backup's request, or 0 if it never has.
    #[prost(int64, tag = "1")]
    pub(super) saved_at: i64,
    #[prost(message, repeated, tag = "2")]
    pub(super) groups: Vec<SavedGroup>,
    /// Whether the coordinator answered for this backup. If so, its groups were unchanged until the next backup of the
    /// groups.
    #[prost(bool, tag = "3")]
    pub(super) is_current: bool,
}

/// Everything that a cluster restore does after its first step, as stored in the bucket. A second attempt continues
/// with this script, even if the backup has changed since.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Script {
    #[prost(message, repeated, tag = "1")]
    pub(super) steps: Vec<Step>,
    /// The groups to restore, with their offsets clamped to the restored partitions.
    #[prost(message, repeated, tag = "2")]
    pub(super) groups: Vec<SavedGroup>,
    #[prost(message, required, tag = "3")]
    pub(super) report: Report,
    /// The time of the source cluster's newest backup.
    #[prost(int64, tag = "4")]
    pub(super) saved_at: i64,
    /// The time of the [`RestorePoint`] that is being restored, if one was given.
    #[prost(int64, optional, tag = "5")]
    pub(super) at_ms: Option<i64>,
    #[prost(uint32, optional, tag = "6")]
    pub(super) history: Option<u32>,
}

/// One listing of the backups of a cluster's state and groups.
pub(super) struct Index {
    pub(super) cluster_id: Uuid,
    pub(super) states: BTreeSet<BackupName>,
    pub(super) groups: BTreeSet<BackupName>,
}

impl Index {
    pub(super) async fn list(bucket: &dyn Bucket, cluster_id: Uuid) -> Result<Self, BucketError> {
        let mut index = Self { cluster_id, states: BTreeSet::new(), groups: BTreeSet::new() };
        for object in bucket.list(&cluster_key(cluster_id, "backup")).await? {
            match object.key.rsplit('/').next().and_then(|name| name.split_once('-')) {
                Some(("state", name)) => index.states.extend(BackupName::parse(name)),
                Some(("groups", name)) => index.groups.extend(BackupName::parse(name)),
                _ => {}
            }
        }
        Ok(index)
    }

    /// Reads the state backup at a restore point, if there is one. Its `saved_at` is the last time at which it is known
    /// to have been current.
    pub(super) async fn state(
        &self,
        bucket: &dyn Bucket,
        point: RestorePoint,
    ) -> Result<Option<StateObject>, BucketError> {
        let Some(name) = point.choose(self.states.iter().copied()) else { return Ok(None) };
        let mut state: StateObject = read(bucket, state_key(self.cluster_id, name)).await?;
        if name.is_reused() {
            return Ok(point.includes(state.saved_at).then_some(state));
        }

        let heartbeat = self.heartbeat(bucket).await?;
        if heartbeat.state == name.to_string() {
            state.saved_at = state.saved_at.max(heartbeat.saved_at.min(point.at_ms.unwrap_or(i64::MAX)));
        }
        Ok(Some(state))
    }

    /// Returns the backup progress of each partition, as the cluster's last backup heartbeat has recorded it.
    pub(super) async fn reaches(&self, bucket: &dyn Bucket) -> Result<Reaches, BucketError> {
        let mut reaches = Reaches::default();
        reaches.add_saved(&self.heartbeat(bucket).await?.reaches);
        Ok(reaches)
    }

    pub(super) async fn heartbeat(&self, bucket: &dyn Bucket) -> Result<Heartbeat, BucketError> {
        match read(bucket, heartbeat_key(self.cluster_id)).await {
            Err(BucketError::NotFound(_) | BucketError::Damaged(_)) => Ok(Heartbeat::default()),
            heartbeat => heartbeat,
        }
    }

    pub(super) async fn groups(
        &self,
        bucket: &dyn Bucket,
        point: RestorePoint,
    ) -> Result<Option<GroupsObject>, BucketError> {
        let Some(name) = point.choose(self.groups.iter().copied()) else { return Ok(None) };
        read(bucket, groups_key(self.cluster_id, name)).await.map(Some)
    }

    /// Returns the earliest time, rounded up to a second, since which no backup has been deleted. `swept_at` is the
    /// last time at which a cluster may have deleted old backups.
    pub(super) fn earliest_ms(&self, newest: &StateObject, swept_at: i64) -> i64 {
        let times = self.states.iter().filter(|name| !name.is_reused()).map(|name| name.time_ms);
        let first = times.min().unwrap_or(newest.saved_at);
        next_second(first.max(swept_at.saturating_sub(newest.delete_delay_ms)))
    }

    /// Returns the keys of the backups that a later one of the same history has replaced.
    pub(super) fn replaced_keys(&self) -> Vec<String> {
        let states = &self.states - &last_of_each_history(&self.states);
        let groups = &self.groups - &last_of_each_history(&self.groups);
        self.keys(|name| states.contains(name), |name| groups.contains(name))
    }

    fn keys(&self, is_state: impl Fn(&BackupName) -> bool, are_groups: impl Fn(&BackupName) -> bool) -> Vec<String> {
        let states = self.states.iter().copied().filter(is_state).map(|name| state_key(self.cluster_id, name));
        let groups = self.groups.iter().copied().filter(are_groups).map(|name| groups_key(self.cluster_id, name));
        states.chain(groups).collect()
    }
}

impl GroupsObject {
    pub(super) fn into_groups(self) -> Vec<SavedGroup> {
        self.coordinators.into_iter().flat_map(|coordinator| coordinator.groups).collect()
    }
}

impl StateObject {
    /// Returns the time before which another part of the backup, such as the offsets of groups, counts as outdated
    /// compared with this state.
    pub(super) fn old_ms(&self) -> i64 {
        self.saved_at.saturating_sub(overdue_ms(self.interval_ms))
    }

    /// Whether this backup is so recent that its cluster has not missed a backup since, and so may still be running.
    pub(super) fn is_recent(&self, now_ms: i64) -> bool {
        now_ms.saturating_sub(self.saved_at) < overdue_ms(self.interval_ms)
    }
}

/// Returns the age at which a backup that is written every `interval_ms` counts as overdue.
pub(super) fn overdue_ms(interval_ms: i64) -> i64 {
    interval_ms.saturating_mul(2).saturating_add(5000)
}

/// Rounds a time up to a whole second. Times are printed to the second, and a restore of the printed time has to find
/// its backup.
pub(super) fn next_second(ms: i64) -> i64 {
    ms.saturating_add(999) / 1000 * 1000
}

pub(super) fn last_of_each_history(names: &BTreeSet<BackupName>) -> BTreeSet<BackupName> {
    let by_history: BTreeMap<u32, BackupName> = names.iter().map(|name| (name.history, *name)).collect();
    by_history.into_values().collect()
}

pub(super) fn state_key(cluster_id: Uuid, name: BackupName) -> String {
    cluster_key(cluster_id, &format!("backup/state-{name}"))
}

pub(super) fn groups_key(cluster_id: Uuid, name: BackupName) -> String {
    cluster_key(cluster_id, &format!("backup/groups-{name}"))
}

pub(super) fn heartbeat_key(cluster_id: Uuid) -> String {
    cluster_key(cluster_id, "backup/heartbeat")
}

pub(super) fn script_key(cluster_id: Uuid, run: u64) -> String {
    cluster_key(cluster_id, &format!("restore-{run:016x}"))
}

pub(super) async fn newest_state(bucket: &dyn Bucket, cluster_id: Uuid) -> Result<Option<StateObject>, BucketError> {
    Index::list(bucket, cluster_id).await?.state(bucket, RestorePoint::default()).await
}

pub(super) async fn read<M: Message + Default + 'static>(bucket: &dyn Bucket, key: String) -> Result<M, BucketError> {
    let bytes = bucket.get(&key, None).await?;
    compute(move || unseal(&key, bytes)).await
}

/// Encodes an object and writes it to the bucket. Returns the object, so that the caller can keep using it.
pub(super) async fn write<M: Message + 'static>(bucket: &dyn Bucket, key: &str, object: M) -> Result<M, BucketError> {
    let (bytes, object) = compute(move || (seal(&object), object)).await;
    bucket.put(key, bytes).await.map(|()| object)
}
