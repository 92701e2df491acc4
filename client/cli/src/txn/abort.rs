//! `txn abort`: aborts a transaction through its coordinator.

use clap::builder::NonEmptyStringValueParser;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, output};

/// Arguments of `txn abort`.
#[derive(clap::Args, Clone, Debug)]
pub struct AbortArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Transactional id.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(crate) id: String,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// Runs `txn abort`.
pub(super) async fn run(arguments: AbortArguments) -> Result<(), Failure> {
    let id = &arguments.id;
    confirm::destruction(&format!("abort the transaction of {id} and fence its producer"), arguments.yes)?;
    let admin = arguments.connect.client().await?.admin();
    let (result, sentence) = if admin.abort_transaction(id).await? {
        ("aborted", format!("aborted the transaction of {id}; its producer must be restarted"))
    } else if admin.describe_transaction(id).await?.state.name().starts_with("Prepare") {
        let advice = "`highwater txn describe` shows the partitions that it waits for";
        ("unchanged", format!("the result of {id} is decided, and cannot be changed; {advice}"))
    } else {
        ("unchanged", format!("{id} has no open transaction; nothing was changed"))
    };
    output::changed(arguments.json, &json!({ "id": id, "result": result }), &output::escaped(&sentence))
}
