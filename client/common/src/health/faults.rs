//! Problems that do not pass by themselves: refused data directories, lost replicas, and replicas that differ from their leaders.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::admin::{NodeMode, NodeRefusal, Nodes, ReplicaFault};
use highwater_client::{Partition, Topic};

use super::causes::Symptoms;
use super::{Cause, Problem};
use crate::wording;

/// The faults that nodes report and that need an operator. It is empty for Apache Kafka and older releases.
#[derive(Default)]
pub(super) struct Faults {
    /// The brokers that have exited, each with the reason.
    pub(super) refusals: BTreeMap<i32, NodeRefusal>,
    /// The voters of the controller that have never registered: the first nodes of a new cluster, while they start.
    pub(super) unregistered: Vec<i32>,
    /// The brokers with a disk that does not respond.
    pub(super) stuck: BTreeSet<i32>,
    /// Slow disks, broken links, second clusters, wrong addresses and too little memory.
    pub(super) of_progress: Vec<Problem>,
    /// The brokers with unusable replicas, by topic and partition.
    pub(super) replicas: BTreeMap<String, BTreeMap<i32, Vec<(i32, ReplicaFault)>>>,
}

impl Faults {
    pub(super) fn of(nodes: &Nodes) -> Self {
        let refusals = nodes.nodes.iter().filter_map(|node| Some((node.id, node.refusal?))).collect();
        let mut faults = Self { refusals, ..Self::default() };
        for node in &nodes.nodes {
            if node.has_stuck_disk {
                faults.stuck.insert(node.id);
            }
            if node.is_voter && node.mode == NodeMode::Joining {
                faults.unregistered.push(node.id);
            }
        }
        for replica in &nodes.unusable_replicas {
            let topic = faults.replicas.entry(replica.partition.topic.clone()).or_default();
            topic.entry(replica.partition.partition).or_default().push((replica.node, replica.fault));
        }
        faults
    }

    /// Whether a broker is known to make too little progress for this cause.
    pub(super) fn has_problem(&self, kind: Cause, broker: i32) -> bool {
        self.of_progress.iter().any(|problem| problem.kind == kind && problem.brokers.contains(&broker))
    }

    /// The unusable replicas of a partition.
    pub(super) fn of_partition(&self, topic: &Topic, partition: &Partition) -> &[(i32, ReplicaFault)] {
        self.replicas.get(&topic.name).and_then(|topic| topic.get(&partition.index)).map_or(&[], Vec::as_slice)
    }
}

impl Symptoms {
    /// Returns the problems that need an operator, such as stuck disks and unusable replicas, the most urgent first.
    pub(super) fn lasting_problems(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (id, refusal) in &self.faults.refusals {
            if self.silent.contains_key(id) {
                problems.push(refused_directory(*id, *refusal));
            }
        }
        for id in &self.faults.stuck {
            if self.silent.contains_key(id) {
                problems.push(stuck_disk(*id));
            }
        }
        for fault in [ReplicaFault::Conflict, ReplicaFault::Replaced, ReplicaFault::Offline] {
            problems.extend(self.unusable_replicas(fault));
        }
        problems.extend(self.faults.of_progress.iter().cloned());
        problems
    }

    /// Returns the brokers whose replica of a partition needs an operator because of this fault.
    fn brokers_with(&self, fault: ReplicaFault, topic: &Topic, partition: &Partition) -> Vec<i32> {
        // While a partition has a leader, the cluster replaces its other replicas by itself.
        if fault != ReplicaFault::Conflict && partition.leader >= 0 {
            return Vec::new();
        }

        let replicas = self.faults.of_partition(topic, partition).iter();
        replicas.filter(|(_, own)| *own == fault).map(|(broker, _)| *broker).collect()
    }

    fn unusable_replicas(&self, fault: ReplicaFault) -> Option<Problem> {
        let mut brokers = BTreeSet::new();
        for topic in &self.topics {
            for partition in &topic.partitions {
                brokers.extend(self.brokers_with(fault, topic, partition));
            }
        }
        let brokers: Vec<i32> = brokers.into_iter().collect();
        let named = format!("node{} {}", if brokers.len() == 1 { "" } else { "s" }, wording::ranges(&brokers));

        let (kind, cause, symptom, advice) = match fault {
            ReplicaFault::Conflict => (
                Cause::Conflict,
                format!("replicas on {named} have committed records that differ from the others"),
                "diverged logs",
                "Their files are kept. To choose which replica to keep, see `highwater partition recover --dry-run`",
            ),
            ReplicaFault::Replaced => (
                Cause::Lost,
                format!("the data directory of {named} was replaced"),
                "no majority any more",
                "If the earlier directory still exists with its journal, for example on a volume that was not mounted, run `highwater recover-cluster --rejoin` on it, and start its node with it. After that, or if the directory is lost, see `highwater partition recover --dry-run`",
            ),
            _ => (
                Cause::Lost,
                format!("logs on {named} cannot be used"),
                "no leader",
                "Check /readyz on the node for the reason. Restart the node once its disk works and has free space. If a log is damaged, see `highwater partition recover --dry-run`",
            ),
        };
        let effect = self.count(symptom, |topic, partition| !self.brokers_with(fault, topic, partition).is_empty())?;
        Some(Problem { kind, brokers, cause, effects: vec![effect], advice: advice.to_owned() })
    }
}

pub(super) fn stuck_disk(broker: i32) -> Problem {
    Problem {
        kind: Cause::DiskStuck,
        brokers: vec![broker],
        cause: format!("a disk of node {broker} does not respond"),
        effects: Vec::new(),
        advice: "Check the disks of its data directory and its journal. The node resumes automatically once they respond. Until then, other nodes lead its partitions if they have a majority. Kill the node and start it on a new disk only if the old disk is lost".to_owned(),
    }
}

fn refused_directory(broker: i32, refusal: NodeRefusal) -> Problem {
    let rejoin = "run `highwater recover-cluster --rejoin` on this directory, and start the node";
    let (reason, advice) = match refusal {
        NodeRefusal::OldCopy => {
            ("is an old copy", format!("Start it with its newer directory. If that is lost, {rejoin}"))
        }
        NodeRefusal::Conflict => (
            "may have acknowledged records that the cluster has continued without",
            format!("Do not delete the directory: {rejoin}"),
        ),
        _ => (
            "was replaced, or belongs elsewhere",
            format!("Check the node's log for the cause. If the node has no other directory, {rejoin}"),
        ),
    };
    let cause = format!("node {broker} has exited, because its data directory {reason}");
    Problem { kind: Cause::Refused, brokers: vec![broker], cause, effects: Vec::new(), advice }
}
