//! Finds the schemas of a topic's records, with one user's rights.

use std::sync::Arc;

use highwater_core::config::schema::SchemaRules;
use highwater_core::controller::image::{Image, ResourceType};
use highwater_core::controller::registry::{Code, Definition, RegistryError, SubjectName};
use highwater_protocol::acl::Operation;
use highwater_schema::frame::SchemaId;
use highwater_schema::{Schema, has_rules_for_writers};
use highwater_services::security::Session;

use super::service::SchemaSources;
use crate::mirror::Mirrors;
use crate::mirror::state::fetch_from_source;
use crate::registry::{Reader, parsed, unless_stale};

/// Finds the schemas of records. It asks the controller at most once, so it serves only records that were read before
/// it was created.
pub struct Finder {
    reader: Reader,
    mirrors: Arc<Mirrors>,
    context: String,
    has_asked: bool,
}

/// A stored schema, and a metadata image that contains the schemas it references.
pub(super) struct LocatedSchema {
    pub(super) id: i32,
    pub(super) definition: Arc<Definition>,
    pub(super) image: Arc<Image>,
}

/// A parsed schema.
#[derive(Clone, Debug)]
pub struct FoundSchema {
    pub id: i32,
    pub schema: Arc<Schema>,
    definition: Arc<Definition>,
}

impl FoundSchema {
    /// Checks that a node may encode records with this schema.
    pub fn check_rules(&self) -> Result<(), RegistryError> {
        if !has_rules_for_writers(&serde_json::from_str(&self.definition.rule_set).unwrap_or_default()) {
            return Ok(());
        }
        let message =
            format!("schema {} has rules, which may encrypt fields: write with a client that runs them", self.id);
        Err(RegistryError::new(Code::NotPermitted, message))
    }
}

impl Finder {
    pub fn new(sources: &Arc<SchemaSources>, session: &Arc<Session>, client_id: &str, topic: &str) -> Self {
        let reader = Reader::new(&sources.schemas, session, client_id);
        let context = SchemaRules::of(reader.image.settings(ResourceType::Topic, topic)).context;
        Self { reader, mirrors: Arc::clone(&sources.mirrors), context, has_asked: false }
    }

    pub async fn by_id(&mut self, schema_id: SchemaId) -> Result<FoundSchema, RegistryError> {
        let located = self.locate(schema_id).await?;
        self.parse(located).await
    }

    /// Finds a schema without parsing it.
    pub(super) async fn locate(&mut self, schema_id: SchemaId) -> Result<LocatedSchema, RegistryError> {
        let mut stored = self.stored(schema_id);
        if stored.is_err() && !self.has_asked {
            self.catch_up().await;
            stored = self.stored(schema_id);
        }
        if stored.is_err() {
            fetch_from_source(&self.mirrors, &mut self.reader, &self.context, schema_id).await?;
            stored = self.stored(schema_id);
        }
        unless_stale(self.reader.is_current, stored)
    }

    /// Whether a schema id is registered under a subject for keys.
    pub(crate) fn is_for_keys(&self, id: i32) -> bool {
        let schema = self.reader.image.registry.schema(&self.context, id);
        schema.is_some_and(|schema| schema.holders().any(|holder| holder.subject.name.ends_with("-key")))
    }

    /// Finds a version of a subject that is not deleted, or the latest one if no version is given.
    pub async fn by_subject(&mut self, subject: &str, number: Option<i32>) -> Result<FoundSchema, RegistryError> {
        let subject = SubjectName::parse(subject, &self.context)?;
        if subject.context != self.context {
            let message = format!(
                "subject {subject} is not in the topic's schema.context={}, where readers would look for its id: choose \
                 another subject, or change that setting",
                self.context
            );
            return Err(RegistryError::new(Code::InvalidSubject, message));
        }
        self.catch_up().await;

        let registry = &self.reader.image.registry;
        let allowed = self.reader.require(Operation::Describe, &subject);
        let version = allowed.and(registry.find(&subject, number, false));
        let version = unless_stale(self.reader.is_current, version)?;
        self.parse(self.located(version.id, &version.definition)).await
    }

    async fn catch_up(&mut self) {
        if !self.has_asked {
            self.has_asked = true;
            self.reader.catch_up().await;
        }
    }

    fn stored(&self, schema_id: SchemaId) -> Result<LocatedSchema, RegistryError> {
        let (_, id, schema) = self.reader.schema(&self.context, schema_id)?;
        Ok(self.located(id, &schema.definition))
    }

    fn located(&self, id: i32, definition: &Arc<Definition>) -> LocatedSchema {
        LocatedSchema { id, definition: Arc::clone(definition), image: Arc::clone(&self.reader.image) }
    }

    async fn parse(&self, LocatedSchema { id, definition, .. }: LocatedSchema) -> Result<FoundSchema, RegistryError> {
        Ok(FoundSchema { id, schema: parsed(&self.reader, &definition).await?, definition })
    }
}
