//! Fixed limits of the HTTP server, which no setting changes.

use std::time::Duration;

/// How long new connections cannot displace a connection that is in its handshake. `PROBE_GRACE` applies while a health
/// check or scrape is answered.
pub(super) const HANDSHAKE_GRACE: Duration = Duration::from_secs(1);
pub(super) const PROBE_GRACE: Duration = Duration::from_secs(5);
/// How long in total the node discards what a caller still sends after the last response. It stops earlier after
/// `LINGER_PAUSE` without a byte.
pub(super) const LINGER_TIME: Duration = Duration::from_secs(30);
pub(super) const LINGER_PAUSE: Duration = Duration::from_secs(2);
/// The memory budget for the responses to health checks and scrapes. `METRICS_PAGES` limits how many metrics pages are
/// built concurrently.
pub(super) const PROBE_BYTES: usize = 48 << 20;
pub(super) const METRICS_PAGES: usize = 8;
/// The lower limit for the number of metrics pages that a node with little memory builds concurrently.
pub(super) const LEAST_METRICS_PAGES: usize = 2;
/// The size limit for the head of an HTTP request. `HTTP_PARAMETERS` limits the parameters in its URL.
pub(super) const HTTP_HEAD_BYTES: usize = 128 * 1024;
pub(super) const HTTP_PARAMETERS: usize = 4096;
/// The size limit for a JSON request body without records. `HTTP_JSON_ITEMS` limits its commas and opening brackets.
pub(super) const HTTP_JSON_BYTES: usize = 1 << 20;
pub(super) const HTTP_JSON_ITEMS: usize = 50_000;
/// The size limit for a request body with a schema. It allows for the escaping of the schema's quotes and line ends.
pub(super) const REGISTRY_BODY_BYTES: usize = 4 << 20;
/// The size limit for a schema's metadata, for its rule set, and for a registry config.
pub(super) const SCHEMA_EXTRA_BYTES: usize = 64 << 10;
/// The maximum number of schemas in one response. `LISTED_SCHEMA_BYTES` limits their total size.
pub(super) const LISTED_SCHEMAS: usize = 10_000;
pub(super) const LISTED_SCHEMA_BYTES: usize = 16 << 20;
/// How many browser logins and logouts a node sends to the controller concurrently. `SESSION_STORE_WAIT` is the timeout
/// of each.
pub(super) const SESSION_WRITES: usize = 4;
pub(super) const SESSION_STORE_WAIT: Duration = Duration::from_secs(5);
/// How long a node waits for a login or logout to propagate between nodes. `SESSION_ARRIVAL_CHECK` is how often it
/// polls for a login meanwhile.
pub(super) const SESSION_ARRIVAL_WAIT: Duration = Duration::from_secs(2);
pub(super) const SESSION_ARRIVAL_CHECK: Duration = Duration::from_millis(10);
/// How often a stream checks whether its session was logged out on another node.
pub(super) const SESSION_END_CHECK: Duration = Duration::from_secs(1);
/// How long a single sign-on may take at the identity provider. `SIGN_ON_PAGE_BYTES` limits the address of the page to
/// return to, which has to fit into a cookie.
pub(super) const SIGN_ON_TIME: Duration = Duration::from_secs(600);
pub(super) const SIGN_ON_PAGE_BYTES: usize = 1024;
/// The longest refresh token that a session keeps.
pub(super) const REFRESH_TOKEN_BYTES: usize = 16 << 10;
/// The timeout for renewing a session at the identity provider. Other nodes do not try for `RENEWAL_CLAIM`, which is
/// longer because the result still has to be stored.
pub(super) const RENEWAL_TIME: Duration = Duration::from_secs(15);
pub(super) const RENEWAL_CLAIM: Duration = Duration::from_secs(25);
/// How long other requests of a session wait for its renewal. `RENEWAL_CHECK` is how often they poll.
pub(super) const RENEWAL_WAIT: Duration = Duration::from_secs(15);
pub(super) const RENEWAL_CHECK: Duration = Duration::from_millis(50);
/// If a session's renewal still fails this long after it was due, the response asks for a new login.
pub(super) const RENEWAL_PATIENCE: Duration = Duration::from_secs(60);
/// The least time between two renewals of a session, whether or not the first has succeeded.
pub(super) const RENEWAL_PAUSE: Duration = Duration::from_secs(2);
/// How long the session of a browser lasts.
pub(super) const HTTP_SESSION_TIME: Duration = Duration::from_secs(12 * 60 * 60);
/// The maximum number of topics in a ticket, which has to fit into a URL.
pub(super) const TICKET_TOPICS: usize = 100;
/// Maximum size of a ticket, including the groups of its user. A URL has at most 64 KiB.
pub(super) const TICKET_BYTES: usize = 60 * 1024;
/// The size limit for the records in one HTTP request or response. `HTTP_RECORDS` limits their number.
pub(super) const HTTP_BODY_BYTES: usize = 10 << 20;
pub(super) const HTTP_RECORDS: usize = 10_000;
/// The maximum number of headers of a record that is written over HTTP.
pub(super) const HTTP_RECORD_HEADERS: usize = 10_000;
/// How many producers the node caches for HTTP callers, each for `HTTP_PRODUCER_TIME`. Further requests get a new
/// producer each.
pub(super) const HTTP_PRODUCERS: usize = 256;
pub(super) const HTTP_PRODUCER_TIME: Duration = Duration::from_secs(300);
/// How many producers the node still caches when HTTP callers use half of their connection limit.
pub(super) const FEW_HTTP_PRODUCERS: usize = 8;
/// The delivery timeout of the producers that write records for HTTP callers.
pub(super) const HTTP_DELIVERY_TIME: Duration = Duration::from_secs(20);
/// The maximum number of topics in one receive from a queue over HTTP. `HTTP_RECEIVE_RECORDS` limits its records, and
/// `HTTP_RECEIVE_BYTES` the stored size of its batches.
pub(super) const HTTP_RECEIVE_TOPICS: usize = 100;
pub(super) const HTTP_RECEIVE_RECORDS: u64 = 1000;
pub(super) const HTTP_RECEIVE_BYTES: usize = 1 << 20;
/// The maximum length of a share group's name in the HTTP queue routes.
pub(super) const HTTP_GROUP_BYTES: usize = highwater_core::queue::MAX_GROUP_ID_BYTES;
/// How many queue clients the node caches for HTTP workers, one per user, host and group, each for `HTTP_QUEUE_TIME`.
pub(super) const HTTP_QUEUES: usize = 256;
pub(super) const HTTP_QUEUE_TIME: Duration = Duration::from_secs(30);
/// How many bytes of a log an HTTP route reads at a time. `HTTP_INFLATED_BYTES` limits the size of a decompressed
/// batch.
pub(super) const HTTP_CHUNK_BYTES: usize = 512 * 1024;
pub(super) const HTTP_INFLATED_BYTES: usize = 64 << 20;
/// The maximum number of record headers in a batch that is read over HTTP. That many need about as much memory as the
/// largest decompressed batch.
pub(super) const HTTP_BATCH_HEADERS: usize = 1_000_000;
/// How many bytes an HTTP read with filters scans before it responds.
pub(super) const HTTP_SCAN_BYTES: usize = 64 << 20;
/// How many records a scan decodes with schemas before it yields its thread. `DECODING_SCHEMAS` limits the distinct
/// schemas in such a step.
pub(super) const DECODING_RECORDS: usize = 50_000;
pub(super) const DECODING_SCHEMAS: usize = 256;
/// How long received records are delayed in their queue if their schemas cannot be looked up. The delay doubles with
/// each attempt, at most `DECODING_DOUBLINGS` times.
pub(super) const DECODING_RETRY: Duration = Duration::from_secs(10);
pub(super) const DECODING_DOUBLINGS: i32 = 6;
/// The longest time that a read over HTTP may wait for records. Each of its fetches waits at most `HTTP_FETCH_WAIT`.
pub(super) const HTTP_READ_WAIT_MS: u64 = 60_000;
pub(super) const HTTP_FETCH_WAIT: Duration = Duration::from_secs(1);
/// How long a read over HTTP waits for a partition that has no leader. It retries every `HTTP_LEADER_RETRY`.
pub(super) const HTTP_LEADER_WAIT: Duration = Duration::from_secs(2);
pub(super) const HTTP_LEADER_RETRY: Duration = Duration::from_millis(50);
/// How many bytes of Server-Sent Events may be queued for one reader. An idle stream gets a keepalive every
/// `EVENT_KEEPALIVE`, so that proxies do not close it.
pub(super) const EVENT_BYTES: usize = 1 << 20;
pub(super) const EVENT_KEEPALIVE: Duration = Duration::from_secs(15);
/// The maximum number of concurrent `/v1/tail` streams on a node. `TAIL_PARTITIONS` limits the partitions of each, and
/// `TAIL_SKIP_TIME` how long a slow reader that allows gaps may block its stream before records are skipped.
pub(super) const TAILS: usize = 1000;
pub(super) const TAIL_PARTITIONS: usize = 1000;
pub(super) const TAIL_SKIP_TIME: Duration = Duration::from_secs(1);
/// The maximum number of concurrent searches on a node. `SEARCH_MATCH_BYTES` limits the matches that a search buffers
/// while it merges its partitions in timestamp order.
pub(super) const SEARCHES: usize = 16;
pub(super) const SEARCH_MATCH_BYTES: usize = 8 << 20;
/// How long the lookup of a key reads. It also stops after `LOOKUP_SCAN_BYTES` of decompressed batches.
pub(super) const LOOKUP_TIME: Duration = Duration::from_secs(20);
pub(super) const LOOKUP_SCAN_BYTES: usize = 1 << 30;
/// How many partitions the lookup of a key reads at the same time.
pub(super) const LOOKUP_FETCHES: usize = 2;
/// The size of a key's records after which its lookup leaves out older ones.
pub(super) const LOOKUP_MATCH_BYTES: usize = 1 << 20;
/// How long a read or search over HTTP waits for tiered records to be downloaded from the bucket.
pub(super) const HTTP_BUCKET_WAIT: Duration = Duration::from_secs(60);
