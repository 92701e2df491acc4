//! Fixed limits of mirrors, which no setting changes.

use std::time::Duration;

use highwater_services::base::backoff::Backoff;

/// Limit for the bytes of mirrored records that a node has fetched and not yet committed. One batch may be larger.
pub(super) const MIRROR_BYTES: usize = 64 << 20;
/// The smallest fetch from a mirror's source.
pub(super) const MIRROR_MIN_FETCH_BYTES: usize = 16 << 10;
/// The largest fetch from a mirror's source.
pub(super) const MIRROR_MAX_FETCH_BYTES: usize = 8 << 20;
/// How long the source may wait for records before it answers a fetch.
pub(super) const MIRROR_FETCH_WAIT: Duration = Duration::from_millis(500);
/// The shortest time between two fetches that bring no records.
pub(super) const MIRROR_IDLE_PAUSE: Duration = Duration::from_millis(10);
/// After a fetch that brought little, a mirror pauses this long per partition, because each idle partition costs both
/// sides some work.
pub(super) const MIRROR_PARTITION_PAUSE: Duration = Duration::from_micros(5);
/// How often an unchanged response of the source is applied again to a partition without new records, to confirm that
/// it is caught up.
pub(super) const MIRROR_IDLE_NOTICE: Duration = Duration::from_secs(1);
/// After this time, a mirrored partition reports a source that claims to have more records and sends none.
pub(super) const MIRROR_STALL_TIME: Duration = Duration::from_secs(30);
/// How soon a node begins to copy a partition that it leads, and how often it looks for partitions to try again.
pub(super) const MIRROR_CHECK: Duration = Duration::from_millis(100);
/// The backoff after failures to copy a partition.
pub(super) const MIRROR_BACKOFF: Backoff =
    Backoff { first: Duration::from_millis(50), longest: Duration::from_secs(5) };
/// The number of consecutive failures after which the node logs a warning.
pub(super) const MIRROR_QUIET_FAILURES: u32 = 7;
/// A source without topic ids has deleted a topic once it has lacked it for this long.
pub(super) const MIRROR_GONE_TIME: Duration = Duration::from_secs(60);
/// How many partitions refetch their last batch at the same time, to compare it with the source.
pub(super) const MIRROR_COMPARISONS: usize = 8;
/// The memory limit for the compiled patterns of one mirror filter.
pub(super) const MIRROR_FILTER_BYTES: usize = 4 << 20;
/// How often a mirror copies the offsets of groups.
pub(super) const MIRROR_OFFSETS_INTERVAL: Duration = Duration::from_secs(1);
/// How often a mirror copies everything but records and offsets.
pub(super) const MIRROR_STATE_INTERVAL: Duration = Duration::from_secs(10);
/// How much each topic whose settings are read, or each schema, lengthens the interval between a mirror's sync passes.
pub(super) const MIRROR_ITEM_INTERVAL: Duration = Duration::from_millis(30);
pub(super) const MIRROR_LONGEST_INTERVAL: Duration = Duration::from_secs(600);
/// How soon the controller's leader begins to copy the state of a new mirror.
pub(super) const MIRROR_STATE_CHECK: Duration = Duration::from_millis(200);
/// How soon a failed pass over a mirror's state is repeated.
pub(super) const MIRROR_STATE_RETRY: Duration = Duration::from_millis(500);
/// The maximum number of topics in one request of a mirror's sync pass.
pub(super) const MIRROR_DESCRIBED_TOPICS: usize = 200;
/// The maximum number of groups in one request of a mirror's sync pass.
pub(super) const MIRROR_FETCHED_GROUPS: usize = 100;
/// How long an unresponsive broker of the source may delay copying the group offsets of the other brokers.
pub(super) const MIRROR_GROUPS_WAIT: Duration = Duration::from_secs(5);
/// How long a mirror's dry run may read the source's schema registry. The client waits 1.5 times as long.
pub(super) const MIRROR_REGISTRY_CHECK_TIME: Duration = Duration::from_secs(100);
/// How long a reader of an unknown schema waits for the lookup in the registries of the mirrors' sources.
pub(super) const MIRROR_SCHEMA_WAIT: Duration = Duration::from_secs(5);
/// How long the source must get no new records before a promotion.
pub(super) const PROMOTION_QUIET: Duration = Duration::from_secs(5);
/// How long a request waits for the partitions to complete a promotion.
pub(super) const PROMOTION_WAIT: Duration = Duration::from_secs(20);
/// How long a promotion attempt may compare both clusters. Together with [`PROMOTION_WAIT`], that is less than the
/// client's timeout.
pub(super) const PROMOTION_CHECK_TIME: Duration = Duration::from_secs(110);
/// How long a promotion waits for the report of a node.
pub(super) const PROMOTION_REPORT_WAIT: Duration = Duration::from_secs(3);
/// How long a promotion attempt waits for the last copy of the schema registry, which continues after the timeout.
pub(super) const PROMOTION_REGISTRY_WAIT: Duration = Duration::from_secs(60);
/// The size to which the source shortens the list of a share group's failed records.
pub(super) const MIRROR_FAILED_BYTES: i32 = 128 * 1024;
/// The length to which the source shortens the reason of each failed record.
pub(super) const MIRROR_REASON_CHARACTERS: usize = 256;
/// How many past end offsets of the source, with their times, a mirrored partition keeps to compute its lag.
pub(super) const MIRROR_LAG_SAMPLES: usize = 64;
/// Maximum length of a mirrored partition's error message, in characters.
pub(super) const MIRROR_ERROR_CHARACTERS: usize = 1000;
/// Maximum number of concurrent requests in a mirror's sync pass, and of concurrent lookups of unknown schemas.
pub(super) const MIRROR_STATE_REQUESTS: usize = 8;
/// The time between paced requests to the registry of a mirror's source. Confluent Cloud allows 75 a second, for all clients
/// together.
pub(super) const MIRROR_REGISTRY_INTERVAL: Duration = Duration::from_millis(25);
/// How many of a mirror's findings of one severity and kind are listed.
pub(super) const MIRROR_FINDINGS: usize = 100;
/// Maximum size of a finding's name and of its message.
pub(super) const MIRROR_FINDING_BYTES: usize = 4096;
