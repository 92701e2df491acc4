//! Requests between nodes, by gRPC. There is one method, whose request and response are bytes.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::error::Error;
use std::future::Future;
use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use highwater_node::calls::{PeerRequest, RequestEnvelope};
use highwater_node::limits::PEER_FRAME_BYTES;
use highwater_node::{Formation, PeerAccess};
use highwater_services::base::actions::Actions;
use highwater_services::cluster::Cluster;
use highwater_services::config::PeerAddress;
use highwater_storage::disk_queue::DiskWork;
use hyper_util::rt::TokioIo;
use parking_lot::RwLock;
use prost::Message;
use tokio::sync::mpsc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::{Body, Service, StdError, http};
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Response, Status};
use tonic_prost::ProstCodec;
use uuid::Uuid;

use super::connections::Connections;
use super::dialer::Dialer;
use super::hello::wrong_node;
use super::tls::{ConnectionHandle, PeerStream, PeerTls};
use super::{PEER_TIMEOUT, PeerPort, PortState};

const METHOD: &str = "/highwater.Peer/Call";
/// The headers in which a request names the node and the cluster that it is meant for.
const WANTED_NODE: &str = "highwater-node";
const WANTED_CLUSTER: &str = "highwater-cluster";
/// The header in which a running node names itself and its process, as `ID/INCARNATION`.
const SENDER: &str = "highwater-sender";
/// Time limit for an answer.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

type BoxedFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// gRPC clients for all other nodes.
#[derive(Default)]
pub(super) struct PeerClients {
    tls: Option<PeerTls>,
    /// This node's cluster, once it runs or has found one to join.
    cluster_id: OnceLock<Uuid>,
    /// The value of the header [`SENDER`], once this node runs.
    sender: OnceLock<String>,
    channels: RwLock<BTreeMap<i32, (Arc<Dialer>, Channel)>>,
}

impl PeerClients {
    pub(super) fn new(tls: Option<PeerTls>) -> Self {
        Self { tls, ..Self::default() }
    }

    /// Addresses all further requests to nodes of this cluster only.
    pub(super) fn set_cluster(&self, cluster_id: Uuid) {
        self.cluster_id.get_or_init(|| cluster_id);
    }

    /// Names this node and its process in all further requests.
    pub(super) fn set_sender(&self, node_id: i32, incarnation: u64) {
        self.sender.get_or_init(|| format!("{node_id}/{incarnation}"));
    }

    /// Keeps a client for each of these nodes, and no other.
    pub(super) fn set_nodes(&self, nodes: &[PeerAddress]) {
        let mut channels = self.channels.write();
        channels.retain(|_, (dialer, _)| nodes.contains(&dialer.to));
        for node in nodes {
            if !channels.contains_key(&node.node_id) {
                channels.extend(channel(&Arc::new(Dialer::new(node.clone(), self.tls.clone()))));
            }
        }
    }

    /// Returns the dialer that connects to a node.
    pub(super) fn dialer(&self, node_id: i32) -> Option<Arc<Dialer>> {
        self.channels.read().get(&node_id).map(|(dialer, _)| Arc::clone(dialer))
    }

    /// Recreates all gRPC channels whenever this node's certificate is renewed.
    pub(super) async fn renew(self: Arc<Self>) {
        let Some(mut renewals) = self.tls.as_ref().map(|tls| tls.certificate.renewals()) else { return };
        while renewals.changed().await.is_ok() {
            let mut channels = self.channels.write();
            *channels = channels.values().filter_map(|(dialer, _)| channel(dialer)).collect();
        }
    }

    /// Sends a request to a node. The error says why no answer came.
    pub(super) async fn call(&self, node_id: i32, request: Bytes) -> Result<Bytes, String> {
        let (_, channel) = self.channels.read().get(&node_id).cloned().ok_or("it is not in the list of nodes")?;
        let mut request = Request::new(request);
        request.metadata_mut().insert(WANTED_NODE, node_id.into());
        if let Some(cluster_id) = self.cluster_id.get().and_then(|id| id.to_string().parse().ok()) {
            request.metadata_mut().insert(WANTED_CLUSTER, cluster_id);
        }
        if let Some(sender) = self.sender.get().and_then(|sender| sender.parse().ok()) {
            request.metadata_mut().insert(SENDER, sender);
        }
        let answer = tokio::time::timeout(CALL_TIMEOUT, send(channel, request)).await;
        answer.unwrap_or_else(|_| Err(format!("no answer within {CALL_TIMEOUT:?}")))
    }
}

async fn send(channel: Channel, request: Request<Bytes>) -> Result<Bytes, String> {
    let mut client = tonic::client::Grpc::new(channel).max_decoding_message_size(PEER_FRAME_BYTES);
    client.ready().await.map_err(|error| first_cause(&error))?;
    let codec = ProstCodec::<Bytes, Bytes>::default();
    let answer = client.unary(request, PathAndQuery::from_static(METHOD), codec).await;
    answer.map(Response::into_inner).map_err(|status| match status.source() {
        Some(cause) => first_cause(cause),
        None => status.message().to_owned(),
    })
}

/// Asks the node at the other end of a new connection for its id. Every release answers that.
pub(super) async fn ask_node_id(stream: PeerStream) -> io::Result<i32> {
    let mut stream = Some(stream);
    let once = Connector(Box::new(move || {
        let stream = stream.take().ok_or_else(|| ErrorKind::ConnectionReset.into());
        Box::pin(std::future::ready(stream))
    }));
    let channel = Endpoint::from_static("http://peer").connect_with_connector_lazy(once);
    let question = RequestEnvelope { request: Some(PeerRequest::Introduction(true)) }.encode_to_vec();
    let answer = send(channel, Request::new(question.into())).await;
    // The node is starting or stopping.
    let answer = answer.map_err(|reason| io::Error::new(ErrorKind::ConnectionReset, reason))?;
    Formation::responder(&answer).ok_or_else(|| io::Error::other("it does not say which node it is"))
}

/// Returns the error that led to all others, such as a refused connection.
fn first_cause(mut error: &dyn Error) -> String {
    while let Some(cause) = error.source() {
        error = cause;
    }
    error.to_string()
}

fn channel(dialer: &Arc<Dialer>) -> Option<(i32, (Arc<Dialer>, Channel))> {
    let endpoint = Endpoint::from_shared(format!("http://{}", dialer.to.address()))
        .ok()?
        .http2_keep_alive_interval(PEER_TIMEOUT)
        .keep_alive_timeout(PEER_TIMEOUT);
    let owned_dialer = Arc::clone(dialer);
    let connector = Connector(Box::new(move || {
        let dialer = Arc::clone(&owned_dialer);
        Box::pin(async move { dialer.connect(None).await })
    }));
    Some((dialer.to.node_id, (Arc::clone(dialer), endpoint.connect_with_connector_lazy(connector))))
}

/// The connector that a gRPC channel calls to open a connection to a peer.
struct Connector(Box<dyn FnMut() -> BoxedFuture<io::Result<PeerStream>> + Send>);

impl Service<http::Uri> for Connector {
    type Response = TokioIo<PeerStream>;
    type Error = io::Error;
    type Future = BoxedFuture<io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: http::Uri) -> Self::Future {
        let connecting = (self.0)();
        Box::pin(async move { connecting.await.map(TokioIo::new) })
    }
}

/// Sends queued requests to other nodes, all of them concurrently. This node answers its own. The node also wakes this task
/// when its list of nodes has changed.
pub(super) async fn send_calls(peers: Arc<PeerClients>, mut connections: Option<Connections>, cluster: Cluster) {
    let own = cluster.node().identity().node_id;
    loop {
        cluster.notifiers().calls.notified().await;
        // Tasks that are ready go first, so that the loads of many queues share a request. Each request that arrives beside
        // others takes a thread of the other node.
        tokio::task::yield_now().await;
        connections.iter_mut().for_each(|connections| connections.update(&cluster));
        let mut actions = Actions::default();
        let calls = cluster.node().take_requests(cluster.clocks().read(), &mut actions);
        actions.run(cluster.notifiers());
        for call in calls {
            let peers = Arc::clone(&peers);
            let cluster = cluster.clone();
            tokio::spawn(async move {
                let answer = if call.to == own {
                    let mut actions = Actions::default();
                    let answer =
                        cluster.node().answer_request(&call.request, None, cluster.clocks().read(), &mut actions);
                    actions.run(cluster.notifiers());
                    Some(answer.await)
                } else {
                    peers.call(call.to, call.request).await.ok()
                };
                let mut actions = Actions::default();
                cluster.node().receive_response(call.id, answer, &mut actions);
                actions.run(cluster.notifiers());
            });
        }
    }
}

/// Serves requests of other nodes.
pub(super) async fn serve(mut accepted: mpsc::Receiver<io::Result<PeerStream>>, port: PeerPort) {
    let incoming = futures_util::stream::poll_fn(move |context| accepted.poll_recv(context));
    let server = tonic::transport::Server::builder().http2_keepalive_interval(Some(PEER_TIMEOUT));
    let mut server = server.http2_keepalive_timeout(Some(PEER_TIMEOUT));
    let cluster = server.add_service(PeerService(port)).serve_with_incoming(incoming).await;
    if let Err(error) = cluster {
        tracing::error!(%error, "gRPC server for other nodes failed");
    }
}

/// The gRPC service with its only method.
#[derive(Clone)]
struct PeerService(PeerPort);

impl PeerService {
    /// Returns why this node answers no requests, if it does not.
    fn why_closed(&self) -> Option<String> {
        let own = self.0.own;
        if self.0.serving_node()?.node().is_second_cluster() {
            return Some(format!("node {own} is a second cluster: see its /readyz"));
        }
        // A single node listens only to learn whether another cluster claims it.
        (!self.0.has_had_peers()).then(|| format!("node {own} is a cluster of one node, and has added no other"))
    }

    /// Returns why a request is not meant for this node, if it is not.
    fn misdirection<B>(&self, request: &http::Request<B>) -> Option<String> {
        let header = |name| request.headers().get(name)?.to_str().ok();
        let own = self.0.own;
        let cluster = self.0.serving_node();
        if let Some((wanted, cluster)) = header(WANTED_CLUSTER).zip(cluster.as_ref()) {
            let cluster_id = cluster.node().identity().cluster_id;
            if wanted.parse::<Uuid>().ok() != Some(cluster_id) {
                return Some(format!("node {own} belongs to cluster {cluster_id}, not to cluster {wanted}"));
            }
        }
        let wanted = match header(WANTED_NODE) {
            Some(wanted) => wanted.parse().ok()?,
            // Older releases name only the address that they have for the node.
            None => {
                let address = request.uri().authority()?.as_str();
                let nodes = cluster?.node().node_addresses();
                let listed = nodes.iter().filter(|(_, listed)| *listed == address).map(|(node_id, _)| *node_id);
                listed.min_by_key(|node_id| *node_id != own)?
            }
        };
        (wanted != own).then(|| wrong_node(own, wanted))
    }
}

/// Returns the node id and the incarnation of a request's sender. A node that asks to join names neither, nor does
/// release 0.5.
fn sending_process(request: &Request<Bytes>) -> Option<(i32, u64)> {
    let (node_id, incarnation) = request.metadata().get(SENDER)?.to_str().ok()?.split_once('/')?;
    Some((node_id.parse().ok()?, incarnation.parse().ok()?))
}

/// Whether a peer process with this level of access may send a request.
fn is_allowed(request: &Bytes, access: PeerAccess) -> bool {
    match access {
        PeerAccess::Full => true,
        // No node connects to a removed one, which learns of its removal from the list of nodes.
        PeerAccess::OneWay => RequestEnvelope::decode(request.clone())
            .is_ok_and(|envelope| matches!(envelope.request, Some(PeerRequest::Introduction(_)))),
        PeerAccess::Duplicate => false,
    }
}

impl tonic::server::NamedService for PeerService {
    const NAME: &'static str = "highwater.Peer";
}

impl<B> Service<http::Request<B>> for PeerService
where
    B: Body + Send + 'static,
    B::Error: Into<StdError> + Send + 'static,
{
    type Response = http::Response<tonic::body::Body>;
    type Error = Infallible;
    type Future = BoxedFuture<Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<B>) -> Self::Future {
        request.extensions().get::<ConnectionHandle>().into_iter().for_each(ConnectionHandle::note_request);
        if let Some(reason) = self.misdirection(&request).or_else(|| self.why_closed()) {
            tracing::debug!(reason, "rejected a request of another node");
            // The other node resolves the name again when it reconnects.
            request.extensions().get::<ConnectionHandle>().into_iter().for_each(ConnectionHandle::end);
            return Box::pin(async { Ok(Status::failed_precondition(reason).into_http()) });
        }
        let method = self.clone();
        Box::pin(async move {
            let mut server = tonic::server::Grpc::new(ProstCodec::<Bytes, Bytes>::default())
                .max_decoding_message_size(PEER_FRAME_BYTES)
                .max_encoding_message_size(PEER_FRAME_BYTES);
            Ok(server.unary(method, request).await)
        })
    }
}

impl tonic::server::UnaryService<Bytes> for PeerService {
    type Response = Bytes;
    type Future = BoxedFuture<Result<Response<Bytes>, Status>>;

    fn call(&mut self, request: Request<Bytes>) -> Self::Future {
        let sender = request.extensions().get::<ConnectionHandle>().cloned().unwrap_or_default().sender;
        let process = sending_process(&request);
        let request = request.into_inner();
        let cluster = match self.0.state.read().as_ref() {
            Some(PortState::Node(cluster)) => cluster.clone(),
            Some(PortState::Forming(formation)) => {
                let answer = formation.introduction();
                return Box::pin(async move { Ok(Response::new(answer)) });
            }
            None => return Box::pin(async { Err(Status::unavailable("the node is starting")) }),
        };
        if let Some((node_id, incarnation)) = process
            && !is_allowed(&request, cluster.node().peer_access(node_id, incarnation))
        {
            let reason = format!("node {} has no connection to this process of node {node_id}", self.0.own);
            return Box::pin(async { Err(Status::failed_precondition(reason)) });
        }
        Box::pin(async move {
            // Some requests read from the disk.
            let answering = tokio::task::spawn_blocking(move || {
                let sender = sender.among(&cluster.node().node_addresses());
                let mut actions = Actions::default();
                let answer = DiskWork::Replication.run(|| {
                    cluster.node().answer_request(&request, sender.known(), cluster.clocks().read(), &mut actions)
                });
                actions.run(cluster.notifiers());
                answer
            });
            let answer = answering.await.map_err(|_| Status::internal("the request handler panicked"))?;
            Ok(Response::new(answer.await))
        })
    }
}
