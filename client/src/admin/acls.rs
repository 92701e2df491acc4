//! ACLs: which principal may do what.

use highwater_protocol::acl::{Acl, AclFilter, Operation, PatternType, Permission, ResourceType};
use highwater_protocol::message::create_acls_request::{AclCreation, CreateAclsRequest};
use highwater_protocol::message::delete_acls_request::{DeleteAclsFilter, DeleteAclsRequest};
use highwater_protocol::message::delete_acls_response::DeleteAclsFilterResult;
use highwater_protocol::message::describe_acls_request::DescribeAclsRequest;

use super::Admin;
use super::results::only;
use super::topics::missing_result;
use crate::cluster::Needs;
use crate::error::{Error, Kind, Result, check_code};

/// The number that matches every value in an ACL filter.
const ANY: i8 = 1;

impl Admin {
    /// Returns the ACLs that match a filter, sorted.
    pub async fn list_acls(&self, filter: &AclFilter) -> Result<Vec<Acl>> {
        let request = DescribeAclsRequest {
            resource_type_filter: filter.resource_type.map_or(ANY, ResourceType::number),
            resource_name_filter: filter.resource_name.clone(),
            pattern_type_filter: filter.pattern.number(),
            principal_filter: filter.principal.clone(),
            host_filter: filter.host.clone(),
            operation: filter.operation.map_or(ANY, Operation::number),
            permission_type: filter.permission.map_or(ANY, Permission::number),
        };
        let response = self.client.call_any(&request).await?;
        let what = || "listing ACLs".to_owned();
        let message = response.error_message.as_deref();
        check_code(response.error_code, what, message).needs(&self.client, Operation::Describe, "")?;

        let mut acls = Vec::new();
        for resource in response.resources {
            for entry in resource.acls {
                let numbers = [resource.resource_type, resource.pattern_type, entry.operation, entry.permission_type];
                acls.push(acl(numbers, resource.resource_name.clone(), entry.principal, entry.host)?);
            }
        }
        acls.sort_unstable();
        Ok(acls)
    }

    /// Creates ACLs. One that exists already is not an error.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// let read_orders = Acl {
    ///     resource_type: ResourceType::Topic,
    ///     resource_name: "orders".to_owned(),
    ///     pattern_type: PatternType::Literal,
    ///     principal: "User:billing".to_owned(),
    ///     host: WILDCARD.to_owned(),
    ///     operation: Operation::Read,
    ///     permission: Permission::Allow,
    /// };
    /// admin.create_acls(&[read_orders]).await?;
    /// # Ok(()) }
    /// ```
    pub async fn create_acls(&self, acls: &[Acl]) -> Result<()> {
        self.create_each_acl(acls).await?.into_iter().collect()
    }

    /// Creates ACLs with one request, and returns the result of each.
    pub async fn create_each_acl(&self, acls: &[Acl]) -> Result<Vec<Result<()>>> {
        let request = CreateAclsRequest { creations: acls.iter().map(creation).collect() };
        let response = self.client.call_controller(&request).await?;
        if response.results.len() != acls.len() {
            return Err(missing_result());
        }

        let mut results = Vec::new();
        for (result, acl) in response.results.iter().zip(acls) {
            let Acl { permission, operation, principal, resource_name, .. } = acl;
            let what = || format!("creating the ACL {permission} {operation} for {principal} on {resource_name}");
            let checked = check_code(result.error_code, what, result.error_message.as_deref());
            results.push(checked.needs(&self.client, Operation::Alter, ""));
        }
        Ok(results)
    }

    /// Deletes the ACLs that a filter finds, and returns them.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// // The default filter finds all ACLs, so narrow it.
    /// let filter = AclFilter { principal: Some("User:billing".to_owned()), ..AclFilter::default() };
    /// println!("deleted {} ACLs", admin.delete_acls(&filter).await?.len());
    /// # Ok(()) }
    /// ```
    pub async fn delete_acls(&self, filter: &AclFilter) -> Result<Vec<Acl>> {
        only(self.delete_each_acl(std::slice::from_ref(filter)).await?)
    }

    /// Deletes the ACLs that match any of several filters with one request, and returns the deleted ACLs or an error
    /// for each filter.
    pub async fn delete_each_acl(&self, filters: &[AclFilter]) -> Result<Vec<Result<Vec<Acl>>>> {
        let request = DeleteAclsRequest { filters: filters.iter().map(deletion).collect() };
        let response = self.client.call_controller(&request).await?;
        if response.filter_results.len() != filters.len() {
            return Err(missing_result());
        }
        Ok(response.filter_results.into_iter().map(|result| self.deleted_acls(result)).collect())
    }

    fn deleted_acls(&self, result: DeleteAclsFilterResult) -> Result<Vec<Acl>> {
        let what = || "deleting ACLs".to_owned();
        let message = result.error_message.as_deref();
        check_code(result.error_code, what, message).needs(&self.client, Operation::Alter, "")?;

        let mut deleted = Vec::new();
        for entry in result.matching_acls {
            check_code(entry.error_code, what, entry.error_message.as_deref())?;
            let numbers = [entry.resource_type, entry.pattern_type, entry.operation, entry.permission_type];
            deleted.push(acl(numbers, entry.resource_name, entry.principal, entry.host)?);
        }
        deleted.sort_unstable();
        Ok(deleted)
    }
}

/// Builds an ACL from the numbers of its resource type, pattern type, operation and permission. An unknown number is an
/// error, because an omitted ACL might be a DENY.
fn acl(numbers: [i8; 4], resource_name: String, principal: String, host: String) -> Result<Acl> {
    let [resource_type, pattern_type, operation, permission] = numbers;
    let unknown = || Error::new(Kind::Protocol, format!("an ACL for {resource_name} has numbers {numbers:?}"));
    Ok(Acl {
        resource_type: ResourceType::from_number(resource_type).ok_or_else(unknown)?,
        pattern_type: PatternType::from_number(pattern_type).ok_or_else(unknown)?,
        operation: Operation::from_number(operation).ok_or_else(unknown)?,
        permission: Permission::from_number(permission).ok_or_else(unknown)?,
        resource_name,
        principal,
        host,
    })
}

fn creation(acl: &Acl) -> AclCreation {
    AclCreation {
        resource_type: acl.resource_type.number(),
        resource_name: acl.resource_name.clone(),
        resource_pattern_type: acl.pattern_type.number(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.number(),
        permission_type: acl.permission.number(),
    }
}

fn deletion(filter: &AclFilter) -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_type_filter: filter.resource_type.map_or(ANY, ResourceType::number),
        resource_name_filter: filter.resource_name.clone(),
        pattern_type_filter: filter.pattern.number(),
        principal_filter: filter.principal.clone(),
        host_filter: filter.host.clone(),
        operation: filter.operation.map_or(ANY, Operation::number),
        permission_type: filter.permission.map_or(ANY, Permission::number),
    }
}
