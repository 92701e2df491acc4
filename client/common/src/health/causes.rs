//! Finds the causes behind what the brokers report. Each symptom belongs to one cause: to silent brokers if they explain it.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::admin::{ClusterDescription, Quorum, ReplicaFault};
use highwater_client::{Kind, Partition, Topic};

use super::faults::Faults;
use super::{Cause, Problem};
use crate::wording;

/// The maximum number of topics, and of reasons for unreachable brokers, that a problem lists.
const EXAMPLES: usize = 3;

/// What the brokers report.
pub(super) struct Symptoms {
    pub(super) cluster: ClusterDescription,
    pub(super) topics: Vec<Topic>,
    /// The silent brokers, each with the reason.
    pub(super) silent: BTreeMap<i32, String>,
    /// `None` if the controller did not answer in time.
    pub(super) quorum: Option<highwater_client::Result<Quorum>>,
    /// The problems of disks.
    pub(super) disks: Vec<Problem>,
    /// What needs an operator.
    pub(super) faults: Faults,
}

impl Symptoms {
    /// Returns the problems, the most urgent first.
    pub(super) fn problems(mut self) -> Vec<Problem> {
        // Apache Kafka before 4.0 does not list fenced brokers.
        let with_replicas: BTreeSet<i32> =
            self.partitions().flat_map(|partition| &partition.replicas).copied().collect();
        for id in with_replicas {
            let is_listed = self.cluster.brokers.iter().any(|broker| broker.id == id);
            if !is_listed {
                self.silent.insert(id, "it has replicas, but is not registered".to_owned());
            }
        }
        for id in &self.faults.unregistered {
            self.silent.entry(*id).or_insert_with(|| "it has not joined yet".to_owned());
        }

        let mut problems = self.lasting_problems();
        problems.extend(self.silent());
        problems.extend(self.no_controller());
        problems.extend(self.no_leader());
        problems.extend(self.disks.iter().cloned());
        problems.extend(self.behind());
        problems.extend(self.denied());
        problems
    }

    fn silent(&self) -> Option<Problem> {
        let brokers: Vec<i32> = self.silent.keys().copied().collect();
        let (id, reason) = self.silent.first_key_value()?;
        let cause = if brokers.len() == 1 {
            format!("node {id} is down ({reason})")
        } else {
            let reasons = self.silent.iter().map(|(id, reason)| format!("{id}: {reason}"));
            format!("nodes {} are down ({})", wording::ranges(&brokers), examples(reasons, "; "))
        };

        let no_controller = self.lacks_controller().then(|| "the cluster has no controller".to_owned());
        let leaderless =
            self.count("no leader", |_, partition| self.is_affected(partition) && self.is_unled(partition));
        let weakened = self
            .count("become under-replicated", |_, partition| self.is_affected(partition) && !self.is_unled(partition));

        let mut advice = self.advice_for_silent(&brokers);
        if no_controller.is_some() {
            advice.push_str(". If the data of most nodes is permanently lost, see `highwater recover-cluster --help`");
        } else if leaderless.is_some() {
            advice.push_str(". If most replicas are permanently lost, see `highwater partition recover --dry-run`");
        }

        let effects = [no_controller, leaderless, weakened].into_iter().flatten().collect();
        Some(Problem { kind: Cause::Silent, brokers, cause, effects, advice })
    }

    fn advice_for_silent(&self, brokers: &[i32]) -> String {
        let faults = &self.faults;
        let is_explained = |id: &i32| {
            faults.refusals.contains_key(id) || faults.stuck.contains(id) || faults.has_problem(Cause::Network, *id)
        };
        if brokers.iter().all(is_explained) {
            return "See above".to_owned();
        }

        let it = if brokers.len() == 1 { "it" } else { "them" };
        if brokers.iter().all(|id| self.is_heard(*id)) {
            format!("Restart {it}. If other clients can reach {it}, run `highwater doctor`")
        } else {
            format!("Restart {it}. If a disk is lost, see \"Replace a disk or a node\" in the manual")
        }
    }

    fn no_controller(&self) -> Option<Problem> {
        if !self.lacks_controller() || !self.silent.is_empty() {
            return None;
        }
        Some(Problem {
            kind: Cause::NoController,
            brokers: Vec::new(),
            cause: "the cluster has no controller".to_owned(),
            effects: vec!["topics and settings cannot be changed".to_owned()],
            advice: "An election takes a few seconds. If this persists, check that the nodes reach each other"
                .to_owned(),
        })
    }

    fn no_leader(&self) -> Option<Problem> {
        let cause = self.count("no leader", |topic, partition| {
            partition.leader < 0
                && !self.is_affected(partition)
                && self.faults.of_partition(topic, partition).is_empty()
        })?;
        Some(Problem {
            kind: Cause::NoLeader,
            brokers: Vec::new(),
            cause: format!("{cause}, although the nodes answer"),
            effects: Vec::new(),
            advice: "An election takes a few seconds. If this persists, check /readyz on these nodes for the reason"
                .to_owned(),
        })
    }

    fn behind(&self) -> Option<Problem> {
        let mut brokers = BTreeSet::new();
        let mut lags_beside_silent = false;
        for topic in &self.topics {
            for partition in &topic.partitions {
                let lagging = self.lagging(topic, partition);
                lags_beside_silent |= self.is_affected(partition) && !lagging.is_empty();
                brokers.extend(lagging);
            }
        }

        let joining = self.joining_the_controller();
        let replicas =
            self.count("replicas that are not in sync", |topic, partition| !self.lagging(topic, partition).is_empty());
        let controller = (!joining.is_empty()).then(|| "a replica of the controller is not in place yet".to_owned());
        brokers.extend(joining);

        let brokers: Vec<i32> = brokers.into_iter().collect();
        let cause = match brokers[..] {
            [] => return None,
            [id] => format!("node {id} is behind"),
            _ => format!("nodes {} are behind", wording::ranges(&brokers)),
        };

        let causes = [Cause::Network, Cause::DiskSlow, Cause::Memory];
        let is_explained = |id: &i32| causes.iter().any(|cause| self.faults.has_problem(*cause, *id));
        let full = self.disks.iter().filter(|disk| disk.kind == Cause::DiskFull);
        let advice = if full.flat_map(|full| &full.brokers).any(|id| brokers.contains(id)) {
            "Replicas go offline on a full disk, and are copied again once it has room"
        } else if brokers.iter().any(is_explained) {
            "See above, and stop no other node while this lasts"
        } else if lags_beside_silent {
            "This is temporary after a restart. After a move or a recovery, the new replicas of a partition wait \
             for each other: start the nodes that are down, or choose only running nodes with `highwater partition move`"
        } else {
            "This is normal after a restart or a move: wait for it to end before you stop another node"
        };

        let advice = advice.to_owned();
        let effects = replicas.into_iter().chain(controller).collect();
        Some(Problem { kind: Cause::Behind, brokers, cause, effects, advice })
    }

    fn denied(&self) -> Option<Problem> {
        if self.lacks_controller() {
            return None;
        }
        let error = self.quorum.as_ref()?.as_ref().err()?;
        Some(Problem {
            kind: Cause::Unchecked,
            brokers: Vec::new(),
            cause: "the controller cannot be checked".to_owned(),
            effects: vec![error.to_string()],
            advice: "The check needs DescribeQuorum, and permission to describe the cluster".to_owned(),
        })
    }

    fn lacks_controller(&self) -> bool {
        let has_answered = match &self.quorum {
            Some(Ok(_)) => true,
            // These errors are about the client.
            Some(Err(error)) => matches!(error.kind(), Kind::Denied | Kind::Login | Kind::Protocol),
            None => false,
        };
        self.cluster.controller < 0 || !has_answered
    }

    /// Returns the brokers that are not exactly one member of the controller's Raft group, voter or observer. A broker with a new
    /// disk is two until it has replaced its former self; until then, the loss of another disk may cost the majority.
    fn joining_the_controller(&self) -> Vec<i32> {
        let Some(Ok(quorum)) = &self.quorum else { return Vec::new() };
        let mut joining = Vec::new();
        for broker in &self.cluster.brokers {
            let members = quorum.members.iter().filter(|member| member.broker == broker.id).count();
            if members != 1 && !self.silent.contains_key(&broker.id) {
                joining.push(broker.id);
            }
        }
        joining
    }

    /// Whether a broker is still in the in-sync replicas of any partition. If so, perhaps only this client cannot reach
    /// it.
    fn is_heard(&self, broker: i32) -> bool {
        self.partitions().any(|partition| partition.isr.contains(&broker))
    }

    /// Whether a partition has a replica on a silent broker.
    fn is_affected(&self, partition: &Partition) -> bool {
        partition.replicas.iter().any(|id| self.silent.contains_key(id))
    }

    fn is_unled(&self, partition: &Partition) -> bool {
        partition.leader < 0 || self.silent.contains_key(&partition.leader)
    }

    /// Returns the brokers that answer, and whose replica is not in sync with a leader.
    fn lagging(&self, topic: &Topic, partition: &Partition) -> Vec<i32> {
        if partition.leader < 0 {
            return Vec::new();
        }

        let faults = self.faults.of_partition(topic, partition);
        let mut lagging = Vec::new();
        for &id in &partition.replicas {
            let has_conflict = faults.contains(&(id, ReplicaFault::Conflict));
            if !partition.isr.contains(&id) && !self.silent.contains_key(&id) && !has_conflict {
                lagging.push(id);
            }
        }
        lagging
    }

    fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.topics.iter().flat_map(|topic| &topic.partitions)
    }

    /// Says how many partitions have a symptom, as in "7 partitions have no leader (orders 0-5, clicks 2)". The topics of users
    /// come first.
    pub(super) fn count(&self, symptom: &str, has_it: impl Fn(&Topic, &Partition) -> bool) -> Option<String> {
        let mut affected: Vec<(&Topic, Vec<i32>)> = Vec::new();
        for topic in &self.topics {
            let partitions = topic.partitions.iter().filter(|partition| has_it(topic, partition));
            let indices: Vec<i32> = partitions.map(|partition| partition.index).collect();
            if !indices.is_empty() {
                affected.push((topic, indices));
            }
        }
        affected.sort_by_key(|(topic, _)| topic.is_internal);

        let named = affected.iter().map(|(topic, indices)| format!("{} {}", topic.name, wording::ranges(indices)));
        match affected.iter().map(|(_, indices)| indices.len()).sum() {
            0 => None,
            1 => Some(format!("1 partition has {symptom} ({})", examples(named, ", "))),
            count => Some(format!("{count} partitions have {symptom} ({})", examples(named, ", "))),
        }
    }
}

/// Joins the first few texts, and counts the others.
pub(super) fn examples(texts: impl ExactSizeIterator<Item = String>, separator: &str) -> String {
    let more = texts.len().saturating_sub(EXAMPLES);
    let shown = texts.take(EXAMPLES).collect::<Vec<_>>().join(separator);
    if more == 0 { shown } else { format!("{shown}{separator}and {more} more") }
}

#[cfg(test)]
mod tests {
    use highwater_client::Broker;
    use highwater_client::admin::{NodeRefusal, QuorumMember};

    use super::*;

    /// Checks three brokers with a topic whose partitions are (leader, replicas, in sync). Members are (broker, is voter).
    fn check(silent: &[i32], partitions: &[(i32, &[i32], &[i32])], members: &[(i32, bool)], expected: &[&str]) {
        let problems = symptoms(silent, partitions, members).problems();
        assert_eq!(problems.iter().map(Problem::description).collect::<Vec<_>>(), expected);
    }

    fn symptoms(silent: &[i32], partitions: &[(i32, &[i32], &[i32])], members: &[(i32, bool)]) -> Symptoms {
        let brokers = (1..=3).map(|id| Broker { id, host: "h".to_owned(), port: 9092, rack: None }).collect();
        let partition = |(index, (leader, replicas, isr)): (i32, &(i32, &[i32], &[i32]))| {
            let (replicas, isr) = (replicas.to_vec(), isr.to_vec());
            Partition { index, leader: *leader, leader_epoch: 0, replicas, isr, offline: Vec::new() }
        };
        let partitions = (0..).zip(partitions).map(partition).collect();
        let member = |&(broker, is_voter): &(i32, bool)| QuorumMember { broker, is_voter, log_end: 0, heard_at: -1 };
        let quorum = Quorum { leader: 1, epoch: 1, high_watermark: 0, members: members.iter().map(member).collect() };
        Symptoms {
            cluster: ClusterDescription { cluster_id: String::new(), controller: 1, brokers, fenced: Vec::new() },
            topics: vec![Topic { name: "t".to_owned(), id: uuid::Uuid::nil(), is_internal: false, partitions }],
            silent: silent.iter().map(|id| (*id, "why".to_owned())).collect(),
            quorum: Some(Ok(quorum)),
            disks: Vec::new(),
            faults: Faults::default(),
        }
    }

    const VOTERS: &[(i32, bool)] = &[(1, true), (2, true), (3, true)];

    #[test]
    fn a_silent_broker_explains_only_its_own_partitions() {
        check(
            &[2],
            &[(1, &[1, 2, 3], &[1, 3]), (1, &[1, 2, 3], &[1]), (-1, &[2], &[]), (-1, &[3], &[]), (1, &[1], &[1])],
            VOTERS,
            &[
                "node 2 is down (why): 1 partition has no leader (t 2); 2 partitions have become under-replicated (t 0-1)",
                "1 partition has no leader (t 3), although the nodes answer",
                "node 3 is behind: 1 partition has replicas that are not in sync (t 1)",
            ],
        );
    }

    #[test]
    fn an_observer_is_no_problem_but_a_broker_that_replaces_itself_is() {
        check(&[], &[], &[(1, true), (2, false), (3, false)], &[]);
        let replacing = [(1, true), (2, true), (2, false), (3, true)];
        check(&[], &[], &replacing, &["node 2 is behind: a replica of the controller is not in place yet"]);
    }

    /// The advice was to wait, and the partition had a single voter for as long as the third node was down.
    #[test]
    fn a_new_replica_that_waits_for_a_silent_one_has_a_way_out() {
        let advice = |silent| symptoms(silent, &[(1, &[1, 2, 3], &[1])], VOTERS).problems().pop().unwrap().advice;
        assert!(advice(&[3]).contains("partition move"));
        assert!(!advice(&[]).contains("partition move"));
    }

    /// `cluster health --wait` returned early, and the first topics got too few replicas.
    #[test]
    fn a_first_node_that_has_not_joined_is_a_problem() {
        let mut symptoms = symptoms(&[], &[], VOTERS);
        symptoms.cluster.brokers.pop();
        symptoms.faults.unregistered.push(3);
        assert_eq!(symptoms.problems()[0].cause, "node 3 is down (it has not joined yet)");
    }

    /// Health never named `recover-cluster`, and expected an election where a partition had lost all its replicas.
    #[test]
    fn each_state_names_its_way_out() {
        let with_fault = |leader, isr: &[i32], fault| {
            let mut symptoms = symptoms(&[], &[(leader, &[1, 2], isr)], VOTERS);
            symptoms.faults.replicas.insert("t".to_owned(), [(0, vec![(2, fault)])].into());
            symptoms
        };
        let refused = |refusal| {
            let mut symptoms = symptoms(&[2], &[(1, &[1, 2, 3], &[1, 3])], VOTERS);
            symptoms.faults.refusals.insert(2, refusal);
            symptoms
        };
        let without_controller = |silent| Symptoms { quorum: None, ..symptoms(silent, &[], VOTERS) };
        let states = [
            (symptoms(&[2], &[(1, &[1, 2, 3], &[1, 3])], VOTERS), Cause::Silent, "Restart it"),
            (symptoms(&[2], &[(-1, &[2], &[])], VOTERS), Cause::Silent, "partition recover --dry-run"),
            (without_controller(&[2, 3]), Cause::Silent, "recover-cluster --help"),
            (without_controller(&[]), Cause::NoController, "check that the nodes reach each other"),
            (symptoms(&[], &[(-1, &[2], &[])], VOTERS), Cause::NoLeader, "/readyz"),
            (with_fault(1, &[1], ReplicaFault::Offline), Cause::Behind, "wait for it"),
            (with_fault(-1, &[], ReplicaFault::Offline), Cause::Lost, "Restart the node"),
            (with_fault(-1, &[], ReplicaFault::Replaced), Cause::Lost, "recover-cluster --rejoin"),
            (with_fault(1, &[1], ReplicaFault::Conflict), Cause::Conflict, "partition recover --dry-run"),
            (refused(NodeRefusal::OldCopy), Cause::Refused, "recover-cluster --rejoin"),
            (refused(NodeRefusal::Conflict), Cause::Refused, "Do not delete the directory"),
            (refused(NodeRefusal::Excluded), Cause::Refused, "recover-cluster --rejoin"),
        ];
        for (symptoms, cause, way_out) in states {
            let mut problems = symptoms.problems();
            problems.retain(|problem| problem.advice != "See above");
            assert!(
                matches!(&problems[..], [one] if one.kind == cause && one.advice.contains(way_out)),
                "{problems:#?}"
            );
        }
    }
}
