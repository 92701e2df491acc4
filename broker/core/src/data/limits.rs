//! The limits on the idempotent producers that a partition remembers.

/// Maximum number of producers that a partition tracks. Each uses memory until it has been idle for a long time, and a
/// client may send any producer id.
pub(super) const MAX_PRODUCERS: usize = 250_000;
/// From this number of producers on, a partition is *crowded*: it removes them after a shorter idle time.
pub(super) const CROWDED_PRODUCERS: usize = 10_000;

/// Estimated memory that the leader needs for one producer whose window of recent batches is full.
pub(super) const PRODUCER_BYTES: usize = 360;

/// How often the leader checks for idle producers.
pub(super) const EXPIRY_CHECK_MS: u64 = 600_000;
/// How often the leader checks for idle producers in a crowded partition, or while memory is short.
pub(super) const CROWDED_CHECK_MS: u64 = 10_000;
/// How long a producer must be idle to be removed from a crowded partition. Clients retry for less than that (Java for
/// 2 minutes, librdkafka for 5).
pub(super) const CROWDED_EXPIRATION_MS: u64 = 360_000;
/// Most producers that one command removes, so that it stays far below the size limit of an entry.
pub(super) const MAX_EXPIRED_PER_COMMAND: usize = 10_000;
/// How long a partition is reported as being at its producer limit after it has rejected a new producer.
pub(super) const PRODUCER_LIMIT_WARNING_MS: u64 = 60_000;
