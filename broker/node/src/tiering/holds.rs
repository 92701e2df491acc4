//! Holds, which keep a manifest and its objects from being deleted (tiering rule 14).
//!
//! A hold is an object beside its manifest, so a sweep finds it in the listing that it makes anyway. It counts while
//! its *marker* exists. The markers of a cluster are in one folder, where operators list and delete them.

use std::fmt;

use uuid::Uuid;

use super::files::{Folder, OWNER, cluster_key, seal, unseal};
use super::names::BackupName;
use crate::base::bucket::{Bucket, BucketError};

const MARKERS: &str = "holds";

/// The reason why a manifest is kept.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Holder {
    /// The manifest is the last one of this abandoned backup series, and has records that the current series lacks.
    History(u32),
    /// The cluster with this id was restored from the manifest, and has not taken over its folder.
    Cluster(Uuid),
    /// A topic is being restored from the manifest. This kind of hold has no marker object, and is deleted like garbage
    /// after the delay.
    Topic(Uuid),
}

/// An object in the bucket that keeps the holds of one holder in one topic in effect. Deleting it releases those holds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Marker {
    /// The cluster whose folder has the held manifests.
    pub cluster_id: Uuid,
    /// The holder whose holds the marker keeps in effect.
    pub holder: Holder,
    /// The topic of the held manifests. Nil stands for the cluster state of a backup history, or for all objects in the
    /// folder if the holder is a cluster.
    pub topic_id: Uuid,
}

impl Holder {
    /// Writes a hold, which keeps a manifest and its objects from being deleted.
    pub async fn hold(self, bucket: &dyn Bucket, folder: Folder, name: BackupName) -> Result<(), BucketError> {
        if !matches!(self, Self::Topic(_)) {
            self.marker(folder).create(bucket, name.time_ms).await?;
        }
        bucket.put(&self.key(folder, name), seal(&())).await
    }

    /// Returns the key of this holder's hold on the manifest `name`.
    pub fn key(self, folder: Folder, name: BackupName) -> String {
        format!("{}.{self}", folder.manifest_key(name))
    }

    /// Whether this holder's holds in `folder` are in effect. Except for a topic's holds, that needs their marker, and
    /// a holder that still exists.
    pub async fn counts(self, bucket: &dyn Bucket, folder: Folder) -> Result<bool, BucketError> {
        match self {
            Self::Topic(_) => Ok(true),
            Self::History(_) | Self::Cluster(_) => {
                Ok(exists(bucket, &self.marker(folder).key()).await? && !self.is_gone(bucket).await?)
            }
        }
    }

    /// Whether this holder is a cluster whose own folder was deleted, as after a test restore.
    pub async fn is_gone(self, bucket: &dyn Bucket) -> Result<bool, BucketError> {
        let Self::Cluster(cluster_id) = self else { return Ok(false) };
        Ok(!exists(bucket, &cluster_key(cluster_id, OWNER)).await?)
    }

    pub(super) fn parse(text: &str) -> Option<Self> {
        match text.split_once('-')? {
            ("history", number) => number.parse().ok().map(Self::History),
            ("cluster", id) => id.parse().ok().map(Self::Cluster),
            ("topic", id) => id.parse().ok().map(Self::Topic),
            _ => None,
        }
    }

    fn marker(self, folder: Folder) -> Marker {
        Marker { cluster_id: folder.cluster_id, holder: self, topic_id: folder.topic_id }
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::History(number) => write!(to, "history-{number}"),
            Self::Cluster(id) => write!(to, "cluster-{id}"),
            Self::Topic(id) => write!(to, "topic-{id}"),
        }
    }
}

impl Marker {
    /// Returns all markers of a cluster, sorted.
    pub async fn list(bucket: &dyn Bucket, cluster_id: Uuid) -> Result<Vec<Self>, BucketError> {
        let listed = bucket.list(&cluster_key(cluster_id, MARKERS)).await?;
        let mut markers: Vec<Self> = listed.iter().filter_map(|object| Self::parse(cluster_id, &object.key)).collect();
        markers.sort_unstable();
        Ok(markers)
    }

    /// Whether a cluster that once owned the folder of `cluster_id` may need any object in it. That cluster's manifests
    /// are in its own folder, so it pins the whole folder.
    pub async fn is_whole_folder_pinned(bucket: &dyn Bucket, cluster_id: Uuid) -> Result<bool, BucketError> {
        for Self { holder, topic_id, .. } in Self::list(bucket, cluster_id).await? {
            if topic_id.is_nil() && matches!(holder, Holder::Cluster(_)) && !holder.is_gone(bucket).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the key of this marker in the bucket.
    pub fn key(&self) -> String {
        cluster_key(self.cluster_id, &format!("{MARKERS}/{}.{}", self.holder, self.topic_id))
    }

    /// Writes the marker with the time of a held backup, unless it exists: some buckets limit the writes of one object.
    pub async fn create(&self, bucket: &dyn Bucket, time_ms: i64) -> Result<(), BucketError> {
        if exists(bucket, &self.key()).await? {
            return Ok(());
        }
        bucket.put(&self.key(), seal(&time_ms)).await
    }

    /// Reads the time of the held backup that is stored in the marker, in ms since 1970.
    pub async fn time_ms(self, bucket: &dyn Bucket) -> Result<i64, BucketError> {
        let key = self.key();
        unseal(&key, bucket.get(&key, None).await?)
    }

    fn parse(cluster_id: Uuid, key: &str) -> Option<Self> {
        let (holder, topic_id) = key.rsplit('/').next()?.split_once('.')?;
        Some(Self { cluster_id, holder: Holder::parse(holder)?, topic_id: topic_id.parse().ok()? })
    }
}

async fn exists(bucket: &dyn Bucket, key: &str) -> Result<bool, BucketError> {
    match bucket.get(key, None).await {
        Ok(_) | Err(BucketError::Damaged(_)) => Ok(true),
        Err(BucketError::NotFound(_)) => Ok(false),
        Err(error) => Err(error),
    }
}
