//! Prints the responses that the console reads as TypeScript types.

use std::collections::BTreeMap;

use schemars::{JsonSchema, SchemaGenerator};
use serde_json::Value;

use super::schemas::{self, REFERENCE_PREFIX, is_required};
use crate::json::status::{BackupListing, LimitStatus, QuotaStatus};
use crate::json::{api, console};
use crate::sso::SignOnOffer;

const HEADER: &str = "\
// The responses of the node. This file is generated from the structs in client/common/src/json: do not edit it.
// To update it, run `REWRITE=1 cargo test --workspace --lib json::`.
";

/// The response of each route under /console/api/ that a page keeps up to date.
#[derive(JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[expect(dead_code, reason = "only its schema is used")]
struct Answers {
    acl_warnings: Vec<String>,
    acls: Vec<console::NamedAcl>,
    allowed: console::Allowed,
    backups: BackupListing,
    events: console::EventList,
    group: console::GroupDetails,
    group_settings: Vec<console::Setting>,
    groups: console::GroupList,
    health: console::ClusterHealth,
    history: console::LoadHistory,
    identity: console::Identity,
    lag_history: console::LagHistory,
    letters: console::LetterList,
    limits: Vec<LimitStatus>,
    mirror: console::MirrorDetails,
    mirrors: console::MirrorList,
    node: Vec<console::Setting>,
    nodes: console::NodeList,
    partitions: console::TopicDetails,
    quotas: Vec<QuotaStatus>,
    setting_warnings: Vec<String>,
    settings: Vec<console::Setting>,
    subject: console::SubjectAccess,
    subscription: console::SubscriptionDetails,
    subscriptions: console::SubscriptionList,
    top: crate::json::status::ActivityStatus,
    topics: console::TopicList,
    transaction: console::TransactionDetails,
    transactions: console::TransactionList,
    /// The principals of the members, by the name of their group.
    user_groups: BTreeMap<String, Vec<String>>,
    user_warnings: Vec<String>,
    users: Vec<console::User>,
}

/// Adds [`Answers`], the responses of other requests, and a flattened struct that pages name.
fn add_responses(generator: &mut SchemaGenerator) {
    generator.subschema_for::<Answers>();
    generator.subschema_for::<SignOnOffer>();
    generator.subschema_for::<api::LookupTrailer>();
    generator.subschema_for::<api::SearchProgress>();
    generator.subschema_for::<api::Session>();
    generator.subschema_for::<console::Lag>();
    generator.subschema_for::<console::NewOffset>();
    generator.subschema_for::<console::NewSecret>();
    generator.subschema_for::<console::Resent>();
}

/// Returns the text of `api.ts`.
pub(super) fn file() -> String {
    let mut text = HEADER.to_owned();
    for (name, schema) in schemas::collect(add_responses) {
        text += &format!("\n{}export type {name} = {};\n", comment(&schema, ""), type_of(&schema));
    }
    text
}

fn comment(schema: &Value, indent: &str) -> String {
    schema["description"].as_str().map(|text| format!("{indent}/** {text} */\n")).unwrap_or_default()
}

fn type_of(schema: &Value) -> String {
    choices(schema).join(" | ")
}

/// Returns the members of the union that a schema describes.
fn choices(schema: &Value) -> Vec<String> {
    if let Some(reference) = schema["$ref"].as_str() {
        return vec![reference.trim_start_matches(REFERENCE_PREFIX).to_owned()];
    }
    if let Some(values) = schema["enum"].as_array() {
        return values.iter().map(Value::to_string).collect();
    }
    if let Some(schemas) = schema["oneOf"].as_array() {
        return schemas.iter().flat_map(choices).collect();
    }
    match &schema["type"] {
        Value::Null => vec!["unknown".to_owned()],
        Value::Array(kinds) => kinds.iter().map(|kind| single_type(kind, schema)).collect(),
        kind => vec![single_type(kind, schema)],
    }
}

fn single_type(kind: &Value, schema: &Value) -> String {
    match kind.as_str().expect("the name of a type") {
        "integer" => "number".to_owned(),
        "array" => array(schema),
        "object" => object(schema),
        same_name => same_name.to_owned(),
    }
}

fn array(schema: &Value) -> String {
    if let Some(tuple) = schema["prefixItems"].as_array() {
        return format!("[{}]", tuple.iter().map(type_of).collect::<Vec<_>>().join(", "));
    }
    match choices(&schema["items"]).as_slice() {
        [item] => format!("{item}[]"),
        items => format!("({})[]", items.join(" | ")),
    }
}

fn object(schema: &Value) -> String {
    let Some(fields) = schema["properties"].as_object() else {
        return format!("{{ [key: string]: {} }}", type_of(&schema["additionalProperties"]));
    };
    let mut text = "{\n".to_owned();
    for (name, field) in fields {
        let optional = if is_required(schema, name) { "" } else { "?" };
        let name = if name.contains('-') { format!("\"{name}\"") } else { name.clone() };
        text += &format!("{}  {name}{optional}: {};\n", comment(field, "  "), type_of(field));
    }
    text + "}"
}
