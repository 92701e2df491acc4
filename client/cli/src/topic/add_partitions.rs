//! `topic add-partitions`: adds partitions to a topic.

use highwater_client::admin::{ChangeMode, PartitionTotal};
use highwater_common::keys::BlockingThreads;
use highwater_common::{cleanup, units, wording};
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::TopicName;
use crate::{confirm, output};

/// Arguments of `topic add-partitions`.
#[derive(clap::Args, Clone, Debug)]
pub struct AddPartitionsArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) topic: TopicName,
    #[command(flatten)]
    count: Count,
    /// Check the request without adding partitions.
    #[arg(long)]
    dry_run: bool,
    /// Add partitions to a topic with keys, without a prompt. A script needs this only for a compacted topic.
    #[arg(short, long)]
    yes: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

#[derive(clap::Args, Clone, Copy, Debug)]
#[group(required = true, multiple = false)]
struct Count {
    /// Add this many partitions.
    #[arg(short, long, value_name = "N", value_parser = units::number::<i32>(1))]
    num: Option<i32>,
    /// Add partitions up to this total.
    #[arg(long, value_name = "N", value_parser = units::number::<i32>(1))]
    to: Option<i32>,
}

/// Runs `topic add-partitions`.
pub(super) async fn run(arguments: AddPartitionsArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let name = arguments.topic.get();
    let count = client.admin().describe_topic(name).await?.partitions.len();
    let total = match arguments.count.to {
        Some(total) => total,
        None => i32::try_from(count).unwrap_or(i32::MAX).saturating_add(arguments.count.num.unwrap_or(0)),
    };

    let admin = client.admin();
    admin.create_partitions(name, total, ChangeMode::DryRun).await?;
    let totals = [PartitionTotal { topic: name, total }];
    let warnings = cleanup::added_partitions_warnings(&client, &totals, &BlockingThreads).await;
    confirm::growth(&warnings, &format!("add partitions to {name}"), arguments.yes || arguments.dry_run)?;
    if !arguments.dry_run {
        admin.create_partitions(name, total, ChangeMode::Apply).await?;
    }

    let object = json!({ "topic": name, "partitions": total, "result": "changed", "dry_run": arguments.dry_run });
    let sentence = format!(
        "{name} {} {}",
        if arguments.dry_run { "could have" } else { "has" },
        wording::count(total, "partition")
    );
    output::changed(arguments.json, &object, &sentence)
}
