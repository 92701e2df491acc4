//! The members of a source's groups of users. A mirror removes only those that were copied from its source.

use highwater_protocol::acl::Acl;
use highwater_protocol::user_group::GROUP;
use prost::Message;

use super::stored::Mirror;
use crate::controller::security::stored::MemberChange;

/// The mirror setting that enables copying user groups from the source.
pub const USER_GROUPS: &str = "user-groups";

/// The members of user groups that have to be added or removed to match a mirror's source.
#[derive(Clone, PartialEq, Message)]
pub struct SourceMembers {
    #[prost(message, repeated, tag = "1")]
    pub(super) changes: Vec<MemberChange>,
}

impl Mirror {
    /// Whether the mirror is configured to copy groups of users.
    pub fn copies_user_groups(&self) -> bool {
        self.settings.get(USER_GROUPS).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// Checks that the mirror can copy a rule. Without the source's members, a rule for a group would apply to other
    /// users here.
    pub fn check_acl(&self, acl: &Acl) -> Result<(), String> {
        if acl.principal.starts_with(GROUP) && !self.copies_user_groups() {
            return Err(format!("{:?} is a group of users, and the mirror lacks --user-groups", acl.principal));
        }
        acl.check_with_groups()
    }
}
