//! The columns of a table, and how they grow with the records' schemas.
//!
//! A change only adds optional fields, or widens a number as Iceberg allows. So all older files stay readable.

use std::collections::HashMap;

use highwater_iceberg::{Field, Schema, Type};
use highwater_schema::{Meaning, Outline};

use super::names::{self, Names};
use super::{kafka, leaves, meanings};
use crate::limits;

pub(crate) const DECIMAL_DIGITS: u32 = 38;
/// Parquet has no struct without fields, so such a struct gets this one, which is always null.
const PLACEHOLDER: &str = "_empty";

#[derive(Clone, Debug)]
pub(super) struct Columns {
    pub schema: Schema,
    pub last_field_id: i32,
}

impl Columns {
    /// Returns a copy of the columns, with columns added or widened to hold these fields as far as their types allow.
    pub(super) fn widened(&self, wanted: &[(String, Outline)]) -> Result<Self, String> {
        let mut wider = self.clone();
        widen_struct(&mut wider.schema.fields, wanted, true, &mut wider.last_field_id);

        let count = wider.count();
        let limit = limits::COLUMNS;
        if count > limit && count > self.count() {
            return Err(format!("the table would have {count} columns, and the limit is {limit}"));
        }
        Ok(wider)
    }

    fn count(&self) -> usize {
        self.schema.fields.iter().map(leaves::count).sum::<usize>().saturating_sub(kafka::LEAVES)
    }
}

/// Returns the type of a column that is not nested.
pub(super) fn scalar_type(outline: &Outline) -> Option<Type> {
    Some(match *outline {
        Outline::Boolean => Type::Boolean,
        Outline::Int => Type::Int,
        Outline::Long => Type::Long,
        Outline::Float => Type::Float,
        Outline::Double => Type::Double,
        Outline::Decimal { precision, scale } => Type::Decimal { precision, scale },
        Outline::Date => Type::Date,
        Outline::Time => Type::Time,
        Outline::Timestamp => Type::Timestamptz,
        Outline::LocalTimestamp => Type::Timestamp,
        Outline::String | Outline::Json => Type::String,
        Outline::Uuid => Type::Uuid,
        Outline::Bytes => Type::Binary,
        Outline::Annotated(_, meaning) => meanings::column_type(meaning),
        Outline::List(_) | Outline::Map(..) | Outline::Struct(_) => return None,
    })
}

/// Whether a column of the type `wide` holds all values of the type `narrow`.
pub(super) fn holds(wide: &Type, narrow: &Type) -> bool {
    match (wide, narrow) {
        (Type::Long, Type::Int) | (Type::Double, Type::Float) => true,
        (Type::Decimal { precision, scale }, Type::Decimal { precision: fewer, scale: same }) => {
            precision >= fewer && scale == same
        }
        _ => wide == narrow,
    }
}

/// Replaces the types that Iceberg or Spark lacks.
pub(super) fn make_storable(outline: &mut Outline) {
    match outline {
        Outline::Decimal { precision, scale } if *precision > DECIMAL_DIGITS => {
            *outline = Outline::Annotated(Outline::Json.into(), Meaning::Decimal { scale: Some(*scale) });
        }
        Outline::Time => *outline = Outline::Annotated(Outline::Time.into(), Meaning::Time { digits: 0 }),
        Outline::List(inner) | Outline::Map(_, inner) => make_storable(inner),
        Outline::Struct(fields) => fields.iter_mut().for_each(|(_, field)| make_storable(field)),
        _ => {}
    }
}

/// Whether a column of the type `kind` stores values of this outline as JSON text, or as a list or map of JSON text.
pub(super) fn ends_in_json(outline: &Outline, kind: &Type) -> bool {
    match (as_stored(outline, kind), kind) {
        (Outline::List(inner), Type::List(field)) | (Outline::Map(_, inner), Type::Map { value: field, .. }) => {
            ends_in_json(inner, &field.kind)
        }
        (other, _) => *other == Outline::Json,
    }
}

/// Returns an outline without its logical type if the column, of the type `kind`, was created without that.
pub(super) fn as_stored<'a>(outline: &'a Outline, kind: &Type) -> &'a Outline {
    match outline {
        // Its base64 may look like a number.
        Outline::Annotated(_, Meaning::Decimal { .. }) if *kind == Type::Double => outline,
        Outline::Annotated(plain, meaning) if !holds(&meanings::column_type(*meaning), kind) => plain,
        _ => outline,
    }
}

fn widen_struct(fields: &mut Vec<Field>, wanted: &[(String, Outline)], is_top: bool, last_id: &mut i32) {
    let mut names = if is_top { Names::reserved() } else { Names::default() };
    let mut by_source = HashMap::new();
    for (index, field) in fields.iter().enumerate() {
        names.insert(&field.name, &field.kind);
        if let Some(source) = names::source(field, is_top) {
            by_source.insert(source, index);
        }
    }

    // A name with a number must not take the own name of a later field.
    names.keep_free(wanted.iter().map(|(source, _)| source.clone()));
    for (source, outline) in wanted {
        if let Some(index) = by_source.get(source) {
            widen_type(&mut fields[*index].kind, outline, last_id);
            continue;
        }
        let mut field = new_field("", outline, last_id);
        field.name = names.choose(source, &field.kind);
        field.doc = names::comment(&field.name, source, ends_in_json(outline, &field.kind));
        fields.push(field);
    }
}

fn widen_type(kind: &mut Type, outline: &Outline, last_id: &mut i32) {
    let outline = as_stored(outline, kind);
    match (kind, outline) {
        (Type::Struct(fields), Outline::Struct(wanted)) => widen_struct(fields, wanted, false, last_id),
        // Iceberg does not let the key of a map change.
        (Type::List(inner), Outline::List(wanted)) | (Type::Map { value: inner, .. }, Outline::Map(_, wanted)) => {
            widen_type(&mut inner.kind, wanted, last_id);
        }
        (kind, _) => {
            if let Some(wider) = scalar_type(outline)
                && holds(&wider, kind)
            {
                *kind = wider;
            }
        }
    }
}

fn new_field(name: &str, outline: &Outline, last_id: &mut i32) -> Field {
    *last_id += 1;
    let id = *last_id;
    let kind = match outline {
        Outline::Struct(wanted) if wanted.is_empty() => {
            Type::Struct(vec![new_field(PLACEHOLDER, &Outline::Boolean, last_id)])
        }
        Outline::Struct(wanted) => {
            let mut fields = Vec::new();
            widen_struct(&mut fields, wanted, false, last_id);
            Type::Struct(fields)
        }
        Outline::List(element) => Type::List(new_field("element", element, last_id).into()),
        Outline::Map(key, value) => {
            let key = Field { is_required: true, ..new_field("key", key, last_id) };
            Type::Map { key: key.into(), value: new_field("value", value, last_id).into() }
        }
        scalar => scalar_type(scalar).expect("all others are above"),
    };
    Field::optional(id, name, kind)
}
