//! For a client that runs inside a broker, and reaches the brokers by other ways than their advertised addresses.

use std::pin::Pin;
use std::{fmt, io};

use highwater_protocol::message::Request;
use tokio::io::{AsyncRead, AsyncWrite};

use crate::cluster::Client;
use crate::connection::Connection;
pub use crate::consumer::aborted::AbortedTransactions;
pub use crate::denial::explain_denial;
use crate::error::Result;

/// A stream of bytes in both directions.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// A stream to a broker that is being opened.
pub type Opening = Pin<Box<dyn Future<Output = io::Result<Box<dyn Duplex>>> + Send>>;

/// Opens streams on which the brokers know the client already.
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

/// A connection for requests that the caller builds.
#[derive(Debug)]
pub struct BrokerConnection(Connection);

impl BrokerConnection {
    /// Opens a connection of its own to a broker.
    pub async fn open(client: &Client, broker: i32) -> Result<Self> {
        client.new_connection(broker).await.map(Self)
    }

    /// Sends a request in this version, and waits for its response.
    pub async fn call<R: Request>(&self, request: &R, version: i16) -> Result<R::Response> {
        self.0.send(request, version)?.await
    }
}

/// What a RestoreBackup request asks for.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RestoreOperation {
    /// List the backups.
    List = 0,
    /// Restore a whole cluster.
    Cluster = 1,
    /// Restore one topic.
    Topic = 2,
    /// Take the bucket over.
    TakeOver = 3,
    /// Give up the restore of a cluster.
    Cancel = 4,
}

impl RestoreOperation {
    /// Finds an operation by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        [Self::List, Self::Cluster, Self::Topic, Self::TakeOver, Self::Cancel]
            .into_iter()
            .find(|one| *one as i8 == number)
    }
}
