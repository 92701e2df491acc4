//! `topic alter`: changes the settings of topics, or their number of partitions.

use highwater_client::Client;
use highwater_client::admin::{ChangeMode, ConfigChange, ConfigResource, PartitionTotal};
use highwater_common::keys::BlockingThreads;
use highwater_common::{cleanup, units};
use serde_json::json;

use super::{pair, setting};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::TopicNames;
use crate::{confirm, now_ms, output};

/// Arguments of `topic alter`.
#[derive(clap::Args, Clone, Debug)]
pub struct AlterArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) topics: TopicNames,
    #[command(flatten)]
    changes: TopicChanges,
    /// Check the changes without making them.
    #[arg(long)]
    dry_run: bool,
    /// Confirm a change that deletes records or moves keys, without a prompt. A script needs this to delete records, or to move the keys of a compacted topic.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per topic.
    #[arg(long)]
    json: bool,
}

#[derive(clap::Args, Clone, Debug)]
#[group(required = true, multiple = true)]
struct TopicChanges {
    /// Set a setting, as in retention.ms=7d or segment.bytes=1GiB.
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = setting)]
    set: Vec<(String, String)>,
    /// Reset a setting to its default.
    #[arg(short, long, value_name = "KEY")]
    unset: Vec<String>,
    /// Add a value to a setting that is a list.
    #[arg(long, value_name = "KEY=VALUE", value_parser = pair)]
    append: Vec<(String, String)>,
    /// Remove a value from a setting that is a list.
    #[arg(long, value_name = "KEY=VALUE", value_parser = pair)]
    subtract: Vec<(String, String)>,
    /// Add partitions up to this total, as `topic add-partitions --to` does.
    #[arg(short, long, value_name = "N", value_parser = units::number::<i32>(1))]
    partitions: Option<i32>,
}

/// Runs `topic alter`. No topic changes before the cluster has checked all changes, and the user has confirmed them.
pub(super) async fn run(arguments: AlterArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let admin = client.admin();
    let partitions = arguments.changes.partitions;
    let changes = arguments.changes.list();
    let names = arguments.topics.all();

    let mut deletions = Vec::new();
    let mut totals = Vec::new();
    for name in &names {
        let resource = ConfigResource::Topic(name.clone());
        if let Some(total) = partitions {
            admin.create_partitions(name, total, ChangeMode::DryRun).await?;
            totals.push(PartitionTotal { topic: name, total });
        }
        if !changes.is_empty() {
            check_names(&client, &resource, &changes).await?;
            admin.alter_configs(&resource, &changes, true).await?;
            deletions.extend(cleanup::warnings(&admin, &[(&resource, &changes)], now_ms()).await);
        }
    }
    let mut moves = cleanup::added_partitions_warnings(&client, &totals, &BlockingThreads).await;

    let noun = if names.len() == 1 { "topic" } else { "topics" };
    let what = format!("change {noun} {}", names.join(", "));
    let yes = arguments.yes || arguments.dry_run;
    if deletions.is_empty() {
        confirm::growth(&moves, &what, yes)?;
    } else {
        deletions.append(&mut moves.texts);
        confirm::deletion(&deletions, &what, yes)?;
    }

    for name in &names {
        if !changes.is_empty() && !arguments.dry_run {
            admin.alter_configs(&ConfigResource::Topic(name.clone()), &changes, false).await?;
        }
        if let Some(total) = partitions.filter(|_| !arguments.dry_run) {
            admin.create_partitions(name, total, ChangeMode::Apply).await?;
        }

        let object = json!({ "topic": name, "result": "changed", "dry_run": arguments.dry_run });
        let sentence = format!("{} {name}", if arguments.dry_run { "could change" } else { "changed" });
        output::changed(arguments.json, &object, &sentence)?;
    }
    Ok(())
}

/// Rejects unknown names of settings to reset, which brokers ignore.
async fn check_names(client: &Client, resource: &ConfigResource, changes: &[ConfigChange]) -> Result<(), Failure> {
    let mut unset = Vec::new();
    for change in changes {
        if let ConfigChange::Unset(key) = change {
            unset.push(key.clone());
        }
    }
    if unset.is_empty() {
        return Ok(());
    }
    let known = client.admin().describe_configs(resource, None, false).await?;
    match unset.iter().find(|key| known.iter().all(|entry| entry.name != **key)) {
        Some(key) => Err(Failure::Usage(format!("unknown topic setting {key}"))),
        None => Ok(()),
    }
}

impl TopicChanges {
    fn list(self) -> Vec<ConfigChange> {
        let set = self.set.into_iter().map(|(key, value)| ConfigChange::Set(key, value));
        let unset = self.unset.into_iter().map(ConfigChange::Unset);
        let append = self.append.into_iter().map(|(key, value)| ConfigChange::Append(key, value));
        let subtract = self.subtract.into_iter().map(|(key, value)| ConfigChange::Subtract(key, value));
        set.chain(unset).chain(append).chain(subtract).collect()
    }
}
