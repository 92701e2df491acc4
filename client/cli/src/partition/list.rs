//! `partition list`: lists partitions with their leaders and replicas.

use highwater_client::{Partition, Topic};
use serde_json::json;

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
            output::object(&json!({
                "topic": topic, "partition": partition.index, "leader": partition.leader,
                "leader_epoch": partition.leader_epoch, "replicas": partition.replicas, "isr": partition.isr,
                "offline": partition.offline,
            }))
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
