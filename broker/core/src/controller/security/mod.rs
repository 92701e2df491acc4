//! Users, ACLs and quotas, as the controller keeps them. Each broker decides from its own copy, without asking others.

pub mod acls;
pub mod credentials;
pub(super) mod import;
pub mod quotas;
pub mod user_groups;

use std::fmt;

use highwater_protocol::user_group::TokenGroups;

use self::acls::{Acls, Subject};
use self::credentials::Credentials;
use self::quotas::Quotas;
use self::user_groups::{GroupSources, UserGroups};
use super::change::{Change, Kind, SecretChange};
use super::image::Image;

/// The principal of a node that acts for itself, and may do everything. Those of all clients begin with `User:`.
pub const NODE_PRINCIPAL: &str = "Node:highwater";
/// Length of the cluster's secret.
pub const SECRET_BYTES: usize = 32;

/// Random bytes that all brokers share. Keys that are derived from them are the same on every broker.
#[derive(Clone, PartialEq, Eq)]
pub struct ClusterSecret(pub [u8; SECRET_BYTES]);

impl fmt::Debug for ClusterSecret {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("(secret)")
    }
}

impl ClusterSecret {
    pub(super) fn from_change(change: &SecretChange) -> Option<Self> {
        change.bytes.as_slice().try_into().ok().map(Self)
    }

    pub(super) fn as_change(&self) -> SecretChange {
        SecretChange { bytes: self.0.to_vec() }
    }
}

/// What brokers need to know who a client is, and what it may do.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Security {
    /// Number of changes so far. A connection compares it to notice that something has changed.
    pub epoch: u64,
    /// The rules.
    pub acls: Acls,
    /// The users' credentials.
    pub credentials: Credentials,
    /// The groups of users.
    pub user_groups: UserGroups,
    /// The quotas.
    pub quotas: Quotas,
    /// The cluster's secret, once a broker has made it.
    pub secret: Option<ClusterSecret>,
}

impl Security {
    /// Returns a client as the rules see it.
    pub fn subject<'a>(&'a self, principal: &'a str, host: &'a str, of_token: &'a TokenGroups) -> Subject<'a> {
        let sources = GroupSources { of_cluster: &self.user_groups, of_token };
        Subject { principal, host, groups: self.acls.names_groups().then_some(sources) }
    }

    /// Applies a change, if it is one of security.
    pub(super) fn fold(&mut self, kind: Kind) {
        match kind {
            Kind::Credential(change) => self.credentials.fold(change, self.epoch + 1),
            Kind::CredentialRemoved(change) => self.credentials.remove(&change),
            Kind::Acl(change) => self.acls.fold(&change, true),
            Kind::AclRemoved(change) => self.acls.fold(&change, false),
            Kind::GroupMember(change) => self.user_groups.fold(change),
            Kind::Quota(change) => self.quotas.fold(change),
            Kind::ClusterSecret(change) => self.secret = ClusterSecret::from_change(&change),
            Kind::SecurityEpoch(epoch) => {
                self.epoch = epoch;
                return;
            }
            _ => return,
        }
        self.epoch += 1;
    }

    /// Returns the changes that rebuild the security state from an empty image.
    pub(super) fn as_changes(&self) -> Vec<Change> {
        let mut changes = self.credentials.as_changes();
        changes.extend(self.acls.iter().map(|acl| Kind::Acl(acls::change(&acl)).into()));
        changes.extend(self.user_groups.as_changes());
        changes.extend(self.quotas.as_changes());
        changes.extend(self.secret.iter().map(|secret| Kind::ClusterSecret(secret.as_change()).into()));
        if self.epoch > 0 {
            changes.push(Kind::SecurityEpoch(self.epoch).into());
        }
        changes
    }
}

/// Keeps the first secret that a broker offers.
pub(super) fn create_secret(image: &Image, secret: &ClusterSecret) -> Vec<Change> {
    if image.security.secret.is_some() {
        return Vec::new();
    }
    vec![Kind::ClusterSecret(secret.as_change()).into()]
}
