//! Items for Highwater's own broker, command line and archive. They may change in any release.
//!
//! This is the crate's only hidden module. Internal methods of public types are in the traits whose names end in `Ext`.
//! Each trait stands beside the private state that it needs.

/// Finds the names that a misspelled one may have meant.
pub mod suggestion {
    pub use crate::suggestion::*;
}

use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::Request;

pub use crate::admin::configs::AdminSynonymsExt;
pub use crate::admin::epochs::AdminEpochsExt;
pub use crate::admin::offset_metadata::AdminOffsetMetadataExt;
pub use crate::admin::restore_operation::RestoreOperation;
pub use crate::admin::rotations::is_in_rotation;
pub use crate::blocking::{BlockingStream, ClientExt};
pub use crate::cluster::builder::ClientBuilderExt;
use crate::cluster::{Client, Metadata};
use crate::connection::Connection;
pub use crate::connection::route::{Connector, Duplex, Gate, Opening, Resolving};
pub use crate::consumer::aborted::AbortedTransactions;
pub use crate::consumer::ahead::ConsumerAheadExt;
pub use crate::consumer::exact::ConsumerExactExt;
pub use crate::denial::{explain_denial, explain_subject_denial};
use crate::error::Result;
pub use crate::error::{ErrorExt, UnreadableBatch};
pub use crate::fetched::batch::ConsumerBatchExt;
pub use crate::group::offsets::offset_fetch_group;
pub use crate::probe::{Probe, Prober};
pub use crate::producer::exact::ProducerExactExt;
pub use crate::property::javas_name;
pub use crate::queue::received::ReceivedExt;
#[cfg(feature = "registry")]
pub use crate::registry::{
    builder::RegistryBuilderExt,
    codec::{CodecExt, RegistrySourcesExt},
    pace::Pace,
    requests::{RegistryExt, SubjectList},
};
pub use crate::sasl::SaslExt;
pub use crate::share::ShareConsumerExt;
pub use crate::tls::TlsExt;

/// Which broker gets a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Target {
    /// The first broker that is reachable.
    Any,
    /// The broker with this id.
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

/// Returns a client that sends offset lookups to the cached partition leaders, and refreshes metadata only after a
/// lookup has failed. This is for many lookups in large topics.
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
