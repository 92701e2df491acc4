//! The list of nodes, and the life of a node: added, active, drained, leaving, stopping, removed.

use std::collections::BTreeMap;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use uuid::Uuid;

use super::arguments::NodeAddress;
use super::errors::{invalid, named};
use super::stored::{Mode, NodeEntry};
use super::voters::MAX_VOTERS;
use crate::controller::broker::Registration;
use crate::controller::change::{Change, Kind};
use crate::controller::image::{Broker, Image};
use crate::rejection::Rejection;

/// Number of earlier addresses that are kept for a node.
const FORMER_ADDRESSES: usize = 8;
/// Limit of nodes in the list, without the removed ones. Every node connects to each of them.
const MAX_NODES: usize = 1000;

impl NodeEntry {
    fn of(image: &Image, node_id: i32) -> Self {
        image.operations.nodes.get(&node_id).cloned().unwrap_or(Self { node_id, ..Self::default() })
    }

    fn at(mut self, address: &str) -> Self {
        let before = std::mem::replace(&mut self.address, address.to_owned());
        self.former_addresses.insert(0, before);
        self.former_addresses.retain(|former| former != address && !former.is_empty());
        self.former_addresses.truncate(FORMER_ADDRESSES);
        self
    }

    /// Returns the change that stores this entry, unless the image has it.
    fn changes(self, image: &Image) -> Vec<Change> {
        if self == Self::of(image, self.node_id) { Vec::new() } else { vec![Kind::Node(self).into()] }
    }
}

/// Returns the addresses of all nodes. A node's own configuration comes first, because hosts may know each other by
/// different names, unless it has an address that the cluster has replaced.
pub fn peer_addresses<'a>(
    listed: impl IntoIterator<Item = &'a NodeEntry>,
    configured: &BTreeMap<i32, String>,
) -> BTreeMap<i32, String> {
    let mut all = configured.clone();
    for node in listed {
        if node.mode() == Mode::Removed {
            all.remove(&node.node_id);
        } else if !node.address.is_empty()
            && all.get(&node.node_id).is_none_or(|own| node.former_addresses.contains(own))
        {
            all.insert(node.node_id, node.address.clone());
        }
    }
    all
}

/// Rejects the registration of a removed node.
pub(in crate::controller) fn check_registration(image: &Image, node_id: i32) -> Result<(), Rejection> {
    match image.operations.nodes.get(&node_id).filter(|node| node.is_removed()) {
        None => Ok(()),
        Some(node) => Err(Rejection::new(
            ErrorCode::InconsistentClusterId,
            format!(
                "node {node_id} was removed from the cluster: to use it again, run `highwater cluster add {node_id}={}`, and start it with an empty data directory",
                node.address
            ),
        )),
    }
}

/// Returns the changes that a broker's registration makes to the list of nodes. `is_new` says that the cluster did not
/// have the broker before.
pub(in crate::controller) fn registered(image: &Image, registration: &Registration, is_new: bool) -> Vec<Change> {
    let mut changes = Vec::new();
    if !registration.peer_address.is_empty() {
        changes = NodeEntry::of(image, registration.node_id).at(&registration.peer_address).changes(image);
    }
    if is_new && !image.operations.wants_balance && image.topics().next().is_some() {
        changes.push(Kind::WantsBalance(true).into());
    }
    changes
}

pub(super) fn add(image: &Image, NodeAddress { node_id, address }: &NodeAddress) -> Result<Vec<Change>, Rejection> {
    let entry = NodeEntry::of(image, *node_id);
    let listed: Vec<&NodeEntry> = image.operations.nodes.values().filter(|node| node.mode() != Mode::Removed).collect();

    let alone = image.brokers.values().find(|broker| !broker.is_fenced && !has_address(image, broker.node_id));
    if let Some(alone) = alone {
        let alone = alone.node_id;
        return invalid(format!(
            "node {alone} has no address for other nodes: restart it once with `--nodes {alone}=HOST:9093,{node_id}={address}`, with a name or address of its host that they can reach"
        ));
    }
    for other in &listed {
        if other.node_id != *node_id && other.address.eq_ignore_ascii_case(address) {
            return invalid(format!("{address} is the address of node {}: give node {node_id} its own", other.node_id));
        }
    }
    if let Some(other) = image.brokers.values().find(|broker| serves_clients_at(broker, address)) {
        let other = other.node_id;
        return invalid(format!(
            "{address} is where node {other} serves clients: name the new node's port for other nodes"
        ));
    }
    if matches!(entry.mode(), Mode::Leaving | Mode::Stopping) {
        return invalid(format!(
            "node {node_id} is being removed: wait with `highwater cluster remove {node_id} --wait`, or give the new node another id"
        ));
    }
    if entry.address != *address && image.is_alive(*node_id) {
        return invalid(format!(
            "node {node_id} runs at {}: give the new node another id. To change this node's address, stop it and try again after 10 seconds",
            entry.address
        ));
    }
    if listed.len() >= MAX_NODES {
        return invalid(format!("a cluster can have at most {MAX_NODES} nodes"));
    }

    let mode = if entry.is_removed() { Mode::Active } else { entry.mode() };
    Ok(NodeEntry { removed_directory: Vec::new(), ..entry.at(address).with_mode(mode) }.changes(image))
}

fn serves_clients_at(broker: &Broker, address: &str) -> bool {
    broker.listeners.iter().any(|listener| format!("{}:{}", listener.host, listener.port) == address)
}

fn has_address(image: &Image, node_id: i32) -> bool {
    image.operations.nodes.get(&node_id).is_some_and(|node| !node.address.is_empty())
}

/// Finds a node that has not been removed.
pub(super) fn find(image: &Image, node_id: i32) -> Result<NodeEntry, Rejection> {
    let entry = NodeEntry::of(image, node_id);
    let is_member = image.controllers.as_ref().is_some_and(|group| group.has_replica_on(node_id));
    if entry.is_removed() {
        return Err(Rejection::new(
            ErrorCode::ResourceNotFound,
            format!("node {node_id} was removed from the cluster"),
        ));
    }
    if !is_member && !image.brokers.contains_key(&node_id) && !image.operations.nodes.contains_key(&node_id) {
        let all: Vec<String> = image.brokers.keys().map(ToString::to_string).collect();
        let message = format!("node {node_id} does not exist: the ids in the cluster are {}", all.join(","));
        return Err(Rejection::new(ErrorCode::ResourceNotFound, message));
    }
    Ok(entry)
}

/// Checks that the controller and every partition keep a majority while a node is stopped. `has_caught_up` says whether
/// the replica of a partition on a node answers and has all records.
pub fn check_drain(
    image: &Image,
    node_id: i32,
    has_caught_up: impl Fn(PartitionId, i32) -> bool,
) -> Result<(), Rejection> {
    if find(image, node_id)?.mode() == Mode::Leaving {
        return invalid(format!(
            "node {node_id} is being removed: cancel that with `highwater cluster undrain {node_id}`"
        ));
    }

    let mut remedies = Vec::new();
    for (&other, broker) in &image.brokers {
        if other == node_id {
            continue;
        }
        if image.operations.mode(other) == Mode::Drained {
            remedies.push(format!("undrain node {other}"));
        } else if broker.is_fenced || !has_caught_up((Uuid::nil(), 0), other) {
            remedies.push(format!("start node {other}"));
        }
    }

    let voters = image.controller_voters();
    let mut left = 0;
    for &voter in &voters {
        if voter != node_id && is_in_service(image, voter) && has_caught_up((Uuid::nil(), 0), voter) {
            left += 1;
        }
    }
    if voters.contains(&node_id) && left * 2 <= voters.len() {
        return invalid(format!(
            "without node {node_id}, the controller would have {left} of its {} voters, which is no majority: {}",
            voters.len(),
            advice(&remedies, "a cluster needs three nodes for maintenance")
        ));
    }

    let mut lost = Vec::new();
    for topic in image.topics() {
        for partition in topic.partitions.iter().filter(|partition| partition.replica_on(node_id).is_some()) {
            let keeps_majority = partition.has_majority(|other| {
                other != node_id && is_in_service(image, other) && has_caught_up((topic.id, partition.index), other)
            });
            if !keeps_majority {
                lost.push(format!("{}-{}", topic.name, partition.index));
            }
        }
    }
    if lost.is_empty() {
        return Ok(());
    }
    let otherwise = "wait until the other replicas have caught up, or give these partitions three replicas with `highwater partition move`";
    invalid(format!(
        "without node {node_id}, {} would have no majority: {}",
        named(&lost),
        advice(&remedies, otherwise)
    ))
}

fn is_in_service(image: &Image, node_id: i32) -> bool {
    image.is_alive(node_id) && image.operations.mode(node_id) != Mode::Drained
}

/// Returns the advice for an error about a missing majority: the list of `remedies`, or `otherwise` if there are none.
fn advice(remedies: &[String], otherwise: &str) -> String {
    if remedies.is_empty() { otherwise.to_owned() } else { format!("first {}", named(remedies)) }
}

pub(super) fn drain(image: &Image, node_id: i32) -> Result<Vec<Change>, Rejection> {
    check_drain(image, node_id, |_, _| true)?;
    Ok(NodeEntry::of(image, node_id).with_mode(Mode::Drained).changes(image))
}

pub(super) fn undrain(image: &Image, node_id: i32) -> Result<Vec<Change>, Rejection> {
    Ok(find(image, node_id)?.with_mode(Mode::Active).changes(image))
}

pub(super) fn remove(image: &Image, node_id: i32) -> Result<Vec<Change>, Rejection> {
    if NodeEntry::of(image, node_id).is_removed() {
        return Ok(Vec::new());
    }
    let entry = find(image, node_id)?;

    let others: Vec<&Broker> = image.staying_brokers().filter(|other| other.node_id != node_id).collect();
    let alive = others.iter().filter(|other| !other.is_fenced).count();
    if others.is_empty() {
        return invalid(format!("node {node_id} is the last node of the cluster"));
    }
    if alive * 2 <= others.len().min(MAX_VOTERS) {
        return invalid(format!(
            "without node {node_id}, only {alive} of {} nodes would be alive, which is no majority for the controller: first start or remove the nodes that are down",
            others.len()
        ));
    }
    Ok(entry.with_mode(Mode::Leaving).changes(image))
}

/// Rejects a removal if another node is already leaving, and too few would remain. Its plan may not include that node.
pub(super) fn check_other_removals(image: &Image, node_id: i32) -> Result<(), Rejection> {
    if !matches!(image.operations.mode(node_id), Mode::Active | Mode::Drained) || !image.brokers.contains_key(&node_id)
    {
        return Ok(());
    }
    let Some(other) = in_mode(image, Mode::Leaving).next() else { return Ok(()) };

    let left = image.staying_brokers().filter(|broker| broker.node_id != node_id).count();
    let partitions = image.topics().flat_map(|topic| &topic.partitions);
    let replicas = partitions.map(|partition| partition.replicas.len()).max().unwrap_or(0);
    if replicas <= left {
        return Ok(());
    }
    invalid(format!(
        "node {} is being removed, too, which leaves {left} of the {replicas} nodes that a partition needs: add a node first, with `highwater cluster add`",
        other.node_id
    ))
}

pub(super) fn cancel_removals(image: &Image) -> Vec<Change> {
    in_mode(image, Mode::Leaving).flat_map(|node| node.clone().with_mode(Mode::Active).changes(image)).collect()
}

pub(super) fn in_mode(image: &Image, mode: Mode) -> impl Iterator<Item = &NodeEntry> {
    image.operations.nodes.values().filter(move |node| node.mode() == mode)
}
