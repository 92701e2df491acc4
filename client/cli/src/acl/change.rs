//! `acl allow`, `acl deny` and `acl remove`.

use clap::builder::NonEmptyStringValueParser;
use highwater_client::admin::{Acl, AclFilter, AclHost, PatternFilter, Permission, ResourceType};
use highwater_common::token_denials;
use highwater_protocol::user_group::TokenGroups;

use super::terms::{self, AccessArguments, Resource};
use super::why::{Decision, decide};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, output};

/// A request to delete this many ACLs needs no free memory on the nodes, even with the longest names.
const DELETED_AT_A_TIME: usize = 250;

/// Arguments of `acl allow` and `acl deny`.
#[derive(clap::Args, Clone, Debug)]
pub struct ChangeArguments {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    access: AccessArguments,
    /// Only for clients with this address, or in this network, as in 10.0.0.0/8.
    #[arg(long, value_name = "ADDRESS")]
    host: Option<AclHost>,
    /// Skip the confirmation prompt after a warning.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per ACL.
    #[arg(long)]
    json: bool,
}

/// Arguments of `acl remove`.
#[derive(clap::Args, Clone, Debug)]
pub struct RemoveArguments {
    #[command(flatten)]
    connect: Connect,
    /// Name of a user.
    #[arg(value_name = "USER", value_parser = NonEmptyStringValueParser::new())]
    user: String,
    /// Delete only ACLs for these operations.
    #[arg(value_name = "OPERATION", requires = "resources")]
    operations: Option<String>,
    /// Delete only ACLs for these resources.
    #[arg(value_name = "RESOURCE")]
    resources: Vec<Resource>,
    /// Delete only ACLs that allow something, or only those that deny it.
    #[arg(long, value_name = "allow|deny", value_parser = permission)]
    permission: Option<Permission>,
    /// Delete only ACLs for this address or network, in any spelling.
    #[arg(long, value_name = "ADDRESS")]
    host: Option<String>,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per ACL.
    #[arg(long)]
    json: bool,
}

fn permission(name: &str) -> Result<Permission, String> {
    match name.to_lowercase().as_str() {
        "allow" => Ok(Permission::Allow),
        "deny" => Ok(Permission::Deny),
        _ => Err("write allow or deny".to_owned()),
    }
}

/// Runs `acl allow` and `acl deny`.
pub(super) async fn create(arguments: ChangeArguments, permission: Permission) -> Result<(), Failure> {
    let user = &arguments.access.user;
    let pairs = arguments.access.pairs()?;
    let host = arguments.host.unwrap_or(AclHost::All);
    let acls = arguments.access.rules(permission, host)?;
    let admin = arguments.connect.client().await?.admin();
    confirm::despite(&token_denials::warnings(&admin, &acls, &[]).await, "create these ACLs", arguments.yes)?;
    admin.create_acls(&acls).await?;
    acls.iter().try_for_each(|acl| output::changed(arguments.json, &super::object(acl), &super::sentence(acl)))?;
    super::mention_unknown_user(&admin, user).await;
    if permission == Permission::Allow {
        let address = match host {
            AclHost::All => None,
            AclHost::Network { first, .. } => Some(first),
        };
        for (operation, resource) in pairs {
            let decision = decide(&admin, user, &TokenGroups::default(), address, operation, resource).await;
            if let Some(decision) = decision.ok().filter(Decision::is_forbidden) {
                eprintln!("still {}", crate::output::escaped(&decision.explain(user, operation, resource)));
            }
        }
    }
    Ok(())
}

/// Runs `acl remove`.
pub(super) async fn remove(arguments: RemoveArguments) -> Result<(), Failure> {
    let of_user = AclFilter {
        principal: Some(terms::principal(&arguments.user)),
        permission: arguments.permission,
        ..AclFilter::default()
    };
    let filters = match &arguments.operations {
        None => vec![of_user],
        Some(operations) => terms::pairs(operations, &arguments.resources)?
            .into_iter()
            .map(|(operation, resource)| AclFilter {
                resource_type: Some(resource.kind),
                resource_name: Some(resource.name.clone()),
                pattern: PatternFilter::Only(resource.pattern),
                operation: Some(operation),
                ..of_user.clone()
            })
            .collect(),
    };
    let admin = arguments.connect.client().await?.admin();
    let mut found = Vec::new();
    for filter in &filters {
        found.extend(admin.list_acls(filter).await?);
    }
    found.retain(|acl| arguments.host.as_deref().is_none_or(|host| has_host(acl, host)));
    if found.is_empty() {
        return Err(Failure::NotFound(format!("{} has no such ACL", arguments.user)));
    }
    let sentences: Vec<String> = found.iter().map(super::sentence).collect();
    confirm::destruction(&format!("delete these ACLs: {}", sentences.join("; ")), arguments.yes)?;

    // Between two requests, no ALLOW may be left without its DENY.
    // The user may be the caller, who needs its ACLs for the cluster until the last request.
    if found.len() > DELETED_AT_A_TIME {
        found.sort_by_key(|acl| (acl.permission == Permission::Deny, acl.resource_type == ResourceType::Cluster));
    }
    for part in found.chunks(DELETED_AT_A_TIME) {
        let filters: Vec<AclFilter> = part.iter().map(Acl::filter).collect();
        for deleted in admin.delete_each_acl(&filters).await? {
            for acl in deleted? {
                let sentence = format!("deleted: {}", super::sentence(&acl));
                output::changed(arguments.json, &super::object(&acl), &sentence)?;
            }
        }
    }
    Ok(())
}

/// Whether an ACL has this host, either as the same text or as the same addresses. Comparing the text lets users delete
/// an ACL whose host is not a valid address.
fn has_host(acl: &Acl, host: &str) -> bool {
    acl.host == host || host.parse().is_ok_and(|host| acl.addresses() == Some(host))
}
