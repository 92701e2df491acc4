//! The state that the owner of a log, its readers and the flusher share: the segments, and how far they are durable.
//!
//! An fsync is slow, so it runs without the lock of this state, while the owner appends and truncates. A sync first
//! notes the end of the log, then fsyncs the segments and their directory, and returns that end as the checkpoint. If a
//! truncation came in between, the same positions may hold other bytes, so the sync starts again.
//!
//! Invariants: a checkpoint covers only durable bytes, in files with durable names (safety rule 4). A segment is
//! trimmed only if a journalled checkpoint covers it.

mod compaction_progress;

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use highwater_protocol::ids::{EntryId, Index, Offset, Timestamp};
use parking_lot::{Mutex, RwLock};

pub use self::compaction_progress::UnreadBatch;
pub(crate) use self::compaction_progress::{LastPass, Progress};
use crate::error::{Context, StorageError};
use crate::journal::record::{Checkpoint, LogId};
use crate::open_files::OpenFiles;
use crate::segment::{Overview, Segment};
use crate::segment_list::{ListedSegment, SegmentList, StoreSegments};
use crate::terms::Terms;

/// A segment as retention and operators see it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SegmentInfo {
    /// The offset in the file name.
    pub base_offset: Offset,
    /// The offset after the segment's last record.
    pub next_offset: Offset,
    /// The Raft index of the segment's first entry.
    pub first_index: Index,
    /// The segment's length in bytes.
    pub bytes: u64,
    /// The highest timestamp as far as it is known. [`LogHandle::ages`](crate::log::LogHandle::ages) returns it for
    /// certain.
    pub max_timestamp: Option<Timestamp>,
    /// Whether a later segment exists.
    pub sealed: bool,
}

/// Totals that all logs of a data directory share.
#[derive(Clone)]
pub(crate) struct AllLogs {
    /// The unsynced bytes of all logs.
    pub(crate) unsynced: Arc<AtomicU64>,
    pub(crate) segments: Arc<StoreSegments>,
}

impl AllLogs {
    /// Returns separate totals for a log that is only inspected, and belongs to no store.
    pub(crate) fn apart() -> Self {
        Self { unsynced: Arc::default(), segments: StoreSegments::new(1, usize::MAX / 2) }
    }
}

/// The state of a log that its writer, its readers and the flusher share.
pub(crate) struct SharedLog {
    pub(crate) id: LogId,
    pub(crate) name: String,
    pub(crate) dir: PathBuf,
    pub(crate) files: Arc<OpenFiles>,
    pub(crate) state: RwLock<State>,
    /// The lock that is held during an fsync of the log, so that only one runs at a time.
    pub(crate) syncing: Mutex<()>,
    /// Whether the log's directory has entries that are not fsynced yet.
    pub(crate) has_new_names: AtomicBool,
    /// Unsynced bytes of all logs in the data directory.
    unsynced: Arc<AtomicU64>,
    /// This log's share of the data directory's unsynced bytes. It excludes the bytes that a start found in a damaged
    /// log, which are never marked as synced.
    counted: AtomicU64,
    /// The log's dirty bytes when they were last counted, plus all that was appended since.
    pub(crate) dirty_estimate: AtomicU64,
    /// The last index covered by a durable checkpoint record; 0 after a truncation until the next checkpoint.
    pub(crate) checkpointed_index: AtomicU64,
    /// Identifies the last entry and truncation as of the previous idle check.
    pub(crate) idle_marker: AtomicU64,
    /// The first failed write or sync, or the damage found. The log stays offline from then on.
    pub(crate) poison: OnceLock<String>,
    /// Held while segments are trimmed or replaced by compacted ones.
    pub(crate) rewriting: Mutex<()>,
    /// Compaction progress, once its file was read.
    pub(crate) compaction_progress: Mutex<Option<Progress>>,
    /// Whether the last compaction failed or made no progress.
    pub(crate) compaction_failed: AtomicBool,
    pub(crate) last_pass: Mutex<Option<LastPass>>,
    pub(crate) unread_batch: Mutex<Option<UnreadBatch>>,
    /// How often this process has rewritten a segment.
    pub(crate) rewrites: AtomicU64,
}

pub(crate) struct State {
    pub(crate) segments: SegmentList,
    pub(crate) last: EntryId,
    pub(crate) next_offset: Offset,
    pub(crate) terms: Terms,
    /// How many truncations there were.
    pub(crate) truncations: u64,
}

impl SharedLog {
    pub(crate) fn new(
        files: &Arc<OpenFiles>,
        id: LogId,
        dir: &Path,
        name: &str,
        all_logs: &AllLogs,
        state: State,
    ) -> Self {
        Self {
            id,
            name: name.to_owned(),
            dir: dir.to_owned(),
            files: Arc::clone(files),
            state: RwLock::new(state),
            syncing: Mutex::new(()),
            has_new_names: AtomicBool::new(false),
            unsynced: Arc::clone(&all_logs.unsynced),
            counted: AtomicU64::new(0),
            dirty_estimate: AtomicU64::new(0),
            checkpointed_index: AtomicU64::new(0),
            idle_marker: AtomicU64::new(0),
            poison: OnceLock::new(),
            rewriting: Mutex::new(()),
            compaction_progress: Mutex::new(None),
            compaction_failed: AtomicBool::new(false),
            last_pass: Mutex::new(None),
            unread_batch: Mutex::new(None),
            rewrites: AtomicU64::new(0),
        }
    }

    pub(crate) fn segments(&self) -> Vec<SegmentInfo> {
        self.state.read().segments.all().iter().map(|segment| info(segment, &segment.overview())).collect()
    }

    /// Returns the error for a call that is invalid in the log's current state.
    pub(crate) fn misuse(&self, reason: String) -> StorageError {
        StorageError::Misuse { log: self.name.clone(), reason }
    }

    /// Fails if the log is offline.
    pub(crate) fn check_usable(&self) -> Result<(), StorageError> {
        match self.poison.get() {
            Some(reason) => Err(StorageError::Poisoned { what: format!("log {}", self.name), reason: reason.clone() }),
            None => Ok(()),
        }
    }

    /// Takes the log offline after a failed write or sync, which is never retried.
    pub(crate) fn note_failure<T>(&self, done: Result<T, StorageError>) -> Result<T, StorageError> {
        if planted!(FailedSyncForgotten) {
            return done;
        }
        if let Err(error @ StorageError::Io { .. }) = &done {
            drop(self.poison.set(error.to_string()));
        }
        done
    }

    /// An upper bound for the log's dirty bytes, apart from an append in progress. Takes no lock.
    pub(crate) fn most_dirty_bytes(&self) -> u64 {
        self.dirty_estimate.load(Ordering::Relaxed).min(self.counted.load(Ordering::Acquire))
    }

    pub(crate) fn count_unsynced(&self, bytes: u64) {
        self.dirty_estimate.fetch_add(bytes, Ordering::Relaxed);
        self.unsynced.fetch_add(bytes, Ordering::AcqRel);
        self.counted.fetch_add(bytes, Ordering::AcqRel);
    }

    /// Stops counting bytes that were synced or truncated.
    pub(crate) fn discount_unsynced(&self, bytes: u64) {
        self.counted.fetch_sub(bytes, Ordering::AcqRel);
        self.unsynced.fetch_sub(bytes, Ordering::AcqRel);
    }

    /// Stops counting the bytes of a deleted log.
    pub(crate) fn discount_all(&self) {
        self.unsynced.fetch_sub(self.counted.swap(0, Ordering::AcqRel), Ordering::AcqRel);
    }

    pub(crate) fn sync_names(&self) -> Result<(), StorageError> {
        self.files.disk().sync_dir(&self.dir).context("sync the directory", &self.dir)
    }

    /// Syncs segments and names; starts again if a truncation came in between.
    pub(crate) fn sync(&self) -> Result<Checkpoint, StorageError> {
        loop {
            // The checkpoint is taken before the syncs, so that it claims nothing that is appended during them. It
            // covers the whole log, so older segments and their names are synced too (safety rule 4).
            let (segments, checkpoint) = self.unsynced_segments();
            for (segment, end) in &segments {
                if planted!(SegmentNotSynced) {
                    continue;
                }
                if planted!(OlderSegmentsNotSynced) && segment.content.read().is_sealed {
                    continue;
                }
                if segment.content.read().synced < *end {
                    segment.sync_file()?;
                }
            }

            let mut has_new_names = self.has_new_names.swap(false, Ordering::AcqRel);
            if planted!(NamesNotSynced) {
                has_new_names = false;
            }
            if has_new_names {
                self.sync_names()?;
            }

            // After a truncation, the same positions may hold other bytes, which are not synced. The lock keeps the
            // next truncation out until the segments are marked.
            let state = self.state.read();
            if state.truncations != checkpoint.truncations {
                continue;
            }
            for (segment, end) in &segments {
                self.discount_unsynced(segment.mark_synced(*end));
            }
            debug_assert!(
                state.is_synced_before(checkpoint.end.segment),
                "a checkpoint leaves out an older segment (safety rule 4)"
            );
            drop(state);
            segments.iter().for_each(|(segment, _)| segment.after_sync());
            if self.state.read().segments.unsettled().len() > 1 {
                self.state.write().segments.settle();
            }
            return Ok(checkpoint);
        }
    }

    /// Segments with unsynced bytes or a missing index, with their current ends, and the checkpoint that holds once
    /// they are synced.
    fn unsynced_segments(&self) -> (Vec<(Arc<Segment>, u64)>, Checkpoint) {
        let state = self.state.read();
        let mut unsynced = Vec::new();
        for segment in state.segments.unsettled().iter().filter(|segment| segment.needs_sync()) {
            unsynced.push((Arc::clone(segment), segment.content.read().end));
        }
        (unsynced, state.checkpoint())
    }

    pub(crate) fn trim(&self, log_start: Offset, keep_from: Index) -> Result<Vec<SegmentInfo>, StorageError> {
        // Compaction is replacing a segment: trim next time. The caller holds the replica's lock and must not wait for
        // the disk.
        let Some(_alone) = self.rewriting.try_lock() else { return Ok(Vec::new()) };
        let journalled = self.checkpointed_index.load(Ordering::Acquire);
        let removed = {
            let mut state = self.state.write();
            let count = state
                .segments
                .all()
                .iter()
                .take_while(|segment| may_trim(segment, log_start, keep_from, journalled))
                .count();
            let removed = state.segments.remove(0..count);
            if let Some(first) = state.segments.all().first().cloned() {
                state.terms.trim(first.first_index, first.base_offset);
            }
            removed
        };

        let mut infos = Vec::new();
        for listed in removed {
            infos.push(info(&listed, &listed.overview()));
            let (segment, has_readers) = listed.into_loaded();
            // Only current readers still need the file; without any, it need not be opened.
            if has_readers {
                segment.detach_name()?;
            }
            segment.remove()?;
            if planted!(TrimsNotSynced) {
                continue;
            }
            // Sync after each one: if a power cut kept an older segment and lost a newer one, the log would have a gap.
            self.sync_names()?;
        }
        Ok(infos)
    }
}

impl State {
    /// The state of a log without entries.
    pub(crate) fn empty(files: &Arc<OpenFiles>, all_logs: &AllLogs, dir: &Path) -> Self {
        Self {
            segments: SegmentList::new(files, &all_logs.segments, dir),
            last: EntryId::default(),
            next_offset: Offset::default(),
            terms: Terms::default(),
            truncations: 0,
        }
    }

    /// Returns the checkpoint that will be valid once all current entries are synced.
    pub(crate) fn checkpoint(&self) -> Checkpoint {
        let end =
            self.segments.active().map(|active| active.position_at(active.content.read().end)).unwrap_or_default();
        Checkpoint { end, last: self.last, next_offset: self.next_offset, truncations: self.truncations }
    }

    /// Whether all segments that begin before an index are synced.
    fn is_synced_before(&self, index: Index) -> bool {
        let mut older = self.segments.all().iter().take_while(|segment| segment.first_index < index);
        older.all(|segment| segment.overview().is_synced)
    }

    pub(crate) fn unsynced(&self) -> u64 {
        self.segments.unsettled().iter().map(|segment| segment.unsynced()).sum()
    }
}

/// Whether a segment is entirely below the log start, below `keep_from`, and covered by the checkpoint at `journalled`.
fn may_trim(segment: &ListedSegment, log_start: Offset, keep_from: Index, journalled: u64) -> bool {
    let Overview { is_sealed, is_synced, next_offset, next_index, .. } = segment.overview();
    let mut is_checkpointed = next_index.0 <= journalled + 1;
    if planted!(TrimmedTooEarly) {
        is_checkpointed = true;
    }
    is_sealed && is_synced && next_offset <= log_start && next_index <= keep_from && is_checkpointed
}

pub(crate) fn info(segment: &ListedSegment, overview: &Overview) -> SegmentInfo {
    SegmentInfo {
        base_offset: segment.base_offset,
        next_offset: overview.next_offset,
        first_index: segment.first_index,
        bytes: overview.end,
        max_timestamp: overview.max_timestamp(),
        sealed: overview.is_sealed,
    }
}
