//! The limits of the console.

use std::time::Duration;

/// How long a page waits for a node before it does without that node's part.
pub(super) const PART_WAIT: Duration = Duration::from_secs(2);
/// The memory that the list of topics takes for each topic and each partition.
pub(super) const LISTED_TOPIC_BYTES: usize = 2048;
pub(super) const LISTED_PARTITION_BYTES: usize = 1024;
/// Groups that are described at the same time.
pub(super) const CONCURRENT_GROUPS: usize = 16;
/// Transactions that are described at the same time.
pub(super) const CONCURRENT_TRANSACTIONS: usize = 16;
/// The newest events that the console shows.
pub(super) const EVENTS: usize = 1000;
/// The time between two samples of the load. With the samples that a node keeps, the charts cover one hour.
pub(super) const HISTORY_INTERVAL: Duration = Duration::from_secs(5);
/// The dead letters on a page, the bytes of each value in it, and how long the page looks for them.
pub(super) const LETTERS: usize = 100;
pub(super) const LETTER_PREVIEW_BYTES: usize = 4096;
pub(super) const LETTER_READ_TIME: Duration = Duration::from_secs(5);
/// How long one request sends letters again.
pub(super) const RESEND_TIME: Duration = Duration::from_secs(30);
