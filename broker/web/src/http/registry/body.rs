//! The bodies of requests. Unknown fields are ignored, because clients send those of newer registries.

use axum::http::StatusCode;
use highwater_core::controller::registry::{Code, NAME_BYTES, Reference, RegistryError, SubjectName};
use highwater_features::registry::{Submission, contract};
use highwater_schema::Format;
use highwater_schema::limits::{SCHEMA_BYTES, SOURCES};
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use uuid::Uuid;

use super::{Call, CallError};
use crate::http::error::HttpError;
use crate::http::extract::{Charset, whole_body};
use crate::http::limits::{REGISTRY_BODY_BYTES, SCHEMA_EXTRA_BYTES};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct SchemaBody {
    schema: Option<Box<RawValue>>,
    schema_type: Option<String>,
    references: Option<Vec<ReferenceBody>>,
    metadata: Option<Box<RawValue>>,
    rule_set: Option<Box<RawValue>>,
    id: Option<i32>,
    version: Option<i32>,
    guid: Option<String>,
    schema_tags_to_add: Option<Box<RawValue>>,
    schema_tags_to_remove: Option<Box<RawValue>>,
    propagate_schema_tags: Option<bool>,
}

#[derive(Deserialize)]
struct ReferenceBody {
    name: String,
    subject: String,
    #[serde(deserialize_with = "number")]
    version: i32,
}

/// Deserializes a version number that may be in quotes. Scripts send such numbers, and other registries accept them.
fn number<'de, D: Deserializer<'de>>(from: D) -> Result<i32, D::Error> {
    let json = <&RawValue>::deserialize(from)?.get();
    json.trim_matches('"').parse().map_err(|_| D::Error::custom(format!("{json:.40} is no number of a version")))
}

impl Call {
    pub(super) async fn json<T: DeserializeOwned>(&mut self, limit: usize) -> Result<T, CallError> {
        let bytes = match whole_body(std::mem::take(&mut self.body), limit).await {
            Err(error) if error.status == StatusCode::PAYLOAD_TOO_LARGE => return Err(too_large(error.message).into()),
            bytes => bytes?,
        };
        let parsed = serde_json::from_str(Charset::of(&self.headers).json_text(&bytes)?);
        Ok(parsed.map_err(|why| HttpError::invalid(format!("the JSON of the body is wrong: {why}")))?)
    }

    /// Reads the schema in the body.
    pub(super) async fn submission(&mut self, subject: &str) -> Result<Submission, CallError> {
        let subject = self.subject(subject)?;
        let body: SchemaBody = self.json(REGISTRY_BODY_BYTES).await?;
        // Tags decide which fields clients encrypt.
        let mut edits = [&body.schema_tags_to_add, &body.schema_tags_to_remove].into_iter().flatten();
        if body.propagate_schema_tags == Some(true) || edits.any(|tags| tags.get() != "[]") {
            let fields = "schemaTagsToAdd, schemaTagsToRemove and propagateSchemaTags";
            return Err(invalid(format!("{fields} are not supported: write the tags into the schema")).into());
        }

        let given_format = body.schema_type.as_deref().filter(|name| !name.is_empty()).unwrap_or("AVRO");
        let format = Format::from_name(given_format)
            .ok_or_else(|| invalid(format!("schemaType is {given_format:.40}: write AVRO, PROTOBUF or JSON")))?;
        let guid = body.guid.as_deref().filter(|guid| !guid.is_empty());
        let guid = guid.map(|guid| Uuid::parse_str(guid).map_err(|_| invalid(format!("guid {guid:.40} is no UUID"))));
        let submission = Submission {
            format,
            text: text(body.schema.as_deref())?,
            references: references(body.references.unwrap_or_default(), &subject)?,
            metadata: body.metadata.map(|json| stored("metadata", &json, contract::metadata)).transpose()?,
            rule_set: body.rule_set.map(|json| stored("ruleSet", &json, contract::rule_set)).transpose()?,
            // Clients write 0 or -1 for "none".
            id: body.id.filter(|id| *id > 0),
            version: body.version.filter(|number| *number > 0),
            guid: guid.transpose()?,
            normalize: self.flag("normalize")?,
            is_forced: self.flag("force")?,
            subject,
        };

        // Python's client keeps the text of the answer, and later reads it as it would read its own.
        if submission.is_descriptor() && self.format.is_empty() {
            self.format = "serialized".to_owned();
        }
        Ok(submission)
    }
}

fn text(schema: Option<&RawValue>) -> Result<String, RegistryError> {
    let text =
        schema.and_then(|json| serde_json::from_str::<String>(json.get()).ok()).filter(|text| !text.trim().is_empty());
    let text = text.ok_or_else(|| {
        invalid(
            r#"the body has no text in "schema": send the schema as one JSON string, as in {"schema":"\"string\""}"#,
        )
    })?;
    if text.len() > SCHEMA_BYTES {
        return Err(too_large(format!("the schema has {} bytes, and the limit is {SCHEMA_BYTES}", text.len())));
    }
    Ok(text)
}

/// Checks and converts the references of a schema that is submitted for the subject `of`. A referenced subject without
/// a context is in the same context as `of`.
fn references(given: Vec<ReferenceBody>, of: &SubjectName) -> Result<Vec<Reference>, RegistryError> {
    if given.len() > SOURCES {
        return Err(too_large(format!("the schema has {} references, and the limit is {SOURCES}", given.len())));
    }

    let mut references = Vec::new();
    for ReferenceBody { name, subject, version } in given {
        if name.is_empty() || name.len() > NAME_BYTES {
            return Err(invalid(format!("the name of a reference has {} bytes: use 1 to {NAME_BYTES}", name.len())));
        }
        if version < 1 && version != -1 {
            return Err(invalid(format!(
                "the reference {name:?} has version {version}: write one from 1, or -1 for the latest"
            )));
        }
        let target = SubjectName::parse(&subject, &of.context)?.version(version);
        references.push(Reference { name, target });
    }
    Ok(references)
}

fn stored(field: &str, json: &RawValue, rewrite: fn(&str) -> Result<String, String>) -> Result<String, RegistryError> {
    let bytes = json.get().len();
    if bytes > SCHEMA_EXTRA_BYTES {
        return Err(too_large(format!("{field} has {bytes} bytes, and the limit is {SCHEMA_EXTRA_BYTES}")));
    }
    rewrite(json.get()).map_err(|reason| invalid(format!("{field} is wrong: {reason}")))
}

fn invalid(message: impl Into<String>) -> RegistryError {
    RegistryError::new(Code::InvalidSchema, message)
}

fn too_large(message: String) -> RegistryError {
    RegistryError::new(Code::TooLarge, message)
}
