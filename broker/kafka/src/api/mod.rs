//! The Kafka API: decodes requests and passes each to its handler. A handler does its work at once; the future that it
//! returns only waits.
//!
//! `request` and `leaders` hold what handlers share. Each other folder is one subject, and `routes.rs` lists all keys.

mod access;
mod api_versions;
pub mod cluster;
mod configs;
pub mod groups;
pub mod leaders;
pub mod limits;
mod mirrors;
mod queues;
mod records;
pub(crate) mod request;
mod routes;
mod subscriptions;
mod topics;
mod transactions;

use std::sync::Arc;
use std::time::Instant;

use bytes::BytesMut;
use highwater_features::server::Server;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::frame::RequestHeader;
use highwater_protocol::message::{ApiVersionsRequest, Message};
use highwater_protocol::node_fault::HEALTH_CLIENT_ID;
use highwater_protocol::wire::Reader;
use highwater_services::base::actions::Actions;
use highwater_services::base::memory::{self, NoMemory};
use highwater_services::security::Session;

use self::limits::{DECODED_MEMORY_FACTOR, LEAST_DECODED_BYTES};
use self::request::mute::Mute;
use self::request::response::Response;
use self::request::tracking::{Greeting, TrackedClient};
use self::request::{Answer, RequestContext};
pub use self::routes::served_keys;
use crate::api::request::remote_client::RemoteClient;

/// Why a request gets no answer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestError {
    #[error("{0}")]
    Malformed(#[from] DecodeError),
    #[error("the request does not fit: {0}")]
    NoMemory(#[from] NoMemory),
}

/// Decodes and handles one request, within the free memory.
pub(crate) fn handle(
    server: &Arc<Server>,
    client: RemoteClient,
    session: &Arc<Session>,
    mute: &Arc<Mute>,
    tracked: &mut TrackedClient,
    frame: BytesMut,
    actions: &mut Actions,
) -> Result<Answer, RequestError> {
    let mut reader = Reader::new(frame);
    let wanted_bytes = reader.allocation_limit();
    if wanted_bytes > LEAST_DECODED_BYTES {
        let affordable_bytes = memory::current().free_for_buffers() / DECODED_MEMORY_FACTOR;
        reader.limit_allocations(affordable_bytes.max(LEAST_DECODED_BYTES));
    }

    route(server, client, session, mute, tracked, reader, actions).map_err(|error| match error {
        DecodeError::OverBudget(limit) if limit < wanted_bytes => memory::refuse(wanted_bytes).into(),
        error => error.into(),
    })
}

fn route(
    server: &Arc<Server>,
    client: RemoteClient,
    session: &Arc<Session>,
    mute: &Arc<Mute>,
    tracked: &mut TrackedClient,
    mut reader: Reader,
    actions: &mut Actions,
) -> Result<Answer, DecodeError> {
    let header = RequestHeader::decode(&mut reader)?;
    let Some(route) = ApiKey::from_number(header.key).and_then(routes::find) else {
        return Err(DecodeError::UnknownKey(header.key));
    };
    let key = route.key;
    server.telemetry().metrics().count_request(key);
    let active_client = tracked.entry(server, client, session, header.client_id.as_deref().unwrap_or_default());
    if let Some(active_client) = &active_client {
        server.telemetry().metrics().activity.count_request(active_client);
    }

    let context = RequestContext::new(server, client, session, mute, active_client, route, header);
    if server.node().is_second_cluster() && context.client_id.as_deref() != Some(HEALTH_CLIENT_ID) {
        // The client tries its other bootstrap addresses.
        return Ok(Answer::Reconnect);
    }
    let (low, high) = key.versions();
    if !(low..=high).contains(&context.version) {
        return reject_version(&context, key, context.version);
    }

    if !context.has_quotas {
        return (route.handle)(&context, reader, actions);
    }
    let started = Instant::now();
    let answer = (route.handle)(&context, reader, actions)?;
    Ok(context.charge_time(answer, started.elapsed()))
}

/// Answers ApiVersions to a client that has not logged in yet. Also returns what the client says about itself.
pub(crate) fn list_versions(
    server: &Arc<Server>,
    client: RemoteClient,
    header: RequestHeader,
    mut reader: Reader,
) -> Result<(Response, Option<Greeting>), DecodeError> {
    let route = routes::find(ApiKey::ApiVersions).expect("it is served");
    let session = Arc::new(Session::anonymous(client.address.ip()));
    let context = RequestContext::new(server, client, &session, &Arc::default(), None, route, header);
    server.telemetry().metrics().count_request(ApiKey::ApiVersions);
    let (low, high) = ApiKey::ApiVersions.versions();
    if !(low..=high).contains(&context.version) {
        return Ok((api_versions::unsupported(&context), None));
    }
    let request = ApiVersionsRequest::decode(&mut reader, context.version)?;
    let client_id = context.client_id.clone().unwrap_or_default();
    let greeting = api_versions::software(&request).map(|software| Greeting { client_id, software });
    Ok((api_versions::response(&context, &request, served_keys()), greeting))
}

/// Handles an unsupported version. For ApiVersions the response lists the supported ones; for any other key the
/// connection is closed.
fn reject_version(context: &RequestContext, key: ApiKey, version: i16) -> Result<Answer, DecodeError> {
    if key == ApiKey::ApiVersions {
        return Ok(Answer::Ready(api_versions::unsupported(context)));
    }
    let (low, high) = key.versions();
    Err(highwater_protocol::api::UnknownVersion { key, version, low, high }.into())
}
