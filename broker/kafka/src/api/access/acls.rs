//! ACLs: DescribeAcls (key 29), CreateAcls (30), DeleteAcls (31). The controller decides about changes.

use std::sync::Arc;

use highwater_core::controller::requests;
use highwater_core::controller::security::acls::parse_filter;
use highwater_core::rejection::Rejection;
use highwater_features::server::Server;
use highwater_node::ReplicaError;
use highwater_protocol::acl::Permission;
use highwater_protocol::acl::{Acl, Operation};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_acls_response::AclCreationResult;
use highwater_protocol::message::delete_acls_response::DeleteAclsFilterResult;
use highwater_protocol::message::describe_acls_response::{AclDescription, DescribeAclsResource};
use highwater_protocol::message::{
    CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse, DescribeAclsRequest,
    DescribeAclsResponse,
};
use highwater_protocol::records::memory::{self, ReservedMemory};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::{Resource, acl_resource};

use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::{reserve_list, unconfirmed};
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

/// Estimates the memory that one ACL takes in a response, counting both its decoded and its encoded form.
fn listed_bytes(resource_name: &str, principal: &str) -> usize {
    const FIXED_BYTES: usize = 192;
    const COPIES: usize = 3;
    FIXED_BYTES + COPIES * (resource_name.len() + principal.len())
}

pub(crate) fn describe(context: &RequestContext, request: DescribeAclsRequest, _: &mut Actions) -> Answer {
    match describe_acls(context, &request) {
        Ok((resources, _reserved)) => {
            context.respond(&DescribeAclsResponse { error_message: None, resources, ..DescribeAclsResponse::default() })
        }
        Err(Rejection { code, message }) => context.respond(&DescribeAclsResponse {
            error_code: code.number(),
            error_message: Some(message),
            ..DescribeAclsResponse::default()
        }),
    }
}

/// Lists the ACLs that match the request's filter. Keep the returned memory reservation until the response is encoded.
fn describe_acls(
    context: &RequestContext,
    request: &DescribeAclsRequest,
) -> Result<(Vec<DescribeAclsResource>, ReservedMemory), Rejection> {
    check(context, Operation::Describe)?;
    let numbers =
        [request.resource_type_filter, request.pattern_type_filter, request.operation, request.permission_type];
    let names = [&request.resource_name_filter, &request.principal_filter, &request.host_filter];
    let filter = parse_filter(numbers, names.map(Option::as_ref))?;
    let image = context.server.image();
    let acls = &image.security.acls;
    let bytes = acls.find(&filter).map(|acl| listed_bytes(&acl.resource_name, &acl.principal)).sum();
    let reserved = reserve_list(bytes, "too many ACLs for one request: filter them by resource or principal")?;

    let mut resources: Vec<DescribeAclsResource> = Vec::new();
    // All ACLs of a resource follow each other.
    for acl in acls.find(&filter) {
        let Acl { resource_type, resource_name, pattern_type, principal, host, operation, permission } = acl;
        let resource_type = resource_type.number();
        let pattern_type = pattern_type.number();
        let operation = operation.number();
        let permission_type = permission.number();
        let description = AclDescription { principal, host, operation, permission_type };
        if let Some(last) = resources.last_mut()
            && last.resource_type == resource_type
            && last.pattern_type == pattern_type
            && last.resource_name == resource_name
        {
            last.acls.push(description);
        } else {
            let acls = vec![description];
            resources.push(DescribeAclsResource { resource_type, resource_name, pattern_type, acls });
        }
    }
    Ok((resources, reserved))
}

pub(crate) fn create(context: &RequestContext, request: CreateAclsRequest, actions: &mut Actions) -> Answer {
    let count = request.creations.len();
    if let Err(failure) = check(context, Operation::Alter) {
        return context.respond(&create_failed(count, failure));
    }
    let reply = context.server.cluster().ask_controller(requests::CreateAcls(request), CONTROLLER_WAIT, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(response) => response,
            Err(error) => create_failed(count, unconfirmed(&error)),
        }
    })
}

fn create_failed(count: usize, Rejection { code, message }: Rejection) -> CreateAclsResponse {
    let result = AclCreationResult { error_code: code.number(), error_message: Some(message) };
    CreateAclsResponse { results: vec![result; count], ..CreateAclsResponse::default() }
}

pub(crate) fn delete(context: &RequestContext, request: DeleteAclsRequest, actions: &mut Actions) -> Answer {
    let count = request.filters.len();
    if let Err(failure) = check(context, Operation::Alter) {
        return context.respond(&delete_failed(count, failure));
    }

    let server = Arc::clone(&context.server);
    let first_reply = server.cluster().ask_controller(requests::DeleteAcls(request.clone()), CONTROLLER_WAIT, actions);
    // A later part must not delete what the connection's next request creates.
    context.respond_exclusively(async move {
        let response = deletion_response(count, first_reply.await);
        delete_remaining(&server, request, response).await
    })
}

/// Repeats a DeleteAcls request while the controller has deleted only a part of the matching ACLs, and merges the
/// results. Stops early if this node lacks the memory to list more deleted ACLs in the response.
async fn delete_remaining(
    server: &Arc<Server>,
    request: DeleteAclsRequest,
    mut response: DeleteAclsResponse,
) -> DeleteAclsResponse {
    let mut part_bytes = deleted_bytes(&response);
    let mut all_bytes = part_bytes;
    // The next part may be as large as the last.
    while is_partial(&response) && part_bytes > 0 && memory::reserve(all_bytes + part_bytes).is_ok() {
        let reply = server.cluster().act(|actions| {
            server.cluster().ask_controller(requests::DeleteAcls(request.clone()), CONTROLLER_WAIT, actions)
        });

        let part = deletion_response(request.filters.len(), reply.await);
        part_bytes = deleted_bytes(&part);
        all_bytes += part_bytes;
        for (result, of_part) in response.filter_results.iter_mut().zip(part.filter_results) {
            result.error_code = of_part.error_code;
            result.error_message = of_part.error_message;
            result.matching_acls.extend(of_part.matching_acls);
        }
    }
    response
}

fn is_partial(response: &DeleteAclsResponse) -> bool {
    response.filter_results.iter().any(|result| result.error_code == ErrorCode::ThrottlingQuotaExceeded.number())
}

fn deleted_bytes(response: &DeleteAclsResponse) -> usize {
    let deleted = response.filter_results.iter().flat_map(|result| &result.matching_acls);
    deleted.map(|acl| listed_bytes(&acl.resource_name, &acl.principal)).sum()
}

fn deletion_response(count: usize, reply: Result<DeleteAclsResponse, ReplicaError>) -> DeleteAclsResponse {
    match reply {
        Ok(response) => response,
        Err(error) => delete_failed(count, unconfirmed(&error)),
    }
}

fn delete_failed(count: usize, Rejection { code, message }: Rejection) -> DeleteAclsResponse {
    let result =
        DeleteAclsFilterResult { error_code: code.number(), error_message: Some(message), matching_acls: Vec::new() };
    DeleteAclsResponse { filter_results: vec![result; count], ..DeleteAclsResponse::default() }
}

/// Checks that the client has the permission for `operation` on the cluster, and that this node has ACLs enabled.
fn check(context: &RequestContext, operation: Operation) -> Result<(), Rejection> {
    context.require(operation, Resource::Cluster).map_err(|code| Rejection::new(code, missing_right(operation)))?;
    if !context.server.security().authorizer().has_acls() {
        return Err(Rejection::new(
            ErrorCode::SecurityDisabled,
            "No Authorizer is configured: set tls.dir or authorizer.class.name on each node.".to_owned(),
        ));
    }
    Ok(())
}

impl ChangeRequest for CreateAclsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let mut changes = Vec::new();
        for (position, creation) in self.creations.iter().enumerate() {
            let detail = rule(creation.permission_type, creation.operation, &creation.principal, &creation.host);
            let resource =
                acl_resource(creation.resource_type, creation.resource_pattern_type, &creation.resource_name);
            let result = response.and_then(|response| response.results.get(position));
            changes.push(change(resource, detail, result.map(|result| result.error_code)));
        }
        changes
    }
}

impl ChangeRequest for DeleteAclsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let unknown = if response.is_none() { Some(change("cluster", "delete ACLs", None)) } else { None };
        let results = response.map_or(&[][..], |response| &response.filter_results);
        let failed = results.iter().filter(|result| result.error_code != 0);
        let failed = failed.map(|result| change("cluster", "delete ACLs", Some(result.error_code)));
        let deleted = results.iter().flat_map(|result| &result.matching_acls).map(|acl| {
            let rule = rule(acl.permission_type, acl.operation, &acl.principal, &acl.host);
            let resource = acl_resource(acl.resource_type, acl.pattern_type, &acl.resource_name);
            change(resource, format!("delete {rule}"), Some(acl.error_code))
        });
        unknown.into_iter().chain(failed).chain(deleted)
    }
}

fn rule(permission: i8, operation: i8, principal: &str, host: &str) -> String {
    let permission = Permission::from_number(permission).map_or("unknown", Permission::name);
    let operation = Operation::from_number(operation).map_or("unknown", Operation::name);
    format!("{permission} {operation} {principal} {host}")
}
