//! Finds the entry under which the requests of a connection are counted, for `highwater top`.

use std::sync::Arc;

use highwater_core::controller::security::NODE_PRINCIPAL;
use highwater_features::server::Server;
use highwater_services::base::activity::ActiveClient;
use highwater_services::security::Session;

use super::remote_client::RemoteClient;

/// The entry that a connection has used last. With it, a request needs no lookup in the table of all clients.
#[derive(Default)]
pub(crate) struct TrackedClient(Option<Arc<ActiveClient>>);

impl TrackedClient {
    /// Returns the entry for a request with this client id, or `None` if the connection is the node's own.
    pub(crate) fn entry(
        &mut self,
        server: &Server,
        client: RemoteClient,
        session: &Session,
        client_id: &str,
    ) -> Option<Arc<ActiveClient>> {
        if client.is_delegated && session.principal == NODE_PRINCIPAL {
            return None;
        }

        if self.0.as_ref().is_none_or(|entry| !entry.is_current(session.user(), client_id)) {
            let entry = server.telemetry().metrics().activity.client(session.user(), client_id, client.address.ip());
            if let Some(earlier) = &self.0 {
                entry.inherit_software(earlier);
            }
            self.0 = Some(entry);
        }
        self.0.clone()
    }
}

/// What a client says about itself before its login, when it has no entry yet.
pub(crate) struct Greeting {
    pub(crate) client_id: String,
    /// The name and version of the client's library.
    pub(crate) software: String,
}

impl Greeting {
    /// Records the library of a client that has logged in.
    pub(crate) fn record(&self, server: &Server, client: RemoteClient, session: &Session) {
        let activity = &server.telemetry().metrics().activity;
        activity.client(session.user(), &self.client_id, client.address.ip()).set_software(&self.software);
    }
}
