//! DescribeCluster (key 60): the id of the cluster, its controller and its brokers.

use highwater_core::controller::image::Broker;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_cluster_response::DescribeClusterBroker;
use highwater_protocol::message::{DescribeClusterRequest, DescribeClusterResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use crate::api::leaders::current::controller;
use crate::api::request::{Answer, RequestContext};

/// The endpoint type with which DescribeCluster asks for the brokers.
const BROKERS: i8 = 1;
/// The endpoint type with which DescribeCluster asks for the controllers.
const CONTROLLERS: i8 = 2;

pub(crate) fn handle(context: &RequestContext, request: DescribeClusterRequest, _: &mut Actions) -> Answer {
    let image = context.server.image();
    if request.endpoint_type == CONTROLLERS {
        let message = "this is a broker's endpoint; there are no separate endpoints for controllers";
        return context.respond(&failed(ErrorCode::MismatchedEndpointType, message));
    }
    if request.endpoint_type != BROKERS {
        return context.respond(&failed(ErrorCode::UnsupportedEndpointType, "unknown endpoint type"));
    }

    let mut response = DescribeClusterResponse {
        cluster_id: image.cluster_id.to_string(),
        controller_id: controller(&context.server),
        ..DescribeClusterResponse::default()
    };
    if request.include_cluster_authorized_operations {
        response.cluster_authorized_operations = context.rights(&image).operations(Resource::Cluster);
    }
    for broker in image.brokers.values() {
        if request.include_fenced_brokers || !broker.is_fenced {
            response.brokers.extend(describe_broker(context, broker));
        }
    }
    context.respond(&response)
}

/// Describes a broker. Returns `None` if it has no listener for this client.
fn describe_broker(context: &RequestContext, broker: &Broker) -> Option<DescribeClusterBroker> {
    let listener = context.listener(broker)?;
    Some(DescribeClusterBroker {
        broker_id: broker.node_id,
        host: listener.host.clone(),
        port: i32::from(listener.port),
        rack: broker.rack.clone(),
        is_fenced: broker.is_fenced,
    })
}

fn failed(code: ErrorCode, message: &str) -> DescribeClusterResponse {
    DescribeClusterResponse { error_code: code.number(), error_message: Some(message.to_owned()), ..Default::default() }
}
