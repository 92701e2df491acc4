//! Adding, draining and removing nodes, and balancing partitions over them. Only Highwater has these requests.

use highwater_protocol::acl::Operation;
use highwater_protocol::message::alter_nodes_request::NamedPartition;
use highwater_protocol::message::describe_nodes_response::{DescribedMove, DescribedNode};
use highwater_protocol::message::{AlterNodesRequest, DescribeNodesRequest};
use highwater_protocol::node_operation::NodeOperation;

use super::Admin;
use super::results::known;
use super::unusable::{NodeRefusal, UnusableReplica};
use crate::TopicPartition;
use crate::cluster::Needs;
use crate::error::{Result, check_code};

/// The nodes of a cluster, and what is moving between them.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Nodes {
    /// The id of the node that leads the controller's Raft group, if there is a leader.
    pub controller: Option<i32>,
    /// All nodes, ordered by id.
    pub nodes: Vec<NodeStatus>,
    /// The partitions that are moving or waiting to, ordered by topic and partition.
    pub moves: Vec<PartitionMove>,
    /// The replicas that are unusable until an operator acts, ordered by topic and partition.
    pub unusable_replicas: Vec<UnusableReplica>,
}

/// A node.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct NodeStatus {
    /// Node id.
    pub id: i32,
    /// The `HOST:PORT` at which other nodes connect to this node, if it has such an address.
    pub peer_address: Option<String>,
    /// Rack, if it has one.
    pub rack: Option<String>,
    /// The version of the node's release. `None` if the node is down, or too old to report it.
    pub release: Option<String>,
    /// Whether the node is reachable.
    pub is_alive: bool,
    /// Whether the node is joining, active, drained or leaving.
    pub mode: NodeMode,
    /// Whether the node votes in the controller's Raft group.
    pub is_voter: bool,
    /// The number of the node's replicas, including those that are moving to or from it.
    pub replicas: usize,
    /// The number of partitions that the node leads.
    pub leaders: usize,
    /// The number of partitions that the node leads, and that no other node could lead now.
    pub sole_leaders: usize,
    /// The size of the node's replicas, if it reports that.
    pub log_bytes: Option<i64>,
    /// The size of the node's disk, if it reports that.
    pub disk_bytes: Option<i64>,
    /// The free bytes of the node's disk, if it reports that.
    pub free_bytes: Option<i64>,
    /// Why the node refuses to run with its data directory, if it reported that before it exited.
    pub refusal: Option<NodeRefusal>,
    /// Whether the node's last heartbeat said that one of its disks does not respond.
    pub has_stuck_disk: bool,
}

/// What a node is used for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum NodeMode {
    /// The node was added, and has not started yet.
    Joining,
    /// The node holds replicas and leads partitions as usual.
    Active,
    /// The node leads nothing, so that it can be stopped for maintenance.
    Drained,
    /// The node is being removed.
    Leaving,
}

impl NodeMode {
    /// Returns the mode as a word in lower case.
    pub fn name(self) -> &'static str {
        match self {
            Self::Joining => "joining",
            Self::Active => "active",
            Self::Drained => "drained",
            Self::Leaving => "leaving",
        }
    }
}

/// A move of a partition's replicas.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PartitionMove {
    /// The partition.
    pub partition: TopicPartition,
    /// The nodes of the partition's replicas before the move, the preferred leader first.
    pub from: Vec<i32>,
    /// The nodes of the partition's replicas after the move.
    pub to: Vec<i32>,
    /// The total bytes that the move copies.
    pub bytes: i64,
    /// The bytes that are not copied yet.
    pub bytes_left: i64,
    /// Whether the move has started. A few moves run at a time.
    pub is_running: bool,
    /// What blocks the move, if anything does.
    pub obstacle: Option<String>,
}

/// A change of the cluster's nodes.
///
/// ```no_run
/// # use highwater_client::{admin::*, *};
/// # async fn example(admin: Admin) -> Result<()> {
/// admin.alter_nodes(NodeChange::Add(4, "node-4:9093".to_owned()), false).await?;
/// // Once node 4 has started, move partitions to it.
/// admin.alter_nodes(NodeChange::Balance, false).await?;
/// # Ok(()) }
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum NodeChange {
    /// Let a node with this id join, at this HOST:PORT for other nodes.
    Add(i32, String),
    /// Move all leaderships off a node, so that it can be stopped.
    Drain(i32),
    /// End the maintenance or the removal of a node.
    Undrain(i32),
    /// Move everything off a node, and take it out of the cluster. It then stops.
    Remove(i32),
    /// Spread replicas and leaders over all nodes.
    Balance,
    /// Cancel all planned moves and removals.
    Cancel,
    /// Let partitions continue with their replicas on this node alone. Records that only other replicas have are lost.
    Recover(i32, Vec<TopicPartition>),
    /// Let partitions without a leader start again on this node, without any record.
    RecoverEmpty(i32, Vec<TopicPartition>),
    /// Replace the replicas on this node that differ from their leaders.
    ReplaceConflicting(i32, Vec<TopicPartition>),
    /// Let partitions without a leader start again on this node, with the records that the bucket has.
    RecoverFromBucket(i32, Vec<TopicPartition>),
}

impl Admin {
    /// Returns all nodes and moves.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # use std::time::Duration;
    /// # async fn example(admin: Admin) -> Result<()> {
    /// // Wait until all moves have finished.
    /// while !admin.describe_nodes().await?.moves.is_empty() {
    ///     tokio::time::sleep(Duration::from_secs(1)).await;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn describe_nodes(&self) -> Result<Nodes> {
        let response =
            self.client.call_any(&DescribeNodesRequest { include_moves: true, ..Default::default() }).await?;
        check_code(response.error_code, || "describing nodes".to_owned(), response.error_message.as_deref()).needs(
            &self.client,
            Operation::Describe,
            "",
        )?;
        Ok(Nodes {
            controller: Some(response.controller_id).filter(|id| *id >= 0),
            nodes: response.nodes.into_iter().map(node_status).collect(),
            moves: response.moves.into_iter().map(partition_move).collect(),
            unusable_replicas: response.unusable_replicas.into_iter().map(UnusableReplica::from).collect(),
        })
    }

    /// Starts a change, or with `dry_run` only checks it. Returns the moves that it makes or cancels. The cluster makes them by itself,
    /// and [`Admin::describe_nodes`] shows how far they are.
    pub async fn alter_nodes(&self, change: NodeChange, dry_run: bool) -> Result<Vec<PartitionMove>> {
        let (operation, node_id, what) = match &change {
            NodeChange::Add(id, _) => (NodeOperation::Add, *id, format!("adding node {id}")),
            NodeChange::Drain(id) => (NodeOperation::Drain, *id, format!("draining node {id}")),
            NodeChange::Undrain(id) => (NodeOperation::Undrain, *id, format!("undraining node {id}")),
            NodeChange::Remove(id) => (NodeOperation::Remove, *id, format!("removing node {id}")),
            NodeChange::Balance => (NodeOperation::Balance, -1, "balancing the cluster".to_owned()),
            NodeChange::Cancel => (NodeOperation::Cancel, -1, "cancelling moves".to_owned()),
            NodeChange::Recover(id, _) => (NodeOperation::Recover, *id, format!("recovering partitions on node {id}")),
            NodeChange::RecoverEmpty(id, _) => {
                (NodeOperation::RecoverEmpty, *id, format!("starting empty partitions on node {id}"))
            }
            NodeChange::RecoverFromBucket(id, _) => {
                (NodeOperation::RecoverFromBucket, *id, format!("restoring partitions on node {id}"))
            }
            NodeChange::ReplaceConflicting(id, _) => {
                (NodeOperation::ReplaceConflicting, *id, format!("replacing replicas on node {id}"))
            }
        };
        let mut request =
            AlterNodesRequest { operation: operation.number(), node_id, validate_only: dry_run, ..Default::default() };
        match change {
            NodeChange::Add(_, address) => request.peer_address = address,
            NodeChange::Recover(_, all)
            | NodeChange::RecoverEmpty(_, all)
            | NodeChange::RecoverFromBucket(_, all)
            | NodeChange::ReplaceConflicting(_, all) => {
                for TopicPartition { topic, partition } in all {
                    request.partitions.push(NamedPartition { topic, partition });
                }
            }
            _ => {}
        }
        let response = self.client.call_controller(&request).await?;
        check_code(response.error_code, || what, response.error_message.as_deref()).needs(
            &self.client,
            Operation::Alter,
            "",
        )?;
        let planned = response.moves.into_iter().map(|planned| PartitionMove {
            partition: TopicPartition::new(planned.topic, planned.partition),
            from: planned.source_nodes,
            to: planned.target_nodes,
            bytes: planned.bytes,
            bytes_left: planned.bytes,
            is_running: false,
            obstacle: None,
        });
        Ok(planned.collect())
    }
}

fn node_status(node: DescribedNode) -> NodeStatus {
    let modes = [NodeMode::Joining, NodeMode::Drained, NodeMode::Leaving];
    NodeStatus {
        id: node.node_id,
        peer_address: non_empty(node.peer_address),
        rack: node.rack,
        release: non_empty(node.release),
        is_alive: node.state == "alive",
        mode: modes.into_iter().find(|mode| mode.name() == node.mode).unwrap_or(NodeMode::Active),
        is_voter: node.is_voter,
        replicas: count(node.replicas),
        leaders: count(node.leaders),
        sole_leaders: count(node.sole_leaders),
        log_bytes: known(node.log_bytes),
        disk_bytes: known(node.disk_bytes),
        free_bytes: known(node.free_bytes),
        refusal: NodeRefusal::from_name(&node.refusal),
        has_stuck_disk: node.has_stuck_disk,
    }
}

fn non_empty(text: String) -> Option<String> {
    if text.is_empty() { None } else { Some(text) }
}

fn count(number: i32) -> usize {
    usize::try_from(number).unwrap_or(0)
}

fn partition_move(described: DescribedMove) -> PartitionMove {
    PartitionMove {
        partition: TopicPartition::new(described.topic, described.partition),
        from: described.source_nodes,
        to: described.target_nodes,
        bytes: described.bytes,
        bytes_left: described.bytes_left,
        is_running: described.is_running,
        obstacle: described.obstacle,
    }
}
