//! Copies schemas from the source's registry into subjects of the target's, after the schemas that they reference.
//!
//! Schemas are planned first and registered later, so that a copy can check all of them before it changes anything.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use highwater_client::admin::ConfigEntry;
use highwater_client::internal::CodecExt;
use highwater_client::registry::{
    Codec, Config, Definition, Inherited, Registry, RegistryError, RegistryErrorKind, SoftDeleted, SubjectVersion,
    context_of, in_context,
};
use highwater_schema::frame::SchemaId;
use highwater_schema::{Schema, limits};

use crate::failure::Failure;
use crate::topic_codecs::schema_context;

/// The error codes with which Highwater's and Confluent's registries reject an incompatible schema.
const INCOMPATIBLE: [i32; 2] = [409, 40901];

/// A registry, and the context in which the records of a topic name their schemas.
pub(super) struct TopicRegistry {
    registry: Registry,
    /// The schema context of the topic, or `None` to use the context of the registry's URL.
    context: Option<String>,
}

/// A schema that the source's registry has.
pub(super) struct SourceSchema {
    pub(super) id: i32,
    pub(super) parsed: Arc<Schema>,
    /// Its subjects, without their context.
    pub(super) subjects: Vec<String>,
    definition: Definition,
}

/// A schema of the source, and the subject that it gets at the target.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct SchemaCopy {
    pub(super) source_id: i32,
    pub(super) subject: String,
}

struct Registration {
    definition: Definition,
    /// The copy of each schema that the definition references. It is empty if the references stay as they are.
    references: Vec<SchemaCopy>,
    /// Whether the subject had no version before this copy.
    is_new_subject: bool,
}

pub(super) struct Subjects {
    source: TopicRegistry,
    target: TopicRegistry,
    codec: Codec,
    /// Whether both topics use the same context of the same registry, so that every id is valid for both.
    is_shared: bool,
    planned: BTreeMap<SchemaCopy, Registration>,
    /// The planned schemas that are live versions of the source topic's own subjects, oldest first.
    history: Vec<SchemaCopy>,
    /// The configs that new subjects get.
    configs: Vec<(String, Config)>,
    registered: HashMap<SchemaCopy, SubjectVersion>,
}

impl TopicRegistry {
    pub(super) fn new(registry: Registry, topic_settings: &[ConfigEntry]) -> Self {
        let context = if registry.context().is_some() { None } else { schema_context(topic_settings) };
        Self { registry, context }
    }

    fn subject(&self, name: &str) -> String {
        in_context(self.context.as_deref(), name)
    }

    async fn live_versions(&self, subject: &str) -> Result<Vec<i32>, RegistryError> {
        match self.registry.versions(&self.subject(subject), SoftDeleted::Exclude).await {
            Err(error) if error.kind() == RegistryErrorKind::NotFound => Ok(Vec::new()),
            versions => versions,
        }
    }

    async fn version(&self, subject: &str, number: i32) -> Result<SubjectVersion, RegistryError> {
        self.registry.version(&self.subject(subject), Some(number), SoftDeleted::Include).await
    }
}

impl Subjects {
    pub(super) fn new(source: TopicRegistry, target: TopicRegistry, is_same_registry: bool) -> Self {
        let mut codec = Codec::new(source.registry.clone());
        if let Some(context) = &source.context {
            codec = codec.in_context(context.as_str());
        }
        Self {
            is_shared: is_same_registry && source.context == target.context,
            source,
            target,
            codec,
            planned: BTreeMap::new(),
            history: Vec::new(),
            configs: Vec::new(),
            registered: HashMap::new(),
        }
    }

    /// Returns the decoder for the records of the source.
    pub(super) fn codec(&self) -> &Codec {
        &self.codec
    }

    pub(super) fn is_shared(&self) -> bool {
        self.is_shared
    }

    /// Looks up a schema at the source. Returns `None` for a GUID that belongs to another context.
    pub(super) async fn find(&self, name: SchemaId) -> Result<Option<SourceSchema>, RegistryError> {
        let TopicRegistry { registry, context } = &self.source;
        let id = match name {
            SchemaId::Id(id) => id,
            SchemaId::Guid(guid) => {
                let found = registry.id_of_guid(&guid.to_string(), context.as_deref()).await?;
                let own = context.clone().or_else(|| registry.context());
                if found.context != own.as_deref().unwrap_or(".") {
                    return Ok(None);
                }
                found.id
            }
        };

        let definition = registry.schema(context.as_deref(), id).await?;
        let parsed = self.codec.schema(SchemaId::Id(id)).await?;
        let subjects = self.codec.subjects(SchemaId::Id(id)).await?;
        let subjects = subjects.iter().map(|subject| without_context(subject).to_owned()).collect();
        Ok(Some(SourceSchema { id, parsed, subjects, definition }))
    }

    /// Plans to copy the live versions and the config of a subject, unless the target's subject exists.
    pub(super) async fn plan_subject(&mut self, source: &str, target: &str) -> Result<(), Failure> {
        let numbers = self.source.live_versions(source).await?;
        if numbers.is_empty() || !self.target.live_versions(target).await?.is_empty() {
            return Ok(());
        }

        for number in numbers {
            let version = self.source.version(source, number).await?;
            let copy = SchemaCopy { source_id: version.id, subject: target.to_owned() };
            self.plan(copy.clone(), version.definition, 0).await?;
            self.history.push(copy);
        }

        let subject = self.source.subject(source);
        if let Some(config) = self.source.registry.config(Some(&subject), Inherited::Exclude).await? {
            self.configs.push((self.target.subject(target), config));
        }
        Ok(())
    }

    /// Whether nothing more has to be planned for the target to have a schema in a subject.
    pub(super) fn is_planned(&self, schema: &SourceSchema, copy: &SchemaCopy) -> bool {
        self.has(copy) || (self.is_shared && schema.subjects.contains(&copy.subject))
    }

    fn has(&self, copy: &SchemaCopy) -> bool {
        self.registered.contains_key(copy) || self.planned.contains_key(copy)
    }

    /// Plans to copy a schema that a record names.
    pub(super) async fn plan_schema(&mut self, schema: &SourceSchema, copy: SchemaCopy) -> Result<(), Failure> {
        self.plan(copy, schema.definition.clone(), 0).await
    }

    async fn plan(&mut self, copy: SchemaCopy, definition: Definition, depth: usize) -> Result<(), Failure> {
        if self.has(&copy) {
            return Ok(());
        }
        if depth > limits::NESTING {
            let why = format!("the references to {} have more than {} levels", copy.subject, limits::NESTING);
            return Err(Failure::Error(why));
        }

        let mut references = Vec::new();
        if !self.is_shared {
            for reference in &definition.references {
                let subject = in_context(context_of(&copy.subject), &reference.subject);
                let version = self.source.version(&subject, reference.version).await?;
                let referenced = SchemaCopy { source_id: version.id, subject };
                Box::pin(self.plan(referenced.clone(), version.definition, depth + 1)).await?;
                references.push(referenced);
            }
        }

        let is_new_subject = self.target.live_versions(&copy.subject).await?.is_empty();
        self.planned.insert(copy, Registration { definition, references, is_new_subject });
        Ok(())
    }

    /// Fails if an existing subject would reject a planned schema. Returns a warning for each one that it would accept.
    pub(super) async fn check(&self) -> Result<Vec<String>, Failure> {
        let registry = &self.target.registry;
        let mut warnings = Vec::new();
        for (copy, registration) in &self.planned {
            // The versions of copied references are not known before they are registered.
            if registration.is_new_subject || !registration.references.is_empty() {
                continue;
            }
            let subject = self.target.subject(&copy.subject);
            if registry.look_up(&subject, &registration.definition).await?.is_some() {
                continue;
            }

            let verdict = registry.check(&subject, &registration.definition).await?;
            if !verdict.is_compatible {
                return Err(incompatible(copy, &verdict.messages.join("; ")));
            }
            warnings.push(format!("the source's schema {} becomes the latest version of {subject}", copy.source_id));
        }
        Ok(warnings)
    }

    pub(super) fn has_planned(&self) -> bool {
        !self.planned.is_empty()
    }

    /// Registers all planned schemas. Doing that again changes nothing, and finds the same versions.
    pub(super) async fn register(&mut self) -> Result<(), Failure> {
        // Soft-deleted versions come first, so that the latest version of a subject is the same as at the source.
        let history = std::mem::take(&mut self.history);
        let mut order: Vec<SchemaCopy> = self.planned.keys().filter(|copy| !history.contains(copy)).cloned().collect();
        order.extend(history);
        for copy in &order {
            self.register_schema(copy).await?;
        }

        for (subject, config) in std::mem::take(&mut self.configs) {
            self.target.registry.set_config(Some(&subject), Some(&config)).await?;
        }
        Ok(())
    }

    async fn register_schema(&mut self, copy: &SchemaCopy) -> Result<(), Failure> {
        let Some(Registration { mut definition, references, is_new_subject }) = self.planned.remove(copy) else {
            return Ok(());
        };
        for (reference, referenced) in definition.references.iter_mut().zip(&references) {
            Box::pin(self.register_schema(referenced)).await?;
            reference.version = self.registered[referenced].version;
        }

        let registry = &self.target.registry;
        let subject = self.target.subject(&copy.subject);
        let version = match registry.register(&subject, &definition).await {
            Err(error) if is_incompatible(&error) && is_new_subject => {
                register_unchecked(registry, &subject, &definition).await?
            }
            Err(error) if is_incompatible(&error) => return Err(incompatible(copy, &error.to_string())),
            version => version?,
        };
        self.registered.insert(copy.clone(), version);
        Ok(())
    }

    /// Returns the target's version of a schema, unless the schema needed no registration.
    pub(super) fn registered(&self, copy: &SchemaCopy) -> Option<&SubjectVersion> {
        self.registered.get(copy)
    }
}

/// Registers a version without a compatibility check. The source may have accepted it under another level than today's.
async fn register_unchecked(
    registry: &Registry,
    subject: &str,
    definition: &Definition,
) -> Result<SubjectVersion, RegistryError> {
    let config = registry.config(Some(subject), Inherited::Exclude).await?;
    let mut unchecked = Config::new();
    unchecked.insert("compatibility".to_owned(), "NONE".into());

    registry.set_config(Some(subject), Some(&unchecked)).await?;
    let version = registry.register(subject, definition).await;
    registry.set_config(Some(subject), config.as_ref()).await?;
    version
}

fn is_incompatible(error: &RegistryError) -> bool {
    error.code().is_some_and(|code| INCOMPATIBLE.contains(&code))
}

fn incompatible(copy: &SchemaCopy, why: &str) -> Failure {
    let SchemaCopy { source_id, subject } = copy;
    Failure::Unhealthy(format!(
        "the source's schema {source_id} is not compatible with the target's subject {subject}: {why}. Choose another target, or \
         change that subject's level with `highwater schema config`"
    ))
}

fn without_context(subject: &str) -> &str {
    match context_of(subject) {
        // The context stands between two colons.
        Some(context) => &subject[context.len() + 2..],
        None => subject,
    }
}
