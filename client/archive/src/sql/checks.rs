//! The SQL that keeps a query from reading null, or a rounded number, where a record has another value.
//!
//! A cell fails only when a query uses it. So the other columns, and rows that a filter has left out, stay readable.

use highwater_iceberg::{Schema, Type};
use highwater_schema::Outline;

use super::script::{quoted_name, quoted_text};
use crate::rows::{DeclaredColumn, kafka};

/// DuckDB macros that detect from `kafka_error` that a cell lacks its value, and fail the query. An error that is not
/// about the timestamp, a header or a column applies to the whole value.
pub(super) const MACROS: &str = r"CREATE OR REPLACE TEMP MACRO highwater_is_misfit(cell, name, errors) AS CASE
  WHEN errors IS NULL THEN false
  WHEN contains(errors, 'column ' || name || ':') OR contains(errors, 'column ' || name || '.')
    OR contains(errors, 'column ' || name || '[') OR regexp_matches(errors, '; and \d+ more$') THEN true
  ELSE cell IS NULL AND NOT regexp_matches(errors, '^((the timestamp|the key of a header) [^;]*(; |$))*(column |$)')
  END;
CREATE OR REPLACE TEMP MACRO highwater_lacking(topic, name, part, position, why) AS error(
  'the column ' || name || ' of ' || topic || ' lacks the value of partition ' || part || ', offset ' || position
  || ': ' || why)";

/// The columns whose cells may differ from their records.
#[derive(Default)]
pub(super) struct Checks {
    /// All columns of the value, if any row has a `kafka_error`.
    with_misfits: Vec<String>,
    late: Vec<LateColumn>,
    /// How to get a column that holds all values.
    advice: &'static str,
}

/// A column of the format `json` that was added to a table, so that only `value` has its cells of older rows.
struct LateColumn {
    name: String,
    /// The column's JSON pointer, as a SQL string literal.
    pointer: String,
    /// The SQL expression that reads the cell from `value`. It yields null if the result might differ from what the
    /// archiver writes.
    cell: String,
}

impl Checks {
    pub(super) fn new(schema: &Schema, has_misfits: bool, late: &[DeclaredColumn], has_table: bool) -> Self {
        let advice = if has_table {
            "The types of a table are fixed: read JSON from the column value, or query the topic without its table"
        } else {
            "--format and --column choose other types"
        };
        let mut checks = Self { advice, ..Self::default() };
        for field in schema.fields.iter().filter(|field| !kafka::NAMES.contains(&field.name.as_str())) {
            if has_misfits {
                checks.with_misfits.push(field.name.clone());
            }
            let column = late.iter().find(|column| column.name() == field.name);
            checks.late.extend(column.map(|column| LateColumn::new(column, &field.kind)));
        }
        checks
    }

    pub(super) fn is_empty(&self) -> bool {
        self.with_misfits.is_empty() && self.late.is_empty()
    }

    pub(super) fn has_late_columns(&self) -> bool {
        !self.late.is_empty()
    }

    /// Wraps the SQL query `rows` so that reading a cell either yields its correct value or raises an error.
    pub(super) fn checked(&self, topic: &str, rows: &str) -> String {
        let filled = self
            .late
            .iter()
            .map(|LateColumn { name, cell, .. }| (name, format!("coalesce({}, {cell})", quoted_name(name))));
        let rows = replaced(filled, rows);

        let late_names = self.late.iter().map(|column| &column.name).filter(|_| self.with_misfits.is_empty());
        let names = self.with_misfits.iter().chain(late_names);
        replaced(names.map(|name| (name, self.checked_cell(topic, name))), &rows)
    }

    fn checked_cell(&self, topic: &str, name: &str) -> String {
        let cell = quoted_name(name);
        let name_text = quoted_text(name);
        let place = format!("{}, {name_text}, kafka_partition, kafka_offset", quoted_text(topic));

        let advice = quoted_text(&format!(
            ". kafka_value has the record, and `where kafka_error is null` leaves out such records. {}",
            self.advice
        ));
        let mut cases = format!(
            "WHEN highwater_is_misfit({cell}, {name_text}, kafka_error) \
             THEN highwater_lacking({place}, kafka_error || {advice})"
        );
        if let Some(LateColumn { pointer, .. }) = self.late.iter().find(|column| column.name == name) {
            let why = quoted_text(&format!("the table got the column later. Read it as value ->> {pointer}"));
            cases += &format!(
                " WHEN {cell} IS NULL AND json_type(value, {pointer}) <> 'NULL' THEN highwater_lacking({place}, {why})"
            );
        }
        format!("CASE {cases} ELSE {cell} END")
    }
}

impl LateColumn {
    fn new(column: &DeclaredColumn, kind: &Type) -> Self {
        let pointer = quoted_text(&column.pointer());
        let text = format!("(highwater_exact(value) ->> {pointer})");
        let cell = match exact_cast(kind) {
            _ if column.outline == Outline::Json => format!("nullif((value -> {pointer})::VARCHAR, 'null')"),
            Some((pattern, target)) => {
                format!("if(regexp_full_match({text}, '{pattern}'), try_cast({text} AS {target}), NULL)")
            }
            None => "NULL".to_owned(),
        };
        Self { name: column.name().to_owned(), pointer, cell }
    }
}

/// Returns the pattern of the texts that DuckDB casts to a type without changing them, and its name for that type.
fn exact_cast(kind: &Type) -> Option<(String, String)> {
    let (pattern, target) = match kind {
        Type::Decimal { precision, scale } => {
            return Some((format!(r"-?\d+(\.\d{{0,{scale}}}0*)?"), format!("DECIMAL({precision}, {scale})")));
        }
        Type::Boolean => ("true|false", "BOOLEAN"),
        Type::Int | Type::Long => (r"-?\d+(\.0+)?", "BIGINT"),
        Type::Float | Type::Double => (r"-?\d{1,15}([.eE].+)?", "DOUBLE"),
        Type::String => ("(?s).*", "VARCHAR"),
        Type::Uuid => (".*", "UUID"),
        Type::Date => (r"\d{4}-\d\d-\d\d", "DATE"),
        Type::Timestamp => (r"\d{4}-\d\d-\d\d[T ][\d:.]+", "TIMESTAMP"),
        Type::Timestamptz => (r"\d{4}-\d\d-\d\d[T ][\d:.]+(Z|[-+][\d:]+)", "TIMESTAMPTZ"),
        _ => return None,
    };
    Some((pattern.to_owned(), target.to_owned()))
}

/// Returns the rows of a query, with other expressions for some columns.
pub(super) fn replaced<'a>(columns: impl Iterator<Item = (&'a String, String)>, rows: &str) -> String {
    let columns: Vec<_> = columns.map(|(name, cell)| format!("{cell} AS {}", quoted_name(name))).collect();
    if columns.is_empty() {
        return rows.to_owned();
    }
    format!("SELECT * REPLACE (\n    {}\n  ) FROM ({rows})", columns.join(",\n    "))
}
