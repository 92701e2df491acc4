//! A schema as it is stored: text that nothing here looks into.

use prost::Message;
use uuid::Uuid;

use super::name::VersionName;
use crate::controller::uuids::uuid_of;

/// A schema with its references and metadata: everything that a schema id stands for.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Definition {
    /// `AVRO`, `PROTOBUF` or `JSON`.
    #[prost(string, tag = "1")]
    pub format: String,
    /// The text of the schema, as the node printed it or as it was imported.
    #[prost(string, tag = "2")]
    pub text: String,
    /// The schemas that the text refers to.
    #[prost(message, repeated, tag = "3")]
    pub references: Vec<Reference>,
    /// The schema's metadata as JSON, or an empty string.
    #[prost(string, tag = "4")]
    pub metadata: String,
    /// The schema's rule set as JSON, or an empty string.
    #[prost(string, tag = "5")]
    pub rule_set: String,
    /// The schema's GUID, in 16 bytes.
    #[prost(bytes = "vec", tag = "6")]
    pub guid: Vec<u8>,
    /// Digests of the schema's printed forms, so that a lookup need not parse any stored version.
    #[prost(bytes = "vec", tag = "7")]
    pub digests: Vec<u8>,
}

/// A name in a schema's text, and the version that it stands for.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Message)]
pub struct Reference {
    /// Avro's full name, the `$ref` of JSON Schema, or the path of a Protobuf import.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The version.
    #[prost(message, required, tag = "2")]
    pub target: VersionName,
}

impl Definition {
    /// Returns the schema's GUID.
    pub fn guid(&self) -> Uuid {
        uuid_of(&self.guid)
    }

    /// Whether both are the same schema.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.has_text_of(other) && self.references == other.references
    }

    /// Whether both are the same, apart from their references.
    pub(super) fn has_text_of(&self, other: &Self) -> bool {
        (&self.format, &self.text, &self.metadata, &self.rule_set)
            == (&other.format, &other.text, &other.metadata, &other.rule_set)
    }
}
