//! Reads records from the bucket, through a cache of blocks in memory. No read here blocks a thread.
//!
//! Invariant: whatever the bucket does, a reader gets checked batches, a reason to wait, or KAFKA_STORAGE_ERROR. No replica hears
//! of it (tiering rule 5).

mod cache;
mod downloads;
mod timestamps;

use std::sync::Arc;
use std::time::Instant;

use highwater_core::config::tiering::RemoteConfig;
use highwater_core::manifest::Row;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::Folder;
use highwater_node::{Node, RemoteRange, ReplicaKey};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Offset;
use highwater_storage::object::{Block, BlockInfo, BlockSlice, Trailer};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;
use uuid::Uuid;

use self::cache::{BlockKey, Cache, CacheLookup, Content, Presence};
use self::downloads::{DownloadUsage, ObjectPart};
use crate::base::sharing::{CallerId, Pools};
use crate::bucket::Buckets;
use crate::read::limits::{REMOTE_BLOCKS_AHEAD, REMOTE_CHECK, REMOTE_LOG_INTERVAL};

/// The reads of a node from its bucket.
pub struct RemoteReads {
    buckets: Arc<Buckets>,
    cluster_id: Uuid,
    runtime: Handle,
    config: Mutex<RemoteConfig>,
    cache: Mutex<Cache>,
    usage: Arc<DownloadUsage>,
    /// Held by the one waiting download that evicts blocks for all of them.
    evicting: tokio::sync::Mutex<()>,
    counts: Mutex<RemoteCounts>,
    logged_at: Mutex<Option<Instant>>,
}

/// Statistics of reads from tiered storage, for metrics.
#[derive(Clone, Debug, Default)]
pub struct RemoteCounts {
    pub cache_bytes: usize,
    pub downloads: u64,
    pub downloaded_bytes: u64,
    /// Blocks that were evicted before any reader had read them.
    pub evicted_unread: u64,
    /// Reads that were answered with an error.
    pub failed_reads: u64,
    pub last_failure: Option<(Instant, String)>,
}

/// Batches from the bucket.
pub struct RemoteSlice {
    pub(crate) batches: BlockSlice,
    /// The block that holds the batches, if they include its last batch.
    finishes: Option<BlockKey>,
    /// The size of the block that holds the batches.
    block_bytes: u64,
    caller_id: CallerId,
}

/// Why a read has no result.
pub enum Unread {
    /// The block is not in memory yet. Retry when the signal fires.
    Later(DownloadSignal),
    /// The bucket cannot deliver the records.
    BucketFailed,
    Failed(ErrorCode),
}

impl From<ErrorCode> for Unread {
    fn from(code: ErrorCode) -> Self {
        Self::Failed(code)
    }
}

/// Signals that a download has ended or memory was freed, so that a read from the bucket may succeed.
pub struct DownloadSignal(watch::Receiver<()>);

impl DownloadSignal {
    /// Subscribes to the changes of downloads. Call it before the cache lookup, so that no change is missed.
    fn of(usage: &DownloadUsage) -> Self {
        Self(usage.changed.subscribe())
    }

    /// Waits for a change, but only for a short time, because backoffs end and blocks expire without a signal.
    pub async fn wait(mut self) {
        drop(tokio::time::timeout(REMOTE_CHECK, self.0.changed()).await);
    }
}

impl RemoteReads {
    pub fn new(node: &Node, buckets: Arc<Buckets>, pools: &Pools) -> Arc<Self> {
        Arc::new(Self {
            buckets,
            cluster_id: node.identity().cluster_id,
            runtime: Handle::current(),
            config: Mutex::new(node.remote_config()),
            cache: Mutex::default(),
            usage: DownloadUsage::new(pools, node.remote_config()),
            evicting: tokio::sync::Mutex::default(),
            counts: Mutex::default(),
            logged_at: Mutex::default(),
        })
    }

    /// Takes the settings in force, and frees unused memory. Call it about once a second.
    pub fn maintain(&self, config: RemoteConfig) {
        *self.config.lock() = config;
        self.usage.bytes.set_capacity(config.cache_bytes);
        self.usage.downloads.set_capacity(config.downloads);
        self.cache.lock().expire(Instant::now());
    }

    pub fn config(&self) -> RemoteConfig {
        *self.config.lock()
    }

    pub fn counts(&self) -> RemoteCounts {
        RemoteCounts { cache_bytes: self.usage.bytes.used(), ..self.counts.lock().clone() }
    }

    pub(super) fn change(&self) -> DownloadSignal {
        DownloadSignal::of(&self.usage)
    }

    /// Returns the batches of a range if their block is in memory, and else has it downloaded.
    pub(super) fn read(
        self: &Arc<Self>,
        caller_id: CallerId,
        of: &ReplicaKey,
        range: &RemoteRange,
    ) -> Result<Option<RemoteSlice>, Unread> {
        let folder = self.folder(of);
        let row = &range.rows[0];
        let trailer = self.trailer(caller_id, folder, row)?;
        let info = trailer.blocks_from(range.offsets.start).first().expect("a row ends with its last block");
        let part = ObjectPart { caller_id, folder, row, block: Some(info) };
        let (Content::Block(block), is_ahead) = self.content(part)? else { unreachable!("a block has its own key") };

        let Some(batches) = range.slice(&block) else { return Ok(None) };
        let finishes = (batches.next >= info.next_offset).then(|| part.key());
        // A reader that comes to the end of a block will probably want the next ones.
        if finishes.is_some() || is_ahead {
            self.read_ahead(caller_id, folder, &range.rows, info.next_offset);
        }
        Ok(Some(RemoteSlice { batches, finishes, caller_id, block_bytes: info.range().end - info.range().start }))
    }

    /// Returns the batches of a slice from the bucket for a response. If they are the last of their block, that block
    /// may be evicted from the cache.
    pub(super) fn deliver(&self, mut slice: RemoteSlice) -> BlockSlice {
        // A slow client would hold the whole block, and a few of them the whole cache.
        if slice.batches.bytes.len() as u64 <= slice.block_bytes / 2
            && let Some(copy) = self.usage.copy(slice.caller_id, &slice.batches.bytes)
        {
            slice.batches.bytes = copy;
        }
        if slice.finishes.is_some_and(|key| self.cache.lock().finish(&key)) {
            self.usage.changed.send_replace(());
        }
        slice.batches
    }

    fn read_ahead(self: &Arc<Self>, caller_id: CallerId, folder: Folder, rows: &[Row], from: Offset) {
        let mut left = REMOTE_BLOCKS_AHEAD;
        for row in rows {
            let Some(Content::Trailer(trailer)) =
                self.content_ahead(ObjectPart { caller_id, folder, row, block: None })
            else {
                left = left.saturating_sub(1);
                continue;
            };
            for info in trailer.blocks_from(from).iter().take(left) {
                self.content_ahead(ObjectPart { caller_id, folder, row, block: Some(info) });
                left -= 1;
            }
        }
    }

    fn content_ahead(self: &Arc<Self>, part: ObjectPart<'_>) -> Option<Content> {
        let cache = self.cache.lock();
        match cache.peek(&part.key()) {
            Presence::Ready(content) => Some(content.clone()),
            Presence::Requested => None,
            Presence::Absent => {
                // The download locks the cache itself.
                drop(cache);
                self.download_ahead(part);
                None
            }
        }
    }

    fn trailer(self: &Arc<Self>, caller_id: CallerId, folder: Folder, row: &Row) -> Result<Arc<Trailer>, Unread> {
        match self.content(ObjectPart { caller_id, folder, row, block: None })? {
            (Content::Trailer(trailer), _) => Ok(trailer),
            (Content::Block(_), _) => unreachable!("a trailer has its own key"),
        }
    }

    fn block(
        self: &Arc<Self>,
        caller_id: CallerId,
        folder: Folder,
        row: &Row,
        info: &BlockInfo,
    ) -> Result<Arc<Block>, Unread> {
        let part = ObjectPart { caller_id, folder, row, block: Some(info) };
        let (Content::Block(block), _) = self.content(part)? else { unreachable!("a block has its own key") };
        Ok(block)
    }

    /// Returns a block or trailer of a tiered object, and whether it was prefetched.
    fn content(self: &Arc<Self>, part: ObjectPart<'_>) -> Result<(Content, bool), Unread> {
        // The subscription comes before the look, so that a download that ends in between wakes the reader.
        let change = self.change();
        let now = Instant::now();
        let mut cache = self.cache.lock();
        if cache.needs_download(&part.key(), now) {
            cache.request(part.key(), part.caller_id, false, now);
            self.download(part);
        }
        match cache.look_up(&part.key(), now) {
            CacheLookup::Ready { content, is_ahead } => Ok((content, is_ahead)),
            CacheLookup::Pending => Err(Unread::Later(change)),
            CacheLookup::Failed(error) => {
                self.report(&error, now);
                Err(Unread::BucketFailed)
            }
        }
    }

    fn report_full_cache(&self, now: Instant) {
        let why = "reads wait for room in memory, which slow consumers hold: raise remote.cache.bytes";
        self.counts.lock().last_failure = Some((now, why.to_owned()));
    }

    fn report(&self, error: &BucketError, now: Instant) {
        let mut logged_at = self.logged_at.lock();
        if logged_at.is_none_or(|at| now - at >= REMOTE_LOG_INTERVAL) {
            *logged_at = Some(now);
            tracing::warn!(%error, "failed to read records from the bucket; their readers get an error, and try again");
        }
        let mut counts = self.counts.lock();
        counts.failed_reads += 1;
        counts.last_failure = Some((now, error.to_string()));
    }

    fn folder(&self, of: &ReplicaKey) -> Folder {
        Folder { cluster_id: self.cluster_id, topic_id: of.topic_id, partition: of.partition }
    }
}

/// Retries a read from the bucket until it has a result. That can take the bucket's whole timeout, plus the wait for
/// earlier downloads.
pub(crate) async fn retry_until_read<T>(mut read: impl FnMut() -> Result<T, Unread>) -> Result<T, ErrorCode> {
    loop {
        match read() {
            Ok(found) => return Ok(found),
            Err(Unread::Failed(code)) => return Err(code),
            Err(Unread::BucketFailed) => return Err(ErrorCode::KafkaStorageError),
            Err(Unread::Later(change)) => change.wait().await,
        }
    }
}
