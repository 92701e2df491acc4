//! The temporary files of a query: the table's metadata, and the records after its offsets.

use highwater_iceberg::Table;

use super::changes::Changes;
use super::script::{Bucket, Script};
use crate::Error;
use crate::archiver::stored_format;
use crate::files::{Writer, last_texts};
use crate::limits::{SAMPLE_BYTES, SAMPLE_RECORDS};
use crate::reader::{Reader, Sample, Source, Step};
use crate::rows::{Format, VALUE_COLUMN};

/// An empty folder that is filled. The caller deletes it.
pub struct Folder {
    script: Script,
    files: usize,
    /// The rows of those files that have a `kafka_error`.
    misfits: u64,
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
    /// `path` is absolute.
    pub fn new(path: &str, topic: &str) -> Self {
        let script = Script { topic: topic.to_owned(), folder: path.to_owned(), ..Script::default() };
        Self { script, files: 0, misfits: 0 }
    }

    /// Adds the table as it was loaded. The copy stays readable when an archiver deletes old versions of the metadata.
    pub fn add_table(&mut self, table: &Table, bucket: Option<Bucket>) -> Result<(), FolderError> {
        self.script.metadata = Some(self.write("table.metadata.json", &table.metadata_json())?);
        self.script.bucket = bucket;
        self.script.repeats = table.offsets().is_some_and(|offsets| offsets.repeats);
        Ok(())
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
        self.script.changes = Changes::of_columns(writer.schema());
        self.write("more-columns.parquet", &writer.empty_file()).map(drop)
    }

    /// Looks whether the values of the format `json` are change events.
    pub fn find_changes(&mut self, sample: &Sample) {
        self.script.changes = Changes::of_values(&sample.values());
    }

    /// The same with the newest rows of a table, unless the topic has had any such events.
    pub async fn find_changes_in_table(&mut self, table: &Table) -> Result<(), Error> {
        if self.script.changes.is_some() || !matches!(stored_format(table)?, Format::Json(_)) {
            return Ok(());
        }
        let mut values = Vec::new();
        for location in table.survey(VALUE_COLUMN).await?.newest_files.iter().rev() {
            // Another engine may have written a file that only DuckDB can read.
            let Ok(file) = table.files().read(location).await else { continue };
            values.splice(..0, last_texts(file, VALUE_COLUMN).unwrap_or_default());
            if values.len() >= SAMPLE_RECORDS || values.iter().map(String::len).sum::<usize>() >= SAMPLE_BYTES {
                break;
            }
        }
        self.script.changes = Changes::of_values(&values.iter().map(String::as_bytes).collect::<Vec<_>>());
        Ok(())
    }

    /// Adds what the writer still holds, and returns the script for all that was added, and how many records did not fit.
    pub fn finish(mut self, mut writer: Writer) -> Result<(Script, u64), FolderError> {
        if self.script.changes.is_none() {
            self.script.changes = Changes::of_columns(writer.schema());
        }
        writer.flush();
        self.add_files(&mut writer)?;
        // This gives the views all columns, also if there is no record.
        self.write("columns.parquet", &writer.empty_file())?;
        Ok((self.script, self.misfits))
    }

    fn add_files(&mut self, writer: &mut Writer) -> Result<(), FolderError> {
        while let Some(file) = writer.take_file() {
            self.files += 1;
            self.misfits += file.errors;
            self.write(&format!("records-{:06}.parquet", self.files), &file.bytes)?;
        }
        Ok(())
    }

    fn write(&self, name: &str, bytes: &[u8]) -> Result<String, FolderError> {
        let path = format!("{}/{name}", self.script.folder);
        std::fs::write(&path, bytes).map_err(|error| FolderError::Write { path: path.clone(), error })?;
        Ok(path)
    }
}
