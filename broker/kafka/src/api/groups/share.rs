//! Members of share groups (KIP-932): ShareGroupHeartbeat (key 76) and ShareGroupDescribe (77), both in version 1.

use highwater_core::group::{Request, ShareHeartbeat, requests};
use highwater_core::typed_request::TypedRequest;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::share_group_describe_response::DescribedGroup;
use highwater_protocol::message::{
    ShareGroupDescribeRequest, ShareGroupDescribeResponse, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::memory::Growth;
use highwater_services::security::access::Resource;

use super::{PendingReply, check_group, check_growth, coordinator_reply, distinct, pace_waiting_member, submit};
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

/// Why a cluster rejects the requests of share groups.
const SHARE_GROUPS_OFF: &str =
    "share groups need share.version 1: upgrade all nodes, then run `highwater cluster upgrade finish`";

pub(crate) fn heartbeat(
    context: &RequestContext,
    request: ShareGroupHeartbeatRequest,
    actions: &mut Actions,
) -> Answer {
    let group = request.group_id.clone();
    if let Err(code) = check_heartbeat(context, &request) {
        return context.respond(&heartbeat_failed(code));
    }
    let client = (context.client_id.clone().unwrap_or_default(), context.client_host());
    let waiting = match ShareHeartbeat::new(request, client) {
        Ok(heartbeat) => submit(context, &group, requests::ShareHeartbeat(heartbeat), actions),
        Err(rejected) => return context.respond(&rejected),
    };
    context.respond_later(async move {
        match coordinator_reply(waiting).await {
            Ok(response) => {
                pace_waiting_member(response.error_code).await;
                response
            }
            Err(code) => heartbeat_failed(code),
        }
    })
}

pub(crate) fn describe(context: &RequestContext, request: ShareGroupDescribeRequest, actions: &mut Actions) -> Answer {
    let image = context.server.image();
    // `submit_share` asks for the rights to each group, but a request may have none.
    context.rights(&image);
    let mut waiting = Vec::new();
    let mut growth = Growth::start();
    for group in distinct(request.group_ids, String::clone) {
        let describe = requests::DescribeShare(group.clone());
        let reply = check_growth(&mut growth)
            .and_then(|()| submit_share(context, Operation::Describe, &group, describe, actions));
        waiting.push((reply, group));
    }
    let owned_context = context.clone();
    context.respond_later(async move {
        let image = owned_context.server.image();
        let rights = owned_context.rights(&image);
        let mut groups = Vec::new();
        for (waiting, group_id) in waiting {
            let mut group = match coordinator_reply(waiting).await {
                Ok(group) if may_see_topics(&rights, &group) => group,
                Ok(_) => {
                    let message = "the group uses topics that the client may not see";
                    describe_failed(group_id, ErrorCode::TopicAuthorizationFailed, Some(message.to_owned()))
                }
                Err(code) => describe_failed(group_id, code, message_of(code)),
            };
            if request.include_authorized_operations && group.error_code == 0 {
                group.authorized_operations = rights.operations(Resource::Group(&group.group_id));
            }
            groups.push(group);
        }
        ShareGroupDescribeResponse { groups, ..ShareGroupDescribeResponse::default() }
    })
}

/// Submits a request about a share group, if the client may use the group and the cluster has share groups.
pub(super) fn submit_share<R: TypedRequest<Request>>(
    context: &RequestContext,
    operation: Operation,
    group: &str,
    request: R,
    actions: &mut Actions,
) -> PendingReply<R::Reply> {
    check_group(context, operation, group)?;
    check_feature(context)?;
    submit(context, group, request, actions)
}

/// Returns the message for an error that did not come from the coordinator, if its code does not say enough.
pub(super) fn message_of(code: ErrorCode) -> Option<String> {
    match code {
        ErrorCode::UnsupportedVersion => Some(SHARE_GROUPS_OFF.to_owned()),
        ErrorCode::InvalidGroupId => Some("the group id must not be empty".to_owned()),
        _ => None,
    }
}

fn check_feature(context: &RequestContext) -> Result<(), ErrorCode> {
    if context.server.image().share_version() == 0 { Err(ErrorCode::UnsupportedVersion) } else { Ok(()) }
}

/// Checks that the client may use the group, and see every topic that it subscribes to.
fn check_heartbeat(context: &RequestContext, request: &ShareGroupHeartbeatRequest) -> Result<(), ErrorCode> {
    let image = context.server.image();
    let rights = context.rights(&image);
    rights.require(Operation::Read, Resource::Group(&request.group_id))?;
    let mut named = request.subscribed_topic_names.iter().flatten();
    named.try_for_each(|topic| rights.require(Operation::Describe, Resource::Topic(topic)))?;
    check_feature(context)
}

fn heartbeat_failed(code: ErrorCode) -> ShareGroupHeartbeatResponse {
    ShareGroupHeartbeatResponse { error_code: code.number(), error_message: message_of(code), ..Default::default() }
}

fn describe_failed(group_id: String, code: ErrorCode, error_message: Option<String>) -> DescribedGroup {
    DescribedGroup { error_code: code.number(), error_message, group_id, ..DescribedGroup::default() }
}

/// Whether the client may see every topic that the members of a group use.
fn may_see_topics(rights: &Rights<'_>, group: &DescribedGroup) -> bool {
    let mut topics = group.members.iter().flat_map(|member| {
        let assigned = member.assignment.topic_partitions.iter().map(|topic| &topic.topic_name);
        assigned.chain(&member.subscribed_topic_names)
    });
    topics.all(|topic| rights.may(Operation::Describe, Resource::Topic(topic)))
}
