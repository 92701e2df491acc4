//! Disks that are filling. These are only warnings, so that they hold up no restart or upgrade.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use highwater_client::Topic;
use highwater_client::admin::{Admin, LogDir, NodeDisk, NodeStatus};
use highwater_text::terminal::escaped;
use serde::Serialize;
use tokio::time::timeout;

use crate::silence::ANSWER_TIMEOUT;
use crate::units::{human_duration, human_size};

/// The maximum number of topics that the warning about a disk names.
const NAMED_TOPICS: usize = 3;

/// A disk of a node. Sizes are those that `df` shows.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DiskStatus {
    /// The id of the node.
    node: i32,
    /// Whether the disk holds only the node's journal. Otherwise it holds the data directory.
    is_journal: bool,
    /// The node's directory on the disk.
    path: String,
    total_bytes: i64,
    used_bytes: i64,
    free_bytes: i64,
    used_percent: i32,
    /// The time until the node rejects records at the recent rate. Null if the disk is not filling steadily.
    time_to_full_ms: Option<i64>,
    /// Whether the disk is so full, or fills so fast, that the health check warns about it.
    needs_space: bool,
}

impl DiskStatus {
    /// Returns the status of each of a node's disks.
    pub fn of_node(node: i32, disks: &[NodeDisk]) -> Vec<Self> {
        let status = |disk: &NodeDisk| Self {
            node,
            is_journal: disk.is_journal,
            path: disk.path.clone(),
            total_bytes: disk.total_bytes,
            used_bytes: disk.used_bytes,
            free_bytes: disk.free_bytes,
            used_percent: disk.used_percent().into(),
            time_to_full_ms: disk.time_to_full.and_then(|time| time.as_millis().try_into().ok()),
            needs_space: disk.needs_space,
        };
        disks.iter().map(status).collect()
    }
}

/// Asks the nodes that are alive for their disks, and returns these by node id. A node that does not answer in time, or
/// runs an older release, has none.
pub async fn of_nodes(admin: &Admin, nodes: &[NodeStatus]) -> BTreeMap<i32, Vec<NodeDisk>> {
    let ids: Vec<i32> = nodes.iter().filter(|node| node.is_alive).map(|node| node.id).collect();
    let answers = join_all(ids.clone().into_iter().map(|id| of_node(admin, id))).await;
    ids.into_iter().zip(answers).collect()
}

/// Asks a node for its disks. Returns none if it does not report them in time.
pub(super) async fn of_node(admin: &Admin, node: i32) -> Vec<NodeDisk> {
    let Ok(Ok(disks)) = timeout(ANSWER_TIMEOUT / 2, admin.node_disks(node)).await else { return Vec::new() };
    disks
}

/// Returns the warning about a disk that needs space. It names only topics among `visible`, which are those that the
/// client may describe.
pub(super) fn warning(node: i32, disk: &NodeDisk, dirs: &[LogDir], visible: &[Topic]) -> String {
    let kind = if disk.is_journal { "journal" } else { "data" };
    let mut text = format!(
        "the {kind} disk of node {node} ({}) is {}% used, with {} of {} free",
        escaped(&disk.path),
        disk.used_percent(),
        human_size(disk.free_bytes),
        human_size(disk.total_bytes)
    );
    if let Some(time) = disk.time_to_full {
        text += &format!(", and will be full in {} at the recent rate", human_duration(time));
    }
    if disk.is_journal {
        return text + ": add space, or remove the files of other programs. Deleting records frees nothing there";
    }

    let replicas = dirs.iter().flat_map(|dir| &dir.replicas);
    let sizes = replicas.map(|replica| (replica.topic.as_str(), replica.bytes));
    let names: BTreeSet<&str> = visible.iter().map(|topic| topic.name.as_str()).collect();
    text += &topic_sizes(sizes, &names);
    text + ". Add space, lower the retention of a topic, or run `highwater cluster balance`. `highwater top` shows who \
            writes"
}

/// Says how much space all replicas use, and names the largest of the `visible` topics. `replicas` has the topic and
/// the size in bytes of each replica. The text is empty if they use no space.
fn topic_sizes<'a>(replicas: impl Iterator<Item = (&'a str, i64)>, visible: &BTreeSet<&str>) -> String {
    let mut by_topic: BTreeMap<&str, i64> = BTreeMap::new();
    for (topic, bytes) in replicas {
        let sum = by_topic.entry(topic).or_default();
        *sum = sum.saturating_add(bytes);
    }
    let total = by_topic.values().copied().fold(0, i64::saturating_add);
    if total <= 0 {
        return String::new();
    }

    let mut largest: Vec<(&str, i64)> = by_topic.into_iter().collect();
    largest.retain(|&(topic, bytes)| bytes > 0 && visible.contains(topic));
    largest.sort_by_key(|&(_, bytes)| Reverse(bytes));
    largest.truncate(NAMED_TOPICS);
    let named: Vec<String> =
        largest.into_iter().map(|(topic, bytes)| format!("{} {}", escaped(topic), human_size(bytes))).collect();

    let text = format!("; topics use {} of it", human_size(total));
    if named.is_empty() { text } else { format!("{text} (largest: {})", named.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_visible_topics_are_named() {
        let replicas = [("a", 1), ("b", 20), ("c", 30), ("b", 20), ("d", 5), ("secret", 100)];
        let text = |visible: &[&str]| topic_sizes(replicas.into_iter(), &visible.iter().copied().collect());
        assert_eq!(text(&["a", "b", "c", "d"]), "; topics use 176 B of it (largest: b 40 B, c 30 B, d 5 B)");
        assert_eq!(text(&[]), "; topics use 176 B of it");
    }
}
