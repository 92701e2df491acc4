//! The parameters with which a reader says how it wants values.

use highwater_common::json::http::{Encoding, Format};

use crate::http::error::HttpError;
use crate::http::extract::Query;

pub(super) const PARAMETERS: &[&str] = &["as", "preview"];

pub(in crate::http) fn of(query: &Query) -> Result<Format, HttpError> {
    let encodings = [
        ("json", Encoding::Json),
        ("text", Encoding::Text),
        ("base64", Encoding::Base64),
        ("schema", Encoding::Schema),
        ("schema_text", Encoding::SchemaText),
    ];
    let encoding = query.choose("as", &encodings)?.unwrap_or(Encoding::Json);
    Ok(Format { encoding, preview: query.number("preview")?.unwrap_or(usize::MAX) })
}
