//! `acl why`: shows which ACL decides.

use std::net::IpAddr;

use highwater_client::admin::{
    Acl, AclFilter, Admin, ConfigResource, Operation, PatternFilter, Permission, UserGroups, WILDCARD,
};
use highwater_common::silence::ANSWER_TIMEOUT;
use highwater_common::token_denials::depends_on_tokens;
use highwater_protocol::acl_host::parse_address;
use highwater_protocol::user_group::{GROUP, TOKEN_GROUP, TokenGroups};
use serde::Serialize;
use tokio::time::timeout;

use super::membership::Membership;
use super::terms::{self, AccessArguments, Resource};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

const ALLOW_WITHOUT_ACLS: &str = "allow.everyone.if.no.acl.found";

/// Arguments of `acl why`.
#[derive(clap::Args, Clone, Debug)]
pub struct WhyArguments {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    access: AccessArguments,
    /// Decide for a client with this address. Without it, ACLs for addresses and networks do not count.
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    host: Option<IpAddr>,
    /// Decide for a token whose claim has this group. Repeat it for each group.
    #[arg(long, value_name = "NAME")]
    token_group: Vec<String>,
    /// Decide for a token whose claim of groups is missing or cut.
    #[arg(long)]
    missing_claim: bool,
    /// Print JSON, one object per operation and resource.
    #[arg(long)]
    json: bool,
}

fn address(text: &str) -> Result<IpAddr, String> {
    parse_address(text).ok_or_else(|| "write the IP address of one client".to_owned())
}

/// A decision in `acl why --json`.
#[derive(Serialize)]
struct DecisionObject<'a> {
    principal: String,
    operation: &'static str,
    resource_type: &'static str,
    resource: &'a str,
    allowed: bool,
    /// The ACL that decides, if one does.
    acl: Option<super::AclObject<'a>>,
    /// Why the user is in the group that the ACL names.
    #[serde(skip_serializing_if = "Option::is_none")]
    membership: Option<&'a str>,
}

/// Runs `acl why`.
pub(super) async fn run(arguments: WhyArguments) -> Result<(), Failure> {
    let pairs = arguments.access.pairs()?;
    let admin = arguments.connect.client().await?.admin();
    let names = arguments.token_group.iter().map(|name| name.strip_prefix(TOKEN_GROUP).unwrap_or(name).to_owned());
    let token = TokenGroups::new(names, arguments.missing_claim);
    for (operation, resource) in pairs {
        let decision = decide(&admin, &arguments.access.user, &token, arguments.host, operation, resource).await?;
        if arguments.json {
            output::object(&DecisionObject {
                principal: terms::principal(&arguments.access.user),
                operation: operation.name(),
                resource_type: resource.kind.name(),
                resource: &resource.name,
                allowed: decision.is_allowed(),
                acl: decision.acl.as_ref().map(super::object),
                membership: decision.membership.as_deref(),
            })?;
        } else {
            output::line(&output::escaped(&decision.explain(&arguments.access.user, operation, resource)))?;
        }
        if token == TokenGroups::default()
            && let Some(acl) = &decision.for_other_tokens
        {
            let sentence = super::sentence(acl);
            eprintln!("but {}: add --token-group or --missing-claim to decide for a token", output::escaped(&sentence));
        }
        if arguments.host.is_none()
            && let Some(acl) = &decision.for_other_hosts
        {
            eprintln!("but {}: add --host to decide for an address", output::escaped(&super::sentence(acl)));
        }
    }
    super::mention_unknown_user(&admin, &arguments.access.user).await;
    Ok(())
}

/// The result of evaluating the ACLs for one user, operation and resource.
pub(super) struct Decision {
    /// The ACL that allows or denies the operation, or `None` if no ACL applies.
    acl: Option<Acl>,
    /// Why the user is a member of the deciding ACL's group, if that ACL names a group.
    membership: Option<String>,
    /// An ACL that decides differently for some tokens.
    for_other_tokens: Option<Acl>,
    /// An ACL that decides differently for other client addresses.
    for_other_hosts: Option<Acl>,
    /// Whether no ACL names the resource, and the cluster allows everything on such resources.
    is_open_to_all: bool,
}

/// Evaluates the cluster's ACLs for an operation as a broker does: a matching DENY takes precedence over every ALLOW.
pub(super) async fn decide(
    admin: &Admin,
    user: &str,
    token: &TokenGroups,
    host: Option<IpAddr>,
    operation: Operation,
    resource: &Resource,
) -> Result<Decision, Failure> {
    let filter = AclFilter {
        resource_type: Some(resource.kind),
        resource_name: Some(resource.name.clone()),
        pattern: PatternFilter::Match,
        ..AclFilter::default()
    };
    let principal = terms::principal(user);
    let of_resource = admin.list_acls(&filter).await?;
    let is_open_to_all = of_resource.is_empty() && allows_without_acls(admin).await.unwrap_or(false);
    let names_groups = of_resource.iter().any(|acl| acl.principal.starts_with(GROUP));
    let groups = if names_groups { super::user_groups(admin).await? } else { UserGroups::new() };

    let mut here = Vec::new();
    let mut elsewhere = Vec::new();
    let mut of_tokens = Vec::new();
    for acl in of_resource {
        if !acl.operation.covers(operation, acl.permission) {
            continue;
        }
        if Membership::find(&acl, &principal, &groups, token).is_none() {
            if depends_on_tokens(&acl, &groups) {
                of_tokens.push(acl);
            }
            continue;
        }
        match acl.addresses() {
            Some(addresses) if addresses.contains(host) => here.push(acl),
            Some(_) => elsewhere.push(acl),
            // A host that does not parse matches no client.
            None => {}
        }
    }

    // Deny sorts before Allow.
    let acl = here.into_iter().min_by_key(|acl| acl.permission);
    let decides_otherwise = |other: &Acl| match &acl {
        Some(acl) => other.permission < acl.permission,
        None => other.permission == Permission::Allow,
    };
    let for_other_hosts = elsewhere.into_iter().find(decides_otherwise);
    let for_other_tokens = of_tokens.into_iter().find(decides_otherwise);
    let membership = acl.as_ref().and_then(|acl| Membership::find(acl, &principal, &groups, token)?.explain(user));
    Ok(Decision { acl, membership, for_other_tokens, for_other_hosts, is_open_to_all })
}

/// Asks the first broker whether it allows access to resources that have no ACLs. Returns `None` if it does not report
/// the setting, for example to a user without DESCRIBE_CONFIGS on the cluster.
async fn allows_without_acls(admin: &Admin) -> Option<bool> {
    let cluster = admin.describe_cluster().await.ok()?;
    let node = ConfigResource::Broker(cluster.brokers.first()?.id);
    let entries = timeout(ANSWER_TIMEOUT, admin.describe_configs(&node, None, false)).await.ok()?.ok()?;
    let value = entries.into_iter().find(|entry| entry.name == ALLOW_WITHOUT_ACLS)?.value?;
    Some(value.trim().eq_ignore_ascii_case("true"))
}

impl Decision {
    /// Whether a DENY ACL matches. This is false if access is denied only because no ACL allows it.
    pub(super) fn is_forbidden(&self) -> bool {
        self.acl.as_ref().is_some_and(|acl| acl.permission == Permission::Deny)
    }

    fn is_allowed(&self) -> bool {
        self.is_open_to_all || self.acl.as_ref().is_some_and(|acl| acl.permission == Permission::Allow)
    }

    pub(super) fn explain(&self, user: &str, operation: Operation, resource: &Resource) -> String {
        match &self.acl {
            None if self.is_open_to_all => format!("allowed: no ACL names it, and {ALLOW_WITHOUT_ACLS} is true"),
            None => {
                let allow = terms::command("allow", user, operation, resource, "");
                format!("denied, unless {user} is a super user or a node: no ACL allows it. {allow}")
            }
            Some(acl) => {
                let mut decided = super::sentence(acl);
                if let Some(membership) = &self.membership {
                    decided += &format!(", and {membership}");
                }
                if self.is_allowed() {
                    return format!("allowed: {decided}");
                }
                let host =
                    if acl.host == WILDCARD { String::new() } else { format!(" --host {}", terms::quoted(&acl.host)) };
                let options = format!(" --permission deny{host}");
                let denied = terms::user(&acl.principal);
                let remove = terms::command("remove", denied, acl.operation, &Resource::from(acl), &options);
                format!("denied: {decided}. {remove}")
            }
        }
    }
}
