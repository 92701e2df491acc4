//! Consumer groups (KIP-848): ConsumerGroupHeartbeat (key 68) and ConsumerGroupDescribe (69). Version 1 of the
//! heartbeat added ids that members choose themselves, and regular expressions; version 1 of the description the
//! members' types.

use highwater_core::group::{ConsumerHeartbeat, requests};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::consumer_group_describe_response::DescribedGroup;
use highwater_protocol::message::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::memory::Growth;
use highwater_services::security::access::Resource;

use super::{check_group, check_growth, coordinator_reply, distinct, pace_waiting_member, submit};
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn heartbeat(
    context: &RequestContext,
    request: ConsumerGroupHeartbeatRequest,
    actions: &mut Actions,
) -> Answer {
    let group = request.group_id.clone();
    if let Err(code) = check_rights(context, &request) {
        return context.respond(&heartbeat_failed(code));
    }
    let client = (context.client_id.clone().unwrap_or_default(), context.client_host());
    let new_member_id = context.server.node().random_id().to_string();
    let mut heartbeat = match ConsumerHeartbeat::new(request, context.version, client, new_member_id) {
        Ok(heartbeat) => heartbeat,
        Err(rejected) => return context.respond(&rejected),
    };
    heartbeat.viewer = context.viewer();
    let waiting = submit(context, &group, requests::ConsumerHeartbeat(heartbeat), actions);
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

fn heartbeat_failed(code: ErrorCode) -> ConsumerGroupHeartbeatResponse {
    ConsumerGroupHeartbeatResponse { error_code: code.number(), ..ConsumerGroupHeartbeatResponse::default() }
}

/// Checks that the client may use the group, and see every topic that it subscribes to by name.
fn check_rights(context: &RequestContext, request: &ConsumerGroupHeartbeatRequest) -> Result<(), ErrorCode> {
    let image = context.server.image();
    let rights = context.rights(&image);
    rights.require(Operation::Read, Resource::Group(&request.group_id))?;
    let mut named = request.subscribed_topic_names.iter().flatten();
    named.try_for_each(|topic| rights.require(Operation::Describe, Resource::Topic(topic)))
}

/// Whether the client may see every topic that the members of a group use.
fn may_see_topics(rights: &Rights<'_>, group: &DescribedGroup) -> bool {
    let mut assigned = group.members.iter().flat_map(|member| {
        let assigned = member.assignment.topic_partitions.iter().chain(&member.target_assignment.topic_partitions);
        assigned.map(|topic| &topic.topic_name).chain(&member.subscribed_topic_names)
    });
    assigned.all(|topic| rights.may(Operation::Describe, Resource::Topic(topic)))
}

pub(crate) fn describe(
    context: &RequestContext,
    request: ConsumerGroupDescribeRequest,
    actions: &mut Actions,
) -> Answer {
    let image = context.server.image();
    let _asks_for_each = context.rights(&image);
    let mut growth = Growth::start();
    let waiting: Vec<_> = distinct(request.group_ids, String::clone)
        .map(|group| {
            let look = requests::DescribeConsumer(group.clone());
            let waiting = check_group(context, Operation::Describe, &group)
                .and_then(|()| check_growth(&mut growth))
                .and_then(|()| submit(context, &group, look, actions));
            (group, waiting)
        })
        .collect();
    let owned_context = context.clone();
    context.respond_later(async move {
        let image = owned_context.server.image();
        let rights = owned_context.rights(&image);
        let mut groups = Vec::new();
        for (group_id, waiting) in waiting {
            let mut group = match coordinator_reply(waiting).await {
                Ok(group) => group,
                Err(code) => DescribedGroup { error_code: code.number(), group_id, ..DescribedGroup::default() },
            };
            if !may_see_topics(&rights, &group) {
                group = DescribedGroup {
                    error_code: ErrorCode::TopicAuthorizationFailed.number(),
                    error_message: Some("the group uses topics that the client may not see".to_owned()),
                    group_id: group.group_id,
                    ..DescribedGroup::default()
                };
            }
            if request.include_authorized_operations && group.error_code == 0 {
                group.authorized_operations = rights.operations(Resource::Group(&group.group_id));
            }
            groups.push(group);
        }
        ConsumerGroupDescribeResponse { groups, ..ConsumerGroupDescribeResponse::default() }
    })
}
