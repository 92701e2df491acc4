//! Parses drafts, and finds out what a registry would say to each, without registering any.
//!
//! The registry itself gives the verdict where it can. It cannot if a reference, an earlier version or the config is still to come;
//! then the same comparison runs here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use highwater_client::registry::{
    Definition, Format, Inherited, Reference, Registry, RegistryErrorKind, SubjectVersion, context_of, in_context,
};
use highwater_schema::{Checks, Form, Policy, Role, Schema, SchemaError, Source, Steps};

use super::contents::{self, Contents, context_scope, live_numbers};
use super::files::{Draft, Drafts, Link, SchemaOrigin};
use super::version_name::VersionName;
use crate::failure::Failure;

/// The number of a version, once it is known.
type VersionNumber = Arc<OnceLock<i32>>;

/// The name and the text of each schema that another one needs, in an order in which they parse.
type Sources = Vec<(Arc<str>, Arc<str>)>;

/// A valid schema that is about to be registered, with the results of checking it against the registry.
pub(crate) struct Candidate {
    pub(super) subject: String,
    pub(super) place: SchemaOrigin,
    /// The version that has this schema already.
    pub(super) existing: Option<SubjectVersion>,
    pub(super) problems: Vec<String>,
    pub(super) warnings: Vec<String>,
    pub(super) definition: Definition,
    /// The name, the subject and the version of each reference.
    references: Vec<(String, String, VersionNumber)>,
    number: VersionNumber,
    /// Whether it references a version that is still to be imported.
    awaits_import: bool,
    schema: Schema,
    text: Arc<str>,
    sources: Sources,
}

impl Candidate {
    /// Registers this schema. The schemas that it references must be registered first.
    pub(super) async fn register(&self, registry: &Registry) -> Result<SubjectVersion, Failure> {
        let definition = self.complete().expect("its references were registered first");
        let registered = registry.register(&self.subject, &definition).await;
        let registered = registered.map_err(|error| Failure::from(error).about(&self.place.name))?;
        self.number.get_or_init(|| registered.version);
        Ok(registered)
    }

    /// Returns the schema with its references, if all their versions are known.
    fn complete(&self) -> Option<Definition> {
        let own_context = in_context(context_of(&self.subject), "");
        let mut definition = self.definition.clone();
        for (name, subject, number) in &self.references {
            let subject = subject.strip_prefix(&own_context).unwrap_or(subject).to_owned();
            definition.references.push(Reference { name: name.clone(), subject, version: *number.get()? });
        }
        Some(definition)
    }
}

/// Checks that drafts are valid. Only references to stored versions need the registry.
pub(super) async fn parse(
    registry: Option<&Registry>,
    drafts: &Drafts,
    coming: &Contents,
) -> Result<Vec<Candidate>, Failure> {
    let mut candidates: Vec<Candidate> = Vec::new();
    for (position, draft) in drafts.0.iter().enumerate() {
        let mut references = Vec::new();
        let mut sources = Sources::new();
        let mut awaits_import = false;
        let mut names = BTreeSet::<Arc<str>>::new();
        for (name, link) in &draft.links {
            let (subject, number, needed) = match resolve(link, drafts, position)? {
                Link::Draft(earlier) => {
                    let earlier = &candidates[earlier];
                    let own = (name.as_str().into(), Arc::clone(&earlier.text));
                    // An older version that another import has brought must not hide this one's changes.
                    if draft.definition.format == Format::Protobuf && names.remove(name.as_str()) {
                        sources.retain(|(known, _)| **known != **name);
                    }
                    (earlier.subject.clone(), Arc::clone(&earlier.number), [&earlier.sources[..], &[own]].concat())
                }
                Link::Stored(stored) => {
                    let registry = registry.expect("a named reference has opened it");
                    let fetched = fetch(registry, name, &stored, coming).await;
                    let (number, needed) = fetched.map_err(|failure| failure.about(&draft.place.name))?;
                    awaits_import |= coming.find(&stored.subject, number).is_some();
                    (stored.subject, Arc::new(number.into()), needed)
                }
            };
            references.push((name.clone(), subject, number));
            sources.extend(needed.into_iter().filter(|(name, _)| names.insert(Arc::clone(name))));
        }

        let (schema, definition) = parse_one(draft, &sources).map_err(|error| draft.place.mistake(&error))?;
        candidates.push(Candidate {
            subject: draft.subject.clone(),
            place: draft.place.clone(),
            existing: None,
            problems: Vec::new(),
            warnings: Vec::new(),
            text: definition.text.as_str().into(),
            definition,
            references,
            number: VersionNumber::default(),
            awaits_import,
            schema,
            sources,
        });
    }
    Ok(candidates)
}

/// Resolves a reference to the latest version of a subject. If another draft adds a version to that subject, the
/// reference points to that draft.
fn resolve(link: &Link, drafts: &Drafts, position: usize) -> Result<Link, Failure> {
    let Link::Stored(stored) = link else { return Ok(link.clone()) };
    let own = &drafts.0[position];
    if stored.number().is_some() {
        return Ok(link.clone());
    }

    let last = drafts.0.iter().rposition(|draft| draft.subject == stored.subject && draft.subject != own.subject);
    match last {
        Some(last) if last > position => {
            let why = format!("{} gets a version later in the file: move its table before this one", stored.subject);
            Err(own.place.mistake(&SchemaError::new(why)))
        }
        last => Ok(last.map_or_else(|| link.clone(), Link::Draft)),
    }
}

async fn fetch(
    registry: &Registry,
    name: &str,
    stored: &VersionName,
    coming: &Contents,
) -> Result<(i32, Sources), Failure> {
    let version = match stored.number() {
        Some(number) => number,
        None => {
            let live = live_numbers(registry, &stored.subject).await?.into_iter();
            let latest = live.chain(coming.live(&stored.subject).map(|schema| schema.version)).max();
            latest.ok_or_else(|| {
                Failure::NotFound(format!("reference {name}: the subject {} does not exist", stored.subject))
            })?
        }
    };
    let reference = Reference { name: name.to_owned(), subject: stored.subject.clone(), version };
    let sources = coming.sources(registry, "", &[reference]).await?;
    Ok((version, sources.into_iter().map(|(name, text)| (name.into(), text.into())).collect()))
}

/// Parses a draft, and returns the schema and the definition to send. Avro and JSON schemas are reprinted, because
/// other registries reject comments in JSON.
fn parse_one(draft: &Draft, sources: &Sources) -> Result<(Schema, Definition), SchemaError> {
    let sources: Vec<_> = sources.iter().map(|(name, text)| Source { name, text }).collect();
    let mut definition = draft.definition.clone();
    let schema = Schema::parse(definition.format, &definition.text, &sources, Checks::All)?;
    if definition.format != Format::Protobuf {
        definition.text = schema.print(Form::Stored)?;
    }
    Ok((schema, definition))
}

/// Checks for each draft whether the registry already has it, and otherwise whether it is compatible. `coming` has the
/// versions and configs that will be applied before the drafts.
pub(super) async fn review(registry: &Registry, drafts: &Drafts, coming: &Contents) -> Result<Vec<Candidate>, Failure> {
    let mut reviewed: Vec<Candidate> = Vec::new();
    for mut candidate in parse(Some(registry), drafts, coming).await? {
        let place = candidate.place.name.clone();
        review_one(registry, &mut candidate, &reviewed, coming).await.map_err(|failure| failure.about(place))?;
        reviewed.push(candidate);
    }
    Ok(reviewed)
}

async fn review_one(
    registry: &Registry,
    candidate: &mut Candidate,
    earlier: &[Candidate],
    coming: &Contents,
) -> Result<(), Failure> {
    let subject = candidate.subject.clone();
    let earlier: Vec<_> = earlier.iter().filter(|draft| draft.subject == subject && draft.existing.is_none()).collect();
    if let Some(definition) = candidate.complete()
        && !candidate.awaits_import
    {
        if let Some(existing) = registry.look_up(&subject, &definition).await? {
            candidate.number.get_or_init(|| existing.version);
            candidate.existing = Some(existing);
            return Ok(());
        }

        let has_new_config =
            [&subject, &context_scope(&subject)].iter().any(|scope| coming.configs.contains_key(*scope));
        if earlier.is_empty() && !has_new_config && coming.live(&subject).next().is_none() {
            match registry.check(&subject, &definition).await {
                Err(error) if error.kind() == RegistryErrorKind::Unsupported => {}
                verdict => {
                    let verdict = verdict?;
                    candidate.warnings = verdict.warnings;
                    if !verdict.is_compatible {
                        candidate.problems = verdict.messages;
                        if candidate.problems.is_empty() {
                            candidate.problems.push("the registry gives no reason".to_owned());
                        }
                    }
                    return Ok(());
                }
            }
        }
    }
    compare_here(registry, candidate, &earlier, coming).await
}

async fn compare_here(
    registry: &Registry,
    candidate: &mut Candidate,
    earlier: &[&Candidate],
    coming: &Contents,
) -> Result<(), Failure> {
    let (level, policy) = rules(registry, &candidate.subject, coming).await?;
    let roles: &[Role] = match level.trim_end_matches("_TRANSITIVE") {
        "NONE" => return Ok(()),
        "FORWARD" => &[Role::Writer],
        "FULL" => &[Role::Reader, Role::Writer],
        _ => &[Role::Reader],
    };
    let count = if level.ends_with("_TRANSITIVE") { usize::MAX } else { 1 };

    let stored = contents::or_empty(contents::versions(registry, &candidate.subject, false).await)?;
    let stored: BTreeMap<_, _> =
        stored.iter().chain(coming.live(&candidate.subject)).map(|schema| (schema.version, schema)).collect();
    let mut parsed = Vec::new();
    for (number, version) in stored.into_iter().rev().take(count.saturating_sub(earlier.len())) {
        parsed
            .push((format!("version {number}"), coming.parse(registry, &version.subject, &version.definition).await?));
    }

    let of_drafts = earlier.iter().rev().map(|draft| (&draft.place.name, &draft.schema));
    let mut steps = Steps::default();
    let wrong = |error: SchemaError| Failure::error(error.to_string());
    for (name, old) in of_drafts.chain(parsed.iter().map(|(name, schema)| (name, schema))).take(count) {
        for role in roles {
            let problems = candidate.schema.compare(old, *role, policy, &mut steps).map_err(wrong)?;
            candidate.problems.extend(problems.iter().map(|problem| format!("{name}: {problem}")));
        }
        let misreadings = candidate.schema.misreadings(old, &mut steps).map_err(wrong)?;
        candidate.problems.extend(misreadings.iter().map(|problem| format!("{name}: {problem}")));
        let warnings = candidate.schema.warnings(old, &mut steps).map_err(wrong)?;
        candidate.warnings.extend(warnings.iter().map(|warning| format!("{name}: {warning}")));
    }
    candidate.problems.dedup();
    Ok(())
}

/// Returns the level and the policy that a subject will have.
async fn rules(registry: &Registry, subject: &str, coming: &Contents) -> Result<(String, Policy), Failure> {
    let mut config = registry.config(Some(subject), Inherited::Include).await?.unwrap_or_default();
    config.extend(coming.configs.get(&context_scope(subject)).cloned().unwrap_or_default());
    config.extend(registry.config(Some(subject), Inherited::Exclude).await?.unwrap_or_default());
    config.extend(coming.configs.get(subject).cloned().unwrap_or_default());

    let word = |key: &str| config.get(key).and_then(|value| value.as_str());
    let policy = if word("compatibilityPolicy") == Some("LENIENT") { Policy::Lenient } else { Policy::Strict };
    Ok((word("compatibility").unwrap_or("BACKWARD").to_owned(), policy))
}
