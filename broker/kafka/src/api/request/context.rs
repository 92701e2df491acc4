//! What a handler gets beside the body of its request, and the ways in which it can answer.

use std::borrow::Cow;
use std::future::Future;
use std::ops::Deref;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Instant;

use bytes::{Buf, BufMut, BytesMut};
use futures_util::FutureExt as _;
use highwater_core::controller::image::{Broker, Listener};
use highwater_core::controller::security::acls::Viewer;
use highwater_core::group::ClientDigest;
use highwater_features::server::Server;
use highwater_node::FirstFetches;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame::{LENGTH_BYTES, RequestHeader, concatenated, response};
use highwater_protocol::ids::Offset;
use highwater_protocol::message::{Message, ResponseError};
use highwater_protocol::wire::Chunk;
use highwater_services::base::activity::ActiveClient;
use highwater_services::base::broad_requests::SharedRequest;
use highwater_services::base::limits::READ_BYTES;
use highwater_services::base::sharing::{CallerId, Permit};
use highwater_services::base::traffic::{Direction, Volume};
use highwater_services::config::listeners::other_name;
use highwater_services::security::Session;
use highwater_services::security::access::Requester;
use highwater_storage::reader::Slice;
use parking_lot::Mutex;

use super::mute::Mute;
use super::response::Response;
use super::rights::RightsChecked;
use super::route::{ApiRoute, Needs};
use crate::api::limits::LEAST_RESPONSE_BYTES;
use crate::api::request::remote_client::RemoteClient;

/// Outcome of handling a request.
pub(crate) enum Answer {
    /// No response is sent, as for a produce with `acks=0`. An error closes the connection.
    ErrorOnly(Pin<Box<dyn Future<Output = Option<ErrorCode>> + Send>>),
    /// No response: the client has to repeat the request on a new connection.
    Reconnect,
    /// The response is ready.
    Ready(Response),
    /// Slow work has to be done first. The connection's next request waits for it, so that records keep their order.
    Preparing(Pin<Box<dyn Future<Output = Answer> + Send>>),
    /// A future for the response. Later requests of the connection may start meanwhile.
    Pending(Pin<Box<dyn Future<Output = Response> + Send>>),
    /// A future for the response. No other request of this connection starts before it completes.
    Exclusive(Pin<Box<dyn Future<Output = Response> + Send>>),
}

/// The context of a request that its handler needs besides the body, such as the client and the API version. It is
/// reference-counted, because deferred responses keep it.
#[derive(Clone)]
pub(crate) struct RequestContext(Arc<RequestParts>);

pub(crate) struct RequestParts {
    pub(crate) server: Arc<Server>,
    pub(crate) version: i16,
    pub(crate) correlation_id: i32,
    /// The `client.id` from the request header.
    pub(crate) client_id: Option<String>,
    pub(crate) client: RemoteClient,
    /// The client's authenticated session.
    pub(crate) session: Arc<Session>,
    /// Pauses reading from the client's connection, to enforce quotas.
    pub(super) mute: Arc<Mute>,
    /// The entry under which the request is counted. The node's own requests, and those before a login, have none.
    pub(crate) active_client: Option<Arc<ActiveClient>>,
    pub(super) key: ApiKey,
    /// The permissions that the handler may check, as its route declares them.
    pub(super) needs: Needs,
    /// Whether ACLs limit what the client may do.
    pub(super) is_limited: bool,
    /// Whether the cluster has any quota. Without one, nothing is measured.
    pub(crate) has_quotas: bool,
    pub(super) rights_checked: RightsChecked,
    /// What the handler has reserved for the response.
    response_memory: Mutex<Option<Permit>>,
}

impl Deref for RequestContext {
    type Target = RequestParts;

    fn deref(&self) -> &RequestParts {
        &self.0
    }
}

impl RequestContext {
    pub(crate) fn new(
        server: &Arc<Server>,
        client: RemoteClient,
        session: &Arc<Session>,
        mute: &Arc<Mute>,
        active_client: Option<Arc<ActiveClient>>,
        route: &ApiRoute,
        RequestHeader { version, correlation_id, client_id, .. }: RequestHeader,
    ) -> Self {
        let image = server.image();
        let is_limited =
            server.security().authorizer().has_acls() && !server.security().authorizer().allows_everything(session);
        let server = Arc::clone(server);
        let session = Arc::clone(session);
        let rights_checked = RightsChecked::not_yet();
        let mute = Arc::clone(mute);
        Self(Arc::new(RequestParts {
            server,
            version,
            correlation_id,
            client_id,
            client,
            session,
            mute,
            active_client,
            key: route.key,
            needs: route.needs,
            is_limited,
            has_quotas: !image.security.quotas.is_empty(),
            rights_checked,
            response_memory: Mutex::default(),
        }))
    }

    /// Returns the client's session, or `None` if ACLs do not restrict this client.
    pub(crate) fn limited_client(&self) -> Option<Arc<Session>> {
        self.is_limited.then(|| Arc::clone(&self.session))
    }

    /// Returns the user for whom a response is filtered, if ACLs limit what the client may see.
    pub(crate) fn viewer(&self) -> Option<Viewer> {
        self.is_limited.then(|| self.server.security().authorizer().viewer(&self.session))
    }

    pub(crate) fn requester(&self) -> Requester<'_> {
        Requester { session: &self.session, client_id: self.client_id.as_deref().unwrap_or_default(), key: self.key }
    }

    /// Records the offset of this connection's first fetch in a replica's `first_fetches`.
    pub(crate) fn note_fetch(&self, first_fetches: &FirstFetches, offset: Offset) {
        // Each connection has its own, and drops it at its end.
        let connection = Arc::downgrade(&self.mute);
        let client = || ClientDigest::of(self.client_id.as_deref().unwrap_or_default(), &self.client_host());
        first_fetches.note(connection, offset, client);
    }

    /// Counts records that the client has written or read, for their topic, their partition and the client.
    pub(crate) fn count_traffic(&self, direction: Direction, volume: Volume) {
        let metrics = self.server.telemetry().metrics();
        metrics.traffic.count(self.server.node(), direction, volume);
        if let Some(client) = &self.active_client {
            metrics.activity.count_client_traffic(client, direction, volume.topic_id, volume.bytes);
        }
        metrics.activity.count_partition_traffic(direction, volume);
    }

    /// Counts the errors of this request. Encoding a response does that, so only a request without one needs this call.
    pub(crate) fn count_errors(&self, errors: &[ResponseError<'_>]) {
        if !errors.is_empty() {
            let activity = &self.server.telemetry().metrics().activity;
            activity.count_errors(self.active_client.as_deref(), self.key, errors, &self.server.image());
        }
    }

    /// Returns the identity under which the client gets its fair share of work on a topic.
    pub(crate) fn caller_id(&self, topic: &str) -> CallerId {
        CallerId::new(self.session.user(), topic, &self.client_id)
    }

    /// Returns the identity under which the client gets its fair share of the memory for responses.
    pub(crate) fn response_caller_id(&self) -> CallerId {
        CallerId::new(self.session.user(), (self.key.number(), &self.client_id), self.client.connection.number)
    }

    /// Waits until memory for the response is reserved, unless the response is small or already has a reservation. Only
    /// the response's future may call this, because that runs when its response is the next to be written.
    pub(crate) async fn reserve_response(&self, bytes: usize) {
        if bytes > READ_BYTES && self.response_memory.lock().is_none() {
            let memory = self.server.limits().budget().responses.take(self.response_caller_id(), bytes).await;
            *self.response_memory.lock() = Some(memory);
        }
    }

    /// Like [`Self::reserve_response`], for a response that can be made smaller. It waits only for a minimum amount of
    /// memory, takes the rest if it is free, and returns how many bytes the response may have.
    pub(crate) async fn reserve_response_up_to(&self, bytes: usize) -> usize {
        self.reserve_response(bytes.min(LEAST_RESPONSE_BYTES)).await;
        let mut memory = self.response_memory.lock();
        let Some(permit) = memory.as_mut() else { return bytes };
        if permit.amount() < bytes {
            permit.try_resize(bytes);
        }
        permit.amount().max(READ_BYTES)
    }

    /// Corrects the memory reservation of the response once its size is known.
    pub(crate) fn count_response(&self, bytes: usize) {
        let mut memory = self.response_memory.lock();
        if bytes <= READ_BYTES {
            *memory = None;
        } else {
            memory
                .get_or_insert_with(|| self.server.limits().budget().responses.empty(self.response_caller_id()))
                .resize(bytes);
        }
    }

    /// Corrects the memory reservation of an encoded response. `uncopied_bytes` do not count: they stay in files or in
    /// the bucket's cache.
    pub(crate) fn recount_response(&self, response: &mut Response, uncopied_bytes: usize) {
        *self.response_memory.lock() = response.memory.take().map(|permit| *permit);
        self.count_response(response.len().saturating_sub(uncopied_bytes));
        response.memory = self.response_memory.lock().take().map(Box::new);
    }

    /// Returns the client's address, formatted as in Kafka.
    pub(crate) fn client_host(&self) -> String {
        format!("/{}", self.client.address.ip().to_canonical())
    }

    /// Returns the listener at which this client reaches a broker: the one with the same name as the listener that the
    /// client connected to. Brokers without it are hidden from the client.
    pub(crate) fn listener<'a>(&self, broker: &'a Broker) -> Option<Cow<'a, Listener>> {
        let name = &self.server.config().listeners[self.client.listener].name;
        let named = |name: &str| broker.listeners.iter().find(|listener| listener.name == name);
        let listener = named(name).or_else(|| named(other_name(name)?))?;
        Some(match self.client.reached_at {
            // Only single nodes set this, so the broker is this one.
            Some(here) => Cow::Owned(Listener { name: name.clone(), host: here.ip().to_string(), port: here.port() }),
            None => Cow::Borrowed(listener),
        })
    }

    /// Responds at once.
    pub(crate) fn respond<M: Message>(&self, body: &M) -> Answer {
        Answer::Ready(self.encode(body, Vec::new()))
    }

    /// Responds when `body` is ready.
    pub(crate) fn respond_later<M: Message + Send + 'static>(
        &self,
        body: impl Future<Output = M> + Send + 'static,
    ) -> Answer {
        Answer::Pending(Box::pin(self.encode_later(body)))
    }

    /// Responds when `body` is ready. The connection's next request waits until then.
    pub(crate) fn respond_exclusively<M: Message + Send + 'static>(
        &self,
        body: impl Future<Output = M> + Send + 'static,
    ) -> Answer {
        Answer::Exclusive(Box::pin(self.encode_later(body)))
    }

    /// Responds when `body` is ready, or closes the connection if there is none. The next request waits until then.
    pub(crate) fn respond_or_reconnect<M: Message>(
        &self,
        body: impl Future<Output = Option<M>> + Send + 'static,
    ) -> Answer {
        let context = self.clone();
        let started = Instant::now();
        Answer::Preparing(Box::pin(body.map(move |body| {
            context.server.telemetry().metrics().record_response(M::KEY, started.elapsed());
            body.map_or(Answer::Reconnect, |body| context.respond(&body))
        })))
    }

    fn encode_later<M: Message + Send + 'static>(
        &self,
        body: impl Future<Output = M> + Send + 'static,
    ) -> impl Future<Output = Response> + Send + 'static {
        let context = self.clone();
        let started = Instant::now();
        // An async block would need room for `body` twice.
        body.map(move |body| {
            context.server.telemetry().metrics().record_response(M::KEY, started.elapsed());
            context.encode(&body, Vec::new())
        })
    }

    /// Computes a large response outside the threads that serve sockets. The connection's next request waits until it
    /// is ready.
    pub(crate) fn respond_broad<M: Message + Send + 'static>(
        &self,
        body: impl FnOnce(&Self) -> M + Send + 'static,
    ) -> Answer {
        let context = self.clone();
        Answer::Exclusive(Box::pin(async move {
            let build_response = |memory| context.encode_counted(&body(&context), memory);
            context.server.limits().broad_requests().run(context.response_caller_id(), build_response).await
        }))
    }

    /// Responds with a list that `body` collects from all coordinators. Only one such list is collected at a time.
    pub(crate) fn respond_listing<M: Message + Send + 'static>(
        &self,
        body: impl Future<Output = M> + Send + 'static,
    ) -> Answer {
        let context = self.clone();
        let started = Instant::now();
        Answer::Exclusive(Box::pin(async move {
            let build_response = |memory| body.map(|body| context.encode_counted(&body, memory));
            let response = context
                .server
                .limits()
                .broad_requests()
                .run_listing(context.response_caller_id(), build_response)
                .await;
            context.server.telemetry().metrics().record_response(M::KEY, started.elapsed());
            response
        }))
    }

    /// Encodes a response, and attaches `memory` to it, resized to its length. The response then counts against the
    /// memory budget for responses until it is sent.
    fn encode_counted<M: Message>(&self, body: &M, mut memory: Permit) -> Response {
        let response = self.encode(body, Vec::new());
        memory.resize(response.len());
        Response { memory: Some(Box::new(memory)), ..response }
    }

    /// Like [`Self::respond_broad`], but equal concurrent requests share one response.
    pub(crate) fn respond_shared<M: Message + Send + 'static>(
        &self,
        question: SharedRequest,
        body: impl FnOnce(&Self) -> M + Send + 'static,
    ) -> Answer {
        let context = self.clone();
        Answer::Exclusive(Box::pin(async move {
            let encode_whole = || concatenated(&context.encode(&body(&context), Vec::new()).chunks);
            let caller_id = context.response_caller_id();
            let (mut shared, memory) =
                context.server.limits().broad_requests().run_shared(caller_id, question, encode_whole).await;

            // Only the correlation id differs between the clients.
            let mut start = BytesMut::from(&shared.split_to(LENGTH_BYTES)[..]);
            shared.advance(size_of::<i32>());
            start.put_i32(context.correlation_id);
            Response {
                chunks: vec![Chunk::Bytes(start.freeze()), Chunk::Bytes(shared)],
                slices: Vec::new(),
                memory: Some(Box::new(memory)),
            }
        }))
    }

    /// Encodes a response. Panics if the version cannot represent the body: that is a bug, and closes the connection.
    pub(crate) fn encode<M: Message>(&self, body: &M, slices: Vec<Slice>) -> Response {
        self.encode_version(body, self.version, slices)
    }

    /// Encodes a response in the given version, for a client that may not know the version of its own request. Panics
    /// if that version cannot represent the body.
    pub(crate) fn encode_version<M: Message>(&self, body: &M, version: i16, slices: Vec<Slice>) -> Response {
        self.rights_checked.check(self.key, self.needs);
        self.count_errors(&body.errors());
        let chunks = response(self.correlation_id, body, version)
            .unwrap_or_else(|error| panic!("a response to {} does not encode: {error}", M::KEY.name()));
        Response { chunks, slices, memory: self.response_memory.lock().take().map(Box::new) }
    }
}
