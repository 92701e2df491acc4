//! Warns of moves after which the loss of one rack stops a partition.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::TopicPartition;
use highwater_client::admin::{Admin, PartitionMove};
use highwater_common::wording;

use crate::failure::Failure;

/// The rack of each broker that has one.
pub(crate) struct Racks(BTreeMap<i32, String>);

impl Racks {
    pub(crate) async fn of(admin: &Admin) -> Result<Self, Failure> {
        let brokers = admin.describe_cluster().await?.brokers;
        Ok(Self(brokers.into_iter().filter_map(|broker| Some((broker.id, broker.rack?))).collect()))
    }

    /// Prints the warnings about a plan on standard error.
    pub(crate) fn warn_of_plan(&self, moves: &[PartitionMove]) {
        self.warn(moves.iter().map(|moving| (&moving.partition, &moving.from[..], &moving.to[..])));
    }

    /// Warns on standard error if moves make partitions depend on one rack. Each move is a partition with its brokers
    /// before and after.
    pub(crate) fn warn<'a>(&self, moves: impl IntoIterator<Item = (&'a TopicPartition, &'a [i32], &'a [i32])>) {
        let mut by_rack: BTreeMap<&str, Vec<&TopicPartition>> = BTreeMap::new();
        for (partition, from, to) in moves {
            for rack in self.needed(to).difference(&self.needed(from)) {
                by_rack.entry(rack).or_default().push(partition);
            }
        }
        for (rack, partitions) in by_rack {
            eprintln!(
                "warning: afterwards, the loss of rack {} stops {}, such as {}: the other racks have no majority of the replicas. Use nodes in three racks to survive that",
                rack.escape_debug(),
                wording::count(partitions.len(), "partition"),
                partitions[0]
            );
        }
    }

    /// Returns the racks that hold several of the replicas on `brokers`, and whose failure would leave the partition
    /// without a quorum.
    fn needed(&self, brokers: &[i32]) -> BTreeSet<&str> {
        let racks: Vec<&str> = brokers.iter().filter_map(|broker| self.0.get(broker)).map(String::as_str).collect();

        let mut needed = BTreeSet::new();
        for &rack in &racks {
            let replicas = racks.iter().filter(|other| **other == rack).count();
            let has_other_racks = self.0.values().any(|other| other != rack);
            if replicas > 1 && replicas * 2 >= brokers.len() && has_other_racks {
                needed.insert(rack);
            }
        }
        needed
    }
}
