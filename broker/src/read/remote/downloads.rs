//! Downloads into the cache, within the limits of memory and of requests at a time.
//!
//! A download belongs to nobody: all who need its block wait for it, and it goes on when they have left. Its memory counts until
//! the last response with its bytes is written.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use bytes::Bytes;
use highwater_core::data::manifest::Row;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::Folder;
use highwater_storage::object::{Block, BlockInfo, Trailer};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

use super::cache::{Content, Key};
use super::{Change, RemoteReads};
use crate::base::limits::{REMOTE_COPIED_BYTES, REMOTE_FAILURE_TIME, REMOTE_SMALLEST_BLOCK};

/// A block of an object, or its trailer.
#[derive(Clone, Copy)]
pub(super) struct Part<'a> {
    pub(super) folder: Folder,
    pub(super) row: &'a Row,
    pub(super) block: Option<&'a BlockInfo>,
}

/// What is in use.
pub(super) struct Usage {
    pub(super) bytes: AtomicUsize,
    downloads: AtomicUsize,
    /// The room for copies in responses, in bytes.
    copies: Arc<Semaphore>,
    /// Is sent whenever a download ends or memory is freed.
    pub(super) changed: watch::Sender<()>,
}

/// A download, apart from its reader.
struct Download {
    key: Key,
    object: String,
    range: Range<u64>,
    block: Option<BlockInfo>,
    crc: u32,
}

/// Bytes of a block. Dropping the last reference to them frees their room.
struct CountedBytes {
    bytes: Bytes,
    room: usize,
    usage: Arc<Usage>,
}

impl AsRef<[u8]> for CountedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for CountedBytes {
    fn drop(&mut self) {
        self.usage.bytes.fetch_sub(self.room, Ordering::AcqRel);
        self.usage.changed.send_replace(());
    }
}

struct CopiedBytes {
    bytes: Vec<u8>,
    _room: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for CopiedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Usage {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            bytes: AtomicUsize::new(0),
            downloads: AtomicUsize::new(0),
            copies: Arc::new(Semaphore::new(REMOTE_COPIED_BYTES)),
            changed: watch::Sender::new(()),
        })
    }

    /// Copies a part of a block, if there is room for that.
    pub(super) fn copy(&self, bytes: &[u8]) -> Option<Bytes> {
        let room = Arc::clone(&self.copies).try_acquire_many_owned(u32::try_from(bytes.len()).ok()?).ok()?;
        Some(Bytes::from_owner(CopiedBytes { bytes: bytes.to_vec(), _room: room }))
    }
}

impl Part<'_> {
    pub(super) fn key(&self) -> Key {
        Key { topic_id: self.folder.topic_id, name: self.row.name, position: self.range().start }
    }

    fn range(&self) -> Range<u64> {
        self.block.map_or_else(|| self.row.trailer(), BlockInfo::range)
    }

    fn download(&self) -> Download {
        let (object, block) = (self.folder.key_of(self.row), self.block.copied());
        Download { key: self.key(), object, range: self.range(), block, crc: self.row.crc }
    }
}

impl Download {
    /// Trailers are small, and limited by their number.
    fn room(&self) -> usize {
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
    /// Starts a download that the cache has been told of. It waits for its turn.
    pub(super) fn download(self: &Arc<Self>, part: Part<'_>) {
        let (reads, download) = (Arc::clone(self), part.download());
        self.runtime.spawn(async move {
            let (turn, since) = (reads.turn.lock().await, Instant::now());
            loop {
                let change = Change::of(&reads.usage);
                if reads.cache.lock().drop_if_unwanted(&download.key, Instant::now()) {
                    return;
                }
                if reads.admit(&download, false) {
                    break;
                }
                if since.elapsed() >= REMOTE_FAILURE_TIME && reads.usage.downloads.load(Ordering::Acquire) == 0 {
                    reads.report_full_cache(Instant::now());
                }
                change.wait().await;
            }
            drop(turn);
            reads.run(download).await;
        });
    }

    /// Starts a download that nobody waits for, if there is room now and no other one waits. Returns whether it did.
    pub(super) fn download_ahead(self: &Arc<Self>, part: Part<'_>) -> bool {
        let download = part.download();
        let Ok(_turn) = self.turn.try_lock() else { return false };
        let is_admitted = self.admit(&download, true);
        if is_admitted {
            let reads = Arc::clone(self);
            self.runtime.spawn(async move { reads.run(download).await });
        }
        is_admitted
    }

    /// Takes a place among the downloads, and room in the cache. A block that is larger than the cache gets all of it.
    fn admit(&self, download: &Download, is_ahead: bool) -> bool {
        let (config, usage, now) = (*self.config.lock(), &self.usage, Instant::now());
        let mut cache = self.cache.lock();
        if usage.downloads.load(Ordering::Acquire) >= config.downloads
            || is_ahead && cache.peek(&download.key).err() != Some(false)
        {
            return false;
        }
        // Finished blocks only serve a second reader, and the allocator keeps freed ones for a while.
        while usage.bytes.load(Ordering::Acquire) > config.cache_bytes / 2 && cache.evict_finished() {}
        let fits = |used: usize| download.block.is_none() || used == 0 || used + download.room() <= config.cache_bytes;
        while !fits(usage.bytes.load(Ordering::Acquire)) {
            if cache.evict_finished() {
                continue;
            }
            // A download that nobody waits for takes only the place of finished blocks.
            let Some(was_unread) = (!is_ahead).then(|| cache.evict_left(now)).flatten() else { return false };
            self.counts.lock().evicted_unread += u64::from(was_unread);
        }

        usage.bytes.fetch_add(download.room(), Ordering::AcqRel);
        usage.downloads.fetch_add(1, Ordering::AcqRel);
        if is_ahead {
            cache.request(download.key, true, now);
        }
        cache.begin(&download.key, now);
        true
    }

    async fn run(&self, download: Download) {
        let mut counted = CountedBytes { bytes: Bytes::new(), room: download.room(), usage: Arc::clone(&self.usage) };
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
        self.usage.downloads.fetch_sub(1, Ordering::AcqRel);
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
