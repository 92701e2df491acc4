//! All JSON that the command line and the HTTP port have in common.
//!
//! Records have two forms: that of [`http`], which new features use, and that of the [`command_line`]. The forms have
//! the same names for most fields, but another meaning for `value`, other headers, and other rules for what they
//! accept. So each has its own parser. Neither may change, because scripts depend on both.
//!
//! Everything else is a struct. [`status`] has the fields that `--json` and the console share, [`console`] the
//! responses of the console's routes, and [`api`] those of the public routes. A test generates `api.ts` and the schemas
//! in `openapi.json` from these structs, so their doc comments are also the documentation of the HTTP API.

pub mod api;
pub mod command_line;
pub mod console;
#[cfg(test)]
mod generated;
pub mod http;
pub mod status;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_schema::Format;
use serde::{Serialize, Serializer};
use serde_json::Value;
use serde_json::value::RawValue;

pub use crate::record::Choices;

/// An offset, in decimal digits. It is a string, because JavaScript rounds integers above 2^53.
#[derive(Clone, Copy)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Offset", with = "String", example = &"1042"))]
pub struct OffsetText(pub i64);

impl From<i64> for OffsetText {
    fn from(offset: i64) -> Self {
        Self(offset)
    }
}

impl Serialize for OffsetText {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(&self.0)
    }
}

/// Converts a struct to JSON whose keys are in alphabetical order at every level. So the output does not depend on the
/// order of the fields, or on the struct that a flattened field comes from.
pub fn sorted(object: &impl Serialize) -> Value {
    serde_json::to_value(object).expect("its keys are text, and its numbers have at most 64 bits")
}

/// Serializes a struct or a field in the order of [`sorted`].
pub fn serialize_sorted<S: Serializer>(object: &impl Serialize, to: S) -> Result<S::Ok, S::Error> {
    sorted(object).serialize(to)
}

/// Returns bytes as text, or in base64 if they are not UTF-8.
fn text_or_base64(bytes: &[u8]) -> Result<&str, String> {
    str::from_utf8(bytes).map_err(|_| STANDARD.encode(bytes))
}

/// The schema with which a key or value was decoded.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct SchemaName<'a> {
    id: i32,
    #[cfg_attr(test, schemars(schema_with = "generated::names::schema_format"))]
    r#type: &'static str,
    /// The full name of the Protobuf message.
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<&'a str>,
    /// The branches of Avro unions that the JSON does not tell, in the shape of the record.
    #[serde(skip_serializing_if = "Option::is_none")]
    branches: Option<&'a RawValue>,
}

impl<'a> SchemaName<'a> {
    fn new(id: i32, format: Format, choices: &'a Choices) -> Self {
        let branches = choices.branches.as_deref().and_then(|json| serde_json::from_str(json).ok());
        Self { id, r#type: format.name(), message: choices.message.as_deref(), branches }
    }
}
