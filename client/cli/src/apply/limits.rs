//! The tables `[limits.PREFIX]`: reads them, compares them with a cluster, and prints them.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::admin::Admin;
use highwater_common::prefix_limits::{self, with_units};
use highwater_common::subscription;
use highwater_protocol::limit::{Amount, REPLICAS};

use super::change::{Action, ClusterChange, Detail, Step};
use super::document::{Entry, Mistake, quoted};
use super::settings::{Setting, Settings};
use crate::failure::Failure;

/// The values of the limits of one prefix, by name.
type LimitValues = BTreeMap<String, String>;

/// Returns the limits of a cluster by prefix. The map is empty for Apache Kafka and older releases, which have no
/// prefix limits.
pub(super) async fn existing(admin: &Admin) -> Result<BTreeMap<String, LimitValues>, Failure> {
    let limits = match admin.list_limits(None).await {
        Err(error) if subscription::is_absent(&error) => Vec::new(),
        listed => listed?,
    };
    let mut prefixes: BTreeMap<String, LimitValues> = BTreeMap::new();
    for limit in limits {
        prefixes.entry(limit.prefix).or_default().insert(limit.name, limit.value);
    }
    Ok(prefixes)
}

pub(super) fn parse(table: &Entry<'_>) -> Result<Settings, Mistake> {
    let [own @ .., settings] = table.fields(["disk", "partitions", "schemas", REPLICAS, "settings"])?;
    let mut entries: Vec<Entry<'_>> = own.into_iter().flatten().collect();
    if let Some(settings) = settings {
        entries.extend(settings.leaves()?);
    }

    let mut limits = Settings::new();
    for entry in entries {
        let name = entry.key.trim().to_lowercase();
        let written = entry.joined()?;
        let value = prefix_limits::value(&name, &written).map_err(|why| entry.mistake(why))?;
        if limits.insert(name, Setting { at: entry.at, value, written }).is_some() {
            return Err(entry.mistake("this limit is there twice"));
        }
    }
    Ok(limits)
}

/// Compares the current and the wanted limits of a prefix, and returns the change to make, or `None` if none is needed.
pub(super) fn compare(prefix: &str, now: &LimitValues, wanted: &Settings, prunes: bool) -> Option<ClusterChange> {
    let mut details = Vec::new();
    let mut limits = BTreeMap::new();
    for name in wanted.keys().chain(now.keys()).collect::<BTreeSet<_>>() {
        let from = now.get(name);
        let setting = wanted.get(name);
        let to = setting.map(|setting| &setting.value);
        if from != to && (to.is_some() || prunes) {
            let shown = |value: &String| with_units(name, value);
            let shown_to = setting.map(|setting| setting.written.clone());
            details.push(Detail { shown_to, ..Detail::new(name, from.map(shown), to.map(shown)) });
            limits.insert(name.clone(), to.cloned());
        }
    }
    if limits.is_empty() {
        return None;
    }

    let action = if now.is_empty() {
        Action::Create
    } else if wanted.is_empty() {
        Action::Delete
    } else {
        Action::Change
    };
    let step = Step::AlterLimits { prefix: prefix.to_owned(), limits };
    Some(ClusterChange { action, kind: "limit", name: prefix.to_owned(), details, step })
}

/// Whether a change alters or deletes the existing limits of a prefix, and so may relax them. A prefix's first limits
/// can only restrict. They are applied after the topics, so that an export can be applied even if its topics exceed
/// them.
pub(super) fn changes_existing_limits(change: &ClusterChange) -> bool {
    matches!(change.step, Step::AlterLimits { .. }) && change.action != Action::Create
}

/// Whether a change is about a topic whose prefix limits the plan also changes. The cluster can validate it only
/// against the old limits.
pub(super) fn depends_on_new_limits(change: &ClusterChange, all: &[ClusterChange]) -> bool {
    let mut of_limits = all.iter().filter(|other| changes_existing_limits(other));
    change.kind == "topic" && of_limits.any(|limits| change.name.starts_with(&limits.name))
}

pub(super) fn table(prefix: &str, limits: &LimitValues) -> String {
    let mut table = format!("[limits.{}]\n", quoted(prefix));
    for (name, value) in limits {
        let is_setting = name != REPLICAS && Amount::from_name(name).is_none();
        let key = if is_setting { format!("settings.{}", quoted(name)) } else { name.clone() };
        table += &format!("{key} = {}\n", quoted(&with_units(name, value)));
    }
    table
}
