//! Fixed limits of connections and requests, which no setting changes. The large budgets of memory shrink with the
//! limit of the cgroup: see `memory_limit.rs`.

use std::time::Duration;

pub(crate) use highwater_outgoing::limits::{BUCKET_OBJECT_BYTES, BUCKET_SLOW_TIME};

/// Requests of one connection that may be pending. Further requests wait until one is answered.
pub(crate) const PENDING_REQUESTS: usize = 128;
/// Finished response bytes of one connection. While more are unsent, its next request waits.
pub(crate) const UNSENT_RESPONSE_BYTES: usize = 1 << 20;
/// A flush that has run for this long is reported as stuck.
pub(crate) const STUCK_FLUSH: Duration = Duration::from_secs(10);
/// Minimum buffer space for a read from a socket.
pub(crate) const READ_BYTES: usize = 64 * 1024;
/// The space for a connection that fills such a read, and how many connections get it at a time. Batches of one read share a write.
pub(crate) const WIDE_READ_BYTES: usize = 256 * 1024;
pub(crate) const WIDE_READERS: usize = 32;
/// A connection keeps its buffer for the next request, unless it has grown for one that is larger than this.
pub(crate) const REUSED_BUFFER_BYTES: usize = 2 << 20;
/// A connection whose requests are smaller than this keeps no buffer.
pub(crate) const SMALL_BYTES: usize = 4 * 1024;
/// Response bytes that a connection writes before other tasks get a turn.
pub(crate) const WRITE_YIELD_BYTES: usize = 256 * 1024;
/// Response bytes of one connection that are gathered for one write.
pub(crate) const WRITE_BATCH_BYTES: usize = 64 << 20;
/// A connection is closed when the client reads none of its response for this long.
pub(crate) const WRITE_STALL: Duration = Duration::from_secs(30);
/// A connection is closed when the client sends less than [`READ_STALL_BYTES`] of its request in this time.
pub(crate) const READ_STALL: Duration = Duration::from_secs(15);
/// 64 bytes per second: slower than any real link, but faster than a client that only wants to block a connection.
pub(crate) const READ_STALL_BYTES: usize = 64 * 15;
/// Ranges of files of at least this size are sent by sendfile. Below it, copying costs no more.
pub(crate) const SENDFILE_BYTES: usize = 16 * 1024;
/// Batches between the gaps of a compacted log are copied to the socket in pieces of this size, if they are too short
/// for sendfile.
pub(crate) const COPY_BYTES: usize = 64 * 1024;
/// How long a read waits for the flush of records that a single replica has acknowledged with `acks=1`.
pub(crate) const ACKNOWLEDGED_WAIT: Duration = Duration::from_secs(5);
/// Memory for fetches of bytes that are not in the page cache, or not verified yet.
pub(crate) const COLD_BYTES: usize = 64 << 20;
/// How far the node reads ahead of a consumer of such bytes: at most so many fetches and bytes, but at least one fetch.
pub(crate) const READ_AHEAD_FETCHES: usize = 16;
pub(crate) const READ_AHEAD_BYTES: usize = 16 << 20;
/// Logs that are read ahead at the same time.
pub(crate) const READ_AHEADS: usize = 8;
/// Memory for decompressing and compressing batches.
pub(crate) const HEAVY_BYTES: usize = 256 << 20;
/// How long a request waits for memory. Bounded, because requests that hold memory may be waiting, too.
pub(crate) const MEMORY_WAIT: Duration = Duration::from_secs(5);
/// A connection's empty buffer is freed after this time.
pub(crate) const IDLE_BUFFER: Duration = Duration::from_secs(1);
/// How long `/metrics` waits for other nodes to report lag. Prometheus' default time limit for a scrape is 10 s.
pub(crate) const LAG_WAIT: Duration = Duration::from_secs(3);
/// Offsets in one DescribeLags request.
pub(crate) const LAG_OFFSETS: usize = 1000;
/// How often a start checks whether the node is ready, and a stop whether leadership has moved.
pub(crate) const READY_CHECK: Duration = Duration::from_millis(5);
/// How long a node that cannot start sends heartbeats, which tell its peers why. They repeat that in `cluster health`.
pub(crate) const REFUSAL_NOTICE: Duration = Duration::from_millis(300);
/// Pause between attempts to reach a controller that has no leader.
pub(crate) const CONTROLLER_CHECK: Duration = Duration::from_millis(20);
/// How often to check for a new image while waiting for one.
pub(crate) const IMAGE_CHECK: Duration = Duration::from_millis(1);
/// How long an error response waits for the new leader that it should name. A planned transfer takes milliseconds.
pub(crate) const NEW_LEADER_WAIT: Duration = Duration::from_millis(200);
/// How long a change may wait for the controller, if the request has no timeout of its own.
pub(crate) const CONTROLLER_WAIT: Duration = Duration::from_secs(10);
/// The least time for what Kafka does not count against a request's timeout: the flush of a partition's only replica, and the
/// check of a transaction in a request without any time.
pub(crate) const OWN_WORK_MS: u64 = 5000;
/// How long another node may take to say what is on its disk.
pub(crate) const USAGE_WAIT: Duration = Duration::from_secs(2);
/// How often a node checks whether a balance is due.
pub(crate) const AUTO_BALANCE_CHECK: Duration = Duration::from_secs(1);
/// How long a balance that is due waits for nodes that are away.
pub(crate) const AUTO_BALANCE_WAIT: Duration = Duration::from_secs(600);
/// How often a node checks whether the cluster has removed it.
pub(crate) const REMOVAL_CHECK: Duration = Duration::from_millis(250);
/// How long a start waits for the configured topics.
pub(crate) const FIRST_TOPICS_WAIT: Duration = Duration::from_secs(5);
/// How long a configured topic waits for enough brokers for its replicas, and how often its creation is retried.
pub(crate) const FIRST_TOPICS_BROKER_WAIT: Duration = Duration::from_secs(60);
pub(crate) const FIRST_TOPICS_RETRY: Duration = Duration::from_millis(200);
/// How often to check whether a cluster without a secret can have one.
pub(crate) const SECRET_CHECK: Duration = Duration::from_secs(1);
/// Time limits for the first byte, and for the whole TLS handshake and login of a client. Clients give up after 10 to 30 s.
pub(crate) const FIRST_BYTE_TIME: Duration = Duration::from_secs(5);
pub(crate) const HANDSHAKE_TIME: Duration = Duration::from_secs(10);
/// Largest TLS handshake, including the client's certificates.
pub(crate) const HANDSHAKE_BYTES: usize = 64 * 1024;
/// Largest request before a client has logged in, and how many it may send: twice the longest login.
pub(crate) const LOGIN_REQUEST_BYTES: usize = 16 * 1024;
pub(crate) const LOGIN_REQUESTS: usize = 12;
/// The same for tokens, which are longer than passwords: the largest token, with room for what is around it.
pub(crate) const TOKEN_REQUEST_BYTES: usize = highwater_keystore::tokens::TOKEN_BYTES + LOGIN_REQUEST_BYTES;
/// Requests with a token above this size that a node reads at the same time. Further ones wait.
pub(crate) const LARGE_TOKEN_BYTES: usize = 64 * 1024;
pub(crate) const LARGE_TOKENS: usize = 2 * HANDSHAKES_PER_ADDRESS;
/// Longest session of a token, whatever it says.
pub(crate) const TOKEN_TIME: Duration = Duration::from_secs(100 * 365 * 24 * 60 * 60);
/// Time limit for the answer of an identity provider.
pub(crate) const KEY_FILE_TIME: Duration = Duration::from_secs(10);
/// Shortest time between two readings of its keys because of tokens that none of them has signed, and how long their logins wait.
pub(crate) const KEY_INTERVAL: Duration = Duration::from_secs(1);
pub(crate) const KEY_WAIT: Duration = Duration::from_secs(5);
/// How long a client has to log in again once the node reads from it, if the node did not when its session ended.
pub(crate) const LOGIN_GRACE: Duration = Duration::from_secs(2);
/// Shortest time between two logins of a connection.
pub(crate) const LOGIN_INTERVAL: Duration = Duration::from_secs(1);
/// How long a connection stays open after a failed login.
pub(crate) const FAILED_LOGIN_DELAY: Duration = Duration::from_millis(100);
/// Number of passwords that need not be hashed again, and for how long.
pub(crate) const KNOWN_PASSWORDS: usize = 10_000;
pub(crate) const KNOWN_PASSWORD_TIME: Duration = Duration::from_secs(600);
/// Unfinished TLS handshakes and logins of a listener, in total and from one address. Each needs about 20 KiB.
pub(crate) const HANDSHAKES: usize = 1024;
pub(crate) const HANDSHAKES_PER_ADDRESS: usize = 64;
/// How often the log gets the same reason for closing connections of an address before their first request, and how many it tells
/// apart.
pub(crate) const REJECTION_INTERVAL: Duration = Duration::from_secs(60);
pub(crate) const REJECTIONS: usize = 1000;
/// Events of the last minute that the audit log tells apart.
pub(crate) const AUDIT_EVENTS: usize = 10_000;
/// Size of the file of events, and of the events in memory while it cannot be written.
pub(crate) const EVENT_FILE_BYTES: u64 = 1 << 20;
pub(crate) const UNWRITTEN_EVENT_BYTES: u64 = 128 * 1024;
/// Events that wait for their thread.
pub(crate) const QUEUED_EVENTS: usize = 2000;
/// The longest message or value of an event.
pub(crate) const EVENT_TEXT_BYTES: usize = 1024;
/// Events with the same message in one period: in total, from one host or from the node itself, and warnings about one host.
pub(crate) const EVENT_PERIOD: Duration = Duration::from_secs(60);
pub(crate) const EVENTS_OF_A_KIND: usize = 500;
pub(crate) const EVENTS_OF_A_HOST: usize = 200;
pub(crate) const WARNINGS_OF_A_HOST: usize = 5;
/// Pause between attempts to write events, and how long an ending process waits for its turn to write them.
pub(crate) const EVENT_RETRY: Duration = Duration::from_secs(5);
pub(crate) const EVENT_WRITE_WAIT: Duration = Duration::from_secs(1);
/// Series of commits without a member that a node tells apart, the pause that ends one, and how many of its commits are reported.
pub(crate) const COMMIT_SERIES: usize = 50_000;
pub(crate) const COMMIT_SERIES_PAUSE: Duration = Duration::from_secs(15 * 60);
pub(crate) const RESETS_OF_A_SERIES: u32 = 3;
/// How often to compare certificates with their files.
pub(crate) const CERTIFICATE_CHECK: Duration = Duration::from_secs(2);
/// How long before a certificate expires the node warns, and how often.
pub(crate) const EXPIRY_NOTICE: Duration = Duration::from_secs(30 * 24 * 60 * 60);
pub(crate) const EXPIRY_WARNING: Duration = Duration::from_secs(24 * 60 * 60);
/// How often a node that enforces no security says so.
pub(crate) const ENFORCEMENT_WARNING: Duration = Duration::from_secs(60 * 60);
/// Response bytes that are encrypted at a time.
pub(crate) const TLS_WRITE_BYTES: usize = 64 * 1024;
/// Backlog of connections that are not accepted yet.
pub(crate) const LISTEN_BACKLOG: u32 = 1024;
/// How long a clean stop waits for pending requests.
pub(crate) const STOP_GRACE: Duration = Duration::from_secs(5);
/// How long a stopping node stays connected after it has transferred leadership. A client that loses its only
/// connection starts again from its bootstrap servers, which takes librdkafka more than a second.
pub(crate) const REDIRECT_TIME: Duration = Duration::from_millis(500);
/// Memory for indexes that were rebuilt and are not in their files yet. A segment of 1 GiB full of small batches has an
/// index of 8 MiB.
pub(crate) const INDEX_BYTES: usize = 128 << 20;
/// Number of client software names that metrics distinguish.
pub(crate) const CLIENT_SOFTWARES: usize = 64;
/// Bytes in flight in each direction of a connection that acts for a caller of the HTTP port.
pub(crate) const DELEGATED_BUFFER_BYTES: usize = 64 * 1024;
/// How often such a connection checks whether the node at its other end is silent, and how long it may take to open.
pub(crate) const TUNNEL_CHECK: Duration = Duration::from_millis(250);
pub(crate) const HTTP_CONNECT_TIME: Duration = Duration::from_secs(6);
/// HTTP requests in progress, with their connections to other nodes, and HTTP connections without a request.
pub(crate) const HTTP_REQUESTS: usize = 10_000;
pub(crate) const IDLE_HTTP_CONNECTIONS: usize = 2048;
/// How long a connection keeps its place when new ones need it: if it is silent, in a handshake, and while a probe is answered.
pub(crate) const SILENCE_GRACE: Duration = Duration::from_millis(50);
pub(crate) const HANDSHAKE_GRACE: Duration = Duration::from_secs(1);
pub(crate) const PROBE_GRACE: Duration = Duration::from_secs(5);
/// How often a new connection checks whether one has become closable.
pub(crate) const ROOM_CHECK: Duration = Duration::from_millis(10);
/// How long a caller may hold memory without progress while another waits for memory, and how often that is checked.
pub(crate) const SHORTAGE_STALL: Duration = Duration::from_secs(2);
pub(crate) const SHORTAGE_CHECK: Duration = Duration::from_millis(500);

/// How long a caller waits for the place of one that has more than its share.
pub(crate) const RECLAIM_WAIT: Duration = Duration::from_secs(2);
/// The default of `queued.max.request.bytes`.
pub(crate) const REQUEST_BYTES: usize = 256 << 20;
/// Memory for large responses on the Kafka port, and what a broad request reserves before it knows its size.
pub(crate) const RESPONSE_BYTES: usize = 128 << 20;
pub(crate) const BROAD_RESPONSE_BYTES: usize = 256 << 10;
/// What a search by time counts as in the memory for reads from the disk.
pub(crate) const TIME_SEARCH_BYTES: usize = 2 << 20;
/// How long the node discards what a caller sends after its last answer: in total, and after the last byte.
pub(crate) const LINGER_TIME: Duration = Duration::from_secs(30);
pub(crate) const LINGER_PAUSE: Duration = Duration::from_secs(2);
/// Memory for the answers of probes, and pages of metrics that are made at the same time.
pub(crate) const PROBE_BYTES: usize = 48 << 20;
pub(crate) const METRICS_PAGES: usize = 8;
/// Largest head of an HTTP request, and the most parameters in its URL.
pub(crate) const HTTP_HEAD_BYTES: usize = 128 * 1024;
pub(crate) const HTTP_PARAMETERS: usize = 4096;
/// Largest body of an HTTP request without records, and the most commas and brackets in it.
pub(crate) const HTTP_JSON_BYTES: usize = 1 << 20;
pub(crate) const HTTP_JSON_ITEMS: usize = 50_000;
/// How long a read of the schema registry waits for the controller to confirm the node's image.
pub(crate) const REGISTRY_CATCH_UP: Duration = Duration::from_secs(2);
/// Work on a schema of this size, with its references, takes turns apart from work on smaller ones.
pub(crate) const LARGE_SCHEMA_BYTES: usize = 16 << 10;
/// The body of a request with a schema, whose quotes and line ends are escaped in it.
pub(crate) const REGISTRY_BODY_BYTES: usize = 4 << 20;
/// The metadata of a schema, its rule set, and a config.
pub(crate) const SCHEMA_EXTRA_BYTES: usize = 64 << 10;
/// Parsed schemas that a node keeps.
pub(crate) const SCHEMA_CACHE_BYTES: usize = 32 << 20;
/// Records of a batch that validation sorts by their schemas at a time, so that it parses each of those once.
pub(crate) const SORTED_RECORDS: usize = 100_000;
/// For a schema that leaves out its references, so many lists of its subject's newest versions are tried.
pub(crate) const BORROWED_REFERENCES: usize = 10;
/// Schemas in one answer, and their bytes.
pub(crate) const LISTED_SCHEMAS: usize = 10_000;
pub(crate) const LISTED_SCHEMA_BYTES: usize = 16 << 20;
/// Sessions of browsers, in total and of one user, and how long each lasts.
pub(crate) const HTTP_SESSIONS: usize = 10_000;
pub(crate) const HTTP_SESSIONS_PER_USER: usize = 100;
pub(crate) const HTTP_SESSION_TIME: Duration = Duration::from_secs(12 * 60 * 60);
/// Topics of one ticket, which has to fit into a URL.
pub(crate) const TICKET_TOPICS: usize = 100;
/// Size and number of the records in one HTTP request or response.
pub(crate) const HTTP_BODY_BYTES: usize = 10 << 20;
pub(crate) const HTTP_RECORDS: usize = 10_000;
/// Headers of one such record.
pub(crate) const HTTP_RECORD_HEADERS: usize = 10_000;
/// Producers that the node keeps for HTTP callers, and for how long. Further requests get one each.
pub(crate) const HTTP_PRODUCERS: usize = 256;
pub(crate) const HTTP_PRODUCER_TIME: Duration = Duration::from_secs(300);
/// Producers that it keeps even when HTTP callers use half of their connections.
pub(crate) const FEW_HTTP_PRODUCERS: usize = 8;
/// How long they try to write a record.
pub(crate) const HTTP_DELIVERY_TIME: Duration = Duration::from_secs(20);
/// Topics and records of one receive over HTTP, and the bytes of its batches as they are stored.
pub(crate) const HTTP_RECEIVE_TOPICS: usize = 100;
pub(crate) const HTTP_RECEIVE_RECORDS: u64 = 1000;
pub(crate) const HTTP_RECEIVE_BYTES: usize = 1 << 20;
/// Longest name of its group.
pub(crate) const HTTP_GROUP_BYTES: usize = highwater_core::queue::MAX_GROUP_ID_BYTES;
/// Clients that the node keeps for such workers, one for each user, host and group, and for how long.
pub(crate) const HTTP_QUEUES: usize = 256;
pub(crate) const HTTP_QUEUE_TIME: Duration = Duration::from_secs(30);
/// Bytes of a log that an HTTP route reads at a time, and the largest batch after decompression.
pub(crate) const HTTP_CHUNK_BYTES: usize = 512 * 1024;
pub(crate) const HTTP_INFLATED_BYTES: usize = 64 << 20;
/// Headers of all records in such a batch, which need as much memory again.
pub(crate) const HTTP_BATCH_HEADERS: usize = 1_000_000;
/// Bytes that a read with filters scans before it answers.
pub(crate) const HTTP_SCAN_BYTES: usize = 64 << 20;
/// One turn on a thread that decodes with schemas: the records and schemas of a scan, and the bytes before and after decoding.
pub(crate) const DECODING_RECORDS: usize = 50_000;
pub(crate) const DECODING_SCHEMAS: usize = 256;
pub(crate) const DECODING_BYTES: usize = 16 << 20;
/// For how long the records of a receive stay in their queue if their schemas cannot be looked up.
pub(crate) const DECODING_RETRY: Duration = Duration::from_secs(10);
/// How long a read over HTTP may wait for records, and each of its fetches.
pub(crate) const HTTP_READ_WAIT_MS: u64 = 60_000;
pub(crate) const HTTP_FETCH_WAIT: Duration = Duration::from_secs(1);
/// How long it waits for a partition without a leader, and how often it tries.
pub(crate) const HTTP_LEADER_WAIT: Duration = Duration::from_secs(2);
pub(crate) const HTTP_LEADER_RETRY: Duration = Duration::from_millis(50);
/// Bytes of Server-Sent Events that wait for one reader, and the longest pause in a stream, which proxies must not close.
pub(crate) const EVENT_BYTES: usize = 1 << 20;
pub(crate) const EVENT_KEEPALIVE: Duration = Duration::from_secs(15);
/// Tails of a node, the partitions that one may ask for, and how long its reader may hold it up before it skips records.
pub(crate) const TAILS: usize = 1000;
pub(crate) const TAIL_PARTITIONS: usize = 1000;
pub(crate) const TAIL_PATIENCE: Duration = Duration::from_secs(1);
/// Searches of a node, and the bytes of matches that wait in one of them for those of other partitions.
pub(crate) const SEARCHES: usize = 16;
pub(crate) const SEARCH_MATCH_BYTES: usize = 8 << 20;
/// Requests of subscriptions that a node has in flight, and the bytes of records in them, and the bytes of their reads.
pub(crate) const PUSH_REQUESTS: usize = 1000;
pub(crate) const PUSH_BYTES: usize = 64 << 20;
pub(crate) const PUSH_READING_BYTES: usize = 24 << 20;
/// Memory for records that wait for their request. Further ones are read again when it is their turn.
pub(crate) const PUSH_WAITING_BYTES: usize = 32 << 20;
/// Bytes of a log that a subscription reads at a time, and what it keeps of their records for later requests.
pub(crate) const PUSH_READ_BYTES: usize = 1 << 20;
pub(crate) const PUSH_KEPT_BYTES: usize = 2 << 20;
/// The body of an endpoint's answer, and the longest key or type of a record that goes into a header.
pub(crate) const PUSH_ANSWER_BYTES: usize = 64 * 1024;
pub(crate) const PUSH_ATTRIBUTE_BYTES: usize = 1024;
/// Most attributes that a CloudEvent keeps.
pub(crate) const PUSH_ATTRIBUTES: usize = 32;
/// Failed requests in a row after which a partition only probes its endpoint, and the longest pause between probes.
pub(crate) const PUSH_FAILURES: u32 = 20;
pub(crate) const PUSH_PROBE_PAUSE_MS: i64 = 30_000;

/// The same number for requests whose records a working endpoint has judged, if no later record can be tried instead.
pub(crate) const PUSH_JUDGED_FAILURES: u32 = 300;
/// For how long a success shows that the endpoint works, and for how long batches stay smaller after a 413.
pub(crate) const PUSH_MEMORY_MS: i64 = 600_000;
/// The longest Retry-After that counts.
pub(crate) const PUSH_RETRY_AFTER_MS: i64 = 3_600_000;
/// How long requests may still take after their subscription has changed.
pub(crate) const PUSH_DRAIN_TIME: Duration = Duration::from_secs(5);
/// How often a subscription that is over its quota looks whether that was raised.
pub(crate) const PUSH_QUOTA_CHECK: Duration = Duration::from_secs(1);
/// Records that a subscription locks at a time, unless its batches need more.
pub(crate) const PUSH_TAKEN_RECORDS: usize = 500;
/// The first and the longest pause before a partition's delivery begins again after an error of its queue.
pub(crate) const PUSH_RESTART_PAUSE: Duration = Duration::from_millis(20);
pub(crate) const PUSH_LONGEST_RESTART_PAUSE: Duration = Duration::from_secs(2);
/// How long such errors have to go on until the delivery counts as stopped.
pub(crate) const PUSH_QUEUE_PATIENCE: Duration = Duration::from_secs(10);
/// Pause between two comparisons of the deliveries with the image and the leaders.
pub(crate) const PUSH_RECONCILE_PAUSE: Duration = Duration::from_millis(5);
/// How long a new subscription waits for the group of a deleted one to go, and how often it looks.
pub(crate) const GROUP_REMOVAL_WAIT: Duration = Duration::from_secs(2);
pub(crate) const GROUP_REMOVAL_CHECK: Duration = Duration::from_millis(50);
/// How often the controller's leader looks whether a backup is due, and the longest pause after one has failed.
pub(crate) const BACKUP_CHECK: Duration = Duration::from_millis(500);
pub(crate) const BACKUP_RETRY: Duration = Duration::from_secs(10);

/// How long a check of health waits for the list of left histories and pins, and how long it then uses that list.
pub(crate) const KEPT_BACKUPS_WAIT: Duration = Duration::from_secs(1);
pub(crate) const KEPT_BACKUPS_PAUSE: Duration = Duration::from_secs(2);
/// Coordinators that a backup or a restore asks at a time, and how long it waits for one answer.
pub(crate) const COORDINATOR_REQUESTS: usize = 16;
pub(crate) const COORDINATOR_WAIT: Duration = Duration::from_secs(10);
/// Requests to the bucket that a restore has in flight, and the bytes of offsets that it sends a coordinator at once.
pub(crate) const RESTORE_REQUESTS: usize = 32;
pub(crate) const RESTORE_GROUP_BYTES: usize = 128 * 1024;
/// Most offsets of a group that a restore or a mirror sets with one entry.
pub(crate) const SAVED_GROUP_OFFSETS: usize = 1000;
/// How long a restore waits for a coordinator or for a new owner, and until a new cluster owns its folder.
pub(crate) const RESTORE_PATIENCE: Duration = Duration::from_secs(90);
pub(crate) const OWNER_WAIT: Duration = Duration::from_secs(15);
/// Topics, users or groups that one warning of a restore names, and the clusters and deleted topics of a listing.
pub(crate) const RESTORE_SUBJECTS: usize = 10_000;
pub(crate) const LISTED_BACKUPS: usize = 1000;
pub(crate) const LISTED_DELETED_TOPICS: usize = 1000;
/// Names in one DescribeSubscriptions request.
pub(crate) const DESCRIBED_SUBSCRIPTIONS: usize = 1000;

/// Bytes of mirrored records that a node has fetched and not yet committed, and the smallest and the largest fetch. One batch may be
/// larger.
pub(crate) const MIRROR_BYTES: usize = 64 << 20;
pub(crate) const MIRROR_FETCH_BYTES: (usize, usize) = (16 << 10, 8 << 20);
/// How long the source may wait for records, and the shortest time between two fetches that bring none.
pub(crate) const MIRROR_FETCH_WAIT: Duration = Duration::from_millis(500);
pub(crate) const MIRROR_IDLE_PAUSE: Duration = Duration::from_millis(10);
/// Each fetch costs both sides some work for each idle partition. So those that bring little are this far apart for each.
pub(crate) const MIRROR_PARTITION_PAUSE: Duration = Duration::from_micros(5);
/// How often the position of a partition without new records learns that it is complete.
pub(crate) const MIRROR_IDLE_NOTICE: Duration = Duration::from_secs(1);
/// How long a source may send none of the records that it reports, before the partition says so.
pub(crate) const MIRROR_STALL_TIME: Duration = Duration::from_secs(30);
/// How soon a node begins to copy a partition that it leads, and how often it looks for partitions to try again.
pub(crate) const MIRROR_CHECK: Duration = Duration::from_millis(100);
/// The longest pause after a failure, and the failures in a row after which the node warns.
pub(crate) const MIRROR_LONGEST_PAUSE: Duration = Duration::from_secs(5);
pub(crate) const MIRROR_QUIET_FAILURES: u32 = 7;
/// A source without topic ids has deleted a topic once it has lacked it for this long.
pub(crate) const MIRROR_GONE_TIME: Duration = Duration::from_secs(60);
/// Last batches that are fetched again at once.
pub(crate) const MIRROR_COMPARISONS: usize = 8;
/// Ends of the source that a lagging partition remembers with their times.
pub(crate) const MIRROR_LAG_SAMPLES: usize = 64;
/// Characters of a partition's error.
pub(crate) const MIRROR_ERROR_CHARACTERS: usize = 1000;
/// Memory of the compiled patterns of one filter.
pub(crate) const MIRROR_FILTER_BYTES: usize = 4 << 20;
/// How often a mirror copies offsets, and everything else but records.
pub(crate) const MIRROR_OFFSETS_INTERVAL: Duration = Duration::from_secs(1);
pub(crate) const MIRROR_STATE_INTERVAL: Duration = Duration::from_secs(10);
/// That interval for each topic whose settings are read, or for each schema, and its limit.
pub(crate) const MIRROR_ITEM_INTERVAL: Duration = Duration::from_millis(30);
pub(crate) const MIRROR_LONGEST_INTERVAL: Duration = Duration::from_secs(600);
/// How soon the controller's leader begins with that for a new mirror, and how soon it repeats a pass that failed.
pub(crate) const MIRROR_STATE_CHECK: Duration = Duration::from_millis(200);
pub(crate) const MIRROR_STATE_RETRY: Duration = Duration::from_millis(500);
/// Requests that one pass has in flight, and the topics or groups in each.
pub(crate) const MIRROR_STATE_REQUESTS: usize = 8;
pub(crate) const MIRROR_DESCRIBED_TOPICS: usize = 200;
pub(crate) const MIRROR_FETCHED_GROUPS: usize = 100;
/// How long a broker of the source that stands still may hold up the offsets of the others.
pub(crate) const MIRROR_GROUPS_WAIT: Duration = Duration::from_secs(5);
/// The time between paced requests to a registry. Confluent Cloud allows 75 a second, for all clients together.
pub(crate) const MIRROR_REGISTRY_INTERVAL: Duration = Duration::from_millis(25);
/// How long a dry run reads a registry. The client waits half as long again.
pub(crate) const MIRROR_REGISTRY_CHECK_TIME: Duration = Duration::from_secs(100);
/// How long a reader of an unknown schema waits for the look at the sources.
pub(crate) const MIRROR_SCHEMA_WAIT: Duration = Duration::from_secs(5);
/// Findings of one severity and kind that are listed, and the bytes of each one's name and message.
pub(crate) const MIRROR_FINDINGS: usize = 100;
pub(crate) const MIRROR_FINDING_BYTES: usize = 4096;
/// How long the source must stand still before a promotion, and how long a request waits for the partitions after it.
pub(crate) const PROMOTION_QUIET: Duration = Duration::from_secs(5);
pub(crate) const PROMOTION_WAIT: Duration = Duration::from_secs(20);
/// How long an attempt may compare both sides. With the wait above, that is less than the client waits.
pub(crate) const PROMOTION_CHECK_TIME: Duration = Duration::from_secs(110);
/// How long a promotion waits for the report of a node.
pub(crate) const PROMOTION_REPORT_WAIT: Duration = Duration::from_secs(3);

/// Names in one DescribeRemoteStorage request.
pub(crate) const REMOTE_TOPICS: usize = 1000;
/// Characters of each failure in its response.
pub(crate) const DESCRIBED_FAILURE_CHARACTERS: usize = 1000;

/// Reads of one take from a queue that find no record to hand out, before it lets others work.
pub(crate) const QUEUE_READS: usize = 64;

/// Queues that a request looks at before it lets others work. A request for more of them uses a watch, which lasts this long.
pub(crate) const QUEUE_LOOKS: usize = 16;
pub(crate) const QUEUE_WATCH_TIME: Duration = Duration::from_secs(60);

/// Tasks that look at that many queues between two steps of other requests.
pub(crate) const QUEUE_LOOKERS: usize = 4;
/// Bytes of records in one response from queues, unless the first batch is larger. They are in memory until the client reads them.
pub(crate) const QUEUE_RESPONSE_BYTES: usize = 4 << 20;
/// Memory that counts for decompressing the batches of one take.
pub(crate) const QUEUE_DECODE_BYTES: usize = 16 << 20;
/// How long a request waits for a queue to load, if its own wait is shorter. The queue itself gives up before.
pub(crate) const QUEUE_LOAD_WAIT: Duration = Duration::from_secs(6);
/// Partitions that do not exist, which a share session remembers.
pub(crate) const SESSION_UNKNOWN_PARTITIONS: usize = 1000;
/// For workers without a session: the time of a lock, the longest wait and the longest delay, and the records of one settlement.
pub(crate) const QUEUE_LOCK_MS: std::ops::RangeInclusive<u64> = 1000..=3_600_000;
pub(crate) const RECEIVE_WAIT_MS: u64 = 60_000;
pub(crate) const SETTLE_DELAY_MS: u64 = 7 * 86_400_000;
pub(crate) const SETTLE_RECORDS: usize = 10_000;
/// Queues that write dead letters at a time, and the letters and bytes of one write.
pub(crate) const LETTER_WRITES: usize = 16;
pub(crate) const LETTERS_AT_ONCE: usize = 500;
pub(crate) const LETTER_BYTES: usize = 4 << 20;

/// The largest letter with a copy of its record. That is more than a topic takes by default, even after decompression.
pub(crate) const LARGEST_LETTER_BYTES: usize = 100 << 20;
/// How long such a write may take, and the shortest and the longest pause after it has failed.
pub(crate) const LETTER_WAIT: Duration = Duration::from_secs(10);
pub(crate) const LETTER_RETRY: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));
/// Failed writes after which the node warns, and drops the letters of a group that has chosen that.
pub(crate) const DROPPED_LETTER_TRIES: u32 = 5;
/// Producers of dead letters, and for how long they are kept without any letter.
pub(crate) const LETTER_PRODUCERS: usize = 32;
pub(crate) const LETTER_IDLE: Duration = Duration::from_secs(30);
/// Combinations of group and topic for which a node counts dead letters.
pub(crate) const LETTER_COUNTS: usize = 10_000;

const _: () = assert!(READ_BYTES >= SENDFILE_BYTES, "a read must hold at least what is not worth a sendfile");
/// Threads that sign and send requests to the bucket, and those that may wait for the files of a folder.
pub(crate) const BUCKET_THREADS: usize = 2;
pub(crate) const BUCKET_FILE_THREADS: usize = 32;
/// How long a read or a write in a folder may take.
pub(crate) const BUCKET_FILE_TIME: Duration = Duration::from_secs(30);
/// A file of an upload to a folder is deleted once nobody has written to it for this long.
pub(crate) const BUCKET_STAGING_TIME: Duration = Duration::from_secs(3600);
/// The first and the longest pause between two tests of a bucket that fails.
pub(crate) const BUCKET_TEST_PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));
/// How long a request waits for the test of the bucket that it names or needs.
pub(crate) const BUCKET_TEST_WAIT: Duration = Duration::from_secs(8);
/// How soon a node notices new settings of the bucket.
pub(crate) const BUCKET_SETTINGS_CHECK: Duration = Duration::from_secs(1);

/// A block from the bucket stays in memory until nobody has asked for it for the first of these times, or it has been there for
/// the second, unless it was read to its end.
pub(crate) const REMOTE_PIN_TIME: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(60));

/// How long a reader with more than its share keeps a new block.
pub(crate) const REMOTE_GRACE: Duration = Duration::from_millis(500);
/// Blocks and trailers are freed when nobody has asked for them for this long.
pub(crate) const REMOTE_IDLE_TIME: Duration = Duration::from_secs(60);
/// Readers wait this long for a block, and get an error from then on.
pub(crate) const REMOTE_FAILURE_TIME: Duration = Duration::from_secs(30);
/// A read or search over HTTP waits this long for a trailer and its block.
pub(crate) const HTTP_BUCKET_WAIT: Duration = Duration::from_secs(60);
/// The pause between two downloads of the same block.
pub(crate) const REMOTE_RETRY: Duration = Duration::from_secs(1);
/// How often a reader that waits for the bucket looks again, if nothing wakes it.
pub(crate) const REMOTE_CHECK: Duration = Duration::from_millis(250);
/// A fetch that waits for the bucket pauses if one look at its partitions has taken longer than this.
pub(crate) const WIDE_FETCH_TIME: Duration = Duration::from_millis(1);
/// Failed reads from the bucket are logged at most this often.
pub(crate) const REMOTE_LOG_INTERVAL: Duration = Duration::from_secs(60);
/// How many blocks are downloaded before a reader comes to them.
pub(crate) const REMOTE_BLOCKS_AHEAD: usize = 3;
/// A smaller block counts as this much in the cache, which limits their number.
pub(crate) const REMOTE_SMALLEST_BLOCK: usize = 64 << 10;
/// Responses hold copies of small parts of blocks up to this size in all, and beyond it the blocks themselves.
pub(crate) const REMOTE_COPIED_BYTES: usize = 64 << 20;
/// With more entries in the cache, trailers go as early as blocks may.
pub(crate) const REMOTE_TRAILERS: usize = 2000;
/// Most entries of the cache, with the downloads that wait. Further readers wait for a place.
pub(crate) const REMOTE_ENTRIES: usize = 50_000;
/// Most partitions of one ListOffsets that are searched by time at once.
pub(crate) const TIME_SEARCHES: usize = 8;
