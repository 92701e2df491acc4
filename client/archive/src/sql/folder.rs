//! The temporary files of a query: the table's metadata, and the records after its offsets.

use highwater_iceberg::Table;
use highwater_schema::Renames;

use super::caveats::late_columns;
use super::checks::Checks;
use super::current::{JsonEvents, changes_of_columns};
use super::renames::merged_columns;
use super::script::{Bucket, COLUMNS_FILE, Script};
use crate::Error;
use crate::files::{Writer, last_texts};
use crate::limits::{SAMPLE_BYTES, SAMPLE_EVENTS};
use crate::reader::{Reader, Source, Step};
use crate::rows::{DeclaredColumn, Format, Proposal, VALUE_COLUMN, kafka};

/// A temporary folder, initially empty, that is filled with the files for a SQL query. The caller deletes it.
#[derive(Default)]
pub struct Folder {
    script: Script,
    files: usize,
    /// The rows of those files that have a `kafka_error`.
    misfits: u64,
    /// Number of the table's rows that have a `kafka_error`.
    table_misfits: u64,
    late_columns: Vec<DeclaredColumn>,
    renames: Renames,
    /// The statistics for proposing columns, if the columns are inferred from the values.
    proposal: Option<Proposal>,
    /// The statistics about change events, if the values are JSON and the query may ask for current rows.
    events: Option<JsonEvents>,
    /// Whether the records are added again, after [`Folder::retype`].
    is_second_reading: bool,
}

/// Why the files are incomplete.
#[derive(Debug, thiserror::Error)]
pub enum FolderError {
    #[error(transparent)]
    Read(#[from] Error),
    #[error("the records to read have more bytes than the limit")]
    TooLarge { topic: String },
    #[error("cannot write {path}: {error}")]
    Write { path: String, error: std::io::Error },
}

impl Folder {
    /// Creates the state for filling the folder at the absolute `path` with the data of a topic.
    pub fn new(path: &str, topic: &str) -> Self {
        let script = Script { topic: topic.to_owned(), folder: path.to_owned(), ..Script::default() };
        Self { script, ..Self::default() }
    }

    /// Adds the table as it was loaded. The copy stays readable when an archiver deletes old versions of the metadata.
    pub async fn add_table(&mut self, table: &Table, bucket: Option<Bucket>) -> Result<(), FolderError> {
        self.script.metadata = Some(self.write("table.metadata.json", &table.metadata_json())?);
        self.script.bucket = bucket;
        self.script.repeats = table.offsets().is_some_and(|offsets| offsets.repeats);
        self.table_misfits = table.survey(kafka::ERROR).await.map_err(Error::from)?.values;
        self.late_columns = late_columns(table)?;
        Ok(())
    }

    /// Gives the columns of these renamed fields the values that older records have under their earlier names.
    pub fn follow_renames(&mut self, renames: Renames) {
        self.renames = renames;
    }

    /// Lets the values choose the columns of JSON. Returns those of a sample, which [`Folder::retype`] corrects.
    pub fn propose_columns(&mut self, sample: &[&[u8]]) -> Format {
        Format::Json(self.proposal.insert(Proposal::of(sample)).exact_columns())
    }

    /// Adds all records of a reader that has an end, if their keys, values and headers have at most `max_bytes`.
    pub async fn add_records(
        &mut self,
        source: &Source,
        mut reader: Reader,
        writer: &mut Writer,
        max_bytes: usize,
        count: &dyn Fn(u64),
    ) -> Result<(), FolderError> {
        let mut bytes_left = max_bytes;
        loop {
            let batch = match reader.next().await? {
                Step::Batch(batch) => batch,
                Step::Idle => continue,
                Step::End => return Ok(()),
            };
            for record in batch.iter() {
                let headers = record.headers().flat_map(|(key, value)| [Some(key), value]);
                let bytes: usize =
                    [record.key, record.value].into_iter().chain(headers).flatten().map(<[u8]>::len).sum();
                if bytes > bytes_left {
                    return Err(FolderError::TooLarge { topic: source.topic.clone() });
                }
                bytes_left -= bytes;
                if let Some(value) = record.value.filter(|_| !self.is_second_reading) {
                    self.observe(record.key, value);
                }
            }

            let mut records = batch.iter();
            while source.feed(batch.partition(), &mut records, writer).await? {
                self.add_files(writer)?;
            }
            count(batch.len() as u64);
        }
    }

    /// Gives the views the columns of another writer, too.
    pub fn add_columns(&mut self, writer: &Writer) -> Result<(), FolderError> {
        self.script.changes = changes_of_columns(writer.schema(), writer.drift());
        self.write("more-columns.parquet", &writer.empty_file()).map(drop)
    }

    /// Looks for change events in the format `json`: among the newest rows of the table, and in all records from now on.
    pub async fn watch_for_changes(&mut self, table: Option<&Table>) -> Result<(), Error> {
        let events = self.events.insert(JsonEvents::default());
        let Some(table) = table else { return Ok(()) };

        let mut values = Vec::new();
        for location in table.survey(VALUE_COLUMN).await?.newest_files.iter().rev() {
            // Another engine may have written a file that only DuckDB can read.
            let Ok(file) = table.files().read(location).await else { continue };
            values.splice(..0, last_texts(file, VALUE_COLUMN, SAMPLE_EVENTS).unwrap_or_default());
            if values.len() >= SAMPLE_EVENTS || values.iter().map(String::len).sum::<usize>() >= SAMPLE_BYTES {
                break;
            }
        }
        for value in values {
            events.add(None, value.as_bytes());
        }
        Ok(())
    }

    /// Takes the columns from the topic's newest records, if it has watched for change events and seen none.
    pub async fn sample_changes(&mut self, source: &Source) -> Result<(), Error> {
        if let Some(events) = self.events.as_mut().filter(|events| events.is_empty()) {
            for value in source.sample().await?.values() {
                events.add(None, value);
            }
        }
        Ok(())
    }

    /// If the records need other columns than the writer of this format has, this deletes the files, and gives the
    /// writer columns that hold all values. Returns whether it did: then add the records again.
    pub fn retype(&mut self, writer: &mut Writer, format: &Format, table: Option<&Table>) -> Result<bool, FolderError> {
        let retyped = if let Some(proposal) = &self.proposal {
            let needed = Format::Json(proposal.exact_columns());
            (needed != *format).then(|| Writer::without_table(&needed, None).expect("a proposal is valid"))
        } else if *format == Format::Schema {
            // A writer looks at the values only when they go into a file.
            writer.flush();
            self.add_files(writer)?;
            writer.with_common_types()
        } else {
            None
        };
        let Some(retyped) = retyped else { return Ok(false) };
        *writer = retyped;
        self.is_second_reading = true;

        for number in 1..=std::mem::take(&mut self.files) {
            let path = format!("{}/{}", self.script.folder, records_file(number));
            std::fs::remove_file(&path).map_err(|error| FolderError::Write { path, error })?;
        }
        self.misfits = 0;

        let stored_columns = table.into_iter().flat_map(|table| &table.schema().fields);
        for (stored, column) in stored_columns.zip(&writer.schema().fields) {
            if stored != column {
                self.script.retyped.push(column.name.clone());
            }
        }
        Ok(true)
    }

    /// Adds what the writer still holds, and returns the script for all that was added, and how many records did not fit.
    pub fn finish(mut self, mut writer: Writer) -> Result<(Script, u64), FolderError> {
        writer.flush();
        self.add_files(&mut writer)?;
        if self.script.changes.is_none() {
            self.script.changes = match &self.events {
                Some(events) => events.changes(),
                None => changes_of_columns(writer.schema(), writer.drift()),
            };
        }
        // This gives the views all columns, also if there is no record.
        self.write(COLUMNS_FILE, &writer.empty_file())?;

        self.script.merged = merged_columns(&writer.schema().fields, &self.renames);
        let misfits = self.misfits + self.table_misfits;
        let has_table = self.script.metadata.is_some();
        self.script.checks = Checks::new(writer.schema(), misfits > 0, &self.late_columns, has_table);
        Ok((self.script, misfits))
    }

    fn observe(&mut self, key: Option<&[u8]>, value: &[u8]) {
        if let Some(events) = &mut self.events {
            events.add(key, value);
        }
        if let Some(proposal) = &mut self.proposal {
            proposal.add(value);
        }
    }

    fn add_files(&mut self, writer: &mut Writer) -> Result<(), FolderError> {
        while let Some(file) = writer.take_file() {
            self.files += 1;
            self.misfits += file.errors;
            self.write(&records_file(self.files), &file.bytes)?;
        }
        Ok(())
    }

    fn write(&self, name: &str, bytes: &[u8]) -> Result<String, FolderError> {
        let path = format!("{}/{name}", self.script.folder);
        std::fs::write(&path, bytes).map_err(|error| FolderError::Write { path: path.clone(), error })?;
        Ok(path)
    }
}

fn records_file(number: usize) -> String {
    format!("records-{number:06}.parquet")
}
