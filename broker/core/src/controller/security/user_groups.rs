//! The members of the cluster's groups of users. A member is a user, or a group from tokens.

use highwater_protocol::acl::Permission;
use highwater_protocol::user_group::{GROUP, TOKEN_GROUP, TokenGroups};
use rpds::RedBlackTreeMapSync;

use super::stored::MemberChange;
use crate::controller::change::{Change, Kind};

/// All groups. Each has at least one member.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct UserGroups {
    /// [`MemberChange::source`], by group and member.
    pub(super) groups: RedBlackTreeMapSync<String, RedBlackTreeMapSync<String, String>>,
    pub(super) member_count: usize,
}

/// The two sources of a client's groups: the cluster's user groups, and the client's token.
#[derive(Clone, Copy, Debug)]
pub struct GroupSources<'a> {
    pub(super) of_cluster: &'a UserGroups,
    pub(super) of_token: &'a TokenGroups,
}

impl GroupSources<'_> {
    /// Whether a rule for a group applies to a client. Both are given by their principals.
    pub(super) fn applies(self, group: &str, client: &str, permission: Permission) -> bool {
        let members = group.strip_prefix(GROUP).and_then(|name| self.of_cluster.groups.get(name));
        let Some(members) = members else { return self.of_token.matches(group, permission) };
        if members.contains_key(client) {
            return true;
        }

        // Groups sort before users.
        let mut mapped = members.keys().take_while(|member| member.starts_with(TOKEN_GROUP));
        mapped.any(|member| self.of_token.matches(member, permission))
    }
}

impl UserGroups {
    /// Returns the name and the members of each group, sorted.
    pub fn iter(&self) -> impl Iterator<Item = (&String, impl Iterator<Item = &String>)> {
        self.groups.iter().map(|(name, members)| (name, members.keys()))
    }

    pub(in crate::controller) fn contains(&self, group: &str, principal: &str) -> bool {
        self.groups.get(group).is_some_and(|members| members.contains_key(principal))
    }

    /// Returns all members, each as the change that adds it.
    pub(in crate::controller) fn members(&self) -> impl Iterator<Item = MemberChange> {
        self.groups.iter().flat_map(|(group, members)| {
            members.iter().map(|(principal, source)| MemberChange {
                group: group.clone(),
                principal: principal.clone(),
                is_removed: false,
                source: source.clone(),
            })
        })
    }

    pub(in crate::controller) fn as_changes(&self) -> impl Iterator<Item = Change> {
        self.members().map(|member| Kind::GroupMember(member).into())
    }

    pub(super) fn fold(&mut self, change: MemberChange) {
        let mut members = self.groups.get(&change.group).cloned().unwrap_or_default();
        self.member_count -= members.size();
        if change.is_removed {
            members.remove_mut(&change.principal);
        } else {
            members.insert_mut(change.principal, change.source);
        }
        self.member_count += members.size();

        if members.is_empty() {
            self.groups.remove_mut(&change.group);
        } else {
            self.groups.insert_mut(change.group, members);
        }
    }
}
