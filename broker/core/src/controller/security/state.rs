//! The users, ACLs and quotas in the image.

use std::fmt;

use highwater_protocol::acl::{Acl, AclFilter, EVERYONE, Operation, Permission, ResourceType};
use highwater_protocol::user_group::{GROUP, TOKEN_GROUP, TokenGroups};

use super::acls::{self, Acls, Subject, Verdict, Viewer};
use super::credentials::Credentials;
use super::quotas::Quotas;
use super::rotations::Rotations;
use super::stored::SecretChange;
use super::user_groups::{GroupSources, UserGroups};
use crate::controller::change::{Change, Kind};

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
    pub(in crate::controller) fn from_change(change: &SecretChange) -> Option<Self> {
        change.bytes.as_slice().try_into().ok().map(Self)
    }

    pub(in crate::controller) fn as_change(&self) -> SecretChange {
        SecretChange { bytes: self.0.to_vec() }
    }
}

/// The state with which brokers authenticate and authorize clients.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Security {
    /// Number of changes so far. A connection compares it to notice that something has changed.
    pub epoch: u64,
    /// The ACLs.
    pub acls: Acls,
    /// The users' credentials.
    pub credentials: Credentials,
    /// The old passwords that users keep beside their current ones.
    pub rotations: Rotations,
    /// The groups of users.
    pub user_groups: UserGroups,
    /// The quotas.
    pub quotas: Quotas,
    /// The cluster's secret, once a broker has made it.
    pub secret: Option<ClusterSecret>,
}

impl Security {
    /// Returns a client in the form in which the ACLs are checked against it.
    pub fn subject<'a>(&'a self, principal: &'a str, host: &'a str, of_token: &'a TokenGroups) -> Subject<'a> {
        let sources = GroupSources { of_cluster: &self.user_groups, of_token };
        Subject { principal, host, groups: self.acls.names_groups().then_some(sources) }
    }

    /// Folds a change of users, ACLs, quotas or the secret. Ignores all other changes.
    pub(in crate::controller) fn fold(&mut self, kind: Kind) {
        match kind {
            Kind::Credential(change) => {
                self.rotations.remove(&change.user);
                self.credentials.fold(change, self.epoch + 1);
            }
            Kind::CredentialRemoved(change) => {
                self.rotations.remove(&change.user);
                self.credentials.remove(&change);
            }
            Kind::Rotation(change) => self.rotations.fold(change),
            Kind::RotationEnded(user) => self.rotations.remove(&user),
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
    pub(in crate::controller) fn as_changes(&self) -> Vec<Change> {
        let mut changes = self.credentials.as_changes();
        // After the credentials, because a changed credential removes its user's rotation.
        changes.extend(self.rotations.as_changes());
        changes.extend(self.acls.iter().map(|acl| Kind::Acl(acls::change(&acl)).into()));
        changes.extend(self.user_groups.as_changes());
        changes.extend(self.quotas.as_changes());
        changes.extend(self.secret.iter().map(|secret| Kind::ClusterSecret(secret.as_change()).into()));
        if self.epoch > 0 {
            changes.push(Kind::SecurityEpoch(self.epoch).into());
        }
        changes
    }

    /// Returns the principals of a client's groups: those of the cluster, and then those of its token.
    pub fn groups_of(&self, principal: &str, token: &TokenGroups) -> Vec<String> {
        let sources = GroupSources { of_cluster: &self.user_groups, of_token: token };
        let of_cluster = self.user_groups.groups.keys().map(|name| format!("{GROUP}{name}"));
        let mut groups: Vec<String> =
            of_cluster.filter(|group| sources.applies(group, principal, Permission::Allow)).collect();
        groups.extend(token.names.iter().map(|name| format!("{TOKEN_GROUP}{name}")));
        groups
    }

    /// Returns the rules that apply to a client on some host: by its name, to all users, or through a group.
    pub fn rules_for(&self, principal: &str, token: &TokenGroups) -> Vec<Acl> {
        let sources = GroupSources { of_cluster: &self.user_groups, of_token: token };
        let applies = |acl: &Acl| {
            acl.principal == principal
                || acl.principal == EVERYONE
                || sources.applies(&acl.principal, principal, acl.permission)
        };
        self.acls.find(&AclFilter::default()).filter(applies).collect()
    }
}

impl Viewer {
    /// Whether the client may describe a topic.
    pub fn sees(&self, security: &Security, topic: &str) -> bool {
        let who = security.subject(&self.principal, &self.host, &self.token_groups);
        match security.acls.decide(&who, Operation::Describe, ResourceType::Topic, topic) {
            Verdict::Allowed(_) => true,
            Verdict::NoRules => self.allows_without_rules,
            Verdict::Denied(_) | Verdict::NotAllowed => false,
        }
    }
}
