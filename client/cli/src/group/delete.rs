//! `group delete`: deletes groups with their committed offsets.

use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, output};

/// Arguments of `group delete`.
#[derive(clap::Args, Clone, Debug)]
pub struct DeleteArguments {
    #[command(flatten)]
    connect: Connect,
    /// Ids of groups without active members.
    #[arg(required = true, value_name = "GROUP")]
    groups: Vec<String>,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per group.
    #[arg(long)]
    json: bool,
}

/// Runs `group delete`.
pub(super) async fn run(arguments: DeleteArguments) -> Result<(), Failure> {
    let list = arguments.groups.join(", ");
    let noun = if arguments.groups.len() == 1 { "group" } else { "groups" };
    confirm::destruction(&format!("delete the {noun} {list} with all committed offsets"), arguments.yes)?;
    let client = arguments.connect.client().await?;
    for group in &arguments.groups {
        client.admin().delete_group(group).await?;
        let object = json!({ "group": group, "result": "deleted" });
        output::changed(arguments.json, &object, &format!("deleted group {}", output::escaped(group)))?;
    }
    Ok(())
}
