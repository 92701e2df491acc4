//! Registers this process with the controller, and fences the brokers that have fallen silent.
//!
//! A node starts its partitions only from an image that has its own registration, because that image cannot be older
//! than the start. The request may be lost, and the controller may have no leader. So the node repeats it at each run
//! of the periodic tasks until the image has it, and again after it was fenced.
//!
//! Invariant: a node registers only after its peers have compared its data directory (safety rule 21).

use highwater_core::controller::image::Image;
use highwater_core::controller::{Registered, Reply as Controlled, Request, requests};
use highwater_core::rejection::Rejection;
use highwater_protocol::error_code::ErrorCode;
use parking_lot::Mutex;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::FENCE_MS;
use crate::node::controller_client;
use crate::node::health::stuck_disks::StuckDisks;
use crate::node::joining::base_level;
use crate::node::local::LocalNode;
use crate::node::peers::peer_list::PeerList;
use crate::replica::typed_reply::TypedReply;

/// Registers this process with the controller.
#[derive(Default)]
pub(crate) struct Registrar {
    state: Mutex<RegistrationState>,
}

/// The state of this node's registration, which it repeats until the image contains it.
#[derive(Default)]
struct RegistrationState {
    reply: Option<TypedReply<Controlled, Result<Registered, Rejection>>>,
    /// The last rejection that was logged.
    rejection: String,
    /// The cluster continues without this directory, so the registration can never succeed.
    is_excluded: bool,
}

impl Registrar {
    /// Returns why the registration can never succeed, if the cluster continues without this data directory.
    pub(crate) fn exclusion(&self) -> Option<String> {
        let state = self.state.lock();
        state.is_excluded.then(|| state.rejection.clone())
    }

    /// Registers this broker, until the image contains it.
    pub(crate) fn register(
        &self,
        local: &LocalNode,
        peer_list: &PeerList,
        stuck_disks: &StuckDisks,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) {
        if stuck_disks.is_deposed(local) && local.is_registered_in(&local.image()) {
            // The controller would fence it again at once.
            return;
        }

        if base_level::awaits_consent_to_acls(local, &local.image()) {
            // Its registration would let the other nodes raise the level.
            return;
        }

        let RegistrationState { reply, rejection, is_excluded } = &mut *self.state.lock();
        if let Some(Ok(Err(Rejection { code, message }))) = reply.as_mut().and_then(TypedReply::try_take)
            && *rejection != message
        {
            tracing::error!(reason = message, "node registration rejected");
            *rejection = message;
            *is_excluded = code == ErrorCode::InconsistentClusterId;
            if *is_excluded {
                local.context.progress.exclude();
            }
        }

        // Its partitions start once it is registered, so the comparison of directories has to come first (rule 21).
        *reply = if local.context.progress.may_vote() && !is_registered(local, peer_list) {
            let incarnation = local.context.heartbeats.incarnation;
            let registration = local.identity.registration(&local.options, incarnation);
            Some(controller_client::ask_controller(local, requests::RegisterBroker(registration), clock, outbox))
        } else {
            None
        };
    }

    /// Panics if this node is excluded from its cluster without a reason to show.
    pub(crate) fn check_invariants(&self) {
        let state = self.state.lock();
        assert!(!state.is_excluded || !state.rejection.is_empty(), "this node is excluded without a reason");
    }
}

/// Fences brokers that have been silent for too long, if this node leads the controller.
pub(crate) fn fence_silent_brokers(local: &LocalNode, image: &Image, clock: Clock, outbox: &mut dyn Outbox) {
    if local.controller().serving().is_none() {
        return;
    }
    let own = local.node_id();
    for broker in image.brokers.values().filter(|broker| broker.node_id != own && !broker.is_fenced) {
        if local.context.heartbeats.last_heard(broker.node_id).after_ms(FENCE_MS) <= clock.now {
            tracing::warn!(node_id = broker.node_id, "fencing an unreachable node");
            let node_id = broker.node_id;
            let directory_id = broker.directory_id;
            drop(controller_client::send_to_controller(local, Request::Fence { node_id, directory_id }, clock, outbox));
        }
    }
}

/// Whether the cluster knows that this process is alive. A broker that was fenced has to register again.
fn is_registered(local: &LocalNode, peer_list: &PeerList) -> bool {
    let image = local.image();
    let mut is_fenced = image.brokers.get(&local.node_id()).is_some_and(|broker| broker.is_fenced);
    if planted!(FencedForGood) {
        is_fenced = false;
    }
    // A registration from before the upgrade has no address.
    let listed = image.operations.nodes.get(&local.node_id()).map(|own| &own.address);
    let lacks_address = image.has_base_level()
        && local.options.nodes.get(&local.node_id()).is_some_and(|address| Some(address) != listed);
    peer_list.is_removed(local) || (local.is_registered_in(&image) && !lacks_address && !is_fenced)
}
