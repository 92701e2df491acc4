//! Changes the number of replicas of a topic, by moves of its partitions.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use highwater_client::admin::{Admin, NodeMode, Reassignment};
use highwater_client::{Broker, Partition, Topic, TopicPartition};

use crate::acl;
use crate::failure::Failure;

/// How long new partitions may take to get leaders.
const LEADERS_WITHIN: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Returns the brokers that each partition has once its move has ended.
pub(super) fn targets(topic: &Topic, moves: &[Reassignment]) -> Vec<Vec<i32>> {
    topic.partitions.iter().map(|partition| target(&topic.name, partition, moves)).collect()
}

fn target(topic: &str, partition: &Partition, moves: &[Reassignment]) -> Vec<i32> {
    for moving in moves {
        if moving.partition.topic == topic && moving.partition.partition == partition.index {
            return moving.replicas.iter().copied().filter(|id| !moving.removing.contains(id)).collect();
        }
    }
    partition.replicas.clone()
}

/// Returns the brokers that are not fenced, and not being removed.
pub(super) async fn live_brokers(admin: &Admin) -> Result<Vec<Broker>, Failure> {
    let cluster = admin.describe_cluster().await?;
    // Apache Kafka and older releases cannot describe nodes.
    let nodes = admin.describe_nodes().await.map(|all| all.nodes).unwrap_or_default();
    let leaving: Vec<i32> = nodes.iter().filter(|node| node.mode == NodeMode::Leaving).map(|node| node.id).collect();

    let mut brokers = cluster.brokers;
    brokers.retain(|broker| !cluster.fenced.contains(&broker.id) && !leaving.contains(&broker.id));
    Ok(brokers)
}

/// Starts the moves after which each of the topic's partitions has this many replicas.
pub(super) async fn set(admin: &Admin, name: &str, partitions: usize, replicas: usize) -> Result<(), Failure> {
    let topic = with_leaders(admin, name, partitions).await?;
    let brokers = live_brokers(admin).await?;
    let silent = silent_nodes(admin).await;
    let targets = targets(&topic, &admin.reassignments().await?);
    let mut load: BTreeMap<i32, usize> = BTreeMap::new();
    for id in targets.iter().flatten() {
        *load.entry(*id).or_default() += 1;
    }
    for (partition, mut target) in topic.partitions.iter().zip(targets).filter(|(_, target)| target.len() != replicas) {
        // The replicas that stay are those in sync, in their order.
        target.sort_by_key(|id| !partition.isr.contains(id));
        target.truncate(replicas);
        while target.len() < replicas {
            let next = next_broker(&brokers, &silent, &target, &load);
            let next = next.ok_or_else(|| Failure::error(format!("too few nodes are alive for {name}")))?;
            *load.entry(next).or_default() += 1;
            target.push(next);
        }
        admin.reassign(&TopicPartition::new(name, partition.index), Some(&target)).await?;
    }
    eprintln!("the replicas of {name} are moving: see `highwater partition list --topic {}`", acl::quoted(name));
    Ok(())
}

/// Returns the nodes that send no heartbeats. After a stop, it takes several seconds until they are fenced.
async fn silent_nodes(admin: &Admin) -> Vec<i32> {
    let nodes = admin.describe_nodes().await.map(|all| all.nodes).unwrap_or_default();
    nodes.iter().filter(|node| !node.is_alive).map(|node| node.id).collect()
}

/// Chooses the broker for a partition's next replica: one in the rack that the partition uses least, and within it the
/// one with the fewest replicas of the topic. The `silent` brokers, which are down, are a last resort.
fn next_broker(brokers: &[Broker], silent: &[i32], target: &[i32], load: &BTreeMap<i32, usize>) -> Option<i32> {
    let (used, free): (Vec<&Broker>, Vec<&Broker>) = brokers.iter().partition(|broker| target.contains(&broker.id));
    let best = free.into_iter().min_by_key(|broker| {
        let used_in_rack = used.iter().filter(|other| other.rack == broker.rack).count();
        (silent.contains(&broker.id), used_in_rack, load.get(&broker.id))
    });
    best.map(|broker| broker.id)
}

/// Waits until a topic has its new partitions, and leaders that new replicas can copy from.
async fn with_leaders(admin: &Admin, name: &str, partitions: usize) -> Result<Topic, Failure> {
    let deadline = Instant::now() + LEADERS_WITHIN;
    loop {
        let topic = admin.describe_topic(name).await?;
        if topic.partitions.len() >= partitions && topic.partitions.iter().all(|partition| partition.leader >= 0) {
            return Ok(topic);
        }
        if Instant::now() >= deadline {
            return Err(Failure::TimedOut(format!(
                "partitions of {name} have no leader: see `highwater cluster health`"
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
