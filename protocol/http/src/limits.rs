//! The limits of outgoing requests.

use std::time::Duration;

/// How long an outgoing HTTP connection may take to open, and how many addresses of a name it tries.
pub(crate) const OUTGOING_CONNECT_TIME: Duration = Duration::from_secs(10);
pub(crate) const OUTGOING_ADDRESSES: usize = 4;
/// The part of that time for a tunnel. Callers wait longer, so that their errors name a silent proxy.
pub(crate) const PROXY_TIME: Duration = Duration::from_secs(7);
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
