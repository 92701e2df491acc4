//! Settings in a file: reads them, compares them with those of a cluster, and shows their values with units.

use std::collections::BTreeMap;

use highwater_client::admin::{ConfigChange, ConfigEntry, ConfigResource};
use highwater_client::internal::suggestion;
use highwater_common::{prefix_limits, units};

use super::change::Detail;
use super::document::{Entry, Mistake};

/// Settings by name.
pub(super) type Settings = BTreeMap<String, Setting>;

/// The value that a file gives a setting.
pub(super) struct Setting {
    pub(super) at: usize,
    /// The value for the cluster, with its unit converted.
    pub(super) value: String,
    /// The value as the file has it, such as `7d`.
    pub(super) written: String,
}

/// The differences between the settings in a file and those of a topic, a group or a broker.
#[derive(Default)]
pub(super) struct SettingChanges {
    pub(super) details: Vec<Detail>,
    pub(super) changes: Vec<ConfigChange>,
}

impl Setting {
    /// Returns a setting whose value needs no conversion.
    pub(super) fn verbatim(at: usize, value: String) -> Self {
        Self { at, written: value.clone(), value }
    }

    /// Describes a change to this value. The old value is shown with a unit if the new one has one.
    pub(super) fn detail(&self, name: &str, from: Option<&str>) -> Detail {
        let mut detail = Detail::new(name, from, Some(self.value.as_str()));
        if self.written != self.value {
            detail.shown_from = from.map(|from| with_units(name, from));
            detail.shown_to = Some(self.written.clone());
        }
        detail
    }
}

/// Describes the removal of a setting.
pub(super) fn removal(name: &str, from: &str) -> Detail {
    Detail { shown_from: Some(with_units(name, from)), ..Detail::new(name, Some(from), None) }
}

/// Returns a duration or a size with the largest unit that keeps it exact, and any other value as it is.
fn with_units(name: &str, value: &str) -> String {
    // The filter of a subscription is text, whichever field it names.
    if name.starts_with("filter.") {
        return value.to_owned();
    }
    // Subscriptions have names such as `timeout_ms`.
    prefix_limits::with_units(&name.replace('_', "."), value)
}

/// Parses a table of settings. A missing table has none.
pub(super) fn parse(table: Option<&Entry<'_>>) -> Result<Settings, Mistake> {
    let mut settings = Settings::new();
    for leaf in table.map(Entry::leaves).transpose()?.unwrap_or_default() {
        let name = leaf.key.trim().to_lowercase();
        let written = leaf.joined()?;
        let value = units::setting(&name, &written).map_err(|why| Mistake::new(leaf.at, why))?;
        if settings.insert(name, Setting { at: leaf.at, value, written }).is_some() {
            return Err(leaf.mistake("this setting is there twice"));
        }
    }
    Ok(settings)
}

/// Compares wanted settings with those that are set. With `prunes`, the others are removed.
pub(super) fn compare(wanted: &Settings, own: &BTreeMap<String, String>, prunes: bool) -> SettingChanges {
    let mut difference = SettingChanges::default();
    for (name, setting) in wanted {
        let from = own.get(name).map(String::as_str);
        if from.is_some_and(|from| is_spelling_of(&setting.value, from)) {
            continue;
        }
        difference.details.push(setting.detail(name, from));
        difference.changes.push(ConfigChange::Set(name.clone(), setting.value.clone()));
    }

    if prunes {
        for (name, from) in own.iter().filter(|(name, _)| !wanted.contains_key(*name)) {
            difference.details.push(removal(name, from));
            difference.changes.push(ConfigChange::Unset(name.clone()));
        }
    }
    difference
}

/// Returns the settings that are set for a topic, a broker or all brokers, and not inherited.
pub(super) fn own(resource: &ConfigResource, entries: &[ConfigEntry]) -> BTreeMap<String, String> {
    let source = match resource {
        ConfigResource::Topic(_) => "topic",
        ConfigResource::Broker(_) => "broker",
        ConfigResource::Cluster => "cluster",
    };
    with_source(source, entries)
}

/// Returns the settings that have this source.
pub(super) fn with_source(source: &str, entries: &[ConfigEntry]) -> BTreeMap<String, String> {
    let own = entries.iter().filter(|entry| entry.source == source);
    own.filter_map(|entry| Some((entry.name.clone(), entry.value.clone()?))).collect()
}

/// Adds a mistake for each unknown setting, which brokers may accept, and for each secret one, which cannot be compared
/// or shown. Returns true if there was neither.
pub(super) fn are_known(settings: &Settings, known: &[ConfigEntry], mistakes: &mut Vec<Mistake>) -> bool {
    let before = mistakes.len();
    for (name, Setting { at, .. }) in settings {
        match known.iter().find(|entry| entry.name == *name) {
            Some(entry) if entry.is_sensitive => {
                mistakes.push(Mistake::new(*at, format!("{name} is secret: set it in the configuration of each node")));
            }
            Some(_) => {}
            None => {
                let near = suggestion::nearest(name, known.iter().map(|entry| entry.name.as_str()));
                let hint = near.map(|near| format!(": did you mean {near}?")).unwrap_or_default();
                mistakes.push(Mistake::new(*at, format!("unknown setting {name}{hint}")));
            }
        }
    }
    mistakes.len() == before
}

/// Whether a setting is listed with this value.
pub(super) fn has_value(entries: &[ConfigEntry], name: &str, value: &str) -> bool {
    let current = entries.iter().find(|entry| entry.name == name).and_then(|entry| entry.value.as_ref());
    current.is_some_and(|current| current.trim().eq_ignore_ascii_case(value))
}

/// Whether a file's value is one that a broker lists in its canonical spelling, as `True` is `true`.
fn is_spelling_of(written: &str, canonical: &str) -> bool {
    let items: Vec<&str> = written.split(',').map(str::trim).collect();
    written == canonical
        || items.join(",") == canonical
        || canonical.parse::<bool>().is_ok() && written.eq_ignore_ascii_case(canonical)
        || written.parse::<i64>().is_ok_and(|number| number.to_string() == canonical)
}
