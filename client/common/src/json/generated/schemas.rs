//! Collects the JSON Schemas of some types, and simplifies what `schemars` has derived.

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Map, Value};

/// What precedes the name of a schema in a reference.
pub(super) const REFERENCE_PREFIX: &str = "#/components/schemas/";

/// Returns the schemas of the types that `add` asks for, and of all types in them, by name.
pub(super) fn collect(add: impl FnOnce(&mut SchemaGenerator)) -> Map<String, Value> {
    let mut settings = SchemaSettings::draft2020_12().for_serialize().with_transform(RecursiveTransform(simplify));
    settings.definitions_path = "/components/schemas".into();
    let mut generator = settings.into_generator();
    add(&mut generator);

    let schemas = generator.take_definitions(true);
    for name in schemas.keys() {
        // `schemars` numbers the second type with a name.
        assert!(!name.ends_with(char::is_numeric), "two types have the name of {name}: rename one");
    }
    schemas
}

/// Returns whether an object with this schema always has a field.
pub(super) fn is_required(schema: &Value, field: &str) -> bool {
    schema["required"].as_array().is_some_and(|names| names.contains(&field.into()))
}

fn simplify(schema: &mut Schema) {
    let original = schema.as_value().clone();
    let Some(keywords) = schema.as_object_mut() else { return };

    // A default only matters to the clients that deserialize the struct.
    keywords.remove("default");
    if let Some(description) = original["description"].as_str() {
        keywords.insert("description".to_owned(), description.replace('\n', " ").into());
    }

    // OpenAPI knows two formats of integers. No number in a response needs more than 64 bits.
    match original["format"].as_str() {
        Some("int64" | "uint64" | "uint128" | "uint") => keywords.insert("format".to_owned(), "int64".into()),
        _ => keywords.remove("format"),
    };

    // The variants of our untagged enums exclude each other.
    if let Some(choices) = keywords.remove("anyOf") {
        keywords.insert("oneOf".to_owned(), choices);
    }
    if let Some(names) = constants(&original["oneOf"]) {
        keywords.remove("oneOf");
        keywords.extend([("type".to_owned(), "string".into()), ("enum".to_owned(), names.into())]);
    }

    // A struct without fields still lists them, and a map of any values needs no rule.
    if original["type"] == "object" && original["additionalProperties"].is_null() {
        keywords.entry("properties").or_insert(Map::new().into());
    }
    if original["additionalProperties"] == true {
        keywords.remove("additionalProperties");
    }

    for (name, field) in keywords.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten() {
        if !is_required(&original, name) {
            remove_null(field);
        }
    }
}

/// Returns the names of an enum's variants, which `schemars` lists as choices if they have doc comments.
fn constants(choices: &Value) -> Option<Vec<Value>> {
    choices.as_array()?.iter().map(|choice| choice.get("const").cloned()).collect()
}

/// Removes null from the schema of an `Option` that is skipped if it is `None`.
fn remove_null(field: &mut Value) {
    let Some(keywords) = field.as_object_mut() else { return };
    if let Some([kind, null]) = keywords.get("type").and_then(Value::as_array).map(Vec::as_slice)
        && null == "null"
    {
        keywords.insert("type".to_owned(), kind.clone());
    }
    if let Some([Value::Object(some), null]) = keywords.get("anyOf").and_then(Value::as_array).map(Vec::as_slice)
        && null["type"] == "null"
    {
        keywords.extend(some.clone());
        keywords.remove("anyOf");
    }
}
