//! The blocks and trailers in memory, and those that are on their way.
//!
//! A block stays until it was read to its end, or nobody has asked for it for some seconds. Only a reader that has more than
//! its share loses blocks earlier, and never one that it has asked for and not seen.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Instant;

use highwater_node::bucket::BucketError;
use highwater_storage::object::{Block, Trailer};
use uuid::Uuid;

use crate::base::sharing::{CallerId, Pool};
use crate::read::limits::{
    REMOTE_ENTRIES, REMOTE_FAILURE_TIME, REMOTE_GRACE, REMOTE_IDLE_TIME, REMOTE_LONGEST_PIN_TIME, REMOTE_PIN_TIME,
    REMOTE_RETRY, REMOTE_TRAILERS,
};

/// The cache key of a block, or of the trailer, of an object in tiered storage.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct BlockKey {
    pub(super) topic_id: Uuid,
    /// The random part of the object's key.
    pub(super) name: u64,
    pub(super) position: u64,
}

/// A downloaded part of an object in tiered storage: a block of batches, or the trailer.
#[derive(Clone)]
pub(super) enum Content {
    Trailer(Arc<Trailer>),
    Block(Arc<Block>),
}

/// The result of a lookup in the cache of downloaded blocks.
pub(super) enum CacheLookup {
    Ready {
        content: Content,
        is_ahead: bool,
    },
    /// A download is on its way, or has just failed.
    Pending,
    Failed(BucketError),
}

/// The state of a block in the cache, as a read-ahead sees it.
pub(super) enum Presence<'a> {
    Ready(&'a Content),
    /// A download is on its way, or has failed.
    Requested,
    Absent,
}

#[derive(Default)]
pub(super) struct Cache {
    entries: HashMap<BlockKey, BlockEntry>,
    /// The blocks that were read to their end, in that order.
    finished: VecDeque<BlockKey>,
}

struct BlockEntry {
    /// The reader whose fair share of the cache this entry counts against.
    owner: CallerId,
    state: DownloadState,
    /// When a reader last asked for the entry, or its download completed.
    touched: Instant,
    /// When the current series of unsuccessful downloads began.
    tried_since: Option<Instant>,
    /// Why the last download failed.
    failure: Option<BucketError>,
    /// Whether the block was read ahead, before any reader asked for it.
    is_ahead: bool,
}

enum DownloadState {
    Loading,
    Failed(Instant),
    Ready { content: Content, since: Instant, progress: ReadProgress },
}

/// How far readers have come in a block.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ReadProgress {
    Unread,
    Begun,
    Finished,
}

impl Cache {
    /// Whether a reader has to start a download.
    pub(super) fn needs_download(&self, key: &BlockKey, now: Instant) -> bool {
        match self.entries.get(key) {
            Some(entry) => matches!(entry.state, DownloadState::Failed(at) if now - at >= REMOTE_RETRY),
            None => self.entries.len() < REMOTE_ENTRIES,
        }
    }

    /// Looks up an entry for a reader, and marks it as used. A failure is returned until another download has
    /// succeeded.
    pub(super) fn look_up(&mut self, key: &BlockKey, now: Instant) -> CacheLookup {
        let Some(entry) = self.entries.get_mut(key) else { return CacheLookup::Pending };
        entry.touched = now;
        if let DownloadState::Ready { content, progress, .. } = &mut entry.state {
            *progress = ReadProgress::Begun.max(*progress);
            return CacheLookup::Ready { content: content.clone(), is_ahead: entry.is_ahead };
        }

        let is_late = entry.tried_since.is_some_and(|since| now - since >= REMOTE_FAILURE_TIME);
        match &entry.failure {
            None | Some(BucketError::Failed(_)) if !is_late => CacheLookup::Pending,
            Some(error) => CacheLookup::Failed(error.clone()),
            None => {
                let seconds = REMOTE_FAILURE_TIME.as_secs();
                CacheLookup::Failed(BucketError::Failed(format!(
                    "the bucket has not delivered an object for {seconds} s"
                )))
            }
        }
    }

    /// Returns a cached block without marking it as used.
    pub(super) fn peek(&self, key: &BlockKey) -> Presence<'_> {
        match self.entries.get(key).map(|entry| &entry.state) {
            Some(DownloadState::Ready { content, .. }) => Presence::Ready(content),
            Some(DownloadState::Loading | DownloadState::Failed(_)) => Presence::Requested,
            None => Presence::Absent,
        }
    }

    /// Records that a download is about to be queued.
    pub(super) fn request(&mut self, key: BlockKey, owner: CallerId, is_ahead: bool, now: Instant) {
        let (tried_since, failure) = match self.entries.remove(&key) {
            Some(earlier) => (earlier.tried_since, earlier.failure),
            None => (None, None),
        };
        self.entries.insert(
            key,
            BlockEntry { owner, state: DownloadState::Loading, touched: now, tried_since, failure, is_ahead },
        );
    }

    /// Drops a download that has not begun, if its readers have left. Returns whether it did.
    pub(super) fn drop_if_unwanted(&mut self, key: &BlockKey, now: Instant) -> bool {
        let is_unwanted = self.entries.get(key).is_none_or(|entry| now - entry.touched >= REMOTE_PIN_TIME);
        if is_unwanted {
            self.entries.remove(key);
        }
        is_unwanted
    }

    /// Notes that a download begins.
    pub(super) fn begin(&mut self, key: &BlockKey, now: Instant) {
        if let Some(entry) = self.entries.get_mut(key) {
            entry.tried_since.get_or_insert(now);
        }
    }

    pub(super) fn end(&mut self, key: &BlockKey, result: Result<Content, BucketError>, now: Instant) {
        let Some(entry) = self.entries.get_mut(key) else { return };
        match result {
            Ok(content) => {
                entry.state = DownloadState::Ready { content, since: now, progress: ReadProgress::Unread };
                entry.touched = now;
                entry.tried_since = None;
                entry.failure = None;
            }
            Err(error) => {
                entry.state = DownloadState::Failed(now);
                entry.failure = Some(error);
            }
        }
    }

    /// Records that a reader has received the last batch of a block, so that the block can be evicted early. Returns
    /// whether the block is in the cache.
    pub(super) fn finish(&mut self, key: &BlockKey) -> bool {
        let Some(BlockEntry { state: DownloadState::Ready { progress, .. }, .. }) = self.entries.get_mut(key) else {
            return false;
        };
        if std::mem::replace(progress, ReadProgress::Finished) != ReadProgress::Finished {
            self.finished.push_back(*key);
        }
        true
    }

    /// Evicts the block that was read to its end longest ago. Returns whether there was one.
    pub(super) fn evict_finished(&mut self) -> bool {
        let Some(key) = self.finished.pop_front() else { return false };
        self.entries.remove(&key).is_some()
    }

    /// Evicts the least recently used of the evictable blocks, for a download of this size. Returns whether that block
    /// was still unread.
    pub(super) fn evict(&mut self, memory: &Pool, bytes: usize, now: Instant) -> Option<bool> {
        let candidates = self.entries.iter().filter(|(_, entry)| entry.may_go(memory, bytes, now));
        let (&key, _) = candidates.min_by_key(|(_, entry)| entry.touched)?;
        let entry = self.entries.remove(&key)?;
        Some(matches!(entry.state, DownloadState::Ready { progress: ReadProgress::Unread, .. }))
    }

    /// Evicts the blocks that have not been requested recently.
    pub(super) fn expire(&mut self, now: Instant) {
        let is_crowded = self.entries.len() > REMOTE_TRAILERS;
        self.entries.retain(|_, entry| match entry.state {
            DownloadState::Loading => true,
            DownloadState::Ready { content: Content::Trailer(_), .. } if is_crowded => {
                now - entry.touched < REMOTE_PIN_TIME
            }
            _ => now - entry.touched < REMOTE_IDLE_TIME,
        });
        self.finished.retain(|key| self.entries.contains_key(key));
    }
}

impl BlockEntry {
    /// Whether the entry can be evicted: it is a block that its readers have left, or that exceeds their fair share.
    fn may_go(&self, memory: &Pool, wanted_bytes: usize, now: Instant) -> bool {
        let DownloadState::Ready { content: Content::Block(_), since, progress } = self.state else { return false };

        let age = now - since;
        if now - self.touched >= REMOTE_PIN_TIME || age >= REMOTE_LONGEST_PIN_TIME {
            return true;
        }
        if age < REMOTE_GRACE || (progress == ReadProgress::Unread && !self.is_ahead) {
            return false;
        }

        // Without a margin, two readers of nearly equal shares would keep taking each other's new blocks.
        let margin = if age < REMOTE_PIN_TIME { wanted_bytes * 3 / 2 } else { 0 };
        memory.is_wanted_from(self.owner, margin)
    }
}
