//! Whether a schema may follow another.

use std::collections::HashMap;

use crate::{Field, Schema, Type};

/// Whether `new` has all that `old` has, and beyond it only wider types and optional fields with unused ids.
pub(super) fn is_widening(old: &Schema, last_field_id: i32, new: &Schema) -> bool {
    let known = old.field_ids().len();
    let used = new.field_ids().into_iter().filter(|id| *id <= last_field_id).count();
    used == known && fields_widen(&old.fields, &new.fields)
}

fn fields_widen(old: &[Field], new: &[Field]) -> bool {
    let mut added: HashMap<_, _> = new.iter().map(|field| (field.id, field)).collect();
    let keeps_all = old.iter().all(|old| added.remove(&old.id).is_some_and(|new| field_widens(old, new)));
    keeps_all && added.values().all(|field| !field.is_required)
}

fn field_widens(old: &Field, new: &Field) -> bool {
    let type_widens = match (&old.kind, &new.kind) {
        (Type::Int, Type::Long) | (Type::Float, Type::Double) => true,
        (Type::Decimal { precision: old, scale }, Type::Decimal { precision: new, scale: same }) => {
            old <= new && scale == same
        }
        (Type::Struct(old), Type::Struct(new)) => fields_widen(old, new),
        (Type::List(old), Type::List(new)) => field_widens(old, new),
        (Type::Map { key, value: old }, Type::Map { key: new_key, value: new }) => {
            field_widens(key, new_key) && field_widens(old, new)
        }
        (old, new) => old == new,
    };
    type_widens && old.id == new.id && old.name == new.name && (old.is_required || !new.is_required)
}
