//! The node as async code uses it.
//!
//! `Node` reads no clock and wakes no thread, so that the simulator can run it. [`Cluster`] adds both, and waits for the
//! controller.

use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures_util::future::BoxFuture;
use highwater_client::Client;
use highwater_core::controller::image::Image;
use highwater_core::controller::{Reply, Request};
use highwater_core::typed_request::TypedRequest;
use highwater_node::{Clock, Node, ReplicaError, narrow_reply};

use crate::base::actions::Actions;
use crate::base::clocks::Clocks;
use crate::base::limits::{CONTROLLER_CHECK, IMAGE_CHECK};
use crate::base::notifiers::Notifiers;

/// A handle to the cluster through this node: its metadata, its replicas and its controller. Clones share their state.
#[derive(Clone)]
pub struct Cluster {
    node: Arc<Node>,
    notifiers: Arc<Notifiers>,
    clocks: Clocks,
    /// Creates clients that act for the node itself. It is set before the first client connects, and is weak because
    /// the function holds this handle.
    own_clients: Arc<OnceLock<Weak<OwnClients>>>,
}

/// A function that creates clients that act for the node itself.
pub type OwnClients = dyn Fn() -> BoxFuture<'static, highwater_client::Result<Client>> + Send + Sync;

impl Cluster {
    pub fn new(node: Arc<Node>, clocks: Clocks) -> Self {
        Self { node, notifiers: Arc::default(), clocks, own_clients: Arc::default() }
    }

    pub fn node(&self) -> &Arc<Node> {
        &self.node
    }

    pub fn node_id(&self) -> i32 {
        self.node.identity().node_id
    }

    pub fn notifiers(&self) -> &Arc<Notifiers> {
        &self.notifiers
    }

    pub fn clocks(&self) -> &Clocks {
        &self.clocks
    }

    /// Reads the monotonic time and the wall time.
    pub fn clock(&self) -> Clock {
        self.clocks.read()
    }

    /// Returns the newest metadata of the cluster that this node has.
    pub fn image(&self) -> Arc<Image> {
        self.node.image()
    }

    /// Calls the node, and then sends the replies and wakes the threads that the call has left in its [`Actions`].
    pub fn act<T>(&self, call: impl FnOnce(&mut Actions) -> T) -> T {
        let mut actions = Actions::default();
        let result = call(&mut actions);
        actions.run(&self.notifiers);
        result
    }

    /// Sends a command to the controller's leader, and retries while there is none. Completes once this node's image
    /// includes the result, with the reply in the type that the command declares. Fails with [`ReplicaError::NoMemory`]
    /// if the command does not fit into every node.
    pub fn ask_controller<R: TypedRequest<Request>>(
        &self,
        request: R,
        within: Duration,
        actions: &mut Actions,
    ) -> impl Future<Output = Result<R::Reply, ReplicaError>> + Send + use<R> {
        let reply = self.send_to_controller(request.into_any(), within, actions);
        async move { reply.await.and_then(narrow_reply) }
    }

    /// Does the work of [`Self::ask_controller`]. It is not generic, so that it is not compiled once for each command.
    fn send_to_controller(
        &self,
        request: Request,
        within: Duration,
        actions: &mut Actions,
    ) -> impl Future<Output = Result<Reply, ReplicaError>> + Send + use<> {
        let deadline = tokio::time::Instant::now() + within;
        let clock = self.clock();
        let reserved = self.node.reserve_for_controller(&request, clock.now);
        let sent = reserved.map(|reserved| (reserved, self.node.send_to_controller(request.clone(), clock, actions)));
        let cluster = self.clone();
        async move {
            let (_reserved, mut reply) = sent?;
            let answer = loop {
                match reply.await {
                    Err(ReplicaError::NotLeader { .. }) if tokio::time::Instant::now() < deadline => {}
                    answer => break answer,
                }
                tokio::time::sleep(CONTROLLER_CHECK).await;
                reply =
                    cluster.act(|actions| cluster.node.send_to_controller(request.clone(), cluster.clock(), actions));
            };
            let told = cluster.node.told_index();
            while !cluster.node.image_includes(told) && tokio::time::Instant::now() < deadline {
                tokio::time::sleep(IMAGE_CHECK).await;
            }
            answer
        }
    }

    /// Sets the function that [`Self::own_client`] calls. The caller keeps it alive until the node stops.
    pub fn set_own_clients(&self, connect: &Arc<OwnClients>) {
        self.own_clients.get_or_init(|| Arc::downgrade(connect));
    }

    /// Returns a client that may do everything on every node. The caller has to check the user's permissions itself.
    pub async fn own_client(&self) -> Result<Client, String> {
        let connect = self.own_clients.get().and_then(Weak::upgrade).ok_or("the node is stopping")?;
        connect().await.map_err(|error| error.to_string())
    }

    /// Applies the newest image to this node's replicas, so that a change is in force before it is acknowledged.
    pub async fn apply_image(&self) {
        let cluster = self.clone();
        let done = tokio::task::spawn_blocking(move || {
            cluster.act(|actions| cluster.node.reconcile(cluster.clock(), actions))
        });
        if let Ok(Err(error)) = done.await {
            tracing::error!(%error, "failed to apply the partition assignment");
        }
    }
}
