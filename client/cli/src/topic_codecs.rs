//! Finds the context of the registry in which the records of each topic name their schemas.

use std::collections::HashMap;
use std::sync::Arc;

use highwater_client::admin::{Admin, ConfigEntry, ConfigResource};
use highwater_client::registry::{Codec, Registry};
use highwater_client::{Client, ErrorCode, Kind};

use crate::failure::Failure;

const SETTING: &str = "schema.context";

pub(crate) struct TopicCodecs {
    admin: Admin,
    registry: Registry,
    codec: Codec,
    topics: HashMap<Arc<str>, Codec>,
}

impl TopicCodecs {
    pub(crate) fn new(client: &Client, registry: Registry) -> Self {
        Self { admin: client.admin(), codec: Codec::new(registry.clone()), registry, topics: HashMap::new() }
    }

    pub(crate) async fn of(&mut self, topic: &Arc<str>) -> Result<&Codec, Failure> {
        if !self.topics.contains_key(topic) {
            let context = self.context(topic).await?;
            let codec = context.map_or_else(|| self.codec.clone(), |context| self.codec.in_context(context));
            self.topics.insert(Arc::clone(topic), codec);
        }
        Ok(&self.topics[topic])
    }

    /// Returns the schema context that a topic's setting names, if any. Returns `None` if the registry's URL has a
    /// context, which takes precedence.
    async fn context(&self, topic: &str) -> Result<Option<String>, Failure> {
        if self.registry.context().is_some() {
            return Ok(None);
        }
        let settings = match self.admin.describe_configs(&ConfigResource::Topic(topic.to_owned()), None, false).await {
            Err(error) if error.kind() == Kind::Denied => {
                // In another context, the same id means another schema.
                if self.registry.contexts().await.is_ok_and(|all| all.iter().any(|context| context != ".")) {
                    eprintln!(
                        "highwater: you may not read {SETTING} of {topic}, so the default context is used: to name another, end the \
                         URL of --registry with /contexts/.NAME"
                    );
                }
                return Ok(None);
            }
            // `produce --create` checks its files before it creates the topic.
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => return Ok(None),
            settings => settings?,
        };
        Ok(schema_context(&settings))
    }
}

/// Returns the context that the settings of a topic name, unless that is the default one.
pub(crate) fn schema_context(settings: &[ConfigEntry]) -> Option<String> {
    let value = settings.iter().find(|setting| setting.name == SETTING)?.value.as_deref()?;
    let name = value.trim().trim_start_matches('.');
    (!name.is_empty()).then(|| format!(".{name}"))
}
