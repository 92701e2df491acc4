//! Nodes, and the moves of partitions between them.

use highwater_client::admin::{ConfigResource, NodeChange, PartitionMove};
use highwater_services::config::address::joined;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Answer, Caller, Changed, DONE, HttpError, Json, Query, required, topics};

pub(super) async fn list(caller: Caller) -> Answer {
    let found = caller.client().await?.admin().describe_nodes().await?;
    let image = caller.shell.image();
    let nodes = found.nodes.iter().map(|node| {
        let listeners = image.brokers.get(&node.id).into_iter().flat_map(|broker| &broker.listeners);
        let listeners = listeners
            .map(|listener| json!({ "name": listener.name, "address": joined(&listener.host, listener.port) }));
        json!({
            "id": node.id,
            "address": node.peer_address,
            "listeners": listeners.collect::<Vec<_>>(),
            "rack": node.rack,
            "release": node.release,
            "state": if node.is_alive { "alive" } else { "silent" },
            "mode": node.mode.name(),
            "is_controller": found.controller == Some(node.id),
            "is_voter": node.is_voter,
            "replicas": node.replicas,
            "leaders": node.leaders,
            "log_bytes": node.log_bytes,
            "disk_bytes": node.disk_bytes,
            "free_bytes": node.free_bytes,
        })
    });
    Ok(Json(json!({ "nodes": nodes.collect::<Vec<_>>(), "moves": describe_moves(&found.moves) })))
}

/// Returns the settings that a node uses. It leaves out the values of secrets.
pub(super) async fn settings(caller: Caller, query: Query) -> Answer {
    let id = query.number("id")?.ok_or_else(|| HttpError::invalid("the query has no id"))?;
    topics::settings_of(&caller, &ConfigResource::Broker(id)).await
}

fn describe_moves(moves: &[PartitionMove]) -> Value {
    moves.iter().map(describe_move).collect()
}

fn describe_move(planned: &PartitionMove) -> Value {
    json!({
        "topic": planned.partition.topic,
        "partition": planned.partition.partition,
        "from": planned.from,
        "to": planned.to,
        "bytes": planned.bytes,
        "bytes_left": planned.bytes_left,
        "is_running": planned.is_running,
        "obstacle": planned.obstacle,
    })
}

fn change(operation: &str, node: Option<i32>) -> Result<NodeChange, HttpError> {
    match (operation, node) {
        ("balance", None) => Ok(NodeChange::Balance),
        ("cancel", None) => Ok(NodeChange::Cancel),
        ("drain", Some(node)) => Ok(NodeChange::Drain(node)),
        ("undrain", Some(node)) => Ok(NodeChange::Undrain(node)),
        ("remove", Some(node)) => Ok(NodeChange::Remove(node)),
        _ => {
            Err(HttpError::invalid("the operation must be balance or cancel, or drain, undrain or remove with a node"))
        }
    }
}

/// Returns the moves that an operation would start or cancel.
pub(super) async fn preview(caller: Caller, query: Query) -> Answer {
    let change = change(required(&query, "operation")?, query.number("node")?)?;
    Ok(Json(describe_moves(&caller.client().await?.admin().alter_nodes(change, true).await?)))
}

#[derive(Deserialize)]
pub(super) struct Operation {
    operation: String,
    node: Option<i32>,
}

pub(super) async fn start(caller: Caller, Json(Operation { operation, node }): Json<Operation>) -> Changed {
    caller.client().await?.admin().alter_nodes(change(&operation, node)?, false).await?;
    DONE
}
