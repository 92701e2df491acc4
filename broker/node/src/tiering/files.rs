//! The keys of objects, and the small objects that list others. Fields may be added, but never changed or removed.

use bytes::{BufMut, Bytes};
use highwater_core::manifest::{CutTransaction, Row};
use prost::Message;
use uuid::Uuid;

use super::names::BackupName;
use crate::base::bucket::{Bucket, BucketError};
use crate::peer::backups::Reach;

const VERSION: u8 = 1;
pub(super) const MANIFEST: &str = "manifest-";
pub(super) const OWNER: &str = "owner";

/// The folder of a partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Folder {
    /// The cluster that writes to the folder.
    pub cluster_id: Uuid,
    /// The topic.
    pub topic_id: Uuid,
    /// The partition.
    pub partition: i32,
}

/// A partition's manifest as it is stored in the bucket. It names the objects that hold all records from the log start
/// to the end of the backup.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct SavedManifest {
    /// The log start.
    #[prost(int64, tag = "1")]
    pub log_start: i64,
    /// The offset up to which the bucket has the log.
    #[prost(int64, tag = "2")]
    pub next_offset: i64,
    /// The term of the leader that wrote the manifest.
    #[prost(int32, tag = "3")]
    pub term: i32,
    /// When the manifest was written, in ms since 1970.
    #[prost(int64, tag = "4")]
    pub saved_at: i64,
    /// The committed rows of the partition's manifest, one for each tiered object.
    #[prost(message, repeated, tag = "5")]
    pub rows: Vec<Row>,
    /// The backup of the records after the last tiered object.
    #[prost(message, required, tag = "6")]
    pub backup: Backup,
    /// The keys of other writers' last manifests that this manifest has replaced, or that a hold keeps.
    #[prost(string, repeated, tag = "7")]
    pub settled: Vec<String>,
    /// The transactions that the backup has only in part, and that a restore leaves out (tiering rule 17).
    #[prost(message, repeated, tag = "8")]
    pub cut: Vec<CutTransaction>,
    /// The offset and time up to which the writer's previous manifest had all records. It is recorded here because an
    /// idle partition writes no manifest to update that time.
    #[prost(message, optional, tag = "9")]
    pub previous: Option<Reach>,
    /// The cluster's uptime when the pause began that precedes the next renewal, which replaces pieces with deleted
    /// records.
    #[prost(uint64, optional, tag = "10")]
    pub renewal_paused_at: Option<u64>,
}

/// The backup of a partition's untiered records. Its objects are called pieces, and the partition's state machine has
/// no rows for them.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Backup {
    /// The first offset that the pieces cover.
    #[prost(int64, tag = "1")]
    pub from: i64,
    /// The offset after the last one that the pieces cover.
    #[prost(int64, tag = "2")]
    pub to: i64,
    /// The CRC of the batch before `to`. It tells a new leader whether its log is the one that was backed up.
    #[prost(fixed32, optional, tag = "3")]
    pub last_crc: Option<u32>,
    /// The objects, in order.
    #[prost(message, repeated, tag = "4")]
    pub pieces: Vec<Row>,
    /// The bucket has all records that were committed before this time; 0 before the first round.
    #[prost(int64, tag = "5")]
    pub complete_at: i64,
}

impl Folder {
    /// Finds the folders of a topic. They are listed one by one, because together they may have millions of objects.
    pub async fn of_topic(bucket: &dyn Bucket, cluster_id: Uuid, topic_id: Uuid) -> Result<Vec<Self>, BucketError> {
        let names = bucket.list_folders(&cluster_key(cluster_id, &topic_id.to_string())).await?;
        let mut partitions: Vec<i32> = names.iter().filter_map(|name| name.parse().ok()).collect();
        partitions.sort_unstable();
        Ok(partitions.into_iter().map(|partition| Self { cluster_id, topic_id, partition }).collect())
    }

    /// Returns the folder's key, without a `/` at the end.
    pub fn key(&self) -> String {
        format!("{}/{}/{}", self.cluster_id, self.topic_id, self.partition)
    }

    /// Returns the key of a row's object, which may be in the folder of the same partition in an earlier cluster.
    pub fn key_of(&self, row: &Row) -> String {
        let folder = self.of_cluster(row.origin().unwrap_or(self.cluster_id));
        format!("{}/{:020}-{:016x}", folder.key(), row.base_offset, row.name)
    }

    pub(super) fn of_cluster(self, cluster_id: Uuid) -> Self {
        Self { cluster_id, ..self }
    }

    /// Returns the key of a manifest.
    pub fn manifest_key(&self, name: BackupName) -> String {
        format!("{}/{MANIFEST}{name}", self.key())
    }

    /// Returns the key of the object that records since when each unneeded object in the folder has waited for its
    /// deletion.
    pub(super) fn garbage_key(&self) -> String {
        format!("{}/garbage", self.key())
    }

    /// Returns the key of the plan from which the partition was restored.
    pub fn plan_key(&self) -> String {
        format!("{}/restore", self.key())
    }
}

impl SavedManifest {
    /// Reads a manifest, unless it was deleted.
    pub async fn read(bucket: &dyn Bucket, folder: Folder, name: BackupName) -> Result<Option<Self>, BucketError> {
        let key = folder.manifest_key(name);
        match bucket.get(&key, None).await.and_then(|bytes| unseal(&key, bytes)) {
            Err(BucketError::NotFound(_)) => Ok(None),
            Err(BucketError::Damaged(why)) => Err(BucketError::Damaged(format!(
                "{why}. Put a good copy there. Without one, delete it, and the backup before it counts"
            ))),
            read => read.map(Some),
        }
    }

    /// Returns all objects that the manifest names, in offset order.
    pub fn objects(&self) -> impl Iterator<Item = &Row> {
        self.rows.iter().chain(&self.backup.pieces)
    }
}

/// Parses a key from [`Folder::manifest_key`] into its folder and manifest name.
pub(super) fn parse_manifest_key(key: &str) -> Option<(Folder, BackupName)> {
    let [cluster_id, topic_id, partition, name] = key.split('/').collect::<Vec<_>>()[..] else { return None };
    let folder = Folder {
        cluster_id: cluster_id.parse().ok()?,
        topic_id: topic_id.parse().ok()?,
        partition: partition.parse().ok()?,
    };
    Some((folder, BackupName::parse(name.strip_prefix(MANIFEST)?)?))
}

/// Returns the key of an object that belongs to a whole cluster.
pub fn cluster_key(cluster_id: Uuid, name: &str) -> String {
    format!("{cluster_id}/{name}")
}

/// Encodes a message as a small object: a format version, the message, and the CRC of both.
pub fn seal(message: &impl Message) -> Bytes {
    let mut bytes = Vec::with_capacity(message.encoded_len() + 5);
    bytes.put_u8(VERSION);
    message.encode(&mut bytes).expect("writing to a vector cannot fail");
    bytes.put_u32(crc32fast::hash(&bytes));
    bytes.into()
}

/// Decodes an object that [`seal`] has encoded, and checks its CRC and version. `key` is only for error messages.
pub fn unseal<M: Message + Default>(key: &str, bytes: Bytes) -> Result<M, BucketError> {
    let damaged = || BucketError::Damaged(format!("the object {key} has a wrong length or CRC"));
    let (checked, crc) = bytes.split_last_chunk().ok_or_else(damaged)?;
    if crc32fast::hash(checked) != u32::from_be_bytes(*crc) {
        return Err(damaged());
    }

    match checked.split_first().ok_or_else(damaged)? {
        (&VERSION, message) => M::decode(message).map_err(|_| damaged()),
        (version, _) => {
            Err(BucketError::Failed(format!("the object {key} has format version {version}: use a newer release")))
        }
    }
}
