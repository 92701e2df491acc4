//! What a handler knows about the connection of its request.

use std::net::SocketAddr;

use highwater_core::txn::Connection;

/// The client at the other end of a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RemoteClient {
    pub(crate) address: SocketAddr,
    pub(crate) connection: Connection,
    /// Index of the configured listener that the client connected to.
    pub(crate) listener: usize,
    /// Whether the client has fetched records, as only a consumer does.
    pub(crate) has_fetched: bool,
    /// Whether a node has opened the connection, for itself or for a caller.
    pub(crate) is_delegated: bool,
    /// The address to advertise to this client instead of the listener's, if any.
    pub(crate) reached_at: Option<SocketAddr>,
}
