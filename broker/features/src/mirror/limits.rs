//! Fixed limits of mirrors, which no setting changes.

use std::time::Duration;

use highwater_services::base::backoff::Backoff;

/// Bytes of mirrored records that a node has fetched and not yet committed, and the smallest and the largest fetch. One batch may be
/// larger.
pub(super) const MIRROR_BYTES: usize = 64 << 20;
pub(super) const MIRROR_MIN_FETCH_BYTES: usize = 16 << 10;
pub(super) const MIRROR_MAX_FETCH_BYTES: usize = 8 << 20;
/// How long the source may wait for records, and the shortest time between two fetches that bring none.
pub(super) const MIRROR_FETCH_WAIT: Duration = Duration::from_millis(500);
pub(super) const MIRROR_IDLE_PAUSE: Duration = Duration::from_millis(10);
/// Each fetch costs both sides some work for each idle partition. So those that bring little are this far apart for each.
pub(super) const MIRROR_PARTITION_PAUSE: Duration = Duration::from_micros(5);
/// How often the position of a partition without new records learns that it is complete.
pub(super) const MIRROR_IDLE_NOTICE: Duration = Duration::from_secs(1);
/// How long a source may send none of the records that it reports, before the partition says so.
pub(super) const MIRROR_STALL_TIME: Duration = Duration::from_secs(30);
/// How soon a node begins to copy a partition that it leads, and how often it looks for partitions to try again.
pub(super) const MIRROR_CHECK: Duration = Duration::from_millis(100);
/// The pauses after failures, and the failures in a row after which the node warns.
pub(super) const MIRROR_BACKOFF: Backoff =
    Backoff { first: Duration::from_millis(50), longest: Duration::from_secs(5) };
pub(super) const MIRROR_QUIET_FAILURES: u32 = 7;
/// A source without topic ids has deleted a topic once it has lacked it for this long.
pub(super) const MIRROR_GONE_TIME: Duration = Duration::from_secs(60);
/// Last batches that are fetched again at once.
pub(super) const MIRROR_COMPARISONS: usize = 8;
/// Memory of the compiled patterns of one filter.
pub(super) const MIRROR_FILTER_BYTES: usize = 4 << 20;
/// How often a mirror copies offsets, and everything else but records.
pub(super) const MIRROR_OFFSETS_INTERVAL: Duration = Duration::from_secs(1);
pub(super) const MIRROR_STATE_INTERVAL: Duration = Duration::from_secs(10);
/// How much each topic whose settings are read, or each schema, adds to the interval between two passes of a mirror.
pub(super) const MIRROR_ITEM_INTERVAL: Duration = Duration::from_millis(30);
pub(super) const MIRROR_LONGEST_INTERVAL: Duration = Duration::from_secs(600);
/// How soon the controller's leader begins with that for a new mirror, and how soon it repeats a pass that failed.
pub(super) const MIRROR_STATE_CHECK: Duration = Duration::from_millis(200);
pub(super) const MIRROR_STATE_RETRY: Duration = Duration::from_millis(500);
/// The topics or groups in one request of a pass.
pub(super) const MIRROR_DESCRIBED_TOPICS: usize = 200;
pub(super) const MIRROR_FETCHED_GROUPS: usize = 100;
/// How long a broker of the source that stands still may hold up the offsets of the others.
pub(super) const MIRROR_GROUPS_WAIT: Duration = Duration::from_secs(5);
/// How long a dry run reads a registry. The client waits half as long again.
pub(super) const MIRROR_REGISTRY_CHECK_TIME: Duration = Duration::from_secs(100);
/// How long a reader of an unknown schema waits for the look at the sources.
pub(super) const MIRROR_SCHEMA_WAIT: Duration = Duration::from_secs(5);
/// How long the source must stand still before a promotion, and how long a request waits for the partitions after it.
pub(super) const PROMOTION_QUIET: Duration = Duration::from_secs(5);
pub(super) const PROMOTION_WAIT: Duration = Duration::from_secs(20);
/// How long an attempt may compare both sides. With the wait above, that is less than the client waits.
pub(super) const PROMOTION_CHECK_TIME: Duration = Duration::from_secs(110);
/// How long a promotion waits for the report of a node.
pub(super) const PROMOTION_REPORT_WAIT: Duration = Duration::from_secs(3);
/// How long an attempt waits for the pass over the registry, which goes on afterwards.
pub(super) const PROMOTION_REGISTRY_WAIT: Duration = Duration::from_secs(60);
/// The size to which the source shortens the failed records of a share group, and the length of each reason.
pub(super) const MIRROR_FAILED_BYTES: i32 = 128 * 1024;
pub(super) const MIRROR_REASON_CHARACTERS: usize = 256;
