//! Who a client is at a Highwater cluster, and the sessions of the console.

use highwater_protocol::acl::{Acl, Operation, PatternType, Permission, ResourceType};
use highwater_protocol::message::describe_identity_response::OwnAcl;
use highwater_protocol::message::{DescribeIdentityRequest, EndSessionsRequest};

use super::Admin;
use crate::cluster::Needs;
use crate::error::{Result, check_code};

/// This client's principal, groups and permissions, as the cluster sees them.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Identity {
    /// The client's principal, as ACLs name it, such as `User:orders`.
    pub principal: String,
    /// The user's display name, if an identity provider has supplied one.
    pub name: Option<String>,
    /// The principals of the client's groups: those of the cluster, and those of its token.
    pub groups: Vec<String>,
    /// Whether the client's list of groups is complete. If its token lacks a complete list, every DENY ACL for a group
    /// that comes from tokens applies to the client.
    pub has_all_groups: bool,
    /// True for a super user, and where ACLs are not enforced.
    pub may_do_everything: bool,
    /// The ACLs that apply to the client: by its name, to all users, or through a group.
    pub acls: Vec<Acl>,
}

impl Admin {
    /// Returns who this client is, its groups and its rights. That needs no right. Apache Kafka does not have this request.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// println!("{}", admin.describe_identity().await?.principal);
    /// # Ok(()) }
    /// ```
    pub async fn describe_identity(&self) -> Result<Identity> {
        let response = self.client.call_any(&DescribeIdentityRequest { with_rights: true }).await?;
        Ok(Identity {
            principal: response.principal,
            name: response.name,
            groups: response.groups,
            has_all_groups: response.has_all_groups,
            may_do_everything: response.may_do_everything,
            acls: response.acls.into_iter().filter_map(known_acl).collect(),
        })
    }

    /// Ends the sessions of the console that a user has, by principal or by the name for display. Returns the user of each.
    /// If a node fails, the others are still asked. Apache Kafka does not have this request.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// println!("ended {} sessions", admin.end_sessions("ann").await?.len());
    /// # Ok(()) }
    /// ```
    pub async fn end_sessions(&self, user: &str) -> Result<Vec<String>> {
        let request = EndSessionsRequest { user: user.strip_prefix("User:").unwrap_or(user).to_owned() };
        let cluster = self.describe_cluster().await?;
        let mut users = Vec::new();
        let mut outcome = Ok(());
        for broker in cluster.brokers.iter().filter(|broker| !cluster.fenced.contains(&broker.id)) {
            let ended = self.client.call(broker.id, &request).await.and_then(|response| {
                users.extend(response.users);
                let doing = || format!("ending the sessions of {user}");
                check_code(response.error_code, doing, response.error_message.as_deref())
            });
            outcome = outcome.and(ended);
        }
        outcome.needs(&self.client, Operation::Alter, "")?;
        Ok(users)
    }
}

fn known_acl(acl: OwnAcl) -> Option<Acl> {
    Some(Acl {
        resource_type: ResourceType::from_number(acl.resource_type)?,
        resource_name: acl.resource_name,
        pattern_type: PatternType::from_number(acl.pattern_type)?,
        principal: acl.principal,
        host: acl.host,
        operation: Operation::from_number(acl.operation)?,
        permission: Permission::from_number(acl.permission_type)?,
    })
}
