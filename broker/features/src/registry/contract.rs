//! The metadata and the rule set of a schema, checked and written in one way. Clients read them into types: a wrong value makes
//! them fail, and a misspelt field makes them skip a rule.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Serialize, Deserialize, Default)]
#[serde(default, deny_unknown_fields)]
struct Metadata {
    tags: BTreeMap<String, BTreeSet<String>>,
    properties: BTreeMap<String, Text>,
    sensitive: BTreeSet<String>,
}

#[derive(Serialize, Deserialize, Default)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
struct RuleSet {
    migration_rules: Vec<Rule>,
    domain_rules: Vec<Rule>,
    encoding_rules: Vec<Rule>,
    enable_at: Option<String>,
}

#[derive(Serialize, Deserialize, Default)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
struct Rule {
    name: String,
    doc: String,
    kind: String,
    mode: String,
    r#type: String,
    tags: BTreeSet<String>,
    params: BTreeMap<String, Text>,
    expr: String,
    on_success: String,
    on_failure: String,
    disabled: bool,
}

/// Text, which may also be written as a number or a boolean.
#[derive(Serialize, Deserialize)]
#[serde(try_from = "Value")]
struct Text(String);

impl TryFrom<Value> for Text {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        match value {
            Value::String(text) => Ok(Self(text)),
            Value::Number(_) | Value::Bool(_) => Ok(Self(value.to_string())),
            _ => Err(format!("{:.40} is no text", value.to_string())),
        }
    }
}

/// Returns a schema's metadata in its stored form, or nothing if all its fields are empty.
pub fn metadata(json: &str) -> Result<String, String> {
    read::<Metadata>(json).map(|metadata| write(&metadata))
}

/// Returns a schema's rule set in its stored form, or nothing if all its fields are empty.
pub fn rule_set(json: &str) -> Result<String, String> {
    let rules: RuleSet = read(json)?;
    check(&rules.migration_rules, &["UPGRADE", "DOWNGRADE", "UPDOWN"])?;
    for list in [&rules.domain_rules, &rules.encoding_rules] {
        check(list, &["WRITE", "READ", "WRITEREAD"])?;
    }
    Ok(write(&rules))
}

fn check(rules: &[Rule], modes: &[&str]) -> Result<(), String> {
    let mut names = HashSet::new();
    for Rule { name, kind, mode, .. } in rules {
        if name.is_empty() || !names.insert(name) {
            return Err(format!("a rule has the name {name:?}: give each rule of a list a name of its own"));
        }
        for (field, word, words) in [("kind", kind, &["TRANSFORM", "CONDITION"][..]), ("mode", mode, modes)] {
            if !word.is_empty() && !words.contains(&word.as_str()) {
                return Err(format!("the {field} of the rule {name} is {word}: write one of {}", words.join(", ")));
            }
        }
    }
    Ok(())
}

/// Parses JSON after removing its empty fields, because clients send fields that only newer registries know.
fn read<T: DeserializeOwned>(json: &str) -> Result<T, String> {
    let mut value: Value = serde_json::from_str(json).map_err(|error| error.to_string())?;
    if !value.is_object() {
        return Err("it has to be an object".to_owned());
    }
    prune(&mut value);
    serde_json::from_value(value).map_err(|error| error.to_string())
}

fn write(typed: &impl Serialize) -> String {
    let mut value = serde_json::to_value(typed).expect("all keys are text");
    prune(&mut value);
    if is_empty(&value) { String::new() } else { value.to_string() }
}

pub(super) fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        _ => false,
    }
}

/// Removes empty JSON fields. User-defined properties and parameters stay as they are.
fn prune(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(prune),
        Value::Object(fields) => fields.retain(|name, field| {
            if name != "properties" && name != "params" {
                prune(field);
            }
            !is_empty(field) && *field != "" && *field != false
        }),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_are_written_alike() {
        let given =
            r#"{"newer":null,"domainRules":[{"tags":["b","a"],"name":"r","doc":null,"expr":"","disabled":false}]}"#;
        assert_eq!(rule_set(given).unwrap(), r#"{"domainRules":[{"name":"r","tags":["a","b"]}]}"#);
        assert_eq!(
            metadata(r#"{"properties":{"b":2,"a":""},"tags":{}}"#).unwrap(),
            r#"{"properties":{"a":"","b":"2"}}"#
        );
        assert_eq!(rule_set(r#"{"domainRules":[]}"#).unwrap(), "");
    }

    /// Invalid metadata and rule sets were stored. Java's client then failed on each list of schemas, or never ran the
    /// rule.
    #[test]
    fn what_clients_cannot_read_is_refused() {
        for (given, reason) in [
            (r#"{"domainrules":[{"name":"r"}]}"#, "unknown field `domainrules`"),
            (r#"{"domainRules":[{"name":"r","kind":"transform"}]}"#, "TRANSFORM, CONDITION"),
            (r#"{"migrationRules":[{"name":"r","mode":"WRITE"}]}"#, "UPGRADE"),
            (r#"{"domainRules":[{"name":"r"},{"name":"r"}]}"#, "a name of its own"),
            ("[]", "an object"),
        ] {
            assert!(rule_set(given).unwrap_err().contains(reason), "{given}");
        }
        assert!(metadata(r#"{"properties":{"a":{"b":1}}}"#).unwrap_err().contains("is no text"));
    }
}
