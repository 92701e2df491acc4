//! DescribeIdentity (key 32017), version 0: who the client is, its groups and its rights. Only Highwater has it.

use highwater_protocol::acl::Acl;
use highwater_protocol::message::describe_identity_response::OwnAcl;
use highwater_protocol::message::{DescribeIdentityRequest, DescribeIdentityResponse};
use highwater_services::base::actions::Actions;

use crate::api::request::{Answer, RequestContext};

/// Handles DescribeIdentity. It needs no permission, because it says nothing about other users.
pub(crate) fn describe(context: &RequestContext, request: DescribeIdentityRequest, _: &mut Actions) -> Answer {
    let session = &context.session;
    let mut response = DescribeIdentityResponse {
        principal: session.principal.clone(),
        name: session.name.clone(),
        has_all_groups: !session.token_groups.is_incomplete,
        may_do_everything: context.server.security().authorizer().allows_everything(session),
        ..DescribeIdentityResponse::default()
    };
    if !request.with_rights {
        return context.respond(&response);
    }

    context.respond_broad(move |context| {
        let security = &context.server.image().security;
        let session = &context.session;
        response.groups = security.groups_of(&session.principal, &session.token_groups);
        response.acls =
            security.rules_for(&session.principal, &session.token_groups).into_iter().map(own_acl).collect();
        response
    })
}

fn own_acl(acl: Acl) -> OwnAcl {
    OwnAcl {
        resource_type: acl.resource_type.number(),
        resource_name: acl.resource_name,
        pattern_type: acl.pattern_type.number(),
        principal: acl.principal,
        host: acl.host,
        operation: acl.operation.number(),
        permission_type: acl.permission.number(),
    }
}
