//! All that a table knows of why a query over it may not be right.

use highwater_iceberg::Table;

use crate::archiver::{MISSED_TOMBSTONES, stored_format};
use crate::error::Result;
use crate::rows::{DeclaredColumn, Format, kafka};

/// Returns a warning for each reason why the table's rows may differ from the topic's records.
pub async fn caveats(table: &Table) -> Result<Vec<String>> {
    let mut caveats = Vec::new();
    if table.offsets().is_some_and(|offsets| !offsets.lost.is_empty()) {
        caveats.push("the table lacks records that were unreadable, or deleted before they were archived".to_owned());
    }
    if table.offsets().is_some_and(|offsets| offsets.repeats) {
        caveats.push("the table also has the rows of a log that was truncated or replaced".to_owned());
    }
    if let Some(time) = table.properties().get(MISSED_TOMBSTONES) {
        caveats.push(format!(
            "compaction may have removed tombstones before they were archived at {time}, so the table may keep keys \
             that were deleted: for the present keys, query the topic without the table"
        ));
    }

    match table.check_no_catalog().await {
        Err(highwater_iceberg::Error::Invalid(why)) => {
            caveats.push(format!("the query does not see a catalog's commits: {why}"))
        }
        checked => checked?,
    }
    if let Some(id) = table.foreign_change() {
        caveats.push(format!(
            "another program has changed rows of the table in snapshot {id}, so they may differ from the topic's"
        ));
    }

    // Such a table gets its columns with its first records. Other late fields were not in the older records.
    let first_id = table.first_schema_id().map(|id| id.max(1));
    if stored_format(table)? == Format::Schema && is_late(table, first_id, kafka::DECODED_KEY) {
        caveats.push(format!(
            "the column {} was added later, and is null in older rows: there, only kafka_key has the keys",
            kafka::DECODED_KEY
        ));
    }
    Ok(caveats)
}

/// Returns the declared columns that the oldest rows of a table lack.
pub(super) fn late_columns(table: &Table) -> Result<Vec<DeclaredColumn>> {
    let Format::Json(mut columns) = stored_format(table)? else { return Ok(Vec::new()) };
    let first_id = table.first_schema_id();
    columns.retain(|column| is_late(table, first_id, column.name()));
    Ok(columns)
}

/// Whether the table has a column that an earlier schema lacks.
fn is_late(table: &Table, schema_id: Option<i32>, name: &str) -> bool {
    let Some(earlier) = schema_id.and_then(|id| table.schema_by_id(id)) else { return false };
    let field = table.schema().fields.iter().find(|field| field.name == name);
    field.is_some_and(|field| earlier.fields.iter().all(|old| old.id != field.id))
}
