//! Plans which replicas move where.
//!
//! A balance has these goals, the most important first. A move for one goal never harms a goal before it, so planning
//! ends, and a second plan for the result is empty.
//!
//! 1. No replica is on a node that is being removed.
//! 2. The replicas of a partition are in different racks.
//! 3. Each node has its share of the bytes, by the capacity of its disk, within a tolerance. The largest replicas move.
//! 4. Each node has the same number of replicas of each topic, and then of all topics. The smallest replicas move.
//! 5. The same for preferred leaders, which costs no bytes.
//!
//! Unreachable and drained nodes neither give nor get replicas, unless they are being removed. Full nodes only give.

use std::cmp::{Ordering, Reverse};
use std::collections::BTreeMap;

use highwater_protocol::ids::PartitionId;

use super::errors::{invalid, named};
use super::nodes;
use super::stored::{Mode, Move};
use crate::controller::image::{Broker, Image, Partition, Topic};
use crate::rejection::Rejection;

/// A node counts as balanced if its bytes differ from its fair share by at most one part in this many (10%).
const TOLERANCE: i128 = 10;
/// A node counts as balanced if its bytes differ from its fair share by at most this amount. For smaller differences,
/// replica counts are a better measure of load.
const TOLERATED_BYTES: i128 = 32 << 20;

/// What the nodes that answered have on their disks.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Usage {
    /// Size of the largest replica of each partition.
    pub replica_bytes: BTreeMap<PartitionId, u64>,
    /// The bytes that each node can still take. A node that is missing here counts as unreachable.
    pub free_bytes: BTreeMap<i32, u64>,
}

impl Usage {
    /// Returns the usage to plan with when none was measured: all partitions are empty, and all nodes are reachable.
    pub fn unknown(image: &Image) -> Self {
        Self { replica_bytes: BTreeMap::new(), free_bytes: image.brokers.keys().map(|node_id| (*node_id, 1)).collect() }
    }

    /// Treats these nodes as unreachable, so that a plan moves nothing to them.
    pub fn leave_out(&mut self, nodes: &[i32]) {
        self.free_bytes.retain(|node_id, _| !nodes.contains(node_id));
    }
}

/// Returns the moves that balance the cluster.
pub fn plan_balance(image: &Image, usage: &Usage) -> Vec<Move> {
    let mut planner = Planner::new(image, usage, None, false);
    planner.evacuate();
    planner.share_bytes();
    let goals = [Goal::Racks, Goal::Bytes, Goal::FullestOfTopic, Goal::Topic, Goal::Fullest, Goal::Replicas];
    while goals.into_iter().any(|goal| planner.improve(goal)) {}
    while planner.spread_leaders() {}
    planner.moves()
}

/// Returns the moves that take all replicas off a node, with those that are waiting already, or why that is not
/// possible.
pub fn plan_removal(image: &Image, usage: &Usage, node_id: i32) -> Result<Vec<Move>, Rejection> {
    if nodes::remove(image, node_id)?.is_empty() && image.operations.mode(node_id) != Mode::Leaving {
        return Ok(Vec::new());
    }
    let mut planner = Planner::new(image, usage, Some(node_id), true);
    let mut without_majority = Vec::new();
    for slot in &planner.slots {
        if slot.partition.has_replica_on(node_id) && !slot.partition.has_majority(|other| planner.is_alive(other)) {
            without_majority.push(slot.name());
        }
    }
    if !without_majority.is_empty() {
        return invalid(format!(
            "{} cannot move without a majority: start the nodes of the replicas. If they are lost permanently, see `highwater partition recover --dry-run`",
            named(&without_majority)
        ));
    }

    planner.evacuate();

    let mut left = Vec::new();
    for slot in &planner.slots {
        if slot.nodes.iter().any(|node| planner.nodes[*node].node_id == node_id) {
            left.push(slot.name());
        }
    }
    if !left.is_empty() {
        return invalid(format!(
            "no node can take the replicas of {} from node {node_id}: the others have a replica already, are down or drained, or lack free space. Add a node first, with `highwater cluster add`",
            named(&left)
        ));
    }
    Ok(planner.moves())
}

/// Returns the moves that take replicas off the nodes that are being removed, as far as other nodes can take them.
pub(super) fn plan_evacuation(image: &Image, usage: &Usage) -> Vec<Move> {
    let mut planner = Planner::new(image, usage, None, false);
    planner.evacuate();
    planner.moves()
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Goal {
    Racks,
    Bytes,
    /// Spread each topic's replicas evenly, but move replicas only away from nodes above the average. Otherwise a node
    /// could lose a replica and get another one later.
    FullestOfTopic,
    Topic,
    /// Spread the replicas of all topics evenly, but move replicas only away from nodes that have more than the
    /// average.
    Fullest,
    Replicas,
}

struct NodeLoad<'a> {
    node_id: i32,
    rack: Option<&'a str>,
    is_alive: bool,
    is_leaving: bool,
    /// Whether the node is alive and active, so that it may get replicas.
    is_open: bool,
    /// Whether the node has less than the minimum of free space. By how much is unknown, so it gets no replicas, even
    /// after it has given some away.
    is_full: bool,
    bytes: i128,
    /// The total bytes that fit on the node, including those that it already stores.
    capacity: i128,
    /// The node's fair share of all bytes, in proportion to its capacity.
    share: i128,
}

impl<'a> NodeLoad<'a> {
    /// Returns a node before its replicas are counted.
    fn empty(node_id: i32, broker: &'a Broker, mode: Mode, usage: &Usage) -> Self {
        let free_bytes = if broker.is_fenced { None } else { usage.free_bytes.get(&node_id).copied() };
        Self {
            node_id,
            rack: broker.rack.as_deref(),
            is_alive: free_bytes.is_some(),
            is_leaving: mode == Mode::Leaving,
            is_open: free_bytes.is_some() && mode == Mode::Active,
            is_full: free_bytes == Some(0),
            bytes: 0,
            capacity: free_bytes.unwrap_or(0).into(),
            share: 0,
        }
    }

    fn can_take(&self, bytes: i128) -> bool {
        self.is_open && !self.is_full && self.bytes + bytes < self.capacity
    }

    fn may_lead(&self) -> bool {
        self.is_open && !self.is_full
    }

    /// Returns the square of the amount by which the node would deviate from its fair share of bytes beyond the
    /// tolerance, if it had `more` additional bytes.
    fn imbalance(&self, more: i128) -> i128 {
        let tolerance = (self.share / TOLERANCE).max(TOLERATED_BYTES);
        ((self.bytes + more - self.share).abs() - tolerance).max(0).saturating_pow(2)
    }
}

/// A partition, with the nodes that the plan has assigned it to so far.
struct Slot<'a> {
    topic: &'a Topic,
    topic_number: usize,
    partition: &'a Partition,
    bytes: i128,
    /// The nodes of the partition's replicas, as indexes into the planner's list of nodes. The preferred leader is
    /// first.
    nodes: Vec<usize>,
}

impl Slot<'_> {
    fn name(&self) -> String {
        format!("{}-{}", self.topic.name, self.partition.index)
    }
}

/// The number of replicas or of leaders on each node, for each topic and for all topics together.
struct Counts {
    of_topic: Vec<Vec<usize>>,
    of_all: Vec<usize>,
}

impl Counts {
    fn new(topics: usize, nodes: usize) -> Self {
        Self { of_topic: vec![vec![0; nodes]; topics], of_all: vec![0; nodes] }
    }

    fn on(&self, topic: usize, node: usize) -> (usize, usize) {
        (self.of_topic[topic][node], self.of_all[node])
    }

    fn add(&mut self, topic: usize, node: usize) {
        self.of_topic[topic][node] += 1;
        self.of_all[node] += 1;
    }

    fn shift(&mut self, topic: usize, from: usize, to: usize) {
        self.of_topic[topic][from] -= 1;
        self.of_all[from] -= 1;
        self.add(topic, to);
    }

    /// Whether moving a replica or a leadership from node `from` to node `to` spreads the topic more evenly.
    fn helps_topic(&self, topic: usize, from: usize, to: usize) -> bool {
        self.of_topic[topic][from] > self.of_topic[topic][to] + 1
    }

    /// Whether moving a replica or a leadership from node `from` to node `to` spreads all topics together more evenly,
    /// without making `topic` less even.
    fn helps_all(&self, topic: usize, from: usize, to: usize) -> bool {
        self.of_topic[topic][from] > self.of_topic[topic][to] && self.of_all[from] > self.of_all[to] + 1
    }
}

struct Planner<'a> {
    nodes: Vec<NodeLoad<'a>>,
    /// All partitions, the smallest first.
    slots: Vec<Slot<'a>>,
    replicas: Counts,
    leaders: Counts,
}

impl<'a> Planner<'a> {
    /// Returns a planner for an image. With `keeps_waiting`, the plan starts from the result of the moves that are
    /// waiting.
    fn new(image: &'a Image, usage: &Usage, leaving: Option<i32>, keeps_waiting: bool) -> Self {
        let mut nodes = Vec::new();
        for (&node_id, broker) in &image.brokers {
            let mode = if leaving == Some(node_id) { Mode::Leaving } else { image.operations.mode(node_id) };
            nodes.push(NodeLoad::empty(node_id, broker, mode, usage));
        }

        let topics = image.topics().count();
        let mut replicas = Counts::new(topics, nodes.len());
        let mut leaders = Counts::new(topics, nodes.len());
        let mut slots = Vec::new();
        for (topic_number, topic) in image.topics().enumerate() {
            for partition in &topic.partitions {
                let id = (topic.id, partition.index);
                let bytes = i128::from(usage.replica_bytes.get(&id).copied().unwrap_or(0));
                let planned = match image.operations.moves.get(&id) {
                    Some(queued) if keeps_waiting && queued.is_waiting(image) => queued.to.clone(),
                    _ => partition.nodes().collect(),
                };
                let planned: Option<Vec<usize>> = planned.into_iter().map(|node_id| position(image, node_id)).collect();
                let Some(planned) = planned else { continue };

                for replica in &partition.replicas {
                    if !partition.joining.contains(&replica.raft_id)
                        && let Some(node) = position(image, replica.node_id)
                    {
                        nodes[node].capacity += bytes;
                    }
                }
                for node in &planned {
                    nodes[*node].bytes += bytes;
                    replicas.add(topic_number, *node);
                }
                if let Some(preferred) = planned.first() {
                    leaders.add(topic_number, *preferred);
                }
                slots.push(Slot { topic, topic_number, partition, bytes, nodes: planned });
            }
        }
        slots.sort_by_key(|slot| slot.bytes);
        Self { nodes, slots, replicas, leaders }
    }

    fn is_alive(&self, node_id: i32) -> bool {
        self.nodes.iter().any(|node| node.node_id == node_id && node.is_alive)
    }

    fn is_leaving(&self, node_id: i32) -> bool {
        self.nodes.iter().any(|node| node.node_id == node_id && node.is_leaving)
    }

    /// Computes each node's fair share of all bytes, in proportion to its capacity.
    fn share_bytes(&mut self) {
        let mut bytes: i128 = 0;
        let mut capacity: i128 = 0;
        for node in self.nodes.iter().filter(|node| node.is_open) {
            bytes += node.bytes;
            capacity += node.capacity;
        }

        for node in &mut self.nodes {
            node.share = bytes.saturating_mul(node.capacity) / capacity.max(1);
        }
    }

    /// Returns the nodes that could take a replica of a partition.
    fn receivers(&self, slot: &Slot<'_>) -> impl Iterator<Item = usize> {
        (0..self.nodes.len()).filter(move |node| self.nodes[*node].can_take(slot.bytes) && !slot.nodes.contains(node))
    }

    /// Returns how many replicas of a partition, apart from the one on `from`, are in the rack of a node.
    fn in_rack(&self, slot: &Slot<'_>, from: usize, node: usize) -> usize {
        slot.nodes.iter().filter(|other| **other != from && self.nodes[**other].rack == self.nodes[node].rack).count()
    }

    fn shift(&mut self, slot: usize, from: usize, to: usize) {
        let Slot { topic_number, bytes, nodes, .. } = &mut self.slots[slot];
        if nodes.first() == Some(&from) {
            self.leaders.shift(*topic_number, from, to);
        }
        for node in nodes {
            if *node == from {
                *node = to;
            }
        }
        self.replicas.shift(*topic_number, from, to);
        self.nodes[from].bytes -= *bytes;
        self.nodes[to].bytes += *bytes;
    }

    /// Takes the replicas off nodes that are being removed, the largest first.
    fn evacuate(&mut self) {
        self.share_bytes();
        for number in (0..self.slots.len()).rev() {
            for from in self.slots[number].nodes.clone() {
                if self.nodes[from].is_leaving
                    && let Some(to) = self.best_receiver(&self.slots[number], from)
                {
                    self.shift(number, from, to);
                }
            }
        }
    }

    /// Returns the best node for a replica that has to leave `from`: by rack, then by bytes, then by numbers of
    /// replicas.
    fn best_receiver(&self, slot: &Slot<'_>, from: usize) -> Option<usize> {
        self.receivers(slot).min_by_key(|to| {
            let node = &self.nodes[*to];
            let excess = if node.bytes + slot.bytes > node.share { node.imbalance(slot.bytes) } else { 0 };
            (self.in_rack(slot, from, *to), excess, self.replicas.on(slot.topic_number, *to))
        })
    }

    /// Looks at each replica once, and moves it if that serves a goal. Returns whether any has moved.
    fn improve(&mut self, goal: Goal) -> bool {
        let topic_averages: Vec<usize> = self.replicas.of_topic.iter().map(|counts| self.average(counts)).collect();
        let average = self.average(&self.replicas.of_all);

        let mut has_moved = false;
        for step in 0..self.slots.len() {
            let number = if goal == Goal::Bytes { self.slots.len() - 1 - step } else { step };
            let slot = &self.slots[number];
            if !slot.nodes.iter().all(|node| self.nodes[*node].is_alive) {
                continue;
            }

            let mut candidates = Vec::new();
            for &from in &slot.nodes {
                let node = &self.nodes[from];
                if !node.is_open {
                    continue;
                }
                let (of_topic, of_all) = self.replicas.on(slot.topic_number, from);
                let may_give = match goal {
                    Goal::Racks => self.in_rack(slot, from, from) > 0,
                    Goal::Bytes => node.bytes > node.share,
                    Goal::FullestOfTopic => of_topic > topic_averages[slot.topic_number],
                    Goal::Fullest => of_all > average,
                    Goal::Topic | Goal::Replicas => true,
                };
                if !may_give {
                    continue;
                }
                for to in self.receivers(slot) {
                    if self.serves(goal, slot, from, to) {
                        candidates.push((from, to));
                    }
                }
            }

            // The emptiest receiver, and for that one the fullest giver.
            let best = candidates
                .into_iter()
                .min_by_key(|&(from, to)| (self.load(goal, slot, to), Reverse(self.load(goal, slot, from))));
            if let Some((from, to)) = best {
                self.shift(number, from, to);
                has_moved = true;
            }
        }
        has_moved
    }

    /// Returns a key that sorts nodes by how full they are for a goal, the emptiest first.
    fn load(&self, goal: Goal, slot: &Slot<'_>, node: usize) -> (i128, (usize, usize)) {
        let excess = if goal == Goal::Bytes { self.nodes[node].bytes - self.nodes[node].share } else { 0 };
        (excess, self.replicas.on(slot.topic_number, node))
    }

    /// Returns the average of a count over the nodes that may get replicas, rounded up.
    fn average(&self, counts: &[usize]) -> usize {
        let mut sum = 0;
        let mut open_nodes = 0;
        for (count, node) in counts.iter().zip(&self.nodes) {
            if node.is_open {
                sum += count;
                open_nodes += 1;
            }
        }
        sum.div_ceil(open_nodes.max(1))
    }

    /// Whether moving a replica from `from` to `to` advances `goal` without harming a goal of higher priority.
    fn serves(&self, goal: Goal, slot: &Slot<'_>, from: usize, to: usize) -> bool {
        match goal {
            Goal::Racks => self.effect_on_racks(slot, from, to).is_lt(),
            Goal::Bytes => {
                let giver = &self.nodes[from];
                let receiver = &self.nodes[to];
                let gap = (giver.bytes - giver.share) - (receiver.bytes - receiver.share);
                // A larger replica would only make the two nodes change places.
                slot.bytes * 5 <= gap * 3
                    && self.effect_on_bytes(slot, from, to).is_lt()
                    && self.effect_on_racks(slot, from, to).is_le()
            }
            Goal::FullestOfTopic | Goal::Topic => {
                self.replicas.helps_topic(slot.topic_number, from, to) && self.is_harmless(slot, from, to)
            }
            Goal::Fullest | Goal::Replicas => {
                self.replicas.helps_all(slot.topic_number, from, to) && self.is_harmless(slot, from, to)
            }
        }
    }

    /// Whether a move makes neither the spread across racks nor the balance of bytes worse.
    fn is_harmless(&self, slot: &Slot<'_>, from: usize, to: usize) -> bool {
        self.effect_on_racks(slot, from, to).is_le() && self.effect_on_bytes(slot, from, to).is_le()
    }

    /// Compares how many replicas share a rack with the moved one after a move and before it. Less is better.
    fn effect_on_racks(&self, slot: &Slot<'_>, from: usize, to: usize) -> Ordering {
        self.in_rack(slot, from, to).cmp(&self.in_rack(slot, from, from))
    }

    /// Compares the imbalance of the two nodes after a move and before it. Less is better.
    fn effect_on_bytes(&self, slot: &Slot<'_>, from: usize, to: usize) -> Ordering {
        let giver = &self.nodes[from];
        let receiver = &self.nodes[to];
        let after = giver.imbalance(-slot.bytes).saturating_add(receiver.imbalance(slot.bytes));
        let before = giver.imbalance(0).saturating_add(receiver.imbalance(0));
        after.cmp(&before)
    }

    /// Makes other replicas the preferred leaders. Returns whether any has changed.
    fn spread_leaders(&mut self) -> bool {
        let mut has_changed = false;
        for Slot { topic_number: topic, nodes, .. } in &mut self.slots {
            let Some(&from) = nodes.first() else { continue };
            if !self.nodes[from].is_open || !nodes.iter().all(|node| self.nodes[*node].is_alive) {
                continue;
            }

            let candidates = (1..nodes.len()).filter(|at| {
                let to = nodes[*at];
                self.nodes[to].may_lead()
                    && (self.leaders.helps_topic(*topic, from, to) || self.leaders.helps_all(*topic, from, to))
            });
            if let Some(at) = candidates.min_by_key(|at| self.leaders.on(*topic, nodes[*at])) {
                self.leaders.shift(*topic, from, nodes[at]);
                nodes.swap(0, at);
                has_changed = true;
            }
        }
        has_changed
    }

    /// Returns the moves, by topic and partition.
    fn moves(mut self) -> Vec<Move> {
        self.slots.sort_by_key(|slot| (slot.topic_number, slot.partition.index));

        let mut moves = Vec::new();
        for slot in &self.slots {
            let planned = Move {
                topic_id: slot.topic.id.as_bytes().to_vec(),
                partition: slot.partition.index,
                from: slot.partition.nodes().collect(),
                to: slot.nodes.iter().map(|node| self.nodes[*node].node_id).collect(),
                replica_bytes: u64::try_from(slot.bytes).unwrap_or(u64::MAX),
            };
            // A move to a node that is being removed would be dropped at once.
            if planned.from != planned.to && !planned.to.iter().any(|node_id| self.is_leaving(*node_id)) {
                moves.push(planned);
            }
        }
        moves
    }
}

/// Returns the position of a node in the planner's nodes.
fn position(image: &Image, node_id: i32) -> Option<usize> {
    image.brokers.keys().position(|other| *other == node_id)
}
