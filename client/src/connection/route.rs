//! How a client inside a broker reaches brokers: over streams that the broker opens, or at addresses that it allows.

use std::net::SocketAddr;
use std::pin::Pin;
use std::{fmt, io};

use tokio::io::{AsyncRead, AsyncWrite};

/// A stream of bytes in both directions.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// A stream to a broker that is being opened.
pub type Opening = Pin<Box<dyn Future<Output = io::Result<Box<dyn Duplex>>> + Send>>;

/// Opens already authenticated streams to brokers, for a client that runs inside a broker.
pub struct Connector {
    /// The broker that gets all requests that any broker can handle.
    pub home: i32,
    /// The user that the client acts for, for error messages.
    pub user: String,
    /// Opens a stream to the broker with an id.
    pub open: Box<dyn Fn(i32) -> Opening + Send + Sync>,
}

impl fmt::Debug for Connector {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_struct("Connector").field("home", &self.home).field("user", &self.user).finish_non_exhaustive()
    }
}

/// A future that resolves a host and port to socket addresses, or fails with the reason why they must not be used.
pub type Resolving = Pin<Box<dyn Future<Output = std::result::Result<Vec<SocketAddr>, String>> + Send>>;

/// The checks of address and cluster id that each connection to another cluster has to pass.
pub struct Gate {
    /// Returns the addresses of `host:port`. The client connects to no others.
    pub resolve: Box<dyn Fn(&str) -> Resolving + Send + Sync>,
    /// The cluster that every broker must belong to.
    pub cluster_id: Option<String>,
}

impl fmt::Debug for Gate {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_struct("Gate").field("cluster_id", &self.cluster_id).finish_non_exhaustive()
    }
}
