//! Requests between nodes, by gRPC. There is one method, whose request and response are bytes.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::error::Error;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use highwater_node::limits::PEER_FRAME_BYTES;
use hyper_util::rt::TokioIo;
use parking_lot::RwLock;
use tokio::sync::mpsc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::{Body, Service, StdError, http};
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Response, Status};
use tonic_prost::ProstCodec;

use super::connections::Connections;
use super::tls::{self, PeerStream, PeerTls, Protocol, SenderIds};
use super::{PEER_TIMEOUT, PeerPort, PortState, ServingNode};
use crate::actions::Actions;
use crate::config::PeerAddress;

const METHOD: &str = "/highwater.Peer/Call";
/// Time limit for an answer.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

type BoxedFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// gRPC clients for all other nodes.
pub(super) struct PeerClients {
    tls: Option<PeerTls>,
    channels: RwLock<BTreeMap<i32, (PeerAddress, Channel)>>,
}

impl PeerClients {
    pub(super) fn new(tls: Option<PeerTls>) -> Self {
        Self { tls, channels: RwLock::default() }
    }

    /// Keeps a client for each of these nodes, and no other.
    pub(super) fn set_nodes(&self, nodes: &[PeerAddress]) {
        let mut channels = self.channels.write();
        channels.retain(|_, (node, _)| nodes.contains(node));
        for node in nodes {
            if !channels.contains_key(&node.node_id) {
                channels.extend(channel(node, self.tls.as_ref()));
            }
        }
    }

    /// Returns the address of a node.
    pub(super) fn address(&self, node_id: i32) -> Option<PeerAddress> {
        self.channels.read().get(&node_id).map(|(node, _)| node.clone())
    }

    /// Connects again whenever this node has a new certificate.
    pub(super) async fn renew(self: Arc<Self>) {
        let Some(mut renewals) = self.tls.as_ref().map(|tls| tls.certificate.renewals()) else { return };
        while renewals.changed().await.is_ok() {
            let mut channels = self.channels.write();
            *channels = channels.values().filter_map(|(node, _)| channel(node, self.tls.as_ref())).collect();
        }
    }

    /// Sends a request to a node. The error says why no answer came.
    pub(super) async fn call(&self, node_id: i32, request: Bytes) -> Result<Bytes, String> {
        let (_, channel) = self.channels.read().get(&node_id).cloned().ok_or("it is not in the list of nodes")?;
        let mut client = tonic::client::Grpc::new(channel).max_decoding_message_size(PEER_FRAME_BYTES);
        client.ready().await.map_err(|error| first_cause(&error))?;
        let codec = ProstCodec::<Bytes, Bytes>::default();
        let answer = client.unary(Request::new(request), PathAndQuery::from_static(METHOD), codec).await;
        answer.map(Response::into_inner).map_err(|status| match status.source() {
            Some(cause) => first_cause(cause),
            None => status.message().to_owned(),
        })
    }
}

/// Returns the error that led to all others, such as a refused connection.
fn first_cause(mut error: &dyn Error) -> String {
    while let Some(cause) = error.source() {
        error = cause;
    }
    error.to_string()
}

fn channel(node: &PeerAddress, tls: Option<&PeerTls>) -> Option<(i32, (PeerAddress, Channel))> {
    let endpoint = Endpoint::from_shared(format!("http://{}", node.address()))
        .ok()?
        .connect_timeout(CALL_TIMEOUT / 5)
        .timeout(CALL_TIMEOUT)
        .http2_keep_alive_interval(PEER_TIMEOUT)
        .keep_alive_timeout(PEER_TIMEOUT);
    let channel = endpoint.connect_with_connector_lazy(Connector { to: node.clone(), tls: tls.cloned() });
    Some((node.node_id, (node.clone(), channel)))
}

/// Connects to a node for gRPC.
struct Connector {
    to: PeerAddress,
    tls: Option<PeerTls>,
}

impl Service<http::Uri> for Connector {
    type Response = TokioIo<PeerStream>;
    type Error = io::Error;
    type Future = BoxedFuture<io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: http::Uri) -> Self::Future {
        let (to, tls) = (self.to.clone(), self.tls.clone());
        Box::pin(async move { tls::connect(&to, Protocol::Grpc, tls.as_ref()).await.map(TokioIo::new) })
    }
}

/// Sends queued requests to other nodes, all of them concurrently. This node answers its own. The node also wakes this task
/// when its list of nodes has changed.
pub(super) async fn send_calls(peers: Arc<PeerClients>, mut connections: Option<Connections>, served: ServingNode) {
    let own = served.node.identity().node_id;
    loop {
        served.notifiers.calls.notified().await;
        connections.iter_mut().for_each(|connections| connections.update(&served));
        let mut actions = Actions::default();
        let calls = served.node.take_requests(served.clocks.read(), &mut actions);
        actions.run(&served.notifiers);
        for call in calls {
            let (peers, served) = (Arc::clone(&peers), served.clone());
            tokio::spawn(async move {
                let answer = if call.to == own {
                    let mut actions = Actions::default();
                    let answer = served.node.answer_request(&call.request, None, served.clocks.read(), &mut actions);
                    actions.run(&served.notifiers);
                    Some(answer.await)
                } else {
                    peers.call(call.to, call.request).await.ok()
                };
                let mut actions = Actions::default();
                served.node.receive_response(call.id, answer, &mut actions);
                actions.run(&served.notifiers);
            });
        }
    }
}

/// Serves requests of other nodes.
pub(super) async fn serve(mut accepted: mpsc::Receiver<io::Result<PeerStream>>, port: PeerPort) {
    let incoming = futures_util::stream::poll_fn(move |context| accepted.poll_recv(context));
    let server = tonic::transport::Server::builder().http2_keepalive_interval(Some(PEER_TIMEOUT));
    let mut server = server.http2_keepalive_timeout(Some(PEER_TIMEOUT));
    let served = server.add_service(PeerService(port)).serve_with_incoming(incoming).await;
    if let Err(error) = served {
        tracing::error!(%error, "gRPC server for other nodes failed");
    }
}

/// The gRPC service with its only method.
#[derive(Clone)]
struct PeerService(PeerPort);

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
        let sender = request.extensions().get::<SenderIds>().cloned().unwrap_or_default();
        let request = request.into_inner();
        let served = match self.0.state.read().as_ref() {
            Some(PortState::Node(served)) => served.clone(),
            Some(PortState::Forming(formation)) => {
                let answer = formation.introduction();
                return Box::pin(async move { Ok(Response::new(answer)) });
            }
            None => return Box::pin(async { Err(Status::unavailable("the node is starting")) }),
        };
        Box::pin(async move {
            // Some requests read from the disk.
            let answering = tokio::task::spawn_blocking(move || {
                let mut actions = Actions::default();
                let answer = served.node.answer_request(&request, sender.known(), served.clocks.read(), &mut actions);
                actions.run(&served.notifiers);
                answer
            });
            let answer = answering.await.map_err(|_| Status::internal("the request handler panicked"))?;
            Ok(Response::new(answer.await))
        })
    }
}
