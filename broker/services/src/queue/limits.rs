//! Fixed limits of queues, which no setting changes.

use std::time::Duration;

/// How many reads without an available record one attempt to take records may make before it yields.
pub(super) const QUEUE_READS: usize = 64;
/// How many queues a request checks before it yields. A request for more queues than this uses a `Watch` to skip the
/// empty ones.
pub const QUEUE_LOOKS: usize = 16;
/// How long a `Watch` tracks which queues of a share group are empty, before it is discarded.
pub(super) const QUEUE_WATCH_TIME: Duration = Duration::from_secs(60);
/// How many tasks may check a group of [`QUEUE_LOOKS`] queues at the same time.
pub(super) const QUEUE_LOOKERS: usize = 4;
/// The memory that is reserved for decompressing batches when records are taken from a queue.
pub const QUEUE_DECODE_BYTES: usize = 16 << 20;
/// How many unknown partitions a share session remembers.
pub(super) const SESSION_UNKNOWN_PARTITIONS: usize = 1000;
/// The shortest time to which a share session cuts the wait of a fetch, while its member has records of an ordered queue.
pub(super) const SESSION_SHORTEST_WAIT: Duration = Duration::from_millis(1);
/// The size limit for a dead letter that has a copy of its record. It is larger than what a topic accepts by default,
/// even after decompression.
pub const LARGEST_LETTER_BYTES: usize = 100 << 20;
