//! Reads a file to its end without sending anything, so that a mistake in it leaves the topic as it was.

use highwater_common::record::CliRecord;
use highwater_common::wording;
use serde_json::{Value, json};

use super::encoding::Encoders;
use super::fit::TopicChecks;
use super::{ProduceArguments, next_record, with_arguments};
use crate::failure::Failure;
use crate::input::{Plan, Records};
use crate::output;

/// The number of records of each file that a dry run shows. Their keys and values are shortened.
const SHOWN_RECORDS: usize = 5;
const SHOWN_CHARACTERS: usize = 2_000;
/// What the producer adds to the size of a record, and of each header.
const OVERHEAD_BYTES: usize = 48;

pub(super) struct Checker<'a, 'b> {
    pub arguments: &'a ProduceArguments,
    pub encoders: Option<&'a mut Encoders>,
    /// The checks against the topics' settings. It is `None` in a dry run that could not reach a cluster.
    pub topics: Option<&'a mut TopicChecks<'b>>,
    pub max_record_bytes: usize,
}

impl Checker<'_, '_> {
    /// Validates all records of a file before any is sent. A dry run also prints a preview of them.
    pub(super) async fn check(&mut self, records: &mut Records<'_>) -> Result<(), Failure> {
        let mut input = records.read()?;
        if let Some(plan) = &records.plan
            && self.encoders.is_none()
            && !self.arguments.dry_run
            && plan.proves_records(self.unchecked_bytes().await?)
        {
            return Ok(());
        }

        let mut first_records = Vec::new();
        let mut count = 0_u64;
        while let Some((record, _)) = next_record(self.arguments, &mut input)? {
            if self.arguments.dry_run && first_records.len() < SHOWN_RECORDS {
                first_records.push(record.clone());
            }
            self.check_record(record).await.map_err(|failure| failure.about(input.line_name()))?;
            count += 1;
        }

        match (self.arguments.dry_run, self.arguments.json) {
            (false, _) => Ok(()),
            (true, true) => output::object(&preview_object(records, &first_records, count)),
            (true, false) => print_preview(records, &first_records, count),
        }
    }

    /// Returns the combined size of key and value up to which a record is certain to be accepted, and so needs no
    /// check.
    async fn unchecked_bytes(&mut self) -> Result<usize, Failure> {
        let empty = with_arguments(self.arguments, CliRecord::default());
        let mut bytes = self.max_record_bytes;
        if let Some(topics) = &mut self.topics {
            bytes = bytes.min(topics.unchecked_bytes(&empty).await?);
        }
        Ok(bytes.saturating_sub(size(&empty)))
    }

    async fn check_record(&mut self, mut record: CliRecord) -> Result<(), Failure> {
        if record.topic.is_empty() {
            return Err(Failure::error("the record names no topic: name one in place of -"));
        }
        if let Some(encoders) = &mut self.encoders {
            match encoders.encode(&mut record).await {
                // A copy may get the context of its schemas with the settings of its source.
                Err(Failure::NotFound(_)) if self.arguments.create && record.offset.is_some() => self.encoders = None,
                encoded => encoded?,
            }
        }
        let bytes = size(&record);
        let limit = self.max_record_bytes;
        if bytes > limit {
            return Err(Failure::Error(format!(
                "the record has {bytes} bytes, but max.request.size allows {limit}: raise that setting with -X"
            )));
        }
        if let Some(topics) = &mut self.topics {
            topics.check(&record).await?;
        }
        Ok(())
    }
}

pub(super) fn size(record: &CliRecord) -> usize {
    let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
    let headers =
        record.headers.iter().map(|header| header.key.len() + length(header.value.as_deref()) + OVERHEAD_BYTES);
    headers.sum::<usize>() + length(record.key.as_deref()) + length(record.value.as_deref()) + OVERHEAD_BYTES
}

fn preview_object(records: &Records<'_>, first_records: &[CliRecord], count: u64) -> Value {
    let columns = records.plan.iter().flat_map(Plan::columns).map(|(name, kind)| json!({ "name": name, "type": kind }));
    let first_records = first_records.iter().map(|record| {
        json!({ "timestamp": record.timestamp, "key": record.key.as_deref().map(shown), "value": record.value.as_deref().map(shown) })
    });
    json!({
        "file": &*records.file.name,
        "dry_run": true,
        "records": count,
        "columns": Value::from_iter(columns),
        "first_records": Value::from_iter(first_records),
    })
}

fn print_preview(records: &Records<'_>, first_records: &[CliRecord], count: u64) -> Result<(), Failure> {
    if let Some(plan) = &records.plan {
        let columns: Vec<_> = plan.columns().map(|(name, kind)| vec![name.to_owned(), kind.to_owned()]).collect();
        output::table(&["COLUMN", "TYPE"], &columns)?;
        output::line("")?;
    }

    let mut rows = Vec::new();
    for record in first_records {
        let cells =
            [record.timestamp.map(output::time), record.key.as_deref().map(shown), record.value.as_deref().map(shown)];
        rows.push(cells.map(|cell| cell.unwrap_or_else(|| "-".to_owned())).to_vec());
    }
    output::table(&["TIMESTAMP", "KEY", "VALUE"], &rows)?;
    output::line(&format!("would produce {} of {}", wording::count(count, "record"), records.file.name))
}

fn shown(bytes: &[u8]) -> String {
    output::shortened(&String::from_utf8_lossy(bytes), SHOWN_CHARACTERS)
}
