//! Aggregates over all topics, which the image updates with each change, so that no decision has to read all topics.
//!
//! Invariant: the summary is a function of the topics alone.

use std::collections::BTreeMap;

use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};

use super::partition::{Partition, Topic};

/// Counts and indexes over all topics. They are derived from the topics, so snapshots do not contain them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct TopicSummary {
    /// The replica counts of each node that has any replica.
    counts: BTreeMap<i32, ReplicaCounts>,
    /// For each topic with '.' or '_' in its name: the name as metrics spell it, and the real name.
    metric_names: RedBlackTreeSetSync<(String, String)>,
    /// The number of partitions with replicas to add or remove, for each topic that has such partitions.
    changing: RedBlackTreeMapSync<String, usize>,
}

/// The numbers of replicas and of preferred leaderships that are assigned to a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct ReplicaCounts {
    /// Number of partitions that have the node as their preferred leader.
    pub(super) leaders: usize,
    pub(super) replicas: usize,
}

impl TopicSummary {
    pub(super) fn counts(&self, node_id: i32) -> ReplicaCounts {
        self.counts.get(&node_id).copied().unwrap_or_default()
    }

    /// Returns the number of assigned replicas of all topics.
    pub(super) fn replicas(&self) -> usize {
        self.counts.values().map(|counts| counts.replicas).sum()
    }

    /// Finds a topic whose name is the same as this one to metrics, which do not distinguish '.' and '_'.
    pub(super) fn colliding(&self, name: &str) -> Option<&str> {
        let wanted = metric_name(name);
        let (found, topic) = self.metric_names.range((wanted.clone(), String::new())..).next()?;
        (*found == wanted).then_some(topic.as_str())
    }

    /// Returns the names of the topics with replicas to add or remove, sorted.
    pub(super) fn changing(&self) -> impl Iterator<Item = &String> {
        self.changing.keys()
    }

    pub(super) fn add_topic(&mut self, topic: &Topic) {
        if topic.name.contains(['.', '_']) {
            self.metric_names.insert_mut((metric_name(&topic.name), topic.name.clone()));
        }
        topic.partitions.iter().for_each(|partition| self.add_partition(&topic.name, partition));
    }

    pub(super) fn remove_topic(&mut self, topic: &Topic) {
        self.metric_names.remove_mut(&(metric_name(&topic.name), topic.name.clone()));
        topic.partitions.iter().for_each(|partition| self.remove_partition(&topic.name, partition));
    }

    pub(super) fn add_partition(&mut self, topic: &str, partition: &Partition) {
        for (position, node_id) in partition.nodes().enumerate() {
            let counts = self.counts.entry(node_id).or_default();
            counts.replicas += 1;
            counts.leaders += usize::from(position == 0);
        }
        if is_changing(partition) {
            let count = self.changing.get(topic).map_or(1, |count| count + 1);
            self.changing.insert_mut(topic.to_owned(), count);
        }
    }

    pub(super) fn remove_partition(&mut self, topic: &str, partition: &Partition) {
        for (position, node_id) in partition.nodes().enumerate() {
            let counts = self.counts.get_mut(&node_id).expect("the partition was added");
            counts.replicas -= 1;
            counts.leaders -= usize::from(position == 0);
            if counts.replicas == 0 {
                self.counts.remove(&node_id);
            }
        }
        if is_changing(partition) {
            match self.changing[topic] - 1 {
                0 => drop(self.changing.remove_mut(topic)),
                count => self.changing.insert_mut(topic.to_owned(), count),
            }
        }
    }
}

fn metric_name(topic: &str) -> String {
    topic.replace('.', "_")
}

fn is_changing(partition: &Partition) -> bool {
    !(partition.joining.is_empty() && partition.leaving.is_empty())
}
