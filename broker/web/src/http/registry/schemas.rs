//! The routes under `/schemas`.

use std::sync::Arc;

use highwater_common::json::api::{ContextId, SubjectVersion};
use highwater_core::config::schema::DEFAULT_CONTEXT;
use highwater_core::controller::registry::{
    Code, RegistryError, StoredSchema, Subject, SubjectName, Version, VersionName,
};
use highwater_features::mirror::state::fetch_from_source;
use highwater_features::registry::Reader;
use highwater_schema::frame::SchemaId;
use uuid::Uuid;

use super::objects::SchemaObject;
use super::subjects::{prefixes, visible};
use super::{Call, CallResult, ListPage, ShownVersions, reply};
use crate::http::limits::{LISTED_SCHEMA_BYTES, LISTED_SCHEMAS};

/// The approximate size that the other JSON fields of a version add to its schema's text.
const FIELD_BYTES: usize = 200;

/// What a request under `/schemas/ids/{id}` asks for: the schema object, its text, its subjects or its versions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum IdAnswer {
    Object,
    Text,
    Subjects,
    Versions,
}

pub(super) async fn list(mut call: Call) -> CallResult {
    let shown = call.shown()?;
    let only_latest = call.flag("latestOnly")?;
    let ListPage { offset, limit } = call.page()?;
    call.refuse("ruleType")?;
    call.writer.reader.catch_up().await;
    let prefixes = prefixes(&call, "")?;
    let all = visible(&call.writer.reader, &prefixes)
        .flat_map(|(name, subject)| listed_versions(subject, shown, only_latest).map(move |version| (name, version)));

    let mut page = Vec::new();
    let mut bytes = 0;
    for (name, version) in all.skip(offset).take(limit.unwrap_or(usize::MAX)) {
        bytes += prost::Message::encoded_len(version.definition.as_ref());
        if page.len() < LISTED_SCHEMAS && bytes <= LISTED_SCHEMA_BYTES {
            page.push((name, version));
        } else if limit.is_some() {
            break;
        } else {
            let message = format!(
                "an answer has at most {LISTED_SCHEMAS} schemas and {LISTED_SCHEMA_BYTES} bytes: ask for pages with offset and limit"
            );
            return Err(RegistryError::new(Code::TooLarge, message).into());
        }
    }

    // Many callers who do not read would otherwise each have a large answer made for them.
    call.memory.reserve(bytes.min(LISTED_SCHEMA_BYTES) * 5 / 4 + page.len() * FIELD_BYTES).await?;
    let objects: Vec<_> =
        page.into_iter().map(|(name, version)| SchemaObject::of_version(&call, name, version).json).collect();
    Ok(reply(&objects))
}

/// Returns the versions of a subject that [`list`] shows.
fn listed_versions(subject: &Subject, shown: ShownVersions, only_latest: bool) -> impl Iterator<Item = &Version> {
    let mut first = 0;
    if only_latest && let Some(latest) = subject.versions().rfind(|version| shown.has(version)) {
        first = latest.number;
    }
    subject.versions().filter(move |version| shown.has(version) && version.number >= first)
}

pub(super) async fn by_id(mut call: Call, id: &str, part: IdAnswer) -> CallResult {
    let id = parse_id(id)?;
    let subject = subject_of_id(&mut call, id).await?;
    let wants_max_id = call.flag("fetchMaxId")?;
    let or_deleted = call.flag("deleted")?;

    // The schema of an id never changes, but its holders and the highest id do.
    let is_fixed = matches!(part, IdAnswer::Object | IdAnswer::Text) && !wants_max_id;
    let reader = &mut call.writer.reader;
    fetch_from_source(&call.mirrors, reader, &subject.context, SchemaId::Id(id)).await?;
    let schema = if is_fixed {
        reader.known(|reader| schema_of_id(reader, &subject.context, id)).await?
    } else {
        reader.newest(|reader| schema_of_id(reader, &subject.context, id)).await?
    };

    let reader = &call.writer.reader;
    match part {
        IdAnswer::Subjects => {
            let holders = shown_holders(reader, &schema, or_deleted);
            let mut names: Vec<_> = holders.map(|holder| holder.subject.to_string()).collect();
            names.dedup();
            call.reply_page(names)
        }
        IdAnswer::Versions => {
            let mut versions = Vec::new();
            for holder in shown_holders(reader, &schema, or_deleted) {
                versions.push(SubjectVersion { subject: holder.subject.to_string(), version: holder.number });
            }
            call.reply_page(versions)
        }
        IdAnswer::Object | IdAnswer::Text => {
            let image = Arc::clone(&reader.image);
            let version = image.registry.versions(&subject).rfind(|version| version.id == id && reader.sees(&subject));
            let mut object = match version {
                Some(version) => SchemaObject::of_version(&call, &subject, version),
                None => SchemaObject::of_schema(&call, &subject.context, id, &schema.definition),
            };
            object.json.max_id = wants_max_id.then(|| image.registry.highest_id(&subject.context));
            object.reply(call, part == IdAnswer::Text).await
        }
    }
}

fn parse_id(text: &str) -> Result<i32, RegistryError> {
    text.trim()
        .parse()
        .map_err(|_| RegistryError::new(Code::NoSchema, format!("there is no schema with id {text:.40}")))
}

fn schema_of_id(reader: &Reader, context: &str, id: i32) -> Result<StoredSchema, RegistryError> {
    let (_, _, schema) = reader.schema(context, SchemaId::Id(id))?;
    Ok(schema.clone())
}

/// Returns the versions that have a schema, and that the caller may see.
fn shown_holders<'a>(
    reader: &'a Reader,
    schema: &'a StoredSchema,
    or_deleted: bool,
) -> impl Iterator<Item = &'a VersionName> {
    let visible = schema.holders().filter(move |holder| reader.sees(&holder.subject));
    visible.filter(move |holder| or_deleted || reader.image.registry.is_live(holder))
}

/// Returns the subject that determines the context of a schema id, and the version that the response names. For a
/// deserializer that does not know about contexts, that is the subject of the given name that has the id, in whichever
/// context.
async fn subject_of_id(call: &mut Call, id: i32) -> Result<SubjectName, RegistryError> {
    let given = call.query.get("subject").unwrap_or_default();
    let subject = SubjectName::parse_or_context(given, &call.context)?;
    let names_context = given.starts_with(':') || subject.context != DEFAULT_CONTEXT;
    let reader = &mut call.writer.reader;
    let has_other_contexts = reader.image.registry.contexts().any(|context| context != DEFAULT_CONTEXT);
    if subject.is_context() || names_context || !has_other_contexts || has_id(reader, &subject, id) {
        return Ok(subject);
    }

    // A node that lags may only lack the newest version of the subject.
    let holder = reader.newest(|reader| {
        if has_id(reader, &subject, id) {
            return Ok(subject.clone());
        }
        let namesakes = reader.image.registry.contexts().map(|context| SubjectName::new(context, &subject.name));
        let holders: Vec<_> = namesakes.filter(|name| reader.sees(name) && has_id(reader, name, id)).collect();
        match holders.as_slice() {
            [] => Ok(subject.clone()),
            [holder] if reader.is_current => Ok(holder.clone()),
            [first, ..] => {
                let message = format!("id {id} of {subject} may be in several contexts: name one, as in {first}");
                Err(RegistryError::new(Code::NoSchema, message))
            }
        }
    });
    holder.await
}

fn has_id(reader: &Reader, subject: &SubjectName, id: i32) -> bool {
    reader.image.registry.versions(subject).any(|version| version.id == id)
}

pub(super) async fn by_guid(mut call: Call, guid: &str) -> CallResult {
    let guid = SchemaId::Guid(parse_guid(guid)?);
    let own_context = call.context.clone();
    fetch_from_source(&call.mirrors, &mut call.writer.reader, &own_context, guid).await?;
    let found = call.writer.reader.known(|reader| {
        let (context, id, schema) = reader.schema(&own_context, guid)?;
        Ok((context.to_owned(), id, Arc::clone(&schema.definition)))
    });
    let (context, id, definition) = found.await?;
    SchemaObject::of_schema(&call, &context, id, &definition).reply(call, false).await
}

pub(super) async fn ids_of_guid(mut call: Call, guid: &str) -> CallResult {
    let guid = parse_guid(guid)?;
    fetch_from_source(&call.mirrors, &mut call.writer.reader, &call.context, SchemaId::Guid(guid)).await?;
    let ids = call.writer.reader.newest(|reader| {
        reader.schema("", SchemaId::Guid(guid))?;
        let registry = &reader.image.registry;
        let mut ids = Vec::new();
        for (context, id) in registry.ids_of(guid) {
            let Some(schema) = registry.schema(context, id) else { continue };
            if schema.holders().any(|holder| reader.sees(&holder.subject)) {
                ids.push(ContextId { context: context.to_owned(), id });
            }
        }
        Ok(ids)
    });
    let ids = ids.await?;
    call.reply_page(ids)
}

fn parse_guid(text: &str) -> Result<Uuid, RegistryError> {
    Uuid::parse_str(text.trim()).map_err(|_| RegistryError::new(Code::NoSchema, format!("{text:.40} is no GUID")))
}
