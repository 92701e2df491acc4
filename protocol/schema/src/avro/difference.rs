//! What a comparison finds between a reader and a writer, and its words for the author of the new schema.

use std::sync::Arc;

use super::types::{Field, Kind, Type, TypeId, branches, describe, list};
use crate::{Problem, Role};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Pair {
    pub reader: TypeId,
    pub writer: TypeId,
}

/// The types of the reader's and the writer's schema in a comparison, and which of the two is the new schema.
pub(super) struct Sides<'a> {
    pub reader: &'a [Arc<Type>],
    pub writer: &'a [Arc<Type>],
    pub role: Role,
}

pub(super) enum Difference<'a> {
    /// The reader's type cannot read these union branches of the writer.
    Type {
        pair: Pair,
        unread: Vec<TypeId>,
    },
    Name(Pair),
    Size {
        reader: usize,
        writer: usize,
    },
    /// The reader's enum lacks these symbols, and has no default.
    Symbols(Vec<&'a String>),
    /// The writer lacks this field of the reader.
    NoDefault(&'a Field),
    /// A field of the reader matches both these fields of the writer.
    TwoSources(&'a Field, &'a Field),
    Logical(Pair),
}

impl<'a> Sides<'a> {
    /// Returns the reader's type and the writer's.
    pub(super) fn types(&self, pair: Pair) -> (&'a Type, &'a Type) {
        (&self.reader[pair.reader], &self.writer[pair.writer])
    }

    pub(super) fn new_of(&self, pair: Pair) -> (&'a [Arc<Type>], TypeId) {
        self.new_and_old((self.reader, pair.reader), (self.writer, pair.writer)).0
    }

    fn new_and_old<T>(&self, reader: T, writer: T) -> (T, T) {
        if self.role == Role::Reader { (reader, writer) } else { (writer, reader) }
    }
}

impl Difference<'_> {
    pub(super) fn is_warning(&self) -> bool {
        matches!(self, Difference::Logical(_))
    }

    pub(super) fn explain(&self, path: String, sides: &Sides<'_>) -> Problem {
        let (what, advice) = match (self, sides.role) {
            (Difference::Type { pair, unread }, _) => explain_type(*pair, unread, sides),
            (Difference::Name(pair), _) => explain_name(*pair, sides),
            (Difference::Logical(pair), _) => explain_logical(*pair, sides),
            (Difference::Size { reader, writer }, _) => {
                let (new, old) = sides.new_and_old(reader, writer);
                (
                    format!("the size is {new} in the new schema and {old} in the old one"),
                    format!("keep the size {old}"),
                )
            }
            (Difference::Symbols(symbols), Role::Reader) => (
                format!("the new schema lacks the symbols {} of the old one", list(symbols.iter())),
                "keep these symbols, or name another symbol as the enum's \"default\"".to_owned(),
            ),
            (Difference::Symbols(symbols), Role::Writer) => (
                format!("the new schema adds the symbols {}, and the old enum has no default", list(symbols.iter())),
                "remove these symbols".to_owned(),
            ),
            (Difference::NoDefault(field), Role::Reader) => (
                "the new schema adds this field without a default".to_owned(),
                format!(
                    "{}; if it is a renamed field, put its old name into \"aliases\"",
                    default_advice(field, sides)
                ),
            ),
            (Difference::NoDefault(field), Role::Writer) => (
                "the new schema lacks this field, and the old one has no default for it".to_owned(),
                format!("keep the field {}", field.name),
            ),
            (Difference::TwoSources(first, other), Role::Reader) => (
                format!("this field of the new schema matches both {} and {} of the old one", first.name, other.name),
                format!("remove its alias {}", other.name),
            ),
            (Difference::TwoSources(first, other), Role::Writer) => (
                format!("this field of the old schema matches both {} and {} of the new one", first.name, other.name),
                format!("rename the field {}", other.name),
            ),
        };
        Problem { path, what, advice }
    }
}

fn explain_type(pair: Pair, unread: &[TypeId], sides: &Sides<'_>) -> (String, String) {
    let (new, old) = sides.new_and_old(describe(sides.reader, pair.reader), describe(sides.writer, pair.writer));
    let (reader, writer) = sides.types(pair);
    let is_partly_read = unread.len() < branches(sides.writer, &pair.writer).len();
    let labels = list(unread.iter().map(|branch| sides.writer[*branch].label()));

    let mut what = format!("the type is {new} in the new schema and {old} in the old one");
    if matches!(writer.kind, Kind::Union(_)) {
        let age = if sides.role == Role::Reader { "new" } else { "old" };
        what.push_str(&format!(", and the {age} schema cannot read {labels}"));
    }

    // A union cannot hold two types of one name, such as a record and the enum that it replaces.
    let is_name_taken = unread.iter().any(|branch| has_name_of(sides.reader, pair.reader, &sides.writer[*branch]));
    let advice = match (sides.role, &reader.kind) {
        (Role::Reader, _) if is_name_taken => format!("keep the type {old}"),
        (Role::Reader, Kind::Union(_)) => format!("add {labels} to the union"),
        (Role::Reader, _) => format!("keep the type {old}, or make it a union that also has {labels}"),
        (Role::Writer, _) if is_partly_read => format!("remove {labels} from the union"),
        (Role::Writer, _) => format!("keep the type {old}"),
    };
    (what, advice)
}

fn explain_name(pair: Pair, sides: &Sides<'_>) -> (String, String) {
    let (reader, writer) = sides.types(pair);
    let (new, old) = sides.new_and_old(reader.label(), writer.label());
    let what = format!("the {} is named {new} in the new schema and {old} in the old one", reader.kind.keyword());

    // An alias without a dot is in the namespace of its type.
    let can_be_alias = sides.role == Role::Reader && (old.contains('.') || !new.contains('.'));
    let alias = if can_be_alias { format!(", or add \"{old}\" to its \"aliases\"") } else { String::new() };
    (what, format!("keep the name {old}{alias}"))
}

fn explain_logical(pair: Pair, sides: &Sides<'_>) -> (String, String) {
    let describe =
        |side: &Type| side.logical.map_or_else(|| format!("plain {}", side.kind.keyword()), |it| it.to_string());
    let (reader, writer) = sides.types(pair);
    let (new, old) = sides.new_and_old(describe(reader), describe(writer));
    (
        format!("the new schema has {new}, and the old one has {old}, so old values get another meaning"),
        format!("keep {old}, and add a field for the new values"),
    )
}

fn default_advice(field: &Field, sides: &Sides<'_>) -> String {
    let first = branches(sides.reader, &field.type_id).first().map(|first| &sides.reader[*first].kind);
    let example = match first {
        Some(Kind::Null) => "null".to_owned(),
        Some(Kind::Boolean) => "false".to_owned(),
        Some(Kind::Int | Kind::Long | Kind::Float | Kind::Double) => "0".to_owned(),
        Some(Kind::String | Kind::Bytes) => "\"\"".to_owned(),
        Some(Kind::Array(_)) => "[]".to_owned(),
        Some(Kind::Map(_)) => "{}".to_owned(),
        Some(Kind::Enum(enumeration)) if !enumeration.symbols.is_empty() => format!("{:?}", enumeration.symbols[0]),
        _ => return "make its type a union with \"null\" first, and add \"default\": null".to_owned(),
    };
    format!("add a default, such as \"default\": {example}")
}

/// Returns whether the type `id`, or one of its union branches, has the same name as `other`.
fn has_name_of(types: &[Arc<Type>], id: TypeId, other: &Type) -> bool {
    let Some(other) = &other.named else { return false };
    let mut names = branches(types, &id).iter().filter_map(|branch| types[*branch].named.as_ref());
    names.any(|named| named.name == other.name)
}
