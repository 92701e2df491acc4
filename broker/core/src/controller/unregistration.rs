//! UnregisterBroker: removes brokers that will not come back.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{UnregisterBrokerRequest, UnregisterBrokerResponse};
use uuid::Uuid;

use super::change::{Change, Kind};
use super::errors::error_fields;
use super::image::Image;
use crate::rejection::Rejection;

/// Removes a broker, also from the controller's Raft group.
pub(super) fn unregister(image: &Image, request: &UnregisterBrokerRequest) -> (Vec<Change>, UnregisterBrokerResponse) {
    let node_id = request.broker_id;
    let mut response = UnregisterBrokerResponse::default();
    if let Err(rejection) = check(image, node_id) {
        (response.error_code, response.error_message) = error_fields(rejection);
        return (Vec::new(), response);
    }

    let mut changes = vec![Kind::BrokerRemoved(node_id).into()];
    if image.operations.nodes.contains_key(&node_id) {
        changes.push(Kind::NodeForgotten(node_id).into());
    }
    if let Some(group) = image.controllers.as_ref().filter(|group| group.has_replica_on(node_id)) {
        let others: Vec<i32> = group.nodes().filter(|other| *other != node_id).collect();
        // No replica joins, so no number is used.
        let mut next_replica = image.next_replica;
        changes.push(group.moved_to(&others, &mut next_replica).changed(Uuid::nil()));
    }
    (changes, response)
}

/// Rejects a running broker, which would just continue, and a broker with replicas, which its partitions would lack.
fn check(image: &Image, node_id: i32) -> Result<(), Rejection> {
    let invalid = |message: String| Err(Rejection::new(ErrorCode::InvalidRequest, message));
    let Some(broker) = image.brokers.get(&node_id) else {
        let message = format!("Broker ID {node_id} is not currently registered");
        return Err(Rejection::new(ErrorCode::BrokerIdNotRegistered, message));
    };
    if !broker.is_fenced {
        return invalid(format!("broker {node_id} is running: stop it, and unregister it once it is fenced"));
    }
    if image.brokers.len() == 1 {
        return invalid(format!("broker {node_id} is the only broker of the cluster"));
    }

    match image.partitions().filter(|partition| partition.needs_node(node_id)).count() {
        0 => Ok(()),
        count => {
            let partitions = if count == 1 { "1 partition".to_owned() } else { format!("{count} partitions") };
            invalid(format!(
                "broker {node_id} has replicas of {partitions}: move them to other brokers first, or let `highwater cluster remove {node_id}` do that"
            ))
        }
    }
}
