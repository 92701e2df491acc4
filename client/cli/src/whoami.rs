//! `highwater whoami`: shows who this command is at the cluster, its groups and its rights.

use highwater_client::Kind;
use highwater_common::json::status::IdentityStatus;
use serde::Serialize;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{acl, output};

/// Arguments of `whoami`.
#[derive(clap::Args, Clone, Debug)]
pub struct WhoamiArguments {
    #[command(flatten)]
    connect: Connect,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// The output of `whoami --json`.
#[derive(Serialize)]
struct IdentityObject<'a> {
    #[serde(flatten)]
    status: IdentityStatus,
    name: Option<&'a str>,
    acls: Vec<acl::AclObject<'a>>,
}

/// Runs `whoami`.
pub(crate) async fn run(arguments: WhoamiArguments) -> Result<(), Failure> {
    let identity = match arguments.connect.client().await?.admin().describe_identity().await {
        Err(error) if error.kind() == Kind::Protocol => {
            return Err(Failure::error("the cluster does not say who a client is: it needs this release of Highwater"));
        }
        identity => identity?,
    };
    if arguments.json {
        let acls = identity.acls.iter().map(acl::object).collect();
        return output::object(&IdentityObject { status: (&identity).into(), name: identity.name.as_deref(), acls });
    }

    let line = |text: String| output::line(&output::escaped(&text));
    line(format!("user: {}", acl::user(&identity.principal)))?;
    if let Some(name) = &identity.name {
        line(format!("name: {name}"))?;
    }
    line(format!(
        "groups: {}",
        if identity.groups.is_empty() { "none".to_owned() } else { identity.groups.join(", ") }
    ))?;
    if !identity.has_all_groups {
        output::line("the token has no complete list of groups, so every DENY for a group from tokens applies")?;
    }

    if identity.may_do_everything {
        return output::line("permissions: all, as a super user or because the cluster enforces no ACLs");
    }
    if identity.acls.is_empty() {
        return output::line("permissions: no ACL applies to this user");
    }
    output::line("")?;
    acl::print_table(&identity.acls)
}
