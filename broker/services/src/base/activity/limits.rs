//! Fixed limits of what a node remembers about its clients. Full tables take less than 7 MiB together.

/// How many clients a node tells apart.
pub(super) const CLIENTS: usize = 2048;
/// How many pairs of a client and a topic a node tells apart.
pub(super) const CLIENT_TOPICS: usize = 4096;
/// How many pairs of a client and an error or a quota a node tells apart.
pub(super) const CLIENT_PROBLEMS: usize = 1024;
/// A full table drops 1/N of its rows at once, so that few new rows have to pay for a pass over it.
pub(super) const EVICTED_PART: usize = 4;
/// The longest user name, client id, or name and version of a library. Longer ones are cut.
pub(super) const NAME_BYTES: usize = 128;
/// The longest topic name in an error. No topic can have a longer one, but a client can ask for it.
pub(super) const TOPIC_BYTES: usize = 249;
/// How many rows of each table a node sends.
pub(super) const REPORTED_ROWS: usize = 500;
/// How many series of the metrics name a throttled client.
pub(super) const THROTTLED_SERIES: usize = 100;
/// How long a throttled client keeps its series after its last pause, if others need one.
pub(super) const THROTTLED_SERIES_MS: u64 = 300_000;
/// The period in which the log has at most one line about a client's rejections, and one about its throttling.
pub(super) const LOG_PERIOD_MS: u64 = 60_000;
/// How many lines about all rejected and throttled clients the log has in one period.
pub(super) const LOG_LINES: usize = 20;
