//! Warns of a DENY that reaches further than its group: it applies to every token without a complete list of groups.

use std::collections::BTreeSet;

use highwater_client::admin::{Acl, AclFilter, Admin, MembershipChange, Permission, UserGroups};
use highwater_protocol::user_group::{GROUP, TOKEN_GROUP};

/// Returns a warning for each group whose DENY would reach further after these changes. What the client may not see is left out.
pub async fn warnings(admin: &Admin, new_acls: &[Acl], memberships: &[MembershipChange]) -> Vec<String> {
    let is_group_denied = |acl: &&Acl| acl.permission == Permission::Deny && acl.principal.starts_with(GROUP);
    let new_denials: Vec<&Acl> = new_acls.iter().filter(is_group_denied).collect();
    if new_denials.is_empty() && memberships.is_empty() {
        return Vec::new();
    }

    let before = admin.list_user_groups(None).await.unwrap_or_default();
    let mut after = before.clone();
    for change in memberships {
        change.apply_to(&mut after);
    }
    let filter = AclFilter { permission: Some(Permission::Deny), ..AclFilter::default() };
    let mut old_denials = admin.list_acls(&filter).await.unwrap_or_default();
    old_denials.retain(|acl| !depends_on_tokens(acl, &before));

    let denials = new_denials.into_iter().chain(&old_denials);
    let groups: BTreeSet<&str> =
        denials.filter(|acl| depends_on_tokens(acl, &after)).map(|acl| acl.principal.as_str()).collect();
    groups.into_iter().map(warning).collect()
}

/// Whether the groups in a token can make an ACL apply.
pub fn depends_on_tokens(acl: &Acl, groups: &UserGroups) -> bool {
    let members = acl.principal.strip_prefix(GROUP).and_then(|name| groups.get(name));
    members.into_iter().flatten().chain([&acl.principal]).any(|principal| principal.starts_with(TOKEN_GROUP))
}

fn warning(group: &str) -> String {
    format!(
        "a DENY for {group} also stops every client whose token has no claim of groups, as the tokens of most services. Give \
         those the claim at the identity provider, even if it is empty, or deny single users"
    )
}
