//! All that a registry holds. It is read subject by subject, with the routes that every registry has.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_client::internal::{RegistryExt, RegistrySourcesExt};
use highwater_client::registry::{
    Config, Definition, Inherited, Reference, Registry, RegistryError, RegistryErrorKind, SoftDeleted, SubjectVersion,
    context_of, in_context,
};
use highwater_schema::{Checks, Schema, Source};
use serde::Deserialize;

use super::CONCURRENT_REQUESTS;
use crate::failure::Failure;

/// The scope of the context that the registry's URL names.
const DEFAULT_CONTEXT: &str = ":.:";
/// The scope that all contexts inherit from.
const GLOBAL: &str = ":.__GLOBAL:";
/// A subject that does not exist, used to detect registries that report a config or a mode for any subject.
const NO_SUBJECT: Option<&str> = Some("highwater-export-no-such-subject");
/// The code of an invalid subject.
const INVALID_SUBJECT: i32 = 42208;

/// The configs, modes and schema versions of a registry or an export. Configs and modes are keyed by scope: a subject,
/// or a context such as `:.shop:`.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Contents {
    #[serde(default)]
    pub(crate) configs: BTreeMap<String, Config>,
    #[serde(default)]
    pub(crate) modes: BTreeMap<String, String>,
    pub(crate) schemas: Versions,
}

/// Versions by subject and number.
#[derive(Default, Deserialize)]
#[serde(try_from = "Vec<SubjectVersion>")]
pub(crate) struct Versions(BTreeMap<String, BTreeMap<i32, SubjectVersion>>);

impl Versions {
    /// Returns whether the version is new.
    pub(crate) fn insert(&mut self, schema: SubjectVersion) -> bool {
        self.0.entry(schema.subject.clone()).or_default().insert(schema.version, schema).is_none()
    }

    pub(crate) fn subjects(&self) -> impl Iterator<Item = &String> {
        self.0.keys()
    }

    pub(crate) fn of<'a>(&'a self, subject: &str) -> impl Iterator<Item = &'a SubjectVersion> + use<'a> {
        self.0.get(subject).into_iter().flat_map(BTreeMap::values)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &SubjectVersion> {
        self.0.values().flat_map(BTreeMap::values)
    }
}

impl TryFrom<Vec<SubjectVersion>> for Versions {
    type Error = String;

    fn try_from(list: Vec<SubjectVersion>) -> Result<Self, String> {
        let mut versions = Self::default();
        for schema in list {
            let name = format!("{}:{}", schema.subject, schema.version);
            if schema.subject.is_empty() || schema.version < 1 || schema.id < 0 || !versions.insert(schema) {
                return Err(format!("{name} is there twice, or has no valid subject, version and id"));
            }
        }
        Ok(versions)
    }
}

impl Contents {
    /// Reads all contexts, or the one that the URL names.
    pub(crate) async fn read(registry: &Registry) -> Result<Self, Failure> {
        let subjects = subjects(registry, true).await?;
        let requests = stream::iter(&subjects).map(|subject| versions(registry, subject, true));
        let schemas: Vec<_> = requests.buffered(CONCURRENT_REQUESTS).try_concat().await?;
        let mut contents = Self { schemas: schemas.try_into().map_err(Failure::Error)?, ..Self::default() };

        let mut scopes = BTreeSet::from_iter(subjects);
        scopes.insert(DEFAULT_CONTEXT.to_owned());
        // Some registries report a config, or a mode, also for a subject that does not exist.
        let has_any_config = is_set(registry.config(NO_SUBJECT, Inherited::Exclude).await)?;
        let has_any_mode = is_set(registry.mode(NO_SUBJECT, Inherited::Exclude).await)?;
        if registry.context().is_none() {
            scopes.extend(registry.contexts().await?.iter().map(|context| in_context(Some(context), "")));
            if !has_any_config {
                scopes.insert(GLOBAL.to_owned());
            }
        }

        let requests =
            stream::iter(scopes).map(async |name| Ok::<_, Failure>((settings(registry, &name).await?, name)));
        let all: Vec<_> = requests.buffered(CONCURRENT_REQUESTS).try_collect().await?;
        for ((config, mode), name) in all {
            if let Some(config) = config
                && !config.is_empty()
            {
                contents.configs.insert(name.clone(), config);
            }
            if let Some(mode) = mode {
                contents.modes.insert(name, mode);
            }
        }

        if has_any_config {
            contents.read_differing_configs(registry).await?;
        }
        contents.remove_inherited_modes(has_any_mode);
        contents.remove_defaults();
        Ok(contents)
    }

    pub(super) fn find(&self, subject: &str, version: i32) -> Option<&SubjectVersion> {
        self.schemas.0.get(subject)?.get(&version)
    }

    pub(super) fn live<'a>(&'a self, subject: &str) -> impl Iterator<Item = &'a SubjectVersion> + use<'a> {
        self.schemas.of(subject).filter(|schema| !schema.is_deleted)
    }

    /// Returns the name and text of every schema that `references` lead to. Each is taken from these contents, or else
    /// fetched from the registry.
    pub(super) async fn sources(
        &self,
        registry: &Registry,
        subject: &str,
        references: &[Reference],
    ) -> Result<Vec<(String, String)>, Failure> {
        let sources = registry.sources(context_of(subject), references, |subject, version| {
            self.find(subject, version).map(|schema| schema.definition.clone())
        });
        Ok(sources.await?)
    }

    /// Parses a schema as an import does. An invalid one is a [`Failure::Usage`].
    pub(super) async fn parse(
        &self,
        registry: &Registry,
        subject: &str,
        definition: &Definition,
    ) -> Result<Schema, Failure> {
        let sources = self.sources(registry, subject, &definition.references).await?;
        let sources: Vec<_> = sources.iter().map(|(name, text)| Source { name, text }).collect();
        Schema::parse(definition.format, &definition.text, &sources, Checks::Syntax)
            .map_err(|error| Failure::Usage(error.to_string()))
    }

    /// Reads each subject's effective config, and keeps only those that differ from the default. Apicurio reports
    /// `NONE` for a subject without its own compatibility level, so only the effective level shows which subjects have
    /// one.
    async fn read_differing_configs(&mut self, registry: &Registry) -> Result<(), Failure> {
        let default = self.configs.remove(DEFAULT_CONTEXT);
        let names = std::mem::take(&mut self.configs).into_keys();
        let requests = stream::iter(names)
            .map(async |name| Ok::<_, Failure>((registry.config(Some(&name), Inherited::Include).await?, name)));
        let all: Vec<_> = requests.buffered(CONCURRENT_REQUESTS).try_collect().await?;

        for (config, name) in all {
            if config != default
                && let Some(config) = config
            {
                self.configs.insert(name, config);
            }
        }
        if let Some(default) = default {
            self.configs.insert(DEFAULT_CONTEXT.to_owned(), default);
        }
        Ok(())
    }

    /// Removes the modes that subjects merely inherit. Apicurio and Karapace report the effective mode as a subject's
    /// own; Karapace does so only for subjects that exist.
    fn remove_inherited_modes(&mut self, has_any_mode: bool) {
        let mut inherited = Vec::new();
        for subject in self.schemas.subjects() {
            if self.modes.get(subject) == self.modes.get(&context_scope(subject)) {
                inherited.push(subject);
            }
        }
        if has_any_mode || inherited.len() == self.schemas.0.len() {
            for subject in inherited {
                self.modes.remove(subject);
            }
        }
    }

    /// Removes the configs and modes of the global scope and the default context if they have default values.
    /// Registries report these even if they were never set, and an import should not set them.
    fn remove_defaults(&mut self) {
        for name in [GLOBAL, DEFAULT_CONTEXT] {
            if !self.configs.get(name).is_none_or(is_default_config) {
                break;
            }
            self.configs.remove(name);
        }
        for name in [GLOBAL, DEFAULT_CONTEXT] {
            if self.modes.get(name).is_some_and(|mode| mode != "READWRITE") {
                break;
            }
            self.modes.remove(name);
        }
    }
}

fn is_default_config(config: &Config) -> bool {
    config.iter().all(|(key, value)| match key.as_str() {
        "compatibility" => value == "BACKWARD",
        "compatibilityPolicy" => value == "STRICT",
        _ => value == false,
    })
}

/// Converts a scope name to the registry client's form, in which `None` is the default context.
pub(super) fn scope(name: &str) -> Option<&str> {
    (name != DEFAULT_CONTEXT).then_some(name)
}

/// Returns the scope of a subject's context.
pub(super) fn context_scope(subject: &str) -> String {
    in_context(context_of(subject).or(Some(".")), "")
}

/// Returns the config and the mode that a scope has of its own. Some registries have no modes, or no global scope.
pub(super) async fn settings(registry: &Registry, name: &str) -> Result<(Option<Config>, Option<String>), Failure> {
    let config = match registry.config(scope(name), Inherited::Exclude).await {
        Err(error) if is_missing(&error, name) => None,
        config => config?,
    };
    let mode = match registry.mode(scope(name), Inherited::Exclude).await {
        Err(error) if is_missing(&error, name) => None,
        mode => mode?,
    };
    Ok((config, mode))
}

/// Whether an error says that the registry lacks this kind of setting, or this scope.
fn is_missing(error: &RegistryError, scope: &str) -> bool {
    let lacks_global_scope = scope == GLOBAL && error.code() == Some(INVALID_SUBJECT);
    error.kind() == RegistryErrorKind::Unsupported || lacks_global_scope
}

/// Returns whether the registry has answered with a setting. One that it lacks or denies counts as not set.
fn is_set<T>(answer: Result<Option<T>, RegistryError>) -> Result<bool, RegistryError> {
    match answer {
        Ok(setting) => Ok(setting.is_some()),
        Err(error) if matches!(error.kind(), RegistryErrorKind::Unsupported | RegistryErrorKind::Denied) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Returns the subjects of all contexts, or of the one that the URL names.
pub(super) async fn subjects(registry: &Registry, with_deleted: bool) -> Result<Vec<String>, Failure> {
    let mut subjects = subjects_in(registry, None, with_deleted).await?;
    if registry.context().is_none() {
        for context in registry.contexts().await?.iter().filter(|context| *context != ".") {
            subjects.extend(subjects_in(registry, Some(context), with_deleted).await?);
        }
    }
    Ok(subjects)
}

async fn subjects_in(registry: &Registry, context: Option<&str>, with_deleted: bool) -> Result<Vec<String>, Failure> {
    let list = registry.subject_list(context, SoftDeleted::include_if(with_deleted)).await?;
    if let Some(warning) = list.warning {
        eprintln!("warning: {warning}");
    }
    Ok(list.names)
}

/// Returns the versions of a subject in their order.
pub(super) async fn versions(
    registry: &Registry,
    subject: &str,
    with_deleted: bool,
) -> Result<Vec<SubjectVersion>, Failure> {
    let numbers = BTreeSet::from_iter(registry.versions(subject, SoftDeleted::include_if(with_deleted)).await?);
    let live = if with_deleted { live_numbers(registry, subject).await? } else { numbers.clone() };
    let mut versions = Vec::new();
    for number in numbers {
        let mut version = registry.version(subject, Some(number), SoftDeleted::include_if(with_deleted)).await?;
        version.is_deleted = !live.contains(&number);
        versions.push(version);
    }
    Ok(versions)
}

pub(super) async fn live_numbers(registry: &Registry, subject: &str) -> Result<BTreeSet<i32>, Failure> {
    let numbers = registry.versions(subject, SoftDeleted::Exclude).await.map_err(Failure::from);
    Ok(or_empty(numbers)?.into_iter().collect())
}

/// Turns a not-found error into an empty result, because a subject that does not exist has no versions.
pub(super) fn or_empty<T: Default>(result: Result<T, Failure>) -> Result<T, Failure> {
    if let Err(Failure::NotFound(_)) = result { Ok(T::default()) } else { result }
}
