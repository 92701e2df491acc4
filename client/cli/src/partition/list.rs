//! `partition list`: lists partitions with their leaders and replicas.

use highwater_client::{Partition, Topic};
use highwater_common::json::status::PartitionStatus;
use serde::Serialize;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Arguments of `partition list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Show only partitions of this topic.
    #[arg(short, long)]
    pub(crate) topic: Option<String>,
    /// Show only partitions with replicas that are not in sync.
    #[arg(long)]
    under_replicated: bool,
    /// Show only partitions without a leader.
    #[arg(long, conflicts_with = "under_replicated")]
    leaderless: bool,
    /// Print JSON, one object per partition.
    #[arg(long)]
    json: bool,
}

impl ListArguments {
    fn matches(&self, partition: &Partition) -> bool {
        let lacks_replicas = partition.isr.len() < partition.replicas.len();
        (!self.under_replicated || lacks_replicas) && (!self.leaderless || partition.leader < 0)
    }
}

/// A partition in `partition list --json`.
#[derive(Serialize)]
struct ListedPartition<'a> {
    topic: &'a str,
    #[serde(flatten)]
    partition: PartitionObject<'a>,
}

/// The leader and the replicas of a partition, for `--json`.
#[derive(Serialize)]
pub(crate) struct PartitionObject<'a> {
    partition: i32,
    leader: i32,
    leader_epoch: i32,
    #[serde(flatten)]
    status: PartitionStatus,
    isr: &'a [i32],
    offline: &'a [i32],
}

impl<'a> From<&'a Partition> for PartitionObject<'a> {
    fn from(partition: &'a Partition) -> Self {
        Self {
            partition: partition.index,
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            status: partition.into(),
            isr: &partition.isr,
            offline: &partition.offline,
        }
    }
}

/// Runs `partition list`.
pub(super) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let topics = match &arguments.topic {
        Some(topic) => vec![admin.describe_topic(topic).await?],
        None => admin.list_topics().await?,
    };

    let mut partitions: Vec<(String, Partition)> = Vec::new();
    for Topic { name, partitions: all, .. } in topics {
        let matching = all.into_iter().filter(|partition| arguments.matches(partition));
        partitions.extend(matching.map(|partition| (name.clone(), partition)));
    }

    if arguments.json {
        return partitions.iter().try_for_each(|(topic, partition)| {
            output::object(&ListedPartition { topic, partition: partition.into() })
        });
    }

    let mut rows = Vec::new();
    for (topic, partition) in &partitions {
        rows.push(vec![
            topic.clone(),
            partition.index.to_string(),
            if partition.leader < 0 { "none".to_owned() } else { partition.leader.to_string() },
            partition.leader_epoch.to_string(),
            output::numbers(&partition.replicas),
            output::numbers(&partition.isr),
        ]);
    }
    let names = ["TOPIC", "PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR"];
    output::table(&names, &rows)
}
