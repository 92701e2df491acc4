//! DescribeRebalances (key 32023, only Highwater has it), version 0: the latest rebalances of a group that its
//! coordinator has seen, the oldest first, each with its causes.

use highwater_core::group::requests;
use highwater_protocol::acl::Operation;
use highwater_protocol::message::{DescribeRebalancesRequest, DescribeRebalancesResponse};
use highwater_services::base::actions::Actions;

use super::{check_group, coordinator_reply, submit};
use crate::api::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeRebalancesRequest, actions: &mut Actions) -> Answer {
    let group = request.group_id;
    let waiting = check_group(context, Operation::Describe, &group)
        .and_then(|()| submit(context, &group, requests::DescribeRebalances(group.clone()), actions));
    context.respond_later(async move {
        match coordinator_reply(waiting).await {
            Ok(response) => response,
            Err(code) => DescribeRebalancesResponse { error_code: code.number(), ..Default::default() },
        }
    })
}
