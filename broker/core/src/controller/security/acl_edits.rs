//! CreateAcls and DeleteAcls, and the ACLs that a restore or a mirror adds.

use std::collections::BTreeSet;

use highwater_protocol::acl::{Acl, AclFilter, CLUSTER, Operation, PatternType, Permission, ResourceType, WILDCARD};
use highwater_protocol::capacity::MAX_ACLS;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_acls_request::AclCreation;
use highwater_protocol::message::create_acls_response::AclCreationResult;
use highwater_protocol::message::delete_acls_request::DeleteAclsFilter;
use highwater_protocol::message::delete_acls_response::{DeleteAclsFilterResult, DeleteAclsMatchingAcl};
use highwater_protocol::message::{CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse};
use highwater_protocol::records::memory::UNRESERVED_BYTES;
use highwater_protocol::user_group::GROUP;

use super::acls::{change, invalid, parse_filter, read};
use super::stored::AclChange;
use crate::controller::change::{Change, Kind};
use crate::controller::errors::error_fields;
use crate::controller::image::Image;
use crate::controller::item_budget::ItemBudget;
use crate::rejection::Rejection;

/// Maximum number of rules that the filters of one DeleteAcls request may scan. The remaining filters are rejected.
const RULES_READ_PER_REQUEST: usize = 2 * MAX_ACLS;

/// The working memory for deleting one rule: its change, its part of the log entry and its part of the reply. These
/// also hold `DELETION_COPIES` copies of the rule's names.
const DELETION_BYTES: usize = 768;

const DELETION_COPIES: usize = 5;

/// Limit of the working memory for one DeleteAcls request. Its log entry and its reply have to fit into a frame between
/// nodes.
const MAX_DELETION_BYTES: usize = 256 << 20;

/// CreateAcls. Each rule is checked on its own, and one that exists already is no error.
pub(in crate::controller) fn create(
    image: &Image,
    request: &CreateAclsRequest,
    free_bytes: usize,
) -> (Vec<Change>, CreateAclsResponse) {
    let mut changes = Vec::new();
    let mut results = Vec::new();
    let mut added = BTreeSet::new();
    let mut budget = ItemBudget::new(image.security.acls.count, MAX_ACLS, "ACLs").within_memory(free_bytes);
    for creation in &request.creations {
        let (error_code, error_message) = match add_rule(image, creation, &mut added, &mut budget) {
            Ok(of_rule) => {
                changes.extend(of_rule);
                (0, None)
            }
            Err(rejection) => error_fields(rejection),
        };
        results.push(AclCreationResult { error_code, error_message });
    }
    (changes, CreateAclsResponse { results, ..CreateAclsResponse::default() })
}

/// Returns the change that adds a rule, unless the image has it, or the request has `added` it before.
fn add_rule(
    image: &Image,
    creation: &AclCreation,
    added: &mut BTreeSet<Acl>,
    budget: &mut ItemBudget,
) -> Result<Option<Change>, Rejection> {
    let acl = parse(creation)?;
    check_effect(image, &acl)?;
    if image.security.acls.contains(&acl) || added.contains(&acl) {
        return Ok(None);
    }

    budget.take()?;
    let stored = change(&acl);
    added.insert(acl);
    Ok(Some(Kind::Acl(stored).into()))
}

/// Returns the change that adds a rule of a backup or a mirror. Its user may not exist yet.
pub(in crate::controller) fn restore(image: &Image, saved: &AclChange) -> Result<Vec<Change>, Rejection> {
    let Some(acl) = read(saved) else { return invalid("the backup has an ACL of a newer release: upgrade all nodes") };
    if image.security.acls.contains(&acl) {
        return Ok(Vec::new());
    }
    ItemBudget::new(image.security.acls.count, MAX_ACLS, "ACLs").take()?;
    Ok(vec![Kind::Acl(change(&acl)).into()])
}

/// DeleteAcls: removes what each filter finds.
///
/// If that does not fit into `free_bytes`, it removes a part, and each filter gets THROTTLING_QUOTA_EXCEEDED beside the
/// rules that are gone. Repeating the request removes all of them in the end, however full a node is.
pub(in crate::controller) fn delete(
    image: &Image,
    request: &DeleteAclsRequest,
    free_bytes: usize,
) -> (Vec<Change>, DeleteAclsResponse) {
    let acls = &image.security.acls;
    let filters: Vec<_> = deletion_filters(image, request).collect();
    let found = || filters.iter().flatten().flat_map(|filter| acls.find(filter));
    let mut left_bytes = free_bytes.clamp(UNRESERVED_BYTES, MAX_DELETION_BYTES);
    let fits = found().try_fold(left_bytes, |left, acl| left.checked_sub(rule_deletion_bytes(&acl))).is_some();
    // Without its DENY, an ALLOW that is still waiting for its turn would let a client in.
    let keeps_denials = !fits && found().any(|acl| acl.permission == Permission::Allow);

    let mut removed: BTreeSet<Acl> = BTreeSet::new();
    let mut filter_results = Vec::new();
    for filter in &filters {
        let mut result = DeleteAclsFilterResult { error_message: None, ..DeleteAclsFilterResult::default() };
        let filter = match filter {
            Ok(filter) => filter,
            Err(rejection) => {
                (result.error_code, result.error_message) = error_fields(rejection.clone());
                filter_results.push(result);
                continue;
            }
        };

        for acl in acls.find(filter).filter(|acl| !keeps_denials || acl.permission == Permission::Allow) {
            let Some(left) = left_bytes.checked_sub(rule_deletion_bytes(&acl)) else { break };
            left_bytes = left;
            result.matching_acls.push(matching(&acl));
            removed.insert(acl);
        }
        if !fits {
            let message = "only a part of the ACLs was deleted, because a node is short of memory: repeat the request";
            result.error_code = ErrorCode::ThrottlingQuotaExceeded.number();
            result.error_message = Some(message.to_owned());
        }
        filter_results.push(result);
    }

    let changes = removed.into_iter().map(|acl| Kind::AclRemoved(change(&acl)).into()).collect();
    (changes, DeleteAclsResponse { filter_results, ..DeleteAclsResponse::default() })
}

/// Returns the working memory that is needed to delete all rules that match a request in a single step.
pub(in crate::controller) fn deletion_bytes(image: &Image, request: &DeleteAclsRequest) -> usize {
    let mut bytes = 0;
    for filter in deletion_filters(image, request).flatten() {
        bytes += image.security.acls.find(&filter).map(|acl| rule_deletion_bytes(&acl)).sum::<usize>();
    }
    bytes
}

fn rule_deletion_bytes(acl: &Acl) -> usize {
    DELETION_BYTES + DELETION_COPIES * (acl.resource_name.len() + acl.principal.len())
}

/// Returns each filter of a DeleteAcls request, or why it is rejected.
fn deletion_filters(image: &Image, request: &DeleteAclsRequest) -> impl Iterator<Item = Result<AclFilter, Rejection>> {
    let acls = &image.security.acls;
    let mut rules_read = 0;
    request.filters.iter().map(move |filter| {
        let filter = deletion_filter(filter, rules_read)?;
        let reads_all = filter.resource_name.is_none() && filter.principal.is_none();
        rules_read += if reads_all { acls.count } else { acls.find(&filter).count() };
        Ok(filter)
    })
}

fn check_rules_read(count: usize) -> Result<(), Rejection> {
    if count < RULES_READ_PER_REQUEST {
        return Ok(());
    }
    let message = format!(
        "the filters before this one have read {count} ACLs, and the limit is {RULES_READ_PER_REQUEST}: send it in another request"
    );
    Err(Rejection::new(ErrorCode::PolicyViolation, message))
}

/// Rejects a rule that would be stored and never apply.
fn check_effect(image: &Image, acl: &Acl) -> Result<(), Rejection> {
    acl.check_with_groups().or_else(|reason| invalid(&reason))?;
    let principal = &acl.principal;
    if principal.starts_with(GROUP) {
        return Ok(());
    }
    let user = principal.strip_prefix("User:").unwrap_or(principal);
    let reason = match user {
        _ if user == WILDCARD || image.security.credentials.of_user(user).is_some() => return Ok(()),
        _ if user.trim() != user => "remove the spaces around the name",
        _ if user.ends_with(WILDCARD) => "* stands for all users only on its own: name each user",
        _ => return Ok(()),
    };
    invalid(&format!("no user matches the principal {principal:?}: {reason}"))
}

fn parse(creation: &AclCreation) -> Result<Acl, Rejection> {
    let Some(resource_type) = ResourceType::from_number(creation.resource_type) else {
        return invalid("Invalid resource type");
    };
    let Some(pattern_type) = PatternType::from_number(creation.resource_pattern_type) else {
        return invalid("Invalid pattern type: only LITERAL and PREFIXED can be stored");
    };
    let Some(operation) = Operation::from_number(creation.operation) else { return invalid("Invalid operation type") };
    let Some(permission) = Permission::from_number(creation.permission_type) else {
        return invalid("Invalid permission type");
    };
    if creation.resource_name.is_empty() {
        return invalid("Resource name should not be empty");
    }
    if resource_type == ResourceType::Cluster && creation.resource_name != CLUSTER {
        return invalid("The only valid name for the CLUSTER resource is kafka-cluster");
    }
    if !creation.principal.contains(':') {
        return invalid("Could not parse principal: it has the form TYPE:NAME, as in User:orders");
    }
    Ok(Acl {
        resource_type,
        resource_name: creation.resource_name.clone(),
        pattern_type,
        principal: creation.principal.clone(),
        host: creation.host.clone(),
        operation,
        permission,
    })
}

fn deletion_filter(filter: &DeleteAclsFilter, rules_read: usize) -> Result<AclFilter, Rejection> {
    check_rules_read(rules_read)?;

    let numbers = [filter.resource_type_filter, filter.pattern_type_filter, filter.operation, filter.permission_type];
    let names = [filter.resource_name_filter.as_ref(), filter.principal_filter.as_ref(), filter.host_filter.as_ref()];
    parse_filter(numbers, names)
}

fn matching(acl: &Acl) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl {
        error_message: None,
        resource_type: acl.resource_type.number(),
        resource_name: acl.resource_name.clone(),
        pattern_type: acl.pattern_type.number(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.number(),
        permission_type: acl.permission.number(),
        ..DeleteAclsMatchingAcl::default()
    }
}
