//! `cluster config`: shows the settings of brokers, or changes them.

use highwater_client::admin::ConfigResource;
use highwater_common::{silence, units};
use serde::Serialize;

use super::reconfigure::{BrokerChanges, Brokers};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::{output, settings};

/// Arguments of `cluster config`.
#[derive(clap::Args, Clone, Debug)]
pub struct ConfigArguments {
    #[command(flatten)]
    connect: Connect,
    /// Show or change only the nodes with these ids (default: all).
    #[arg(value_name = "BROKER", value_parser = units::number::<i32>(0))]
    brokers: Vec<i32>,
    /// Show defaults too.
    #[arg(short, long)]
    all: bool,
    #[command(flatten)]
    changes: BrokerChanges,
    /// Check the changes without making them.
    #[arg(long, requires = "changes")]
    dry_run: bool,
    /// Confirm a change that deletes records, without a prompt. A script needs this for such a change.
    #[arg(short, long, requires = "changes")]
    yes: bool,
    /// Print JSON: one object per node, or one for the changes.
    #[arg(long)]
    json: bool,
}

/// The settings of one node in `cluster config --json`.
#[derive(Serialize)]
struct NodeSettings {
    broker: i32,
    configs: Vec<settings::ConfigObject>,
}

/// Runs `cluster config`.
pub(super) async fn run(arguments: ConfigArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let admin = client.admin();
    let cluster = admin.describe_cluster().await?;
    let all: Vec<i32> = cluster.brokers.iter().map(|broker| broker.id).collect();
    if let Some(unknown) = arguments.brokers.iter().find(|id| !all.contains(id)) {
        let all = output::numbers(&all);
        return Err(Failure::NotFound(format!("node {unknown} does not exist: the ids in the cluster are {all}")));
    }
    let are_named = !arguments.brokers.is_empty();
    let wanted = if !are_named {
        let silent = silence::silent_brokers(&client, &cluster).await;
        silent.iter().for_each(|(id, reason)| eprintln!("node {id} is unreachable: {reason}"));
        all.into_iter().filter(|id| !silent.contains_key(id)).collect()
    } else {
        arguments.brokers
    };
    if !arguments.changes.is_empty() {
        let brokers = Brokers { ids: &wanted, are_named };
        return arguments.changes.apply(&admin, brokers, arguments.dry_run, arguments.yes, arguments.json).await;
    }
    let mut rows = Vec::new();
    for broker in wanted {
        let mut configs = admin.describe_configs(&ConfigResource::Broker(broker), None, false).await?;
        configs.retain(|config| arguments.all || !config.is_default);
        if arguments.json {
            output::object(&NodeSettings { broker, configs: settings::objects(&configs) })?;
        }
        rows.extend(configs.iter().map(|config| [vec![broker.to_string()], settings::row(config)].concat()));
    }
    if arguments.json {
        return Ok(());
    }
    output::table(&[&["BROKER"], &settings::NAMES[..]].concat(), &rows)
}
