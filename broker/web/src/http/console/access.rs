//! Users, ACLs, quotas and limits.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use highwater_client::admin::{
    Acl, AclFilter, Operation, PatternFilter, PatternType, Permission, QuotaEntity, ResourceType, UserGroups, WILDCARD,
};
use highwater_client::{ErrorCode, ScramMechanism};
use highwater_common::json::console::{self, NamedAcl};
use highwater_common::json::status::{LimitStatus, QuotaStatus};
use highwater_common::{dependents, quota_limits, token_denials, user_name};
use highwater_protocol::api::ApiKey;
use highwater_protocol::user_group::{TOKEN_GROUP, TokenGroups};
use highwater_services::security::access::Resource;
use highwater_services::security::{Access, Session};
use serde::Deserialize;

use super::{Answer, Caller, Changed, DONE, HttpError, Json, Query, answer, required};

pub(super) async fn users(caller: Caller) -> Answer<Vec<console::User>> {
    let users = caller.client().await?.admin().list_users().await?;
    answer(users.iter().map(Into::into).collect())
}

#[derive(Deserialize)]
pub(super) struct Credentials {
    user: String,
    password: String,
}

pub(super) async fn create_user(caller: Caller, Json(Credentials { user, password }): Json<Credentials>) -> Changed {
    user_name::parse(&user).map_err(|why| HttpError::invalid(format!("user name {user:?}: {why}")))?;
    let admin = caller.client().await?.admin();
    match admin.describe_user(&user).await {
        Err(error) if error.code() == Some(ErrorCode::ResourceNotFound) => {}
        Err(error) => return Err(error.into()),
        Ok(_) => return Err(HttpError::new(ErrorCode::DuplicateResource, format!("user {user} exists already"))),
    }
    admin.set_password(&user, &password, &ScramMechanism::ALL).await?;
    DONE
}

pub(super) async fn change_password(caller: Caller, Json(wanted): Json<Credentials>) -> Changed {
    let admin = caller.client().await?.admin();
    let user = admin.describe_user(&wanted.user).await?;
    let mechanisms: Vec<_> = user.mechanisms.iter().map(|(mechanism, _)| *mechanism).collect();
    admin.set_password(&user.name, &wanted.password, &mechanisms).await?;
    DONE
}

#[derive(Deserialize)]
pub(super) struct UserName {
    user: String,
}

/// Returns the warnings that the console shows before it deletes a user.
pub(super) async fn user_warnings(caller: Caller, query: Query) -> Answer<Vec<String>> {
    let users = [required(&query, "user")?.to_owned()];
    let client = caller.client().await?;
    answer(dependents::warnings(&client, &users).await)
}

pub(super) async fn delete_user(caller: Caller, Json(UserName { user }): Json<UserName>) -> Changed {
    caller.client().await?.admin().delete_user(&user).await?;
    DONE
}

pub(super) async fn end_sessions(caller: Caller, Json(UserName { user }): Json<UserName>) -> Changed {
    if caller.client().await?.admin().end_sessions(&user).await?.is_empty() {
        return Err(HttpError::new(ErrorCode::ResourceNotFound, format!("{user} has no session")));
    }
    DONE
}

pub(super) async fn identity(caller: Caller) -> Answer<console::Identity> {
    answer(caller.client().await?.admin().describe_identity().await?.into())
}

pub(super) async fn user_groups(caller: Caller) -> Answer<UserGroups> {
    answer(caller.client().await?.admin().list_user_groups(None).await?)
}

fn parse_acl(acl: NamedAcl) -> Result<Acl, HttpError> {
    Ok(Acl {
        principal: acl.principal,
        permission: known(Permission::from_name, "permission", &acl.permission)?,
        operation: known(Operation::from_name, "operation", &acl.operation)?,
        resource_type: known(ResourceType::from_name, "resource type", &acl.resource_type)?,
        pattern_type: known(PatternType::from_name, "pattern type", &acl.pattern_type)?,
        resource_name: acl.resource_name,
        host: acl.host,
    })
}

fn known<T>(find: fn(&str) -> Option<T>, what: &str, name: &str) -> Result<T, HttpError> {
    find(name).ok_or_else(|| HttpError::invalid(format!("ACLs have no {what} {name}")))
}

pub(super) async fn acls(caller: Caller) -> Result<Json<Vec<NamedAcl>>, HttpError> {
    let acls = caller.client().await?.admin().list_acls(&AclFilter::default()).await?;
    Ok(Json(acls.into_iter().map(NamedAcl::from).collect()))
}

pub(super) async fn create_acl(caller: Caller, Json(acl): Json<NamedAcl>) -> Changed {
    caller.client().await?.admin().create_acls(&[parse_acl(acl)?]).await?;
    DONE
}

/// Returns the warnings that the console shows before it creates an ACL.
pub(super) async fn acl_warnings(caller: Caller, query: Query) -> Answer<Vec<String>> {
    let acl = Acl {
        principal: required(&query, "principal")?.to_owned(),
        permission: known(Permission::from_name, "permission", required(&query, "permission")?)?,
        operation: Operation::All,
        resource_type: ResourceType::Topic,
        pattern_type: PatternType::Literal,
        resource_name: WILDCARD.to_owned(),
        host: WILDCARD.to_owned(),
    };
    answer(token_denials::warnings(&caller.client().await?.admin(), &[acl], &[]).await)
}

pub(super) async fn delete_acl(caller: Caller, Json(acl): Json<NamedAcl>) -> Changed {
    let acl = parse_acl(acl)?;
    let only = AclFilter {
        resource_type: Some(acl.resource_type),
        resource_name: Some(acl.resource_name),
        pattern: PatternFilter::Only(acl.pattern_type),
        principal: Some(acl.principal),
        host: Some(acl.host),
        operation: Some(acl.operation),
        permission: Some(acl.permission),
    };
    caller.client().await?.admin().delete_acls(&only).await?;
    DONE
}

/// Returns the operations that this node would allow a user on a resource. Without a host, ACLs for single addresses do not count.
pub(super) async fn rights(caller: Caller, query: Query) -> Answer<console::Operations> {
    caller.require(ApiKey::DescribeAcls, Operation::Describe, Resource::Cluster)?;
    let kind = known(ResourceType::from_name, "resource type", required(&query, "resource_type")?)?;
    let mut session = Session::anonymous(query.parse("host")?.unwrap_or(Ipv4Addr::UNSPECIFIED.into()));
    required(&query, "principal")?.clone_into(&mut session.principal);
    let groups =
        query.get("token_groups").unwrap_or_default().split(',').map(str::trim).filter(|name| !name.is_empty());
    session.token_groups =
        TokenGroups::new(groups.map(|name| name.strip_prefix(TOKEN_GROUP).unwrap_or(name).to_owned()), false);
    let image = caller.server.image();
    let name = required(&query, "resource_name")?;

    let mut allowed = Vec::new();
    for &operation in Operation::ALL.iter() {
        if caller.server.security().authorizer().decide(&image, &session, operation, kind, name) == Access::Allowed {
            allowed.push(operation.name());
        }
    }
    answer(console::Operations(allowed))
}

pub(super) async fn quotas(caller: Caller) -> Answer<Vec<QuotaStatus>> {
    let quotas = caller.client().await?.admin().list_quotas().await?;
    answer(quotas.iter().map(Into::into).collect())
}

#[derive(Deserialize)]
pub(super) struct QuotaChange {
    entity: QuotaEntity,
    /// The new quota values by name, written as for `highwater quota set`. A quota whose value is `None` is removed.
    limits: BTreeMap<String, Option<String>>,
}

pub(super) async fn change_quota(caller: Caller, Json(change): Json<QuotaChange>) -> Changed {
    let mut limits = BTreeMap::new();
    for (name, value) in change.limits {
        let value = value.map(|value| quota_limits::parse(&format!("{name}={value}"))).transpose();
        limits.insert(name, value.map_err(HttpError::invalid)?.map(|(_, limit)| limit));
    }
    caller.client().await?.admin().alter_quota(&change.entity, &limits).await?;
    DONE
}

pub(super) async fn limits(caller: Caller) -> Answer<Vec<LimitStatus>> {
    let limits = caller.client().await?.admin().list_limits(None).await?;
    answer(limits.iter().map(Into::into).collect())
}
