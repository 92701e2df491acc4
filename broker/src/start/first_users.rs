//! Creates configured users that do not exist yet, before clients may connect.

use std::sync::Arc;

use highwater_core::controller::requests;
use highwater_core::controller::security::credentials::{CredentialEdit, ScramMechanism};
use highwater_features::server::Server;
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::config::Password;
use highwater_services::security::password::credential;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{sleep, timeout};

use super::limits::{FIRST_TOPICS_WAIT, SECRET_CHECK};

/// Creates all configured users, and waits briefly for them. Returns the task that creates them, which continues in the
/// background if it takes longer.
pub(crate) async fn create(server: &Arc<Server>) -> JoinHandle<()> {
    let this = Arc::clone(server);
    let mut creation = tokio::spawn(async move {
        for (user, password) in &this.config().security.first_users {
            if exists(&this, user) {
                tracing::info!(user, "a configured user exists already, and keeps its password");
            }
            while !exists(&this, user) && !create_user(&this, user, password).await {
                sleep(SECRET_CHECK).await;
            }
        }
    });
    drop(timeout(FIRST_TOPICS_WAIT, &mut creation).await);
    creation
}

fn exists(server: &Server, user: &str) -> bool {
    server.image().security.credentials.of_user(user).is_some()
}

/// Creates a user unless it exists. A race with another broker is harmless, because all brokers set the same password.
/// Returns false if the caller has to retry.
async fn create_user(server: &Arc<Server>, user: &str, password: &Password) -> bool {
    let password = password.clone();
    let derived = spawn_blocking(move || {
        ScramMechanism::ALL.map(|mechanism| (mechanism, credential(mechanism, password.text())))
    });
    let Ok(derived) = derived.await else { return false };

    let mut edits = Vec::new();
    for (mechanism, credential) in derived {
        edits.push(CredentialEdit {
            user: user.to_owned(),
            mechanism: mechanism.number(),
            credential: Some(credential),
            only_if_new: true,
        });
    }

    let mut actions = Actions::default();
    let request = requests::AlterCredentials(edits);
    let reply = server.cluster().ask_controller(request, CONTROLLER_WAIT, &mut actions);
    actions.run(server.cluster().notifiers());
    let Ok(response) = reply.await else { return false };

    match response.results.first() {
        Some(failed) if failed.error_code != 0 => {
            let reason = failed.error_message.as_deref().unwrap_or_default();
            tracing::error!(user, reason, "failed to create a configured user");
        }
        _ => tracing::info!(user, "created a configured user"),
    }
    true
}
