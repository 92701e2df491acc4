//! `highwater limit`: limits what the topics and subjects with a prefix may take of the cluster.

use std::collections::BTreeMap;

use highwater_client::admin::{Admin, ChangeMode, PrefixLimit};
use highwater_common::json::status::LimitStatus;
use highwater_common::{prefix_limits, subscription, units};
use highwater_protocol::limit::Amount;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Commands for limits.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum LimitCommand {
    /// List limits, and how much of each is used.
    List(LimitListArguments),
    /// Set limits, as in `limit set shop. disk=500GiB retention.ms=..30d`.
    Set(LimitSetArguments),
    /// Remove limits.
    Delete(LimitDeleteArguments),
}

/// Arguments of `limit list`.
#[derive(clap::Args, Clone, Debug)]
pub struct LimitListArguments {
    #[command(flatten)]
    connect: Connect,
    /// List only the limits of this prefix.
    #[arg(value_parser = prefix_limits::prefix)]
    prefix: Option<String>,
    /// Print JSON, one object per limit.
    #[arg(long)]
    json: bool,
}

/// Arguments of `limit set`.
#[derive(clap::Args, Clone, Debug)]
pub struct LimitSetArguments {
    #[command(flatten)]
    connect: Connect,
    /// What the names of the topics and subjects begin with.
    #[arg(value_parser = prefix_limits::prefix)]
    prefix: String,
    /// For all of them together: disk (bytes of all replicas), partitions and schemas (bytes). For each topic: replicas or any
    /// setting, with a range such as 2..3 or ..30d, or the allowed words with commas between them.
    #[arg(required = true, value_name = "LIMIT=VALUE", value_parser = assignment)]
    limits: Vec<(String, String)>,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Arguments of `limit delete`.
#[derive(clap::Args, Clone, Debug)]
pub struct LimitDeleteArguments {
    #[command(flatten)]
    connect: Connect,
    /// The prefix, as in `limit set`.
    #[arg(value_parser = prefix_limits::prefix)]
    prefix: String,
    /// The limits to remove. By default all of them.
    #[arg(value_name = "LIMIT")]
    limits: Vec<String>,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs a command.
pub(crate) async fn run(command: LimitCommand) -> Result<(), Failure> {
    match command {
        LimitCommand::List(arguments) => list(arguments).await,
        LimitCommand::Set(arguments) => set(arguments).await,
        LimitCommand::Delete(arguments) => delete(arguments).await,
    }
}

fn assignment(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("write LIMIT=VALUE, as in disk=500GiB")?;
    let name = name.trim().to_lowercase();
    let value = prefix_limits::value(&name, value)?;
    Ok((name, value))
}

async fn set(arguments: LimitSetArguments) -> Result<(), Failure> {
    let mut changes = BTreeMap::new();
    for (name, value) in arguments.limits {
        if changes.insert(name.clone(), Some(value)).is_some() {
            return Err(Failure::Usage(format!("the limit {} is there twice", output::escaped(&name))));
        }
    }
    let admin = arguments.connect.client().await?.admin();
    alter(&admin, &arguments.prefix, &changes, arguments.json).await
}

async fn delete(arguments: LimitDeleteArguments) -> Result<(), Failure> {
    let prefix = &arguments.prefix;
    let admin = arguments.connect.client().await?.admin();
    let existing: Vec<String> = listed(&admin, Some(prefix)).await?.into_iter().map(|limit| limit.name).collect();

    let named: Vec<String> = arguments.limits.iter().map(|name| name.trim().to_lowercase()).collect();
    if let Some(name) = named.iter().find(|name| !existing.contains(name)) {
        let name = output::escaped(name);
        return Err(Failure::NotFound(format!("\"{prefix}\" has no limit {name}, only {}", existing.join(", "))));
    }

    let removed = if named.is_empty() { existing } else { named };
    alter(&admin, prefix, &removed.into_iter().map(|name| (name, None)).collect(), arguments.json).await
}

async fn alter(
    admin: &Admin,
    prefix: &str,
    changes: &BTreeMap<String, Option<String>>,
    is_json: bool,
) -> Result<(), Failure> {
    admin.alter_limits(prefix, changes, ChangeMode::Apply).await.map_err(explained)?;
    let object = json!({ "prefix": prefix, "limits": changes, "result": "changed" });
    output::changed(is_json, &object, &format!("changed the limits of \"{prefix}\""))
}

async fn list(arguments: LimitListArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let limits = listed(&admin, arguments.prefix.as_deref()).await?;
    if arguments.json {
        return limits.iter().try_for_each(|limit| output::object(&LimitStatus::from(limit)));
    }

    let mut rows = Vec::new();
    for limit in &limits {
        let value = prefix_limits::with_units(&limit.name, &limit.value);
        rows.push(vec![limit.prefix.clone(), limit.name.clone(), value, use_text(limit)]);
    }
    output::table(&["PREFIX", "LIMIT", "VALUE", "USED"], &rows)
}

/// Returns the limits of all prefixes, or of one that must have some.
async fn listed(admin: &Admin, prefix: Option<&str>) -> Result<Vec<PrefixLimit>, Failure> {
    let limits = admin.list_limits(prefix).await.map_err(explained)?;
    if let Some(prefix) = prefix
        && limits.is_empty()
    {
        let prefix = output::escaped(prefix);
        return Err(Failure::NotFound(format!(
            "\"{prefix}\" has no limits that you may see: try `highwater limit list`"
        )));
    }
    Ok(limits)
}

fn use_text(limit: &PrefixLimit) -> String {
    match limit.used {
        Some(count) if limit.name == Amount::Partitions.name() => count.to_string(),
        Some(bytes) => units::human_size(bytes.cast_signed()),
        None if limit.topics_outside.is_empty() => "-".to_owned(),
        None => format!("outside: {}", limit.topics_outside.join(", ")),
    }
}

fn explained(error: highwater_client::Error) -> Failure {
    if subscription::is_absent(&error) {
        return Failure::error(
            "limits need this release of Highwater on all nodes, and then `highwater cluster upgrade finish`",
        );
    }
    error.into()
}
