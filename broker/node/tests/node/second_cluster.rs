//! The rule against a second cluster, over random histories of a few hosts.
//!
//! The model knows what no node can: which directories really are members of which cluster. Each directory has the
//! metadata that it last got from its controller. After every step, every running node calls all nodes that it knows.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use highwater_node::limits::FOREIGN_NODE_MS;
use highwater_node::{Caller, Clock, ClusterReport, Node, NodeOptions, PROGRESS_FILE, Reaction, SingleNode};
use highwater_protocol::ids::Monotonic;
use highwater_protocol::random::Random;
use highwater_storage::atomic_file;
use highwater_storage::disk::Disk;
use highwater_storage::disk::sim::SimDisk;
use uuid::Uuid;

use crate::bench::{Recorder, options, start_clock};

/// Each host has one address and one node id.
const HOSTS: u64 = 4;

#[derive(Clone, Default)]
struct Metadata {
    cluster_id: Uuid,
    /// The directory of each registered broker.
    brokers: BTreeMap<i32, u64>,
    /// The nodes that have an address: the brokers, and those that were only added.
    added: BTreeSet<i32>,
    /// The nodes that `cluster remove` has taken out. An unregistered one leaves no trace.
    removed: BTreeSet<i32>,
    replica_counter: u32,
    has_topics: bool,
    /// The directories that were taken out in any way. Only the model knows them.
    former: BTreeSet<u64>,
}

#[derive(Clone, Default)]
struct Directory {
    id: u64,
    node_id: i32,
    /// Its index in [`World::clusters`].
    cluster: usize,
    metadata: Metadata,
    seen: BTreeSet<i32>,
    is_sole_founder: bool,
}

#[derive(Clone, Default)]
struct Process {
    directory: Directory,
    listed: BTreeSet<i32>,
    requires_logins: bool,
    has_certificate: bool,
    is_old_release: bool,
}

struct World {
    random: Random,
    /// The current metadata of each cluster. A restored copy of a single node is a further cluster with the same id.
    clusters: Vec<Metadata>,
    running: BTreeMap<i32, Process>,
    /// The directories of stopped nodes.
    stopped: Vec<Directory>,
    copies: Vec<Directory>,
    /// How often each kind of call has occurred.
    cases: BTreeMap<&'static str, u32>,
}

impl World {
    fn any_host(&mut self) -> i32 {
        i32::try_from(1 + self.random.below(HOSTS)).expect("is small")
    }

    fn stop(&mut self, node_id: i32) {
        self.stopped.extend(self.running.remove(&node_id).map(|process| process.directory));
    }

    fn start(&mut self, directory: Directory) {
        self.stop(directory.node_id);
        let mut listed = BTreeSet::from([self.any_host(), self.any_host()]);
        if self.random.below(2) == 0 {
            listed.clear();
        }
        listed.remove(&directory.node_id);
        let process = Process {
            directory,
            listed,
            requires_logins: self.random.below(3) == 0,
            has_certificate: self.random.below(3) == 0,
            is_old_release: self.random.below(6) == 0,
        };
        self.running.insert(process.directory.node_id, process);
    }

    fn start_new_directory(&mut self, node_id: i32, cluster: usize) {
        let id = self.random.draw();
        let metadata = &mut self.clusters[cluster];
        let is_sole_founder = metadata.brokers.is_empty();
        metadata.former.extend(metadata.brokers.insert(node_id, id));
        metadata.added.insert(node_id);
        metadata.removed.remove(&node_id);
        metadata.replica_counter += 1;
        let metadata = metadata.clone();
        self.start(Directory { id, node_id, cluster, metadata, seen: BTreeSet::new(), is_sole_founder });
    }

    fn is_member(&self, directory: &Directory) -> bool {
        self.clusters[directory.cluster].brokers.get(&directory.node_id) == Some(&directory.id)
    }

    fn running_members(&self, cluster: usize) -> BTreeSet<i32> {
        let directories = self.running.values().map(|process| &process.directory);
        let members = directories.filter(|directory| directory.cluster == cluster && self.is_member(directory));
        members.map(|directory| directory.node_id).collect()
    }

    fn has_controller(&self, directory: &Directory) -> bool {
        let brokers = self.clusters[directory.cluster].brokers.len();
        self.is_member(directory) && 2 * self.running_members(directory.cluster).len() > brokers
    }

    fn step(&mut self) {
        let node_id = self.any_host();
        match self.random.below(16) {
            0 => {
                let cluster_id = Uuid::from_u128(self.random.draw().into());
                self.clusters.push(Metadata { cluster_id, ..Metadata::default() });
                self.start_new_directory(node_id, self.clusters.len() - 1);
            }
            1 | 2 => self.stop(node_id),
            3..=5 if !self.stopped.is_empty() => {
                let directory = self.stopped.swap_remove(self.random.index(self.stopped.len()));
                self.start(directory);
            }
            6 => self.copies.extend(self.running.get(&node_id).map(|process| process.directory.clone())),
            7 if !self.copies.is_empty() => {
                let mut copy = self.copies.swap_remove(self.random.index(self.copies.len()));
                // A copy with peers cannot serve without them, and is the subject of safety rule 21.
                if copy.metadata.brokers.len() == 1 {
                    copy.cluster = self.clusters.len();
                    self.clusters.push(copy.metadata.clone());
                    self.start(copy);
                }
            }
            _ => self.operate(node_id),
        }
        self.replicate();
    }

    /// Runs an operator's command at a node, if it has a controller.
    fn operate(&mut self, at: i32) {
        let Some(process) = self.running.get(&at) else { return };
        if !self.has_controller(&process.directory) {
            return;
        }
        let cluster = process.directory.cluster;
        let other = self.any_host();
        let command = self.random.below(8);
        let metadata = &mut self.clusters[cluster];
        match command {
            _ if other == at => {
                metadata.has_topics = true;
                metadata.replica_counter += 3;
            }
            // A mistyped `cluster add`.
            0 => drop(metadata.added.insert(other)),
            // A new node, or a new disk.
            1..=3 => self.start_new_directory(other, cluster),
            _ => {
                metadata.former.extend(metadata.brokers.remove(&other));
                if metadata.added.remove(&other) && command < 6 {
                    metadata.removed.insert(other);
                }
                // The node keeps the metadata from before, as if it had been down.
                if self.running.get(&other).is_some_and(|process| process.directory.cluster == cluster) {
                    self.stop(other);
                }
            }
        }
    }

    fn replicate(&mut self) {
        for (node_id, process) in self.running.clone() {
            if self.has_controller(&process.directory) {
                let peers = self.running_members(process.directory.cluster);
                let directory = &mut self.running.get_mut(&node_id).expect("runs").directory;
                directory.metadata = self.clusters[directory.cluster].clone();
                directory.seen.extend(peers.into_iter().filter(|peer| *peer != node_id));
            }
        }
    }

    fn caller(&self, from: &Process, to: &Process) -> Caller {
        let Directory { node_id, metadata, .. } = &from.directory;
        let called = to.directory.node_id;
        let report = ClusterReport {
            has_called_node: metadata.brokers.contains_key(&called),
            has_controller: self.has_controller(&from.directory),
            replica_counter: metadata.replica_counter,
        };
        Caller {
            node_id: *node_id,
            cluster_id: metadata.cluster_id,
            address: Some(address(*node_id)),
            claimed_address: Some(if metadata.added.contains(&called) { address(called) } else { String::new() }),
            cluster: if from.is_old_release { None } else { Some(report) },
            is_trusted: !to.requires_logins || (from.has_certificate && to.has_certificate),
        }
    }

    /// Checks both invariants for one call, and returns its kind.
    fn check_call(&self, from: &Process, to: &Process) -> Result<&'static str, &'static str> {
        let Some(single) = as_single_node(to) else { return Ok("several nodes") };
        let caller = self.caller(from, to);
        let reaction = single.reaction_to(&caller);
        let own = &self.clusters[to.directory.cluster];
        let theirs = &self.clusters[from.directory.cluster];
        let is_foreign = own.cluster_id != theirs.cluster_id;
        let is_listed = to.listed.contains(&caller.node_id);
        let was_always_alone = own.former.is_empty() && own.added.len() == 1 && own.removed.is_empty();
        let was_member_there = from.directory.metadata.brokers.contains_key(&to.directory.node_id);
        let is_second = self.has_controller(&from.directory) && theirs.brokers.contains_key(&to.directory.node_id);

        let (case, is_right) = if own.former.contains(&from.directory.id) {
            ("former member", reaction == Reaction::Serve)
        } else if is_foreign && !caller.is_trusted {
            ("stranger without a login", reaction == Reaction::Serve)
        } else if is_foreign && is_second {
            let is_remembered = reaction == Reaction::Stop || from.is_old_release;
            ("second cluster", reaction != Reaction::Serve && is_remembered)
        } else if is_second && was_always_alone && !is_listed {
            ("copy from before the growth", reaction == Reaction::Stop)
        } else if !is_foreign {
            // The two directories have parted ways, and the caller's may have the current records.
            ("other copy", reaction == Reaction::Serve || from.directory.cluster != to.directory.cluster)
        } else if is_listed && own.former.is_empty() {
            ("common list", reaction != Reaction::Stop && (reaction == Reaction::Pause || !was_always_alone))
        } else if from.is_old_release || (was_member_there && !own.has_topics) {
            ("in doubt", reaction != Reaction::Stop)
        } else if was_member_there {
            ("forgotten node of another cluster", reaction == Reaction::Serve)
        } else {
            ("mistyped address", reaction == Reaction::Serve)
        };
        if is_right { Ok(case) } else { Err(case) }
    }

    fn check_calls(&mut self) -> Result<(), String> {
        for (from_id, from) in &self.running {
            for (to_id, to) in &self.running {
                let is_called = from.directory.metadata.added.contains(to_id) || from.listed.contains(to_id);
                if from_id != to_id && is_called {
                    let case = self.check_call(from, to).map_err(|case| format!("{from_id} calls {to_id}: {case}"))?;
                    *self.cases.entry(case).or_default() += 1;
                }
            }
        }
        Ok(())
    }
}

fn address(node_id: i32) -> String {
    format!("host{node_id}:9093")
}

fn as_single_node(process: &Process) -> Option<SingleNode> {
    let Directory { node_id, metadata, seen, is_sole_founder, .. } = &process.directory;
    if metadata.brokers.len() > 1 {
        return None;
    }
    let known = seen.iter().chain(&metadata.added).chain(&metadata.removed);
    Some(SingleNode {
        cluster_id: metadata.cluster_id,
        address: address(*node_id),
        listed: process.listed.clone(),
        known: known.copied().filter(|other| other != node_id).collect(),
        is_sole_founder: *is_sole_founder,
        replica_counter: metadata.replica_counter,
        has_topics: metadata.has_topics,
    })
}

/// A mistyped `cluster add` on another cluster stopped a single node for good, and so did an unregistered node that was
/// started again. No node may stop wrongly, and none may serve beside a working cluster that has it as a member.
#[test]
fn only_a_second_cluster_stops_in_random_histories() {
    let mut cases = BTreeMap::new();
    for seed in 0..500 {
        let mut world = World {
            random: Random(seed),
            clusters: Vec::new(),
            running: BTreeMap::new(),
            stopped: Vec::new(),
            copies: Vec::new(),
            cases,
        };
        for step in 0..150 {
            world.step();
            assert_eq!(world.check_calls(), Ok(()), "seed {seed}, step {step}");
        }
        cases = world.cases;
    }
    assert!(cases.len() == 10 && cases.values().all(|count| *count >= 20), "all cases occur: {cases:?}");
}

fn outbox() -> Recorder {
    Recorder { has_address: true, ..Recorder::default() }
}

fn open(disk: &SimDisk, seed: u64) -> Arc<Node> {
    let options = NodeOptions { nodes: [(1, address(1))].into(), ..options(disk, 0) };
    let mut random = Random(seed);
    let random = Box::new(move || random.draw());
    Node::open(Arc::new(disk.clone()), options, start_clock(), random, &mut outbox()).expect("starts")
}

/// Release 0.5 saved the claims of strangers and former members, so a node that it had stopped wrongly stayed stopped.
#[test]
fn a_claim_that_the_previous_release_has_saved_must_be_repeated() {
    let field = |tag: u8, bytes: &[u8]| [&[tag << 3 | 2, u8::try_from(bytes.len()).expect("is short")], bytes].concat();
    let other = Uuid::from_u128(9);
    let claim = [field(1, other.to_string().as_bytes()), field(2, address(1).as_bytes())].concat();

    for is_repeated in [false, true] {
        let disk = SimDisk::new();
        disk.create_dir(Path::new("/data")).expect("creates");
        open(&disk, 1).stop(&mut outbox()).expect("stops");
        atomic_file::write(&disk, Path::new("/data"), PROGRESS_FILE, &field(7, &claim)).expect("writes");

        let node = open(&disk, 2);
        assert!(node.is_second_cluster(), "it waits for the other cluster");
        if is_repeated {
            let caller = Caller {
                node_id: 2,
                cluster_id: other,
                claimed_address: Some(address(1)),
                cluster: Some(ClusterReport { has_called_node: true, has_controller: true, replica_counter: 3 }),
                is_trusted: true,
                ..Caller::default()
            };
            node.receive_caller(&caller, Monotonic(1));
        }
        node.tick(Clock { now: Monotonic(FOREIGN_NODE_MS), ..start_clock() }, &mut outbox());
        assert_eq!(node.is_second_cluster(), is_repeated);

        node.stop(&mut outbox()).expect("stops");
        drop(node);
        assert_eq!(open(&disk, 3).is_second_cluster(), is_repeated, "after a restart");
    }
}
