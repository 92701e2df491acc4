//! Creates the source's topics here, and keeps their partitions and settings up to date.

use highwater_client::admin::ConfigEntry;
use highwater_client::{Client, Kind, Topic, internal};
use highwater_core::config::Settings;
use highwater_core::config::declared::topic::{CLEANUP_POLICY, RETENTION_BYTES, RETENTION_MS};
use highwater_core::config::declared::topic_tiering::REMOTE_STORAGE_ENABLE;
use highwater_core::config::schema::SchemaRules;
use highwater_core::controller::image::{Image, ResourceType};
use highwater_core::controller::mirrors::{Action, MirroredTopic, SourceTopic, SourceTopics, TOPICS_PER_EDIT};
use highwater_protocol::mirror::Severity;

use super::pass::Pass;
use super::settings::{Chosen, LeftOut, as_settings, choose};
use crate::mirror::findings::FindingKind;
use crate::mirror::limits::MIRROR_DESCRIBED_TOPICS;

pub(super) const LEAVE_OUT: &str = "leave the topic out with --topics";
const TIERING: &str = REMOTE_STORAGE_ENABLE.name();

impl Pass<'_> {
    /// Copies the source's ACLs, and creates the topics and partitions that this cluster still lacks.
    pub(super) async fn copy_topics(&self) -> Result<(), String> {
        let client = self.source.client().await?;
        let mut listed = self.list_topics(&client).await?;
        // The ACLs are read after the topics and stored before them, so no topic is ever here without those that it began with.
        let may_create = self.copy_members(&client).await && self.copy_acls(&client, &listed).await;
        let image = self.mirrors.cluster.image();
        listed.retain(|theirs| match image.topic(&theirs.name) {
            Some(ours) => ours.partitions.len() < theirs.partitions.len(),
            None => may_create,
        });
        self.put_topics(&client, &listed).await
    }

    /// Copies the source's current settings to the topics that the mirror has already created.
    pub(super) async fn copy_settings(&self) -> Result<(), String> {
        let client = self.source.client().await?;
        let mut listed = self.list_topics(&client).await?;
        let image = self.mirrors.cluster.image();
        listed.retain(|topic| self.own_topic(&image, &topic.name).is_some());
        self.put_topics(&client, &listed).await
    }

    async fn put_topics(&self, client: &Client, listed: &[Topic]) -> Result<(), String> {
        let mut topics = self.plan_topics(client, listed).await?;
        let image = self.mirrors.cluster.image();
        topics.retain(|topic| !topic.is_copied(&image, self.mirror));
        for topics in topics.chunks(TOPICS_PER_EDIT) {
            let reply = self.edit(Action::Topics(SourceTopics { topics: topics.to_vec() })).await?;
            self.mirrors.cluster.notifiers().reconciler.notify();
            let Some(response) = reply else { continue };
            for result in response.topics.iter().filter(|result| result.error_code != 0) {
                let why = result.error_message.as_deref().unwrap_or_default();
                let message = format!(
                    "topic {} is not copied as it is on the source: {why}. A setting that you change here is no longer copied",
                    result.name
                );
                self.note(Severity::Blocking, FindingKind::Topic, &result.name, &message);
            }
        }
        Ok(())
    }

    /// Returns the source's topics that the mirror has to create or keep in sync, sorted by name.
    pub(super) async fn list_topics(&self, client: &Client) -> Result<Vec<Topic>, String> {
        let (metadata, errors) = internal::metadata(client, None).await.map_err(|error| error.to_string())?;
        let image = self.mirrors.cluster.image();
        for (name, code) in errors.iter().filter(|(name, _)| self.copies_topic(&image, name)) {
            self.fail(format_args!("the source answers {code} for topic {name}"));
        }

        if metadata.topics.contains_key("_schemas") {
            self.check_registry_is_copied(Severity::Warning, "the source has the topic of a schema registry");
        }
        for pattern in self.source.settings.unmatched_patterns(metadata.topics.keys().map(String::as_str)) {
            let message = format!(
                "{pattern} matches no topic of the source: a pattern is a regular expression for the whole name, as in orders.*"
            );
            self.note(Severity::Warning, FindingKind::Pattern, &pattern, &message);
        }
        for (name, theirs) in &metadata.topics {
            let message = match self.own_topic(&image, name) {
                Some(own) if own.is_copied() && !self.source.settings.wants_topic(name) => {
                    format!(
                        "topic {name} no longer matches --topics, and is copied until you promote it or delete it here"
                    )
                }
                Some(own) if !own.is_copied() && !is_same_topic(own, theirs.id) => {
                    format!("topic {name} was promoted, so the source's new topic of that name is not copied")
                }
                _ => continue,
            };
            self.note(Severity::Warning, FindingKind::Topic, name, &message);
        }

        let mut topics = Vec::new();
        for topic in metadata.topics.into_values() {
            if self.copies_topic(&image, &topic.name) && !topic.partitions.is_empty() && self.fits(&image, &topic) {
                topics.push(topic);
            }
        }
        topics.sort_by(|left, right| left.name.cmp(&right.name));
        Ok(topics)
    }

    /// Whether the mirror has to create this topic of the source, or keep it in sync.
    fn copies_topic(&self, image: &Image, name: &str) -> bool {
        if let Some(own) = self.own_topic(image, name) {
            return own.is_copied();
        }
        // No topic is added to a promoted mirror, and none again that was promoted and deleted.
        let new = SourceTopic { name: name.to_owned(), ..SourceTopic::default() };
        self.source.settings.wants_topic(name) && !new.is_copied(image, self.mirror)
    }

    /// Reads the settings of the source's topics, and returns the topics as they should be here. A topic whose settings
    /// cannot be read is left out, because this cluster's defaults might delete its records.
    pub(super) async fn plan_topics(&self, client: &Client, listed: &[Topic]) -> Result<Vec<SourceTopic>, String> {
        let node = self.mirrors.cluster.node();
        let image = self.mirrors.cluster.image();
        let defaults = image.broker_settings(node.identity().node_id, node.static_config());
        let mut planned = Vec::new();
        let mut left_out = LeftOut::default();
        for topics in listed.chunks(MIRROR_DESCRIBED_TOPICS) {
            let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
            let described = client.admin().describe_topic_configs(&names).await.map_err(|error| error.to_string())?;
            for (Topic { name, id, partitions, .. }, entries) in topics.iter().zip(described) {
                let entries = match entries {
                    Ok(entries) => entries,
                    Err(error) if error.kind() == Kind::Denied => {
                        let right = format!("DESCRIBE_CONFIGS on topic {name}");
                        self.note_right(Severity::Blocking, name, &right, LEAVE_OUT);
                        continue;
                    }
                    Err(error) => {
                        self.fail(error);
                        continue;
                    }
                };

                // Switching tiering off again is the operator's decision, because it deletes records.
                let was_tiered = self.own_topic(&image, name).is_some_and(|own| own.settings.contains_key(TIERING));
                let Chosen { mut settings, is_compacted } = choose(name, &entries, &defaults, &mut left_out);
                if was_tiered || (self.source.settings.is_tiered && !is_compacted) {
                    settings.insert(TIERING.to_owned(), "true".to_owned());
                }
                if is_compacted && image.is_tiered(name) {
                    self.keep_instead_of_compacting(name, &mut settings);
                }
                if SchemaRules::of(&as_settings(&entries)).validates() {
                    self.check_registry_is_copied(
                        Severity::Warning,
                        "topics of the source accept only records with a schema",
                    );
                }
                self.check_retention(&image, name, &entries);
                planned.push(SourceTopic {
                    name: name.clone(),
                    source_id: id.as_bytes().to_vec(),
                    new_id: node.random_id().as_bytes().to_vec(),
                    partitions: u32::try_from(partitions.len()).unwrap_or(u32::MAX),
                    settings,
                });
            }
        }

        for (severity, name, message) in left_out.findings() {
            self.note(severity, FindingKind::Setting, name, &message);
        }
        Ok(planned)
    }

    /// Adjusts the settings of a tiered copy of a compacted topic, and warns about it. A tiered topic cannot be
    /// compacted, so the copy must keep all records that the source might keep.
    fn keep_instead_of_compacting(&self, topic: &str, settings: &mut Settings) {
        let deletes = CLEANUP_POLICY.if_set(settings).is_some_and(|policy| policy.delete);
        settings.insert(CLEANUP_POLICY.to_string(), "delete".to_owned());
        if !deletes {
            settings.insert(RETENTION_MS.to_string(), "-1".to_owned());
            settings.insert(RETENTION_BYTES.to_string(), "-1".to_owned());
        }
        let message = format!(
            "topic {topic} has cleanup.policy=compact on the source, and its copy is tiered, so it keeps old values and \
             tombstones instead. `highwater mirror resync` deletes this copy and makes a compacted one: run it only if the \
             source is healthy and has all that you need"
        );
        self.note(Severity::Warning, FindingKind::Topic, topic, &message);
    }

    /// Warns of retention settings that are set only on a topic's copy. They have no effect until the promotion, and
    /// are easily forgotten.
    fn check_retention(&self, image: &Image, topic: &str, theirs: &[ConfigEntry]) {
        let Some(own) = self.own_topic(image, topic) else { return };
        for (name, value) in image.settings(ResourceType::Topic, topic) {
            let is_theirs = own.settings.get(name) == Some(value)
                || theirs.iter().any(|entry| entry.name == *name && entry.value.as_ref() == Some(value));
            if !is_theirs
                && [RETENTION_MS.name(), RETENTION_BYTES.name(), CLEANUP_POLICY.name()].contains(&name.as_str())
            {
                let message = format!(
                    "{name}={value} is set on topic {topic} only here, and may delete records once it is promoted: unset it to follow the source"
                );
                self.note(Severity::Warning, FindingKind::Retention, topic, &message);
            }
        }
    }

    pub(super) fn own_topic<'i>(&self, image: &'i Image, name: &str) -> Option<&'i MirroredTopic> {
        image.mirrors.topic(name).map(|topic| &**topic).filter(|topic| topic.mirror == self.mirror.name)
    }

    /// Whether a source topic's name is unused in this cluster, or belongs to the copy of that same topic. A conflict
    /// with another topic is recorded as a blocking finding.
    fn fits(&self, image: &Image, Topic { name, id, .. }: &Topic) -> bool {
        if let Some(own) = self.own_topic(image, name) {
            // Its partitions say that the source has created it again.
            return is_same_topic(own, *id);
        }
        if image.topic(name).is_none() {
            return true;
        }
        let message = match image.mirrors.topic(name) {
            Some(other) => format!("topic {name} belongs to the mirror {} here: {LEAVE_OUT}", other.mirror),
            None => {
                format!("topic {name} exists here already: {LEAVE_OUT}, or delete it here if nobody needs its records")
            }
        };
        self.note(Severity::Blocking, FindingKind::Topic, name, &message);
        false
    }
}

/// Whether `own` is the copy of the source topic with this id. A nil id matches any id, because a source may get topic
/// ids only with an upgrade.
pub(super) fn is_same_topic(own: &MirroredTopic, source_id: uuid::Uuid) -> bool {
    own.source_uuid().is_nil() || source_id.is_nil() || own.source_uuid() == source_id
}
