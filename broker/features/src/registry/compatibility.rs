//! Compares a new schema with the versions of its subject, at the level in force.

use highwater_core::controller::registry::{Code, Reference, Registry, RegistryError, SubjectName, Version};
use highwater_protocol::acl::Operation;
use highwater_schema::limits::PROBLEMS;
use highwater_schema::{Checks, Format, Policy, Problem, Role, Schema, Steps};

use super::candidate::Candidate;
use super::service::invalid_schema;
use super::sources;
use super::{Reader, Submission, no_controller, parse_with};

/// Parsing this many bytes of an old version counts as one step of the comparison.
const BYTES_PER_STEP: usize = 4;

/// The versions of a subject that a schema is checked against for compatibility.
#[derive(Clone, Copy, Debug)]
pub enum Scope {
    /// The versions that a registration checks: all if the compatibility level is transitive, otherwise the latest.
    Level,
    /// The version with this number, or the latest for `None`.
    Version(Option<i32>),
}

/// The messages of a compatibility check. Each names the schema version that it is about.
#[derive(Default, Debug)]
pub struct CompatibilityFindings {
    pub problems: Vec<String>,
    pub warnings: Vec<String>,
}

/// Tests a schema without registering it.
pub async fn test(
    mut reader: Reader,
    submission: Submission,
    scope: Scope,
) -> Result<CompatibilityFindings, RegistryError> {
    // A verdict from old versions could let a bad schema through a pipeline.
    reader.catch_up().await;
    if !reader.is_current {
        return Err(no_controller());
    }
    reader.require(Operation::Describe, &submission.subject)?;

    let schemas = reader.schemas.clone();
    parse_with(&schemas, reader.caller_id_for(&submission), move |_| {
        let candidate = Candidate::parse_new(&reader, &submission)?;
        compare(&reader, &submission.subject, &candidate, scope)
    })
    .await
}

/// Checks that a schema may become the next version. May take long.
pub(super) fn check(reader: &Reader, subject: &SubjectName, new: &Candidate<'_>) -> Result<(), RegistryError> {
    let problems = compare(reader, subject, new, Scope::Level)?.problems;
    if problems.is_empty() {
        return Ok(());
    }
    let level = reader.image.registry.config(subject).compatibility().name();
    let message =
        format!("the schema is incompatible with subject {subject} at the level {level}. {}", problems.join(" "));
    Err(RegistryError::new(Code::Incompatible, message))
}

fn compare(
    reader: &Reader,
    subject: &SubjectName,
    new: &Candidate<'_>,
    scope: Scope,
) -> Result<CompatibilityFindings, RegistryError> {
    let registry = &reader.image.registry;
    let config = registry.config(subject);
    let level = config.compatibility();
    let policy = if config.is_lenient() { Policy::Lenient } else { Policy::Strict };
    let mut roles = Vec::new();
    if level.is_backward() {
        roles.push(Role::Reader);
    }
    if level.is_forward() {
        roles.push(Role::Writer);
    }

    let newest_first = registry.live_versions(subject).rev();
    let versions: Vec<&Version> = match scope {
        Scope::Version(Some(number)) => vec![registry.find(subject, Some(number), false)?],
        Scope::Level if level.is_transitive() => newest_first.collect(),
        Scope::Level | Scope::Version(None) => newest_first.take(1).collect(),
    };

    if roles.is_empty() {
        return Ok(CompatibilityFindings::default());
    }

    let new_unhidden = with_newest_imports(registry, &new.schema, &new.printed, &new.references);
    let mut findings = CompatibilityFindings::default();
    let mut steps = Steps::default();
    for Version { number, definition, .. } in versions {
        let referenced: usize =
            sources::collect(registry, &definition.references)?.iter().map(|source| source.text.len()).sum();
        steps.take((definition.text.len() + referenced) / BYTES_PER_STEP).map_err(invalid_schema)?;
        let old = reader.schemas.cache.parsed(registry, definition)?;

        let old_unhidden = with_newest_imports(registry, &old, &definition.text, &definition.references);

        let sentence = |problem: Problem| format!("Against version {number}, at {problem}.");
        for role in &roles {
            let mut problems = new.schema.compare(&old, *role, policy, &mut steps).map_err(invalid_schema)?;
            if let Some(new) = &new_unhidden {
                let old = old_unhidden.as_ref().unwrap_or(&old);
                problems.extend(new.compare(old, *role, policy, &mut steps).map_err(invalid_schema)?);
            }
            for problem in problems.into_iter().map(sentence) {
                // Both roles may find the same.
                if !findings.problems.contains(&problem) {
                    findings.problems.push(problem);
                }
            }
        }
        let misreadings = new.schema.misreadings(&old, &mut steps).map_err(invalid_schema)?;
        findings.problems.extend(misreadings.into_iter().map(sentence));
        if findings.warnings.is_empty() {
            let warnings = new.schema.warnings(&old, &mut steps).map_err(invalid_schema)?;
            findings.warnings.extend(warnings.into_iter().map(sentence));
        }
        if findings.problems.len() >= PROBLEMS {
            findings.problems.truncate(PROBLEMS);
            break;
        }
    }
    Ok(findings)
}

/// Parses a Protobuf file again if two of its imports lead to different versions of a third. The first one counts for decoding, but
/// the producer was most likely compiled with the newest, whose changes must not stay hidden.
fn with_newest_imports(registry: &Registry, parsed: &Schema, text: &str, references: &[Reference]) -> Option<Schema> {
    if parsed.format() != Format::Protobuf {
        return None;
    }
    Schema::parse(Format::Protobuf, text, &sources::newest(registry, references)?, Checks::Syntax).ok()
}
