//! Fixed limits of the handlers of the Kafka API, which no setting changes.

use std::time::Duration;

/// Batches between the gaps of a compacted log are copied to the socket in pieces of this size, if they are too short
/// for sendfile.
pub(super) const COPY_BYTES: usize = 64 * 1024;
/// How long `/metrics` waits for other nodes to report lag. Prometheus' default time limit for a scrape is 10 s.
pub(super) const LAG_WAIT: Duration = Duration::from_secs(3);
/// Maximum number of offsets in one DescribeLags request.
pub(super) const LAG_OFFSETS: usize = 1000;
/// How long an error response waits for the new leader that it should name. A planned leadership transfer takes
/// milliseconds.
pub(super) const NEW_LEADER_WAIT: Duration = Duration::from_millis(200);
/// How long a request for metadata waits for the first leaders of new partitions, before it leaves them out.
pub(super) const FIRST_LEADER_WAIT: Duration = Duration::from_millis(500);
/// Minimum time allowed for work that Kafka does not count against a request's timeout: the fsync of a partition's only
/// replica, and the transaction check of a request with a timeout of zero.
pub(super) const OWN_WORK_MS: u64 = 5000;
/// How often a node checks whether a balance is due.
pub(super) const AUTO_BALANCE_CHECK: Duration = Duration::from_secs(1);
/// How long an automatic rebalance that is due waits for unavailable nodes.
pub(super) const AUTO_BALANCE_WAIT: Duration = Duration::from_secs(600);
/// How long a new subscription waits for the group of a deleted one to be removed.
pub(super) const GROUP_REMOVAL_WAIT: Duration = Duration::from_secs(2);
/// How often a new subscription checks whether the group of a deleted one is gone.
pub(super) const GROUP_REMOVAL_CHECK: Duration = Duration::from_millis(50);
/// How long a description of a group's settings waits for the group's coordinator.
pub(super) const ORIGIN_WAIT: Duration = Duration::from_secs(5);
/// How often a description of a group's settings asks the group's coordinator again.
pub(super) const ORIGIN_CHECK: Duration = Duration::from_millis(50);
/// Maximum number of names in one DescribeSubscriptions request.
pub(super) const DESCRIBED_SUBSCRIPTIONS: usize = 1000;
/// Maximum number of names in one DescribeRemoteStorage request.
pub(super) const REMOTE_TOPICS: usize = 1000;
/// Maximum length of each failure message in a DescribeRemoteStorage response, in characters.
pub(super) const DESCRIBED_FAILURE_CHARACTERS: usize = 1000;
/// Bytes of records in one response from queues, unless the first batch is larger. They are in memory until the client reads them.
pub(super) const QUEUE_RESPONSE_BYTES: usize = 4 << 20;
/// How long a request waits for a queue to load, if its own wait is shorter. The queue itself gives up before.
pub(super) const QUEUE_LOAD_WAIT: Duration = Duration::from_secs(6);
/// The lock durations that a queue worker without a session may ask for.
pub const QUEUE_LOCK_MS: std::ops::RangeInclusive<u64> = 1000..=3_600_000;
/// The longest time for which a worker without a session may wait for records.
pub(super) const RECEIVE_WAIT_MS: u64 = 60_000;
/// The longest delay that a worker without a session may set for the retry of a record.
pub const SETTLE_DELAY_MS: u64 = 7 * 86_400_000;
/// Most records in one SettleRecords request.
pub const SETTLE_RECORDS: usize = 10_000;
/// Maximum size of a group's list of failed record ranges in one response. A longer list is truncated.
pub(super) const FAILED_RANGES_BYTES: usize = 16 << 20;
/// How long a request waits for the access test of an object storage bucket.
pub(super) const BUCKET_TEST_WAIT: Duration = Duration::from_secs(8);
/// If one pass over a fetch's partitions takes longer than this, the fetch pauses before its next pass while it waits
/// for the bucket. So a fetch of thousands of partitions does not reread them all for each downloaded block.
pub(super) const WIDE_FETCH_TIME: Duration = Duration::from_millis(1);
/// The memory that decoding a request may always allocate for its strings and arrays, even when the node is short of
/// memory.
pub(super) const LEAST_DECODED_BYTES: usize = 4 << 20;
/// Beyond [`LEAST_DECODED_BYTES`], each decoded byte of a request needs this many bytes of free memory, for the
/// handler's copies and its response.
pub(super) const DECODED_MEMORY_FACTOR: usize = 6;
/// A response that can be made smaller waits for this much memory, and takes more only if it is free.
pub(super) const LEAST_RESPONSE_BYTES: usize = 1 << 20;
/// The working memory that a fetch reserves for each byte of its request. A partition takes at least 16 bytes in the
/// request, and about 500 bytes while the fetch is handled.
pub(super) const FETCH_MEMORY_FACTOR: usize = 32;
/// Maximum delay of an empty fetch response when there is no memory to let the fetch wait for records.
pub(super) const POLLING_PAUSE: Duration = Duration::from_millis(500);
/// Most partitions of one ListOffsets that are searched by time at once.
pub(super) const TIME_SEARCHES: usize = 8;
