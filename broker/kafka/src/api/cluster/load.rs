//! DescribeLoad (key 32020), version 0: the last hour of this node in a few numbers, for the console of any node. Only Highwater has it.
//!
//! With the id of a group, it returns the lag of that group instead.

use highwater_protocol::acl::Operation;
use highwater_protocol::message::describe_load_response::LagSample;
use highwater_protocol::message::{DescribeLoadRequest, DescribeLoadResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use crate::api::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeLoadRequest, _: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Describe, Resource::Cluster) {
        return context.respond(&DescribeLoadResponse { error_code: code.number(), ..DescribeLoadResponse::default() });
    }
    if let Some(group) = &request.group {
        let lags = visible_lags(context, group);
        return context.respond(&DescribeLoadResponse { lags, ..DescribeLoadResponse::default() });
    }
    let samples = context.server.telemetry().load_since(request.since_ms);
    context.respond(&DescribeLoadResponse { samples, ..DescribeLoadResponse::default() })
}

/// Returns a group's lag history, without deleted topics and those that the client may not describe.
fn visible_lags(context: &RequestContext, group: &str) -> Vec<LagSample> {
    let image = context.server.image();
    let rights = context.rights(&image);
    if !rights.may(Operation::Describe, Resource::Group(group)) {
        return Vec::new();
    }
    let mut lags = context.server.telemetry().lags_of(group);
    lags.retain(|sample| {
        let topic = image.topic_by_id(sample.topic_id);
        topic.is_some_and(|topic| rights.may(Operation::Describe, Resource::Topic(&topic.name)))
    });
    lags
}
