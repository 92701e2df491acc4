//! `highwater whoami`: shows who this command is at the cluster, its groups and its rights.

use highwater_client::Kind;
use serde_json::{Value, json};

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

/// Runs `whoami`.
pub(crate) async fn run(arguments: WhoamiArguments) -> Result<(), Failure> {
    let identity = match arguments.connect.client().await?.admin().describe_identity().await {
        Err(error) if error.kind() == Kind::Protocol => {
            return Err(Failure::error("the cluster does not say who a client is: it needs this release of Highwater"));
        }
        identity => identity?,
    };
    if arguments.json {
        let acls: Vec<Value> = identity.acls.iter().map(acl::object).collect();
        return output::object(&json!({
            "principal": identity.principal, "name": identity.name, "groups": identity.groups,
            "has_all_groups": identity.has_all_groups, "may_do_everything": identity.may_do_everything, "acls": acls,
        }));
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
