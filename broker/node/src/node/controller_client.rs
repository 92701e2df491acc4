//! Requests to the controller, wherever it leads, and responses to other nodes' requests.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use highwater_core::controller::features::BASE_LEVEL;
use highwater_core::controller::image::Image;
use highwater_core::controller::registration::Registration;
use highwater_core::controller::{AvoidedNodes, Registered, Reply as Controlled, Request, forward, requests};
use highwater_core::rejection::Rejection;
use highwater_core::typed_request::TypedRequest;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Index;
use prost::Message;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::cluster::leaders::Leader;
use crate::error::ReplicaError;
use crate::node::Node;
use crate::node::coordination::effects::PendingResponse;
use crate::peer::messages::{self, PeerRequest, PeerResponse, RequestEnvelope, ResponseEnvelope};
use crate::replica::replies::Reply;
use crate::replica::typed_reply::TypedReply;

/// The state of this node's registration, which it repeats until the image contains it.
#[derive(Default)]
pub(crate) struct RegistrationState {
    reply: Option<TypedReply<Controlled, Result<Registered, Rejection>>>,
    /// The last rejection that was logged.
    rejection: String,
    /// The cluster continues without this directory, so the registration can never succeed.
    is_excluded: bool,
}

impl RegistrationState {
    /// Returns why the registration can never succeed, if so.
    pub(crate) fn exclusion(&self) -> Option<&str> {
        self.is_excluded.then_some(self.rejection.as_str())
    }
}

impl Node {
    /// Sends a command to the controller's leader, and returns its reply in the type that the command declares. If
    /// there is no leader, the command is rejected and the caller retries.
    pub(crate) fn ask_controller<R: TypedRequest<Request>>(
        &self,
        request: R,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> TypedReply<Controlled, R::Reply> {
        TypedReply::new(self.send_to_controller(request.into_any(), clock, outbox))
    }

    /// Sends any request to the controller's leader, on this node or another. If there is no leader, the request is
    /// rejected and the caller retries.
    pub fn send_to_controller(&self, request: Request, clock: Clock, outbox: &mut dyn Outbox) -> Reply<Controlled> {
        match self.leader(Uuid::nil(), 0) {
            Some(leader) if leader.node_id != self.identity.node_id => {
                let context = Arc::clone(&self.context);
                let read = move |response| {
                    let PeerResponse::Controller(controlled) = response else { return None };
                    context.controller_commit.fetch_max(controlled.committed, Ordering::AcqRel);
                    forward::decode_reply(&controlled.reply).ok()
                };
                self.ask_leader(leader, PeerRequest::Controller(forward::encode(request).into()), read, outbox)
            }
            _ => self.submit_to_controller(request, clock, outbox),
        }
    }

    /// Submits a request to the controller's replica on this node, and tells it first which nodes new replicas avoid.
    fn submit_to_controller(&self, request: Request, clock: Clock, outbox: &mut dyn Outbox) -> Reply<Controlled> {
        let is_level_too_low = self.image().formats_level().is_some_and(|level| level < BASE_LEVEL);
        if is_level_too_low && !request.works_below_base_level() {
            return Reply::rejected(ReplicaError::NotLeader { epoch: self.controller().state().epoch });
        }

        let nodes = self.context.peers.nodes().into_iter().chain([self.identity.node_id]);
        let full = nodes.filter(|node_id| self.is_full(*node_id)).collect();
        let avoided = AvoidedNodes { absent: self.absent_nodes(), full };

        self.controller().with_lock(|inner| {
            inner.machine.set_avoided_nodes(avoided);
            inner.machine.set_free_memory(self.context.memory.free_memory(self.identity.node_id));
        });
        self.controller().submit(request, clock, outbox)
    }

    /// Returns the nodes that have announced their stop, or are silent.
    pub(crate) fn absent_nodes(&self) -> Vec<i32> {
        let mut absent = self.context.peers.nodes();
        absent.retain(|node_id| !self.context.heartbeats.can_lead(*node_id));
        if self.is_stopping() {
            absent.push(self.identity.node_id);
        }
        absent
    }

    /// Sends a request to a leader on another node. Without a valid response it is rejected as if that node did not
    /// lead.
    pub(crate) fn ask_leader<T: Send + 'static>(
        &self,
        leader: Leader,
        request: PeerRequest,
        read: impl FnOnce(PeerResponse) -> Option<T> + Send + 'static,
        outbox: &mut dyn Outbox,
    ) -> Reply<T> {
        let (sender, reply) = Reply::pair();
        let handler = move |response: Option<PeerResponse>, outbox: &mut dyn Outbox| {
            let answer = response.and_then(read).ok_or(ReplicaError::NotLeader { epoch: leader.epoch });
            sender.send(answer, outbox);
        };
        self.context.requests.send(leader.node_id, request, Box::new(handler), outbox);
        reply
    }

    /// The index of the last controller entry that is in the image, or of an earlier one.
    pub fn image_index(&self) -> u64 {
        self.controller().committed_index().0
    }

    /// The highest commit index that the controller's leader has told this node with a reply.
    pub fn told_index(&self) -> Index {
        Index(self.context.controller_commit.load(Ordering::Acquire))
    }

    /// Whether the image includes an entry of the controller.
    pub fn image_includes(&self, index: Index) -> bool {
        self.controller().published_index().is_some_and(|published| published >= index)
    }

    /// Submits another node's request to the controller's replica on this node.
    fn decide_for_peer(
        &self,
        request: &[u8],
        sender: Option<&[i32]>,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Reply<Controlled> {
        let request = match forward::decode(request, &mut || self.random_id(), self.static_config()) {
            Ok(request) => request,
            Err(error) => {
                tracing::error!(%error, "could not decode a request to the controller");
                return Reply::rejected(ReplicaError::Closing);
            }
        };

        if let Request::RegisterBroker(registration) = &request {
            // Only the leader knows the newest list of nodes.
            if self.controller().serving().is_none() {
                return Reply::rejected(ReplicaError::NotLeader { epoch: self.controller().state().epoch });
            }
            if let Some(message) = self.why_not_admitted(registration, sender) {
                return Reply::ready(Ok(Controlled::Rejected { code: ErrorCode::InvalidRegistration, message }));
            }
        }
        self.submit_to_controller(request, clock, outbox)
    }

    /// Returns why another node may not register, if it may not.
    fn why_not_admitted(&self, registration: &Registration, sender: Option<&[i32]>) -> Option<String> {
        let Registration { node_id, peer_address, .. } = registration;
        if !self.is_listed(*node_id) {
            return Some(format!(
                "node {node_id} is not in cluster.nodes of node {}, and the cluster does not list it: run `highwater cluster add {node_id}={peer_address}`, and start it again",
                self.identity.node_id
            ));
        }
        if sender.is_some_and(|ids| !ids.contains(node_id)) {
            return Some(format!("the certificate does not name the host of node {node_id} in cluster.nodes"));
        }
        None
    }

    /// Whether the configuration or the image names another node. The controller rejects those that were removed.
    fn is_listed(&self, node_id: i32) -> bool {
        let is_named =
            self.options.nodes.contains_key(&node_id) || self.image().operations.nodes.contains_key(&node_id);
        is_named && node_id != self.identity.node_id
    }

    /// Handles the response to a request of [`Self::take_requests`]; `None` if there is none.
    pub fn receive_response(&self, id: u64, response: Option<Bytes>, outbox: &mut dyn Outbox) {
        self.context.requests.receive_response(id, response, outbox);
    }

    /// Answers another node's request. `sender` has the ids that this node may have, if its certificate tells.
    pub fn answer_request(
        &self,
        request: &[u8],
        sender: Option<&[i32]>,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> impl Future<Output = Bytes> + Send + use<> {
        let mut request = RequestEnvelope::decode(request).ok().and_then(|request| request.request);
        let mut controlled = None;
        let mut response = None;
        let mut pending: Option<PendingResponse> = None;
        match &mut request {
            Some(PeerRequest::Controller(request)) => {
                controlled = Some(self.decide_for_peer(request, sender, clock, outbox))
            }
            Some(PeerRequest::Piece(request)) => response = self.answer_piece_request(request, clock),
            Some(PeerRequest::Quorum(_)) => response = self.local_quorum(clock).ok().map(PeerResponse::Quorum),
            Some(PeerRequest::Handovers(transfers)) => self.transfer_leaders(transfers, outbox),
            Some(PeerRequest::Lags(positions)) => response = Some(PeerResponse::Lags(self.local_lags(positions))),
            Some(PeerRequest::Introduction(_)) => response = Some(PeerResponse::Introduction(self.introduction())),
            Some(PeerRequest::Usage(of_all)) => response = Some(PeerResponse::Usage(self.local_usage(*of_all))),
            Some(PeerRequest::DiskUse(prefix)) => response = Some(PeerResponse::DiskUse(self.local_disk_use(prefix))),
            Some(PeerRequest::Verify(request)) => pending = Some(self.verify(request, clock, outbox)),
            Some(PeerRequest::WriteMarkers(request)) => pending = Some(self.write_markers(request, clock, outbox)),
            Some(PeerRequest::Known(request)) => pending = Some(self.known_transactions(request, clock, outbox)),
            Some(PeerRequest::StoreQueues(messages)) => {
                pending = Some(self.store_queues(std::mem::take(messages), clock, outbox))
            }
            Some(PeerRequest::QueuesReplaced(messages)) => self.queues_replaced(messages, clock, outbox),
            Some(PeerRequest::DeadLettersWait(messages)) => self.load_queues(messages, clock, outbox),
            Some(PeerRequest::BackupTask(request)) => {
                response = Some(PeerResponse::BackupTask(self.answer_task(request, clock.now)))
            }
            Some(PeerRequest::Groups(request)) => {
                pending = Some(self.answer_about_groups(std::mem::take(request), clock, outbox))
            }
            None => {}
        }

        let controller = Arc::clone(self.controller());
        async move {
            if let Some(controlled) = controlled
                && let Ok(reply) = controlled.await
            {
                let reply = forward::encode_reply(&reply).into();
                let committed = controller.committed_index().0;
                response = Some(PeerResponse::Controller(messages::ControllerReply { reply, committed }));
            }
            if let Some(pending) = pending {
                response = Some(pending.await);
            }
            ResponseEnvelope { response }.encode_to_vec().into()
        }
    }

    /// Registers this broker, until the image contains it.
    pub(crate) fn register(&self, clock: Clock, outbox: &mut dyn Outbox) {
        if self.is_deposed() && self.is_registered_in(&self.image()) {
            // The controller would fence it again at once.
            return;
        }

        if self.awaits_consent_to_acls(&self.image()) {
            // Its registration would let the other nodes raise the level.
            return;
        }

        let RegistrationState { reply, rejection, is_excluded } = &mut *self.registration.lock();
        if let Some(Ok(Err(Rejection { code, message }))) = reply.as_mut().and_then(TypedReply::try_take)
            && *rejection != message
        {
            tracing::error!(reason = message, "node registration rejected");
            *rejection = message;
            *is_excluded = code == ErrorCode::InconsistentClusterId;
            if *is_excluded {
                self.context.progress.exclude();
            }
        }

        // Its partitions start once it is registered, so the comparison of directories has to come first (rule 21).
        *reply = if self.context.progress.may_vote() && !self.is_registered() {
            let incarnation = self.context.heartbeats.incarnation;
            let registration = self.identity.registration(&self.options, incarnation);
            Some(self.ask_controller(requests::RegisterBroker(registration), clock, outbox))
        } else {
            None
        };
    }

    /// Whether the cluster knows that this process is alive. A broker that was fenced has to register again.
    fn is_registered(&self) -> bool {
        let image = self.image();
        let mut is_fenced = image.brokers.get(&self.identity.node_id).is_some_and(|broker| broker.is_fenced);
        if planted!(FencedForGood) {
            is_fenced = false;
        }
        // A registration from before the upgrade has no address.
        let listed = image.operations.nodes.get(&self.identity.node_id).map(|own| &own.address);
        let lacks_address = image.has_base_level()
            && self.options.nodes.get(&self.identity.node_id).is_some_and(|address| Some(address) != listed);
        self.is_removed() || (self.is_registered_in(&image) && !lacks_address && !is_fenced)
    }

    /// Whether the image contains this process's registration, and so is not from before this start.
    pub(crate) fn is_registered_in(&self, image: &Image) -> bool {
        let known = image.brokers.get(&self.identity.node_id).map(|broker| broker.incarnation);
        known == Some(self.context.heartbeats.incarnation)
    }
}
