//! DescribeActivity (key 32022, only Highwater has it), version 0: the busiest clients, topics and partitions of the node
//! that is asked, and the errors and throttling of its clients. With `only_rotations`, it returns the password rotations
//! instead, each with the clients that use the old and the new password on this node.
//!
//! The names of clients need the permission to describe the cluster, and that of a topic the permission to describe it.

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{DescribeActivityRequest, DescribeActivityResponse};
use highwater_services::base::actions::Actions;
use highwater_services::base::activity::ActivityFilter;
use highwater_services::security::access::Resource;
use uuid::Uuid;

use crate::api::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeActivityRequest, _: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Describe, Resource::Cluster) {
        return context.respond(&failed(code));
    }
    if request.only_rotations {
        return context.respond_broad(move |context| report_rotations(context, request.user.as_deref()));
    }
    context.respond_broad(move |context| report(context, &request).unwrap_or_else(failed))
}

fn report_rotations(context: &RequestContext, user: Option<&str>) -> DescribeActivityResponse {
    let server = &context.server;
    let rotations = server.security().password_uses().report(&server.image(), user, server.clock());
    DescribeActivityResponse { rotations, ..DescribeActivityResponse::default() }
}

fn report(context: &RequestContext, request: &DescribeActivityRequest) -> Result<DescribeActivityResponse, ErrorCode> {
    let image = context.server.image();
    let rights = context.rights(&image);
    let topic = match request.topic.as_deref() {
        Some(name) => {
            rights.require(Operation::Describe, Resource::Topic(name))?;
            Some((image.topic(name).ok_or(ErrorCode::UnknownTopicOrPartition)?.id, name))
        }
        None => None,
    };

    let may_describe = |name: &str| rights.may(Operation::Describe, Resource::Topic(name));
    let topic_name = |topic_id: Uuid| {
        let topic = image.topic_by_id(topic_id)?;
        may_describe(&topic.name).then(|| topic.name.clone())
    };
    let user = request.user.as_deref();
    let filter = ActivityFilter { topic, user, topic_name: &topic_name, may_describe: &may_describe };
    Ok(context.server.telemetry().metrics().activity.report(&filter))
}

fn failed(code: ErrorCode) -> DescribeActivityResponse {
    DescribeActivityResponse { error_code: code.number(), ..DescribeActivityResponse::default() }
}
