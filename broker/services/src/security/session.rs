//! The client of a connection, once it is known.

use std::net::IpAddr;
use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::controller::security::credentials::{PasswordId, ScramMechanism};
use highwater_core::controller::subscriptions::Owner;
use highwater_node::Node;
use highwater_protocol::user_group::TokenGroups;
use tokio::time::Instant;

use super::TokenHolder;
use super::allowed_topics::AllowedTopics;
use crate::base::notifiers::Notifiers;
use crate::config::SaslMechanism;

/// The principal of clients that did not have to say who they are.
const ANONYMOUS: &str = "User:ANONYMOUS";

/// The authenticated identity of a client connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Session {
    /// The client's principal, such as `User:orders`.
    pub principal: String,
    /// The user's display name, if an identity provider has supplied one. Never used for authorization.
    pub name: Option<String>,
    /// The client's address, as ACLs name it.
    pub host: String,
    /// Whether the client may do everything, whatever the ACLs say.
    pub is_administrator: bool,
    /// How the client logged in, if it did.
    pub login: Option<Login>,
    /// The groups in the client's token. The cluster's own user groups are in the metadata image.
    pub token_groups: TokenGroups,
    pub allowed_topics: AllowedTopics,
}

/// A successful login.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Login {
    pub mechanism: SaslMechanism,
    pub user: String,
    /// The client id with which the client has logged in.
    pub client_id: String,
    pub proof: Proof,
    pub at: Instant,
    /// The deadline for re-authentication, if there is one.
    pub ends: Option<Instant>,
}

/// How a client has authenticated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Proof {
    /// The client knows the password of this SCRAM credential. During a rotation, `id` says which of the two.
    Password { credential: ScramMechanism, since: u64, id: PasswordId },
    /// The client knows the password of a user in this node's settings.
    Settings,
    /// The client has presented a valid token of an identity provider.
    Token(TokenHolder),
}

/// Why a session ends before its connection does.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SessionEnd {
    #[error("its user was deleted, or got a new password with --disconnect")]
    Deleted,
    #[error("the client has not logged in again, as connections.max.reauth.ms or its token demands")]
    Expired,
}

impl Session {
    /// A client that has not logged in, and need not.
    pub fn anonymous(address: IpAddr) -> Self {
        Self {
            principal: ANONYMOUS.to_owned(),
            name: None,
            host: address.to_canonical().to_string(),
            is_administrator: false,
            login: None,
            token_groups: TokenGroups::default(),
            allowed_topics: AllowedTopics::default(),
        }
    }

    /// A client that has presented a certificate with this name.
    pub fn certified(address: IpAddr, principal: String, is_administrator: bool) -> Self {
        Self { principal, is_administrator, ..Self::anonymous(address) }
    }

    /// Returns a session for the owner of work that the nodes continue after the owner's connection has ended.
    pub fn of_owner(owner: &Owner) -> Self {
        Self {
            token_groups: owner.token_groups(),
            ..Self::certified(owner.address, owner.principal.clone(), owner.is_administrator)
        }
    }

    pub fn is_anonymous(&self) -> bool {
        self.principal == ANONYMOUS
    }

    /// Returns the principal without `User:`.
    pub fn user(&self) -> &str {
        self.principal.strip_prefix("User:").unwrap_or(&self.principal)
    }

    /// How the client has proven who it is, for metrics.
    pub fn proven_by(&self) -> &'static str {
        match &self.login {
            Some(login) => login.mechanism.name(),
            None if self.is_anonymous() => "none",
            None => "certificate",
        }
    }

    /// A client that has logged in.
    pub fn logged_in(address: IpAddr, login: Login) -> Self {
        let (token_groups, name) = match &login.proof {
            Proof::Token(holder) => (holder.groups.clone(), holder.name.clone()),
            Proof::Password { .. } | Proof::Settings => (TokenGroups::default(), None),
        };
        Self {
            principal: format!("User:{}", login.user),
            name,
            token_groups,
            login: Some(login),
            ..Self::anonymous(address)
        }
    }

    /// Completes when the session ends. `postponed` replaces the time at which it expires.
    pub async fn ended(
        self: Arc<Self>,
        node: Arc<Node>,
        notifiers: Arc<Notifiers>,
        postponed: Option<Instant>,
    ) -> SessionEnd {
        let expired = async {
            match postponed.or(self.login.as_ref().and_then(|login| login.ends)) {
                Some(end) => tokio::time::sleep_until(end).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = self.deleted(&node, &notifiers) => SessionEnd::Deleted,
            () = expired => SessionEnd::Expired,
        }
    }

    /// Completes when the user is deleted.
    pub async fn deleted(&self, node: &Node, notifiers: &Notifiers) {
        if self.login.is_none() {
            return std::future::pending().await;
        }
        let mut changes = notifiers.security.subscribe();
        while self.is_valid(&node.image()) {
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// Whether the user that logged in still exists. A changed password does not end a session.
    fn is_valid(&self, image: &Image) -> bool {
        let Some(Login { user, proof: Proof::Password { credential, since, .. }, .. }) = &self.login else {
            return true;
        };
        image.security.credentials.get(user, *credential).is_some_and(|stored| stored.since == *since)
    }
}

/// Tells the connections of clients that logged in when users or ACLs have changed.
pub async fn announce_changes(node: Arc<Node>, notifiers: Arc<Notifiers>) {
    loop {
        let epoch = node.image().security.epoch;
        notifiers.security.send_if_modified(|known| std::mem::replace(known, epoch) != epoch);
        notifiers.image.notified().await;
    }
}
