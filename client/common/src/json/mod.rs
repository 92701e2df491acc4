//! Records as JSON, in two forms: that of HTTP, which new features use, and that of the command line.
//!
//! The forms have the same names for most fields, but another meaning for `value`, other headers, and other rules for
//! what they accept. So each has its own parser. Neither may change, because scripts depend on both.
//!
//! [`status`] and [`backups`] have no records: they describe mirrors, subscriptions and the bucket.

pub mod backups;
pub mod command_line;
pub mod http;
pub mod status;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_schema::Format;
use serde_json::value::RawValue;

pub use crate::record::Choices;

/// Returns bytes as text, or in base64 if they are not UTF-8.
fn text_or_base64(bytes: &[u8]) -> Result<&str, String> {
    str::from_utf8(bytes).map_err(|_| STANDARD.encode(bytes))
}

/// The field `key_schema` or `value_schema` of a decoded record.
#[derive(serde::Serialize)]
struct SchemaName<'a> {
    id: i32,
    r#type: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    branches: Option<&'a RawValue>,
}

impl<'a> SchemaName<'a> {
    fn new(id: i32, format: Format, choices: &'a Choices) -> Self {
        let branches = choices.branches.as_deref().and_then(|json| serde_json::from_str(json).ok());
        Self { id, r#type: format.name(), message: choices.message.as_deref(), branches }
    }
}
