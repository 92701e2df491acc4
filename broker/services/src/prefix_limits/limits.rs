//! How long measurements take, and how long they count.

use std::time::Duration;

/// How often all prefixes are measured, for metrics and to find the full ones.
pub(super) const MEASUREMENT_INTERVAL: Duration = Duration::from_secs(5);
/// A measurement goes on without a node that has not answered by then. The other replicas speak for its partitions.
pub(super) const MEASUREMENT_WAIT: Duration = Duration::from_secs(1);
/// A measurement that has found no room rejects records for this long, so that a full prefix keeps no node busy.
pub(super) const REJECTION_MS: u64 = 250;
/// How long a request waits for earlier records, if they decide whether it fits.
pub const RESERVATION_WAIT: Duration = Duration::from_secs(1);
/// Longest random pause before a disk reservation measures usage again. Without it, two nodes could keep seeing each
/// other's attempts.
pub(super) const RESERVATION_PAUSE_MS: u64 = 40;
/// The log says that a prefix has room again below this part of its limit. So one that stays near it does not fill the log.
pub(super) const REPORTED_ROOM_PERCENT: u64 = 75;
