//! What a registry stores. As JSON, these types have the fields of the REST API.

use highwater_schema::Format;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

/// The id that a schema has in one context.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
pub struct ContextId {
    /// The context, which is `.` for the default one.
    pub context: String,
    /// The schema's id there.
    pub id: i32,
}

/// The fields of a config by their names in a request, such as `compatibility`.
pub type Config = serde_json::Map<String, Value>;

/// A schema with everything that determines its id: format, text, references, metadata and rules.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Definition {
    /// Avro, Protobuf or JSON Schema.
    #[serde(
        rename = "schemaType",
        default = "avro",
        serialize_with = "write_format",
        deserialize_with = "read_format"
    )]
    pub format: Format,
    /// The schema itself.
    #[serde(rename = "schema")]
    pub text: String,
    /// The other schemas that this schema references directly.
    #[serde(default, deserialize_with = "list_or_null", skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<Reference>,
    /// Tags and properties.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Value>,
    /// Rules for clients.
    #[serde(rename = "ruleSet", skip_serializing_if = "Option::is_none")]
    pub rule_set: Option<Value>,
}

impl Definition {
    /// Creates a schema without references, metadata or rules.
    pub fn new(format: Format, text: impl Into<String>) -> Self {
        Self { format, text: text.into(), references: Vec::new(), metadata: None, rule_set: None }
    }
}

/// A schema's reference to another schema, given by subject and version.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reference {
    /// Avro's full name, the path of a Protobuf import, or the `$ref` of JSON Schema.
    pub name: String,
    /// The subject of the referenced schema. If it names no context, it is in the context of the referencing schema.
    pub subject: String,
    /// The number of the version.
    pub version: i32,
}

/// One version of a subject.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SubjectVersion {
    /// The subject.
    pub subject: String,
    /// The number of the version, from 1.
    pub version: i32,
    /// The schema id, by which records refer to their schema. It is unique within a context.
    pub id: i32,
    /// The schema's GUID. Older registries do not have GUIDs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub guid: Option<String>,
    /// Whether this version is soft-deleted. Older registries do not report that.
    #[serde(default, rename = "deleted", skip_serializing_if = "std::ops::Not::not")]
    pub is_deleted: bool,
    /// The schema.
    #[serde(flatten)]
    pub definition: Definition,
}

impl SubjectVersion {
    /// Creates a version for [`Registry::import`](super::Registry::import).
    pub fn new(subject: impl Into<String>, version: i32, id: i32, definition: Definition) -> Self {
        Self { subject: subject.into(), version, id, guid: None, is_deleted: false, definition }
    }
}

/// The result of checking a schema's compatibility with a subject.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[non_exhaustive]
pub struct Verdict {
    /// Whether the schema is valid and compatible.
    pub is_compatible: bool,
    /// The reasons why the schema is invalid or incompatible.
    #[serde(default, deserialize_with = "list_or_null")]
    pub messages: Vec<String>,
    /// Changes that are compatible, but give old values another meaning. Only Highwater reports them.
    #[serde(default)]
    pub warnings: Vec<String>,
}

/// Returns the context that a subject names: `.shop` for `:.shop:orders-value`.
pub fn context_of(subject: &str) -> Option<&str> {
    let (context, _) = subject.strip_prefix(':')?.split_once(':')?;
    context.starts_with('.').then_some(context)
}

/// Puts a subject into a context, unless it names one itself.
pub fn in_context(context: Option<&str>, subject: &str) -> String {
    match context {
        Some(context) if context_of(subject).is_none() => format!(":{context}:{subject}"),
        _ => subject.to_owned(),
    }
}

fn avro() -> Format {
    Format::Avro
}

fn write_format<S: Serializer>(format: &Format, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(format.name())
}

fn read_format<'de, D: Deserializer<'de>>(from: D) -> Result<Format, D::Error> {
    let Some(name) = Option::<String>::deserialize(from)? else { return Ok(avro()) };
    Format::from_name(&name).ok_or_else(|| D::Error::custom(format!("schemaType {name} is not AVRO, PROTOBUF or JSON")))
}

fn list_or_null<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Vec<T>, D::Error> {
    Ok(Option::deserialize(from)?.unwrap_or_default())
}
