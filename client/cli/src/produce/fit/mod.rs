//! Checks whether records fit their topics: what the settings reject is an error, and what they delete at once a warning.
//!
//! The broker has the last word. So what this client cannot find out keeps no record from being sent.

mod losses;
mod rules;
mod schemas;

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_client::admin::{ConfigResource, Operation};
use highwater_client::{Client, Compression, ErrorCode};
use highwater_common::record::CliRecord;
use highwater_common::wording;

use self::losses::Losses;
pub(crate) use self::rules::TopicRules;
use self::schemas::SchemaChecks;
pub(crate) use self::schemas::SchemaRule;
use super::{ProduceArguments, codec, with_create_hint};
use crate::failure::Failure;
use crate::{confirm, now_ms};

pub(super) struct TopicChecks<'a> {
    arguments: &'a ProduceArguments,
    client: &'a Client,
    compression: Compression,
    /// The rules and expected losses of each topic, or `None` for a topic whose settings could not be read.
    topics: BTreeMap<Arc<str>, Option<Target>>,
    schemas: SchemaChecks<'a>,
}

struct Target {
    rules: TopicRules,
    losses: Losses,
}

impl<'a> TopicChecks<'a> {
    pub(super) fn new(arguments: &'a ProduceArguments, client: &'a Client) -> Result<Self, Failure> {
        // The producer reports a value that is no codec.
        let property = arguments.connect.value_of("compression.type")?.and_then(|name| codec(name.trim()).ok());
        let compression = arguments.compression.or(property).unwrap_or(Compression::Lz4);
        Ok(Self {
            arguments,
            client,
            compression,
            topics: BTreeMap::new(),
            schemas: SchemaChecks::new(arguments, client),
        })
    }

    /// Returns the size up to which the topic accepts the record `empty` with any key and value, so that it needs no
    /// check.
    pub(super) async fn unchecked_bytes(&mut self, empty: &CliRecord) -> Result<usize, Failure> {
        if empty.topic.is_empty() {
            return Ok(0);
        }
        self.look_up(&empty.topic).await?;
        Ok(self.topics[&empty.topic].as_ref().map_or(usize::MAX, |target| target.rules.unchecked_bytes(empty)))
    }

    /// Checks a record of a file before any is sent.
    pub(super) async fn check(&mut self, record: &CliRecord) -> Result<(), Failure> {
        self.look_up(&record.topic).await?;
        let Some(Some(Target { rules, losses })) = self.topics.get_mut(&record.topic) else { return Ok(()) };
        if rules.is_new && record.offset.is_some() {
            // A copy gets the settings of its source.
            return Ok(());
        }

        let now_ms = now_ms();
        rules.check(record, self.compression, now_ms).map_err(Failure::Error)?;
        self.schemas.check(record, &rules.schemas).await?;
        losses.add(record, rules, now_ms);
        Ok(())
    }

    /// Ends the check of the files, and says what the topics would delete.
    pub(super) fn finish(&mut self) -> Vec<String> {
        let mut warnings = Vec::new();
        for (topic, target) in &self.topics {
            warnings.extend(target.iter().flat_map(|target| target.losses.warnings(topic, &target.rules)));
        }
        // These get their real settings when they are created.
        self.topics
            .retain(|_, target| target.as_ref().is_none_or(|target| !target.rules.is_new || target.losses.expired > 0));
        warnings
    }

    /// Warns about the first record being sent that retention would delete at once, unless the check of the files has
    /// already warned; a pipe gets no such check. Returns the topic's `retention.ms` if it warned.
    pub(super) async fn watch(&mut self, record: &CliRecord) -> Option<i64> {
        // The producer reports a missing topic.
        if record.timestamp.is_none() || self.look_up(&record.topic).await.is_err() {
            return None;
        }
        let Target { rules, losses } = self.topics.get_mut(&record.topic)?.as_mut()?;
        if losses.expired > 0 || !rules.is_too_old(record, now_ms()) {
            return None;
        }

        losses.expired = 1;
        confirm::warn(&[losses::expiry_warning(&record.topic, rules, "records of this input")]);
        rules.cleanup.retention_ms
    }

    /// Fetches a topic's settings and caches its rules, unless that was already tried for this topic.
    async fn look_up(&mut self, topic: &Arc<str>) -> Result<(), Failure> {
        if self.topics.contains_key(topic) {
            return Ok(());
        }
        self.topics.insert(Arc::clone(topic), None);

        let admin = self.client.admin();
        let rules = match admin.describe_topic(topic).await {
            Ok(found) => {
                let settings = admin.describe_configs(&ConfigResource::Topic(topic.to_string()), None, false).await;
                settings.map(|settings| TopicRules::new(&settings, Some(found.partitions.len())))
            }
            Err(error) if error.code() != Some(ErrorCode::UnknownTopicOrPartition) => Err(error),
            Err(_) if self.arguments.create => {
                admin.settings_of_new_topic(topic).await.map(|settings| TopicRules::new(&settings, None))
            }
            Err(error) if self.arguments.dry_run => Err(error),
            Err(error) => return Err(with_create_hint(error.needing(Operation::Write))),
        };
        match rules {
            Ok(rules) => {
                self.topics.insert(Arc::clone(topic), Some(Target { rules, losses: Losses::default() }));
            }
            Err(error) => warn_unchecked("the topic's settings", &wording::client_error(&error)),
        }
        Ok(())
    }
}

pub(super) fn warn_unchecked(against: &str, why: &str) {
    eprintln!("highwater: the records are not checked against {against}: {why}");
}
