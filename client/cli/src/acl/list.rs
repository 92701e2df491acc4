//! `acl list`: lists ACLs.

use highwater_client::admin::{Acl, AclFilter, Admin, PatternFilter, PatternType};
use highwater_common::token_denials::depends_on_tokens;
use highwater_common::wording;
use highwater_protocol::user_group::{GROUP, TOKEN_GROUP, TokenGroups};

use super::membership::Membership;
use super::terms::{self, Resource};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Arguments of `acl list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    #[command(flatten)]
    connect: Connect,
    /// List only ACLs that apply to this resource, as in topic:orders.
    #[arg(value_name = "RESOURCE")]
    resource: Option<Resource>,
    /// List only ACLs that apply to this user: by name, to all users, or through a group.
    #[arg(long = "of", value_name = "USER")]
    user: Option<String>,
    /// Add those for a token whose claim has this group. Repeat it for each group.
    #[arg(long, value_name = "NAME", requires = "user")]
    token_group: Vec<String>,
    /// Print JSON, one object per ACL.
    #[arg(long)]
    json: bool,
}

/// Runs `acl list`.
pub(super) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    let pattern = match &arguments.resource {
        Some(Resource { pattern: PatternType::Prefixed, .. }) => PatternFilter::Only(PatternType::Prefixed),
        Some(_) => PatternFilter::Match,
        None => PatternFilter::Any,
    };
    let filter = AclFilter {
        resource_type: arguments.resource.as_ref().map(|resource| resource.kind),
        resource_name: arguments.resource.map(|resource| resource.name),
        pattern,
        ..AclFilter::default()
    };
    let admin = arguments.connect.client().await?.admin();
    let mut acls = admin.list_acls(&filter).await?;
    if let Some(user) = &arguments.user {
        acls = of_user(&admin, acls, user, &arguments.token_group).await?;
    }
    for (acl, reason) in acls.iter().filter_map(|acl| Some((acl, never_applies(acl)?))) {
        eprintln!("{}", output::escaped(&format!("without effect in Highwater: {}: {reason}", super::sentence(acl))));
    }
    if arguments.json {
        return acls.iter().try_for_each(|acl| output::object(&super::object(acl)));
    }
    print_table(&acls)
}

pub(crate) fn print_table(acls: &[Acl]) -> Result<(), Failure> {
    let names = ["PERMISSION", "USER", "OPERATION", "RESOURCE", "HOST"];
    output::table(&names, &acls.iter().map(row).collect::<Vec<_>>())
}

async fn of_user(admin: &Admin, acls: Vec<Acl>, user: &str, token_groups: &[String]) -> Result<Vec<Acl>, Failure> {
    let principal = terms::principal(user);
    let groups = super::user_groups(admin).await?;
    let names = token_groups.iter().map(|name| name.strip_prefix(TOKEN_GROUP).unwrap_or(name).to_owned());
    let token = TokenGroups::new(names, false);
    let (own, others): (Vec<Acl>, Vec<Acl>) =
        acls.into_iter().partition(|acl| Membership::find(acl, &principal, &groups, &token).is_some());

    // Only a token says which groups of the provider a user is in.
    let left_out = others.iter().filter(|acl| depends_on_tokens(acl, &groups)).count();
    if left_out > 0 && token_groups.is_empty() && !principal.starts_with(GROUP) {
        let count = wording::count(left_out, "ACL");
        eprintln!(
            "{count} for groups from tokens may apply, too: add --token-group, or let the user run `highwater whoami`"
        );
    }
    Ok(own)
}

fn row(acl: &Acl) -> Vec<String> {
    let user = terms::user(&acl.principal).to_owned();
    let permission = acl.permission.name().to_lowercase();
    vec![permission, user, terms::operation_name(acl.operation), Resource::from(acl).to_string(), acl.host.clone()]
}

/// Returns the reason why an ACL can never match a client, or `None` if it can. Earlier releases accepted and stored
/// ACLs that never match.
fn never_applies(acl: &Acl) -> Option<&'static str> {
    if acl.addresses().is_none() {
        return Some("its host is no IP address or network");
    }
    if acl.principal.starts_with(GROUP) {
        return acl.check_with_groups().is_err().then_some("no group of users can match it");
    }
    acl.principal.strip_prefix("User:").is_none_or(str::is_empty).then_some("its principal is not User:NAME")
}
