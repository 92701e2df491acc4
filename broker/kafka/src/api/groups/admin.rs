//! Administration of groups: DescribeGroups (key 15), ListGroups (16), DeleteGroups (42).

use std::collections::BTreeSet;

use highwater_core::group::{Request, requests};
use highwater_core::typed_request::TypedRequest;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::delete_groups_response::DeletableGroupResult;
use highwater_protocol::message::describe_groups_response::DescribedGroup;
use highwater_protocol::message::{
    DeleteGroupsRequest, DeleteGroupsResponse, DescribeGroupsRequest, DescribeGroupsResponse, ListGroupsRequest,
    ListGroupsResponse, Message,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::broad_requests;
use highwater_services::base::memory::Growth;
use highwater_services::security::access::Resource;

use super::{PendingReply, check_growth, coordinator_reply, submit, submit_to};
use crate::api::request::changes::{Change, ChangeRequest, change, codes};
use crate::api::request::{Answer, RequestContext};

/// First version that reports a missing group as an error.
const GROUP_NOT_FOUND: i16 = 6;

/// Sends a request for each group to its coordinator, and combines the replies into a response.
fn ask_coordinators<R: TypedRequest<Request>, M: Message + Send + 'static, F: Future<Output = M> + Send + 'static>(
    context: &RequestContext,
    mut groups: Vec<String>,
    operation: Operation,
    request: fn(String) -> R,
    actions: &mut Actions,
    answer: impl FnOnce(Vec<(String, PendingReply<R::Reply>)>) -> F + Send + 'static,
) -> Answer {
    let mut seen = BTreeSet::new();
    groups.retain(|group| seen.insert(group.clone()));
    if groups.len() < broad_requests::BROAD {
        let waiting = submit_each(context, groups, operation, request, actions);
        return context.respond_later(answer(waiting));
    }

    let owned_context = context.clone();
    context.respond_exclusively(async move {
        let server = &owned_context.server;
        let submitting = server.limits().broad_requests().run(owned_context.response_caller_id(), |_memory| {
            server.cluster().act(|actions| submit_each(&owned_context, groups, operation, request, actions))
        });
        answer(submitting.await).await
    })
}

/// Submits a request for each group that the client may use.
fn submit_each<R: TypedRequest<Request>>(
    context: &RequestContext,
    groups: Vec<String>,
    operation: Operation,
    request: fn(String) -> R,
    actions: &mut Actions,
) -> Vec<(String, PendingReply<R::Reply>)> {
    let image = context.server.image();
    let rights = context.rights(&image);
    let mut waiting = Vec::with_capacity(groups.len());
    let mut growth = Growth::start();
    for group in groups {
        let allowed = rights.require(operation, Resource::Group(&group)).and_then(|()| check_growth(&mut growth));
        let reply = allowed.and_then(|()| submit(context, &group, request(group.clone()), actions));
        waiting.push((group, reply));
    }
    waiting
}

pub(crate) fn describe(context: &RequestContext, request: DescribeGroupsRequest, actions: &mut Actions) -> Answer {
    let owned_context = context.clone();
    ask_coordinators(context, request.groups, Operation::Describe, requests::Describe, actions, move |waiting| {
        describe_response(owned_context, waiting, request.include_authorized_operations)
    })
}

async fn describe_response(
    context: RequestContext,
    waiting: Vec<(String, PendingReply<DescribedGroup>)>,
    includes_operations: bool,
) -> DescribeGroupsResponse {
    let image = context.server.image();
    let rights = context.rights(&image);
    let mut groups = Vec::new();
    for (group_id, waiting) in waiting {
        let mut group = match coordinator_reply(waiting).await {
            Ok(group) => group,
            Err(code) => DescribedGroup { error_code: code.number(), group_id, ..DescribedGroup::default() },
        };
        if context.version < GROUP_NOT_FOUND {
            if group.error_code == ErrorCode::GroupIdNotFound.number() {
                group.error_code = 0;
            }
            group.error_message = None;
        }
        if includes_operations && group.error_code == 0 {
            group.authorized_operations = rights.operations(Resource::Group(&group.group_id));
        }
        groups.push(group);
    }
    DescribeGroupsResponse { groups, ..DescribeGroupsResponse::default() }
}

pub(crate) fn list(context: &RequestContext, request: ListGroupsRequest, _: &mut Actions) -> Answer {
    let owned_context = context.clone();
    context.respond_listing(async move {
        let mut actions = Actions::default();
        let mut waiting = Vec::new();
        for coordinator in owned_context.server.node().groups() {
            waiting.push(submit_to(&owned_context, &coordinator, requests::List(request.clone()), &mut actions));
        }
        actions.run(owned_context.server.cluster().notifiers());

        let mut response = ListGroupsResponse::default();
        for waiting in waiting {
            match coordinator_reply(waiting).await {
                Ok(groups) => response.groups.extend(groups),
                // Another node lists these groups.
                Err(ErrorCode::NotCoordinator) => {}
                // Still list the groups of the other coordinators.
                Err(code) => response.error_code = code.number(),
            }
        }
        let image = owned_context.server.image();
        let rights = owned_context.rights(&image);
        if !rights.may(Operation::Describe, Resource::Cluster) {
            response.groups.retain(|group| rights.may(Operation::Describe, Resource::Group(&group.group_id)));
        }
        response
    })
}

pub(crate) fn delete(context: &RequestContext, request: DeleteGroupsRequest, actions: &mut Actions) -> Answer {
    let groups = request.groups_names;
    ask_coordinators(context, groups, Operation::Delete, requests::Delete, actions, |waiting| async move {
        let mut results = Vec::new();
        for (group_id, waiting) in waiting {
            let (Ok(code) | Err(code)) = coordinator_reply(waiting).await;
            results.push(DeletableGroupResult {
                group_id,
                error_code: code.number(),
                ..DeletableGroupResult::default()
            });
        }
        DeleteGroupsResponse { results, ..DeleteGroupsResponse::default() }
    })
}

impl ChangeRequest for DeleteGroupsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let codes =
            codes(response, |all| all.results.iter().map(|result| (result.group_id.as_str(), result.error_code)));
        let mut changes = Vec::new();
        for name in &self.groups_names {
            changes.push(change(format!("group:{name}"), "delete", codes.get(name.as_str()).copied()));
        }
        changes
    }
}
