//! How the values of a topic become columns. A table keeps its format in its properties.

use std::collections::BTreeMap;

use highwater_iceberg::{Schema, Type};
use highwater_schema::Outline;

use super::columns::Columns;
use super::names::Names;
use super::{DeclaredColumn, kafka};

/// The name of the column with the whole value: as JSON text, or as the single value of a schema without fields.
pub(crate) const VALUE_COLUMN: &str = "value";
const FORMAT_PROPERTY: &str = "highwater.format";
const COLUMNS_PROPERTY: &str = "highwater.columns";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Format {
    /// The value's bytes, in `kafka_value`.
    Raw,
    /// The value's text in `value`, and these parts of it.
    Json(Vec<DeclaredColumn>),
    /// A column for each field of the schema that the value names.
    Schema,
}

impl Format {
    pub fn name(&self) -> &'static str {
        match self {
            Self::Raw => "raw",
            Self::Json(_) => "json",
            Self::Schema => "schema",
        }
    }

    /// Returns the schema of a new table. Fails if declared columns have names that they cannot have, or are too many.
    pub fn first_schema(&self) -> Result<Schema, String> {
        let schema = Schema { id: 0, fields: kafka::fields() };
        let last_field_id = schema.field_ids().into_iter().max().expect("it has fields");
        let kafka_columns = Columns { schema, last_field_id };

        let columns = kafka_columns.widened(&self.fields()?)?;
        Ok(columns.schema)
    }

    pub fn to_properties(&self) -> BTreeMap<String, String> {
        let mut properties = BTreeMap::from([(FORMAT_PROPERTY.to_owned(), self.name().to_owned())]);
        if let Self::Json(columns) = self {
            let columns: serde_json::Value = columns.iter().map(ToString::to_string).collect();
            properties.insert(COLUMNS_PROPERTY.to_owned(), columns.to_string());
        }
        properties
    }

    /// Reads the format from a table's properties. Returns `None` for a table that is not an archive.
    pub fn from_properties(properties: &BTreeMap<String, String>) -> Result<Option<Self>, String> {
        let Some(name) = properties.get(FORMAT_PROPERTY) else { return Ok(None) };
        let format = match name.as_str() {
            "raw" => Self::Raw,
            "schema" => Self::Schema,
            "json" => {
                let json = properties.get(COLUMNS_PROPERTY).map_or("[]", String::as_str);
                let columns = parse_columns(json).map_err(|why| invalid_property(COLUMNS_PROPERTY, &why))?;
                Self::Json(columns)
            }
            other => return Err(invalid_property(FORMAT_PROPERTY, &format!("{other:?} is no format"))),
        };
        Ok(Some(format))
    }

    /// Returns the columns that it has before any record, beside `kafka_*`.
    pub(super) fn fields(&self) -> Result<Vec<(String, Outline)>, String> {
        let Self::Json(columns) = self else { return Ok(Vec::new()) };
        let mut names = json_names();
        let mut fields = vec![(VALUE_COLUMN.to_owned(), Outline::Json)];
        for column in columns {
            let name = names.choose(&column.name, &Type::String);
            if name != column.name {
                return Err(format!(
                    "the name {:?} belongs to another column, if case is ignored, or to Iceberg; choose another, as in {}",
                    column.name,
                    DeclaredColumn { name, ..column.clone() }
                ));
            }
            fields.push((name, column.outline.clone()));
        }
        Ok(fields)
    }
}

/// Returns the names that no declared column can have.
pub(super) fn json_names() -> Names {
    let mut names = Names::reserved();
    names.insert(VALUE_COLUMN, &Type::String);
    names
}

fn invalid_property(property: &str, why: &str) -> String {
    format!("the table's property {property} is not valid: {why}; undo its change, or use a newer Highwater")
}

fn parse_columns(json: &str) -> Result<Vec<DeclaredColumn>, String> {
    let texts: Vec<String> = serde_json::from_str(json).map_err(|error| error.to_string())?;
    texts.iter().map(|text| text.parse()).collect()
}
