//! Commands for adding, draining, removing and balancing nodes, and properties of the plans.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use highwater_core::controller::Request;
use highwater_core::controller::image::Image;
use highwater_core::controller::operations::{
    Move, NodeAddress, Observation, Operation, Plan, Removal, Usage, peer_addresses, plan_balance, plan_removal,
};
use highwater_core::rejection::Rejection;
use proptest::prelude::*;
use uuid::Uuid;

use super::TestController;
use crate::transcript::{Command, Script};

const MIB: u64 = 1 << 20;

/// Runs a command, if it is one of these. `balance` and `remove` take `TOPIC=MIB,MIB` for the sizes of a topic's partitions, of which the
/// last one repeats, and `free-NODE=MIB`.
pub(super) fn run(bench: &mut TestController, command: &Command<'_>) -> Option<String> {
    let image = bench.image();
    let node = || command.words[0].parse().expect("a node id");
    let operation = match command.name {
        "add" => Operation::Add(NodeAddress { node_id: node(), address: command.words[1].to_owned() }),
        "drain" => Operation::Drain(node()),
        "undrain" => Operation::Undrain(node()),
        "cancel" => Operation::Cancel(()),
        "balance" => Operation::Balance(Plan { moves: plan_balance(&image, &usage(&image, command)) }),
        "remove-by-old-plan" => Operation::Remove(Removal { node_id: node(), moves: Vec::new() }),
        "remove" => match plan_removal(&image, &usage(&image, command), node()) {
            Ok(moves) => Operation::Remove(Removal { node_id: node(), moves }),
            Err(Rejection { code, message }) => return Some(format!("{}: {message}\n", code.name())),
        },
        // By default, the voters are those that the image wants.
        "continue" => Operation::Continue(Observation {
            voters: command.value("voters").map_or_else(|| image.controller_voters().into_iter().collect(), numbers),
            silent: command.value("silent").map(numbers).unwrap_or_default(),
            absent: command.value("absent").map(numbers).unwrap_or_default(),
            without_memory: command.value("without-memory").map(numbers).unwrap_or_default(),
        }),
        "finish-moves" => return Some(format!("{} rounds\n", finish_moves(bench))),
        "nodes" => return Some(nodes_text(&image)),
        "moves" => return Some(image.operations.moves.values().map(|one| move_text(&image, one)).collect()),
        "addresses" => {
            let configured =
                |word: &&str| word.split_once('=').map(|(id, at)| (id.parse().expect("an id"), at.to_owned()));
            let all =
                peer_addresses(image.operations.nodes.values(), &command.words.iter().filter_map(configured).collect());
            return Some(format!("{all:?}\n"));
        }
        _ => return None,
    };
    Some(bench.decide(Request::Operate(operation)))
}

fn numbers<T: std::str::FromStr>(list: &str) -> Vec<T> {
    list.split(',').filter_map(|number| number.parse().ok()).collect()
}

fn usage(image: &Image, command: &Command<'_>) -> Usage {
    let mut usage = Usage::default();
    for topic in image.topics() {
        let sizes: Vec<u64> = command.value(&topic.name).map(numbers).unwrap_or_default();
        for (at, partition) in topic.partitions.iter().enumerate() {
            usage.replica_bytes.insert((topic.id, partition.index), sizes.get(at).or(sizes.last()).unwrap_or(&0) * MIB);
        }
    }
    let free = |node_id: &i32| command.number(&format!("free-{node_id}")).unwrap_or(1 << 30).unsigned_abs() * MIB;
    usage.free_bytes = image.brokers.keys().map(|node_id| (*node_id, free(node_id))).collect();
    usage
}

/// Lets every Raft group adopt its assigned replicas, until no move is left. Returns the number of rounds.
fn finish_moves(bench: &mut TestController) -> usize {
    for round in 0..1000 {
        let image = bench.image();
        let all = image.topics().flat_map(|topic| topic.partitions.iter().map(|partition| (topic.id, partition)));
        for (topic_id, partition) in all.chain(image.controllers.iter().map(|group| (Uuid::nil(), group))) {
            if !partition.joining.is_empty() || !partition.leaving.is_empty() {
                let voters = partition.replicas.iter().map(|replica| replica.raft_id).collect();
                bench.decide(Request::MembershipReported { topic_id, partition: partition.index, voters });
            }
        }
        if image.operations.moves.is_empty() {
            return round;
        }
        bench.run(&Command::parse("continue"));
    }
    panic!("the moves never end: {:?}", bench.image().operations.moves);
}

fn nodes_text(image: &Image) -> String {
    let mut out = String::new();
    let voters = image.controller_voters();
    for (node_id, node) in &image.operations.nodes {
        let partitions = || image.topics().flat_map(|topic| &topic.partitions);
        let replicas = partitions().filter(|one| one.has_replica_on(*node_id)).count();
        let leaders = partitions().filter(|one| one.nodes().next() == Some(*node_id)).count();
        let votes = if voters.contains(node_id) { ", votes" } else { "" };
        writeln!(
            out,
            "node {node_id} {} {:?}: {replicas} replicas, {leaders} leaders{votes}",
            node.address,
            node.mode()
        )
        .expect("prints");
    }
    out
}

fn move_text(image: &Image, one: &Move) -> String {
    let topic = image.topic_by_id(one.partition_id().0).map_or("?", |topic| &topic.name);
    let state = if one.is_waiting(image) { "waiting" } else { "started" };
    format!("{topic}-{} {:?} to {:?}, {} MiB, {state}\n", one.partition, one.from, one.to, one.replica_bytes / MIB)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, failure_persistence: None, ..ProptestConfig::default() })]

    /// Topics are created on three nodes, and more nodes join. After a balance, each partition has as many replicas as before, in as many
    /// racks as possible. Empty partitions are spread evenly. A second balance moves nothing.
    #[test]
    fn a_balance_spreads_replicas_and_leaves_nothing_for_the_next(
        racks in proptest::collection::vec(0..3_u8, 4..9),
        has_racks: bool,
        is_empty: bool,
        topics in proptest::collection::vec((1..4_usize, proptest::collection::vec(0..2000_u64, 1..12)), 1..4),
    ) {
        let mut bench = TestController::new();
        let rack = |node_id: i32| racks[usize::try_from(node_id - 1).expect("an id")] * u8::from(has_racks);
        let mut balance = "balance".to_owned();
        for node_id in (1..).take(racks.len()) {
            bench.run(&Command::parse(&format!("register {node_id} rack=r{}", rack(node_id))));
            for (number, (replicas, sizes)) in topics.iter().enumerate().filter(|_| node_id == 3) {
                bench.run(&Command::parse(&format!("create t{number} partitions={} replicas={replicas}", sizes.len())));
                let sizes: Vec<String> = sizes.iter().map(|size| (size * u64::from(!is_empty)).to_string()).collect();
                write!(balance, " t{number}={}", sizes.join(",")).expect("prints");
            }
        }
        // Free space shrinks as replicas arrive, so that each disk keeps its size.
        let with_free_space = |image: &Image| {
            let sizes = usage(image, &Command::parse(&balance)).replica_bytes;
            let used = |node_id: i32| -> u64 {
                sizes.iter().filter(|((id, index), _)| image.partition(*id, *index).is_some_and(|one| one.has_replica_on(node_id))).map(|(_, size)| size / MIB).sum()
            };
            image.brokers.keys().fold(balance.clone(), |line, node_id| format!("{line} free-{node_id}={}", 100_000 - used(*node_id)))
        };
        bench.run(&Command::parse(&with_free_space(&bench.image())));
        finish_moves(&mut bench);
        let image = bench.image();
        let all_racks: BTreeSet<u8> = image.brokers.keys().map(|node_id| rack(*node_id)).collect();
        let mut counts: BTreeMap<i32, usize> = image.brokers.keys().map(|node_id| (*node_id, 0)).collect();
        for (topic, (replicas, _)) in image.topics().zip(&topics) {
            for partition in &topic.partitions {
                prop_assert_eq!(partition.nodes().collect::<BTreeSet<_>>().len(), *replicas);
                prop_assert_eq!(partition.nodes().map(rack).collect::<BTreeSet<_>>().len(), all_racks.len().min(*replicas));
                partition.nodes().for_each(|node_id| *counts.entry(node_id).or_default() += 1);
            }
        }
        if is_empty && !has_racks {
            prop_assert!(counts.values().max() <= counts.values().min().map(|fewest| fewest + 1).as_ref(), "{counts:?}");
        }
        prop_assert_eq!(plan_balance(&image, &usage(&image, &Command::parse(&with_free_space(&image)))), Vec::new());
    }
}
