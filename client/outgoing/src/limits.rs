//! The limits of outgoing requests.

use std::time::Duration;

/// How long an outgoing HTTP connection may take to open, and how many addresses of a name it tries.
pub(crate) const OUTGOING_CONNECT_TIME: Duration = Duration::from_secs(10);
pub(crate) const OUTGOING_ADDRESSES: usize = 4;
/// Idle connections that are kept to one host, and for how long.
pub(crate) const OUTGOING_IDLE_CONNECTIONS: usize = 256;
pub(crate) const OUTGOING_IDLE_TIME: Duration = Duration::from_secs(30);
/// The buffer of such a connection, which the head of an answer has to fit into.
pub(crate) const OUTGOING_BUFFER_BYTES: usize = 64 * 1024;
/// Most header lines of an answer.
pub(crate) const OUTGOING_HEADERS: usize = 500;
/// How often a request is sent again because a reused connection was closed.
pub(crate) const OUTGOING_RESENDS: u32 = 2;
/// How long CAs are used before they are read again.
pub(crate) const AUTHORITIES_TIME: Duration = Duration::from_secs(60);
/// How long a request to S3 may take with all its tries, and how much longer for each MiB in it or in its answer.
pub(crate) const BUCKET_REQUEST_TIME: Duration = Duration::from_secs(20);
pub(crate) const BUCKET_TIME_PER_MIB: Duration = Duration::from_secs(2);
/// The pauses before its further tries. Some stores take only one write a second for each key.
pub(crate) const BUCKET_RETRY_PAUSES: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(1)];
/// How long the bucket may take for work on a whole object or folder, such as a copy.
pub const BUCKET_SLOW_TIME: Duration = Duration::from_secs(300);
/// Most bytes of one read from the bucket.
pub const BUCKET_OBJECT_BYTES: usize = 1 << 30;
/// Most bytes of an answer to the read of a smaller range, which may be an error.
pub(crate) const BUCKET_ERROR_BYTES: usize = 64 * 1024;
