//! Connections that a node opens for a caller of its HTTP port, to itself or to another node. They pass no listener: the caller
//! is known already. Their requests have the same handlers, rights, quotas and audit lines as those of any client.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use bytes::BytesMut;
use highwater_client::internal::Duplex;
use highwater_core::controller::security::NODE_PRINCIPAL;
use highwater_core::controller::subscriptions::Owner;
use highwater_features::server::Server;
use highwater_protocol::user_group::TokenGroups;
use highwater_services::security::Session;
use tokio::sync::watch;

use super::connection;
use super::listener::new_client;
use super::transport::Transport;
use crate::api::request::remote_client::RemoteClient;

/// The HTTP caller, or the node itself, whose permissions an internal connection uses.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Delegation {
    /// The caller's principal, such as `User:orders`.
    pub principal: String,
    pub name: Option<String>,
    pub address: SocketAddr,
    pub token_groups: TokenGroups,
}

impl Delegation {
    /// Returns the identity of the node itself, which has all permissions.
    pub fn node() -> Self {
        Self {
            principal: NODE_PRINCIPAL.to_owned(),
            name: None,
            address: (Ipv4Addr::LOCALHOST, 0).into(),
            token_groups: TokenGroups::default(),
        }
    }

    pub(crate) fn of_owner(owner: &Owner) -> Self {
        let principal = if owner.is_administrator { NODE_PRINCIPAL } else { &owner.principal };
        Self {
            principal: principal.to_owned(),
            name: None,
            address: (owner.address, 0).into(),
            token_groups: owner.token_groups(),
        }
    }

    pub(crate) fn session(&self) -> Session {
        let is_administrator = self.principal == NODE_PRINCIPAL;
        Session {
            principal: self.principal.clone(),
            name: self.name.clone(),
            is_administrator,
            token_groups: self.token_groups.clone(),
            ..Session::anonymous(self.address.ip())
        }
    }
}

/// A running node, which serves the Kafka connections that act for HTTP callers.
#[derive(Clone)]
pub struct Delegate {
    pub server: Arc<Server>,
    pub stopping: watch::Receiver<bool>,
}

impl Delegate {
    /// Serves a connection until it is closed.
    pub(crate) async fn serve(self, stream: Box<dyn Duplex>, caller: Delegation) {
        let client = RemoteClient { is_delegated: true, ..new_client(&self.server, caller.address, 0) };
        let session = Arc::new(caller.session());
        connection::serve(Transport::delegated(stream), BytesMut::new(), self.server, client, session, self.stopping)
            .await;
    }
}
