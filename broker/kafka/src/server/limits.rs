//! Fixed limits of client connections, which no setting changes.

use std::time::Duration;

/// Requests of one connection that may be pending. Further requests wait until one is answered. librdkafka sends one
/// batch in a request, and needs this many to fill the next flush of a slow disk during the current one.
pub(super) const PENDING_REQUESTS: usize = 384;
/// Maximum unsent response bytes of one connection. Above it, the connection's next request waits (backpressure).
pub(super) const UNSENT_RESPONSE_BYTES: usize = 1 << 20;
/// The size of the read buffer for a connection that fills a read of `READ_BYTES`. Batches of one read share a write.
pub(super) const WIDE_READ_BYTES: usize = 256 * 1024;
/// A busy connection keeps its read buffer for the next request, unless the buffer has grown beyond this size.
pub(super) const REUSED_BUFFER_BYTES: usize = 2 << 20;
/// Response bytes of one connection that are gathered for one write.
pub(super) const WRITE_BATCH_BYTES: usize = 64 << 20;
/// A connection is closed when the client sends less than [`READ_STALL_BYTES`] of its request in this time.
pub const READ_STALL: Duration = Duration::from_secs(15);
/// The least bytes of an incomplete request that must arrive within [`READ_STALL`]. That is 64 bytes per second: slower
/// than any real link, but faster than a client that only wants to block a connection.
pub const READ_STALL_BYTES: usize = 64 * 15;
/// How long a request waits for memory. Bounded, because requests that hold memory may be waiting, too.
pub const MEMORY_WAIT: Duration = Duration::from_secs(5);
/// How many connections may wait for request memory while memory is short. Further ones are closed.
pub(super) const MEMORY_WAITERS: usize = 512;
/// How long a request that is too large for the request memory pool waits for other oversized requests to free their
/// memory. Clients time out after this long.
pub(super) const LARGE_REQUEST_WAIT: Duration = Duration::from_secs(30);
/// How long a connection beyond the limits may take to show that it comes from the command line.
pub(super) const OPERATOR_WAIT: Duration = Duration::from_secs(1);
/// How long a connection that exceeds the connection limits keeps its socket slot without identifying itself as an
/// operator's. After that, a new connection may evict it.
pub(super) const OPERATOR_GRACE: Duration = Duration::from_millis(250);
/// A connection's empty buffer is freed after this time.
pub(super) const IDLE_BUFFER: Duration = Duration::from_secs(1);
/// Time limit for the first byte of a client's handshake.
pub(super) const FIRST_BYTE_TIME: Duration = Duration::from_secs(5);
/// Time limit for the whole TLS handshake and login of a client. Clients give up after 10 to 30 s.
pub const HANDSHAKE_TIME: Duration = Duration::from_secs(10);
/// Largest TLS handshake, including the client's certificates.
pub(super) const HANDSHAKE_BYTES: usize = 64 * 1024;
/// Largest request before a client has logged in.
pub(super) const LOGIN_REQUEST_BYTES: usize = 16 * 1024;
/// How many requests a client may send before it has logged in: twice the longest login.
pub(super) const LOGIN_REQUESTS: usize = 12;
/// Largest login request with a token, which is longer than a password: the largest token plus space for the rest.
pub(super) const TOKEN_REQUEST_BYTES: usize = highwater_keystore::tokens::TOKEN_BYTES + LOGIN_REQUEST_BYTES;
/// A login request with a token counts as large above this size.
pub(super) const LARGE_TOKEN_BYTES: usize = 64 * 1024;
/// How many large login requests a node reads at the same time. Further ones wait.
pub(super) const LARGE_TOKENS: usize = 2 * HANDSHAKES_PER_ADDRESS;
/// The extra time for re-authentication if the node was not reading from the client when its session expired.
pub(super) const LOGIN_GRACE: Duration = Duration::from_secs(2);
/// Shortest time between two logins of a connection.
pub(super) const LOGIN_INTERVAL: Duration = Duration::from_secs(1);
/// How long a connection stays open after a failed login.
pub(super) const FAILED_LOGIN_DELAY: Duration = Duration::from_millis(100);
/// Most unfinished TLS handshakes and logins of a listener. Each needs about 20 KiB.
pub(super) const HANDSHAKES: usize = 1024;
/// Most unfinished TLS handshakes and logins from one address.
pub(super) const HANDSHAKES_PER_ADDRESS: usize = 64;
/// How often the same reason for closing an address's connections before their first request is logged.
pub const REJECTION_INTERVAL: Duration = Duration::from_secs(60);
/// How many pairs of an address and a reason for closing are remembered, to limit their log lines.
pub(super) const REJECTIONS: usize = 1000;
/// Response bytes that are encrypted at a time.
pub(super) const TLS_WRITE_BYTES: usize = 64 * 1024;
/// Backlog of connections that are not accepted yet.
pub(super) const LISTEN_BACKLOG: u32 = 1024;
/// How long a clean stop waits for pending requests.
pub const STOP_GRACE: Duration = Duration::from_secs(5);
/// Number of consecutive leader and coordinator lookups that an isolated node answers before it closes the connection.
pub(super) const ISOLATED_LOOKUPS: u32 = 4;
/// How long the first bytes of a rejected client are read and discarded, so that closing causes no TCP reset.
pub(super) const CLOSE_TIME: Duration = Duration::from_secs(1);
/// How long a connection may wait for its PROXY header while new ones need its slot.
pub(super) const PROXY_GRACE: Duration = Duration::from_secs(1);
/// The longest PROXY header, with its extensions.
pub(super) const PROXY_HEADER_BYTES: usize = 4096;
