//! One difference between a file and a cluster or registry: what it is, and how it is shown.

use serde_json::{Value, json};

use crate::failure::Failure;
use crate::output;

/// One difference between a file and the cluster or the schema registry, with the step that resolves it.
pub(crate) struct Change<Step> {
    pub(crate) action: Action,
    /// `topic`, `settings`, `group`, `user`, `member`, `acl`, `quota`, `limit`, `subscription`, `schema`, `schema_config` or `schema_mode`.
    pub(crate) kind: &'static str,
    pub(crate) name: String,
    pub(crate) details: Vec<Detail>,
    pub(crate) step: Step,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Action {
    Create,
    Change,
    Delete,
}

/// A value before and after. `None` is a value that is not set.
#[derive(serde::Serialize)]
pub(crate) struct Detail {
    pub(crate) key: String,
    pub(crate) from: Option<String>,
    pub(crate) to: Option<String>,
    /// The old value for people, such as `3d` for a number of milliseconds. JSON has only the plain values.
    #[serde(skip)]
    pub(crate) shown_from: Option<String>,
    /// The new value for people.
    #[serde(skip)]
    pub(crate) shown_to: Option<String>,
}

/// Prints the planned changes. Except in a dry run, a closed standard output is an error, so that the aborted command
/// does not look like a success.
pub(crate) fn show<Step>(changes: &[Change<Step>], is_json: bool, is_dry_run: bool) -> Result<(), Failure> {
    let shown = changes.iter().try_for_each(|change| match is_json {
        true => output::object(&change.object(is_dry_run)),
        false => output::line(&change.to_string()),
    });
    shown.map_err(|failure| match failure {
        Failure::OutputClosed if !is_dry_run => Failure::error("the output was closed: nothing was changed"),
        failure => failure,
    })
}

impl Detail {
    pub(crate) fn new<T: ToString>(key: &str, from: Option<T>, to: Option<T>) -> Self {
        let from = from.as_ref().map(T::to_string);
        let to = to.as_ref().map(T::to_string);
        Self { key: key.to_owned(), shown_from: from.clone(), shown_to: to.clone(), from, to }
    }
}

impl<Step> Change<Step> {
    fn object(&self, is_dry_run: bool) -> Value {
        let Self { action, kind, name, details, .. } = self;
        json!({ "action": action, "kind": kind, "name": name, "details": details, "dry_run": is_dry_run })
    }
}

/// A line that begins with `+`, `~` or `-`, and one for each detail.
impl<Step> std::fmt::Display for Change<Step> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let sign = match self.action {
            Action::Create => '+',
            Action::Change => '~',
            Action::Delete => '-',
        };
        write!(out, "{sign} {} {}", self.kind, output::escaped(&self.name))?;
        self.details.iter().try_for_each(|Detail { key, shown_from, shown_to, .. }| {
            let [from, to] = [shown_from, shown_to].map(|value| value.as_deref().unwrap_or("(not set)"));
            let values = if self.action == Action::Create { to.to_owned() } else { format!("{from} -> {to}") };
            write!(out, "\n    {}", output::escaped(&format!("{key}: {values}")))
        })
    }
}
