//! Fixed limits of queues, which no setting changes.

use std::time::Duration;

/// Reads of one take from a queue that find no record to hand out, before it lets others work.
pub(super) const QUEUE_READS: usize = 64;
/// Queues that a request looks at before it lets others work. A request for more of them uses a watch, which lasts this long.
pub const QUEUE_LOOKS: usize = 16;
pub(super) const QUEUE_WATCH_TIME: Duration = Duration::from_secs(60);
/// Tasks that look at that many queues between two steps of other requests.
pub(super) const QUEUE_LOOKERS: usize = 4;
/// Memory that counts for decompressing the batches of one take.
pub const QUEUE_DECODE_BYTES: usize = 16 << 20;
/// Partitions that do not exist, which a share session remembers.
pub(super) const SESSION_UNKNOWN_PARTITIONS: usize = 1000;
/// The largest dead letter with a copy of its record. That is more than a topic takes by default, even after decompression.
pub const LARGEST_LETTER_BYTES: usize = 100 << 20;
