//! How long measurements take, and how long they count.

use std::time::Duration;

/// How often the usage of all name prefixes is measured, for metrics and to find those at their limit.
pub(super) const MEASUREMENT_INTERVAL: Duration = Duration::from_secs(5);
/// How long a usage measurement waits for a node. After that, other replicas provide the sizes of the node's
/// partitions.
pub(super) const MEASUREMENT_WAIT: Duration = Duration::from_secs(1);
/// After a measurement has found a prefix full, its records are rejected for this long without another measurement.
pub(super) const REJECTION_MS: u64 = 250;
/// How long a request waits for earlier records to be written, if that decides whether it fits into a prefix's disk
/// limit.
pub const RESERVATION_WAIT: Duration = Duration::from_secs(1);
/// Longest random pause before a disk reservation measures usage again. Without it, two nodes could keep seeing each
/// other's attempts.
pub(super) const RESERVATION_PAUSE_MS: u64 = 40;
/// The log reports that a prefix is no longer full once its use falls below this percentage of its limit (hysteresis).
pub(super) const RECOVERED_PERCENT: u64 = 75;
