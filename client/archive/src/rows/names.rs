//! The names of columns, and which field of the records each one holds.
//!
//! A column has the name of its field if it can. If not, its comment in the table names the field. The comment also tells JSON text
//! from other strings. So the table alone says where a field goes, whichever schemas came before.

use std::collections::HashSet;

use highwater_iceberg::{Field, Type};

use super::kafka;

/// The table's partition field, and the columns that Iceberg's and Arrow's readers add.
const RESERVED: [&str; 12] = [
    "kafka_timestamp_day",
    "_file",
    "_pos",
    "_deleted",
    "_spec_id",
    "_partition",
    "_row_id",
    "_last_updated_sequence_number",
    "__filename",
    "__fragment_index",
    "__batch_index",
    "__last_in_fragment",
];
const FIELD_NOTE: &str = "The field ";
const JSON_NOTE: &str = "JSON text";

/// The names in one struct, in lower case, since most readers ignore case.
#[derive(Default)]
pub(super) struct Names {
    all: HashSet<String>,
    /// The names of the nested columns, used to avoid ambiguous names: Iceberg cannot distinguish a column `a.b` from
    /// the field `b` of a column `a`. `before_dots` has the `a` of each name with a dot.
    nested: HashSet<String>,
    before_dots: HashSet<String>,
    /// Reserved names, which are never generated for another field.
    kept_free: HashSet<String>,
}

impl Names {
    /// Returns the names that are reserved at the top level of a table.
    pub(super) fn reserved() -> Self {
        let mut names = Self::default();
        names.all.extend(RESERVED.map(str::to_owned));
        for field in &kafka::fields() {
            names.insert(&field.name, &field.kind);
        }
        names
    }

    pub(super) fn insert(&mut self, name: &str, kind: &Type) {
        let name = name.to_lowercase();
        self.before_dots.extend(before_dots(&name).map(str::to_owned));
        if is_nested(kind) {
            self.nested.insert(name.clone());
        }
        self.all.insert(name);
    }

    pub(super) fn is_free(&self, name: &str, kind: &Type) -> bool {
        let name = name.to_lowercase();
        let is_ambiguous = (is_nested(kind) && self.before_dots.contains(&name))
            || before_dots(&name).any(|start| self.nested.contains(start));
        !(name.is_empty() || is_ambiguous || self.all.contains(&name))
    }

    pub(super) fn keep_free(&mut self, names: impl Iterator<Item = String>) {
        self.kept_free.extend(names.map(|name| name.to_lowercase()));
    }

    /// Claims and returns the name `wanted` for a column, or a similar name if that one is not free.
    pub(super) fn choose(&mut self, wanted: &str, kind: &Type) -> String {
        let cut = &wanted[..wanted.floor_char_boundary(crate::limits::COLUMN_NAME_BYTES)];
        let name = if self.is_free(cut, kind) { cut.to_owned() } else { self.make_up(cut, kind) };
        self.insert(&name, kind);
        name
    }

    /// Returns a free name without dots, with a number if it needs one.
    fn make_up(&self, wanted: &str, kind: &Type) -> String {
        let plain = wanted.replace('.', "_");
        let mut name = plain.clone();
        let mut number = 2;
        while self.kept_free.contains(&name.to_lowercase()) || !self.is_free(&name, kind) {
            name = format!("{plain}_{number}");
            number += 1;
        }
        name
    }
}

/// Returns the comment of the column `name`, which holds the field `source`.
pub(super) fn comment(name: &str, source: &str, is_json: bool) -> Option<String> {
    let quoted = serde_json::Value::from(source);
    match (name == source, is_json) {
        (true, false) => None,
        (true, true) => Some(JSON_NOTE.to_owned()),
        (false, false) => Some(format!("{FIELD_NOTE}{quoted}")),
        (false, true) => Some(format!("{FIELD_NOTE}{quoted}, as {JSON_NOTE}")),
    }
}

/// Returns the field that a column holds, or `None` for the columns `kafka_*`.
pub(crate) fn source(column: &Field, is_at_top: bool) -> Option<String> {
    if is_at_top && kafka::NAMES.contains(&&*column.name) {
        return None;
    }
    let quoted = column.doc.as_deref().and_then(|doc| doc.strip_prefix(FIELD_NOTE));
    Some(quoted.and_then(split_quoted).map_or_else(|| column.name.clone(), |(name, _)| name))
}

/// Returns whether the strings of a column are JSON, or `None` if somebody has replaced its comment.
pub(super) fn holds_json(column: &Field) -> Option<bool> {
    match column.doc.as_deref() {
        None => Some(false),
        Some(doc) if doc == JSON_NOTE || doc.starts_with(FIELD_NOTE) => Some(doc.ends_with(JSON_NOTE)),
        Some(_) => None,
    }
}

/// Returns the JSON string at the start of `text`, and the rest.
pub(super) fn split_quoted(text: &str) -> Option<(String, &str)> {
    let mut strings = serde_json::Deserializer::from_str(text).into_iter();
    let string = strings.next()?.ok()?;
    Some((string, &text[strings.byte_offset()..]))
}

fn before_dots(name: &str) -> impl Iterator<Item = &str> {
    name.match_indices('.').map(|(position, _)| &name[..position])
}

fn is_nested(kind: &Type) -> bool {
    matches!(kind, Type::Struct(_) | Type::List(_) | Type::Map { .. })
}
