//! DescribeLoad (key 32020), version 0: the last hour of this node in a few numbers, for the console of any node. Only Highwater has it.

use highwater_protocol::acl::Operation;
use highwater_protocol::message::{DescribeLoadRequest, DescribeLoadResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use crate::api::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeLoadRequest, _: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Describe, Resource::Cluster) {
        return context.respond(&DescribeLoadResponse { error_code: code.number(), ..DescribeLoadResponse::default() });
    }
    let samples =
        context.shell.load.lock().iter().filter(|sample| sample.time_ms >= request.since_ms).cloned().collect();
    context.respond(&DescribeLoadResponse { samples, ..DescribeLoadResponse::default() })
}
