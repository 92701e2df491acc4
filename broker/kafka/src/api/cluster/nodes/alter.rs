//! AlterNodes (key 32001): adds, drains or removes a node, balances the cluster, or recovers partitions. The response has the
//! planned moves, and comes before they are made.

use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::controller::operations::{Move, NodeAddress, Operation};
use highwater_core::controller::requests;
use highwater_core::rejection::Rejection;
use highwater_features::server::Server;
use highwater_protocol::acl::Operation::Alter;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_nodes_response::PlannedMove;
use highwater_protocol::message::{AlterNodesRequest, AlterNodesResponse};
use highwater_protocol::node_operation::NodeOperation;
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::{CONTROLLER_WAIT, IMAGE_CHECK, USAGE_WAIT};
use highwater_services::config::PeerAddress;
use highwater_services::security::access::Resource;
use tokio::time::Instant;

use super::recover::recover;
use super::signed;
use crate::api::cluster::operations::plan;
use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::controller_outcome;
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: AlterNodesRequest, _: &mut Actions) -> Answer {
    if let Err(code) = context.require(Alter, Resource::Cluster) {
        return context.respond(&failed(Rejection::new(code, missing_right(Alter))));
    }
    let server = Arc::clone(&context.server);
    context.respond_later(async move {
        match operate(&server, &request).await {
            Ok(moves) => AlterNodesResponse { moves, error_message: None, ..Default::default() },
            Err(rejection) => failed(rejection),
        }
    })
}

fn failed(Rejection { code, message }: Rejection) -> AlterNodesResponse {
    AlterNodesResponse { error_code: code.number(), error_message: Some(message), ..AlterNodesResponse::default() }
}

async fn operate(server: &Arc<Server>, request: &AlterNodesRequest) -> Result<Vec<PlannedMove>, Rejection> {
    let node_id = request.node_id;
    let invalid = |message| Rejection::new(ErrorCode::InvalidRequest, message);
    let operation = match NodeOperation::from_number(request.operation) {
        Some(NodeOperation::Add) => {
            let node = PeerAddress::parse(node_id, &request.peer_address).map_err(invalid)?;
            wait_for_addresses(server).await;
            Operation::Add(NodeAddress { node_id, address: node.address() })
        }
        Some(NodeOperation::Drain) => server.node().plan_drain(node_id)?,
        Some(NodeOperation::Undrain) => Operation::Undrain(node_id),
        Some(NodeOperation::Remove) => plan(server, Some(node_id)).await?,
        Some(NodeOperation::Balance) => plan(server, None).await?,
        Some(NodeOperation::Cancel) => Operation::Cancel(()),
        Some(
            how @ (NodeOperation::Recover
            | NodeOperation::RecoverEmpty
            | NodeOperation::RecoverFromBucket
            | NodeOperation::ReplaceConflicting),
        ) => {
            recover(server, how, request).await?;
            return Ok(Vec::new());
        }
        None => return Err(invalid(format!("unknown operation {}: upgrade the nodes", request.operation))),
    };

    let image = server.image();
    let moves = match &operation {
        Operation::Cancel(()) => describe_moves(&image, image.operations.moves.values()),
        operation => describe_moves(&image, operation.moves().iter()),
    };
    if request.validate_only {
        operation.check(&image)?;
        return Ok(moves);
    }

    let reply = server
        .cluster()
        .act(|actions| server.cluster().ask_controller(requests::Operate(operation), CONTROLLER_WAIT, actions));
    controller_outcome(reply.await)?;
    Ok(moves)
}

fn describe_moves<'a>(image: &Image, moves: impl Iterator<Item = &'a Move>) -> Vec<PlannedMove> {
    let mut described = Vec::new();
    for planned in moves {
        let (topic_id, _) = planned.partition_id();
        let Some(topic) = image.topic_by_id(topic_id) else { continue };
        described.push(PlannedMove {
            topic: topic.name.clone(),
            partition: planned.partition,
            source_nodes: planned.from.clone(),
            target_nodes: planned.to.clone(),
            bytes: signed(planned.replica_bytes.saturating_mul(planned.receivers().count() as u64)),
        });
    }
    described
}

/// Waits briefly until the image has the peer address of every unfenced broker. Just after an upgrade, the nodes may
/// not have reported theirs yet.
async fn wait_for_addresses(server: &Server) {
    let deadline = Instant::now() + USAGE_WAIT;
    while lacks_an_address(&server.image()) && Instant::now() < deadline {
        tokio::time::sleep(IMAGE_CHECK).await;
    }
}

fn lacks_an_address(image: &Image) -> bool {
    if image.brokers.len() <= 1 {
        return false;
    }
    image.brokers.values().any(|broker| !broker.is_fenced && !image.operations.nodes.contains_key(&broker.node_id))
}

impl ChangeRequest for AlterNodesRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }

        let code = response.map(|response| response.error_code);
        let broker = format!("broker:{}", self.node_id);
        match NodeOperation::from_number(self.operation) {
            Some(NodeOperation::Recover) => partition_changes(self, "recover", code),
            Some(NodeOperation::RecoverEmpty) => partition_changes(self, "start empty", code),
            Some(NodeOperation::RecoverFromBucket) => partition_changes(self, "restore", code),
            Some(NodeOperation::ReplaceConflicting) => partition_changes(self, "replace the replica of", code),
            Some(NodeOperation::Add) => vec![change(broker, format!("add at {}", self.peer_address), code)],
            Some(NodeOperation::Drain) => vec![change(broker, "drain", code)],
            Some(NodeOperation::Undrain) => vec![change(broker, "undrain", code)],
            Some(NodeOperation::Remove) => vec![change(broker, "remove", code)],
            Some(NodeOperation::Balance) => vec![change("cluster", "balance", code)],
            Some(NodeOperation::Cancel) => vec![change("cluster", "cancel planned moves", code)],
            None => Vec::new(),
        }
    }
}

fn partition_changes(request: &AlterNodesRequest, verb: &str, code: Option<i16>) -> Vec<Change> {
    let mut changes = Vec::new();
    for named in &request.partitions {
        let detail = format!("{verb} partition {} on broker {}", named.partition, request.node_id);
        changes.push(change(format!("topic:{}", named.topic), detail, code));
    }
    changes
}
