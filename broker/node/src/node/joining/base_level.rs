//! Raises an old cluster's `highwater.version` to [`BASE_LEVEL`].
//!
//! This release writes the formats of that level without a check, and a node of an older release could not read them.
//! So below that level a node only takes part in the controller, where its registration says which levels it supports.
//! Once all registrations include the level, any node asks for it with an ordinary UpdateFeatures.
//!
//! Fenced nodes count too, because one may still run its replicas. If one is lost for good, a new node with its id and
//! an empty directory registers in its place.
//!
//! Invariant: no partition runs on this node below [`BASE_LEVEL`].

use highwater_core::controller::Request;
use highwater_core::controller::features::{BASE_LEVEL, raise_to_base_level};
use highwater_core::controller::image::Image;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::node::controller_client;
use crate::node::local::LocalNode;

/// Asks the controller for [`BASE_LEVEL`], if the cluster is below it and all nodes support it.
pub(crate) fn request_base_level(local: &LocalNode, clock: Clock, outbox: &mut dyn Outbox) {
    let image = local.image();
    if image.has_base_level() || !local.is_registered_in(&image) || awaits_consent_to_acls(local, &image) {
        return;
    }
    if image.brokers_below_base_level().next().is_none() {
        // The image will show the result. Until it does, the next periodic task asks again.
        drop(controller_client::send_to_controller(
            local,
            Request::UpdateFeatures(raise_to_base_level()),
            clock,
            outbox,
        ));
    }
}

/// Whether a higher level would make this node begin to enforce ACLs without its operator's consent.
pub(super) fn awaits_consent_to_acls(local: &LocalNode, image: &Image) -> bool {
    local.options.lacks_consent_to_acls && image.predates_acls()
}

/// Returns why `highwater.version` stays below the base level and what the operator can do, or `None` if no operator is
/// needed.
pub(crate) fn base_level_obstacle(local: &LocalNode) -> Option<String> {
    let image = local.image();
    let level = image.formats_level().filter(|level| *level < BASE_LEVEL)?;
    let waiting = format!("this node serves once highwater.version has risen from {level} to {BASE_LEVEL}");
    if awaits_consent_to_acls(local, &image) {
        return Some(format!(
            "{waiting}. That would begin to enforce ACLs, and the cluster has none, so it needs your consent: \
                 restart every node with security.enforce=true to enforce them at once, or with \
                 security.enforce=false to allow every client everything until you have created users and ACLs"
        ));
    }

    let others = image.brokers_below_base_level().filter(|node_id| *node_id != local.node_id());
    let others: Vec<String> = others.map(|node_id| node_id.to_string()).collect();
    if others.is_empty() {
        return None;
    }
    Some(format!(
        "{waiting}, which the last known release of these nodes does not support: {}. Start them with this \
             release. If one is lost for good, start a new node with its id and an empty data directory",
        others.join(", ")
    ))
}
