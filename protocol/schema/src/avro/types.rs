//! The types of a schema.

use std::collections::HashMap;
use std::sync::Arc;

use super::logical::Logical;
use super::name::Name;
use crate::json::Json;

/// An index into the types of a schema.
pub(super) type TypeId = usize;

/// The attributes that the grammar does not name, such as `logicalType` and `connect.name`, in their order.
pub(super) type Attributes = Vec<(String, Json)>;

#[derive(Debug, PartialEq)]
pub(super) struct Type {
    pub kind: Kind,
    /// The name and related attributes, which only a record, an enum and a fixed have.
    pub named: Option<Box<Named>>,
    pub logical: Option<Logical>,
    pub attributes: Attributes,
    /// Whether the type is a union of several records or maps. JSON cannot tell those apart, so each stands in a
    /// wrapper that names it: `{"shop.Order": {…}}`.
    pub has_wrappers: bool,
}

#[derive(Debug, PartialEq)]
pub(super) enum Kind {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Fixed(usize),
    Array(TypeId),
    Map(TypeId),
    /// A union of these branches, none of which is a union itself.
    Union(Vec<TypeId>),
    Enum(Box<Enum>),
    Record(Box<Record>),
}

#[derive(Debug, PartialEq)]
pub(super) struct Named {
    pub name: Name,
    pub aliases: Vec<Name>,
    pub doc: Option<String>,
}

#[derive(Debug, PartialEq)]
pub(super) struct Enum {
    pub symbols: Vec<String>,
    pub indexes: HashMap<String, usize>,
    pub default: Option<String>,
}

#[derive(Debug, PartialEq)]
pub(super) struct Record {
    pub fields: Vec<Field>,
    pub indexes: HashMap<String, usize>,
    /// Whether the record was declared with the type `error`, which is a record in all else.
    pub is_error: bool,
}

#[derive(Debug, PartialEq)]
pub(super) struct Field {
    pub name: String,
    /// The text before the field's value in JSON: `"name":`, with a comma unless it is the first field.
    pub json_key: String,
    pub type_id: TypeId,
    pub default: Option<Json>,
    pub doc: Option<String>,
    /// The field's sort order; `None` for `ascending`.
    pub order: Option<&'static str>,
    pub aliases: Vec<String>,
    pub attributes: Attributes,
}

impl Kind {
    pub(super) fn primitive(keyword: &str) -> Option<Kind> {
        Some(match keyword {
            "null" => Kind::Null,
            "boolean" => Kind::Boolean,
            "int" => Kind::Int,
            "long" => Kind::Long,
            "float" => Kind::Float,
            "double" => Kind::Double,
            "bytes" => Kind::Bytes,
            "string" => Kind::String,
            _ => return None,
        })
    }

    pub(super) fn keyword(&self) -> &'static str {
        match self {
            Kind::Null => "null",
            Kind::Boolean => "boolean",
            Kind::Int => "int",
            Kind::Long => "long",
            Kind::Float => "float",
            Kind::Double => "double",
            Kind::Bytes => "bytes",
            Kind::String => "string",
            Kind::Fixed(_) => "fixed",
            Kind::Array(_) => "array",
            Kind::Map(_) => "map",
            Kind::Union(_) => "union",
            Kind::Enum(_) => "enum",
            Kind::Record(_) => "record",
        }
    }
}

impl Type {
    pub(super) fn plain(kind: Kind) -> Type {
        Type { kind, named: None, logical: None, attributes: Vec::new(), has_wrappers: false }
    }

    /// Returns the type's full name, or else its keyword. No two branches of a union have the same.
    pub(super) fn label(&self) -> String {
        self.named.as_ref().map_or_else(|| self.kind.keyword().to_owned(), |named| named.name.to_string())
    }

    /// Returns the type's name without the namespace, or else its keyword.
    pub(super) fn simple_name(&self) -> &str {
        self.named.as_ref().map_or(self.kind.keyword(), |named| &named.name.simple)
    }

    pub(super) fn is_object(&self) -> bool {
        matches!(self.kind, Kind::Record(_) | Kind::Map(_))
    }

    pub(super) fn is_primitive(&self) -> bool {
        self.named.is_none() && !matches!(self.kind, Kind::Array(_) | Kind::Map(_) | Kind::Union(_))
    }
}

/// Returns the branches of a union, and any other type as its own only branch.
pub(super) fn branches<'a>(types: &'a [Arc<Type>], id: &'a TypeId) -> &'a [TypeId] {
    match &types[*id].kind {
        Kind::Union(branches) => branches,
        _ => std::slice::from_ref(id),
    }
}

/// Whether a union has several branches beside null.
pub(super) fn has_choice(types: &[Arc<Type>], branches: &[TypeId]) -> bool {
    branches.iter().filter(|branch| !matches!(types[**branch].kind, Kind::Null)).nth(1).is_some()
}

/// Sets [`Type::has_wrappers`]. A union may stand before the definitions of its branches, so this comes after parsing.
pub(super) fn mark_wrappers(types: &mut [Arc<Type>]) {
    for id in 0..types.len() {
        let objects = branches(types, &id).iter().filter(|branch| types[**branch].is_object()).count();
        Arc::get_mut(&mut types[id]).expect("types are shared only when they are complete").has_wrappers = objects > 1;
    }
}

/// Describes a type for an error message, such as `array of string`.
pub(super) fn describe(types: &[Arc<Type>], id: TypeId) -> String {
    match &types[id].kind {
        Kind::Union(branches) => format!("[{}]", list(branches.iter().map(|branch| types[*branch].label()))),
        Kind::Array(items) => format!("array of {}", describe(types, *items)),
        Kind::Map(values) => format!("map of {}", describe(types, *values)),
        kind if types[id].named.is_some() => format!("{} {}", kind.keyword(), types[id].label()),
        kind => kind.keyword().to_owned(),
    }
}

/// Joins the first ten items with commas for an error message, and says how many more there are.
pub(super) fn list(items: impl ExactSizeIterator<Item = impl ToString>) -> String {
    const SHOWN: usize = 10;
    let hidden = items.len().saturating_sub(SHOWN);
    let shown = items.take(SHOWN).map(|item| item.to_string()).collect::<Vec<_>>().join(", ");
    if hidden == 0 { shown } else { format!("{shown} and {hidden} more") }
}
