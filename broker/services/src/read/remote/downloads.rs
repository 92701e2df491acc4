//! Downloads into the cache, within the limits of memory and of requests at a time.
//!
//! All who need a block wait for one download, which goes on when they have left. Its memory counts against the reader that asked
//! first, until the last response with its bytes is written.

use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use highwater_core::config::tiering::RemoteConfig;
use highwater_core::manifest::Row;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::Folder;
use highwater_storage::object::{Block, BlockInfo, Trailer};
use tokio::sync::watch;

use super::RemoteReads;
use super::cache::{BlockKey, Content, Presence};
use crate::base::sharing::{CallerId, Hold, Permit, Pool, Pools};
use crate::read::limits::{REMOTE_COPIED_BYTES, REMOTE_FAILURE_TIME, REMOTE_SMALLEST_BLOCK};

/// A block of an object, or its trailer.
#[derive(Clone, Copy)]
pub(super) struct ObjectPart<'a> {
    pub(super) caller_id: CallerId,
    pub(super) folder: Folder,
    pub(super) row: &'a Row,
    pub(super) block: Option<&'a BlockInfo>,
}

/// The memory and the download slots that reads from the bucket use.
pub(super) struct DownloadUsage {
    pub(super) bytes: Arc<Pool>,
    pub(super) downloads: Arc<Pool>,
    /// The memory for copies of parts of blocks in responses.
    copies: Arc<Pool>,
    /// Signalled whenever a download ends or memory is freed.
    pub(super) changed: watch::Sender<()>,
}

/// The parameters of a download from the bucket, independent of the reader that asked for it.
struct Download {
    key: BlockKey,
    object: String,
    range: Range<u64>,
    block: Option<BlockInfo>,
    crc: u32,
}

/// Bytes of a block. Dropping the last reference to them frees their memory in the cache.
struct CountedBytes {
    bytes: Bytes,
    memory: Permit,
    usage: Arc<DownloadUsage>,
}

impl AsRef<[u8]> for CountedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for CountedBytes {
    fn drop(&mut self) {
        self.memory.resize(0);
        self.usage.changed.send_replace(());
    }
}

struct CopiedBytes {
    bytes: Vec<u8>,
    _memory: Permit,
}

impl AsRef<[u8]> for CopiedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl DownloadUsage {
    pub(super) fn new(pools: &Pools, config: RemoteConfig) -> Arc<Self> {
        Arc::new(Self {
            bytes: pools.add("bucket_cache_bytes", config.cache_bytes, Hold::Brief),
            downloads: pools.add("bucket_downloads", config.downloads, Hold::Brief),
            copies: pools.add_buffers("bucket_copy_bytes", REMOTE_COPIED_BYTES, Hold::Long),
            changed: watch::Sender::new(()),
        })
    }

    /// Copies a part of a block, if the memory for such copies allows that.
    pub(super) fn copy(&self, caller_id: CallerId, bytes: &[u8]) -> Option<Bytes> {
        let memory = self.copies.try_take(caller_id, bytes.len())?;
        Some(Bytes::from_owner(CopiedBytes { bytes: bytes.to_vec(), _memory: memory }))
    }
}

impl ObjectPart<'_> {
    pub(super) fn key(&self) -> BlockKey {
        BlockKey { topic_id: self.folder.topic_id, name: self.row.name, position: self.range().start }
    }

    fn range(&self) -> Range<u64> {
        self.block.map_or_else(|| self.row.trailer(), BlockInfo::range)
    }

    fn download(&self) -> Download {
        let object = self.folder.key_of(self.row);
        let block = self.block.copied();
        Download { key: self.key(), object, range: self.range(), block, crc: self.row.crc }
    }
}

impl Download {
    /// Returns the bytes that this download counts in the cache: 0 for a trailer, since those are small and limited by
    /// number.
    fn cache_bytes(&self) -> usize {
        self.block.map_or(0, |_| ((self.range.end - self.range.start) as usize).max(REMOTE_SMALLEST_BLOCK))
    }

    fn decode(&self, bytes: Bytes) -> Result<Content, BucketError> {
        let content = match &self.block {
            Some(info) => Block::decode(bytes, info).map(Arc::new).map(Content::Block),
            None => Trailer::decode(&bytes, self.crc).map(Arc::new).map(Content::Trailer),
        };
        content.map_err(|error| BucketError::Damaged(format!("the object {} cannot be used: {error}", self.object)))
    }
}

impl RemoteReads {
    /// Starts a download that the cache has registered. It waits for memory and a download slot.
    pub(super) fn download(self: &Arc<Self>, part: ObjectPart<'_>) {
        let reads = Arc::clone(self);
        let download = part.download();
        let caller_id = part.caller_id;
        self.runtime.spawn(async move {
            reads.evict_spare();
            let memory = tokio::select! {
                biased;
                memory = reads.usage.bytes.take(caller_id, download.cache_bytes()) => memory,
                () = reads.evict_while_waiting(&download) => return,
            };
            let slot = reads.usage.downloads.take(caller_id, 1).await;
            if !reads.cache.lock().drop_if_unwanted(&download.key, Instant::now()) {
                reads.run(download, memory, slot).await;
            }
        });
    }

    /// Starts a read-ahead download, if memory is free now and no other download waits.
    pub(super) fn download_ahead(self: &Arc<Self>, part: ObjectPart<'_>) {
        if self.usage.bytes.has_waiters() || self.usage.downloads.has_waiters() {
            return;
        }
        let download = part.download();
        self.evict_spare();
        let Some(slot) = self.usage.downloads.try_take(part.caller_id, 1) else { return };
        let Some(memory) = self.usage.bytes.try_take(part.caller_id, download.cache_bytes()) else { return };

        let mut cache = self.cache.lock();
        if matches!(cache.peek(&download.key), Presence::Absent) {
            cache.request(download.key, part.caller_id, true, Instant::now());
            let reads = Arc::clone(self);
            self.runtime.spawn(async move { reads.run(download, memory, slot).await });
        }
    }

    /// Evicts blocks that were read to their end while the cache is more than half full. They only serve a second
    /// reader, and the allocator keeps freed memory for a while.
    fn evict_spare(&self) {
        let mut cache = self.cache.lock();
        while self.usage.bytes.used() > self.usage.bytes.capacity() / 2 && cache.evict_finished() {}
    }

    /// Evicts blocks while downloads wait for memory. Completes only if the readers of this download have left.
    async fn evict_while_waiting(&self, download: &Download) {
        let _evicting = self.evicting.lock().await;
        let since = Instant::now();
        loop {
            let change = self.change();
            if self.cache.lock().drop_if_unwanted(&download.key, Instant::now()) {
                return;
            }
            self.evict_for_waiters(download.cache_bytes());
            if since.elapsed() >= REMOTE_FAILURE_TIME && self.usage.downloads.used() == 0 {
                self.report_full_cache(Instant::now());
            }
            change.wait().await;
        }
    }

    fn evict_for_waiters(&self, bytes: usize) {
        let mut cache = self.cache.lock();
        while self.usage.bytes.has_waiters() {
            if cache.evict_finished() {
                continue;
            }
            let Some(was_unread) = cache.evict(&self.usage.bytes, bytes, Instant::now()) else { return };
            self.counts.lock().evicted_unread += u64::from(was_unread);
        }
    }

    async fn run(&self, download: Download, memory: Permit, slot: Permit) {
        self.cache.lock().begin(&download.key, Instant::now());
        let mut counted = CountedBytes { bytes: Bytes::new(), memory, usage: Arc::clone(&self.usage) };
        let key = download.key;
        let result = match self.get(&download).await {
            Ok(bytes) => {
                counted.bytes = bytes;
                // The CRC of a block takes too long for a thread that serves sockets.
                let decoded = tokio::task::spawn_blocking(move || download.decode(Bytes::from_owner(counted))).await;
                decoded.unwrap_or_else(|error| Err(BucketError::Failed(error.to_string())))
            }
            Err(error) => Err(error),
        };

        self.cache.lock().end(&key, result, Instant::now());
        drop(slot);
        self.usage.changed.send_replace(());
    }

    async fn get(&self, download: &Download) -> Result<Bytes, BucketError> {
        let Some(bucket) = self.buckets.current() else {
            let problem = self.buckets.problem().unwrap_or_else(|| "this node has no remote.bucket".to_owned());
            return Err(BucketError::Denied(problem));
        };
        let bytes = bucket.get(&download.object, Some(download.range.clone())).await?;
        let mut counts = self.counts.lock();
        counts.downloads += 1;
        counts.downloaded_bytes += bytes.len() as u64;
        Ok(bytes)
    }
}
