//! AlterNodes (key 32001): adds, drains or removes a node, balances the cluster, or recovers partitions. The response has the
//! planned moves, and comes before they are made.

use std::sync::Arc;

use highwater_core::controller::image::{Broker, Image};
use highwater_core::controller::operations::{Move, NodeAddress, Operation};
use highwater_core::controller::{Reply, Request};
use highwater_core::rejection::Rejection;
use highwater_protocol::acl::Operation::Alter;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_nodes_response::PlannedMove;
use highwater_protocol::message::{AlterNodesRequest, AlterNodesResponse};
use highwater_protocol::node_operation::NodeOperation;
use tokio::time::Instant;

use super::recover::recover;
use super::signed;
use crate::api::cluster::operations::plan;
use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::controller_code;
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::base::limits::{CONTROLLER_WAIT, IMAGE_CHECK, USAGE_WAIT};
use crate::config::PeerAddress;
use crate::security::access::Resource;
use crate::shell::Shell;

pub(crate) fn handle(context: &RequestContext, request: AlterNodesRequest, _: &mut Actions) -> Answer {
    let failed = |(code, message): Rejection| AlterNodesResponse {
        error_code: code.number(),
        error_message: Some(message),
        ..AlterNodesResponse::default()
    };
    if let Err(code) = context.require(Alter, Resource::Cluster) {
        return context.respond(&failed((code, missing_right(Alter))));
    }
    let shell = Arc::clone(&context.shell);
    context.respond_later(async move {
        let moves = operate(&shell, &request).await;
        moves.map_or_else(failed, |moves| AlterNodesResponse { moves, error_message: None, ..Default::default() })
    })
}

async fn operate(shell: &Arc<Shell>, request: &AlterNodesRequest) -> Result<Vec<PlannedMove>, Rejection> {
    let node_id = request.node_id;
    let invalid = |message| (ErrorCode::InvalidRequest, message);
    let operation = match NodeOperation::from_number(request.operation) {
        Some(NodeOperation::Add) => {
            let node = PeerAddress::parse(node_id, &request.peer_address).map_err(invalid)?;
            wait_for_addresses(shell).await;
            Operation::Add(NodeAddress { node_id, address: node.address() })
        }
        Some(NodeOperation::Drain) => shell.node.plan_drain(node_id)?,
        Some(NodeOperation::Undrain) => Operation::Undrain(node_id),
        Some(NodeOperation::Remove) => plan(shell, Some(node_id)).await?,
        Some(NodeOperation::Balance) => plan(shell, None).await?,
        Some(NodeOperation::Cancel) => Operation::Cancel(()),
        Some(
            how @ (NodeOperation::Recover
            | NodeOperation::RecoverEmpty
            | NodeOperation::RecoverFromBucket
            | NodeOperation::ReplaceConflicting),
        ) => {
            return recover(shell, how, request).await.map(|()| Vec::new());
        }
        None => return Err(invalid(format!("unknown operation {}: upgrade the nodes", request.operation))),
    };
    let image = shell.image();
    let planned = |planned_move: &Move| {
        Some(PlannedMove {
            topic: image.topic_by_id(planned_move.partition_id().0)?.name.clone(),
            partition: planned_move.partition,
            source_nodes: planned_move.from.clone(),
            target_nodes: planned_move.to.clone(),
            bytes: signed(planned_move.replica_bytes.saturating_mul(planned_move.receivers().count() as u64)),
        })
    };
    let moves = match &operation {
        Operation::Cancel(()) => image.operations.moves.values().filter_map(planned).collect(),
        operation => operation.moves().iter().filter_map(planned).collect(),
    };
    // A controller of an older release could not decode the request.
    if request.validate_only || !image.has_operations() {
        return operation.check(&image).map(|_| moves);
    }
    let mut actions = Actions::default();
    let reply = shell.ask_controller(Request::Operate(operation), CONTROLLER_WAIT, &mut actions);
    actions.run(&shell.notifiers);
    match reply.await {
        Ok(Reply::Accepted) => Ok(moves),
        Ok(Reply::Rejected { code, message }) => Err((code, message)),
        other => {
            Err((controller_code(other), "the controller does not answer: see `highwater cluster health`".to_owned()))
        }
    }
}

/// Waits for the addresses that the nodes of a cluster report just after its upgrade.
async fn wait_for_addresses(shell: &Shell) {
    let deadline = Instant::now() + USAGE_WAIT;
    let lacks_one = |image: &Image| {
        let is_missing = |broker: &Broker| !broker.is_fenced && !image.operations.nodes.contains_key(&broker.node_id);
        image.has_operations() && image.brokers.len() > 1 && image.brokers.values().any(is_missing)
    };
    while lacks_one(&shell.image()) && Instant::now() < deadline {
        tokio::time::sleep(IMAGE_CHECK).await;
    }
}

impl ChangeRequest for AlterNodesRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        if self.validate_only {
            return Vec::new();
        }

        let code = response.map(|response| response.error_code);
        let broker = format!("broker:{}", self.node_id);
        let of_partitions = |verb: &str| {
            let what = |index: i32| format!("{verb} partition {index} on broker {}", self.node_id);
            self.partitions
                .iter()
                .map(|named| change(format!("topic:{}", named.topic), what(named.partition), code))
                .collect()
        };
        vec![match NodeOperation::from_number(self.operation) {
            Some(NodeOperation::Recover) => return of_partitions("recover"),
            Some(NodeOperation::RecoverEmpty) => return of_partitions("start empty"),
            Some(NodeOperation::RecoverFromBucket) => return of_partitions("restore"),
            Some(NodeOperation::ReplaceConflicting) => return of_partitions("replace the replica of"),
            Some(NodeOperation::Add) => change(broker, format!("add at {}", self.peer_address), code),
            Some(NodeOperation::Drain) => change(broker, "drain", code),
            Some(NodeOperation::Undrain) => change(broker, "undrain", code),
            Some(NodeOperation::Remove) => change(broker, "remove", code),
            Some(NodeOperation::Balance) => change("cluster", "balance", code),
            Some(NodeOperation::Cancel) => change("cluster", "cancel planned moves", code),
            None => return Vec::new(),
        }]
    }
}
