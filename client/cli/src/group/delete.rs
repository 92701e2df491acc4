//! `group delete`: deletes groups with their committed offsets.

use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::GroupNames;
use crate::{confirm, output};

/// Arguments of `group delete`.
#[derive(clap::Args, Clone, Debug)]
pub struct DeleteArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) groups: GroupNames,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per group.
    #[arg(long)]
    json: bool,
}

/// Runs `group delete`.
pub(super) async fn run(arguments: DeleteArguments) -> Result<(), Failure> {
    let list = arguments.groups.all().join(", ");
    let noun = if arguments.groups.all().len() == 1 { "group" } else { "groups" };
    let what = format!("delete the {noun} {list} with all committed offsets and kept dead letters");
    confirm::destruction(&what, arguments.yes)?;

    let client = arguments.connect.client().await?;
    for group in &arguments.groups.all() {
        client.admin().delete_group(group).await?;
        let object = json!({ "group": group, "result": "deleted" });
        output::changed(arguments.json, &object, &format!("deleted group {}", output::escaped(group)))?;
    }
    Ok(())
}
