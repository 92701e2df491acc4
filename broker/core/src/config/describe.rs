//! The sources of settings. The nearest source wins, and DescribeConfigs lists the others as synonyms.

use std::borrow::Cow;

use super::{ConfigDef, Settings, Value, Values, table};

/// Where the value of a setting comes from. The variants are in order of precedence, the highest first.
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
    /// The settings that were set for this broker at runtime.
    pub broker: &'a Settings,
    /// The settings that were set for all brokers at runtime.
    pub default_broker: &'a Settings,
    /// The settings that the process was started with.
    pub fixed: &'a Settings,
}

/// The settings of a topic or a group, together with the broker settings that they default to.
#[derive(Clone, Copy)]
pub struct ResourceSettings<'a> {
    own: &'a Settings,
    source: Source,
    broker: BrokerSettings<'a>,
}

/// The unparsed value of a setting, with the source that sets it and the name that it has there.
struct SetText<'a> {
    name: &'static str,
    text: Cow<'a, str>,
    source: Source,
}

impl Source {
    /// Returns the source's number in DescribeConfigs.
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

impl<'a> BrokerSettings<'a> {
    /// Returns the settings of a broker for which nothing is set at runtime.
    pub fn at_start(fixed: &'a Settings) -> Self {
        static NONE: Settings = Settings::new();
        Self { broker: &NONE, default_broker: &NONE, fixed }
    }

    /// Returns the values of a broker setting from all sources, in order of precedence. The first value is in force.
    pub fn describe(&self, definition: &ConfigDef) -> Vec<ConfigValue> {
        let default_name = definition.default.map(|_| definition.name);
        described(definition, self.texts(&[definition.name]), default_name)
    }

    /// Returns the lowest and the highest value that a group may have for a setting.
    pub(super) fn limits_of(&self, definition: &ConfigDef) -> (i32, i32) {
        let lowest = definition.lower_limit.map_or(i32::MIN, |limit| limit.get(self));
        let highest = definition.upper_limit.map_or(i32::MAX, |limit| limit.get(self));
        (lowest, highest)
    }

    /// Returns, for each source in order of precedence, the unparsed value of the first of `names` that is set there.
    fn texts(&self, names: &[&'static str]) -> impl Iterator<Item = SetText<'a>> {
        let sources =
            [(Source::Broker, self.broker), (Source::DefaultBroker, self.default_broker), (Source::Static, self.fixed)];
        sources.into_iter().filter_map(move |(source, settings)| {
            names.iter().find_map(|&name| Some(SetText { name, text: settings.get(name)?.into(), source }))
        })
    }
}

impl Values for BrokerSettings<'_> {
    fn text(&self, definition: &ConfigDef) -> Option<Cow<'_, str>> {
        self.texts(&[definition.name]).next().map(|nearest| nearest.text)
    }
}

impl<'a> ResourceSettings<'a> {
    /// Returns the settings of a topic whose explicitly set values are `own`.
    pub fn of_topic(own: &'a Settings, broker: BrokerSettings<'a>) -> Self {
        Self { own, source: Source::Topic, broker }
    }

    /// Returns the settings of a group whose explicitly set values are `own`.
    pub fn of_group(own: &'a Settings, broker: BrokerSettings<'a>) -> Self {
        Self { own, source: Source::Group, broker }
    }

    /// Returns the values of a setting from all sources, in order of precedence. The first value is in force.
    pub fn describe(&self, definition: &ConfigDef) -> Vec<ConfigValue> {
        described(definition, self.texts(definition), self.name_of_default(definition))
    }

    /// Returns the canonical text of the value in force.
    pub fn value(&self, definition: &ConfigDef) -> String {
        self.describe(definition).swap_remove(0).value.unwrap_or_default()
    }

    /// Returns the name under which Kafka lists the default among the synonyms, if it does.
    fn name_of_default(&self, definition: &ConfigDef) -> Option<&'static str> {
        let synonym = definition.synonyms.first().copied();
        if self.source == Source::Group {
            return table::GROUP.find(definition.name).map(|_| synonym.unwrap_or(definition.name));
        }
        synonym.filter(|name| table::BROKER.find(name).is_some_and(|behind| behind.default.is_some()))
    }

    /// Returns the unparsed values that are set for a setting, in order of precedence. Values of synonyms are converted
    /// to the setting's own unit.
    fn texts(&self, definition: &ConfigDef) -> impl Iterator<Item = SetText<'a>> {
        let name = definition.name;
        let own = self.own.get(name).map(|text| SetText {
            name,
            text: self.within_limits(definition, text),
            source: self.source,
        });
        let inherited = self.broker.texts(definition.synonyms).map(SetText::in_milliseconds);
        own.into_iter().chain(inherited)
    }

    /// Clamps the value of a group setting to the broker's limits, which may have changed since the value was set.
    fn within_limits(&self, definition: &ConfigDef, text: &'a str) -> Cow<'a, str> {
        if definition.upper_limit.is_none() {
            return text.into();
        }
        let (lowest, highest) = self.broker.limits_of(definition);
        i32::parse(text.trim()).map_or(text.into(), |own| own.min(highest).max(lowest).to_string().into())
    }
}

impl Values for ResourceSettings<'_> {
    fn text(&self, definition: &ConfigDef) -> Option<Cow<'_, str>> {
        self.texts(definition).next().map(|nearest| nearest.text)
    }
}

impl SetText<'_> {
    /// Converts the value of a synonym from minutes or hours to milliseconds. A negative value means no limit, in any
    /// unit.
    fn in_milliseconds(self) -> Self {
        let unit_ms = match self.name.rsplit('.').next() {
            Some("minutes") => 60_000,
            Some("hours") => 3_600_000,
            _ => return self,
        };
        match i64::parse(self.text.trim()) {
            Ok(count @ 0..) => Self { text: count.saturating_mul(unit_ms).to_string().into(), ..self },
            _ => self,
        }
    }
}

/// Returns the values that are set in their canonical spelling, and then the default.
fn described<'a>(
    definition: &ConfigDef,
    texts: impl Iterator<Item = SetText<'a>>,
    default_name: Option<&str>,
) -> Vec<ConfigValue> {
    let mut values = Vec::new();
    for SetText { name, text, source } in texts {
        values.push(ConfigValue { name: Some(name.to_owned()), value: Some(definition.canonical(&text)), source });
    }

    let value = definition.default.map(str::to_owned);
    values.push(ConfigValue { name: default_name.map(str::to_owned), value, source: Source::Default });
    values
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::declared::group::SHARE_DELIVERY_COUNT_LIMIT;
    use crate::config::topic::TopicConfig;

    fn settings(pairs: &[(&str, &str)]) -> Settings {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    /// Older releases stored values as they were written, and some code compared that text.
    #[test]
    fn stored_values_in_another_spelling_take_effect_and_are_listed_canonically() {
        let stored = settings(&[
            ("delivery.delay.enable", " True"),
            ("retention.ms", "+007 "),
            ("cleanup.policy", "delete , compact"),
        ]);
        let plain =
            settings(&[("delivery.delay.enable", "true"), ("retention.ms", "7"), ("cleanup.policy", "delete,compact")]);
        let fixed = settings(&[("log.roll.hours", " 2 ")]);
        let broker = BrokerSettings::at_start(&fixed);
        assert_eq!(TopicConfig::of(&stored, broker), TopicConfig::of(&plain, broker));
        assert_eq!(TopicConfig::of(&stored, broker).segment_ms, 7_200_000);

        for (name, value) in &plain {
            let definition = table::TOPIC.find(name).expect("a setting");
            assert_eq!(ResourceSettings::of_topic(&stored, broker).value(definition), *value);
        }
    }

    /// A group was listed with its own value after the broker's limit had been lowered below it.
    #[test]
    fn the_value_of_a_group_is_listed_within_the_limits_in_force() {
        let own = settings(&[("share.delivery.count.limit", "10")]);
        let fixed = settings(&[("group.share.max.delivery.count.limit", "7")]);
        let group = ResourceSettings::of_group(&own, BrokerSettings::at_start(&fixed));
        assert_eq!(group.value(SHARE_DELIVERY_COUNT_LIMIT.definition()), "7");
    }
}
