//! Nodes, and the moves of partitions between them.

use highwater_client::admin::{ConfigResource, NodeChange};
use highwater_common::health::disks;
use highwater_common::json::console::{ClusterNode, Listener, Liveness, NodeList, Setting};
use highwater_common::json::status::{DiskStatus, MoveStatus};
use highwater_services::config::address::joined;
use serde::Deserialize;

use super::{Answer, Caller, Changed, DONE, HttpError, Json, Query, answer, required, topics};

pub(super) async fn list(caller: Caller) -> Answer<NodeList> {
    let admin = caller.client().await?.admin();
    let found = admin.describe_nodes().await?;
    let disks = disks::of_nodes(&admin, &found.nodes).await;
    let image = caller.server.image();
    let nodes = found.nodes.iter().map(|node| {
        let listeners = image.brokers.get(&node.id).into_iter().flat_map(|broker| &broker.listeners);
        let listeners = listeners
            .map(|listener| Listener { name: listener.name.clone(), address: joined(&listener.host, listener.port) });
        ClusterNode {
            id: node.id,
            address: node.peer_address.clone(),
            listeners: listeners.collect(),
            rack: node.rack.clone(),
            state: if node.is_alive { Liveness::Alive } else { Liveness::Silent },
            mode: node.mode.name(),
            is_controller: found.controller == Some(node.id),
            is_voter: node.is_voter,
            replicas: node.replicas,
            leaders: node.leaders,
            disk_bytes: node.disk_bytes,
            disks: disks.get(&node.id).map(|disks| DiskStatus::of_node(node.id, disks)).unwrap_or_default(),
            report: node.into(),
        }
    });
    answer(NodeList { nodes: nodes.collect(), moves: found.moves.iter().map(Into::into).collect() })
}

/// Returns the settings that a node uses. It leaves out the values of secrets.
pub(super) async fn settings(caller: Caller, query: Query) -> Answer<Vec<Setting>> {
    let id = query.number("id")?.ok_or_else(|| HttpError::invalid("the query has no id"))?;
    topics::settings_of(&caller, &ConfigResource::Broker(id)).await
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
pub(super) async fn preview(caller: Caller, query: Query) -> Answer<Vec<MoveStatus>> {
    let change = change(required(&query, "operation")?, query.number("node")?)?;
    let moves = caller.client().await?.admin().alter_nodes(change, true).await?;
    answer(moves.iter().map(Into::into).collect())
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
