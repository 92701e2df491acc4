//! Users, ACLs, and what they allow the user of the console.

use highwater_client::admin;
use serde::{Deserialize, Serialize};

use crate::json::status::{IdentityStatus, UserStatus};

/// Kafka's names of the operations that ACLs allow the user on a resource.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Operations(
    #[cfg_attr(test, schemars(schema_with = "crate::json::generated::names::operations"))] pub Vec<&'static str>,
);

/// The permissions that decide the menu, and the buttons that belong to no topic, group or transaction.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Allowed {
    pub cluster: Operations,
    pub create_topics: bool,
    pub create_subscriptions: bool,
    pub register_schemas: bool,
    /// Whether the cluster has a bucket, and the user may see its backups.
    pub backups: bool,
    /// Whether the user may see any group.
    pub groups: bool,
    /// Whether the cluster has a mirror, and the user may see it.
    pub mirrors: bool,
    /// Whether the user may see any transaction.
    pub transactions: bool,
}

/// What the user may do with a subject of the schema registry.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SubjectAccess {
    pub allowed: Operations,
    /// The topic whose ACLs apply to the subject, if it exists.
    pub topic: Option<String>,
}

/// A user who can log in with a password.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct User {
    name: String,
    #[serde(flatten)]
    status: UserStatus,
}

impl From<&admin::User> for User {
    fn from(user: &admin::User) -> Self {
        Self { name: user.name.clone(), status: user.into() }
    }
}

/// The user of the console, with the ACLs that apply to that user.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Identity {
    #[serde(flatten)]
    status: IdentityStatus,
    acls: Vec<NamedAcl>,
}

impl From<admin::Identity> for Identity {
    fn from(identity: admin::Identity) -> Self {
        Self { status: (&identity).into(), acls: identity.acls.into_iter().map(Into::into).collect() }
    }
}

/// An ACL with Kafka's names in place of its numbers.
#[derive(Deserialize, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Acl"))]
pub struct NamedAcl {
    pub principal: String,
    pub permission: String,
    pub operation: String,
    pub resource_type: String,
    pub pattern_type: String,
    pub resource_name: String,
    pub host: String,
}

impl From<admin::Acl> for NamedAcl {
    fn from(acl: admin::Acl) -> Self {
        Self {
            principal: acl.principal,
            permission: acl.permission.to_string(),
            operation: acl.operation.to_string(),
            resource_type: acl.resource_type.to_string(),
            pattern_type: acl.pattern_type.to_string(),
            resource_name: acl.resource_name,
            host: acl.host,
        }
    }
}
