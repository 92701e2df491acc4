//! `partition move`: moves a partition to other brokers.

use std::time::Duration;

use highwater_client::TopicPartition;
use highwater_client::admin::Admin;
use highwater_common::units;
use serde_json::json;
use tokio::time::Instant;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;
use crate::racks::Racks;

/// How often a move is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Arguments of `partition move`.
#[derive(clap::Args, Clone, Debug)]
pub struct MoveArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Name of the topic.
    pub(crate) topic: String,
    /// Number of the partition.
    #[arg(value_parser = units::number::<i32>(0))]
    partition: i32,
    /// Put the replicas on the nodes with these ids, separated by commas, the preferred leader first.
    #[arg(long, value_name = "BROKERS", required = true, value_delimiter = ',', value_parser = units::number::<i32>(0))]
    to: Vec<i32>,
    /// Wait until the partition has moved.
    #[arg(long)]
    wait: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// How long to wait for a leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs `partition move`.
pub(super) async fn run(arguments: MoveArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let partition = TopicPartition::new(arguments.topic, arguments.partition);
    let from = wait_for_leader(&admin, &partition).await?;
    // A client may move partitions without the right to describe the cluster.
    if let Ok(racks) = Racks::of(&admin).await {
        racks.warn([(&partition, &from[..], &arguments.to[..])]);
    }
    if arguments.to.len() == 2 && from.len() != 2 {
        eprintln!(
            "warning: with two replicas, {partition} stops while one of their nodes is down. Use three to survive that"
        );
    }
    admin.reassign(&partition, Some(&arguments.to)).await?;
    while arguments.wait && admin.reassignments().await?.iter().any(|moving| moving.partition == partition) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let (result, done) = if arguments.wait { ("moved", "is now on") } else { ("moving", "is moving to") };
    let TopicPartition { topic, partition } = partition;
    let object = json!({ "topic": topic, "partition": partition, "replicas": arguments.to, "result": result });
    let brokers = output::numbers(&arguments.to);
    output::changed(arguments.json, &object, &format!("{topic}-{partition} {done} nodes {brokers}"))
}

/// Waits for a leader, which the new replicas copy the log from. Without one the partition cannot move. Returns
/// the brokers of its replicas.
async fn wait_for_leader(admin: &Admin, partition: &TopicPartition) -> Result<Vec<i32>, Failure> {
    let deadline = Instant::now() + LEADER_TIMEOUT;
    loop {
        let topic = admin.describe_topic(&partition.topic).await?;
        let found = topic.partitions.iter().find(|listed| listed.index == partition.partition);
        if found.is_none_or(|listed| listed.leader >= 0) {
            // If the partition does not exist, the controller rejects the move.
            return Ok(found.map(|listed| listed.replicas.clone()).unwrap_or_default());
        }
        if Instant::now() >= deadline {
            let TopicPartition { topic, partition } = partition;
            return Err(Failure::error(format!(
                "{topic}-{partition} cannot move without a leader: start the nodes of its replicas. If most of them are permanently lost, see `highwater partition recover {topic} {partition} --dry-run`"
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
