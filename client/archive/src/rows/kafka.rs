//! The columns that every table has.

use std::fmt::Write;

use highwater_iceberg::{DAY_COLUMN, Field, Type};

use super::leaves::{Leaves, with_leaves};
use super::record::{NO_TIMESTAMP, Record};
use crate::limits;

pub(crate) const PARTITION: &str = "kafka_partition";
pub(crate) const OFFSET: &str = "kafka_offset";
pub(crate) const TIMESTAMP: &str = DAY_COLUMN;
pub(crate) const VALUE: &str = "kafka_value";
pub(crate) const ERROR: &str = "kafka_error";
/// The name of the column with the decoded key. Only a table whose keys have a schema has this column.
pub(crate) const DECODED_KEY: &str = "kafka_key_decoded";
const KEY: &str = "kafka_key";
const HEADERS: &str = "kafka_headers";
const TOMBSTONE: &str = "kafka_tombstone";
pub(crate) const NAMES: [&str; 8] = [PARTITION, OFFSET, TIMESTAMP, KEY, HEADERS, TOMBSTONE, VALUE, ERROR];
/// The number of Parquet leaf columns for the `kafka_*` columns. `kafka_headers` has two, for key and value.
pub(super) const LEAVES: usize = NAMES.len() + 1;

/// The definition levels of an empty list of headers, and of a header with a null value.
const NO_HEADERS: i16 = 1;
const NULL_HEADER: i16 = 2;

/// The index of the first Parquet leaf of each `kafka_*` column. They are looked up because another program may have
/// reordered the columns.
pub(super) struct KafkaColumns([usize; NAMES.len()]);

pub(super) fn fields() -> Vec<Field> {
    let header = vec![Field::required(10, "key", Type::String), Field::optional(11, "value", Type::Binary)];
    vec![
        Field::required(1, PARTITION, Type::Int),
        Field::required(2, OFFSET, Type::Long),
        Field::optional(3, TIMESTAMP, Type::Timestamptz),
        Field::optional(4, KEY, Type::Binary),
        Field::optional(5, HEADERS, Type::List(Field::required(9, "element", Type::Struct(header)).into())),
        Field::required(6, TOMBSTONE, Type::Boolean),
        Field::optional(7, VALUE, Type::Binary),
        Field::optional(8, ERROR, Type::String),
    ]
}

impl KafkaColumns {
    /// Finds the `kafka_*` columns in a table's schema. Fails if the table was changed so that no record fits.
    pub(super) fn find(table: &[Field]) -> Result<Self, String> {
        let required = table.iter().find(|field| field.is_required && !NAMES.contains(&field.name.as_str()));
        if let Some(Field { name, .. }) = required {
            return Err(format!("the table's column {name:?} is required, and records may lack it; make it optional"));
        }

        let mut leaves = [0; NAMES.len()];
        for (leaf, expected) in leaves.iter_mut().zip(fields()) {
            let column = with_leaves(table, 0).find(|(field, _)| is_alike(field, &expected));
            let Some((_, column_leaves)) = column else {
                let need = if expected.is_required { "required" } else { "optional" };
                return Err(format!(
                    "the table has no {need} column {} of the type {}; if it was renamed or changed, undo that, or else \
                     archive to a new table",
                    expected.name, expected.kind
                ));
            };
            *leaf = column_leaves.start;
        }
        Ok(Self(leaves))
    }

    /// Writes a record's `kafka_*` columns. `errors` are the conversion errors of its value, and `keeps_value` writes
    /// `kafka_value` even if there are none. A column that gets nothing here, such as that of a missing key, becomes
    /// null in [`Leaves::finish_row`].
    pub(super) fn push(&self, record: &Record<'_>, mut errors: Vec<String>, keeps_value: bool, leaves: &mut Leaves) {
        let [partition, offset, timestamp, key, headers, tombstone, value, error] = self.0;
        leaves.push_number(partition, 0, record.partition.into());
        leaves.push_number(offset, 0, record.offset);
        leaves.push_number(tombstone, 0, record.value.is_none().into());
        if let Some(bytes) = record.key {
            leaves.push_bytes(key, 0, bytes);
        }

        // These errors come first, since `kafka_value` does not have what they are about.
        if !push_headers(record, headers, leaves) {
            errors.insert(0, "the key of a header is not UTF-8, so its bytes are written as \\xNN".to_owned());
        }
        match record.valid_timestamp() {
            Some(ms) => leaves.push_number(timestamp, 0, ms * 1_000),
            None if record.timestamp == NO_TIMESTAMP => {}
            None => errors.insert(0, format!("the timestamp {} is outside the years 1 to 9999", record.timestamp)),
        }

        if let Some(bytes) = record.value
            && (keeps_value || !errors.is_empty())
        {
            leaves.push_bytes(value, 0, bytes);
        }
        if !errors.is_empty() {
            leaves.push_bytes(error, 0, joined(&errors).as_bytes());
        }
    }
}

/// Writes a record's headers, and returns whether all their keys are UTF-8. It pushes its own nulls for an empty list
/// or a header without a value, because those of [`Leaves::finish_row`] would make the whole list null.
fn push_headers(record: &Record<'_>, leaf: usize, leaves: &mut Leaves) -> bool {
    if record.headers.is_empty() {
        leaves.push_nulls(leaf..leaf + 2, 0, NO_HEADERS);
    }

    let mut is_text = true;
    for (index, (key, value)) in record.headers.iter().enumerate() {
        let repetition = i16::from(index > 0);
        if str::from_utf8(key).is_ok() {
            leaves.push_bytes(leaf, repetition, key);
        } else {
            leaves.push_bytes(leaf, repetition, key.escape_ascii().to_string().as_bytes());
            is_text = false;
        }
        match value {
            Some(bytes) => leaves.push_bytes(leaf + 1, repetition, bytes),
            None => leaves.push_nulls(leaf + 1..leaf + 2, repetition, NULL_HEADER),
        }
    }
    is_text
}

fn joined(errors: &[String]) -> String {
    let mut text = errors[..errors.len().min(limits::ROW_ERRORS)].join("; ");
    if errors.len() > limits::ROW_ERRORS {
        let _ = write!(text, "; and {} more", errors.len() - limits::ROW_ERRORS);
    }
    text
}

/// Whether two fields have the same name, type and nullability. It ignores comments, and field ids, which a catalog
/// chooses.
fn is_alike(field: &Field, other: &Field) -> bool {
    let has_same_type = match (&field.kind, &other.kind) {
        (Type::List(element), Type::List(other)) => is_alike(element, other),
        (Type::Struct(fields), Type::Struct(others)) => {
            fields.len() == others.len() && fields.iter().zip(others).all(|(field, other)| is_alike(field, other))
        }
        (kind, other) => kind == other,
    };
    has_same_type && field.name == other.name && field.is_required == other.is_required
}
