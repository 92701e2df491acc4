//! The operations of AlterNodes that give up records: partitions continue with one replica, their backup or nothing, or lose a replica that
//! differs from their leader.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::join_all;
use highwater_core::controller::image::{Image, Partition};
use highwater_core::controller::requests;
use highwater_core::rejection::Rejection;
use highwater_core::typed_request::TypedRequest;
use highwater_features::backup::{LostOffsets, Restore};
use highwater_features::server::Server;
use highwater_node::{Node, NodeUsage};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::AlterNodesRequest;
use highwater_protocol::message::alter_nodes_request::NamedPartition;
use highwater_protocol::node_operation::NodeOperation;
use highwater_services::base::limits::{CONTROLLER_CHECK, CONTROLLER_WAIT};
use tokio::time::Instant;
use uuid::Uuid;

use crate::api::cluster::operations::usage;
use crate::api::leaders::current::PartitionLeader;
use crate::api::request::errors::controller_outcome;

/// The replicas that are offline because of their logs, by partition and node.
pub(super) type StoppedReplicas = BTreeMap<(PartitionId, i32), StopCause>;

/// Why a replica has stopped.
#[derive(Clone, Copy)]
pub(super) enum StopCause {
    /// The replica's log conflicts with its leader's.
    Conflict,
    UnusableLog,
}

/// Collects the stopped replicas from the answers of the nodes.
pub(super) fn stopped_replicas(usage: &BTreeMap<i32, NodeUsage>) -> StoppedReplicas {
    let mut stopped = StoppedReplicas::new();
    for (node_id, usage) in usage {
        for replica in &usage.stopped {
            let topic_id = Uuid::from_slice(&replica.topic_id).unwrap_or_default();
            let cause = if replica.has_conflict { StopCause::Conflict } else { StopCause::UnusableLog };
            stopped.insert(((topic_id, replica.partition), *node_id), cause);
        }
    }
    stopped
}

/// Runs a recovery operation of AlterNodes: validates all partitions of the request, submits the changes to the
/// controller, and waits until the partitions have leaders.
pub(super) async fn recover(
    server: &Arc<Server>,
    operation: NodeOperation,
    request: &AlterNodesRequest,
) -> Result<(), Rejection> {
    let stopped = stopped_replicas(&usage(server, false).await);
    let image = server.image();
    let mut chosen = BTreeMap::new();
    for named in &request.partitions {
        let (id, raft_id) = check(server, &image, &stopped, operation, request.node_id, named).map_err(
            |Rejection { code, message: reason }| {
                Rejection::new(code, format!("{}-{}: {reason}", named.topic, named.partition))
            },
        )?;
        chosen.insert(id, raft_id);
    }
    if request.validate_only {
        return Ok(());
    }

    let keeps_leaders = matches!(operation, NodeOperation::ReplaceConflicting);
    let leaderless: Vec<PartitionId> = if keeps_leaders { Vec::new() } else { chosen.keys().copied().collect() };
    let offsets = LostOffsets::read(server.backups(), &leaderless).await;
    change(server, operation, &chosen).await?;
    let waited = wait_for_leaders(server, request.node_id, chosen).await;
    offsets.put_back(server.backups()).await;
    waited
}

/// Submits a recovery command for each partition to the controller, and waits for the replies. `chosen` has the Raft id
/// of the replica that each command applies to.
async fn change(
    server: &Arc<Server>,
    operation: NodeOperation,
    chosen: &BTreeMap<PartitionId, u64>,
) -> Result<(), Rejection> {
    let mut commands = Vec::new();
    for (&(topic_id, partition), &raft_id) in chosen {
        commands.push(match operation {
            NodeOperation::RecoverEmpty => requests::RecoverEmpty { topic_id, partition, raft_id }.erase(),
            NodeOperation::RecoverFromBucket => Restore::new(server.backups(), "", false)?
                .prepare_partition((topic_id, partition), raft_id)
                .await?
                .erase(),
            NodeOperation::ReplaceConflicting => requests::ReplaceReplica { topic_id, partition, raft_id }.erase(),
            _ => requests::RecoverPartition { topic_id, partition, raft_id }.erase(),
        });
    }
    let replies: Vec<_> = server.cluster().act(|actions| {
        commands.into_iter().map(|request| server.cluster().ask_controller(request, CONTROLLER_WAIT, actions)).collect()
    });
    for reply in join_all(replies).await {
        controller_outcome(reply)?;
    }
    Ok(())
}

async fn wait_for_leaders(
    server: &Server,
    node_id: i32,
    mut chosen: BTreeMap<PartitionId, u64>,
) -> Result<(), Rejection> {
    let deadline = Instant::now() + CONTROLLER_WAIT;
    loop {
        chosen.retain(|id, raft_id| !is_done(server.node(), *id, node_id, *raft_id));
        if chosen.is_empty() {
            return Ok(());
        }
        if Instant::now() >= deadline {
            let message = format!("broker {node_id} has not finished yet; if this persists, see its log");
            return Err(Rejection::new(ErrorCode::EligibleLeadersNotAvailable, message));
        }
        tokio::time::sleep(CONTROLLER_CHECK).await;
    }
}

/// Returns the partition and its replica on the node, if the operation is the right remedy for their state.
fn check(
    server: &Server,
    image: &Image,
    stopped: &StoppedReplicas,
    operation: NodeOperation,
    node_id: i32,
    named: &NamedPartition,
) -> Result<(PartitionId, u64), Rejection> {
    let unknown = || Rejection::new(ErrorCode::UnknownTopicOrPartition, "the partition does not exist".to_owned());
    let topic = image.topic(&named.topic).ok_or_else(unknown)?;
    let id = (topic.id, named.partition);
    let partition = image.partition(id.0, id.1).ok_or_else(unknown)?;
    let raft_id = if server.node().is_alive(node_id) { partition.raft_id_on(node_id) } else { None };
    let Some(raft_id) = raft_id else {
        let reason = format!("broker {node_id} is down, or has no replica of it");
        return Err(Rejection::new(ErrorCode::EligibleLeadersNotAvailable, reason));
    };

    let stop_cause = stopped.get(&(id, node_id)).copied();
    let has_leader = PartitionLeader::of(server, topic, named.partition).error.is_none();
    let can_vote = |node_id| server.node().is_alive(node_id) && !stopped.contains_key(&(id, node_id));
    let reason = match (operation, stop_cause) {
        (NodeOperation::ReplaceConflicting, Some(StopCause::Conflict)) if has_leader => return Ok((id, raft_id)),
        (NodeOperation::ReplaceConflicting, _) => format!("no replica on broker {node_id} differs from a leader"),
        (NodeOperation::Recover, Some(StopCause::Conflict)) => return Ok((id, raft_id)),
        (NodeOperation::Recover, Some(StopCause::UnusableLog)) => format!("the log on broker {node_id} cannot be used"),
        _ if has_leader => "it has a leader".to_owned(),
        _ if partition.has_majority(can_vote) && !has_unknown_voters(partition) => {
            "a majority of the replicas is available, and will elect a leader without losing records".to_owned()
        }
        _ => return Ok((id, raft_id)),
    };
    Err(Rejection::new(ErrorCode::EligibleLeadersNotAvailable, reason))
}

/// Returns whether a partition lost a disk during a reassignment. Its voters are then unknown, because only its leader
/// knew whether the old or the new replicas were the voters.
fn has_unknown_voters(partition: &Partition) -> bool {
    !partition.reassigned_from.is_empty() && !partition.lost.is_empty()
}

/// Whether a partition's recovery is finished: a new replica has replaced the chosen one, and a leader is elected in
/// the new history.
fn is_done(node: &Node, (topic_id, index): PartitionId, node_id: i32, raft_id: u64) -> bool {
    let image = node.image();
    let Some(partition) = image.partition(topic_id, index) else { return true };
    let term = node.leader(topic_id, index).and_then(|leader| u64::try_from(leader.epoch.0).ok());
    partition.raft_id_on(node_id) != Some(raft_id) && term.is_some_and(|term| term >= partition.recovered_in_term)
}
