//! Compares a file with a registry. A second run finds nothing to do, and after an interruption it finds what is left.
//!
//! The order is: modes that allow changes, versions with ids, configs, schemas without ids, and the other modes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_client::internal::RegistryExt;
use highwater_client::registry::{
    Config, Definition, Format, Reference, Registry, SubjectVersion, context_of, in_context,
};
use highwater_schema::Form;
use serde_json::Value;

use super::contents::{self, Contents, context_scope, or_empty};
use super::review::review;
use super::steps::{IMPORT, READWRITE, SchemaStep, obstacle};
use super::{CONCURRENT_REQUESTS, Drafts, config_text};
use crate::change::{Action, Change, Detail};
use crate::failure::Failure;
use crate::output;

const ELSEWHERE: &str = "remove this version from the file to import the rest. Topics that have only records of the file's \
                         registry can use an empty context: import with a URL that ends in /contexts/.NAME";
/// The config fields that all schema registries support. Only Confluent's registry has others.
const CONFIG_FIELDS: [&str; 3] = ["compatibility", "compatibilityPolicy", "normalize"];

/// What a file says that a registry should have.
#[derive(Default)]
pub(crate) struct WantedSchemas {
    pub(crate) contents: Contents,
    /// Schemas without ids.
    pub(crate) drafts: Drafts,
    /// The location in the file of each version in `contents`, if known, by subject and version number.
    pub(crate) places: BTreeMap<(String, i32), String>,
}

/// The result of comparing a file with the schema registry. No change may be applied if the comparison found a mistake.
#[derive(Default)]
pub(crate) struct SchemaPlan {
    /// The changes, in the order in which they are applied.
    pub(crate) changes: Vec<Change<SchemaStep>>,
    pub(crate) mistakes: Vec<String>,
}

struct RegistryComparison<'a> {
    registry: &'a Registry,
    wanted: &'a WantedSchemas,
    /// The settings of each scope of the file, after the changes so far.
    settings: BTreeMap<&'a str, OwnSettings>,
    /// The scopes whose mode the file changes so that it allows changes.
    opened: BTreeSet<&'a str>,
    /// The versions and configs that the changes so far add.
    coming: Contents,
    plan: SchemaPlan,
}

/// What a scope has of its own, and does not inherit.
struct OwnSettings {
    config: Option<Config>,
    mode: Option<String>,
}

/// What the registry has of a version in the file.
enum VersionState {
    Missing,
    Live,
    Deleted,
    /// The subject's history in the registry differs from the file's, so the version is imported under this number and
    /// then soft-deleted. Records need only its schema id.
    Moved(i32),
    /// The subject's history in the registry differs from the file's, but already has this version's schema id.
    Held,
    Conflict(String),
}

impl SchemaPlan {
    pub(crate) async fn new(registry: &Registry, wanted: &WantedSchemas) -> Result<Self, Failure> {
        let Contents { configs, modes, schemas } = &wanted.contents;
        let scopes: BTreeSet<&String> = configs.keys().chain(modes.keys()).chain(schemas.subjects()).collect();
        let requests = stream::iter(scopes).map(async |name| {
            let (config, mode) = contents::settings(registry, name).await?;
            Ok::<_, Failure>((name.as_str(), OwnSettings { config, mode }))
        });
        let settings = requests.buffered(CONCURRENT_REQUESTS).try_collect().await?;

        let mut comparison = RegistryComparison {
            registry,
            wanted,
            settings,
            opened: BTreeSet::new(),
            coming: Contents::default(),
            plan: Self::default(),
        };
        comparison.open_modes();
        comparison.versions().await?;
        comparison.configs().await?;
        comparison.drafts().await?;
        for (name, mode) in modes {
            comparison.set_mode(name, Some(mode));
        }
        Ok(comparison.plan)
    }
}

impl<'a> RegistryComparison<'a> {
    fn add(&mut self, action: Action, kind: &'static str, name: &str, details: Vec<Detail>, step: SchemaStep) {
        self.plan.changes.push(Change { action, kind, name: name.to_owned(), details, step });
    }

    fn reject(&mut self, SubjectVersion { subject, version, .. }: &SubjectVersion, why: &str) {
        let place = self.wanted.places.get(&(subject.clone(), *version)).map(|place| format!("{place}: "));
        self.plan.mistakes.push(output::escaped(&format!("{}{subject}:{version}: {why}", place.unwrap_or_default())));
    }

    /// Sets the wanted `READWRITE` modes, and ends the mode `IMPORT` where an interrupted run has left it.
    fn open_modes(&mut self) {
        let Contents { modes, schemas, .. } = &self.wanted.contents;

        let mut changes = Vec::new();
        for (name, mode) in modes {
            if mode == READWRITE {
                changes.push((name, Some(mode.as_str())));
            }
        }
        for name in schemas.subjects() {
            if !modes.contains_key(name) && self.settings[name.as_str()].mode.as_deref() == Some(IMPORT) {
                changes.push((name, None));
            }
        }

        for (name, mode) in changes {
            if self.set_mode(name, mode) {
                self.opened.insert(name);
            }
        }
    }

    /// Plans to set the mode of a scope, and returns whether that differs from its current mode.
    fn set_mode(&mut self, name: &str, mode: Option<&str>) -> bool {
        let own = self.settings.get_mut(name).expect("each scope was read");
        let before = std::mem::replace(&mut own.mode, mode.map(str::to_owned));
        let is_change = before.as_deref() != mode;
        if is_change {
            let step = SchemaStep::SetMode(name.to_owned(), mode.map(str::to_owned));
            self.add(Action::Change, "schema_mode", name, vec![Detail::new("mode", before.as_deref(), mode)], step);
        }
        is_change
    }

    async fn check_modes(&mut self, subjects: BTreeSet<&str>, is_import: bool) -> Result<(), Failure> {
        let subjects: Vec<&str> = subjects.into_iter().filter(|subject| !self.is_opened(subject)).collect();
        let requests = stream::iter(subjects).map(|subject| obstacle(self.registry, subject, is_import));
        let obstacles: Vec<_> = requests.buffered(CONCURRENT_REQUESTS).try_collect().await?;
        self.plan.mistakes.extend(obstacles.into_iter().flatten());
        Ok(())
    }

    /// Whether the file changes the mode of a subject, or of its context, so that it allows changes.
    fn is_opened(&self, subject: &str) -> bool {
        self.opened.contains(subject) || self.opened.contains(context_scope(subject).as_str())
    }

    async fn versions(&mut self) -> Result<(), Failure> {
        let registry = self.registry;
        let file = &self.wanted.contents;
        let referenced: BTreeSet<_> = file.schemas.all().flat_map(referenced).collect();
        let requests =
            stream::iter(file.schemas.subjects()).map(|subject| states(registry, file, subject, &referenced));
        let states: Vec<_> = requests.buffered(CONCURRENT_REQUESTS).try_concat().await?;
        let states: BTreeMap<_, _> = states.into_iter().collect();

        let (mut ordered, cyclic) = ordered(file);
        put_highest_ids_first(file, &mut ordered);
        for schema in cyclic {
            self.reject(schema, "its references form a cycle: remove one of them");
        }

        let mut ids = BTreeMap::new();
        let mut changed = BTreeSet::new();
        let mut last_deletions = Vec::new();
        for schema in ordered {
            let first: &SubjectVersion = ids.entry((context_of(&schema.subject), schema.id)).or_insert(schema);
            match &states[&(schema.subject.as_str(), schema.version)] {
                VersionState::Conflict(why) => self.reject(schema, why),
                VersionState::Missing | VersionState::Moved(_) if first.definition != schema.definition => {
                    self.reject(
                        schema,
                        &format!("the file gives id {} also to {}:{}", schema.id, first.subject, first.version),
                    );
                }
                VersionState::Missing => self.import(schema, None),
                VersionState::Moved(number) => {
                    self.import_moved(schema, *number);
                    changed.insert(schema.subject.as_str());
                    continue;
                }
                VersionState::Live if schema.is_deleted => {}
                VersionState::Deleted if !schema.is_deleted => {
                    self.reject(
                        schema,
                        "it is soft-deleted in the registry: mark it as deleted, or delete it there permanently",
                    );
                }
                VersionState::Live | VersionState::Deleted | VersionState::Held => continue,
            }
            changed.insert(schema.subject.as_str());

            // A later version may have the same schema, and would not be added while this one is live.
            if schema.is_deleted {
                if referenced.contains(&(schema.subject.clone(), schema.version)) {
                    last_deletions.push(schema);
                } else {
                    self.delete(schema);
                }
            }
        }

        for schema in last_deletions.into_iter().rev() {
            self.delete(schema);
        }
        self.check_modes(changed, true).await
    }

    fn import(&mut self, schema: &SubjectVersion, note: Option<String>) {
        let step = SchemaStep::Import {
            version: Box::new(schema.clone()),
            mode_after: self.settings[schema.subject.as_str()].mode.clone(),
        };
        let mut details = vec![Detail::new("id", None, Some(schema.id))];
        details.extend(note.map(|note| Detail::new("note", None, Some(note))));
        self.add(Action::Create, "schema", &format!("{}:{}", schema.subject, schema.version), details, step);
        self.coming.schemas.insert(schema.clone());
    }

    /// Imports a version under another number, and soft-deletes it.
    fn import_moved(&mut self, schema: &SubjectVersion, number: i32) {
        let mut moved = schema.clone();
        moved.version = number;
        moved.is_deleted = true;

        let note = format!(
            "version {} of the file; the subject has other versions, so it is kept soft-deleted for its records",
            schema.version
        );
        self.import(&moved, Some(note));
        self.delete(&moved);
    }

    fn delete(&mut self, SubjectVersion { subject, version, .. }: &SubjectVersion) {
        let step = SchemaStep::Delete { subject: subject.clone(), version: *version };
        self.add(Action::Delete, "schema", &format!("{subject}:{version}"), Vec::new(), step);
    }

    async fn configs(&mut self) -> Result<(), Failure> {
        let configs = &self.wanted.contents.configs;
        let has_only_common_fields = configs.values().flat_map(Config::keys).all(|key| is_common_field(key));
        let knows_all_fields = has_only_common_fields || self.registry.is_confluent().await?;

        for (name, config) in configs {
            let mut wanted = Config::new();
            for (key, value) in config {
                if knows_all_fields || is_common_field(key) {
                    wanted.insert(key.clone(), value.clone());
                } else if essence(value).is_some() {
                    let why = format!("{name}: this registry has no {key} in a config: remove that from the file");
                    self.plan.mistakes.push(output::escaped(&why));
                }
            }

            let own = self.settings[name.as_str()].config.clone().unwrap_or_default();
            let mut details = Vec::new();
            for (key, value) in &wanted {
                let current = own.get(key);
                if current != Some(value) {
                    details.push(Detail::new(key, current.map(config_text), Some(config_text(value))));
                }
            }
            if details.is_empty() {
                continue;
            }

            let step = SchemaStep::SetConfig(name.clone(), wanted.clone());
            self.add(Action::Change, "schema_config", name, details, step);
            self.coming.configs.insert(name.clone(), wanted);
        }
        Ok(())
    }

    async fn drafts(&mut self) -> Result<(), Failure> {
        let mut candidates = review(self.registry, &self.wanted.drafts, &self.coming).await?;
        let last: BTreeMap<_, _> = candidates.iter().map(|candidate| (&candidate.subject, candidate)).collect();
        for (subject, candidate) in last {
            let Some(SubjectVersion { version, .. }) = &candidate.existing else { continue };
            let latest = contents::live_numbers(self.registry, subject).await?.pop_last();
            if let Some(latest) = latest.filter(|latest| latest != version) {
                let place = &candidate.place.name;
                let subject = output::escaped(subject);
                eprintln!("{place}: warning: this is version {version} of {subject}, and the latest stays {latest}");
            }
        }

        candidates.retain(|candidate| candidate.existing.is_none());
        self.check_modes(candidates.iter().map(|candidate| candidate.subject.as_str()).collect(), false).await?;
        for candidate in candidates {
            let subject = candidate.subject.clone();
            let place = &candidate.place.name;
            for problem in &candidate.problems {
                self.plan.mistakes.push(output::escaped(&format!("{place}: not compatible with {subject}: {problem}")));
            }
            for warning in &candidate.warnings {
                eprintln!("{place}: warning: {}", output::escaped(warning));
            }

            let details = vec![Detail::new("source", None, Some(place))];
            self.add(Action::Create, "schema", &subject, details, SchemaStep::Register(Box::new(candidate)));
        }
        Ok(())
    }
}

/// Whether every registry has this field in a config.
fn is_common_field(key: &str) -> bool {
    CONFIG_FIELDS.contains(&key)
}

/// Returns the state of each version that the file has of a subject.
async fn states<'a>(
    registry: &Registry,
    file: &'a Contents,
    subject: &'a str,
    referenced: &BTreeSet<(String, i32)>,
) -> Result<Vec<((&'a str, i32), VersionState)>, Failure> {
    let stored = or_empty(contents::versions(registry, subject, true).await)?;
    let stored: BTreeMap<_, _> = stored.iter().map(|schema| (schema.version, schema)).collect();
    let mut ids: BTreeSet<i32> = stored.values().map(|stored| stored.id).collect();
    let mut highest = stored.keys().next_back().copied().unwrap_or_default();

    let mut states = Vec::new();
    let mut has_other_history = false;
    for schema in file.schemas.of(subject) {
        let same_number = stored.get(&schema.version).copied();
        has_other_history |= same_number.is_some_and(|stored| stored.id != schema.id);
        let state = match same_number {
            _ if has_other_history => match state_of_new(registry, file, schema).await? {
                VersionState::Missing
                    if referenced.contains(&(schema.subject.clone(), schema.version))
                        && !stands_for(registry, same_number, schema).await? =>
                {
                    let advice = "remove it from the file, with the versions that reference it, to import the rest";
                    VersionState::Conflict(format!(
                        "the subject has other versions in the registry, and this one is referenced: {advice}"
                    ))
                }
                VersionState::Missing if ids.insert(schema.id) => {
                    highest = highest.saturating_add(1);
                    VersionState::Moved(highest)
                }
                VersionState::Missing => VersionState::Held,
                conflict => conflict,
            },
            Some(stored) if !is_same(registry, schema, &stored.definition).await? => {
                VersionState::Conflict(format!("the registry has another schema as this version: {ELSEWHERE}"))
            }
            Some(stored) if stored.is_deleted => VersionState::Deleted,
            Some(_) => VersionState::Live,
            None => state_of_new(registry, file, schema).await?,
        };
        states.push(((subject, schema.version), state));
    }
    Ok(states)
}

/// Moves the version with the highest id of each context, and its references, to the front. Once that id is imported,
/// new registrations cannot take an id from the file, even if the import is interrupted.
fn put_highest_ids_first(file: &Contents, ordered: &mut [&SubjectVersion]) {
    let mut highest: BTreeMap<_, &SubjectVersion> = BTreeMap::new();
    for schema in ordered.iter() {
        let known = highest.entry(context_of(&schema.subject)).or_insert(schema);
        if schema.id > known.id {
            *known = schema;
        }
    }

    let mut waiting: Vec<_> = highest.into_values().collect();
    let mut first = BTreeSet::new();
    while let Some(schema) = waiting.pop() {
        if first.insert((schema.subject.clone(), schema.version)) {
            waiting.extend(referenced(schema).filter_map(|(subject, version)| file.find(&subject, version)));
        }
    }
    ordered.sort_by_cached_key(|schema| !first.contains(&(schema.subject.clone(), schema.version)));
}

/// Whether the registry's `stored` version exists and equals the file's `schema`, so that references to `schema` can
/// use it.
async fn stands_for(
    registry: &Registry,
    stored: Option<&SubjectVersion>,
    schema: &SubjectVersion,
) -> Result<bool, Failure> {
    let Some(stored) = stored else { return Ok(false) };
    is_same(registry, schema, &stored.definition).await
}

async fn state_of_new(registry: &Registry, file: &Contents, schema: &SubjectVersion) -> Result<VersionState, Failure> {
    match file.parse(registry, &schema.subject, &schema.definition).await {
        Err(Failure::Usage(why) | Failure::NotFound(why)) => return Ok(VersionState::Conflict(why)),
        parsed => drop(parsed?),
    }
    let holder = registry.schema(context_of(&schema.subject), schema.id).await;
    Ok(match or_empty(holder.map(Some).map_err(Failure::from))? {
        Some(holder) if !is_same(registry, schema, &holder).await? => {
            VersionState::Conflict(format!("id {} means another schema in the registry: {ELSEWHERE}", schema.id))
        }
        _ => VersionState::Missing,
    })
}

/// Whether a version from the file equals a stored definition. Texts that differ are parsed and compared again, because
/// a registry may reformat an imported schema.
async fn is_same(registry: &Registry, version: &SubjectVersion, stored: &Definition) -> Result<bool, Failure> {
    let context = context_of(&version.subject);
    let has_same_parts = DefinitionParts::new(&version.definition, context) == DefinitionParts::new(stored, context);
    if !has_same_parts || version.definition.text == stored.text {
        return Ok(has_same_parts);
    }

    let mut printed = Vec::new();
    for definition in [&version.definition, stored] {
        match Contents::default().parse(registry, &version.subject, definition).await {
            Err(Failure::Usage(_)) => return Ok(false),
            schema => printed.push(schema?.print(Form::Stored)),
        }
    }
    Ok(printed[0].is_ok() && printed[0] == printed[1])
}

/// A definition without its text, in a form that is the same in all registries.
#[derive(PartialEq)]
struct DefinitionParts {
    format: Format,
    /// The schema's references, with each subject qualified by its context.
    references: Vec<Reference>,
    metadata: Option<Value>,
    rule_set: Option<Value>,
}

impl DefinitionParts {
    fn new(definition: &Definition, context: Option<&str>) -> Self {
        let mut references = definition.references.clone();
        for reference in &mut references {
            reference.subject = in_context(context, &reference.subject);
        }
        Self {
            format: definition.format,
            references,
            metadata: definition.metadata.as_ref().and_then(essence),
            rule_set: definition.rule_set.as_ref().and_then(essence),
        }
    }
}

/// Returns metadata or rules without what registries spell in different ways: null, false and empty fields, the order of tags,
/// and quotes around numbers.
fn essence(json: &Value) -> Option<Value> {
    match json {
        Value::Object(fields) => {
            let fields: Config =
                fields.iter().filter_map(|(key, value)| Some((key.clone(), essence(value)?))).collect();
            (!fields.is_empty()).then_some(Value::Object(fields))
        }
        Value::Array(items) => {
            let mut items: Vec<Value> = items.iter().filter_map(essence).collect();
            // The sort is stable, so rules keep their order.
            items.sort_by(|left, right| left.as_str().cmp(&right.as_str()));
            items.dedup();
            (!items.is_empty()).then_some(Value::Array(items))
        }
        Value::Null => None,
        scalar => {
            let text = config_text(scalar);
            if text.is_empty() || text == "false" { None } else { Some(Value::String(text)) }
        }
    }
}

/// Returns the subject and version number of each schema that `schema` references.
fn referenced(schema: &SubjectVersion) -> impl Iterator<Item = (String, i32)> {
    let references = schema.definition.references.iter();
    references.map(|reference| (in_context(context_of(&schema.subject), &reference.subject), reference.version))
}

/// Sorts the versions of a file so that each follows its references and the earlier versions of its subject. Also
/// returns, for each subject, the first version that cannot be ordered this way.
fn ordered(file: &Contents) -> (Vec<&SubjectVersion>, Vec<&SubjectVersion>) {
    let mut queues: Vec<VecDeque<_>> =
        file.schemas.subjects().map(|subject| file.schemas.of(subject).collect()).collect();
    let mut ordered = Vec::new();
    let mut placed = BTreeSet::new();
    loop {
        let before = ordered.len();
        for queue in &mut queues {
            while let Some(schema) = queue.pop_front_if(|schema| are_references_placed(schema, file, &placed)) {
                placed.insert((schema.subject.clone(), schema.version));
                ordered.push(schema);
            }
        }
        queues.retain(|queue| !queue.is_empty());
        if ordered.len() == before {
            return (ordered, queues.iter().map(|queue| queue[0]).collect());
        }
    }
}

/// Whether every version that a schema references is already in `placed`, or is not in the file.
fn are_references_placed(schema: &SubjectVersion, file: &Contents, placed: &BTreeSet<(String, i32)>) -> bool {
    referenced(schema).all(|key| placed.contains(&key) || file.find(&key.0, key.1).is_none())
}
