//! The user who runs `apply`, and the access that a plan would take from that user.

use std::collections::BTreeSet;

use highwater_client::Kind;
use highwater_client::admin::{Acl, Admin, EVERYONE, PatternType, Permission, UserGroups, WILDCARD};
use highwater_client::internal::ClientBuilderExt;
use highwater_protocol::user_group::GROUP;

use super::change::{ClusterChange, Step};
use crate::acl;
use crate::connect::Connect;
use crate::failure::Failure;

/// The user who runs the command, as the cluster sees it.
pub(super) struct Caller {
    /// The principal, such as `User:ops`. With Apache Kafka, it is known only for a login with a password.
    pub(super) principal: Option<String>,
    /// The principals of its groups: those of the cluster, and those of its token.
    groups: Vec<String>,
    /// The ACLs on which its access depends, or `None` if the cluster does not list them.
    acls: Option<Vec<Acl>>,
}

impl Caller {
    /// Asks the cluster who this client is, which needs no permission.
    pub(super) async fn describe(admin: &Admin, connect: &Connect) -> Result<Self, Failure> {
        let identity = match admin.describe_identity().await {
            Err(error) if error.kind() == Kind::Protocol => {
                let prober = connect.builder()?.prober()?;
                let principal = prober.user().filter(|user| !user.is_empty()).map(|user| format!("User:{user}"));
                return Ok(Self { principal, groups: Vec::new(), acls: None });
            }
            identity => identity?,
        };
        let acls = if identity.may_do_everything { Vec::new() } else { identity.acls };
        Ok(Self { principal: Some(identity.principal), groups: identity.groups, acls: Some(acls) })
    }

    /// Whether the caller has this user name.
    pub(super) fn is(&self, user: &str) -> bool {
        self.principal.as_deref().and_then(|principal| principal.strip_prefix("User:")) == Some(user)
    }

    /// Returns what the changes take from the caller, as phrases that begin with a verb. A permission is not lost if
    /// another ACL that stays, or a new one, includes it.
    pub(super) fn losses(&self, changes: &[ClusterChange]) -> Vec<String> {
        let mut losses = Vec::new();
        let mut created = Vec::new();
        let mut deleted = BTreeSet::new();
        for change in changes {
            match &change.step {
                Step::DeleteUser(user) if self.is(user) => losses.push(format!("delete {user}, who runs this command")),
                Step::CreateAcl(acl) => created.push(acl),
                Step::DeleteAcl(acl) => {
                    deleted.insert(acl);
                }
                _ => {}
            }
        }

        let principals = self.principals_after(changes);
        let applies = |acl: &Acl| principals.contains(acl.principal.as_str());
        let mut before: Vec<&Acl> = match &self.acls {
            Some(acls) => acls.iter().collect(),
            None => deleted.iter().copied().filter(|acl| self.principal.is_none() || applies(acl)).collect(),
        };
        before.retain(|acl| acl.permission == Permission::Allow);

        let (mut after, ending): (Vec<&Acl>, Vec<&Acl>) =
            before.into_iter().partition(|acl| applies(acl) && !deleted.contains(*acl));
        after.extend(created.into_iter().filter(|acl| acl.permission == Permission::Allow && applies(acl)));

        let whose = if self.principal.is_some() { "your own" } else { "what may be your own" };
        for lost in ending.into_iter().filter(|old| !after.iter().any(|other| includes(other, old))) {
            losses.push(format!("end {whose} permission \"{}\"", acl::sentence(lost)));
        }
        losses
    }

    /// Returns the principals whose ACLs still apply to the caller after the changes. The caller leaves a group if its
    /// name or a group of its token does.
    fn principals_after(&self, changes: &[ClusterChange]) -> BTreeSet<&str> {
        let names: BTreeSet<String> = self.groups.iter().chain(&self.principal).cloned().collect();
        let mut members = UserGroups::new();
        for group in &self.groups {
            members.insert(group_name(group).to_owned(), names.clone());
        }
        for change in changes {
            if let Step::RemoveMember(removal) = &change.step {
                removal.apply_to(&mut members);
            }
        }

        let groups = self.groups.iter().filter(|group| members[group_name(group)] == names);
        groups.chain(&self.principal).map(String::as_str).chain([EVERYONE]).collect()
    }
}

fn group_name(principal: &str) -> &str {
    principal.strip_prefix(GROUP).unwrap_or(principal)
}

/// Whether the ALLOW `wide` permits everything that the ALLOW `narrow` does.
fn includes(wide: &Acl, narrow: &Acl) -> bool {
    let includes_names = match wide.pattern_type {
        PatternType::Literal if wide.resource_name == WILDCARD => true,
        PatternType::Literal => {
            narrow.pattern_type == PatternType::Literal && narrow.resource_name == wide.resource_name
        }
        PatternType::Prefixed => narrow.resource_name.starts_with(&wide.resource_name),
    };
    wide.resource_type == narrow.resource_type
        && includes_names
        && wide.operation.covers(narrow.operation, Permission::Allow)
        && (wide.host == WILDCARD || wide.host == narrow.host)
}
