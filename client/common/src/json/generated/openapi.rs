//! Prints the schemas of the responses into `openapi.json`.
//!
//! The generated schemas end the file, from `Error` on. Everything before them is written by hand.

use schemars::{JsonSchema, SchemaGenerator};
use serde_json::Value;

use super::schemas::{self, REFERENCE_PREFIX};
use crate::json::api;
use crate::json::http::RecordObject;
use crate::sso::SignOnOffer;

const FIRST_SCHEMA: &str = "Error";
/// The indentation of the names in `components.schemas`.
const INDENT: usize = 6;
const LINE_WIDTH: usize = 120;
/// These keywords are printed first, in this order.
const LEADING_KEYWORDS: [&str; 5] = ["$ref", "type", "format", "description", "required"];

/// The records of one partition from a position on.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "the route writes each record as it arrives, and then the trailer")]
struct Page<'a> {
    records: Vec<RecordObject<'a>>,
    #[serde(flatten)]
    trailer: api::PageTrailer,
}

/// The newest committed records of a key, newest first.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "the route writes each record, and then the trailer")]
struct Lookup<'a> {
    records: Vec<RecordObject<'a>>,
    #[serde(flatten)]
    trailer: api::LookupTrailer,
}

/// The records that a receive has locked.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "the route writes each record as it arrives, and then the trailer")]
struct Received<'a> {
    records: Vec<api::ReceivedRecord<'a>>,
    #[serde(flatten)]
    trailer: api::ReceivedTrailer,
}

/// Adds each type that a path refers to. The types of their fields follow.
fn add_responses(generator: &mut SchemaGenerator) {
    generator.subschema_for::<Lookup<'_>>();
    generator.subschema_for::<Page<'_>>();
    generator.subschema_for::<Received<'_>>();
    generator.subschema_for::<SignOnOffer>();
    generator.subschema_for::<api::ClusterId>();
    generator.subschema_for::<api::CompatibilityVerdict>();
    generator.subschema_for::<api::ContextId>();
    generator.subschema_for::<api::ErrorBody>();
    generator.subschema_for::<api::Failure>();
    generator.subschema_for::<api::Gap<'_>>();
    generator.subschema_for::<api::NewConfig>();
    generator.subschema_for::<api::NumberedError<'_>>();
    generator.subschema_for::<api::PositionEvent>();
    generator.subschema_for::<api::QueueDepth>();
    generator.subschema_for::<api::RegistryMode>();
    generator.subschema_for::<api::SearchEnd>();
    generator.subschema_for::<api::SearchProgress>();
    generator.subschema_for::<api::Session>();
    generator.subschema_for::<api::SettleResults>();
    generator.subschema_for::<api::StoredConfig>();
    generator.subschema_for::<api::StoredSchema<'_>>();
    generator.subschema_for::<api::SubjectVersion>();
    generator.subschema_for::<api::Ticket>();
    generator.subschema_for::<api::Undecoded<'_>>();
}

/// Returns the text of `openapi.json` with its generated part replaced.
pub(super) fn with_current_schemas(document: &str) -> String {
    let (by_hand, _) = document.split_once(&format!("\n{:INDENT$}\"{FIRST_SCHEMA}\":", "")).expect("a generated part");

    let mut schemas: Vec<(String, Value)> = schemas::collect(add_responses).into_iter().collect();
    schemas.sort_by_key(|(name, _)| name != FIRST_SCHEMA);
    let mut members = Vec::new();
    for (name, schema) in &schemas {
        let is_duplicate = by_hand.contains(&format!("\n{:INDENT$}\"{name}\":", ""));
        assert!(!is_duplicate, "{name} is generated: delete the schema that was written by hand");
        members.push(member(&label(name), schema, INDENT));
    }

    let document = format!("{by_hand}\n{}\n    }}\n  }}\n}}\n", members.join(",\n"));
    check_references(&document);
    document
}

/// Checks that each reference has a schema, and each schema a reference.
fn check_references(document: &str) {
    let parsed: Value = serde_json::from_str(document).expect("JSON");
    let schemas = parsed["components"]["schemas"].as_object().expect("schemas");
    for rest in document.split(REFERENCE_PREFIX).skip(1) {
        let (name, _) = rest.split_once('"').expect("the end of the reference");
        assert!(schemas.contains_key(name), "there is no schema {name}: add its struct to `add_responses`");
    }
    for name in schemas.keys() {
        assert!(document.contains(&format!("{REFERENCE_PREFIX}{name}\"")), "nothing refers to the schema {name}");
    }
}

/// Prints a member of an object or an array: on one line if it fits, otherwise with a line for each of its members.
fn member(label: &str, value: &Value, indent: usize) -> String {
    let line = format!("{:indent$}{label}{}", "", one_line(value));
    let inner: Vec<String> = members(value).iter().map(|(label, value)| member(label, value, indent + 2)).collect();
    if line.len() < LINE_WIDTH || inner.is_empty() {
        return line;
    }
    let (open, close) = if value.is_array() { ('[', ']') } else { ('{', '}') };
    format!("{0:indent$}{label}{open}\n{1}\n{0:indent$}{close}", "", inner.join(",\n"))
}

fn one_line(value: &Value) -> String {
    let inner: Vec<String> =
        members(value).iter().map(|(label, value)| format!("{label}{}", one_line(value))).collect();
    match value {
        Value::Array(_) => format!("[{}]", inner.join(", ")),
        Value::Object(_) if !inner.is_empty() => format!("{{ {} }}", inner.join(", ")),
        _ => value.to_string(),
    }
}

/// Returns the members of an object or an array, each with the text that precedes it.
fn members(value: &Value) -> Vec<(String, &Value)> {
    match value {
        Value::Array(items) => items.iter().map(|item| (String::new(), item)).collect(),
        Value::Object(object) => {
            let rank = |key: &str| LEADING_KEYWORDS.iter().position(|keyword| *keyword == key).unwrap_or(usize::MAX);
            let mut entries: Vec<_> = object.iter().collect();
            entries.sort_by_key(|(key, _)| rank(key));
            entries.into_iter().map(|(key, value)| (label(key), value)).collect()
        }
        _ => Vec::new(),
    }
}

fn label(key: &str) -> String {
    format!("{}: ", Value::from(key))
}
