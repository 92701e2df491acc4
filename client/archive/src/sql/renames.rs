//! The SQL that gives the column of a renamed field the values that older records have under its earlier names.
//!
//! A table has one column for each name. Without this, a sum over the new name would leave out the older records.

use highwater_iceberg::{Field, Type};
use highwater_schema::Renames;

use super::script::{quoted_name, quoted_text};
use crate::rows::field_of_column;

/// Returns the name and the expression of each column that is, or contains, a renamed field.
pub(super) fn merged_columns(columns: &[Field], renames: &Renames) -> Vec<(String, String)> {
    let merger = Merger { renames, depth: 0 };
    let merged = columns.iter().filter_map(|column| Some((column.name.clone(), merger.field(column, columns, None)?)));
    merged.collect()
}

/// Builds the expressions for one level of nesting. Its methods return `None` for a value that needs no change.
#[derive(Clone, Copy)]
struct Merger<'a> {
    renames: &'a Renames,
    /// The number of enclosing lists and maps, which names the variable for their items.
    depth: usize,
}

impl Merger<'_> {
    /// Returns the expression for a field of the struct `parent`, or for a column of the table.
    fn field(self, field: &Field, siblings: &[Field], parent: Option<&str>) -> Option<String> {
        let access = |field: &Field| match parent {
            Some(parent) => format!("struct_extract({parent}, {})", quoted_text(&field.name)),
            None => quoted_name(&field.name),
        };
        let name = field_of_column(field, parent.is_none())?;
        let earlier_names = self.renames.earlier_names(&name);

        let mut merged = self.value(&access(field), &field.kind);
        for older in siblings {
            if !field_of_column(older, parent.is_none()).is_some_and(|name| earlier_names.contains(name.as_str())) {
                continue;
            }
            let newer_value = merged.unwrap_or_else(|| access(field));
            merged = Some(if can_merge(&field.kind, &older.kind) {
                format!("coalesce({newer_value}, {})", access(older))
            } else {
                let message = quoted_text(&format!(
                    "older records have {name} in the column {0}, whose type differs: read {0} for them, and leave them \
                     out of this query with a condition on {0}",
                    older.name
                ));
                format!("CASE WHEN {} IS NULL THEN {newer_value} ELSE error({message}) END", access(older))
            });
        }
        merged
    }

    /// Returns a SQL expression that rebuilds the nested `value`, so that each field that a schema version has renamed
    /// also has the values from under its earlier names. Returns `None` if no field in it was renamed.
    fn value(self, value: &str, kind: &Type) -> Option<String> {
        let item = format!("highwater_item_{}", self.depth);
        let inner = Self { depth: self.depth + 1, ..self };
        match kind {
            Type::Struct(fields) => self.structure(value, fields),
            Type::List(element) => Some(format!("[{} FOR {item} IN {value}]", inner.value(&item, &element.kind)?)),
            Type::Map { value: entry, .. } => {
                let merged = inner.value(&format!("struct_extract({item}, 'value')"), &entry.kind)?;
                let entry = format!("{{'key': struct_extract({item}, 'key'), 'value': {merged}}}");
                Some(format!("map_from_entries([{entry} FOR {item} IN map_entries({value})])"))
            }
            _ => None,
        }
    }

    fn structure(self, value: &str, fields: &[Field]) -> Option<String> {
        let merged: Vec<_> = fields.iter().map(|field| self.field(field, fields, Some(value))).collect();
        if merged.iter().all(Option::is_none) {
            return None;
        }

        let mut members = Vec::new();
        for (field, merged) in fields.iter().zip(merged) {
            let name = quoted_text(&field.name);
            members.push(format!("{name}: {}", merged.unwrap_or_else(|| format!("struct_extract({value}, {name})"))));
        }
        Some(format!("CASE WHEN {value} IS NOT NULL THEN {{{}}} END", members.join(", ")))
    }
}

/// Whether DuckDB combines values of two types without changing them.
fn can_merge(newer: &Type, older: &Type) -> bool {
    match (newer, older) {
        (Type::Int | Type::Long, Type::Int | Type::Long) | (Type::Double, Type::Int | Type::Float) => true,
        (Type::List(newer), Type::List(older)) => can_merge(&newer.kind, &older.kind),
        (Type::Map { key, value }, Type::Map { key: older_key, value: older_value }) => {
            can_merge(&key.kind, &older_key.kind) && can_merge(&value.kind, &older_value.kind)
        }
        (Type::Struct(newer), Type::Struct(older)) => {
            let is_alike =
                |(newer, older): (&Field, &Field)| newer.name == older.name && can_merge(&newer.kind, &older.kind);
            newer.len() == older.len() && newer.iter().zip(older).all(is_alike)
        }
        _ => newer == older,
    }
}
