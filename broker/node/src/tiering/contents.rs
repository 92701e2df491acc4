//! What the folder of a partition has.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::manifest::Row;
use uuid::Uuid;

use super::files::{Folder, MANIFEST, SavedManifest};
use super::holds::Holder;
use super::names::{BackupName, RestorePoint};
use crate::base::bucket::{Bucket, BucketError};

/// One listing of a partition's folder in the bucket.
pub struct Contents {
    /// The folder that was listed.
    pub folder: Folder,
    /// The names of the manifests in the folder.
    pub manifests: BTreeSet<BackupName>,
    /// The holds on the folder's manifests, including those that are no longer in effect.
    pub holds: Vec<(BackupName, Holder)>,
    /// The holds whose manifests are gone.
    orphans: Vec<(BackupName, Holder)>,
    /// The keys of all objects in the folder.
    pub keys: Vec<String>,
    /// The lengths of the objects that hold records, by [`Row::name`].
    lengths: BTreeMap<u64, u64>,
}

impl Contents {
    /// Lists a folder.
    pub async fn list(bucket: &dyn Bucket, folder: Folder) -> Result<Self, BucketError> {
        let listed = bucket.list(&folder.key()).await?;
        let mut lengths = BTreeMap::new();
        for object in listed.iter().filter(|object| !object.key.contains(MANIFEST)) {
            let name = object.key.rsplit('-').next().and_then(|name| u64::from_str_radix(name, 16).ok());
            lengths.extend(name.map(|name| (name, object.bytes)));
        }
        let keys = listed.into_iter().map(|object| object.key).collect();
        Ok(Self { lengths, ..Self::of(folder, keys) })
    }

    /// Lists the folders that should have these objects of a partition.
    pub(super) async fn of_objects(
        bucket: &dyn Bucket,
        folder: Folder,
        objects: &[Row],
    ) -> Result<Vec<Self>, BucketError> {
        let clusters: BTreeSet<Uuid> = objects.iter().map(|row| row.origin().unwrap_or(folder.cluster_id)).collect();
        let mut folders = Vec::new();
        for cluster_id in clusters {
            folders.push(Self::list(bucket, folder.of_cluster(cluster_id)).await?);
        }
        Ok(folders)
    }

    /// Whether the listing has the object of a row, with its length.
    pub(super) fn has(&self, row: &Row) -> bool {
        self.lengths.get(&row.name) == Some(&row.bytes())
    }

    /// Builds a listing from the keys of a folder, by picking out its manifests and holds.
    pub fn of(folder: Folder, keys: Vec<String>) -> Self {
        let mut manifests = BTreeSet::new();
        let mut holds = Vec::new();
        for name in keys.iter().filter_map(|key| key.rsplit('/').next()?.strip_prefix(MANIFEST)) {
            match name.split_once('.') {
                None => manifests.extend(BackupName::parse(name)),
                Some((name, holder)) => holds.extend(BackupName::parse(name).zip(Holder::parse(holder))),
            }
        }
        let (holds, orphans) = holds.into_iter().partition(|(name, _)| manifests.contains(name));
        Self { folder, manifests, holds, orphans, keys, lengths: BTreeMap::new() }
    }

    /// Chooses the manifest for a restore.
    pub fn choose(&self, point: RestorePoint) -> Option<BackupName> {
        // A history has two writers at once if a copy of the disks ran beside its original. The held one has lost.
        let history = point.history.map(Holder::History);
        let held = self.holds.iter().filter(|(_, holder)| Some(*holder) == history);
        if let Some(name) = point.choose(held.map(|(name, _)| *name)) {
            return Some(name);
        }
        point.choose(self.manifests.iter().copied())
    }

    /// Returns the last manifest of each writer, the newest first.
    pub(super) fn last_of_each_writer(&self) -> Vec<BackupName> {
        let mut writers = BTreeSet::new();
        self.manifests.iter().rev().copied().filter(|name| writers.insert(name.writer)).collect()
    }

    /// Returns the keys that must not be deleted: those of `manifests`, of the held manifests, and of all objects that
    /// any of them names.
    pub(super) async fn needed_keys(
        &self,
        bucket: &dyn Bucket,
        mut manifests: BTreeSet<BackupName>,
    ) -> Result<Vec<String>, BucketError> {
        for &(name, holder) in &self.orphans {
            if let Holder::History(number) = holder
                && holder.counts(bucket, self.folder).await?
            {
                return Err(BucketError::Damaged(format!(
                    "{}, the last manifest of history {number}, is gone, so nothing in its folder is deleted. Put it back, or restore \
                     what is left of that history and then delete it: see `highwater backup list`",
                    self.folder.manifest_key(name)
                )));
            }
        }

        let mut keys = Vec::new();
        for &(name, holder) in &self.holds {
            if planted!(HoldsIgnored) {
                continue;
            }
            if !holder.counts(bucket, self.folder).await? {
                continue;
            }
            manifests.insert(name);
            if !matches!(holder, Holder::Topic(_)) {
                keys.push(holder.key(self.folder, name));
            }
        }
        for name in manifests {
            let Some(saved) = SavedManifest::read(bucket, self.folder, name).await? else { continue };
            keys.push(self.folder.manifest_key(name));
            keys.extend(saved.objects().map(|row| self.folder.key_of(row)));
        }
        Ok(keys)
    }
}

/// The objects of a deleted partition that may be removed from the bucket, because no hold keeps them.
pub struct Leftovers {
    keys: Vec<String>,
    pub(super) has_held: bool,
}

impl Leftovers {
    /// Lists the folders of the partition in several clusters. A manifest in one may name objects in another.
    pub async fn list(bucket: &dyn Bucket, folders: &[Folder]) -> Result<Self, BucketError> {
        let mut keys = Vec::new();
        let mut held = BTreeSet::new();
        for &folder in folders {
            let contents = Contents::list(bucket, folder).await?;
            held.extend(contents.needed_keys(bucket, BTreeSet::new()).await?);
            keys.extend(contents.keys);
        }
        keys.retain(|key| !held.contains(key));
        Ok(Self { keys, has_held: !held.is_empty() })
    }

    /// Deletes the leftover objects from the bucket.
    pub async fn delete(self, bucket: &dyn Bucket) -> Result<(), BucketError> {
        delete_in_order(bucket, self.keys).await
    }
}

/// Deletes objects. Manifests go first, so that none is left that names a deleted object.
pub(super) async fn delete_in_order(bucket: &dyn Bucket, keys: Vec<String>) -> Result<(), BucketError> {
    let (manifests, others): (Vec<_>, Vec<_>) = keys.into_iter().partition(|key| key.contains(MANIFEST));
    for keys in [manifests, others] {
        if !keys.is_empty() {
            bucket.delete(keys).await?;
        }
    }
    Ok(())
}
