//! The limits of outgoing requests.

use std::time::Duration;

/// How long an outgoing HTTP connection may take to open.
pub(crate) const OUTGOING_CONNECT_TIME: Duration = Duration::from_secs(10);
/// How many addresses of a host name a connection tries.
pub(crate) const OUTGOING_ADDRESSES: usize = 4;
/// Time limit for opening a tunnel through a proxy. Callers wait longer, so that their errors name an unresponsive
/// proxy.
pub(crate) const PROXY_TIME: Duration = Duration::from_secs(7);
/// How many idle connections to one host are kept.
pub(crate) const OUTGOING_IDLE_CONNECTIONS: usize = 256;
/// How long an idle connection is kept.
pub(crate) const OUTGOING_IDLE_TIME: Duration = Duration::from_secs(30);
/// The buffer size of an outgoing connection, which the head of a response has to fit into.
pub(crate) const OUTGOING_BUFFER_BYTES: usize = 64 * 1024;
/// Most header lines of an answer.
pub(crate) const OUTGOING_HEADERS: usize = 500;
/// How often a request is sent again because a reused connection was closed.
pub(crate) const OUTGOING_RESENDS: u32 = 2;
/// How long CAs are used before they are read again.
pub(crate) const AUTHORITIES_TIME: Duration = Duration::from_secs(60);
