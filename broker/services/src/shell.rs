//! State that all connections share.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures_util::future::BoxFuture;
use highwater_client::Client;
use highwater_core::config::declared::broker::{
    MAX_CONNECTIONS, MAX_CONNECTIONS_PER_IP, MAX_CONNECTIONS_PER_IP_OVERRIDES,
};
use highwater_core::controller::image::Image;
use highwater_core::controller::logins::Logins;
use highwater_core::controller::{Reply, Request};
use highwater_core::txn::Connection;
use highwater_core::typed_request::TypedRequest;
use highwater_http::HttpClient;
use highwater_node::{Clock, Node, ReplicaError, narrow_reply};
use highwater_protocol::message::describe_load_response::LoadSample;
use parking_lot::Mutex;

use crate::base::actions::Actions;
use crate::base::admission::Admission;
use crate::base::broad_requests::BroadRequests;
use crate::base::budget::{Budget, ConnectionLimits};
use crate::base::clocks::Clocks;
use crate::base::counters::Metrics;
use crate::base::heavy_tasks::HeavyTasks;
use crate::base::lag_history::LagHistory;
use crate::base::limits::{CONTROLLER_CHECK, IMAGE_CHECK};
use crate::base::memory::LastBreakdown;
use crate::base::meters::Meters;
use crate::base::named_locks::NamedLocks;
use crate::base::notifiers::Notifiers;
use crate::bucket::Buckets;
use crate::config::Config;
use crate::events::EventLog;
use crate::feature_state::backups::Backups;
use crate::feature_state::deliveries::Deliveries;
use crate::feature_state::mirrors::Mirrors;
use crate::feature_state::schemas::Schemas;
use crate::queue::Queues;
use crate::read::Reads;
use crate::read::sessions::Sessions;
use crate::security::{Audit, Authorizer, IdentityProvider, PasswordChecker, Resets, TokenCheckers};
use crate::tls::certificate::Certificates;

/// A node, and the process state around it.
pub struct Shell {
    pub node: Arc<Node>,
    pub notifiers: Arc<Notifiers>,
    pub clocks: Clocks,
    pub config: Config,
    pub http_port: u16,
    /// Whether the binary was compiled without optimization.
    pub is_unoptimized: bool,
    pub metrics: Arc<Metrics>,
    /// The newest samples for the charts of the console, the oldest first.
    pub load: Mutex<VecDeque<LoadSample>>,
    pub lag_history: Mutex<LagHistory>,
    pub budget: Arc<Budget>,
    pub memory_breakdown: LastBreakdown,
    pub admission: Arc<Admission>,
    pub reads: Arc<Reads>,
    pub buckets: Arc<Buckets>,
    pub heavy: Arc<HeavyTasks>,
    pub sessions: Arc<Sessions>,
    pub queues: Arc<Queues>,
    pub schemas: Schemas,
    pub broad_requests: BroadRequests,
    pub authorizer: Authorizer,
    pub meters: Meters,
    /// One lock per prefix, which serializes the measurements of its disk use.
    pub disk_locks: NamedLocks,
    pub audit: Arc<Audit>,
    pub events: Arc<EventLog>,
    pub resets: Resets,
    pub certificates: Certificates,
    pub passwords: PasswordChecker,
    pub tokens: TokenCheckers,
    pub provider: IdentityProvider,
    /// The logins of browsers that only this node knows, until it restarts.
    pub own_logins: Mutex<Logins>,
    /// The HTTP client that sends the requests of push subscriptions.
    pub endpoints: HttpClient,
    pub deliveries: Deliveries,
    pub backups: Backups,
    pub mirrors: Mirrors,
    /// Creates clients that act for the node itself. It is set before the first client connects, and is weak because
    /// the function holds the shell.
    pub own_clients: OnceLock<Weak<OwnClients>>,
}

/// Makes clients that act for the node itself.
pub type OwnClients = dyn Fn() -> BoxFuture<'static, highwater_client::Result<Client>> + Send + Sync;

impl Shell {
    pub fn clock(&self) -> Clock {
        self.clocks.read()
    }

    pub fn image(&self) -> Arc<Image> {
        self.node.image()
    }

    /// Sends a command to the controller's leader, and retries while there is none. Completes once this node's image
    /// includes the result, with the reply in the type that the command declares. Fails with [`ReplicaError::NoMemory`]
    /// if the command does not fit into every node.
    pub fn ask_controller<R: TypedRequest<Request>>(
        self: &Arc<Self>,
        request: R,
        within: Duration,
        actions: &mut Actions,
    ) -> impl Future<Output = Result<R::Reply, ReplicaError>> + Send + use<R> {
        let reply = self.send_to_controller(request.into_any(), within, actions);
        async move { reply.await.and_then(narrow_reply) }
    }

    /// Does the work of [`Self::ask_controller`]. It is not generic, so that it is not compiled once for each command.
    fn send_to_controller(
        self: &Arc<Self>,
        request: Request,
        within: Duration,
        actions: &mut Actions,
    ) -> impl Future<Output = Result<Reply, ReplicaError>> + Send + use<> {
        let deadline = tokio::time::Instant::now() + within;
        let clock = self.clock();
        let reserved = self.node.reserve_for_controller(&request, clock.now);
        let sent = reserved.map(|reserved| (reserved, self.node.send_to_controller(request.clone(), clock, actions)));
        let shell = Arc::clone(self);
        async move {
            let (_reserved, mut reply) = sent?;
            let answer = loop {
                match reply.await {
                    Err(ReplicaError::NotLeader { .. }) if tokio::time::Instant::now() < deadline => {}
                    answer => break answer,
                }
                tokio::time::sleep(CONTROLLER_CHECK).await;
                let mut actions = Actions::default();
                reply = shell.node.send_to_controller(request.clone(), shell.clock(), &mut actions);
                actions.run(&shell.notifiers);
            };
            let told = shell.node.told_index();
            while !shell.node.image_includes(told) && tokio::time::Instant::now() < deadline {
                tokio::time::sleep(IMAGE_CHECK).await;
            }
            answer
        }
    }

    /// Returns a client that may do everything on every node. Its caller has checked the user's rights.
    pub async fn own_client(&self) -> Result<Client, String> {
        let connect = self.own_clients.get().and_then(Weak::upgrade).ok_or("the node is stopping")?;
        connect().await.map_err(|error| error.to_string())
    }

    /// Applies the newest image to this node's replicas, so that a change is in force before it is acknowledged.
    pub async fn apply_image(self: &Arc<Self>) {
        let shell = Arc::clone(self);
        let done = tokio::task::spawn_blocking(move || {
            let mut actions = Actions::default();
            let done = shell.node.reconcile(shell.clock(), &mut actions);
            actions.run(&shell.notifiers);
            done
        });
        if let Ok(Err(error)) = done.await {
            tracing::error!(%error, "failed to apply the partition assignment");
        }
    }

    /// Returns the limits in force for a new connection from an address.
    pub fn connection_limits(&self, address: IpAddr) -> ConnectionLimits {
        let usual = usize::try_from(self.node.setting(MAX_CONNECTIONS_PER_IP)).unwrap_or(usize::MAX);
        let overridden = self.node.setting(MAX_CONNECTIONS_PER_IP_OVERRIDES).of(address);
        ConnectionLimits { total: self.max_connections(), of_address: overridden.unwrap_or(usual) }
    }

    /// Returns `max.connections`.
    pub fn max_connections(&self) -> usize {
        usize::try_from(self.node.setting(MAX_CONNECTIONS)).unwrap_or(usize::MAX)
    }
}

/// The client at the other end of a connection.
#[derive(Clone, Copy, Debug)]
pub struct RemoteClient {
    pub address: SocketAddr,
    pub connection: Connection,
    /// Index of the configured listener that the client connected to.
    pub listener: usize,
    /// Whether the client has fetched records, as only a consumer does.
    pub has_fetched: bool,
    /// Whether a node has opened the connection, for itself or for a caller.
    pub is_delegated: bool,
    /// The address to advertise to this client instead of the listener's, if any.
    pub reached_at: Option<SocketAddr>,
}
