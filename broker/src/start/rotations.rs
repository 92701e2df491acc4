//! Cleans up after password rotations.

use std::sync::Arc;

use highwater_core::controller::requests;
use highwater_features::server::Server;
use highwater_services::base::limits::CONTROLLER_WAIT;
use tokio::time::sleep;

use super::limits::ROTATION_CHECK;

/// Removes expired passwords from the cluster, and the logins of finished rotations from this node, until it stops.
pub(crate) async fn clean_up(server: Arc<Server>) {
    loop {
        sleep(ROTATION_CHECK).await;
        server.security().password_uses().forget_finished(&server.image());
        if server.node().controller_node() == Some(server.config().node_id) {
            remove_expired(&server).await;
        }
    }
}

/// Asks the controller to remove the expired passwords, if there are any. Logins with them fail even before that.
async fn remove_expired(server: &Server) {
    let before = server.image();
    let expired: Vec<&str> = before.security.rotations.expired(server.clock().earliest()).collect();
    if expired.is_empty() {
        return;
    }

    let cluster = server.cluster();
    let reply = cluster.act(|actions| cluster.ask_controller(requests::ExpireRotations, CONTROLLER_WAIT, actions));
    // Without an answer, the next attempt follows.
    drop(reply.await);

    let after = server.image();
    for user in expired.into_iter().filter(|user| after.security.rotations.get(user).is_none()) {
        tracing::info!(user, "the old password of a user has expired");
    }
}
