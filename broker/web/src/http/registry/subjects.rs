//! The routes under `/subjects`, `/compatibility` and `/contexts`.

use std::collections::BTreeSet;

use highwater_common::json::api::CompatibilityVerdict;
use highwater_core::config::schema::DEFAULT_CONTEXT;
use highwater_core::controller::registry::{Code, RegistryError, Subject, SubjectName, Version};
use highwater_features::registry::{self, Reader, Scope};
use highwater_protocol::acl::Operation;
use serde_json::Value;

use super::objects::SchemaObject;
use super::{Call, CallError, CallResult, reply};
use crate::http::error::HttpError;

/// The value of `subjectPrefix` that stands for all contexts.
const ALL_CONTEXTS: &str = ":*:";

pub(super) async fn contexts(mut call: Call) -> CallResult {
    call.writer.reader.catch_up().await;
    let reader = &call.writer.reader;
    let registry = &reader.image.registry;
    let mut names = BTreeSet::from([DEFAULT_CONTEXT]);
    for context in registry.contexts() {
        let prefix = SubjectName::new(context, "");
        if registry.subjects(&prefix).any(|(name, _)| !name.is_context() && reader.sees(name)) {
            names.insert(context);
        }
    }

    let prefix = call.query.get("contextPrefix").unwrap_or_default();
    call.reply_page(names.into_iter().filter(|name| name.starts_with(prefix)).collect())
}

pub(super) async fn list(mut call: Call) -> CallResult {
    let shown = call.shown()?;
    call.writer.reader.catch_up().await;
    let prefixes = prefixes(&call, if call.context == DEFAULT_CONTEXT { ALL_CONTEXTS } else { "" })?;

    let mut names = Vec::new();
    for (name, subject) in visible(&call.writer.reader, &prefixes) {
        let is_live = subject.versions().rev().any(|version| !version.is_deleted);
        let is_shown =
            if is_live { shown.has_live() } else { shown.has_deleted() && subject.versions().next().is_some() };
        if is_shown {
            names.push(name.to_string());
        }
    }
    call.reply_page(names)
}

/// Reads `subjectPrefix`. Returns one prefix for each context.
pub(super) fn prefixes(call: &Call, default: &str) -> Result<Vec<SubjectName>, RegistryError> {
    let given = call.query.get("subjectPrefix").unwrap_or(default);
    match given.strip_prefix(ALL_CONTEXTS) {
        Some(name) => Ok(call.writer.reader.image.registry.contexts().map(|of| SubjectName::new(of, name)).collect()),
        None => Ok(vec![SubjectName::parse_or_context(given, &call.context)?]),
    }
}

pub(super) fn visible<'a>(
    reader: &'a Reader,
    prefixes: &'a [SubjectName],
) -> impl Iterator<Item = (&'a SubjectName, &'a Subject)> {
    prefixes.iter().flat_map(|prefix| reader.image.registry.subjects(prefix)).filter(|(name, _)| reader.sees(name))
}

pub(super) async fn versions(mut call: Call, subject: &str) -> CallResult {
    let subject = call.subject(subject)?;
    let shown = call.shown()?;
    let numbers = call.writer.reader.newest(|reader| {
        reader.require(Operation::Describe, &subject)?;
        reader.image.registry.find(&subject, None, shown.has_deleted())?;
        let all = reader.image.registry.versions(&subject);
        Ok(all.filter(|version| shown.has(version)).map(|version| version.number).collect())
    });
    let numbers = numbers.await?;
    call.reply_page(numbers)
}

pub(super) async fn version(mut call: Call, subject: &str, number: &str, only_text: bool) -> CallResult {
    let subject = call.subject(subject)?;
    let number = version_number(number)?;
    let or_deleted = call.flag("deleted")?;
    let find = |reader: &Reader| {
        match number {
            Some(number) => reader.require_version(&subject.version(number))?,
            None => reader.require(Operation::Describe, &subject)?,
        }
        reader.image.registry.find(&subject, number, or_deleted).cloned()
    };
    let reader = &mut call.writer.reader;
    let version = if number.is_some() { reader.known(find).await? } else { reader.newest(find).await? };
    SchemaObject::of_version(&call, &subject, &version).reply(call, only_text).await
}

pub(super) async fn referrers(mut call: Call, subject: &str, number: &str) -> CallResult {
    let subject = call.subject(subject)?;
    let number = version_number(number)?;
    let or_deleted = call.flag("deleted")?;
    let ids = call.writer.reader.newest(|reader| {
        reader.require(Operation::Describe, &subject)?;
        let registry = &reader.image.registry;
        let target = subject.version(registry.find(&subject, number, number.is_some())?.number);
        let seen = registry.referrers(&target).filter(|name| reader.sees(&name.subject));
        let shown = seen.filter_map(|name| registry.version(name)).filter(|version| or_deleted || !version.is_deleted);
        Ok(shown.map(|version| version.id).collect::<BTreeSet<_>>())
    });
    let ids = ids.await?;
    call.reply_page(ids.into_iter().collect())
}

pub(super) async fn by_metadata(mut call: Call, subject: &str) -> CallResult {
    let subject = call.subject(subject)?;
    let or_deleted = call.flag("deleted")?;
    let keys: Vec<_> = call.query.all("key").collect();
    let values: Vec<_> = call.query.all("value").collect();
    if keys.len() != values.len() {
        return Err(HttpError::invalid("each key in the query needs one value").into());
    }

    let version = call.writer.reader.newest(|reader| {
        reader.require(Operation::Describe, &subject)?;
        reader.image.registry.find(&subject, None, or_deleted)?;
        for version in reader.image.registry.versions(&subject).rev() {
            if (or_deleted || !version.is_deleted) && has_properties(version, &keys, &values) {
                return Ok(version.clone());
            }
        }
        Err(RegistryError::new(Code::NoSchema, format!("no version of {subject} has these properties")))
    });
    let version = version.await?;
    SchemaObject::of_version(&call, &subject, &version).reply(call, false).await
}

pub(super) async fn register(mut call: Call, subject: &str) -> CallResult {
    let submission = call.submission(subject).await?;
    let subject = submission.subject.clone();
    let version = registry::register::register(&mut call.writer, submission).await?;
    SchemaObject::of_version(&call, &subject, &version).reply(call, false).await
}

pub(super) async fn look_up(mut call: Call, subject: &str) -> CallResult {
    let submission = call.submission(subject).await?;
    let or_deleted = call.flag("deleted")?;
    let subject = submission.subject.clone();
    let version = registry::register::look_up(&mut call.writer.reader, submission, or_deleted).await?;
    SchemaObject::of_version(&call, &subject, &version).reply(call, false).await
}

pub(super) async fn test(mut call: Call, subject: &str, number: Option<&str>) -> CallResult {
    let scope = number.map(version_number).transpose()?.map_or(Scope::Level, Scope::Version);
    let submission = call.submission(subject).await?;
    let is_verbose = call.flag("verbose")?;
    let (problems, warnings) = match registry::test(call.writer.reader, submission, scope).await {
        Ok(findings) => (findings.problems, findings.warnings),
        Err(error) if is_verbose && error.code == Code::InvalidSchema => (vec![error.message], Vec::new()),
        Err(error) => return Err(CallError::Registry(error)),
    };

    Ok(reply(&CompatibilityVerdict {
        is_compatible: problems.is_empty(),
        messages: is_verbose.then_some(problems),
        warnings: (is_verbose && !warnings.is_empty()).then_some(warnings),
    }))
}

pub(super) async fn delete(mut call: Call, subject: &str) -> CallResult {
    let subject = call.subject(subject)?;
    let is_permanent = call.flag("permanent")?;
    let deleted = call.writer.delete(&subject, move |registry, name| registry.subject_deletion(name, is_permanent));
    Ok(reply(&deleted.await?))
}

pub(super) async fn delete_version(mut call: Call, subject: &str, number: &str) -> CallResult {
    let subject = call.subject(subject)?;
    let number = version_number(number)?;
    let is_permanent = call.flag("permanent")?;
    let deleted =
        call.writer.delete(&subject, move |registry, name| registry.version_deletion(name, number, is_permanent));
    Ok(reply(&deleted.await?.first()))
}

/// Parses a version in a path. Returns `None` for `latest` or -1.
fn version_number(text: &str) -> Result<Option<i32>, RegistryError> {
    match text.trim().parse() {
        Ok(number @ 1..) => Ok(Some(number)),
        Ok(-1) => Ok(None),
        _ if text.trim().eq_ignore_ascii_case("latest") => Ok(None),
        _ => {
            let message = format!("{text:.40} is no version: write a number from 1 to {}, or latest", i32::MAX);
            Err(RegistryError::new(Code::InvalidVersion, message))
        }
    }
}

/// Whether a version's metadata has each property in `keys`, with the value at the same position in `values`.
fn has_properties(version: &Version, keys: &[&str], values: &[&str]) -> bool {
    let metadata: Value = serde_json::from_str(&version.definition.metadata).unwrap_or_default();
    keys.iter().zip(values).all(|(key, value)| metadata["properties"][key] == **value)
}
