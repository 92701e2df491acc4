//! Groups of users: their names, and who counts as a member. Nodes and `acl why` decide by the same code.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::acl::{Acl, EVERYONE, Permission, WILDCARD};
use crate::capacity::check_length;

/// What the principal of every group begins with.
pub const GROUP: &str = "Group:";
/// What the principal of a group from a token begins with. No group of the cluster has such a name.
pub const TOKEN_GROUP: &str = "Group:sso:";

/// The groups that a client's token names. The default is that of a client without a token.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct TokenGroups {
    /// The groups' names, as the identity provider spells them.
    pub names: Arc<BTreeSet<String>>,
    /// Whether the client may be in further groups, because the claim is missing or cut.
    pub is_incomplete: bool,
}

impl TokenGroups {
    /// Collects the groups of a token.
    pub fn new(names: impl IntoIterator<Item = String>, is_incomplete: bool) -> Self {
        Self { names: Arc::new(names.into_iter().collect()), is_incomplete }
    }

    /// Returns the value for a client whose token groups are unknown, so that it may be in any of them. Every DENY for
    /// a group from tokens applies to it, and no such ALLOW does.
    pub fn unknown() -> Self {
        Self::new([], true)
    }

    /// Whether a rule with this principal and permission applies to the holder of the token.
    pub fn matches(&self, principal: &str, permission: Permission) -> bool {
        let Some(name) = principal.strip_prefix(TOKEN_GROUP) else { return false };
        self.names.contains(name) || (self.is_incomplete && permission == Permission::Deny)
    }
}

impl Acl {
    /// Like [`Self::check`], but the principal may also be a group of users.
    pub fn check_with_groups(&self) -> Result<(), String> {
        let Some(group) = self.principal.strip_prefix(GROUP) else { return self.check() };
        if self.principal.starts_with(TOKEN_GROUP) {
            check_member(&self.principal)?;
        } else {
            check_name(group)?;
        }
        Self { principal: EVERYONE.to_owned(), ..self.clone() }.check()
    }
}

/// Checks the name of one of the cluster's own groups.
pub fn check_name(name: &str) -> Result<(), String> {
    check_length("the principal of the group", &format!("{GROUP}{name}"))?;
    if name.contains([':', ',']) {
        return Err(format!(
            "{name:?} is no name for a group of the cluster: leave out colons and commas. A group from tokens is {TOKEN_GROUP}NAME"
        ));
    }
    check_spelling(name)
}

/// Checks a member of a group: `User:NAME`, or a group from tokens.
pub fn check_member(principal: &str) -> Result<(), String> {
    check_length("the member", principal)?;
    match principal.strip_prefix("User:").or_else(|| principal.strip_prefix(TOKEN_GROUP)) {
        Some(name) => check_spelling(name),
        None => Err(format!(
            "{principal:?} cannot be a member: write User:NAME, or {TOKEN_GROUP}NAME for a group from tokens"
        )),
    }
}

/// Rejects a name that is almost certainly a mistake, for which a DENY would deny nobody.
fn check_spelling(name: &str) -> Result<(), String> {
    let advice = if name.is_empty() {
        "write a name"
    } else if name.trim() != name || name.contains(char::is_control) || name.contains('\u{feff}') {
        "remove control characters, and the spaces around it"
    } else if name.ends_with(WILDCARD) {
        "groups and members have no patterns, so name each one"
    } else {
        return Ok(());
    };
    Err(format!("{name:?} names nobody: {advice}"))
}
