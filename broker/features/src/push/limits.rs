//! Fixed limits of push subscriptions, which no setting changes.

use std::time::Duration;

use highwater_services::base::backoff::Backoff;

/// The bytes of records in the requests that a node has in flight, and the bytes of their reads.
pub(super) const PUSH_BYTES: usize = 64 << 20;
pub(super) const PUSH_READING_BYTES: usize = 24 << 20;
/// Memory for records that wait for their request. Further ones are read again when it is their turn.
pub(super) const PUSH_WAITING_BYTES: usize = 32 << 20;
/// Bytes of a log that a subscription reads at a time, and what it keeps of their records for later requests.
pub(super) const PUSH_READ_BYTES: usize = 1 << 20;
pub(super) const PUSH_KEPT_BYTES: usize = 2 << 20;
/// A batch with more decompressed bytes is read only once the memory of the topic's limit is its own.
pub(super) const PUSH_SHARED_BATCH_BYTES: usize = 16 << 20;
/// The body of an endpoint's answer, and the longest key or type of a record that goes into a header.
pub(super) const PUSH_ANSWER_BYTES: usize = 64 * 1024;
pub(super) const PUSH_ATTRIBUTE_BYTES: usize = 1024;
/// Most attributes that a CloudEvent keeps.
pub(super) const PUSH_ATTRIBUTES: usize = 32;
/// Failed requests in a row after which a partition only probes its endpoint, and the longest pause between probes.
pub(super) const PUSH_FAILURES: u32 = 20;
pub(super) const PUSH_PROBE_PAUSE_MS: i64 = 30_000;
/// Like `PUSH_FAILURES`, for requests whose records a working endpoint has judged, if no later record can be tried instead.
pub(super) const PUSH_REJECTED_REQUESTS: u32 = 300;
/// For how long a success shows that the endpoint works, and for how long batches stay smaller after a 413.
pub(super) const PUSH_MEMORY_MS: i64 = 600_000;
/// The longest Retry-After that counts.
pub(super) const PUSH_RETRY_AFTER_MS: i64 = 3_600_000;
/// How long requests may still take after their subscription has changed.
pub(super) const PUSH_DRAIN_TIME: Duration = Duration::from_secs(5);
/// How often a subscription that is over its quota looks whether that was raised.
pub(super) const PUSH_QUOTA_CHECK: Duration = Duration::from_secs(1);
/// Records that a subscription locks at a time, unless its batches need more.
pub(super) const PUSH_TAKEN_RECORDS: usize = 500;
/// The first and the longest pause before a partition's delivery begins again after an error of its queue.
pub(super) const PUSH_RESTART_BACKOFF: Backoff =
    Backoff { first: Duration::from_millis(20), longest: Duration::from_secs(2) };
/// How long such errors have to go on until the delivery counts as stopped.
pub(super) const PUSH_QUEUE_RETRY_TIME: Duration = Duration::from_secs(10);
/// Pause between two comparisons of the deliveries with the image and the leaders.
pub(super) const PUSH_RECONCILE_PAUSE: Duration = Duration::from_millis(5);
