//! The members of the cluster's groups of users. A member is a user, or a group from tokens.

use highwater_protocol::acl::{Acl, AclFilter, EVERYONE, Permission};
use highwater_protocol::capacity::{MAX_ALTERED_MEMBERS, MAX_GROUP_MEMBERS};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::AlterUserGroupsRequest;
use highwater_protocol::user_group::{GROUP, TOKEN_GROUP, TokenGroups, check_member, check_name};
use prost::Message;
use rpds::RedBlackTreeMapSync;

use super::Security;
use crate::controller::change::{Change, Kind};
use crate::controller::image::Image;
use crate::controller::rejected;
use crate::controller::room::Room;
use crate::rejection::Rejection;

/// All groups. Each has at least one member.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct UserGroups {
    /// [`MemberChange::source`], by group and member.
    groups: RedBlackTreeMapSync<String, RedBlackTreeMapSync<String, String>>,
    member_count: usize,
}

/// A member that is added or removed. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Message)]
pub(in crate::controller) struct MemberChange {
    #[prost(string, tag = "1")]
    pub(in crate::controller) group: String,
    #[prost(string, tag = "2")]
    pub(in crate::controller) principal: String,
    #[prost(bool, tag = "3")]
    pub(in crate::controller) is_removed: bool,
    /// The id of the cluster that a mirror has copied it from. It is empty if an administrator has added it.
    #[prost(string, tag = "4")]
    pub(in crate::controller) source: String,
}

/// What says which groups a client is in.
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

impl Security {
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

/// AlterUserGroups.
pub(in crate::controller) fn alter(
    image: &Image,
    request: &AlterUserGroupsRequest,
    free_bytes: usize,
) -> (Vec<Change>, Result<(), Rejection>) {
    match requested(request).and_then(|members| changes(image, members, free_bytes)) {
        Ok(_) if request.validate_only => (Vec::new(), Ok(())),
        Ok(changes) => (changes, Ok(())),
        Err(rejection) => (Vec::new(), rejected(rejection)),
    }
}

/// Checks the members of a request, a mirror or a backup. Makes all changes or none, because one group may deny what another allows.
pub(in crate::controller) fn changes(
    image: &Image,
    members: Vec<MemberChange>,
    free_bytes: usize,
) -> Result<Vec<Change>, Rejection> {
    let mut groups = image.security.user_groups.clone();
    let mut changes = Vec::new();
    for member in members {
        check_name(&member.group).map_err(invalid)?;
        check_member(&member.principal).map_err(invalid)?;
        match (groups.contains(&member.group, &member.principal), member.is_removed) {
            (true, false) | (false, true) => continue,
            (false, false) => Room::new(groups.member_count, MAX_GROUP_MEMBERS, "members of groups")
                .within_memory(free_bytes)
                .take()?,
            (true, true) => {}
        }
        groups.fold(member.clone());
        changes.push(Kind::GroupMember(member).into());
    }
    Ok(changes)
}

fn requested(request: &AlterUserGroupsRequest) -> Result<Vec<MemberChange>, Rejection> {
    let count = request.members.len();
    if count > MAX_ALTERED_MEMBERS {
        return Err(invalid(format!(
            "the request has {count} members, and the limit is {MAX_ALTERED_MEMBERS}: send several"
        )));
    }
    let members = request.members.iter().map(|member| MemberChange {
        group: member.group.clone(),
        principal: member.principal.clone(),
        is_removed: member.is_removed,
        source: String::new(),
    });
    Ok(members.collect())
}

fn invalid(message: String) -> Rejection {
    Rejection::new(ErrorCode::InvalidRequest, message)
}
