//! `partition transfer-leader`: changes the leader of a partition.

use highwater_client::{Partition, TopicPartition};
use highwater_common::units;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Arguments of `partition transfer-leader`.
#[derive(clap::Args, Clone, Debug)]
pub struct TransferLeaderArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Name of the topic.
    pub(crate) topic: String,
    /// Number of the partition.
    #[arg(value_parser = units::number::<i32>(0))]
    partition: i32,
    /// Make the node with this id the leader (default: the next replica in sync).
    #[arg(long, value_name = "BROKER", value_parser = units::number::<i32>(0))]
    to: Option<i32>,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// Runs `partition transfer-leader`. Leadership returns to the first replica by itself, so the new leader becomes the first replica.
pub(super) async fn run(arguments: TransferLeaderArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let partition_id = TopicPartition::new(arguments.topic, arguments.partition);
    let topic = admin.describe_topic(&partition_id.topic).await?;
    let Some(partition) = topic.partitions.iter().find(|partition| partition.index == partition_id.partition) else {
        return Err(Failure::NotFound(format!("{} has no partition {}", partition_id.topic, partition_id.partition)));
    };
    if admin.reassignments().await?.iter().any(|moving| moving.partition == partition_id) {
        return Err(Failure::error("the partition is moving to other nodes: try again when it has moved"));
    }
    let next = match arguments.to {
        Some(broker) if partition.replicas.contains(&broker) => broker,
        Some(broker) => {
            let replicas = output::numbers(&partition.replicas);
            return Err(Failure::NotFound(format!(
                "node {broker} has no replica of the partition: nodes {replicas} have one"
            )));
        }
        None => next(partition).ok_or_else(|| {
            Failure::error(format!("cannot transfer the leadership of {partition_id}: no other replica is in sync"))
        })?,
    };
    if partition.replicas.first() != Some(&next) {
        admin.reassign(&partition_id, Some(&with_first(next, partition))).await?;
    }
    admin.elect_preferred_leaders(std::slice::from_ref(&partition_id)).await?;
    let TopicPartition { topic, partition } = partition_id;
    let object = json!({ "topic": topic, "partition": partition, "leader": next, "result": "changed" });
    output::changed(arguments.json, &object, &format!("node {next} is now the leader of {topic}-{partition}"))
}

/// Returns the next replica after the leader that is in sync.
fn next(partition: &Partition) -> Option<i32> {
    let leader = partition.replicas.iter().position(|broker| *broker == partition.leader);
    let from = leader.map_or(0, |leader| leader + 1);
    let mut round = partition.replicas.iter().cycle().skip(from).take(partition.replicas.len());
    round.find(|broker| **broker != partition.leader && partition.isr.contains(broker)).copied()
}

/// Returns the replicas in a new order, with `leader` first.
fn with_first(leader: i32, partition: &Partition) -> Vec<i32> {
    let others = partition.replicas.iter().copied().filter(|broker| *broker != leader);
    std::iter::once(leader).chain(others).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leadership_rotates_through_the_replicas_in_sync() {
        let partition = |leader, isr: &[i32]| Partition {
            index: 0,
            leader,
            leader_epoch: 0,
            replicas: vec![4, 5, 6],
            isr: isr.to_vec(),
            offline: Vec::new(),
        };
        assert_eq!(next(&partition(4, &[4, 5, 6])), Some(5));
        assert_eq!(next(&partition(4, &[4, 6])), Some(6));
        assert_eq!(next(&partition(6, &[4, 5, 6])), Some(4));
        assert_eq!(next(&partition(5, &[5])), None);
        assert_eq!(with_first(6, &partition(4, &[])), [6, 4, 5]);
    }
}
