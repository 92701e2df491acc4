//! How the schemas of records have differed from the columns. A table keeps its types, but a query can choose others.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use highwater_iceberg::{Field, Type};
use highwater_schema::Outline;

use super::cast::common_type;
use super::names;

/// How the schemas of the records have differed from the table's columns. Fields are identified by their Iceberg field
/// ids.
#[derive(Clone, Default)]
pub struct Drift {
    /// The types that would hold all values.
    wanted: BTreeMap<i32, Type>,
    /// Whether the columns were already changed to the `wanted` types, and so accept values of other types.
    pub(super) has_common_types: bool,
    /// The fields to which a schema has given another type.
    pub retyped: BTreeSet<i32>,
    /// The fields of a column's struct that a schema has lacked.
    pub lacking: BTreeSet<i32>,
}

impl Drift {
    /// Gives the columns types that hold all values so far. Returns whether any value has asked for that.
    pub(crate) fn apply(&mut self, columns: &mut [Field]) -> bool {
        let mut fields = Vec::from_iter(columns);
        while let Some(field) = fields.pop() {
            if let Some(wanted) = self.wanted.get(&field.id) {
                field.kind = wanted.clone();
            }
            match &mut field.kind {
                Type::Struct(inner) => fields.extend(inner),
                Type::List(inner) => fields.push(inner),
                Type::Map { key, value } => fields.extend([&mut **key, &mut **value]),
                _ => {}
            }
        }
        self.has_common_types = true;
        !self.wanted.is_empty()
    }

    pub(super) fn want(&mut self, column: &Field, kind: &Type) {
        let so_far = self.wanted.get(&column.id).unwrap_or(&column.kind);
        if let Some(common) = common_type(so_far, kind) {
            self.wanted.insert(column.id, common);
        }
    }

    /// Compares the structs at the top of a schema with their columns.
    pub(super) fn note_lacking(&mut self, columns: &[Field], schema: &[(String, Outline)]) {
        for (name, outline) in schema {
            let Outline::Struct(own_fields) = outline else { continue };
            let column = columns.iter().find(|column| column.name == *name);
            let Some(Field { kind: Type::Struct(fields), .. }) = column else { continue };

            let own_names: HashSet<_> = own_fields.iter().map(|(name, _)| name).collect();
            for field in fields {
                if names::source(field, false).is_none_or(|source| !own_names.contains(&source)) {
                    self.lacking.insert(field.id);
                }
            }
        }
    }
}
