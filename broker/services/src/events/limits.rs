//! Fixed limits of the log and of the file of events, which no setting changes.

use std::time::Duration;

/// Size of the file of events, and of the events in memory while it cannot be written.
pub(super) const EVENT_FILE_BYTES: u64 = 1 << 20;
pub(super) const UNWRITTEN_EVENT_BYTES: u64 = 128 * 1024;
/// Maximum number of events that are queued for the thread that writes them.
pub(super) const QUEUED_EVENTS: usize = 2000;
/// The longest message or value of an event.
pub(super) const EVENT_TEXT_BYTES: usize = 1024;
/// The period for which the numbers of events are limited.
pub(super) const EVENT_PERIOD: Duration = Duration::from_secs(60);
/// Most events with the same message in one period.
pub(super) const EVENTS_OF_A_KIND: usize = 500;
/// Most events with the same message in one period from one host, or from the node itself.
pub(super) const EVENTS_OF_A_HOST: usize = 200;
/// Most warnings with the same message about one host in one period.
pub(super) const WARNINGS_OF_A_HOST: usize = 5;
/// Most log lines about rebalances in one [`EVENT_PERIOD`], for all groups together.
pub(super) const REBALANCE_LINES: usize = 300;
/// Most log lines about the rebalances of one group in one [`EVENT_PERIOD`].
pub(super) const REBALANCE_LINES_OF_A_GROUP: usize = 20;
/// How often the node reads its coordinators' new rebalances for the log.
pub(super) const REBALANCE_LOG_INTERVAL: Duration = Duration::from_secs(1);
/// Pause between attempts to write events.
pub(super) const EVENT_RETRY: Duration = Duration::from_secs(5);
/// How long an ending process waits for the lock to write its last events.
pub(super) const EVENT_WRITE_WAIT: Duration = Duration::from_secs(1);
/// Maximum size of the lines that are queued for standard error, or for standard output.
pub(super) const QUEUED_LINE_BYTES: usize = 1 << 20;
/// How long the process waits for its queued output to be written, when it becomes ready and before it ends.
pub(super) const LINE_FLUSH_WAIT: Duration = Duration::from_secs(2);
