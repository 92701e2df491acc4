//! Why an ACL applies to a user: by name, or through a group.

use highwater_client::Kind;
use highwater_client::admin::{Acl, Admin, EVERYONE, Permission, UserGroups};
use highwater_protocol::user_group::{GROUP, TOKEN_GROUP, TokenGroups};

/// The link between a user and the principal of an ACL. The most direct one sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Membership {
    /// The ACL names the user, or all users.
    Named,
    /// The user is a member of the ACL's user group, as stored in the cluster.
    Stored,
    /// The token has this group, which the ACL names or which is mapped to the ACL's.
    InToken(String),
    /// The token's groups claim is missing or truncated, so the user might be in this group.
    Assumed(String),
}

impl Membership {
    /// Returns how an ACL applies to `principal`, or `None` if it applies only to other users.
    pub(super) fn find(acl: &Acl, principal: &str, groups: &UserGroups, token: &TokenGroups) -> Option<Self> {
        if acl.principal == principal || acl.principal == EVERYONE {
            return Some(Self::Named);
        }
        match groups.get(acl.principal.strip_prefix(GROUP)?) {
            Some(members) if members.contains(principal) => Some(Self::Stored),
            Some(members) => members.iter().filter_map(|member| Self::by_token(member, acl.permission, token)).min(),
            None => Self::by_token(&acl.principal, acl.permission, token),
        }
    }

    fn by_token(group: &str, permission: Permission, token: &TokenGroups) -> Option<Self> {
        if !token.matches(group, permission) {
            return None;
        }
        let name = group.strip_prefix(TOKEN_GROUP)?.to_owned();
        Some(if token.names.contains(&name) { Self::InToken(name) } else { Self::Assumed(name) })
    }

    /// Explains why the user counts as a member of the ACL's group. Returns `None` if the ACL names the user directly.
    pub(super) fn explain(&self, user: &str) -> Option<String> {
        match self {
            Self::Named => None,
            Self::Stored => Some(format!("{user} is a member")),
            Self::InToken(group) => Some(format!("the token has the group {group}")),
            Self::Assumed(group) => Some(format!("the missing or cut claim might have the group {group}")),
        }
    }
}

/// Returns all user groups of the cluster. The result is empty for Apache Kafka and older releases, which have no user
/// groups.
pub(crate) async fn user_groups(admin: &Admin) -> highwater_client::Result<UserGroups> {
    match admin.list_user_groups(None).await {
        Err(error) if error.kind() == Kind::Protocol => Ok(UserGroups::new()),
        groups => groups,
    }
}
