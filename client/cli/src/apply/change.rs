//! One difference between a file and a cluster: what it is, and how it is shown.

use std::collections::BTreeMap;

use highwater_client::admin::{Acl, ConfigChange, ConfigResource, NewTopic, QuotaEntity};
use serde_json::{Value, json};

use crate::output;

/// A difference.
pub(super) struct Change {
    pub(super) action: Action,
    /// `topic`, `settings`, `group`, `user`, `acl`, `quota` or `subscription`.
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
    CreateTopic { topic: NewTopic, partitions: Option<i32> },
    AddPartitions { topic: String, total: i32 },
    SetReplicas { topic: String, partitions: usize, replicas: usize },
    DeleteTopic(String),
    AlterSettings(ConfigResource, Vec<ConfigChange>),
    SetPassword { user: String, password: String },
    DeleteUser(String),
    CreateAcl(Acl),
    DeleteAcl(Acl),
    AlterQuota(QuotaEntity, BTreeMap<String, Option<f64>>),
    AlterGroup(String, Vec<ConfigChange>),
    SetSubscription { name: String, is_new: bool, settings: Vec<(String, Option<String>)> },
    DeleteSubscription(String),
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
