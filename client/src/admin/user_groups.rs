//! Groups of users, which only Highwater has.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::acl::Operation;
use highwater_protocol::message::alter_user_groups_request::AlteredGroupMember;
use highwater_protocol::message::{AlterUserGroupsRequest, DescribeUserGroupsRequest};

use super::Admin;
use crate::cluster::Needs;
use crate::error::{Result, check_code};

/// The principals of the members, by the name of their group.
pub type UserGroups = BTreeMap<String, BTreeSet<String>>;

/// Adds or removes a member: `User:NAME`, or `Group:sso:NAME` for all whose tokens name that group.
#[derive(Clone, PartialEq, Debug)]
pub struct MembershipChange(AlteredGroupMember);

impl MembershipChange {
    /// Adds a member, unless the group has it.
    pub fn add(group: impl Into<String>, principal: impl Into<String>) -> Self {
        Self(AlteredGroupMember { group: group.into(), principal: principal.into(), is_removed: false })
    }

    /// Removes a member, if the group has it.
    pub fn remove(group: impl Into<String>, principal: impl Into<String>) -> Self {
        Self(AlteredGroupMember { group: group.into(), principal: principal.into(), is_removed: true })
    }

    /// Makes this change in a copy of the groups.
    pub fn apply_to(&self, groups: &mut UserGroups) {
        let members = groups.entry(self.0.group.clone()).or_default();
        if self.0.is_removed {
            members.remove(&self.0.principal);
        } else {
            members.insert(self.0.principal.clone());
        }
    }
}

impl Admin {
    /// Returns one group of users, or all. Apache Kafka does not have this request.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// for (group, members) in admin.list_user_groups(None).await? {
    ///     println!("{group}: {members:?}");
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn list_user_groups(&self, group: Option<&str>) -> Result<UserGroups> {
        let request = DescribeUserGroupsRequest { group: group.map(str::to_owned) };
        let response = self.client.call_controller(&request).await?;
        let result =
            check_code(response.error_code, || "listing groups of users".to_owned(), response.error_message.as_deref());
        result.needs(&self.client, Operation::Describe, "")?;
        Ok(response.groups.into_iter().map(|group| (group.name, group.members.into_iter().collect())).collect())
    }

    /// Makes up to 1,000 changes, all or none. With `dry_run`, it only checks them. Apache Kafka does not have this request.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// admin.alter_user_groups(&[MembershipChange::add("payments", "User:ann")], false).await?;
    /// # Ok(()) }
    /// ```
    pub async fn alter_user_groups(&self, changes: &[MembershipChange], dry_run: bool) -> Result<()> {
        let members = changes.iter().map(|change| change.0.clone()).collect();
        let response = self.client.call_controller(&AlterUserGroupsRequest { validate_only: dry_run, members }).await?;
        let result = check_code(
            response.error_code,
            || "changing groups of users".to_owned(),
            response.error_message.as_deref(),
        );
        result.needs(&self.client, Operation::Alter, "")
    }
}
