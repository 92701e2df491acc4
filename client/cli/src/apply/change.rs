//! One difference between a file and a cluster: how it is shown, checked and made.

use std::collections::BTreeMap;

use highwater_client::ScramMechanism;
use highwater_client::admin::{
    Acl, AclFilter, Admin, ConfigChange, ConfigResource, NewTopic, PatternFilter, QuotaEntity,
};
use serde_json::{Value, json};

use super::replicas;
use crate::failure::Failure;
use crate::output;

/// A difference.
pub(super) struct Change {
    pub(super) action: Action,
    /// `topic`, `settings`, `user`, `acl` or `quota`.
    pub(super) kind: &'static str,
    pub(super) name: String,
    pub(super) details: Vec<Detail>,
    pub(super) step: Step,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Action {
    Create,
    Change,
    Delete,
}

/// A value before and after. `None` is a value that is not set.
#[derive(serde::Serialize)]
pub(super) struct Detail {
    pub(super) key: String,
    pub(super) from: Option<String>,
    pub(super) to: Option<String>,
}

/// What makes a change. It is not `Debug`, because it may hold a password.
pub(super) enum Step {
    CreateTopic(NewTopic),
    AddPartitions { topic: String, total: i32 },
    SetReplicas { topic: String, partitions: usize, replicas: usize },
    DeleteTopic(String),
    AlterSettings(ConfigResource, Vec<ConfigChange>),
    SetPassword { user: String, password: String },
    DeleteUser(String),
    CreateAcl(Acl),
    DeleteAcl(Acl),
    AlterQuota(QuotaEntity, BTreeMap<String, Option<f64>>),
}

impl Detail {
    pub(super) fn new<T: ToString>(key: &str, from: Option<T>, to: Option<T>) -> Self {
        Self { key: key.to_owned(), from: from.as_ref().map(T::to_string), to: to.as_ref().map(T::to_string) }
    }
}

impl Change {
    pub(super) fn object(&self, is_dry_run: bool) -> Value {
        let Self { action, kind, name, details, .. } = self;
        json!({ "action": action, "kind": kind, "name": name, "details": details, "dry_run": is_dry_run })
    }
}

/// A line that begins with `+`, `~` or `-`, and one for each detail.
impl std::fmt::Display for Change {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let sign = match self.action {
            Action::Create => '+',
            Action::Change => '~',
            Action::Delete => '-',
        };
        write!(out, "{sign} {} {}", self.kind, output::escaped(&self.name))?;
        self.details.iter().try_for_each(|Detail { key, from, to }| {
            let [from, to] = [from, to].map(|value| value.as_deref().unwrap_or("(not set)"));
            let values = if self.action == Action::Create { to.to_owned() } else { format!("{from} -> {to}") };
            write!(out, "\n    {}", output::escaped(&format!("{key}: {values}")))
        })
    }
}

impl Step {
    /// Lets the cluster check the step, if Kafka's protocol has a way to.
    pub(super) async fn check(&self, admin: &Admin) -> highwater_client::Result<()> {
        match self {
            Self::CreateTopic(topic) => admin.create_topic(topic.clone(), true).await,
            Self::AddPartitions { topic, total } => admin.create_partitions(topic, *total, true).await,
            Self::AlterSettings(resource, changes) => admin.alter_configs(resource, changes, true).await,
            Self::AlterQuota(entity, limits) => admin.check_quota(entity, limits).await,
            _ => Ok(()),
        }
    }

    pub(super) async fn run(&self, admin: &Admin) -> Result<(), Failure> {
        match self {
            Self::CreateTopic(topic) => admin.create_topic(topic.clone(), false).await?,
            Self::AddPartitions { topic, total } => admin.create_partitions(topic, *total, false).await?,
            Self::SetReplicas { topic, partitions, replicas } => {
                replicas::set(admin, topic, *partitions, *replicas).await?
            }
            Self::DeleteTopic(topic) => admin.delete_topic(topic).await?,
            Self::AlterSettings(resource, changes) => admin.alter_configs(resource, changes, false).await?,
            Self::SetPassword { user, password } => admin.set_password(user, password, &ScramMechanism::ALL).await?,
            Self::DeleteUser(user) => admin.delete_user(user).await?,
            Self::CreateAcl(acl) => admin.create_acls(std::slice::from_ref(acl)).await?,
            Self::DeleteAcl(acl) => drop(admin.delete_acls(&exactly(acl)).await?),
            Self::AlterQuota(entity, limits) => admin.alter_quota(entity, limits).await?,
        }
        Ok(())
    }
}

fn exactly(acl: &Acl) -> AclFilter {
    AclFilter {
        resource_type: Some(acl.resource_type),
        resource_name: Some(acl.resource_name.clone()),
        pattern: PatternFilter::Only(acl.pattern_type),
        principal: Some(acl.principal.clone()),
        host: Some(acl.host.clone()),
        operation: Some(acl.operation),
        permission: Some(acl.permission),
    }
}
