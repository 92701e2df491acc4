//! DescribeCluster (key 60): the id of the cluster, its controller and its brokers.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_cluster_response::DescribeClusterBroker;
use highwater_protocol::message::{DescribeClusterRequest, DescribeClusterResponse};

use crate::api::leaders::current::controller;
use crate::api::request::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::security::access::Resource;

pub(crate) fn handle(context: &RequestContext, request: DescribeClusterRequest, _: &mut Actions) -> Answer {
    let image = context.shell.image();
    if request.endpoint_type != 1 {
        let (code, message) = match request.endpoint_type {
            2 => (
                ErrorCode::MismatchedEndpointType,
                "this is a broker's endpoint; there are no separate endpoints for controllers",
            ),
            _ => (ErrorCode::UnsupportedEndpointType, "unknown endpoint type"),
        };
        let body = DescribeClusterResponse {
            error_code: code.number(),
            error_message: Some(message.to_owned()),
            ..DescribeClusterResponse::default()
        };
        return context.respond(&body);
    }
    let broker = |broker: &highwater_core::controller::image::Broker| {
        let listener = context.listener(broker)?;
        Some(DescribeClusterBroker {
            broker_id: broker.node_id,
            host: listener.host.clone(),
            port: i32::from(listener.port),
            rack: broker.rack.clone(),
            is_fenced: broker.is_fenced,
        })
    };
    let shown = image.brokers.values().filter(|broker| request.include_fenced_brokers || !broker.is_fenced);
    let body = DescribeClusterResponse {
        cluster_id: image.cluster_id.to_string(),
        controller_id: controller(&context.shell),
        cluster_authorized_operations: if request.include_cluster_authorized_operations {
            context.rights(&image).operations(Resource::Cluster)
        } else {
            DescribeClusterResponse::default().cluster_authorized_operations
        },
        brokers: shown.filter_map(broker).collect(),
        ..DescribeClusterResponse::default()
    };
    context.respond(&body)
}
