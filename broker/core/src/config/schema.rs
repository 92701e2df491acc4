//! The settings of a topic that concern the schemas of its records.

use super::declared::topic::*;
use super::{ConfigType, Setting, Settings, Value};

/// The context of all subjects that name none.
pub const DEFAULT_CONTEXT: &str = ".";
/// The longest name of a context, without its leading dot.
const CONTEXT_BYTES: usize = 254;

/// The registry context of a topic's schemas, and how produced records are validated against them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SchemaRules {
    /// `schema.context`, with its dot.
    pub context: String,
    /// The rule for the keys of records.
    pub key: SchemaRule,
    /// The rule for the values of records.
    pub value: SchemaRule,
}

/// How the keys or the values of a topic's records are validated against schemas.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SchemaRule {
    /// `….schema.validation`
    pub validation: Validation,
    /// `….subject.name.strategy`
    pub strategy: Strategy,
}

crate::choice! {
    /// How the keys or values of produced records are validated.
    pub enum Validation {
        /// Checks nothing.
        None = "none",
        /// Checks that the schema id belongs to a live version of the record's subject.
        Id = "id",
        /// Checks the schema id, and that the payload matches the schema.
        Full = "full",
    }
}

crate::choice! {
    /// How the subject of a record is named.
    pub enum Strategy {
        /// `TOPIC-key` or `TOPIC-value`.
        Topic = "topic",
        /// The name of the record's type.
        Record = "record",
        /// The topic, a hyphen, and the name of the record's type.
        TopicRecord = "topic-record",
    }
}

crate::choice! {
    /// The class that stands for a [`Strategy`] in Confluent's settings.
    pub enum StrategyClass {
        /// [`Strategy::Topic`]
        Topic = "io.confluent.kafka.serializers.subject.TopicNameStrategy",
        /// [`Strategy::Record`]
        Record = "io.confluent.kafka.serializers.subject.RecordNameStrategy",
        /// [`Strategy::TopicRecord`]
        TopicRecord = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
    }
}

/// The value of `schema.context`: the name of a context, with its dot.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SchemaContext(pub String);

/// The settings that control schema validation for either keys or values. Each exists under Highwater's name and under
/// Confluent's, and the one that differs from its default applies.
struct RuleSettings {
    validation: Setting<Validation>,
    confluent_validation: Setting<bool>,
    strategy: Setting<Strategy>,
    confluent_strategy: Setting<StrategyClass>,
}

const OF_KEYS: RuleSettings = RuleSettings {
    validation: KEY_SCHEMA_VALIDATION,
    confluent_validation: CONFLUENT_KEY_SCHEMA_VALIDATION,
    strategy: KEY_SUBJECT_NAME_STRATEGY,
    confluent_strategy: CONFLUENT_KEY_SUBJECT_NAME_STRATEGY,
};

const OF_VALUES: RuleSettings = RuleSettings {
    validation: VALUE_SCHEMA_VALIDATION,
    confluent_validation: CONFLUENT_VALUE_SCHEMA_VALIDATION,
    strategy: VALUE_SUBJECT_NAME_STRATEGY,
    confluent_strategy: CONFLUENT_VALUE_SUBJECT_NAME_STRATEGY,
};

impl SchemaRules {
    /// Returns the rules of a topic that has these settings.
    pub fn of(topic: &Settings) -> Self {
        Self { context: SCHEMA_CONTEXT.get(topic).0, key: OF_KEYS.rule(topic), value: OF_VALUES.rule(topic) }
    }

    /// Whether the keys or values of produced records are validated against schemas.
    pub fn validates(&self) -> bool {
        self.key.validation != Validation::None || self.value.validation != Validation::None
    }
}

impl SchemaRule {
    /// Whether the check needs the parsed schema.
    pub fn needs_parsing(self) -> bool {
        self.validation == Validation::Full || self.validation == Validation::Id && self.strategy != Strategy::Topic
    }
}

impl RuleSettings {
    fn rule(&self, topic: &Settings) -> SchemaRule {
        let validation = match self.validation.get(topic) {
            Validation::None if self.confluent_validation.get(topic) => Validation::Id,
            own => own,
        };
        let strategy = match self.strategy.get(topic) {
            Strategy::Topic => self.confluent_strategy.get(topic).into(),
            own => own,
        };
        SchemaRule { validation, strategy }
    }

    fn check(&self, topic: &Settings) -> Result<(), String> {
        let Self { validation, confluent_validation, strategy, confluent_strategy } = *self;
        if validation.if_set(topic) == Some(Validation::None) && confluent_validation.get(topic) {
            return Err(format!("{validation}=none contradicts {confluent_validation}=true: unset one of them"));
        }

        let own = strategy.get(topic);
        let confluent = Strategy::from(confluent_strategy.get(topic));
        if own != confluent && own != Strategy::Topic && confluent != Strategy::Topic {
            return Err(format!("{strategy} and {confluent_strategy} name different strategies: set only one of them"));
        }
        Ok(())
    }
}

impl From<StrategyClass> for Strategy {
    fn from(class: StrategyClass) -> Self {
        match class {
            StrategyClass::Topic => Self::Topic,
            StrategyClass::Record => Self::Record,
            StrategyClass::TopicRecord => Self::TopicRecord,
        }
    }
}

impl Value for SchemaContext {
    const KIND: ConfigType = ConfigType::Text;

    fn parse(text: &str) -> Result<Self, String> {
        parse_context(text).map(Self)
    }
}

/// Checks that a topic's schema settings under Highwater's names do not contradict those under Confluent's names.
pub(super) fn check_other_names(topic: &Settings) -> Result<(), String> {
    OF_KEYS.check(topic)?;
    OF_VALUES.check(topic)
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
