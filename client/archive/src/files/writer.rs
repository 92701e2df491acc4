//! Turns records into Parquet files, one day to a file, in bounded memory.
//!
//! Records wait with their day until they fill a row group. When many days share the memory, their records wait compressed. When
//! those fill it, the largest days become files early. So the number of files follows the bytes, however the days alternate.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use highwater_iceberg::Schema;
use highwater_schema::Schema as RecordSchema;
use parquet::schema::types::SchemaDescPtr;
use zstd::bulk::Compressor;

use super::open_file::{OpenFile, ParquetFile};
use super::staged::Staged;
use super::{chunk, layout};
use crate::limits;
use crate::rows::leaves::Leaves;
use crate::rows::{Admission, Converter, Drift, Format, Record};

const STAGING_LEVEL: i32 = 1;
/// In a file with fewer rows, dictionaries cost much time and save little.
const DICTIONARY_ROWS: usize = 2_000;

/// Converts records to Parquet files, with separate files for each day. After each [`Writer::push`] and
/// [`Writer::flush`], call [`Writer::take_file`] until it returns `None`. Each of these calls may use the CPU for about
/// a second.
pub struct Writer {
    converter: Converter,
    /// The Parquet layout of the converter's current schema, which all open files use.
    layout: SchemaDescPtr,
    /// A reusable buffer for the columns of a row group. It is empty between calls.
    leaves: Leaves,
    days: BTreeMap<Option<i32>, Day>,
    splits_days: bool,
    /// The size of the uncompressed records of all `days`.
    uncompressed_bytes: usize,
    compressed_bytes: usize,
    /// The days whose records are due to be written. They become files one by one, as the caller takes them.
    due: VecDeque<(Option<i32>, Day)>,
    finished: VecDeque<ParquetFile>,
    pub(super) budget: Budget,
}

/// The [`limits`] of the same names. Tests lower them.
pub(super) struct Budget {
    pub file_bytes: usize,
    pub row_group_bytes: usize,
    pub staged_day_bytes: usize,
    pub uncompressed_bytes: usize,
    pub compressed_bytes: usize,
    pub schemas_bytes: usize,
}

#[derive(Default)]
struct Day {
    staged: Staged,
    file: Option<Box<OpenFile>>,
}

impl Writer {
    /// Creates a writer for a table with this schema. Fails if the table's columns are incompatible with the format.
    pub fn new(format: &Format, schema: &Schema, last_field_id: i32) -> Result<Self, String> {
        let converter = Converter::new(format, schema, last_field_id)?;
        let layout = layout::parquet_schema(converter.schema())
            .map_err(|error| format!("the table has a column that Parquet cannot hold: {error}; drop that column"))?;
        let budget = Budget {
            file_bytes: limits::FILE_BYTES,
            row_group_bytes: limits::ROW_GROUP_BYTES,
            staged_day_bytes: limits::STAGED_DAY_BYTES,
            uncompressed_bytes: limits::UNCOMPRESSED_BYTES,
            compressed_bytes: limits::COMPRESSED_BYTES,
            schemas_bytes: limits::SCHEMAS_BYTES,
        };
        let leaves = chunk::empty_leaves(&layout);
        Ok(Self {
            converter,
            layout,
            leaves,
            days: BTreeMap::new(),
            splits_days: true,
            uncompressed_bytes: 0,
            compressed_bytes: 0,
            due: VecDeque::new(),
            finished: VecDeque::new(),
            budget,
        })
    }

    /// Puts the records of all days into the same files, as if they had no timestamp. That is for files that enter no table.
    #[must_use]
    pub fn without_days(self) -> Self {
        Self { splits_days: false, ..self }
    }

    /// Returns a writer [`Self::without_days`] that begins with these columns, or with those of a new table.
    pub fn without_table(format: &Format, schema: Option<Schema>) -> Result<Self, String> {
        let schema = schema.map_or_else(|| format.first_schema(), Ok)?;
        let last_field_id = schema.field_ids().into_iter().max().expect("it has fields");
        Self::new(format, &schema, last_field_id).map(Self::without_days)
    }

    /// Returns the table's schema with all that the format and the records have added, under the same id. If it differs from the
    /// table's, commit it before the files.
    pub fn schema(&self) -> &Schema {
        self.converter.schema()
    }

    /// Returns how the schemas of the records in the files so far have differed from the columns.
    pub fn drift(&self) -> &Drift {
        &self.converter.drift
    }

    /// Returns a new writer [`Self::without_table`] whose column types can hold the values of all record schemas seen
    /// so far, or `None` if the current types already can.
    pub fn with_common_types(&self) -> Option<Self> {
        let mut drift = self.drift().clone();
        let mut schema = self.schema().clone();
        if !drift.apply(&mut schema.fields) {
            return None;
        }
        let mut writer = Self::without_table(&Format::Schema, Some(schema)).expect("only plain types have changed");
        writer.converter.drift = drift;
        Some(writer)
    }

    /// Returns the compressed bytes that it holds. The newest records are not compressed yet.
    pub fn held_bytes(&self) -> usize {
        self.compressed_bytes
    }

    /// With [`Format::Schema`], a record that has a [`Record::schema_id`] needs `schema`: that schema, or why there is none.
    pub fn push(&mut self, record: &Record<'_>, schema: Option<Result<Arc<RecordSchema>, String>>) {
        self.push_with_key(record, schema, None);
    }

    /// Adds a record like `push`, with the schema that the record's key names as `key_schema`.
    pub fn push_with_key(
        &mut self,
        record: &Record<'_>,
        schema: Option<Result<Arc<RecordSchema>, String>>,
        key_schema: Option<Arc<RecordSchema>>,
    ) {
        assert!(self.due.is_empty(), "the caller takes all files before the next record");
        if self.days.is_empty() && self.converter.sources_bytes > self.budget.schemas_bytes {
            self.converter.forget_sources();
        }

        let changes = self.converter.changes;
        let key = key_schema.and_then(|schema| self.converter.admit_key(record, schema));
        let source = self.converter.admit(record, schema);
        let admission = Admission { source: source.as_ref().copied().map_err(String::as_str), key };
        if self.converter.changes != changes {
            self.change_layout();
        }

        let key = if self.splits_days { record.day() } else { None };
        let day = self.days.entry(key).or_default();
        self.uncompressed_bytes += day.staged.push(record, admission);

        let is_day_full = day.staged.bytes >= self.budget.staged_day_bytes;
        if is_day_full || self.uncompressed_bytes >= self.budget.uncompressed_bytes {
            self.free_memory();
        }
        if self.days.len() >= limits::OPEN_DAYS || self.converter.sources_bytes > self.budget.schemas_bytes {
            self.flush();
        }
    }

    /// Ends all files. Further records begin new ones.
    pub fn flush(&mut self) {
        self.due.extend(std::mem::take(&mut self.days));
        self.uncompressed_bytes = 0;
        self.compressed_bytes = 0;
    }

    /// Whether [`Writer::take_file`] may have a file.
    pub fn has_files(&self) -> bool {
        !self.due.is_empty() || !self.finished.is_empty()
    }

    /// Returns the days that it holds records of. Each becomes at least one file.
    pub fn open_days(&self) -> usize {
        self.days.len()
    }

    pub fn take_file(&mut self) -> Option<ParquetFile> {
        while self.finished.is_empty() {
            let (key, mut day) = self.due.pop_front()?;
            self.write_staged(key, &mut day);
            self.finished.extend(day.file.map(|file| file.finish(key)));
        }
        self.finished.pop_front()
    }

    /// Returns a file with the present columns and no rows.
    pub fn empty_file(&self) -> Bytes {
        OpenFile::new(&self.layout, false).finish(None).bytes
    }

    /// Switches to the converter's new schema. Open files are finished, because a file has only one schema; staged
    /// records will be written with the new one.
    fn change_layout(&mut self) {
        self.layout = layout::parquet_schema(self.converter.schema()).expect("Parquet holds each type that is added");
        self.leaves = chunk::empty_leaves(&self.layout);
        for (key, day) in &mut self.days {
            self.finished.extend(day.file.take().map(|file| file.finish(*key)));
        }
        self.compressed_bytes = self.days.values().map(Day::compressed_bytes).sum();
    }

    fn free_memory(&mut self) {
        let is_full = self.uncompressed_bytes >= self.budget.uncompressed_bytes;
        let mut compressor = Compressor::new(STAGING_LEVEL).expect("zstd has this level");
        let mut days = Vec::from_iter(std::mem::take(&mut self.days));
        for (key, day) in &mut days {
            let is_worth_it = is_full && day.staged.uncompressed_bytes() >= limits::SMALL_ROW_GROUP_BYTES;
            if is_worth_it || day.staged.bytes >= self.budget.staged_day_bytes {
                self.write_staged(*key, day);
            } else if is_full {
                day.staged.compress(&mut compressor);
            } else {
                day.staged.shrink();
            }
        }

        self.compressed_bytes = days.iter().map(|(_, day)| day.compressed_bytes()).sum();
        days.sort_by_key(|(_, day)| Reverse(day.compressed_bytes()));
        for (key, mut day) in days {
            if self.compressed_bytes > self.budget.compressed_bytes {
                day.staged.shrink();
                self.compressed_bytes -= day.compressed_bytes();
                self.due.push_back((key, day));
            } else {
                self.days.insert(key, day);
            }
        }
        self.uncompressed_bytes = self.days.values().map(|day| day.staged.uncompressed_bytes()).sum();
    }

    fn write_staged(&mut self, key: Option<i32>, Day { staged, file }: &mut Day) {
        staged.drain(&mut |record, admission| {
            self.converter.append(record, admission, &mut self.leaves);
            if self.leaves.memory_bytes() >= self.budget.row_group_bytes {
                self.write_row_group(key, file);
            }
        });
        if self.leaves.rows > 0 {
            self.write_row_group(key, file);
        }
    }

    /// Moves the rows of `leaves` into the file of a day, and finishes that file if it is full.
    fn write_row_group(&mut self, key: Option<i32>, file: &mut Option<Box<OpenFile>>) {
        let open = file.get_or_insert_with(|| OpenFile::new(&self.layout, self.leaves.rows >= DICTIONARY_ROWS).into());
        open.write(&mut self.leaves).expect("the converter writes rows of the file's schema");

        if let Some(full) = file.take_if(|file| file.memory_bytes() >= self.budget.file_bytes) {
            self.finished.push_back(full.finish(key));
        }
    }
}

impl Day {
    fn compressed_bytes(&self) -> usize {
        self.staged.compressed_bytes + self.file.as_ref().map_or(0, |file| file.memory_bytes())
    }
}
