//! Fixed limits of the HTTP server, which no setting changes.

use std::time::Duration;

/// How long a connection keeps its place when new ones need it: in a handshake, and while a probe is answered.
pub(super) const HANDSHAKE_GRACE: Duration = Duration::from_secs(1);
pub(super) const PROBE_GRACE: Duration = Duration::from_secs(5);
/// How long the node discards what a caller sends after its last answer: in total, and after the last byte.
pub(super) const LINGER_TIME: Duration = Duration::from_secs(30);
pub(super) const LINGER_PAUSE: Duration = Duration::from_secs(2);
/// Memory for the answers of probes, and pages of metrics that are made at the same time.
pub(super) const PROBE_BYTES: usize = 48 << 20;
pub(super) const METRICS_PAGES: usize = 8;
/// A small node makes fewer pages at a time, down to this.
pub(super) const LEAST_METRICS_PAGES: usize = 2;
/// Largest head of an HTTP request, and the most parameters in its URL.
pub(super) const HTTP_HEAD_BYTES: usize = 128 * 1024;
pub(super) const HTTP_PARAMETERS: usize = 4096;
/// Largest body of an HTTP request without records, and the most commas and brackets in it.
pub(super) const HTTP_JSON_BYTES: usize = 1 << 20;
pub(super) const HTTP_JSON_ITEMS: usize = 50_000;
/// The body of a request with a schema, whose quotes and line ends are escaped in it.
pub(super) const REGISTRY_BODY_BYTES: usize = 4 << 20;
/// The metadata of a schema, its rule set, and a config.
pub(super) const SCHEMA_EXTRA_BYTES: usize = 64 << 10;
/// Schemas in one answer, and their bytes.
pub(super) const LISTED_SCHEMAS: usize = 10_000;
pub(super) const LISTED_SCHEMA_BYTES: usize = 16 << 20;
/// Logins and logouts of browsers that a node has at the controller at a time, and how long each may take.
pub(super) const SESSION_WRITES: usize = 4;
pub(super) const SESSION_STORE_WAIT: Duration = Duration::from_secs(5);
/// How long a login or a logout may take to reach another node, and how often that one looks for a login.
pub(super) const SESSION_ARRIVAL_WAIT: Duration = Duration::from_secs(2);
pub(super) const SESSION_ARRIVAL_CHECK: Duration = Duration::from_millis(10);
/// How often a stream looks for a logout on another node.
pub(super) const SESSION_END_CHECK: Duration = Duration::from_secs(1);
/// How long a person may stay at the identity provider, and the length of the page to return to, which has to fit into a cookie.
pub(super) const SIGN_ON_TIME: Duration = Duration::from_secs(600);
pub(super) const SIGN_ON_PAGE_BYTES: usize = 1024;
/// The longest refresh token that a session keeps.
pub(super) const REFRESH_TOKEN_BYTES: usize = 16 << 10;
/// How long a renewal may take at the provider. Other nodes leave it alone for longer, because it is stored afterwards.
pub(super) const RENEWAL_TIME: Duration = Duration::from_secs(15);
pub(super) const RENEWAL_CLAIM: Duration = Duration::from_secs(25);
/// How long other requests of the session wait for it, and how often they look.
pub(super) const RENEWAL_WAIT: Duration = Duration::from_secs(15);
pub(super) const RENEWAL_CHECK: Duration = Duration::from_millis(50);
/// If a renewal fails so long after it was due, the answer asks for a new login.
pub(super) const RENEWAL_PATIENCE: Duration = Duration::from_secs(60);
/// The least time between two renewals of a session, whether or not the first has succeeded.
pub(super) const RENEWAL_PAUSE: Duration = Duration::from_secs(2);
/// How long the session of a browser lasts.
pub(super) const HTTP_SESSION_TIME: Duration = Duration::from_secs(12 * 60 * 60);
/// Topics of one ticket, which has to fit into a URL.
pub(super) const TICKET_TOPICS: usize = 100;
/// Maximum size of a ticket, including the groups of its user. A URL has at most 64 KiB.
pub(super) const TICKET_BYTES: usize = 60 * 1024;
/// Size and number of the records in one HTTP request or response.
pub(super) const HTTP_BODY_BYTES: usize = 10 << 20;
pub(super) const HTTP_RECORDS: usize = 10_000;
/// Headers of one such record.
pub(super) const HTTP_RECORD_HEADERS: usize = 10_000;
/// Producers that the node keeps for HTTP callers, and for how long. Further requests get one each.
pub(super) const HTTP_PRODUCERS: usize = 256;
pub(super) const HTTP_PRODUCER_TIME: Duration = Duration::from_secs(300);
/// Producers that it keeps even when HTTP callers use half of their connections.
pub(super) const FEW_HTTP_PRODUCERS: usize = 8;
/// How long they try to write a record.
pub(super) const HTTP_DELIVERY_TIME: Duration = Duration::from_secs(20);
/// Topics and records of one receive over HTTP, and the bytes of its batches as they are stored.
pub(super) const HTTP_RECEIVE_TOPICS: usize = 100;
pub(super) const HTTP_RECEIVE_RECORDS: u64 = 1000;
pub(super) const HTTP_RECEIVE_BYTES: usize = 1 << 20;
/// Longest name of its group.
pub(super) const HTTP_GROUP_BYTES: usize = highwater_core::queue::MAX_GROUP_ID_BYTES;
/// Clients that the node keeps for such workers, one for each user, host and group, and for how long.
pub(super) const HTTP_QUEUES: usize = 256;
pub(super) const HTTP_QUEUE_TIME: Duration = Duration::from_secs(30);
/// Bytes of a log that an HTTP route reads at a time, and the largest batch after decompression.
pub(super) const HTTP_CHUNK_BYTES: usize = 512 * 1024;
pub(super) const HTTP_INFLATED_BYTES: usize = 64 << 20;
/// Headers of all records in such a batch, which need as much memory again.
pub(super) const HTTP_BATCH_HEADERS: usize = 1_000_000;
/// Bytes that a read with filters scans before it answers.
pub(super) const HTTP_SCAN_BYTES: usize = 64 << 20;
/// The records and schemas of a scan in one turn on a thread that decodes with schemas.
pub(super) const DECODING_RECORDS: usize = 50_000;
pub(super) const DECODING_SCHEMAS: usize = 256;
/// For how long the records of a receive stay in their queue if their schemas cannot be looked up, and how often that
/// time doubles with further attempts.
pub(super) const DECODING_RETRY: Duration = Duration::from_secs(10);
pub(super) const DECODING_DOUBLINGS: i32 = 6;
/// How long a read over HTTP may wait for records, and each of its fetches.
pub(super) const HTTP_READ_WAIT_MS: u64 = 60_000;
pub(super) const HTTP_FETCH_WAIT: Duration = Duration::from_secs(1);
/// How long it waits for a partition without a leader, and how often it tries.
pub(super) const HTTP_LEADER_WAIT: Duration = Duration::from_secs(2);
pub(super) const HTTP_LEADER_RETRY: Duration = Duration::from_millis(50);
/// Bytes of Server-Sent Events that wait for one reader, and the longest pause in a stream, which proxies must not close.
pub(super) const EVENT_BYTES: usize = 1 << 20;
pub(super) const EVENT_KEEPALIVE: Duration = Duration::from_secs(15);
/// Tails of a node, the partitions that one may ask for, and how long a reader that allows gaps may hold it up.
pub(super) const TAILS: usize = 1000;
pub(super) const TAIL_PARTITIONS: usize = 1000;
pub(super) const TAIL_SKIP_TIME: Duration = Duration::from_secs(1);
/// Searches of a node, and the bytes of matches that wait in one of them for those of other partitions.
pub(super) const SEARCHES: usize = 16;
pub(super) const SEARCH_MATCH_BYTES: usize = 8 << 20;
/// A read or search over HTTP waits this long for a trailer and its block.
pub(super) const HTTP_BUCKET_WAIT: Duration = Duration::from_secs(60);
