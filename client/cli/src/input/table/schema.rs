//! What a schema of the registry says about the columns.

use std::collections::HashMap;

use highwater_schema::{Form, Format, Outline, Schema};
use serde_json::Value;

use super::cell::CellType;

/// The cell types that the schema of a key or a value requires.
#[derive(Clone, Debug, Default)]
pub(crate) struct SchemaTypes {
    pub(super) fields: HashMap<String, SchemaField>,
    /// The type of the whole key or value, if the schema has no fields.
    pub(super) whole: Option<CellType>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SchemaField {
    /// The field's cell type, or `None` if it accepts several, as a union or a date does.
    pub kind: Option<CellType>,
    pub if_missing: IfMissing,
}

/// How an empty cell is written in the JSON object.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum IfMissing {
    #[default]
    Null,
    EmptyString,
    /// The field is omitted, so that it gets its default from the schema.
    Nothing,
}

impl SchemaTypes {
    /// Derives the cell types from a schema. `message` selects the message of a Protobuf schema. A schema that is too
    /// large for an outline yields no types.
    pub(crate) fn of(schema: &Schema, message: Option<&str>) -> Self {
        let mut position = Vec::new();
        if schema.format() == Format::Protobuf && schema.write_position(message, &mut position).is_err() {
            // The encoder reports the unknown message.
            return Self::default();
        }
        let outlines = match schema.outline(&position) {
            Ok(Outline::Struct(outlines)) => outlines,
            other => return Self { whole: other.ok().as_ref().and_then(cell_type), ..Self::default() },
        };

        let text = schema.print(Form::Stored).unwrap_or_default();
        let definition: Value = serde_json::from_str(&text).unwrap_or_default();
        let mut fields = HashMap::new();
        for (name, outline) in outlines {
            let if_missing = match schema.format() {
                Format::Avro => if_missing_in_avro(&definition, &name),
                Format::Json => if_missing_in_json_schema(&definition, &name),
                Format::Protobuf => IfMissing::Null,
            };
            fields.insert(name, SchemaField { kind: cell_type(&outline), if_missing });
        }
        Self { fields, whole: None }
    }
}

fn cell_type(outline: &Outline) -> Option<CellType> {
    match outline {
        Outline::Boolean => Some(CellType::Boolean),
        Outline::Int | Outline::Long | Outline::Float | Outline::Double | Outline::Decimal { .. } => {
            Some(CellType::Number)
        }
        Outline::String | Outline::Uuid | Outline::Bytes => Some(CellType::String),
        Outline::Annotated(plain, _) => cell_type(plain),
        _ => None,
    }
}

fn if_missing_in_avro(record: &Value, name: &str) -> IfMissing {
    let mut fields = record["fields"].as_array().into_iter().flatten();
    match fields.find(|field| field["name"] == name) {
        Some(field) if field["type"] == "string" || field["type"]["type"] == "string" => IfMissing::EmptyString,
        Some(field) if !field["type"].is_array() => IfMissing::Nothing,
        _ => IfMissing::Null,
    }
}

fn if_missing_in_json_schema(object: &Value, name: &str) -> IfMissing {
    let is_required = object["required"].as_array().is_some_and(|names| names.iter().any(|required| required == name));
    match object["properties"][name]["type"].as_str() {
        None | Some("null") => IfMissing::Null,
        Some("string") if is_required => IfMissing::EmptyString,
        Some(_) => IfMissing::Nothing,
    }
}
