//! `schema delete`: deletes subjects or versions, softly or permanently.

use highwater_client::registry::{Deletion, Registry, SoftDeleted};
use serde_json::json;

use super::show::suggesting;
use super::version_name::Version;
use super::{RegistryTarget, VersionName};
use crate::failure::Failure;
use crate::{acl, confirm, output};

/// The codes for a subject and for a version that is soft-deleted.
const ALREADY_DELETED: [i32; 2] = [40404, 40406];

const EXAMPLES: &str = "\
Examples:
  # Soft-delete one version; its records stay readable
  highwater schema delete orders-value:3
  # Remove all versions; their records can no longer be decoded
  highwater schema delete orders-value --permanent";

/// Arguments of `schema delete`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct DeleteArguments {
    /// Subjects, or single versions of them.
    #[arg(value_name = "SUBJECT[:VERSION]", value_parser = VersionName::parse, required = true)]
    names: Vec<VersionName>,
    /// Remove the schemas, too, so that records with their ids can no longer be decoded.
    #[arg(long)]
    permanent: bool,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per argument.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: RegistryTarget,
}

pub(super) async fn run(arguments: DeleteArguments) -> Result<(), Failure> {
    let registry = arguments.target.open().await?;
    let mut names = Vec::new();
    for name in &arguments.names {
        names.push(suggesting(&registry, &name.subject, numbered(&registry, name, arguments.permanent).await).await?);
    }

    let list: Vec<String> = names.iter().map(describe).collect();
    let verb = if arguments.permanent { "permanently delete" } else { "soft-delete" };
    confirm::destruction(&format!("{verb} {}", list.join(", ")), arguments.yes)?;

    for name in &names {
        let versions = suggesting(&registry, &name.subject, delete(&registry, name, arguments.permanent).await).await?;
        let object = json!({
            "subject": name.subject, "versions": versions, "permanent": arguments.permanent, "result": "deleted",
        });
        let noun = if versions.len() == 1 { "version" } else { "versions" };
        let sentence = format!("{verb}d {noun} {} of {}", output::numbers(&versions), output::escaped(&name.subject));
        output::changed(arguments.json, &object, &sentence)?;
    }
    Ok(())
}

/// Resolves `latest` to a version number before a deletion, because after each deletion `latest` refers to another,
/// live version.
async fn numbered(registry: &Registry, name: &VersionName, is_permanent: bool) -> Result<VersionName, Failure> {
    if name.version != Version::Latest {
        return Ok(name.clone());
    }
    if is_permanent {
        return Err(Failure::Usage(output::escaped(&format!(
            "--permanent needs the number of a version, since latest is always a live one: `highwater schema list {} --deleted` \
             shows the numbers",
            acl::quoted(&name.subject)
        ))));
    }
    let latest = registry.version(&name.subject, None, SoftDeleted::Exclude).await?;
    Ok(VersionName::new(latest.subject, Some(latest.version)))
}

fn describe(name: &VersionName) -> String {
    match name.number() {
        None => format!("all versions of {}", name.subject),
        Some(number) => format!("version {number} of {}", name.subject),
    }
}

async fn delete(registry: &Registry, name: &VersionName, is_permanent: bool) -> Result<Vec<i32>, Failure> {
    let version = name.number();
    match registry.delete(&name.subject, version, Deletion::Soft).await {
        Ok(_) if is_permanent => {}
        Err(error) if is_permanent && error.code().is_some_and(|code| ALREADY_DELETED.contains(&code)) => {}
        deleted => return Ok(deleted?),
    }
    Ok(registry.delete(&name.subject, version, Deletion::Permanent).await?)
}
