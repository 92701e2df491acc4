//! For a client that runs inside a broker: it reaches the brokers by other ways than their advertised addresses, or only at
//! addresses that the broker allows.

use std::net::SocketAddr;
use std::pin::Pin;
use std::{fmt, io};

use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::Request;
use tokio::io::{AsyncRead, AsyncWrite};

use crate::cluster::{Client, Metadata};
use crate::connection::Connection;
pub use crate::consumer::aborted::AbortedTransactions;
pub use crate::denial::explain_denial;
use crate::error::Result;
pub use crate::group::offsets::offset_fetch_group;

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

/// The addresses of a host and port that are being looked up, or why they must not be used.
pub type Resolving = Pin<Box<dyn Future<Output = std::result::Result<Vec<SocketAddr>, String>> + Send>>;

/// What each connection to another cluster has to pass.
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

/// Which broker gets a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Target {
    /// The first that is reachable.
    Any,
    /// The one with this id.
    Broker(i32),
}

/// Sends a request that the caller builds for a version up to `highest`, and waits for its response.
pub async fn call<R: Request>(
    client: &Client,
    target: Target,
    highest: i16,
    request: impl Fn(i16) -> R,
) -> Result<R::Response> {
    let connection = match target {
        Target::Any => client.any_connection().await?,
        Target::Broker(broker) => client.connection(broker).await?,
    };
    let version = connection.version(R::KEY)?.min(highest);
    let response = connection.send(&request(version), version)?;
    response.await
}

/// Like [`Client::metadata`], but an error of one topic is returned beside the others.
pub async fn metadata(client: &Client, topics: Option<&[&str]>) -> Result<(Metadata, Vec<(String, ErrorCode)>)> {
    client.refresh_metadata(topics, false).await
}

/// Returns a client for many lookups of offsets in large topics. It fetches their metadata only after a leader has failed it.
pub fn with_cached_leaders(mut client: Client) -> Client {
    client.trusts_cached_leaders = true;
    client
}

/// A connection for requests that the caller builds.
#[derive(Debug)]
pub struct BrokerConnection(Connection);

impl BrokerConnection {
    /// Opens a connection of its own to a broker.
    pub async fn open(client: &Client, broker: i32) -> Result<Self> {
        client.new_connection(broker).await.map(Self)
    }

    /// Returns the highest version of a request that both sides support.
    pub fn version(&self, key: ApiKey) -> Result<i16> {
        self.0.version(key)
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
    /// Restore a cluster at a time, or from a history. An older release would ignore those fields.
    EarlierCluster = 5,
    /// The same for one topic.
    EarlierTopic = 6,
    /// Delete a left history.
    DeleteHistory = 7,
    /// End the pins of a restored cluster.
    Unpin = 8,
    /// Delete the backups of a topic from before a time.
    DeleteBackups = 9,
    /// Tell how far the bucket has the partitions of a topic.
    Ends = 10,
    /// Remove the findings of restores and promotions from health. It needs no bucket.
    Dismiss = 11,
}

impl RestoreOperation {
    /// Finds an operation by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        let all = [
            Self::List,
            Self::Cluster,
            Self::Topic,
            Self::TakeOver,
            Self::Cancel,
            Self::EarlierCluster,
            Self::EarlierTopic,
            Self::DeleteHistory,
            Self::Unpin,
            Self::DeleteBackups,
            Self::Ends,
            Self::Dismiss,
        ];
        all.into_iter().find(|operation| *operation as i8 == number)
    }
}
