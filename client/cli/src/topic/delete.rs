//! `topic delete`: deletes topics with their records.

use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::TopicNames;
use crate::{confirm, output};

/// Arguments of `topic delete`.
#[derive(clap::Args, Clone, Debug)]
pub struct DeleteArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) topics: TopicNames,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per topic.
    #[arg(long)]
    json: bool,
}

/// Runs `topic delete`.
pub(super) async fn run(arguments: DeleteArguments) -> Result<(), Failure> {
    let list = arguments.topics.all().join(", ");
    let noun = if arguments.topics.all().len() == 1 { "topic" } else { "topics" };
    confirm::destruction(&format!("delete the {noun} {list} with all records"), arguments.yes)?;
    let client = arguments.connect.client().await?;
    for name in &arguments.topics.all() {
        client.admin().delete_topic(name).await?;
        let object = json!({ "topic": name, "result": "deleted" });
        output::changed(arguments.json, &object, &format!("deleted topic {name}"))?;
    }
    super::remote::say_what_remains(&client.admin()).await;
    Ok(())
}
