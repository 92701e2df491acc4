//! `cluster config --set` and `--unset`: changes settings of running brokers.

use std::collections::BTreeSet;

use highwater_client::admin::{Admin, ConfigChange, ConfigEntry, ConfigResource};
use highwater_client::internal::suggestion;
use highwater_common::{cleanup, node_keys};
use serde_json::json;

use crate::failure::Failure;
use crate::kinds::SettingSource;
use crate::{confirm, now_ms, output, topic};

/// The key of the configuration that is the level of the log.
const LOG_LEVEL: &str = "log.level";
/// How Highwater's documentation of a setting without effect begins.
const NO_EFFECT: &str = "Has no effect";

/// The changes that `cluster config` makes.
#[derive(clap::Args, Clone, Debug)]
#[group(id = "changes", multiple = true, conflicts_with = "all")]
pub(super) struct BrokerChanges {
    /// Set a setting without a restart, as in log.retention.ms=3d, max.connections=5000 or log.level=debug.
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = topic::setting)]
    set: Vec<(String, String)>,
    /// Undo --set.
    #[arg(short, long, value_name = "KEY")]
    unset: Vec<String>,
}

/// The brokers that get the changes.
pub(super) struct Brokers<'a> {
    /// The ids of the brokers that the user named, or else of all brokers that are up.
    pub(super) ids: &'a [i32],
    pub(super) are_named: bool,
}

impl BrokerChanges {
    pub(super) fn is_empty(&self) -> bool {
        self.set.is_empty() && self.unset.is_empty()
    }

    /// Makes the changes, after the brokers have checked all of them.
    pub(super) async fn apply(
        self,
        admin: &Admin,
        brokers: Brokers<'_>,
        dry_run: bool,
        yes: bool,
        is_json: bool,
    ) -> Result<(), Failure> {
        let set = self.set.into_iter().map(|(name, value)| (name, Some(value)));
        let all = set.chain(self.unset.iter().map(|name| (name.trim().to_owned(), None)));
        let (levels, stored): (Vec<_>, Vec<_>) = all.partition(|(name, _)| name == LOG_LEVEL);
        let notes = check(admin, &brokers, &stored).await?;

        let mut changes = Vec::new();
        for (name, value) in stored {
            changes.push(match value {
                Some(value) => ConfigChange::Set(name, value),
                None => ConfigChange::Unset(name),
            });
        }
        let resources = match brokers.are_named {
            true => brokers.ids.iter().copied().map(ConfigResource::Broker).collect(),
            false => vec![ConfigResource::Cluster],
        };

        let passes: &[bool] = if dry_run { &[true] } else { &[true, false] };
        for &validate_only in passes {
            if !changes.is_empty() {
                for resource in &resources {
                    admin.alter_configs(resource, &changes, validate_only).await?;
                }
            }
            for broker in brokers.ids {
                for (_, level) in &levels {
                    admin.set_log_level(*broker, level.as_deref(), validate_only).await?;
                }
            }
            if validate_only {
                let alterations: Vec<_> = resources.iter().map(|resource| (resource, &changes[..])).collect();
                let warnings = cleanup::warnings(admin, &alterations, now_ms()).await;
                confirm::deletion(&warnings, "change these settings", yes || dry_run)?;
            }
        }

        for note in &notes {
            eprintln!("{note}");
        }
        let object = json!({
            "brokers": brokers.are_named.then_some(brokers.ids), "result": "changed", "dry_run": dry_run, "notes": notes,
        });
        let named = resources.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        output::changed(is_json, &object, &format!("{} {named}", if dry_run { "could change" } else { "changed" }))
    }
}

/// Rejects unknown names, which brokers accept, and settings that need a restart. Returns a note for each change that will
/// not have an effect on a broker.
async fn check(
    admin: &Admin,
    brokers: &Brokers<'_>,
    changes: &[(String, Option<String>)],
) -> Result<BTreeSet<String>, Failure> {
    let mut notes = BTreeSet::new();
    if changes.is_empty() {
        return Ok(notes);
    }

    for broker in brokers.ids {
        let known = admin.describe_configs(&ConfigResource::Broker(*broker), None, true).await?;
        for (name, value) in changes {
            let Some(entry) = find(&known, name)? else { continue };
            match entry.documentation.as_deref().and_then(|text| text.strip_prefix(NO_EFFECT)) {
                Some(why) if entry.is_read_only => return Err(Failure::Usage(format!("{name} has no effect{why}"))),
                Some(why) if value.is_some() => notes.extend([format!("{name} has no effect{why}")]),
                None if entry.is_read_only => return Err(needs_restart(name)),
                None if SettingSource::of(entry) == SettingSource::Broker && !brokers.are_named => {
                    let undo = format!("highwater cluster config {broker} --unset {name}");
                    notes.insert(format!("node {broker} keeps its own value of {name}; to remove it, run `{undo}`"));
                }
                _ => {}
            }
        }
    }
    Ok(notes)
}

fn needs_restart(name: &str) -> Failure {
    let advice = "change it in the configuration of each node, and restart one after the other";
    Failure::Usage(format!("{name} needs a restart: {advice}"))
}

/// Finds a setting. Returns `None` for those that Apache Kafka accepts, but does not list.
fn find<'a>(known: &'a [ConfigEntry], name: &str) -> Result<Option<&'a ConfigEntry>, Failure> {
    let is_unlisted = name.starts_with("listener.name.")
        || matches!(name.strip_suffix(".replication.throttled.rate"), Some("leader" | "follower"));
    match known.iter().find(|entry| entry.name == name) {
        None if node_keys::KEYS.contains(&name) => Err(needs_restart(name)),
        None if !is_unlisted => {
            let names = known.iter().map(|entry| entry.name.as_str()).chain([LOG_LEVEL]);
            let hint = suggestion::nearest(name, names).map(|near| format!(": did you mean {near}?"));
            Err(Failure::Usage(format!("unknown node setting {name}{}", hint.unwrap_or_default())))
        }
        entry => Ok(entry),
    }
}
