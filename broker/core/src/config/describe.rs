//! Settings with their sources, for DescribeConfigs: the nearest source wins, the others are listed as synonyms.

use super::topic::{find_synonym, synonyms};
use super::{ConfigDef, Settings, find, table};

/// The source of a value, nearest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Source {
    /// Set on the topic.
    Topic,
    /// Set on this broker at runtime.
    Broker,
    /// Set on all brokers at runtime.
    DefaultBroker,
    /// Set when the process started.
    Static,
    /// Not set: the default.
    Default,
    /// Set on the group.
    Group,
}

/// A value with its source.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigValue {
    /// The setting's name in that source; `None` where Kafka lists no synonym.
    pub name: Option<String>,
    /// The value; `None` is null.
    pub value: Option<String>,
    /// The source.
    pub source: Source,
}

/// The three sources of broker settings.
#[derive(Clone, Copy)]
pub struct BrokerSettings<'a> {
    /// Of this broker.
    pub broker: &'a Settings,
    /// Of all brokers.
    pub default_broker: &'a Settings,
    /// Of the process, when it started.
    pub fixed: &'a Settings,
}

impl ConfigValue {
    fn set(name: &str, value: String, source: Source) -> Self {
        Self { name: Some(name.to_owned()), value: Some(value), source }
    }

    fn default_of(def: &ConfigDef, name: Option<String>) -> Self {
        Self { name, value: def.default.map(str::to_owned), source: Source::Default }
    }
}

impl Source {
    /// Returns its number in DescribeConfigs.
    pub fn number(self) -> i8 {
        match self {
            Self::Topic => 1,
            Self::Broker => 2,
            Self::DefaultBroker => 3,
            Self::Static => 4,
            Self::Default => 5,
            Self::Group => 8,
        }
    }
}

/// Returns all values of a topic setting. The first one is in force.
pub fn topic_values(def: &ConfigDef, topic: &Settings, broker: &BrokerSettings<'_>) -> Vec<ConfigValue> {
    let mut values = Vec::new();
    if let Some(value) = topic.get(def.name) {
        values.push(ConfigValue::set(def.name, value.clone(), Source::Topic));
    }
    for (source, settings) in broker.sources() {
        if let Some((name, value)) = find_synonym(def.name, settings) {
            values.push(ConfigValue::set(name, value, source));
        }
    }

    // Kafka lists only the first synonym, and only if that has a default.
    let name = synonyms(def.name).first().map(|(name, _)| *name);
    let name = name.filter(|name| find(table::BROKER, name).is_some_and(|behind| behind.default.is_some()));
    values.push(ConfigValue::default_of(def, name.map(str::to_owned)));
    values
}

/// Returns all values of a broker setting. The first one is in force.
pub fn broker_values(def: &ConfigDef, broker: &BrokerSettings<'_>) -> Vec<ConfigValue> {
    let mut values = Vec::new();
    for (source, settings) in broker.sources() {
        if let Some(value) = settings.get(def.name) {
            values.push(ConfigValue::set(def.name, value.clone(), source));
        }
    }

    let name = if def.default.is_some() { Some(def.name.to_owned()) } else { None };
    values.push(ConfigValue::default_of(def, name));
    values
}

/// Returns all values of a group setting, which defaults to a broker setting, or of a client metrics setting. The first one
/// is in force.
pub fn group_values(def: &ConfigDef, own: &Settings, broker: &BrokerSettings<'_>) -> Vec<ConfigValue> {
    let mut values = Vec::new();
    if let Some(value) = own.get(def.name) {
        values.push(ConfigValue::set(def.name, value.clone(), Source::Group));
    }

    let synonym = group_synonym(def.name);
    if let Some(synonym) = &synonym {
        for (source, settings) in broker.sources() {
            if let Some(value) = settings.get(synonym) {
                values.push(ConfigValue::set(synonym, value.clone(), source));
            }
        }
    }

    values.push(ConfigValue::default_of(def, synonym));
    values
}

/// Returns the broker setting that a group setting defaults to.
fn group_synonym(name: &str) -> Option<String> {
    find(table::GROUP, name)?;
    let behind = match name {
        "streams.assignor.name" => "group.streams.assignors".to_owned(),
        name => format!("group.{name}"),
    };
    Some(if find(table::BROKER, &behind).is_some() { behind } else { name.to_owned() })
}

/// Returns the value of a topic setting that is in force.
pub(crate) fn topic_value(name: &str, topic: &Settings, broker: &BrokerSettings<'_>) -> String {
    let first = find(table::TOPIC, name).and_then(|def| topic_values(def, topic, broker).into_iter().next());
    first.and_then(|described| described.value).unwrap_or_default()
}

/// Returns the value of a broker setting that is in force.
pub fn broker_value(name: &str, broker: &BrokerSettings<'_>) -> String {
    let first = find(table::BROKER, name).and_then(|def| broker_values(def, broker).into_iter().next());
    first.and_then(|described| described.value).unwrap_or_default()
}

impl<'a> BrokerSettings<'a> {
    /// Returns the value that was set, if any, for names without a default.
    pub fn get(&self, name: &str) -> Option<&'a str> {
        self.sources().into_iter().find_map(|(_, settings)| settings.get(name)).map(String::as_str)
    }

    fn sources(&self) -> [(Source, &'a Settings); 3] {
        [(Source::Broker, self.broker), (Source::DefaultBroker, self.default_broker), (Source::Static, self.fixed)]
    }
}
