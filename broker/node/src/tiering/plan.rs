//! The plan of a partition's restore: what the bucket had of it at one moment. The source may go on changing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use highwater_core::controller::bucket::Beginning;
use highwater_core::data::manifest::Row;
use highwater_protocol::ids::{Offset, Timestamp};
use prost::Message;
use uuid::Uuid;

use super::files::{Folder, SavedManifest, seal, unseal};
use crate::base::bucket::{Bucket, BucketError};

/// How many terms a restored partition skips. The lost cluster may have had more elections after its last manifest, and
/// clients ignore a leader whose epoch is below one that they have seen.
const SKIPPED_TERMS: u64 = 1000;

/// The plan. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct RestorePlan {
    /// Its rows are all objects that exist, pieces too, each with its origin.
    #[prost(message, required, tag = "1")]
    manifest: SavedManifest,
    /// The topic whose folders have them.
    #[prost(bytes = "vec", tag = "2")]
    topic_id: Vec<u8>,
    /// The objects that the bucket should have, and lacks.
    #[prost(message, repeated, tag = "3")]
    missing: Vec<Row>,
}

impl RestorePlan {
    /// Reads the newest manifest of a partition, and looks which of its objects exist. `None` if it has no manifest.
    pub async fn find(bucket: &dyn Bucket, source: Folder) -> Result<Option<Self>, BucketError> {
        let Some(mut manifest) = SavedManifest::newest(bucket, &bucket.list(&source.key()).await?).await? else {
            return Ok(None);
        };
        let mut objects = std::mem::take(&mut manifest.rows);
        objects.append(&mut manifest.backup.pieces);
        for object in objects.iter_mut().filter(|object| object.origin.is_empty()) {
            object.origin = source.cluster_id.as_bytes().to_vec();
        }

        // The first listing may be older than the manifest.
        let mut lengths = BTreeMap::new();
        for origin in objects.iter().filter_map(Row::origin).collect::<BTreeSet<_>>() {
            let listed = bucket.list(&source.of_cluster(origin).key()).await?;
            lengths.extend(listed.into_iter().map(|one| (one.key, one.bytes)));
        }
        let exists = |object: &Row| lengths.get(&source.key_of(object)) == Some(&object.bytes());
        let (rows, missing) = objects.into_iter().partition(exists);
        let topic_id = source.topic_id.as_bytes().to_vec();
        Ok(Some(Self { manifest: SavedManifest { rows, ..manifest }, topic_id, missing }))
    }

    /// Stores the plan for the partition that is to carry it out. That comes before the partition is created.
    pub async fn save(&self, bucket: &dyn Bucket, target: Folder) -> Result<(), BucketError> {
        bucket.put(&target.plan_key(), seal(self)).await
    }

    /// Reads the plan of a partition. It is deleted some time after the restore.
    pub async fn load(bucket: &dyn Bucket, target: Folder) -> Result<Self, BucketError> {
        let key = target.plan_key();
        unseal(&key, bucket.get(&key, None).await?)
    }

    /// The first offset that comes back.
    pub fn log_start(&self) -> Offset {
        Offset(self.manifest.log_start)
    }

    /// The offset after the last one.
    pub fn next_offset(&self) -> Offset {
        Offset(self.manifest.next_offset)
    }

    /// The time up to which the bucket is known to have all records. A partition without new records has an old one.
    pub fn saved_at(&self) -> Timestamp {
        let last = self.objects().last().map(|row| row.age().0.min(row.uploaded_at));
        let complete_at = Some(self.manifest.backup.complete_at).filter(|time| *time > 0);
        Timestamp(complete_at.or(last).unwrap_or(self.manifest.saved_at))
    }

    /// The objects that exist, in order.
    pub fn objects(&self) -> &[Row] {
        &self.manifest.rows
    }

    /// Their length.
    pub fn bytes(&self) -> u64 {
        self.objects().iter().map(Row::bytes).sum()
    }

    /// The offsets whose objects are gone or have a wrong length.
    pub fn missing(&self) -> Vec<Range<Offset>> {
        let mut ranges: Vec<Range<Offset>> = Vec::new();
        for offsets in self.missing.iter().map(Row::offsets) {
            match ranges.last_mut().filter(|last| last.end == offsets.start) {
                Some(last) => last.end = offsets.end,
                None => ranges.push(offsets),
            }
        }
        ranges
    }

    /// Returns where the partition begins. A tiered one leaves its records in the bucket, and any other copies them to the disks.
    pub fn beginning(&self, is_tiered: bool) -> Beginning {
        let SavedManifest { log_start, next_offset, term, .. } = self.manifest;
        let term = u64::from(term.unsigned_abs()) + SKIPPED_TERMS;
        if is_tiered {
            return Beginning { log_start, next_offset, term };
        }
        // The first batch may begin below the log start.
        let first = self.objects().first().map_or(log_start, |first| first.base_offset.min(log_start));
        Beginning { log_start: first, next_offset: first, term }
    }

    /// The folder for [`Folder::key_of`] of its objects, which name their cluster themselves.
    pub(super) fn source(&self, target: Folder) -> Folder {
        Folder { topic_id: Uuid::from_slice(&self.topic_id).unwrap_or_default(), ..target }
    }
}
