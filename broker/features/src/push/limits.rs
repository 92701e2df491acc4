//! Fixed limits of push subscriptions, which no setting changes.

use std::time::Duration;

use highwater_services::base::backoff::Backoff;

/// The limit for the bytes of records in a node's push requests in flight. `PUSH_READING_BYTES` limits the bytes of the
/// reads for them.
pub(super) const PUSH_BYTES: usize = 64 << 20;
pub(super) const PUSH_READING_BYTES: usize = 24 << 20;
/// The memory for records that wait for their push request. Records beyond it are read from the log again when they are
/// sent.
pub(super) const PUSH_WAITING_BYTES: usize = 32 << 20;
/// How many bytes of a log a subscription reads at a time. `PUSH_KEPT_BYTES` limits the payloads that it keeps from one
/// read for later requests.
pub(super) const PUSH_READ_BYTES: usize = 1 << 20;
pub(super) const PUSH_KEPT_BYTES: usize = 2 << 20;
/// The largest decompressed batch that is read without a memory reservation. A larger one first has to reserve the
/// topic's whole limit for decompressed batches.
pub(super) const PUSH_SHARED_BATCH_BYTES: usize = 16 << 20;
/// The size limit for the body of an endpoint's response. `PUSH_ATTRIBUTE_BYTES` limits a record's key or type that
/// goes into an HTTP header.
pub(super) const PUSH_ANSWER_BYTES: usize = 64 * 1024;
pub(super) const PUSH_ATTRIBUTE_BYTES: usize = 1024;
/// The maximum number of attributes that are copied from a record that is a CloudEvent.
pub(super) const PUSH_ATTRIBUTES: usize = 32;
/// The number of consecutive failed requests after which a partition's circuit breaker trips, and only probes the
/// endpoint. `PUSH_PROBE_PAUSE_MS` is the longest pause between probes.
pub(super) const PUSH_FAILURES: u32 = 20;
pub(super) const PUSH_PROBE_PAUSE_MS: i64 = 30_000;
/// The number of consecutive requests whose records an endpoint may blame before the circuit breaker trips. It replaces
/// `PUSH_FAILURES` if the endpoint seems to work, and has accepted later records or cannot be probed with one.
pub(super) const PUSH_REJECTED_REQUESTS: u32 = 300;
/// For how long a success shows that the endpoint works, and for how long batches stay smaller after a 413.
pub(super) const PUSH_MEMORY_MS: i64 = 600_000;
/// The longest delay of a `Retry-After` header that is honored. Longer delays are shortened to it.
pub(super) const PUSH_RETRY_AFTER_MS: i64 = 3_600_000;
/// How long push requests in flight may still take after their subscription has changed.
pub(super) const PUSH_DRAIN_TIME: Duration = Duration::from_secs(5);
/// How often a subscription that is over its quota checks whether the quota was raised.
pub(super) const PUSH_QUOTA_CHECK: Duration = Duration::from_secs(1);
/// How many records a subscription locks at a time, unless its batches need more.
pub(super) const PUSH_TAKEN_RECORDS: usize = 500;
/// The first and the longest pause before a partition's delivery begins again after an error of its queue.
pub(super) const PUSH_RESTART_BACKOFF: Backoff =
    Backoff { first: Duration::from_millis(20), longest: Duration::from_secs(2) };
/// How long the errors of a partition's queue have to last until its delivery is reported as stopped.
pub(super) const PUSH_QUEUE_RETRY_TIME: Duration = Duration::from_secs(10);
/// The pause between two reconciliations of the delivery tasks with the metadata image and the partition leaders.
pub(super) const PUSH_RECONCILE_PAUSE: Duration = Duration::from_millis(5);
