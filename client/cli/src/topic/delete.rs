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
    /// Skip the last backup. Without this, a cluster with backups deletes a topic only after it has backed it up.
    #[arg(long)]
    no_backup: bool,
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
        let has_backups = super::remote::has_backups(&client.admin(), name).await;
        let mut object = json!({ "topic": name, "result": "deleted" });
        let mut sentence = format!("deleted topic {name}");
        if arguments.no_backup {
            client.admin().delete_topic_without_backup(name).await?;
        } else if let Some(warning) = client.admin().delete_topic_with_warning(name).await? {
            sentence += &format!(", but {}", output::escaped(&warning));
            object["warning"] = warning.into();
        }
        output::changed(arguments.json, &object, &sentence)?;
        if has_backups {
            super::remote::say_how_to_restore(&format!("--topic {name}"));
        }
    }
    Ok(())
}
