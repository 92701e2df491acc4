//! The schema registry, with the field names of Confluent's API.

use std::borrow::Cow;

use serde::Serialize;
use serde_json::value::RawValue;

/// A schema. `subject`, `version`, `ts` and `deleted` are there only if the answer is about one of its versions.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct StoredSchema<'a> {
    #[serde(flatten)]
    pub version: Option<VersionFields>,
    pub id: i32,
    pub guid: String,
    #[cfg_attr(test, schemars(schema_with = "crate::json::generated::names::schema_format"))]
    pub schema_type: &'a str,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<SchemaReference<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<serde_json::Map<String, serde_json::Value>>"))]
    pub metadata: Option<&'a RawValue>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<serde_json::Map<String, serde_json::Value>>"))]
    pub rule_set: Option<&'a RawValue>,
    /// The text of the schema.
    pub schema: Cow<'a, str>,
    /// With `fetchMaxId`: the highest id in the schema's context.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_id: Option<i32>,
}

/// The fields of a schema that belong to one of its versions.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct VersionFields {
    pub subject: String,
    pub version: i32,
    /// When the version was registered, in milliseconds since 1970.
    pub ts: i64,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub deleted: bool,
}

/// A version of another subject that a schema uses under a name.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SchemaReference<'a> {
    pub name: &'a str,
    pub subject: String,
    pub version: i32,
}

/// A version of a subject.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SubjectVersion {
    pub subject: String,
    pub version: i32,
}

/// The id of a schema in one context.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ContextId {
    pub context: String,
    pub id: i32,
}

/// The result of testing a schema against the versions of a subject.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CompatibilityVerdict {
    pub is_compatible: bool,
    /// With `verbose`: why the schema is incompatible.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub messages: Option<Vec<String>>,
    /// With `verbose`: the warnings, if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warnings: Option<Vec<String>>,
}

/// The config of a subject or a context, as a PUT takes and returns it.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NewConfig {
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(schema_with = "crate::json::generated::names::compatibility"))]
    pub compatibility: Option<&'static str>,
    #[serde(flatten)]
    pub options: ConfigOptions,
}

/// The config of a subject or a context, as a GET or a DELETE returns it.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct StoredConfig {
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(schema_with = "crate::json::generated::names::compatibility"))]
    pub compatibility_level: Option<&'static str>,
    #[serde(flatten)]
    pub options: ConfigOptions,
}

/// The fields of a config that have the same name in all requests.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ConfigOptions {
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("enum" = ["STRICT", "LENIENT"])))]
    pub compatibility_policy: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
}

/// The mode of a subject or a context.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Mode"))]
pub struct RegistryMode {
    #[cfg_attr(test, schemars(example = &"READWRITE", example = &"READONLY", example = &"IMPORT"))]
    pub mode: &'static str,
}

/// The id of the cluster, in the form of Confluent's servers.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ClusterId {
    id: String,
    scope: ClusterScope,
}

/// The place of the cluster among Confluent's services.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct ClusterScope {
    clusters: ScopeClusters,
    /// Always empty.
    path: Vec<String>,
}

/// The clusters of a scope.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
struct ScopeClusters {
    kafka_cluster: String,
}

impl ClusterId {
    pub fn new(id: String) -> Self {
        let scope = ClusterScope { clusters: ScopeClusters { kafka_cluster: id.clone() }, path: Vec::new() };
        Self { id, scope }
    }
}
