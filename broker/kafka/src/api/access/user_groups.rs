//! AlterUserGroups (key 32015) and DescribeUserGroups (key 32016), version 0: the members of groups of users. Only Highwater has them.

use highwater_core::controller::requests;
use highwater_core::rejection::Rejection;
use highwater_protocol::acl::Operation;
use highwater_protocol::capacity::MAX_ALTERED_MEMBERS;
use highwater_protocol::message::describe_user_groups_response::DescribedUserGroup;
use highwater_protocol::message::{
    AlterUserGroupsRequest, AlterUserGroupsResponse, DescribeUserGroupsRequest, DescribeUserGroupsResponse,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;

use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::controller_error_code;
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn alter(context: &RequestContext, request: AlterUserGroupsRequest, actions: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Alter, Resource::Cluster) {
        return context.respond(&failed(Rejection::new(code, missing_right(Operation::Alter))));
    }

    let reply = context.server.cluster().ask_controller(requests::AlterUserGroups(request), CONTROLLER_WAIT, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(Ok(())) => AlterUserGroupsResponse::default(),
            Ok(Err(rejection)) => failed(rejection),
            Err(error) => failed(Rejection::new(
                controller_error_code(&error),
                "the controller did not confirm the change: repeat it".to_owned(),
            )),
        }
    })
}

pub(crate) fn describe(context: &RequestContext, request: DescribeUserGroupsRequest, _: &mut Actions) -> Answer {
    let mut response = DescribeUserGroupsResponse::default();
    if let Err(code) = context.require(Operation::Describe, Resource::Cluster) {
        response.error_code = code.number();
        response.error_message = Some(missing_right(Operation::Describe));
        return context.respond(&response);
    }

    let own_context = context.clone();
    context.respond_later(async move {
        let image = own_context.server.image();
        let is_asked_for = |name: &String| request.group.as_ref().is_none_or(|group| group == name);
        let groups = || image.security.user_groups.iter().filter(|(name, _)| is_asked_for(name));
        let bytes = groups().map(|(name, members)| name.len() + members.map(String::len).sum::<usize>()).sum();
        own_context.reserve_response(bytes).await;

        for (name, members) in groups() {
            response.groups.push(DescribedUserGroup { name: name.clone(), members: members.cloned().collect() });
        }
        response
    })
}

fn failed(Rejection { code, message }: Rejection) -> AlterUserGroupsResponse {
    AlterUserGroupsResponse { error_code: code.number(), error_message: Some(message), ..Default::default() }
}

impl ChangeRequest for AlterUserGroupsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let mut changes = Vec::new();
        if self.validate_only {
            return changes;
        }

        let code = response.map(|response| response.error_code);
        // A request with more is rejected.
        for member in self.members.iter().take(MAX_ALTERED_MEMBERS) {
            let verb = if member.is_removed { "remove" } else { "add" };
            changes.push(change(format!("user-group:{}", member.group), format!("{verb} {}", member.principal), code));
        }
        changes
    }
}
