//! `cluster add`, `drain`, `undrain`, `remove`, `balance` and `moves`. The cluster does the work, so a command may be interrupted, and
//! run again against any node.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use highwater_client::Topic;
use highwater_client::admin::{Admin, NodeChange, NodeMode, NodeStatus, Nodes, PartitionMove};
use highwater_common::json::status::MoveStatus;
use highwater_common::{units, wording};
use serde::Serialize;
use serde_json::json;

use super::leaderships::{self, Awaited};
use super::waiting::until;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::racks::Racks;
use crate::{confirm, output};

/// How long `balance` waits for a node that was added to join.
const JOINS_WITHIN: Duration = Duration::from_secs(20);

/// The options of all these commands.
#[derive(clap::Args, Clone, Debug)]
pub struct Options {
    #[command(flatten)]
    connect: Connect,
    /// Check and show what would happen, and change nothing.
    #[arg(long, conflicts_with = "wait")]
    dry_run: bool,
    /// Wait until it is done, and show the progress.
    #[arg(long)]
    wait: bool,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// Arguments of `cluster add`.
#[derive(clap::Args, Clone, Debug)]
pub struct AddArguments {
    /// Id of the new node, and its address for other nodes, as in 4=host4:9093.
    #[arg(value_name = "ID=HOST:PORT", value_parser = node_and_address)]
    node: (i32, String),
    #[command(flatten)]
    options: Options,
}

/// Arguments of `cluster drain` and `cluster undrain`.
#[derive(clap::Args, Clone, Debug)]
pub struct NodeArguments {
    /// Id of the node.
    #[arg(value_parser = units::number::<i32>(0))]
    node: i32,
    #[command(flatten)]
    options: Options,
}

/// Arguments of `cluster remove`.
#[derive(clap::Args, Clone, Debug)]
pub struct RemoveArguments {
    #[command(flatten)]
    node: NodeArguments,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
}

/// Arguments of `cluster moves`.
#[derive(clap::Args, Clone, Debug)]
pub struct MovesArguments {
    /// Cancel a balance and all removals. Moves that have finished stay.
    #[arg(long)]
    cancel: bool,
    #[command(flatten)]
    options: Options,
}

fn node_and_address(text: &str) -> Result<(i32, String), String> {
    let (id, address) = text.split_once(['=', '@']).ok_or("write ID=HOST:PORT, as in 4=host4:9093")?;
    Ok((units::number::<i32>(0)(id.trim())?, address.trim().to_owned()))
}

/// Runs `cluster add`.
pub(super) async fn add(AddArguments { node: (id, address), options }: AddArguments) -> Result<(), Failure> {
    let admin = options.admin().await?;
    admin.alter_nodes(NodeChange::Add(id, address.clone()), options.dry_run).await?;
    let nodes = admin.describe_nodes().await?;
    let list = nodes_flag(&nodes, id, &address);

    let (result, sentence) = if options.dry_run {
        ("planned", format!("node {id} can be added at {address}"))
    } else if has_joined(&nodes, id) {
        ("joined", joined_sentence(id))
    } else if options.wait {
        eprintln!("{}", added_sentence(id, &list));
        until(&admin, async |nodes, _| join_progress(nodes, id)).await?;
        ("joined", joined_sentence(id))
    } else {
        ("added", added_sentence(id, &list))
    };
    output::changed(options.json, &json!({ "node": id, "nodes": list, "result": result }), &sentence)
}

fn added_sentence(id: i32, nodes_flag: &str) -> String {
    let start = format!("highwater serve --id {id} --nodes {nodes_flag} --dir DIR --kafka 0.0.0.0:9092");
    format!(
        "added node {id}. Start it with the settings of the others, and with an empty directory if it is new:\n\n    {start}\n"
    )
}

fn joined_sentence(id: i32) -> String {
    format!("node {id} has joined; `highwater cluster balance` gives it its share of the partitions")
}

/// Says what `cluster add` still waits for, or returns `None` if the node has joined.
fn join_progress(nodes: &Nodes, id: i32) -> Option<String> {
    if has_joined(nodes, id) {
        return None;
    }
    Some(format!("waiting for node {id} to start"))
}

/// Returns the value of `--nodes` for a new node: up to three active nodes, and itself.
fn nodes_flag(nodes: &Nodes, id: i32, address: &str) -> String {
    let mut peers = Vec::new();
    for node in &nodes.nodes {
        if node.id != id
            && node.mode == NodeMode::Active
            && let Some(peer_address) = &node.peer_address
        {
            peers.push(format!("{}={peer_address}", node.id));
        }
    }
    peers.truncate(3);

    peers.push(format!("{id}={address}"));
    peers.join(",")
}

fn has_joined(nodes: &Nodes, id: i32) -> bool {
    find_node(nodes, id).is_some_and(|node| node.is_alive && node.mode != NodeMode::Joining)
}

/// Runs `cluster drain`.
pub(super) async fn drain(NodeArguments { node: id, options }: NodeArguments) -> Result<(), Failure> {
    let admin = options.admin().await?;
    let before = admin.describe_nodes().await?;
    let leaders = find_node(&before, id).map_or(0, |node| node.leaders);
    admin.alter_nodes(NodeChange::Drain(id), options.dry_run).await?;

    let partitions = wording::count(leaders, "partition");
    let (result, sentence) = if options.dry_run {
        let sentence =
            format!("node {id} can be drained: {partitions} would get other leaders, and keep a majority without it");
        ("planned", sentence)
    } else if options.wait {
        wait_until_drained(&admin, id).await?;
        let sentence =
            format!("node {id} is drained, and may be stopped; afterwards, run `highwater cluster undrain {id}`");
        ("drained", sentence)
    } else {
        let sentence =
            format!("draining node {id}: {partitions} get other leaders; add --wait to see when it may be stopped");
        ("draining", sentence)
    };
    output::changed(options.json, &json!({ "node": id, "leaders": leaders, "result": result }), &sentence)
}

/// Waits until a node has lost all leaderships that others can take. Fails if any are left.
async fn wait_until_drained(admin: &Admin, id: i32) -> Result<(), Failure> {
    let nodes = until(admin, async |nodes, _| drain_progress(nodes, id)).await?;

    let Some(node) = find_node(&nodes, id).filter(|node| node.mode == NodeMode::Drained) else {
        return Err(Failure::error(format!("somebody has undrained or removed node {id} meanwhile")));
    };
    if node.leaders > 0 {
        let partitions = wording::count(node.leaders, "partition");
        let advice = "see `highwater cluster health` before you stop it";
        return Err(Failure::error(format!(
            "node {id} still leads {partitions} that no other node can lead: {advice}"
        )));
    }
    Ok(())
}

/// Says what a drain still waits for, or returns `None` if there is nothing to wait for.
fn drain_progress(nodes: &Nodes, id: i32) -> Option<String> {
    let node = find_node(nodes, id).filter(|node| node.mode == NodeMode::Drained)?;
    let leads_controller = nodes.controller == Some(id);
    let left = node.leaders - node.sole_leaders + usize::from(leads_controller);
    if left == 0 {
        return None;
    }
    Some(format!("{} left", wording::count(left, "leadership")))
}

/// Runs `cluster undrain`.
pub(super) async fn undrain(NodeArguments { node: id, options }: NodeArguments) -> Result<(), Failure> {
    let admin = options.admin().await?;
    let before = admin.describe_nodes().await?;
    let was_leaving = find_node(&before, id).is_some_and(|node| node.mode == NodeMode::Leaving);
    admin.alter_nodes(NodeChange::Undrain(id), options.dry_run).await?;

    if options.wait {
        leaderships::wait(&admin, Awaited::Node(id)).await?;
    }

    let (result, sentence) =
        if options.dry_run { ("planned", "can be made active again") } else { ("active", "is active again") };
    let advice = if was_leaving {
        "; moves that have started still finish, and `highwater cluster balance` brings replicas back"
    } else {
        ""
    };
    output::changed(options.json, &json!({ "node": id, "result": result }), &format!("node {id} {sentence}{advice}"))
}

/// Runs `cluster remove`.
pub(super) async fn remove(arguments: RemoveArguments) -> Result<(), Failure> {
    let RemoveArguments { node: NodeArguments { node: id, options }, yes } = arguments;
    let admin = options.admin().await?;
    let mut moves = admin.alter_nodes(NodeChange::Remove(id), true).await?;
    Racks::of(&admin).await?.warn_of_plan(&moves);

    if options.dry_run {
        return options.show_plan(&moves, &format!("node {id} can be removed"), Some(id));
    }

    let nodes = admin.describe_nodes().await?;
    let mode = find_node(&nodes, id).map(|node| node.mode);
    if mode.is_some_and(|mode| mode != NodeMode::Leaving) {
        confirm::destruction(&format!("remove node {id}, with {}", summary(&moves)), yes)?;
        moves = admin.alter_nodes(NodeChange::Remove(id), false).await?;
    }

    if mode.is_some() && !options.wait {
        let advice = format!("`highwater cluster remove {id} --wait` says when its host may be switched off");
        let sentence = format!("removing node {id}, with {}; {advice}", summary(&moves));
        return options.report(&moves, "removing", Some(id), &sentence);
    }

    wait_until_removed(&admin, id).await?;
    options.report(&moves, "removed", Some(id), &format!("node {id} is removed; its host may be switched off"))
}

/// Waits while a node is leaving. Fails if it is still in the cluster afterwards.
async fn wait_until_removed(admin: &Admin, id: i32) -> Result<(), Failure> {
    let nodes = until(admin, async |nodes, progress| removal_progress(admin, nodes, id, progress).await).await?;

    if find_node(&nodes, id).is_some() {
        return Err(Failure::error(format!("somebody has cancelled the removal of node {id}")));
    }
    Ok(())
}

/// Says what a removal still waits for, or returns `None` if the node is not leaving.
async fn removal_progress(admin: &Admin, nodes: &Nodes, id: i32, move_progress: Option<String>) -> Option<String> {
    let node = find_node(nodes, id).filter(|node| node.mode == NodeMode::Leaving)?;
    if node.replicas == 0 {
        let silent = nodes.nodes.iter().find(|other| other.is_voter && !other.is_alive);
        let reason = silent.map(|other| format!("; waiting, because node {} is down", other.id));
        return Some(format!("taking node {id} out of the cluster{}", reason.unwrap_or_default()));
    }
    if move_progress.is_some() {
        return move_progress;
    }

    // A dry run tells whether something prevents the removal.
    match admin.alter_nodes(NodeChange::Remove(id), true).await {
        Ok(_) => Some(format!("{} left", wording::count(node.replicas, "replica"))),
        Err(error) => Some(format!("waiting: {error}")),
    }
}

/// Runs `cluster balance`.
pub(super) async fn balance(options: Options) -> Result<(), Failure> {
    let admin = options.admin().await?;
    let nodes = wait_until_all_joined(&admin).await?;

    for node in nodes.nodes.iter().filter(|node| !node.is_alive || node.mode == NodeMode::Drained) {
        let state = if node.is_alive { "drained" } else { "silent" };
        eprintln!("node {} is {state}, so it neither gives nor gets replicas", node.id);
    }

    let racks = Racks::of(&admin).await?;
    let moves = admin.alter_nodes(NodeChange::Balance, options.dry_run).await?;
    racks.warn_of_plan(&moves);
    if moves.is_empty() && nodes.moves.is_empty() {
        if options.wait {
            leaderships::wait(&admin, Awaited::ActiveNodes).await?;
        }
        return options.report(&moves, "balanced", None, "the cluster is balanced: nothing has to move");
    }
    if options.dry_run {
        return options.show_plan(&moves, "the cluster can be balanced", None);
    }

    let running = if moves.is_empty() { "the moves that have started".to_owned() } else { summary(&moves) };
    if !options.wait {
        let sentence = format!("balancing, with {running}; `highwater cluster moves --wait` shows the progress");
        return options.report(&moves, "balancing", None, &sentence);
    }

    eprintln!("balancing, with {running}");
    wait_for_moves(&admin).await?;

    let left = count_unfinished(&moves, &admin.list_topics().await?);
    if left > 0 {
        return Err(Failure::error(format!("somebody has cancelled or replaced {left} of the {} moves", moves.len())));
    }
    leaderships::wait(&admin, Awaited::ActiveNodes).await?;
    options.report(&moves, "balanced", None, "all moves have finished")
}

/// Returns the nodes once no partition is moving.
async fn wait_for_moves(admin: &Admin) -> Result<Nodes, Failure> {
    until(admin, async |_, progress| progress).await
}

/// Returns the nodes once none is joining. Fails if one still is after [`JOINS_WITHIN`].
async fn wait_until_all_joined(admin: &Admin) -> Result<Nodes, Failure> {
    let deadline = Instant::now() + JOINS_WITHIN;
    let nodes = until(admin, async |nodes, _| {
        let id = first_joining(nodes)?;
        if Instant::now() >= deadline {
            return None;
        }
        Some(format!("waiting for node {id} to start"))
    })
    .await?;

    if let Some(id) = first_joining(&nodes) {
        return Err(Failure::error(format!(
            "node {id} was added, and has not joined: start it first, or run `highwater cluster remove {id}`"
        )));
    }
    Ok(nodes)
}

fn first_joining(nodes: &Nodes) -> Option<i32> {
    nodes.nodes.iter().find(|node| node.mode == NodeMode::Joining).map(|node| node.id)
}

/// Counts the moves whose partitions exist, and have other replicas than planned.
fn count_unfinished(moves: &[PartitionMove], topics: &[Topic]) -> usize {
    let topics: BTreeMap<&str, &Topic> = topics.iter().map(|topic| (topic.name.as_str(), topic)).collect();

    let mut count = 0;
    for moving in moves {
        let Some(topic) = topics.get(moving.partition.topic.as_str()) else { continue };
        let index = moving.partition.partition;
        if topic.partitions.iter().any(|partition| partition.index == index && partition.replicas != moving.to) {
            count += 1;
        }
    }
    count
}

/// Runs `cluster moves`.
pub(super) async fn moves(MovesArguments { cancel, options }: MovesArguments) -> Result<(), Failure> {
    let admin = options.admin().await?;
    if cancel {
        return cancel_moves(&admin, &options).await;
    }

    let nodes = if options.wait { wait_for_moves(&admin).await? } else { admin.describe_nodes().await? };

    if nodes.moves.is_empty() || options.json {
        let result = if nodes.moves.is_empty() { "idle" } else { "moving" };
        return options.report(&nodes.moves, result, None, "no partition is moving");
    }

    let mut rows = Vec::new();
    for moving in &nodes.moves {
        let state = match &moving.obstacle {
            Some(obstacle) => obstacle,
            None if moving.is_running => "running",
            None => "waiting",
        };
        let mut row = move_row(moving);
        row.extend([units::human_size(moving.bytes_left), state.to_owned()]);
        rows.push(row);
    }
    output::table(&[&MOVE_COLUMNS[..], &["LEFT", "STATE"]].concat(), &rows)
}

async fn cancel_moves(admin: &Admin, options: &Options) -> Result<(), Failure> {
    let before = admin.describe_nodes().await?;
    let moves = admin.alter_nodes(NodeChange::Cancel, options.dry_run).await?;
    if options.wait {
        wait_for_moves(admin).await?;
    }

    let (result, done) = if options.dry_run { ("planned", "would cancel") } else { ("cancelled", "cancelled") };
    let mut sentence = format!("{done} {}", wording::count(moves.len(), "move"));
    for node in before.nodes.iter().filter(|node| node.mode == NodeMode::Leaving) {
        sentence += &format!(", and the removal of node {}", node.id);
    }
    if before.moves.len() > moves.len() {
        sentence +=
            "; the other moves belong to no balance or removal: `highwater partition move` takes a partition back";
    }
    options.report(&moves, result, None, &sentence)
}

impl Options {
    async fn admin(&self) -> Result<Admin, Failure> {
        let admin = self.connect.client().await?.admin();
        let features = admin.describe_features().await?;
        if !features.contains_key(highwater_client::admin::FORMATS) {
            return Err(Failure::error("this command needs a Highwater cluster: use the tools of your brokers"));
        }
        Ok(admin)
    }

    fn report(&self, moves: &[PartitionMove], result: &str, node: Option<i32>, sentence: &str) -> Result<(), Failure> {
        let bytes: i64 = moves.iter().map(|moving| moving.bytes).sum();
        let report = MoveReport { result, bytes, moves: moves.iter().map(Into::into).collect(), node };
        output::changed(self.json, &report, sentence)
    }

    fn show_plan(&self, moves: &[PartitionMove], sentence: &str, node: Option<i32>) -> Result<(), Failure> {
        if !self.json && !moves.is_empty() {
            output::table(&MOVE_COLUMNS, &moves.iter().map(move_row).collect::<Vec<_>>())?;
        }
        self.report(moves, "planned", node, &format!("{sentence}, with {}; nothing was changed", summary(moves)))
    }
}

const MOVE_COLUMNS: [&str; 5] = ["TOPIC", "PARTITION", "FROM", "TO", "SIZE"];

/// The moves that a command has planned, started or finished, for `--json`.
#[derive(Serialize)]
struct MoveReport<'a> {
    result: &'a str,
    bytes: i64,
    moves: Vec<MoveStatus>,
    /// The node that the command is about, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<i32>,
}

fn move_row(moving: &PartitionMove) -> Vec<String> {
    let topic = moving.partition.topic.clone();
    let partition = moving.partition.partition.to_string();
    vec![topic, partition, output::numbers(&moving.from), output::numbers(&moving.to), units::human_size(moving.bytes)]
}

fn summary(moves: &[PartitionMove]) -> String {
    let bytes = moves.iter().map(|moving| moving.bytes).sum();
    format!("{} and {} to copy", wording::count(moves.len(), "move"), units::human_size(bytes))
}

fn find_node(nodes: &Nodes, id: i32) -> Option<&NodeStatus> {
    nodes.nodes.iter().find(|node| node.id == id)
}
