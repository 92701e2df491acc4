//! The plan of a partition's restore: what the bucket had of it at one moment. The source may go on changing.

use std::collections::BTreeSet;
use std::ops::Range;

use highwater_core::controller::bucket::Beginning;
use highwater_core::group::SavedGroup;
use highwater_core::manifest::Row;
use highwater_protocol::ids::{Offset, Timestamp};
use prost::Message;
use uuid::Uuid;

use super::contents::Contents;
use super::files::{Folder, SavedManifest, parse_manifest_key, seal, unseal};
use super::holds::Holder;
use super::names::RestorePoint;
use crate::base::bucket::{Bucket, BucketError};
use crate::peer::backups::Reach;

/// How many terms a restored partition skips. The lost cluster may have had more elections after its last manifest, and
/// clients ignore a leader whose epoch is below one that they have seen.
const SKIPPED_TERMS: u64 = 1000;

/// The plan for the restore of one partition: what the bucket had of it at one moment. It is stored in the bucket, so
/// fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Message)]
pub struct RestorePlan {
    /// The manifest to restore. Its `rows` list all objects that exist, including backup pieces, each with the cluster
    /// whose folder has it.
    #[prost(message, required, tag = "1")]
    manifest: SavedManifest,
    /// The topic whose folders have the objects.
    #[prost(bytes = "vec", tag = "2")]
    topic_id: Vec<u8>,
    /// The objects that the bucket should have, and lacks.
    #[prost(message, repeated, tag = "3")]
    missing: Vec<Row>,
    /// The key of the manifest.
    #[prost(string, tag = "4")]
    manifest_key: String,
    /// The queues that a deleted topic had in this partition. The leader sets them before it serves.
    #[prost(message, repeated, tag = "5")]
    pub queues: Vec<SavedGroup>,
}

impl RestorePlan {
    /// Returns the plan for the backup of a partition that `point` selects. A partition without a backup of its own
    /// uses the plan from which it was restored. Call [`Self::check_objects`] next.
    pub async fn find(
        bucket: &dyn Bucket,
        contents: &Contents,
        point: RestorePoint,
    ) -> Result<Option<Self>, BucketError> {
        let mut plan = Self::of_manifest(bucket, contents, point).await?;
        if plan.as_ref().is_none_or(Self::is_blank) && contents.keys.contains(&contents.folder.plan_key()) {
            // Without a manifest this is `None`, which is below every offset.
            let end = plan.as_ref().map(Self::next_offset);
            let restored_from = Self::load(bucket, contents.folder).await?;
            if point.includes(restored_from.manifest.saved_at) && Some(restored_from.next_offset()) > end {
                plan = Some(Self { queues: Vec::new(), ..restored_from });
            }
        }

        // Clients may have seen the terms of later backups, and of other histories.
        if let Some(plan) = &mut plan {
            plan.manifest.term = contents.manifests.iter().map(|name| name.term).fold(plan.manifest.term, i32::max);
        }
        Ok(plan)
    }

    async fn of_manifest(
        bucket: &dyn Bucket,
        contents: &Contents,
        point: RestorePoint,
    ) -> Result<Option<Self>, BucketError> {
        let source = contents.folder;
        let Some(name) = contents.choose(point) else { return Ok(None) };
        let manifest_key = source.manifest_key(name);
        let Some(mut manifest) = SavedManifest::read(bucket, source, name).await? else {
            return Err(BucketError::Failed(format!("the backup {manifest_key} was just deleted: try again")));
        };
        // Before `highwater.version` 11, a leader reused one name for all its manifests. That name has no time, so
        // the choice above could not check it.
        if name.is_reused() && !point.includes(manifest.saved_at) {
            return Ok(None);
        }

        manifest.rows.append(&mut manifest.backup.pieces);
        for cut in &manifest.cut {
            for object in manifest.rows.iter_mut().rev().take_while(|object| cut.first_offset < object.next_offset) {
                object.cut.push(*cut);
            }
        }
        for object in manifest.rows.iter_mut().filter(|object| object.origin.is_empty()) {
            object.origin = source.cluster_id.as_bytes().to_vec();
        }
        Ok(Some(Self {
            manifest,
            topic_id: source.topic_id.as_bytes().to_vec(),
            missing: Vec::new(),
            manifest_key,
            queues: Vec::new(),
        }))
    }

    /// Puts a hold on the plan's manifest, which keeps its objects from being deleted. Returns `false` if that is
    /// impossible, because the manifest may be overwritten.
    pub async fn pin(&self, bucket: &dyn Bucket, holder: Holder) -> Result<bool, BucketError> {
        match parse_manifest_key(&self.manifest_key) {
            _ if self.objects().is_empty() => Ok(true),
            Some((folder, name)) if !name.is_reused() => holder.hold(bucket, folder, name).await.map(|()| true),
            _ => Ok(false),
        }
    }

    /// Checks which of the plan's objects exist, and moves the others to `missing`. Call it after pinning the plan,
    /// because any object may be deleted until then.
    pub async fn check_objects(&mut self, bucket: &dyn Bucket, target: Folder) -> Result<(), BucketError> {
        let source = self.source(target);
        let folders = Contents::of_objects(bucket, source, self.objects()).await?;
        let gone = self.manifest.rows.extract_if(.., |row| !folders.iter().any(|contents| contents.has(row)));
        self.missing.extend(gone);
        self.missing.sort_by_key(|row| row.base_offset);
        Ok(())
    }

    /// Stores the plan in the folder of the partition to restore. Call it before that partition is created.
    pub async fn save(&self, bucket: &dyn Bucket, target: Folder) -> Result<(), BucketError> {
        bucket.put(&target.plan_key(), seal(self)).await
    }

    /// Reads the plan of a partition.
    pub async fn load(bucket: &dyn Bucket, target: Folder) -> Result<Self, BucketError> {
        let key = target.plan_key();
        unseal(&key, bucket.get(&key, None).await?)
    }

    /// Reads the plan of a partition. Returns `None` if the partition has none.
    pub async fn load_if_any(bucket: &dyn Bucket, target: Folder) -> Result<Option<Self>, BucketError> {
        match Self::load(bucket, target).await {
            Err(BucketError::NotFound(_)) => Ok(None),
            plan => plan.map(Some),
        }
    }

    /// Whether no backup round had finished, so that the backup has only the tiered records.
    pub fn is_unfinished(&self) -> bool {
        self.manifest.backup.complete_at == 0
    }

    /// Whether the backup is unfinished and has no tiered records either. Earlier releases wrote such a manifest during
    /// the first upload.
    pub fn is_blank(&self) -> bool {
        self.is_unfinished() && self.objects().is_empty() && self.missing.is_empty()
    }

    /// Whether the plan was made from a manifest in `folder`.
    pub fn is_from(&self, folder: Folder) -> bool {
        parse_manifest_key(&self.manifest_key).is_some_and(|(source, _)| source == folder)
    }

    /// Whether a manifest ends with the same records as the plan.
    pub fn has_all_of(&self, saved: &SavedManifest) -> bool {
        let Some(last) = saved.objects().last() else { return true };
        let has_object = self.objects().iter().any(|row| row.name == last.name);
        let has_batch = saved.backup.last_crc.is_some() && saved.backup.last_crc == self.manifest.backup.last_crc;
        saved.next_offset == self.manifest.next_offset && (has_object || has_batch) && !self.misses_any_of(saved)
    }

    /// Whether a manifest names an object that the plan lacks. Somebody may have put it back since.
    pub(super) fn misses_any_of(&self, saved: &SavedManifest) -> bool {
        let missing: BTreeSet<u64> = self.missing.iter().map(|row| row.name).collect();
        saved.objects().any(|row| missing.contains(&row.name))
    }

    /// Returns the keys of the manifests that the restored partition need not settle. To settle a manifest is to
    /// compare the log with it, and to hold it unless the log continues it (tiering rule 13).
    pub(super) fn settled(&self) -> Vec<String> {
        let mut keys = self.manifest.settled.clone();

        // A reused name may stand for a later manifest by now, because its leader overwrites it.
        let has_unique_name = parse_manifest_key(&self.manifest_key).is_some_and(|(_, name)| !name.is_reused());
        if self.missing.is_empty() && has_unique_name {
            keys.push(self.manifest_key.clone());
        }
        keys
    }

    /// Whether the backup ends within a transaction, which the restore leaves out.
    pub fn cuts_transaction(&self) -> bool {
        !self.manifest.cut.is_empty()
    }

    /// Returns the first offset that the restore brings back.
    pub fn log_start(&self) -> Offset {
        Offset(self.manifest.log_start)
    }

    /// Returns the offset after the last record that the restore brings back.
    pub fn next_offset(&self) -> Offset {
        Offset(self.manifest.next_offset)
    }

    /// Returns the time up to which the backup is known to have all records. For a partition without new records, this
    /// time may be old.
    pub fn saved_at(&self) -> Timestamp {
        let last = self.objects().last().map(|row| row.age().0.min(row.uploaded_at));
        let complete_at = Some(self.manifest.backup.complete_at).filter(|time| *time > 0);
        Timestamp(complete_at.or(last).unwrap_or(self.manifest.saved_at))
    }

    /// Returns the time up to which the following manifest shows that the plan's manifest had all records, or 0 if it
    /// does not show that. Returns `None` if no manifest follows.
    pub async fn confirmed_until(&self, bucket: &dyn Bucket, contents: &Contents) -> Option<i64> {
        let (folder, name) = parse_manifest_key(&self.manifest_key)?;
        let next = *contents.manifests.iter().find(|later| **later > name)?;
        if folder != contents.folder || next.history != name.history {
            return Some(0);
        }

        // One that cannot be read must not keep anybody from this one.
        let Ok(Some(saved)) = SavedManifest::read(bucket, folder, next).await else { return Some(0) };
        let own = Reach { next_offset: saved.next_offset, complete_at: saved.backup.complete_at };
        let same_end =
            saved.previous.into_iter().chain([own]).filter(|reach| reach.next_offset == self.manifest.next_offset);
        Some(same_end.map(|reach| reach.complete_at).fold(0, i64::max))
    }

    /// Returns the plan's objects that exist in the bucket, in offset order.
    pub fn objects(&self) -> &[Row] {
        &self.manifest.rows
    }

    /// Returns the bytes of the objects to restore.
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

    /// Returns the offsets and the term at which the restored partition's log begins. A tiered partition leaves its
    /// records in the bucket and begins at their end; any other copies them to the disks and begins at their start.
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

    /// Returns the folder to pass to [`Folder::key_of`] for the plan's objects: `target` with the source topic's id.
    /// Each object names its own cluster.
    pub(super) fn source(&self, target: Folder) -> Folder {
        Folder { topic_id: Uuid::from_slice(&self.topic_id).unwrap_or_default(), ..target }
    }
}
