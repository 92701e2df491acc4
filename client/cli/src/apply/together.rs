//! Mistakes that show only when changes come together. The cluster checks each change against what it has now, and some not at all.

use std::collections::BTreeMap;

use highwater_client::Topic;
use highwater_protocol::capacity::{MAX_ACLS, MAX_QUOTAS, MAX_REPLICAS_PER_BROKER, MAX_USERS};

use super::document::Mistake;
use super::file::WantedCluster;

/// The peak numbers of users, ACLs, quotas and replicas during an `apply`: after all creations and before any deletion.
/// A number is 0 if it does not grow.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Totals {
    pub(super) users: usize,
    pub(super) acls: usize,
    pub(super) quotas: usize,
    /// A lower bound on the number of replicas: a partition count or replication factor that is left to the cluster's
    /// default counts as 1.
    pub(super) replicas: usize,
}

impl Totals {
    /// Returns a mistake for each total that exceeds the limits of a Highwater cluster with `nodes` nodes.
    pub(super) fn beyond_limits(&self, nodes: usize) -> Vec<Mistake> {
        let mut mistakes = Vec::new();
        for (what, total, limit) in [
            ("users", self.users, MAX_USERS),
            ("ACLs", self.acls, MAX_ACLS),
            ("quotas", self.quotas, MAX_QUOTAS),
            ("replicas", self.replicas, MAX_REPLICAS_PER_BROKER * nodes),
        ] {
            if total > limit {
                let text = format!("the cluster would have {total} {what}, and its limit is {limit}");
                mistakes.push(Mistake { at: None, text });
            }
        }
        mistakes
    }
}

/// Returns the number of replicas after the changes, or 0 if there are no more than now.
pub(super) fn total_replicas(wanted: &WantedCluster, existing: &BTreeMap<&String, &Topic>) -> usize {
    let mut added = 0;
    for (name, topic) in &wanted.topics {
        let now = existing.get(name);
        let partitions = topic.partitions.and_then(|(_, count)| usize::try_from(count).ok());
        let partitions = partitions.or(now.map(|now| now.partitions.len())).unwrap_or(1);
        let of_each = topic.replicas.map(|(_, count)| usize::from(count.unsigned_abs()));
        let of_each = of_each.or_else(|| Some(now?.partitions.first()?.replicas.len())).unwrap_or(1);
        added += (partitions * of_each).saturating_sub(now.map_or(0, |now| replica_count(now)));
    }
    if added == 0 { 0 } else { added + existing.values().map(|topic| replica_count(topic)).sum::<usize>() }
}

fn replica_count(topic: &Topic) -> usize {
    topic.partitions.iter().map(|partition| partition.replicas.len()).sum()
}

/// Returns the new topics whose names differ from that of another new one only in '.' and '_'.
pub(super) fn collisions(wanted: &WantedCluster, existing: &BTreeMap<&String, &Topic>) -> Vec<Mistake> {
    let mut names = BTreeMap::new();
    let mut mistakes = Vec::new();
    for (name, topic) in wanted.topics.iter().filter(|(name, _)| !existing.contains_key(name)) {
        if let Some(other) = names.insert(name.replace('.', "_"), name) {
            let why = "metrics do not distinguish '.' and '_'. Rename one of them";
            mistakes.push(Mistake::new(topic.at, format!("topic {name} collides with topic {other}: {why}")));
        }
    }
    mistakes
}
