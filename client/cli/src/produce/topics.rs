//! Creates the topics of `produce --create`. Copies get the partitions and settings of the topic that their records come from.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use highwater_client::admin::{Admin, ChangeMode, ConfigEntry, ConfigResource, NewTopic};
use highwater_client::registry::{SoftDeleted, in_context};
use highwater_client::{Error, ErrorCode, Topic};
use highwater_common::cleanup::Cleanup;
use highwater_common::record::CliRecord;
use highwater_common::wording;
use tokio::time::Instant;

use super::ProduceArguments;
use super::fit::{TopicRules, warn_unchecked};
use crate::failure::Failure;
use crate::kinds::SettingSource;
use crate::topic_codecs::schema_context;

/// How long to wait until a broker knows all partitions of a new topic.
const CREATE_TIMEOUT: Duration = Duration::from_secs(30);
const CREATE_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A topic that records were sent to.
struct KnownTopic {
    partitions: i32,
    /// Whether this command created it.
    is_new: bool,
}

/// Where a record comes from.
pub(super) struct Source {
    pub(super) topic: Arc<str>,
    /// Whether `consume` or kcat printed the record: they name offsets, people do not.
    pub(super) is_copied: bool,
}

impl Source {
    pub(super) fn of(record: &CliRecord) -> Self {
        Self { topic: Arc::clone(&record.topic), is_copied: record.offset.is_some() }
    }
}

/// The topics that exist or were created.
pub(super) struct KnownTopics<'a> {
    arguments: &'a ProduceArguments,
    admin: Admin,
    /// The cluster that the records come from.
    source: Admin,
    /// Whether new topics hold delayed records back.
    is_delayed: bool,
    known: HashMap<Arc<str>, KnownTopic>,
}

impl<'a> KnownTopics<'a> {
    pub(super) fn new(arguments: &'a ProduceArguments, admin: Admin, source: Admin) -> Self {
        Self { arguments, admin, source, is_delayed: arguments.delay.is_set(), known: HashMap::new() }
    }

    /// Creates a topic if it is missing. If this command created it, adds partitions up to `partition`.
    pub(super) async fn prepare(
        &mut self,
        topic: &Arc<str>,
        partition: Option<i32>,
        source: &Source,
    ) -> Result<(), Failure> {
        let needed = partition.map_or(0, |partition| partition.saturating_add(1));
        match self.known.get_mut(topic) {
            Some(known) if known.partitions >= needed || !known.is_new => {}
            Some(known) => {
                self.admin.create_partitions(topic, needed, ChangeMode::Apply).await?;
                known.partitions = count(&wait_for_partitions(&self.admin, topic, needed).await?);
            }
            None => {
                let found = self.find_or_create(topic, needed, source).await?;
                self.known.insert(Arc::clone(topic), found);
            }
        }
        Ok(())
    }

    /// Whether this command has created `topic` as a copy of a topic that keeps its records for at most `retention_ms`.
    pub(super) async fn is_copy_with_retention(&self, topic: &str, source: &Source, retention_ms: i64) -> bool {
        if !source.is_copied || !self.known.get(topic).is_some_and(|known| known.is_new) {
            return false;
        }
        let original = ConfigResource::Topic(source.topic.to_string());
        let Ok(settings) = self.source.describe_configs(&original, None, false).await else { return false };
        Cleanup::of(&settings).retention_ms.is_some_and(|ms| ms <= retention_ms)
    }

    async fn find_or_create(&self, topic: &str, needed: i32, source: &Source) -> Result<KnownTopic, Failure> {
        match self.admin.describe_topic(topic).await {
            Ok(found) => return Ok(KnownTopic { partitions: count(&found), is_new: false }),
            Err(error) if !is_missing(&error) => return Err(error.into()),
            Err(_) => {}
        }
        let mut new = NewTopic::new(topic);
        let mut partitions = needed;
        if needed > 0 && !source.topic.is_empty() {
            // The last partitions of the source may be empty, so that no record names them.
            match self.source.describe_topic(&source.topic).await {
                Ok(found) => {
                    partitions = count(&found).max(needed);
                    let settings = self.source_settings(&source.topic).await?;
                    self.check_subjects(topic, &source.topic, &settings).await?;
                    new = with_settings(new, settings);
                }
                Err(error) if source.is_copied && is_missing(&error) => {
                    return Err(unknown_source(topic, &source.topic));
                }
                Err(error) if source.is_copied => return Err(error.into()),
                Err(_) => {}
            }
        }
        if self.is_delayed {
            new = new.config(super::delay::SETTING, "true");
        }
        if partitions > 0 {
            new = new.partitions(partitions);
        }
        match self.admin.create_topic(new, false).await {
            Err(error) if error.code() != Some(ErrorCode::TopicAlreadyExists) => Err(error.into()),
            created => {
                let partitions = count(&wait_for_partitions(&self.admin, topic, partitions).await?);
                Ok(KnownTopic { partitions, is_new: created.is_ok() })
            }
        }
    }

    /// Returns the settings that a copy gets. With a shorter retention, old records would expire as soon as they are copied.
    async fn source_settings(&self, source: &str) -> Result<Vec<ConfigEntry>, Failure> {
        let mut settings = self.source.describe_configs(&ConfigResource::Topic(source.to_owned()), None, false).await?;
        settings.retain(|setting| SettingSource::of(setting) == SettingSource::Topic);
        settings.retain(|setting| !self.is_delayed || setting.name != super::delay::SETTING);
        Ok(settings)
    }

    /// Fails if a new topic with these settings would validate schemas without having a subject, and so reject every record.
    async fn check_subjects(&self, topic: &str, source: &str, settings: &[ConfigEntry]) -> Result<(), Failure> {
        let rules = TopicRules::new(settings, None).schemas;
        if rules.is_empty() {
            return Ok(());
        }

        let context = schema_context(settings);
        let subjects = match self.subjects(context.as_deref()).await {
            Ok(subjects) => subjects,
            Err(failure) => {
                warn_unchecked("their schemas", &failure.to_string());
                return Ok(());
            }
        };

        let prefix = in_context(context.as_deref(), "");
        for rule in rules {
            let mut names = subjects.iter().map(|subject| subject.strip_prefix(&prefix).unwrap_or(subject));
            if !names.any(|subject| rule.may_use(topic, subject)) {
                return Err(Failure::Error(format!(
                    "{topic} would validate the schema of each {} as {source} does, and has no subject, so it would reject the \
                     records: run `highwater topic copy {source} {topic}`, which brings the schemas along, or create {topic} first",
                    rule.part.name()
                )));
            }
        }
        Ok(())
    }

    async fn subjects(&self, context: Option<&str>) -> Result<Vec<String>, Failure> {
        let registry = self.arguments.schemas.registry.open(&self.arguments.connect).await?;
        Ok(registry.subjects(context, SoftDeleted::Exclude).await?)
    }
}

fn with_settings(mut new: NewTopic, settings: Vec<ConfigEntry>) -> NewTopic {
    for ConfigEntry { name, value, .. } in settings {
        if let Some(value) = value {
            new = new.config(name, value);
        }
    }
    new
}

fn unknown_source(topic: &str, source: &str) -> Failure {
    Failure::NotFound(format!(
        "cannot create {topic} with the partitions of {source}, which does not exist in this cluster: name the cluster that it is in with --source HOST[:PORT], or create {topic} first"
    ))
}

fn count(topic: &Topic) -> i32 {
    i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX)
}

fn is_missing(error: &Error) -> bool {
    error.code() == Some(ErrorCode::UnknownTopicOrPartition)
}

/// Waits until a topic has at least this many partitions, and returns it.
pub(crate) async fn wait_for_partitions(admin: &Admin, topic: &str, needed: i32) -> Result<Topic, Failure> {
    let deadline = Instant::now() + CREATE_TIMEOUT;
    loop {
        match admin.describe_topic(topic).await {
            Ok(found) if count(&found) >= needed.max(1) => return Ok(found),
            Err(error) if !is_missing(&error) => return Err(error.into()),
            _ if Instant::now() >= deadline => {
                return Err(Failure::TimedOut(format!(
                    "topic {topic} does not have {} after {CREATE_TIMEOUT:?}",
                    wording::count(needed, "partition")
                )));
            }
            _ => tokio::time::sleep(CREATE_POLL_INTERVAL).await,
        }
    }
}
