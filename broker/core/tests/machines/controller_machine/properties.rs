//! What holds after any history of requests.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::controller::image::{Image, ReplicaId};
use highwater_core::controller::{ControllerMachine, Request};
use highwater_core::machine::{Entry, Machine};
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch};
use proptest::prelude::*;
use uuid::Uuid;

use super::{TestController, saved};
use crate::transcript::{Command, Script};

/// One line of a random history. Most of them succeed.
fn line() -> impl Strategy<Value = String> {
    let topic = (0..3_u8, 1..4_u8, 1..4_u8);
    prop_oneof![
        1 => (1..4_u8, 0..3_u8).prop_map(|(id, rack)| format!("register {id} rack=r{rack}")),
        1 => topic.prop_map(|(name, count, replicas)| {
            format!("create t{name} partitions={count} replicas={replicas} set:retention.ms={count} + u{name}")
        }),
        1 => (0..6_u8, 2..6_u8).prop_map(|(name, count)| format!("create-partitions t{name} count={count}")),
        1 => (0..6_u8).prop_map(|name| format!("delete t{name} + u{name}")),
        1 => (1..12_u8).prop_map(|id| format!("delete - id={id}")),
        1 => (0..6_u8, 1..9_u8).prop_map(|(name, value)| {
            format!(
                "incremental-alter topic:t{name} set:segment.ms={value} delete:retention.ms + broker: set:log.retention.ms={value}"
            )
        }),
        1 => (0..6_u8, 1..9_u8).prop_map(|(name, value)| format!("alter topic:t{name} flush.ms={value} + group:g{name}")),
        1 => (1..5_u8, 1..4_u8).prop_map(|(id, directory)| format!("register {id} directory={directory}")),
        1 => (1..5_u8).prop_map(|id| format!("fence {id}")),
        1 => (1..5_u8).prop_map(|id| format!("unregister {id}")),
        4 => (0..3_u8, 0..2_u8, proptest::sample::subsequence(vec![1, 2, 3, 4], 0..4)).prop_map(|(name, index, nodes)| {
            let nodes: Vec<String> = nodes.iter().map(u8::to_string).collect();
            format!("reassign t{name} {index}={}", nodes.join(","))
        }),
        2 => (0..3_u8, 0..2_u8).prop_map(|(name, index)| format!("reassign t{name} {index}=cancel")),
        2 => (0..4_usize, 1..5_u8).prop_map(|(verb, id)| format!("{} {id}", ["drain", "undrain", "remove", "remove"][verb])),
        4 => proptest::sample::select(&["balance", "cancel", "continue", "continue", "continue silent=1,2,3,4"][..]).prop_map(str::to_owned),
        1 => Just("offsets-topic".to_owned()),
        2 => acl().prop_map(|acl| format!("acl {acl}")),
        1 => acl().prop_map(|acl| {
            let words: Vec<&str> = acl.split(' ').collect();
            format!("delete-acls {} permission={}", words[3], words[0])
        }),
        2 => (0..3_u8, 0..2_usize, 0..4_u8).prop_map(|(user, mechanism, salt)| {
            let action = if salt == 0 { "gone".to_owned() } else { format!("salt={salt}") };
            format!("credential u{user} {} {action}", ["256", "512"][mechanism])
        }),
        2 => (0..2_usize, 0..3_u8, 0..3_u8).prop_map(|(client, user, rate)| {
            let (client, rate) = (["", ",client-id=*"][client], if rate == 0 { String::new() } else { rate.to_string() });
            format!("quota user=u{user}{client} producer_byte_rate={rate}")
        }),
        1 => (1..9_u8).prop_map(|secret| format!("secret {secret}")),
        1 => Just("producer-ids".to_owned()),
    ]
}

/// One of a few ACLs, so that many are created and deleted several times.
fn acl() -> impl Strategy<Value = String> {
    (0..2_usize, 0..2_u8, 0..3_usize).prop_map(|(permission, user, resource)| {
        let (permission, resource) = (["allow", "deny"][permission], ["topic:t", "topic:t...", "group:*"][resource]);
        format!("{permission} User:u{user} read {resource}")
    })
}

/// The Raft groups of all partitions, by topic id and partition number; the nil id stands for the controller's own. They
/// adopt the assigned replicas some time later.
#[derive(Default)]
struct Groups {
    voters: BTreeMap<(Uuid, i32), BTreeSet<u64>>,
    /// All replicas that have ever lost their disk.
    lost: BTreeSet<u64>,
}

impl Groups {
    /// Creates new groups with their initial voters. At random, some groups adopt the assigned replicas, and the leaders of
    /// some report their voters.
    fn update(&mut self, bench: &mut TestController, chance: u8) {
        let (moving, reporting) = (usize::from(chance % 4), usize::from(chance / 4 % 4));
        let image = bench.image();
        let of_topics = image.topics().flat_map(|topic| topic.partitions.iter().map(|partition| (topic.id, partition)));
        let all: Vec<_> = of_topics.chain(image.controllers.iter().map(|group| (Uuid::nil(), group))).collect();
        self.voters.retain(|(topic_id, index), _| image.partition(*topic_id, *index).is_some());
        for (position, (topic_id, partition)) in all.into_iter().enumerate() {
            let founders = || partition.founders.iter().copied().collect();
            let voters = self.voters.entry((topic_id, partition.index)).or_insert_with(founders);
            if position % 4 == moving {
                *voters = partition.replicas.iter().map(|replica| replica.raft_id).collect();
            }
            if position % 4 == reporting {
                let voters = voters.iter().copied().collect();
                bench.decide(Request::MembershipReported { topic_id, partition: partition.index, voters });
            }
        }
    }

    /// Checks what must hold for each partition at any time.
    fn check(&mut self, image: &Image) -> Result<(), TestCaseError> {
        for ((topic_id, index), voters) in &self.voters {
            let Some(partition) = image.partition(*topic_id, *index) else { continue };
            let ids = |replicas: &[ReplicaId]| replicas.iter().map(|one| one.raft_id).collect::<BTreeSet<u64>>();
            let (replicas, leaving) = (ids(&partition.replicas), ids(&partition.leaving));
            let joining: BTreeSet<u64> = partition.joining.iter().copied().collect();
            let lost: BTreeSet<u64> = partition.lost.iter().copied().collect();
            let nodes: BTreeSet<i32> = partition.nodes().collect();
            prop_assert!(!replicas.is_empty(), "no replicas: {partition:?}");
            prop_assert_eq!(nodes.len(), partition.replicas.len(), "two replicas on a node: {:?}", partition);
            prop_assert_eq!(joining.len(), partition.joining.len(), "a replica joins twice: {:?}", partition);
            prop_assert_eq!(leaving.len(), partition.leaving.len(), "a replica leaves twice: {:?}", partition);
            prop_assert!(joining.is_subset(&replicas), "a joining replica is not assigned: {partition:?}");
            prop_assert!(leaving.is_disjoint(&replicas), "a leaving replica is assigned: {partition:?}");
            prop_assert!(lost.is_subset(&leaving), "a lost replica is not leaving: {partition:?}");
            self.lost.extend(lost);
            prop_assert!(replicas.is_disjoint(&self.lost), "a lost replica is assigned again: {partition:?}");
            let known = replicas.union(&leaving).copied().collect();
            prop_assert!(voters.is_subset(&known), "some of the voters {voters:?} are unknown: {partition:?}");
            let is_done = joining.is_empty() && leaving.is_empty();
            prop_assert!(
                partition.reassigned_from.is_empty() || !is_done,
                "the reassignment never ends: {partition:?}"
            );
            prop_assert!(!is_done || *voters == replicas, "the voters {voters:?} are never changed: {partition:?}");
        }
        Ok(())
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    /// Folding a log has the same result as loading a snapshot of any prefix and folding the rest. No Raft id is ever used
    /// twice. The image always knows all voting replicas.
    #[test]
    fn a_snapshot_and_the_rest_of_the_log_give_the_same_state(
        lines in proptest::collection::vec((line(), any::<u8>()), 1..40),
        cut in 0..100_usize,
    ) {
        let mut bench = TestController::new();
        bench.run(&Command::parse("fixed offsets.topic.num.partitions=2"));
        for line in ["register 1", "register 2", "register 3"] {
            bench.run(&Command::parse(line));
        }
        let mut given = BTreeMap::new();
        let mut groups = Groups::default();
        for (line, chance) in &lines {
            bench.run(&Command::parse(line));
            groups.update(&mut bench, *chance);
            let image = bench.image();
            groups.check(&image)?;
            for topic in image.topics() {
                for partition in &topic.partitions {
                    for replica in partition.replicas.iter().chain(&partition.leaving) {
                        let position = (topic.id, partition.index, replica.node_id);
                        prop_assert_eq!(*given.entry(replica.raft_id).or_insert(position), position);
                    }
                }
            }
        }
        let cut = cut % (bench.log.len() + 1);
        let mut machine = ControllerMachine::default();
        for (position, bytes) in bench.log.iter().enumerate() {
            if position == cut {
                machine = ControllerMachine::load(&saved(&machine)).expect("loads");
            }
            machine.fold(EntryId { index: Index(position as u64 + 1), term: LeaderEpoch(1) }, Entry::Command(bytes));
        }
        prop_assert_eq!(machine.view(), bench.machine.view());
        prop_assert_eq!(saved(&machine), saved(&bench.machine));
    }
}
