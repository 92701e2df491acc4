//! Finds the decimals in a JSON Schema of Kafka Connect's converter, which names them in their `title`.

use highwater_schema::{Form, Format, Meaning, Outline, Schema};
use serde_json::Value;

/// The name of Connect's decimal with a fixed scale.
pub(crate) const DECIMAL: &str = "org.apache.kafka.connect.data.Decimal";

/// Gives each such decimal in the outline of a schema its meaning.
pub(super) fn annotate(outline: &mut Outline, schema: &Schema) {
    if schema.format() == Format::Json
        && let Ok(text) = schema.print(Form::Stored)
        && let Ok(root) = serde_json::from_str(&text)
    {
        annotate_part(outline, &root, &root);
    }
}

fn annotate_part(outline: &mut Outline, part: &Value, root: &Value) {
    let part = resolved(without_null(resolved(part, root)), root);
    if let Some(meaning) = decimal_meaning(part) {
        *outline = Outline::Annotated(outline.clone().into(), meaning);
        return;
    }
    match outline {
        Outline::Struct(fields) => {
            for (name, field) in fields {
                annotate_part(field, &part["properties"][name.as_str()], root);
            }
        }
        Outline::List(item) => annotate_part(item, &part["items"], root),
        Outline::Map(_, value) => annotate_part(value, &part["additionalProperties"], root),
        _ => {}
    }
}

fn decimal_meaning(part: &Value) -> Option<Meaning> {
    let title = part["title"].as_str()?;
    if title == DECIMAL {
        let scale = part["connect.parameters"]["scale"].as_str()?.parse().ok()?;
        return Some(Meaning::Decimal { scale: Some(scale) });
    }
    Meaning::of_connect_name(title).filter(|meaning| matches!(meaning, Meaning::Decimal { .. }))
}

/// Unwraps an optional type in a JSON Schema, which Kafka Connect's converter writes as a `oneOf` of null and that
/// type.
fn without_null(part: &Value) -> &Value {
    match part["oneOf"].as_array().map(Vec::as_slice) {
        Some([null, other] | [other, null]) if null["type"] == "null" => other,
        _ => part,
    }
}

fn resolved<'a>(part: &'a Value, root: &'a Value) -> &'a Value {
    let pointer = part["$ref"].as_str().and_then(|reference| reference.strip_prefix('#'));
    pointer.and_then(|pointer| root.pointer(pointer)).unwrap_or(part)
}
