//! The columns of a table, and their form in JSON.

use std::fmt;

use serde_json::{Value, json};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schema {
    pub id: i32,
    pub fields: Vec<Field>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field {
    /// Unique in the table, and never used again.
    pub id: i32,
    pub name: String,
    pub is_required: bool,
    pub kind: Type,
    pub doc: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Type {
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Decimal {
        precision: u32,
        scale: u32,
    },
    Date,
    Time,
    Timestamp,
    Timestamptz,
    String,
    Uuid,
    Fixed(u32),
    Binary,
    Struct(Vec<Field>),
    /// The field is named `element`, and has no `doc`.
    List(Box<Field>),
    /// The fields are named `key` and `value`, and have no `doc`. The key is required.
    Map {
        key: Box<Field>,
        value: Box<Field>,
    },
}

impl Schema {
    /// Returns the ids of all fields, also of nested ones.
    pub fn field_ids(&self) -> Vec<i32> {
        let mut fields = Vec::from_iter(&self.fields);
        let mut ids = Vec::new();
        while let Some(field) = fields.pop() {
            ids.push(field.id);
            match &field.kind {
                Type::Struct(children) => fields.extend(children),
                Type::List(element) => fields.push(element),
                Type::Map { key, value } => fields.extend([&**key, &**value]),
                _ => {}
            }
        }
        ids
    }

    pub fn to_json(&self) -> Value {
        json!({"type": "struct", "schema-id": self.id, "fields": fields_to_json(&self.fields)})
    }

    /// Parses an Iceberg schema. Returns `None` if the JSON is not a schema of format version 2.
    pub fn from_json(json: &Value) -> Option<Self> {
        Some(Self { id: id_of(&json["schema-id"])?, fields: fields_from_json(json)? })
    }
}

impl Field {
    pub fn optional(id: i32, name: impl Into<String>, kind: Type) -> Self {
        Self { id, name: name.into(), is_required: false, kind, doc: None }
    }

    pub fn required(id: i32, name: impl Into<String>, kind: Type) -> Self {
        Self { is_required: true, ..Self::optional(id, name, kind) }
    }

    fn to_json(&self) -> Value {
        let mut json =
            json!({"id": self.id, "name": self.name, "required": self.is_required, "type": self.kind.to_json()});
        if let Some(doc) = &self.doc {
            json["doc"] = doc.as_str().into();
        }
        json
    }

    fn from_json(json: &Value) -> Option<Self> {
        Some(Self {
            id: id_of(&json["id"])?,
            name: json["name"].as_str()?.to_owned(),
            is_required: json["required"].as_bool()?,
            kind: Type::from_json(&json["type"])?,
            doc: json["doc"].as_str().map(str::to_owned),
        })
    }

    /// Reads the element of a list, or the key or value of a map.
    fn part_from_json(json: &Value, name: &str) -> Option<Box<Self>> {
        let id = id_of(&json[format!("{name}-id")])?;
        let kind = Type::from_json(&json[name])?;
        let is_required = name == "key" || json[format!("{name}-required")].as_bool()?;
        Some(Box::new(Self { is_required, ..Self::optional(id, name, kind) }))
    }
}

impl Type {
    /// Parses the name of a type that is not nested, such as `long` or `decimal(9, 2)`.
    pub fn from_name(name: &str) -> Option<Self> {
        use Type::*;

        if let Some(length) = name.strip_prefix("fixed[") {
            let length = length.strip_suffix(']')?.trim().parse().ok()?;
            return Some(Fixed(length));
        }
        if let Some(numbers) = name.strip_prefix("decimal(") {
            let (precision, scale) = numbers.strip_suffix(')')?.split_once(',')?;
            let precision = precision.trim().parse().ok()?;
            let scale = scale.trim().parse().ok()?;
            return Some(Decimal { precision, scale });
        }

        [Boolean, Int, Long, Float, Double, Date, Time, Timestamp, Timestamptz, String, Uuid, Binary]
            .into_iter()
            .find(|kind| kind.to_string() == name)
    }

    fn to_json(&self) -> Value {
        match self {
            Self::Struct(fields) => json!({"type": "struct", "fields": fields_to_json(fields)}),
            Self::List(element) => json!({
                "type": "list",
                "element-id": element.id, "element": element.kind.to_json(), "element-required": element.is_required,
            }),
            Self::Map { key, value } => json!({
                "type": "map",
                "key-id": key.id, "key": key.kind.to_json(),
                "value-id": value.id, "value": value.kind.to_json(), "value-required": value.is_required,
            }),
            _ => self.to_string().into(),
        }
    }

    fn from_json(json: &Value) -> Option<Self> {
        if let Some(name) = json.as_str() {
            return Self::from_name(name);
        }
        let part = |name| Field::part_from_json(json, name);
        match json["type"].as_str()? {
            "struct" => fields_from_json(json).map(Self::Struct),
            "list" => part("element").map(Self::List),
            "map" => Some(Self::Map { key: part("key")?, value: part("value")? }),
            _ => None,
        }
    }
}

/// Prints Iceberg's name of the type, without the fields of a nested one.
impl fmt::Display for Type {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Decimal { precision, scale } => return write!(formatter, "decimal({precision}, {scale})"),
            Self::Fixed(length) => return write!(formatter, "fixed[{length}]"),
            Self::Boolean => "boolean",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Date => "date",
            Self::Time => "time",
            Self::Timestamp => "timestamp",
            Self::Timestamptz => "timestamptz",
            Self::String => "string",
            Self::Uuid => "uuid",
            Self::Binary => "binary",
            Self::Struct(_) => "struct",
            Self::List(_) => "list",
            Self::Map { .. } => "map",
        })
    }
}

fn fields_to_json(fields: &[Field]) -> Value {
    fields.iter().map(Field::to_json).collect()
}

fn fields_from_json(json: &Value) -> Option<Vec<Field>> {
    json["fields"].as_array()?.iter().map(Field::from_json).collect()
}

fn id_of(json: &Value) -> Option<i32> {
    json.as_i64()?.try_into().ok()
}
