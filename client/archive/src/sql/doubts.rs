//! All that a table knows of why a query over it may not be right.

use highwater_common::wording::count;
use highwater_iceberg::Table;

use crate::archiver::{MISSED_TOMBSTONES, stored_format};
use crate::error::Result;
use crate::rows::{Format, kafka};

/// Returns a warning for each doubt.
pub async fn doubts(table: &Table) -> Result<Vec<String>> {
    let mut doubts = Vec::new();
    if table.offsets().is_some_and(|offsets| !offsets.lost.is_empty()) {
        doubts.push("the table lacks records that were deleted before they were archived".to_owned());
    }
    if table.offsets().is_some_and(|offsets| offsets.repeats) {
        doubts.push("the table also has the rows of a log that was truncated or replaced".to_owned());
    }
    if let Some(time) = table.properties().get(MISSED_TOMBSTONES) {
        doubts.push(format!(
            "compaction may have removed tombstones before they were archived at {time}, so the table may keep keys \
             that were deleted: for the present keys, query the topic without the table"
        ));
    }

    match table.check_no_catalog().await {
        Err(highwater_iceberg::Error::Invalid(why)) => {
            doubts.push(format!("the query does not see a catalog's commits: {why}"))
        }
        checked => checked?,
    }
    if let Some(id) = table.foreign_change() {
        doubts.push(format!(
            "another program has changed rows of the table in snapshot {id}, so they may differ from the topic's"
        ));
    }

    let misfits = table.survey(kafka::ERROR).await?.values;
    if misfits > 0 {
        doubts.push(format!(
            "{} in the table did not fit, so some columns are null there: see the column kafka_error",
            count(misfits, "record")
        ));
    }
    doubts.extend(late_columns(table, &stored_format(table)?));
    Ok(doubts)
}

/// A later field of a schema is no such column, since the older records did not have it.
fn late_columns(table: &Table, format: &Format) -> Option<String> {
    let (candidates, source, first_id) = match format {
        Format::Raw => return None,
        Format::Json(columns) => {
            (columns.iter().map(|column| column.name()).collect(), "value", table.first_schema_id()?)
        }
        // Such a table gets its columns with its first records.
        Format::Schema => (vec![kafka::DECODED_KEY], "kafka_key", table.first_schema_id()?.max(1)),
    };
    let first = table.schema_by_id(first_id)?.field_ids();

    let mut names = Vec::new();
    for field in &table.schema().fields {
        if candidates.contains(&field.name.as_str()) && !first.contains(&field.id) {
            names.push(&field.name);
        }
    }
    if names.is_empty() {
        return None;
    }
    Some(format!(
        "the columns {names:?} were added later, and are null in older rows: there, only `{source}` has their values"
    ))
}
