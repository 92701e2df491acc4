//! The limits of a store.

use std::time::Duration;

/// Journal records are padded to this length, so that a write never has to read the rest of a page first.
pub const BLOCK: usize = 4096;
/// Length of a directory's first journal file. Small, so that the first start takes milliseconds.
pub const FIRST_JOURNAL_BYTES: u64 = 1 << 20;
/// A journal file takes at most the file system's size divided by this. There may be a dozen such files.
pub const JOURNAL_FILE_PART: u64 = 32;
/// The size of the writes that zero a new journal file. Larger writes would create large pages in the page cache, and
/// each later flush visits all blocks of the page that it touches.
pub const JOURNAL_PAGE_BYTES: u64 = 16 << 10;
/// How many unused journal files to keep. Others are deleted.
pub const FREE_JOURNAL_FILES: usize = 3;
/// Recovery skips the rest of a journal file that begins with this many bytes of intact but obsolete records.
pub const UNUSED_JOURNAL_CHECK_BYTES: u64 = 1 << 20;
/// Callers should stop accepting records above this number of journal files that wait for checkpoints.
pub const FULL_JOURNAL_FILES: usize = 8;
/// Bytes of a journal file that one round of maintenance overwrites with zeros. A flush may have to wait for them.
pub const ERASED_PIECE_BYTES: u64 = 256 << 10;
/// How many of its newest batches a log remembers the position of. Each takes 16 bytes.
pub const TAIL_BATCHES: usize = 32;
/// Bytes per read when frames are read one after the other.
pub const WALK_BYTES: usize = 256 * 1024;
/// A log with this many unsynced bytes is synced in the background.
pub const SYNC_BYTES: u64 = 64 << 20;
/// From this many new bytes on, a flush syncs a log's segments instead of journalling the bytes, even if the disk is
/// not saturated.
pub const SEGMENT_SYNC_BYTES: usize = 256 * 1024;
/// A flush always journals a log with fewer new bytes than this. An fsync of its segment would write more: the last
/// page again, and the file's length.
pub const LEAST_SEGMENT_SYNC_BYTES: usize = 8 * 1024;
/// Largest number of unflushed bytes in all logs together. Above it, all producers wait.
pub const UNFLUSHED_BYTES: usize = 64 * 1024 * 1024;
/// The bytes that all producers together may append between two flushes while the unsynced bytes are near their limit.
pub const RESERVE_ROUND_BYTES: u64 = 32 << 10;
/// Producers count as idle until they have appended this many bytes, so that a few small records are ignored.
pub const SILENCE_BYTES: u64 = 32 << 10;
/// How long a flush may take under saturating writes, unless `FLUSH_DELAYS` times the disk's latency is longer. Syncs
/// cost about three times the latency.
pub const FLUSH_TIME: Duration = Duration::from_millis(50);
/// The target duration of a flush under saturating writes, in multiples of the disk's latency, if that exceeds
/// [`FLUSH_TIME`].
pub const FLUSH_DELAYS: u32 = 16;
/// Upper limit of the time that a flush may take, not counting its wait behind background work. Without the limit, a
/// full flush of a degraded disk would count as stuck.
pub const LONGEST_FLUSH_TIME: Duration = Duration::from_secs(1);
/// How long a flush may wait behind background work, unless `WINDOW_DELAYS` times the disk's latency is longer. Each of
/// the two pieces of background work costs the latency once.
pub const WINDOW_TIME: Duration = Duration::from_millis(10);
/// How long a flush may wait behind background work, in multiples of the disk's latency, if that exceeds
/// [`WINDOW_TIME`].
pub const WINDOW_DELAYS: u32 = 4;
/// Time after which a disk's latency is measured again, unless `MEMORY_DELAYS` times the latency is longer. A
/// measurement can cost twice the latency.
pub const DISK_MEMORY: Duration = Duration::from_secs(1);
/// The interval between measurements of a disk's latency, in multiples of that latency, if that exceeds
/// [`DISK_MEMORY`].
pub const MEMORY_DELAYS: u32 = 32;
/// A disk's throughput is measured over the duration of this many flushes under saturating writes.
pub const RATE_FLUSHES: u32 = 4;
/// Lower limit of the window: the bytes of background work that may be in flight at a time.
pub const LEAST_WINDOW_BYTES: u64 = 256 << 10;
/// Upper limit of the bytes of background work that may be at the device at a time.
pub const LARGEST_WINDOW_BYTES: u64 = 64 << 20;
/// The minimum cost of one disk operation, in bytes. Write-back leaves logs with fewer dirty bytes to their next sync.
pub const OPERATION_BYTES: u64 = 32 << 10;
/// Write-back skips logs whose dirty bytes are less than its write size divided by this number. On a fast disk, short
/// writes only cost CPU time.
pub const RANGES_PER_PIECE: u64 = 16;
/// Write-back sorts the dirty logs again after one write for every this many logs, so that sorting stays cheap.
pub const SORTED_LOGS_PER_PIECE: usize = 64;
/// Minimum size of a read from the device, because the following bytes are usually wanted too.
pub const LEAST_COLD_READ_BYTES: usize = 128 << 10;
/// On a disk with high latency, a read from the device fetches up to this many bytes: what a consumer usually asks of
/// one partition.
pub const WIDEST_COLD_READ_BYTES: u64 = 1 << 20;
/// Write-back begins when the dirty bytes exceed this many pieces (units of background I/O). The kernel may write dirty
/// bytes at any time, all at once.
pub const DIRTY_PIECES: u64 = 4;
/// Write-back counts as falling behind once the dirty bytes exceed `DIRTY_PIECES` by this many pieces (units of
/// background I/O). Low-priority work is then throttled, and so are producers that saturate the disk.
pub const LAGGING_PIECES: u64 = 8;
/// At the limit of unsynced bytes, each write of background write-back is this many times as large as usual.
pub const URGENT_PIECES: u64 = 4;
/// Maximum number of write-back passes over a log that keeps growing, before an fsync writes the rest.
pub const WRITE_BACK_PASSES: usize = 8;
/// The most logs that are synced together in the background.
pub const PARALLEL_SYNC_LOGS: usize = 64;
/// How many logs to create with one sync. Other syncs have to wait for it.
pub const LOGS_CREATED_TOGETHER: usize = 512;
/// How many idle logs to sync in one round of maintenance. Each sync costs a flush of the device.
pub const IDLE_SYNCS: usize = 16;
/// How many idle logs to sync in one round of maintenance when most of the allowed segment files are open.
pub const CROWDED_SYNCS: usize = 128;
/// How many idle logs that have only unsynced internal entries are queued for a sync at a time.
pub const IDLE_SYNCS_WITHOUT_RECORDS: usize = 128;
/// After a restart, recovered bytes are rewritten in pieces of this size.
pub const REWRITE_BYTES: usize = 1 << 20;
/// The active segment gets a new index file after this many rows, internal frames and aborted transactions, which
/// then leave the memory. Each takes at most 32 bytes.
pub const RECENT_INDEX_ITEMS: usize = 16 * 1024;
/// The first rows and internal frames of an active segment count as memory of its log, not against the budget for rows.
pub const UNCOUNTED_ROW_BYTES: usize = 192;
/// The memory of a sealed segment that is not loaded.
pub const LISTED_SEGMENT_BYTES: usize = 128;
/// The additional memory of a loaded segment, including its open file and its mapped index in the kernel.
pub const LOADED_SEGMENT_BYTES: usize = 4 << 10;
/// How many index files may be mapped, unless that is more than a quarter of `vm.max_map_count`.
pub const INDEX_MAPS: usize = 16 * 1024;
/// How many index files may stay open where they cannot be mapped.
pub const OPEN_INDEXES: usize = 32;
/// The largest payload of an internal frame. It is always read as a whole.
pub const INTERNAL_PAYLOAD_BYTES: usize = 64 << 20;
/// How many bytes of one log to read for missing timestamps before moving on to the next log.
pub const TIMESTAMP_BYTES: u64 = 64 << 20;
/// Limit for decompressing a batch to read its timestamps. Above it, the batch header's timestamp is used.
pub const INFLATED_BYTES: usize = 256 << 20;

const _: () = assert!(FIRST_JOURNAL_BYTES.is_multiple_of(BLOCK as u64), "journal files consist of whole blocks");

const _: () = assert!(
    SEGMENT_SYNC_BYTES < UNFLUSHED_BYTES,
    "one log must reach the size for a segment sync before producers wait"
);

/// Most bytes of batches in a block of an object, unless one batch is larger. A read from the bucket is one request for a whole
/// block, and a GiB should take fewer than 300 even if batches of 1 MB fit badly.
pub const BLOCK_BYTES: usize = 5 << 20;
