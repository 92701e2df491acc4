//! `highwater acl`: who may do what.

mod change;
mod list;
mod membership;
mod terms;
mod why;

use highwater_client::admin::{Acl, Admin, Operation, Permission, WILDCARD};
use highwater_client::internal::suggestion;
use highwater_protocol::user_group::{GROUP, TOKEN_GROUP};
use serde::Serialize;

pub(crate) use list::print_table;
pub(crate) use membership::user_groups;
pub(crate) use terms::{Resource, check_user, operation_name, principal, quoted, rules, user};

use crate::failure::Failure;

/// Commands for ACLs.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum AclVerb {
    /// List ACLs.
    #[command(visible_alias = "ls")]
    List(list::ListArguments),
    /// Allow a user or a group of users to do something.
    ///
    /// Operations are `produce` (topics and transactional ids), `consume` (topics and groups), or Kafka's: read, write, create, delete, alter,
    /// describe, describe-configs, alter-configs, idempotent-write, cluster-action, all. Several are separated by commas.
    ///
    /// Resources are topic:NAME, group:NAME, transactional-id:NAME and cluster. NAME may end in `*`.
    Allow(change::ChangeArguments),
    /// Forbid a user to do something, whatever other ACLs allow.
    Deny(change::ChangeArguments),
    /// Delete the ACLs of a user, or those for an operation or some resources.
    #[command(visible_alias = "rm")]
    Remove(change::RemoveArguments),
    /// Show whether a user may do something, and which ACL decides.
    Why(why::WhyArguments),
}

/// Runs a command.
pub(crate) async fn run(verb: AclVerb) -> Result<(), Failure> {
    match verb {
        AclVerb::List(arguments) => list::run(arguments).await,
        AclVerb::Allow(arguments) => change::create(arguments, Permission::Allow).await,
        AclVerb::Deny(arguments) => change::create(arguments, Permission::Deny).await,
        AclVerb::Remove(arguments) => change::remove(arguments).await,
        AclVerb::Why(arguments) => why::run(arguments).await,
    }
}

/// An ACL, for `--json`.
#[derive(Serialize)]
pub(crate) struct AclObject<'a> {
    permission: &'static str,
    principal: &'a str,
    operation: &'static str,
    resource_type: &'static str,
    resource: &'a str,
    pattern: &'static str,
    host: &'a str,
}

/// Converts an ACL for `--json`.
pub(crate) fn object(acl: &Acl) -> AclObject<'_> {
    AclObject {
        permission: acl.permission.name(),
        principal: &acl.principal,
        operation: acl.operation.name(),
        resource_type: acl.resource_type.name(),
        resource: &acl.resource_name,
        pattern: acl.pattern_type.name(),
        host: &acl.host,
    }
}

/// Says what an ACL means.
pub(crate) fn sentence(acl: &Acl) -> String {
    let allows = acl.permission == Permission::Allow;
    let who = match terms::user(&acl.principal) {
        WILDCARD if allows => "all users may".to_owned(),
        WILDCARD => "no user may".to_owned(),
        user => format!("{user} {}", if allows { "may" } else { "may not" }),
    };
    let what = match acl.operation {
        Operation::All if allows => "do everything with".to_owned(),
        Operation::All => "do anything with".to_owned(),
        single => terms::operation_name(single),
    };
    let host = if acl.host == WILDCARD { String::new() } else { format!(" from {}", acl.host) };
    format!("{who} {what} {}{host}", terms::Resource::from(acl))
}

/// Suggests a similar name if no SCRAM user is named `user`. An unknown name is not an error, because it may come from
/// a certificate or a token. For a user group, prints a note if the group has no members.
async fn mention_unknown_user(admin: &Admin, user: &str) {
    /// The largest edit distance that still counts as a typo.
    const SLIP: usize = 2;
    if let Some(group) = user.strip_prefix(GROUP)
        && !user.starts_with(TOKEN_GROUP)
    {
        if admin.list_user_groups(Some(group)).await.is_ok_and(|groups| groups.is_empty()) {
            eprintln!(
                "{user} has no members yet: see `highwater user-group add`. A group from tokens is {TOKEN_GROUP}{group}"
            );
        }
        return;
    }

    let user = terms::user(user);
    // Fails if this client may not see the users.
    let Ok(users) = admin.list_users().await else { return };
    if users.iter().any(|known| known.name == user) {
        return;
    }
    // The command succeeds, so only a name that is very close is worth a line.
    let max_distance = SLIP.min(user.chars().count() / 3);
    let mut close_names = Vec::new();
    for known in &users {
        if suggestion::distance(&known.name.to_lowercase(), &user.to_lowercase()) <= max_distance {
            close_names.push(known.name.as_str());
        }
    }

    if let Some(name) = suggestion::nearest(user, close_names.into_iter()) {
        eprintln!("no user {user} has a password here: did you mean {}?", crate::output::escaped(&name));
    }
}
