//! Fixed limits of reads from the disk and from the bucket, which no setting changes.

use std::time::Duration;

/// How long a read waits for the flush of records that a single replica has acknowledged with `acks=1`.
pub(super) const ACKNOWLEDGED_WAIT: Duration = Duration::from_secs(5);
/// Memory limit for fetches of bytes that are not in the page cache, or whose checksums are not verified yet.
pub(super) const COLD_BYTES: usize = 64 << 20;
/// How many fetches the node reads ahead of a consumer of uncached records, at most.
pub(super) const READ_AHEAD_FETCHES: usize = 16;
/// How many bytes the node reads ahead of a consumer of uncached records at most, unless one fetch is larger.
pub(super) const READ_AHEAD_BYTES: usize = 16 << 20;
/// Maximum number of logs that are read ahead at the same time.
pub(super) const READ_AHEADS: usize = 8;
/// The memory that the partition state of waiting fetches may always use, even while memory is short.
pub(super) const LEAST_WAITING_BYTES: usize = 16 << 20;
/// A waiting fetch whose partitions take at most this much memory needs no permit: it counts as part of its connection.
pub(super) const SMALL_FETCH_BYTES: usize = 16 << 10;
/// Minimum interval between log lines that say that fetches lack the memory to wait, so that consumers poll.
pub(super) const POLLING_LOG_INTERVAL: Duration = Duration::from_secs(60);
/// The memory that a search by timestamp reserves from the pool for disk reads.
pub(super) const TIME_SEARCH_BYTES: usize = 2 << 20;
/// A block from the bucket that was not read to its end stays in memory until nobody has asked for it for this long.
pub(super) const REMOTE_PIN_TIME: Duration = Duration::from_secs(5);
/// The longest time for which an unfinished block from the bucket is protected from eviction, however often readers ask
/// for it.
pub(super) const REMOTE_LONGEST_PIN_TIME: Duration = Duration::from_secs(60);
/// How long a newly downloaded block is protected from eviction if its reader exceeds its fair share of the cache.
pub(super) const REMOTE_GRACE: Duration = Duration::from_millis(500);
/// Cached blocks and trailers of tiered objects are freed after being unused for this long.
pub(super) const REMOTE_IDLE_TIME: Duration = Duration::from_secs(60);
/// How long readers wait for a block from the bucket before they get an error.
pub(super) const REMOTE_FAILURE_TIME: Duration = Duration::from_secs(30);
/// The pause between two downloads of the same block.
pub(super) const REMOTE_RETRY: Duration = Duration::from_secs(1);
/// How often a reader that waits for the bucket looks again, if nothing wakes it.
pub(super) const REMOTE_CHECK: Duration = Duration::from_millis(250);
/// Failed reads from the bucket are logged at most this often.
pub(super) const REMOTE_LOG_INTERVAL: Duration = Duration::from_secs(60);
/// How many blocks are downloaded before a reader comes to them.
pub(super) const REMOTE_BLOCKS_AHEAD: usize = 3;
/// A smaller block counts as this many bytes in the cache, which bounds the number of cached blocks.
pub(super) const REMOTE_SMALLEST_BLOCK: usize = 64 << 10;
/// Maximum total size of the copies that responses make of small parts of cached blocks. Beyond it, they hold the whole
/// blocks.
pub(super) const REMOTE_COPIED_BYTES: usize = 64 << 20;
/// Once the bucket cache has more entries than this, the trailers of objects expire as early as blocks may.
pub(super) const REMOTE_TRAILERS: usize = 2000;
/// Most entries of the cache, with the downloads that wait. Further readers wait for a free entry.
pub(super) const REMOTE_ENTRIES: usize = 50_000;
