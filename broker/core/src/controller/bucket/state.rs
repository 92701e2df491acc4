//! The part of the image that is about the bucket.

use std::sync::Arc;

use rpds::RedBlackTreeMapSync;
use uuid::Uuid;

use super::stored::{Beginning, Beginnings, BucketChange, DeletedTopic, History, Origins, Owner, StoredBucketChange};
use crate::controller::change::Change;
use crate::controller::uptime::Uptime;
use crate::controller::uuids::uuid_of;

/// What the controller knows about the cluster's folder in the bucket.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BucketState {
    /// What the bucket's `owner` object should contain, once the cluster has a bucket.
    pub owner: Option<Owner>,
    /// The clusters that this cluster was restored from. Partition manifests may refer to objects in their folders.
    pub origins: Vec<Uuid>,
    /// The deleted topics whose folders have not been emptied, by id.
    pub deleted: RedBlackTreeMapSync<Uuid, Arc<DeletedTopic>>,
    /// The backup series that the cluster writes to.
    pub history: History,
    /// The cluster's uptime, which measures how long unneeded objects have waited for their deletion.
    pub uptime: Uptime,
    beginnings: RedBlackTreeMapSync<Uuid, Arc<Vec<Beginning>>>,
}

impl BucketState {
    /// Returns how often another cluster may have written to this cluster's folder.
    pub fn intrusions(&self) -> u32 {
        self.owner.as_ref().map_or(0, |owner| owner.intrusions)
    }

    /// Returns the offsets and term with which the replicas of a partition start. They differ from the default after a
    /// restore.
    pub fn beginning(&self, topic_id: Uuid, partition: i32) -> Beginning {
        let Some(partitions) = self.beginnings.get(&topic_id) else { return Beginning::default() };
        let Ok(index) = usize::try_from(partition) else { return Beginning::default() };
        partitions.get(index).copied().unwrap_or_default()
    }

    /// Returns the change that sets the offsets and term with which new replicas of a partition start, or `None` if
    /// they are already set.
    pub(in crate::controller) fn begin_at(
        &self,
        topic_id: Uuid,
        partition: i32,
        beginning: Beginning,
    ) -> Option<Change> {
        if self.beginning(topic_id, partition) == beginning {
            return None;
        }
        let index = usize::try_from(partition).ok()?;
        let mut partitions = self.beginnings.get(&topic_id).map(|all| all.to_vec()).unwrap_or_default();
        partitions.resize(partitions.len().max(index + 1), Beginning::default());
        partitions[index] = beginning;
        Some(BucketChange::Beginnings(Beginnings { topic_id: topic_id.as_bytes().to_vec(), partitions }).into())
    }

    pub(in crate::controller) fn fold(&mut self, stored: StoredBucketChange) {
        match stored.change {
            Some(BucketChange::Owner(owner)) => self.owner = Some(owner),
            Some(BucketChange::Origins(origins)) => {
                self.origins = origins.cluster_ids.iter().map(|id| uuid_of(id)).collect();
            }
            Some(BucketChange::Deleted(topic)) => self.deleted.insert_mut(uuid_of(&topic.id), Arc::new(topic)),
            Some(BucketChange::Emptied(id)) => drop(self.deleted.remove_mut(&uuid_of(&id))),
            Some(BucketChange::Beginnings(Beginnings { topic_id, partitions })) => {
                self.beginnings.insert_mut(uuid_of(&topic_id), Arc::new(partitions));
            }
            Some(BucketChange::History(history)) => self.history = history,
            Some(BucketChange::Uptime(uptime)) => self.uptime = uptime,
            None => {}
        }
    }

    pub(in crate::controller) fn forget_topic(&mut self, topic_id: Uuid) {
        self.beginnings.remove_mut(&topic_id);
    }

    pub(in crate::controller) fn as_changes(&self) -> impl Iterator<Item = Change> {
        let mut changes = Vec::new();
        if let Some(owner) = &self.owner {
            changes.push(BucketChange::Owner(owner.clone()));
        }
        if !self.origins.is_empty() {
            let cluster_ids = self.origins.iter().map(|id| id.as_bytes().to_vec()).collect();
            changes.push(BucketChange::Origins(Origins { cluster_ids }));
        }
        if self.history != History::default() {
            changes.push(BucketChange::History(self.history));
        }
        if self.uptime != Uptime::default() {
            changes.push(BucketChange::Uptime(self.uptime));
        }
        for topic in self.deleted.values() {
            changes.push(BucketChange::Deleted(DeletedTopic::clone(topic)));
        }
        for (topic_id, partitions) in self.beginnings.iter() {
            let topic_id = topic_id.as_bytes().to_vec();
            changes.push(BucketChange::Beginnings(Beginnings { topic_id, partitions: partitions.to_vec() }));
        }
        changes.into_iter().map(Change::from)
    }
}
