//! The limits of the console.

use std::time::Duration;

/// How long the console waits for a node before it answers without that node's data.
pub(super) const PART_WAIT: Duration = Duration::from_secs(2);
/// The memory reserved for each topic in the console's list of topics. `LISTED_PARTITION_BYTES` is reserved for each
/// partition.
pub(super) const LISTED_TOPIC_BYTES: usize = 2048;
pub(super) const LISTED_PARTITION_BYTES: usize = 1024;
/// How many groups the console describes concurrently.
pub(super) const CONCURRENT_GROUPS: usize = 16;
/// How many transactions the console describes concurrently.
pub(super) const CONCURRENT_TRANSACTIONS: usize = 16;
/// How many of the newest events the console shows.
pub(super) const EVENTS: usize = 1000;
/// The time between two samples of the load. With the samples that a node keeps, the charts cover one hour.
pub(super) const HISTORY_INTERVAL: Duration = Duration::from_secs(5);
/// The maximum number of dead letters on a console page. `LETTER_PREVIEW_BYTES` limits each value shown, and
/// `LETTER_READ_TIME` the time spent reading them.
pub(super) const LETTERS: usize = 100;
pub(super) const LETTER_PREVIEW_BYTES: usize = 4096;
pub(super) const LETTER_READ_TIME: Duration = Duration::from_secs(5);
/// How long one request of the console may spend resending dead letters.
pub(super) const RESEND_TIME: Duration = Duration::from_secs(30);
/// How many clients, topics, partitions and problems the view of recent activity lists.
pub(super) const TOP_ROWS: usize = 100;
/// The memory reserved for finding out whether a topic has keys, which reads one batch at a time.
pub(super) const KEY_SAMPLE_BYTES: usize = 1 << 20;
