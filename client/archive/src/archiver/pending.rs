//! The records and files of the next commit.

use std::collections::BTreeMap;
use std::time::Instant;

use futures_util::future::join_all;
use highwater_client::ConsumerBatch;
use highwater_iceberg::limits::UNCOMMITTED_TIME;
use highwater_iceberg::{DataFile, Files, Offsets, Outcome, Schema, Table};

use super::setup::stored_format;
use super::{Commit, TABLE};
use crate::error::{Error, Result};
use crate::files::{ParquetFile, Writer};
use crate::limits::{COMMIT_FILES, UPLOAD_BYTES, UPLOADS};
use crate::reader::Source;
use crate::retry::RetryPolicy;

/// The records and files collected for the next commit. No snapshot refers to the files yet, so dropping this leaves
/// the table unchanged.
pub(super) struct Pending {
    writer: Writer,
    /// The table's schema that the writer may have widened.
    schema: Schema,
    files: Vec<DataFile>,
    bytes: u64,
    misfits: u64,
    pub(super) records: u64,
    first_upload: Option<Instant>,
}

impl Pending {
    pub(super) fn new(table: &Table) -> Result<Self> {
        let writer = Writer::new(&stored_format(table)?, table.schema(), table.last_field_id());
        let writer = writer.map_err(Error::Contradiction)?;
        Ok(Self {
            writer,
            schema: table.schema().clone(),
            files: Vec::new(),
            bytes: 0,
            misfits: 0,
            records: 0,
            first_upload: None,
        })
    }

    pub(super) fn is_full(&self, commit_bytes: u64) -> bool {
        self.bytes + self.writer.held_bytes() as u64 >= commit_bytes
            || self.files.len() + self.writer.open_days() >= COMMIT_FILES
    }

    /// Whether a stored file would soon be too old for a commit.
    pub(super) fn is_old(&self) -> bool {
        self.first_upload.is_some_and(|time| time.elapsed() >= UNCOMMITTED_TIME / 2)
    }

    /// Adds the records of a batch, and stores the files that get full.
    pub(super) async fn add(&mut self, batch: &ConsumerBatch, source: &Source, table: &mut Table) -> Result<Outcome> {
        self.records += batch.len() as u64;
        let mut records = batch.iter();
        while source.feed(batch.partition(), &mut records, &mut self.writer).await? {
            if self.store_all(table, &source.retry).await? == Outcome::Overtaken {
                return Ok(Outcome::Overtaken);
            }
        }
        Ok(Outcome::Committed)
    }

    /// Stores all files that the writer has, a few at a time.
    async fn store_all(&mut self, table: &mut Table, retry: &RetryPolicy) -> Result<Outcome> {
        loop {
            let files = self.take_files();
            if files.is_empty() {
                return Ok(Outcome::Committed);
            }
            if self.store(&files, table, retry).await? == Outcome::Overtaken {
                return Ok(Outcome::Overtaken);
            }
        }
    }

    /// Writes files of the writer to the table's store. If the writer has new columns, the table gets them first.
    async fn store(&mut self, files: &[ParquetFile], table: &mut Table, retry: &RetryPolicy) -> Result<Outcome> {
        let has_new_columns = self.writer.schema().fields != self.schema.fields;
        if has_new_columns && self.widen_table(table, retry).await? == Outcome::Overtaken {
            return Ok(Outcome::Overtaken);
        }

        let store = table.files();
        let mut left = files.iter().collect();
        retry.run(TABLE, async || self.upload(&mut left, &store).await).await?;
        Ok(Outcome::Committed)
    }

    /// Gives the table the writer's schema.
    async fn widen_table(&mut self, table: &mut Table, retry: &RetryPolicy) -> Result<Outcome> {
        let wider = self.writer.schema();
        let outcome = retry.run(TABLE, async || table.set_schema(wider, &BTreeMap::new()).await).await?;
        // Otherwise the field ids of the files may mean other columns.
        if outcome == Outcome::Overtaken || table.schema().fields != wider.fields {
            return Ok(Outcome::Overtaken);
        }

        let mut added = Vec::new();
        for field in &wider.fields {
            if self.schema.fields.iter().all(|old| old.name != field.name) {
                added.push(field.name.as_str());
            }
        }
        if !added.is_empty() {
            retry.say(&format!("added the columns {added:?} to the table"));
        }
        self.schema = table.schema().clone();
        Ok(Outcome::Committed)
    }

    /// Uploads the files in `left` concurrently. Those that fail stay in `left`, for a retry.
    async fn upload(&mut self, left: &mut Vec<&ParquetFile>, store: &Files) -> highwater_iceberg::Result<()> {
        self.first_upload.get_or_insert_with(Instant::now);
        let files = std::mem::take(left);
        let written =
            join_all(files.iter().map(|file| store.write_data(file.day, self.schema.id, file.bytes.clone()))).await;

        let mut result = Ok(());
        for (file, location) in files.into_iter().zip(written) {
            match location {
                Ok(location) => {
                    self.bytes += file.bytes.len() as u64;
                    self.misfits += file.errors;
                    self.files.push(file.data_file(location));
                }
                Err(error) => {
                    left.push(file);
                    result = Err(error);
                }
            }
        }
        result
    }

    /// Returns as many of the writer's files as are stored at a time.
    fn take_files(&mut self) -> Vec<ParquetFile> {
        let mut files = Vec::new();
        let mut bytes = 0;
        while files.len() < UPLOADS
            && bytes < UPLOAD_BYTES
            && let Some(file) = self.writer.take_file()
        {
            bytes += file.bytes.len();
            files.push(file);
        }
        files
    }

    /// Commits all records, which are those between `from` and `to`. Returns `None` if another archiver was faster.
    pub(super) async fn commit(
        &mut self,
        from: Option<&Offsets>,
        to: &Offsets,
        table: &mut Table,
        retry: &RetryPolicy,
    ) -> Result<Option<Commit>> {
        self.writer.flush();
        if self.store_all(table, retry).await? == Outcome::Overtaken {
            return Ok(None);
        }

        // Rule 1: the files and the offsets after them enter the table in one commit.
        let outcome = retry.run(TABLE, async || table.append(&self.files, from, to).await).await?;
        if outcome != Outcome::Committed {
            // Rule 3: the files stay. The search for orphans deletes those that no snapshot names.
            return Ok(None);
        }

        Ok(Some(Commit {
            snapshot_id: table.snapshot_id(),
            records: self.files.iter().map(|file| file.records).sum(),
            misfits: self.misfits,
            files: self.files.len(),
            bytes: self.bytes,
            offsets: to.clone(),
        }))
    }
}
