//! The settings of a topic that concern the schemas of its records.

use super::Settings;

/// The context of all subjects that name none.
pub const DEFAULT_CONTEXT: &str = ".";
/// The longest name of a context, without its leading dot.
const CONTEXT_BYTES: usize = 254;

pub(super) const CONTEXT: &str = "schema.context";
/// The strategies, and the classes that stand for them in Confluent's settings.
pub(super) const STRATEGIES: [&str; 3] = ["topic", "record", "topic-record"];
pub(super) const STRATEGY_CLASSES: [&str; 3] = [
    "io.confluent.kafka.serializers.subject.TopicNameStrategy",
    "io.confluent.kafka.serializers.subject.RecordNameStrategy",
    "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
];

/// Where the schemas of a topic are, and what a produce has to prove.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SchemaRules {
    /// `schema.context`, with its dot.
    pub context: String,
    /// For keys.
    pub key: SchemaRule,
    /// For values.
    pub value: SchemaRule,
}

/// The rule for keys, or for values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SchemaRule {
    /// `….schema.validation`
    pub validation: Validation,
    /// `….subject.name.strategy`
    pub strategy: Strategy,
}

/// What a produce checks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Validation {
    /// Nothing.
    None,
    /// That the id is that of a live version of the record's subject.
    Id,
    /// That, and that the payload fits the schema.
    Full,
}

/// How the subject of a record is named.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Strategy {
    /// `TOPIC-key` or `TOPIC-value`.
    Topic,
    /// The name of the record's type.
    Record,
    /// The topic, a hyphen, and the name of the record's type.
    TopicRecord,
}

impl SchemaRules {
    /// Parses checked values.
    pub fn from_values(value: &dyn Fn(&str) -> String) -> Self {
        let context = parse_context(&value(CONTEXT)).unwrap_or_else(|_| DEFAULT_CONTEXT.to_owned());
        Self { context, key: SchemaRule::of("key", value), value: SchemaRule::of("value", value) }
    }

    /// Parses the checked settings of a topic.
    pub fn of(topic: &Settings) -> Self {
        Self::from_values(&|name| topic.get(name).cloned().unwrap_or_default())
    }

    /// Whether a produce checks anything.
    pub fn validates(&self) -> bool {
        self.key.validation != Validation::None || self.value.validation != Validation::None
    }
}

impl SchemaRule {
    /// Of a setting and Confluent's name for it, the one counts that is not at its default.
    fn of(part: &str, value: &dyn Fn(&str) -> String) -> Self {
        let is_on = value(&format!("confluent.{part}.schema.validation")).trim().eq_ignore_ascii_case("true");
        let validation = match value(&format!("{part}.schema.validation")).as_str() {
            "full" => Validation::Full,
            other if is_on || other == "id" => Validation::Id,
            _ => Validation::None,
        };
        let [own, confluent] = strategies(part, value);
        Self { validation, strategy: if own == Strategy::Topic { confluent } else { own } }
    }

    /// Whether the check needs the parsed schema.
    pub fn needs_parsing(self) -> bool {
        self.validation == Validation::Full || self.validation == Validation::Id && self.strategy != Strategy::Topic
    }
}

/// Checks that the two names of a setting do not contradict each other.
pub(super) fn check_other_names(topic: &Settings) -> Result<(), String> {
    let rules = SchemaRules::of(topic);
    for (part, rule) in [("key", rules.key), ("value", rules.value)] {
        let name = format!("{part}.schema.validation");
        if rule.validation != Validation::None && topic.get(&name).is_some_and(|own| own == "none") {
            return Err(format!("{name}=none contradicts confluent.{name}=true: unset one of them"));
        }
        let [own, confluent] = strategies(part, &|name| topic.get(name).cloned().unwrap_or_default());
        if own != confluent && own != Strategy::Topic && confluent != Strategy::Topic {
            let name = format!("{part}.subject.name.strategy");
            return Err(format!("{name} and confluent.{name} name different strategies: set only one of them"));
        }
    }
    Ok(())
}

/// Returns the strategy under our name, and that under Confluent's.
fn strategies(part: &str, value: &dyn Fn(&str) -> String) -> [Strategy; 2] {
    let own = value(&format!("{part}.subject.name.strategy"));
    let confluent = value(&format!("confluent.{part}.subject.name.strategy"));
    [parse_strategy(&own, STRATEGIES), parse_strategy(&confluent, STRATEGY_CLASSES)]
}

fn parse_strategy(given: &str, names: [&str; 3]) -> Strategy {
    let [_topic, record, topic_record] = names;
    if given == record {
        Strategy::Record
    } else if given == topic_record {
        Strategy::TopicRecord
    } else {
        Strategy::Topic
    }
}

/// Reads the name of a context, with or without its dot and colons.
pub(crate) fn parse_context(text: &str) -> Result<String, String> {
    let name = text.trim().trim_matches(':');
    let name = name.strip_prefix('.').unwrap_or(name);
    let is_plain = name.chars().all(|character| character.is_alphanumeric() || "._-".contains(character));
    if name.len() > CONTEXT_BYTES || !is_plain {
        return Err(format!(
            "{text:.CONTEXT_BYTES$} is no name for a context: use up to {CONTEXT_BYTES} letters, digits, '.', '_' and '-'"
        ));
    }
    Ok(format!(".{name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The error said that 255 letters are allowed, and refused them.
    #[test]
    fn the_error_names_the_longest_context() {
        assert!(parse_context(&"a".repeat(254)).is_ok());
        assert!(parse_context(&"a".repeat(255)).unwrap_err().contains("up to 254 letters"));
    }
}
