//! Creates the secret that all brokers of a cluster share.

use std::sync::Arc;

use highwater_core::controller::requests;
use highwater_core::controller::security::{ClusterSecret, SECRET_BYTES};
use highwater_features::server::Server;
use highwater_services::base::limits::CONTROLLER_WAIT;
use tokio::time::sleep;

use super::limits::SECRET_CHECK;

/// Creates the secret if the cluster has none. The controller keeps the first one that it gets.
pub(crate) async fn create(server: &Arc<Server>) {
    if server.image().security.secret.is_some() {
        return;
    }
    let mut secret = [0; SECRET_BYTES];
    getrandom::fill(&mut secret).expect("the operating system gives random numbers");
    let request = requests::CreateSecret(ClusterSecret(secret));
    let reply = server.cluster().act(|actions| server.cluster().ask_controller(request, CONTROLLER_WAIT, actions));
    // Without an answer, the next attempt follows.
    drop(reply.await);
}

/// Retries creating the cluster's secret until the cluster has one.
pub(crate) async fn ensure(server: Arc<Server>) {
    while server.image().security.secret.is_none() {
        create(&server).await;
        sleep(SECRET_CHECK).await;
    }
}
