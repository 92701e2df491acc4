//! Checks keys and values for a topic that validates their schemas.

use std::collections::HashSet;
use std::sync::Arc;

use highwater_client::Client;
use highwater_client::internal::CodecExt;
use highwater_common::record::CliRecord;
use highwater_schema::frame::{self, Part, SchemaId};
use highwater_schema::{RecordError, Schema};

use super::warn_unchecked;
use crate::failure::Failure;
use crate::output;
use crate::produce::ProduceArguments;
use crate::topic_codecs::TopicCodecs;

/// What a topic demands of keys, or of values.
#[derive(Clone, Copy)]
pub(crate) struct SchemaRule {
    pub(crate) part: Part,
    checks_payload: bool,
    strategy: Strategy,
}

/// How the subject of a record is named.
#[derive(Clone, Copy)]
enum Strategy {
    Topic,
    Record,
    TopicRecord,
}

pub(super) struct SchemaChecks<'a> {
    arguments: &'a ProduceArguments,
    client: &'a Client,
    /// The codecs of the topics, created when the first record needs the schema registry.
    codecs: Option<TopicCodecs>,
    lacks_registry: bool,
    /// The schemas that are known to be in their subjects, each with its topic.
    registered: HashSet<(Arc<str>, SchemaId, String)>,
}

/// Why a record did not pass schema validation.
enum Misfit {
    Rejected(String),
    NoRegistry(Failure),
}

impl From<RecordError> for Misfit {
    fn from(error: RecordError) -> Self {
        Self::Rejected(error.to_string())
    }
}

impl SchemaRule {
    /// Returns a topic's schema validation rules for keys and for values. `value` looks up a setting of the topic, in
    /// lower case.
    pub(super) fn all(value: &dyn Fn(&str) -> String) -> Vec<Self> {
        let mut rules = Vec::new();
        for part in [Part::Key, Part::Value] {
            let own = |setting| value(&format!("{}.{setting}", part.name()));
            let confluent = |setting| value(&format!("confluent.{}.{setting}", part.name()));
            let checks_payload = own("schema.validation") == "full";
            if !checks_payload && own("schema.validation") != "id" && confluent("schema.validation") != "true" {
                continue;
            }

            let class = confluent("subject.name.strategy");
            let strategy = match (own("subject.name.strategy").as_str(), class.rsplit('.').next()) {
                ("record", _) | (_, Some("recordnamestrategy")) => Strategy::Record,
                ("topic-record", _) | (_, Some("topicrecordnamestrategy")) => Strategy::TopicRecord,
                _ => Strategy::Topic,
            };
            rules.push(Self { part, checks_payload, strategy });
        }
        rules
    }

    /// Checks a payload if the rule demands that. Returns the subject in which `topic` looks for the payload's schema.
    pub(crate) fn subject(&self, topic: &str, schema: &Schema, payload: &[u8]) -> Result<String, RecordError> {
        if self.checks_payload {
            schema.validate(payload)?;
        }

        let type_name = || schema.record_name(payload)?.ok_or_else(|| RecordError("its schema has no name".to_owned()));
        Ok(match self.strategy {
            Strategy::Topic => format!("{topic}-{}", self.part.name()),
            Strategy::Record => type_name()?,
            Strategy::TopicRecord => format!("{topic}-{}", type_name()?),
        })
    }

    /// Whether `topic` may look for the schemas of some records in this subject.
    pub(crate) fn may_use(&self, topic: &str, subject: &str) -> bool {
        let after_topic = subject.strip_prefix(topic).and_then(|rest| rest.strip_prefix('-'));
        match self.strategy {
            Strategy::Topic => after_topic == Some(self.part.name()),
            Strategy::Record => true,
            Strategy::TopicRecord => after_topic.is_some(),
        }
    }
}

impl<'a> SchemaChecks<'a> {
    pub(super) fn new(arguments: &'a ProduceArguments, client: &'a Client) -> Self {
        Self { arguments, client, codecs: None, lacks_registry: false, registered: HashSet::new() }
    }

    pub(super) async fn check(&mut self, record: &CliRecord, rules: &[SchemaRule]) -> Result<(), Failure> {
        for rule in rules {
            match self.check_part(record, rule).await {
                Ok(()) => {}
                Err(Misfit::Rejected(why)) => {
                    let flag = if rule.part == Part::Key { "--key-schema" } else { "--schema" };
                    return Err(Failure::Error(format!(
                        "{} validates the schema of each {}: {}. Write it with {flag}, and a subject of that topic",
                        record.topic,
                        rule.part.name(),
                        output::escaped(&why)
                    )));
                }
                Err(Misfit::NoRegistry(failure)) => {
                    self.lacks_registry = true;
                    warn_unchecked("their schemas", &failure.to_string());
                }
            }
        }
        Ok(())
    }

    async fn check_part(&mut self, record: &CliRecord, rule: &SchemaRule) -> Result<(), Misfit> {
        let bytes = if rule.part == Part::Key { &record.key } else { &record.value };
        let Some(bytes) = bytes else { return Ok(()) };
        let header = record.headers.iter().rfind(|header| header.key == rule.part.header());
        let (id, payload) = frame::split(bytes, header.and_then(|header| header.value.as_deref()))?;
        if self.lacks_registry {
            return Ok(());
        }

        if self.codecs.is_none() {
            let registry = self.arguments.schemas.registry.open(&self.arguments.connect).await;
            self.codecs = Some(TopicCodecs::new(self.client, registry.map_err(Misfit::NoRegistry)?));
        }
        let topic = &record.topic;
        let codec = self.codecs.as_mut().expect("it is open").of(topic).await.map_err(Misfit::NoRegistry)?;
        let schema = codec.schema(id).await.map_err(|error| match Failure::from(error) {
            Failure::NotFound(why) => Misfit::Rejected(why),
            failure => Misfit::NoRegistry(failure),
        })?;

        let subject = rule.subject(topic, &schema, &payload)?;
        if self.registered.insert((Arc::clone(topic), id, subject.clone())) {
            let subjects = codec.subjects(id).await.map_err(|error| Misfit::NoRegistry(error.into()))?;
            let in_context = format!(":{subject}");
            if !subjects.is_empty() && !subjects.iter().any(|own| *own == subject || own.ends_with(&in_context)) {
                return Err(Misfit::Rejected(format!("the schema with {id} is no version of {subject}")));
            }
        }
        Ok(())
    }
}
