//! A schema as JSON, with or without one of its versions.

use std::sync::Arc;

use axum::http::HeaderName;
use axum::http::header::USER_AGENT;
use highwater_common::json::api::{SchemaReference, StoredSchema, VersionFields};
use highwater_core::controller::registry::{Code, Definition, Reference, RegistryError, SubjectName, Version};
use highwater_features::registry::{parse_with, parsed};
use highwater_schema::{Form, Format};

use super::{Call, CallResult, reply, reply_text};
use crate::http::extract::header;

/// The JSON of a schema, with the definition from which other formats of its text are printed.
pub(super) struct SchemaObject<'a> {
    pub(super) json: StoredSchema<'a>,
    definition: &'a Arc<Definition>,
}

impl<'a> SchemaObject<'a> {
    /// Builds the JSON object of a schema in `context`. The subjects of its references are named so that both the
    /// requesting client and an import can find them.
    pub(super) fn of_schema(call: &Call, context: &str, id: i32, definition: &'a Arc<Definition>) -> Self {
        let base = if context == call.context { context } else { "" };
        let mut references = Vec::with_capacity(definition.references.len());
        for Reference { name, target } in &definition.references {
            references.push(SchemaReference { name, subject: target.subject.within(base), version: target.number });
        }
        let json = StoredSchema {
            version: None,
            id,
            guid: definition.guid().to_string(),
            schema_type: &definition.format,
            references,
            metadata: serde_json::from_str(&definition.metadata).ok(),
            rule_set: serde_json::from_str(&definition.rule_set).ok(),
            schema: definition.text.as_str().into(),
            max_id: None,
        };
        Self { json, definition }
    }

    pub(super) fn of_version(call: &Call, subject: &SubjectName, version: &'a Version) -> Self {
        let &Version { number, id, time_ms, is_deleted, ref definition } = version;
        let fields = VersionFields { subject: subject.to_string(), version: number, ts: time_ms, deleted: is_deleted };
        let Self { json, definition } = Self::of_schema(call, &subject.context, id, definition);
        Self { json: StoredSchema { version: Some(fields), ..json }, definition }
    }

    /// Answers with the object, or with its text alone, in the form that `format` asks for.
    pub(super) async fn reply(mut self, call: Call, only_text: bool) -> CallResult {
        call.memory.reserve(self.json.schema.len()).await?;

        let names = [USER_AGENT, HeaderName::from_static("confluent-client-version")];
        let is_java = names
            .iter()
            .filter_map(|name| header(&call.headers, name))
            .any(|text| text.to_lowercase().contains("java/"));
        let form = match (call.format.as_str(), Format::from_name(self.json.schema_type)) {
            ("serialized", Some(Format::Protobuf)) => Some(Form::Serialized),
            ("resolved", Some(Format::Avro)) => Some(Form::Resolved),
            // docs/decisions/0010 has the reason.
            (_, Some(Format::Protobuf)) if is_java && self.json.schema.contains("map") => Some(Form::WithEntries),
            _ => None,
        };
        if let Some(form) = form {
            let reader = &call.writer.reader;
            let schema = parsed(reader, self.definition).await?;
            let caller_id = reader.caller_id_for_stored(self.definition);
            let printed = parse_with(&reader.schemas, caller_id, move |_| {
                schema.print(form).map_err(|error| {
                    RegistryError::new(Code::TooLarge, format!("cannot print the schema in that format: {error}"))
                })
            });
            self.json.schema = printed.await?.into();
        }
        if form == Some(Form::Resolved) {
            self.json.references.clear();
        }
        Ok(if only_text { reply_text(self.json.schema.into_owned()) } else { reply(&self.json) })
    }
}
