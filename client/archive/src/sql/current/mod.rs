//! The query for the current rows of a database's table, from Debezium's change events.
//!
//! `history.sql` finds the events of each row that still exists, in the same way for all formats. A format supplies expressions
//! for the parts of an event. A cell that may be wrong fails the queries that use it, or is the subject of a warning.

mod caveat;
mod json;
mod json_column;
mod schema;

pub(super) use json::JsonEvents;
pub(super) use schema::changes_of_columns;

use super::script::{quoted_name, quoted_text};
use crate::limits;

/// The DuckDB macros that the query for current rows uses.
pub(super) const MACROS: &str = include_str!("macros.sql");
/// The key of a record, from its bytes.
const UNDECODED_KEY: &str = "highwater_key(kafka_key, has_schema_ids)";

/// Expressions of SQL for the parts of an event.
pub(super) struct Changes {
    /// The SQL expression for an event's envelope: a struct of `op` and `source`.
    envelope: String,
    /// The SQL expression for an event's key: a struct of `names` and `cells`.
    key: String,
    is_key_decoded: &'static str,
    /// The row's cell in the column `name`, as a key would have it.
    key_cell: String,
    /// The columns of a record that hold the row.
    row_source: &'static str,
    /// What the cells are read from, and `about`, which the newest event of a row gives to [`Column::typed`].
    row_parts: String,
    columns: Vec<Column>,
    /// Why the view may differ from the table.
    pub(super) caveats: Vec<String>,
}

struct Column {
    name: String,
    /// The SQL expression for the column's cell in one event.
    cell: String,
    /// The SQL expression for the column's typed value in the view, computed from the [`newest_cell`].
    typed: String,
}

impl Changes {
    /// Returns the SQL query for the current rows of the database table. `repeats` says that `records` come from two
    /// logs, whose offsets cannot be compared.
    pub(super) fn query(&self, records: &str, repeats: bool) -> String {
        let history = format!(
            include_str!("history.sql"),
            // The topic may have the name of a step.
            records = format!("temp.main.{records}"),
            envelope = self.envelope,
            key = self.key,
            is_key_decoded = self.is_key_decoded,
            key_cell = self.key_cell,
            row_source = self.row_source,
            log_order = if repeats { "(coalesce(kafka_timestamp, '-infinity'), kafka_offset)" } else { "kafka_offset" },
            max_key_updates = limits::KEY_UPDATES,
        );

        let mut cells = Vec::new();
        let mut columns = Vec::new();
        for (index, Column { name, cell, typed }) in self.columns.iter().enumerate() {
            let newest = newest_cell(index);
            cells.push(format!("highwater_newest({cell}, recency) AS {newest}"));
            columns.push(format!("highwater_known({newest}, {}, {typed}) AS {}", quoted_text(name), quoted_name(name)));
        }
        let cells = cells.join(",\n      ");
        let columns = columns.join(",\n    ");
        let row_parts = &self.row_parts;

        // DuckDB computes all columns of a query that begins with WITH. Outside it, a query pays for only those that it uses,
        // and fails at only those.
        format!(
            "SELECT {columns}
  FROM (
    SELECT arg_max_null(about, recency) AS about,
      {cells}
    FROM (SELECT survivor, recency, {row_parts} FROM ({history}))
    GROUP BY survivor
  )"
        )
    }
}

/// Names a row's newest cell in a column, apart from those that an update has left out.
fn newest_cell(index: usize) -> String {
    format!("highwater_cell_{index}")
}
