//! `topic create`: creates topics.

use highwater_client::ErrorCode;
use highwater_client::admin::{Admin, NewTopic};
use highwater_common::units;
use serde_json::json;

use super::setting;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::TopicNames;
use crate::output;

/// Arguments of `topic create`.
#[derive(clap::Args, Clone, Debug)]
// Here, `--config` is a setting of the topic.
#[command(mut_arg("command_config", |argument| argument.visible_alias(None::<&str>)))]
pub struct CreateArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) topics: TopicNames,
    /// Create this many partitions (default: the node's num.partitions).
    #[arg(short, long, value_name = "N", value_parser = units::number::<i32>(1))]
    partitions: Option<i32>,
    /// Create this many replicas of each partition (default: the node's default.replication.factor).
    #[arg(short, long, alias = "replication-factor", value_name = "N", value_parser = units::number::<i16>(1))]
    replicas: Option<i16>,
    /// Set a setting of the topic, as in retention.ms=7d or segment.bytes=1GiB.
    #[arg(short, long = "config", visible_alias = "set", visible_short_alias = 's', value_name = "KEY=VALUE", value_parser = setting)]
    configs: Vec<(String, String)>,
    /// Succeed if the topic exists already.
    #[arg(long)]
    if_not_exists: bool,
    /// Check the request without creating topics.
    #[arg(long)]
    dry_run: bool,
    /// Print JSON, one object per topic.
    #[arg(long)]
    json: bool,
}

/// Warns about two replicas, which are no more available than one. The number may come from a default.
async fn warn_about_two_replicas(admin: &Admin, name: &str) {
    // The broker that answers may not know the new topic yet.
    let Ok(topic) = admin.describe_topic(name).await else { return };
    if topic.partitions.first().is_some_and(|partition| partition.replicas.len() == 2) {
        eprintln!(
            "{name} has 2 replicas: it rejects records while one of their nodes is down. Use --replicas 3 to survive that"
        );
    }
}

/// Runs `topic create`.
pub(super) async fn run(arguments: CreateArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    for name in &arguments.topics.all() {
        let mut topic = NewTopic::new(name);
        if let Some(partitions) = arguments.partitions {
            topic = topic.partitions(partitions);
        }
        if let Some(replicas) = arguments.replicas {
            topic = topic.replication(replicas);
        }
        topic = arguments.configs.iter().fold(topic, |topic, (key, value)| topic.config(key, value));

        let is_new = match client.admin().create_topic(topic, arguments.dry_run).await {
            Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) && arguments.if_not_exists => false,
            Err(error) => return Err(error.into()),
            Ok(()) => true,
        };

        let (result, sentence) = if !is_new {
            ("exists", format!("topic {name} exists"))
        } else if arguments.dry_run {
            ("created", format!("topic {name} can be created"))
        } else {
            ("created", format!("created topic {name}"))
        };
        let object = json!({ "topic": name, "result": result, "dry_run": arguments.dry_run });
        output::changed(arguments.json, &object, &sentence)?;
        if is_new && !arguments.dry_run {
            warn_about_two_replicas(&client.admin(), name).await;
        }
    }
    Ok(())
}
