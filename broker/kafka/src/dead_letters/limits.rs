//! Fixed limits of dead letters, which no setting changes.

use std::time::Duration;

use highwater_services::base::backoff::Backoff;

/// How many queues write dead letters at a time.
pub(super) const LETTER_WRITES: usize = 16;
/// Most dead letters in one write.
pub(super) const LETTERS_AT_ONCE: usize = 500;
/// Most bytes of dead letters in one write.
pub(super) const LETTER_BYTES: usize = 4 << 20;
/// How long a write of dead letters may take.
pub(super) const LETTER_WAIT: Duration = Duration::from_secs(10);
/// The backoff after a failed write of dead letters.
pub(super) const LETTER_BACKOFF: Backoff =
    Backoff { first: Duration::from_millis(50), longest: Duration::from_secs(2) };
/// Number of failed writes after which the node warns, and drops the dead letters of a group that is set to drop them.
pub(super) const DROPPED_LETTER_TRIES: u32 = 5;
/// Most cached producers of dead letters.
pub(super) const LETTER_PRODUCERS: usize = 32;
/// How long an unused producer of dead letters is kept.
pub(super) const LETTER_IDLE: Duration = Duration::from_secs(30);
/// Combinations of group and topic for which a node counts dead letters.
pub(super) const LETTER_COUNTS: usize = 10_000;
/// The approximate size of a dead letter's headers, as charged to a quota.
pub(super) const LETTER_HEADER_BYTES: usize = 300;
/// How often throttled dead letters check whether their quota was raised.
pub(super) const LETTER_QUOTA_CHECK: Duration = Duration::from_secs(1);
