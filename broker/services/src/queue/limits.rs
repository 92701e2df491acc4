//! Fixed limits of queues, which no setting changes.

use std::time::Duration;

/// How many reads without an available record one attempt to take records may make before it yields.
pub(super) const QUEUE_READS: usize = 64;
/// How many queues a request checks before it yields. A request for more queues uses a watch.
pub const QUEUE_LOOKS: usize = 16;
/// How long a watch of empty queues lasts.
pub(super) const QUEUE_WATCH_TIME: Duration = Duration::from_secs(60);
/// How many tasks may check a group of [`QUEUE_LOOKS`] queues at the same time.
pub(super) const QUEUE_LOOKERS: usize = 4;
/// The memory that is reserved for decompressing batches when records are taken from a queue.
pub const QUEUE_DECODE_BYTES: usize = 16 << 20;
/// How many unknown partitions a share session remembers.
pub(super) const SESSION_UNKNOWN_PARTITIONS: usize = 1000;
/// The largest dead letter with a copy of its record. That is more than a topic takes by default, even after decompression.
pub const LARGEST_LETTER_BYTES: usize = 100 << 20;
