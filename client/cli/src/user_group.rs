//! `highwater user-group`: the members of the groups that ACLs can name.

use highwater_client::admin::{AclFilter, Admin, MembershipChange};
use highwater_common::token_denials;
use highwater_common::wording;
use highwater_protocol::user_group::{GROUP, check_member, check_name};
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{acl, output};

/// Commands for groups of users.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum UserGroupVerb {
    /// List groups of users with their members.
    #[command(visible_alias = "ls")]
    List(MemberListArguments),
    /// Add members to a group. ACLs name it as Group:NAME.
    Add(MemberArguments),
    /// Remove members from a group.
    #[command(visible_alias = "rm")]
    Remove(MemberArguments),
}

/// Arguments of `user-group list`.
#[derive(clap::Args, Clone, Debug)]
pub struct MemberListArguments {
    #[command(flatten)]
    connect: Connect,
    /// List only this group.
    #[arg(value_name = "NAME", value_parser = name)]
    name: Option<String>,
    /// List only the groups with this member.
    #[arg(long = "of", value_name = "MEMBER", value_parser = member)]
    member: Option<String>,
    /// Print JSON, one object per group.
    #[arg(long)]
    json: bool,
}

/// Arguments of `user-group add` and `user-group remove`.
#[derive(clap::Args, Clone, Debug)]
pub struct MemberArguments {
    #[command(flatten)]
    connect: Connect,
    /// Name of the group.
    #[arg(value_name = "NAME", value_parser = name)]
    name: String,
    /// Names of users; CN=NAME is the holder of a certificate, and Group:sso:NAME a group from tokens.
    #[arg(required = true, value_name = "MEMBER", value_parser = member)]
    members: Vec<String>,
    /// Print JSON, one object per member.
    #[arg(long)]
    json: bool,
}

/// Runs a command.
pub(crate) async fn run(verb: UserGroupVerb) -> Result<(), Failure> {
    match verb {
        UserGroupVerb::List(arguments) => list(arguments).await,
        UserGroupVerb::Add(arguments) => add(arguments).await,
        UserGroupVerb::Remove(arguments) => remove(arguments).await,
    }
}

/// Parses the name of a group, with or without `Group:`.
pub(crate) fn name(text: &str) -> Result<String, String> {
    let name = text.strip_prefix(GROUP).unwrap_or(text);
    check_name(name)?;
    Ok(name.to_owned())
}

/// Returns the principal of a member.
pub(crate) fn member(text: &str) -> Result<String, String> {
    acl::check_user(text)?;
    let principal = acl::principal(text);
    check_member(&principal)?;
    Ok(principal)
}

async fn list(arguments: MemberListArguments) -> Result<(), Failure> {
    let mut groups = arguments.connect.client().await?.admin().list_user_groups(arguments.name.as_deref()).await?;
    if let Some(name) = &arguments.name
        && groups.is_empty()
    {
        return Err(Failure::NotFound(format!("{GROUP}{name} has no members: see `highwater user-group list`")));
    }
    if let Some(member) = &arguments.member {
        groups.retain(|_, members| members.contains(member));
    }

    if arguments.json {
        return groups
            .iter()
            .try_for_each(|(group, members)| output::object(&json!({ "group": group, "members": members })));
    }
    let mut rows = Vec::new();
    for (group, members) in &groups {
        rows.extend(members.iter().map(|member| vec![group.clone(), acl::user(member).to_owned()]));
    }
    output::table(&["GROUP", "MEMBER"], &rows)
}

async fn add(arguments: MemberArguments) -> Result<(), Failure> {
    let MemberArguments { name, members, .. } = &arguments;
    let admin = arguments.connect.client().await?.admin();
    let is_new = admin.list_user_groups(Some(name)).await.is_ok_and(|groups| groups.is_empty());

    let changes: Vec<_> = members.iter().map(|member| MembershipChange::add(name, member)).collect();
    crate::confirm::despite(&token_denials::warnings(&admin, &[], &changes).await, "add these members", false)?;
    admin.alter_user_groups(&changes, false).await?;
    arguments.report("added", "to")?;
    if is_new {
        mention_acls(&admin, name).await;
    }
    Ok(())
}

async fn remove(arguments: MemberArguments) -> Result<(), Failure> {
    let MemberArguments { name, members, .. } = &arguments;
    let admin = arguments.connect.client().await?.admin();
    // A misspelt name must not look like a revoked right.
    let current = admin.list_user_groups(Some(name)).await?.remove(name).unwrap_or_default();
    if let Some(stranger) = members.iter().find(|member| !current.contains(*member)) {
        let stranger = acl::user(stranger);
        return Err(Failure::NotFound(format!(
            "{stranger} is not in {GROUP}{name}, so nothing was changed: see `highwater user-group list`"
        )));
    }

    let changes: Vec<_> = members.iter().map(|member| MembershipChange::remove(name, member)).collect();
    admin.alter_user_groups(&changes, false).await?;
    arguments.report("removed", "from")
}

impl MemberArguments {
    fn report(&self, result: &str, preposition: &str) -> Result<(), Failure> {
        for member in &self.members {
            let object = json!({ "group": self.name, "member": member, "result": result });
            let sentence = format!("{result} {} {preposition} {GROUP}{}", acl::user(member), self.name);
            output::changed(self.json, &object, &sentence)?;
        }
        Ok(())
    }
}

/// Prints a note if ACLs already name a new user group. They may be older than the group, and have had no effect until
/// now.
async fn mention_acls(admin: &Admin, name: &str) {
    let principal = format!("{GROUP}{name}");
    let filter = AclFilter { principal: Some(principal.clone()), ..AclFilter::default() };
    // Fails where ACLs are off.
    let count = admin.list_acls(&filter).await.unwrap_or_default().len();
    if count > 0 {
        let count = wording::count(count, "ACL");
        eprintln!("the new group has {count} already: see `highwater acl list --of {}`", acl::quoted(&principal));
    }
}
