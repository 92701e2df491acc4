//! Waits until partitions are led by their preferred leaders, for `cluster undrain` and `cluster balance`.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use highwater_client::Topic;
use highwater_client::admin::{Admin, ConfigResource, NodeMode, NodeStatus, Nodes};
use highwater_common::health::FREE_SPACE_FLOOR;
use highwater_common::wording;

use super::waiting::until;
use crate::failure::Failure;

/// How long to wait without any leadership returning to its preferred leader before failing. Leaderships begin to
/// return once a node has run for 10 to 15 s.
const STALL_TIME: Duration = Duration::from_secs(60);

/// Whose leaderships to wait for.
#[derive(Clone, Copy)]
pub(super) enum Awaited {
    /// One node, which may have yet to start.
    Node(i32),
    /// All nodes that are up and active, and whose disks are not full.
    ActiveNodes,
}

/// The partitions that their preferred leaders do not lead.
#[derive(Default, PartialEq, Eq, Debug)]
struct Missing {
    partitions: usize,
    /// Number of partitions whose preferred replica does not lead and is still copying records.
    catching_up: usize,
    nodes: BTreeSet<i32>,
}

/// Waits until the leaderships are back. Fails if they stop returning although their replicas are in sync.
pub(super) async fn wait(admin: &Admin, awaited: Awaited) -> Result<(), Failure> {
    let mut fewest = usize::MAX;
    let mut progressed = Instant::now();
    let mut stalled = None;
    until(admin, async |nodes, _| {
        if let Awaited::Node(id) = awaited
            && nodes.nodes.iter().any(|node| node.id == id && !node.is_alive)
        {
            progressed = Instant::now();
            return Some(format!("waiting for node {id} to start"));
        }
        let missing = match admin.list_topics().await {
            Ok(topics) => Missing::of(&topics, &awaited.ids(admin, nodes).await),
            Err(error) if error.is_retriable() => return Some(format!("waiting: {error}")),
            Err(error) => {
                stalled = Some(Failure::from(error));
                return None;
            }
        };

        if missing.partitions < fewest || missing.catching_up > 0 {
            fewest = missing.partitions;
            progressed = Instant::now();
        }
        if progressed.elapsed() >= STALL_TIME {
            stalled = Some(missing.failure());
            return None;
        }
        missing.progress()
    })
    .await?;
    stalled.map_or(Ok(()), Err)
}

impl Awaited {
    async fn ids(self, admin: &Admin, nodes: &Nodes) -> BTreeSet<i32> {
        if let Self::Node(id) = self {
            return BTreeSet::from([id]);
        }
        let mut ids = BTreeSet::new();
        for node in nodes.nodes.iter().filter(|node| node.is_alive && node.mode == NodeMode::Active) {
            if !is_full(admin, node).await {
                ids.insert(node.id);
            }
        }
        ids
    }
}

/// Whether a node is known to be below its floor of free space. It then takes no leaderships.
async fn is_full(admin: &Admin, node: &NodeStatus) -> bool {
    let names = [FREE_SPACE_FLOOR.to_owned()];
    let settings = admin.describe_configs(&ConfigResource::Broker(node.id), Some(&names), false).await;
    let floor = settings.ok().and_then(|mut settings| settings.pop()?.value?.parse::<i64>().ok());
    floor.zip(node.free_bytes).is_some_and(|(floor, free)| free < floor)
}

impl Missing {
    fn of(topics: &[Topic], node_ids: &BTreeSet<i32>) -> Self {
        let mut missing = Self::default();
        for partition in topics.iter().flat_map(|topic| &topic.partitions) {
            let Some(preferred) = partition.replicas.first() else { continue };
            if partition.leader == *preferred || !node_ids.contains(preferred) {
                continue;
            }
            let can_copy = partition.leader >= 0 && !partition.offline.contains(preferred);
            missing.partitions += 1;
            missing.catching_up += usize::from(can_copy && !partition.isr.contains(preferred));
            missing.nodes.insert(*preferred);
        }
        missing
    }

    /// Returns the progress line, or `None` if nothing is missing.
    fn progress(&self) -> Option<String> {
        let left = format!("{} left to return", wording::count(self.partitions, "leadership"));
        match (self.partitions, self.catching_up) {
            (0, _) => None,
            (_, 0) => Some(left),
            (_, replicas) => Some(format!("{left}, {} catching up", wording::count(replicas, "replica"))),
        }
    }

    fn failure(&self) -> Failure {
        let nodes: Vec<String> = self.nodes.iter().map(|id| format!("node {id}")).collect();
        Failure::error(format!(
            "{} did not return to {} within {} s: run `highwater cluster health` to see why. The cluster keeps trying",
            wording::count(self.partitions, "leadership"),
            nodes.join(", "),
            STALL_TIME.as_secs()
        ))
    }
}

#[cfg(test)]
mod tests {
    use highwater_client::Partition;

    use super::*;

    fn partition(leader: i32, replicas: &[i32], isr: &[i32], offline: &[i32]) -> Partition {
        let [replicas, isr, offline] = [replicas, isr, offline].map(<[i32]>::to_vec);
        Partition { index: 0, leader, leader_epoch: 1, replicas, isr, offline }
    }

    #[test]
    fn only_replicas_that_can_copy_count_as_catching_up() {
        let partitions = vec![
            partition(2, &[2, 1], &[1, 2], &[]),
            partition(1, &[3, 1], &[1, 3], &[]),
            partition(1, &[2, 1], &[1, 2], &[]),
            partition(1, &[2, 1], &[1], &[]),
            partition(1, &[2, 1], &[1], &[2]),
            partition(-1, &[2, 1], &[], &[]),
        ];
        let topic = Topic { name: "t".to_owned(), id: uuid::Uuid::nil(), is_internal: false, partitions };
        let missing = Missing::of(&[topic], &BTreeSet::from([2]));
        assert_eq!(missing.progress().as_deref(), Some("4 leaderships left to return, 1 replica catching up"));
        assert!(missing.failure().to_string().starts_with("4 leaderships did not return to node 2 within 60 s"));
    }
}
