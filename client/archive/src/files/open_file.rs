//! A Parquet file while it gets its row groups, and when it is finished.

use bytes::Bytes;
use highwater_iceberg::{ColumnMetrics, DataFile};
use parquet::basic::{Compression, Type, ZstdLevel};
use parquet::column::writer::ColumnCloseResult;
use parquet::errors::Result;
use parquet::file::metadata::RowGroupMetaData;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::statistics::Statistics;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::SchemaDescriptor;

use super::chunk;
use crate::rows::leaves::Leaves;
use crate::rows::{VALUE_COLUMN, kafka};

pub(super) const CREATED_BY: &str = "highwater version ";
/// The approximate memory that the Parquet writer keeps for each column of each row group.
const CHUNK_METADATA_BYTES: usize = 1_000;
/// The maximum size of a column's dictionary. A column whose values rarely repeat stops using dictionary encoding at
/// this size.
const DICTIONARY_BYTES: usize = 256 << 10;
const IN_MEMORY: &str = "writing to memory does not fail";

#[derive(Clone, Debug)]
pub struct ParquetFile {
    pub bytes: Bytes,
    /// The day of the file's rows, counted from 1970-01-01, or `None` for rows without a timestamp.
    pub day: Option<i32>,
    pub records: u64,
    /// The rows that have a `kafka_error`.
    pub errors: u64,
    columns: Vec<ColumnMetrics>,
}

pub(super) struct OpenFile(SerializedFileWriter<Vec<u8>>);

impl ParquetFile {
    /// Returns the table's manifest data for this file, once it is stored at `location`.
    pub fn data_file(&self, location: String) -> DataFile {
        let bytes = self.bytes.len() as u64;
        let columns = self.columns.clone();
        DataFile { location, day: self.day, records: self.records, bytes, columns }
    }
}

impl OpenFile {
    pub(super) fn new(schema: &SchemaDescriptor, has_dictionaries: bool) -> Self {
        let properties = properties(schema, has_dictionaries);
        let writer = SerializedFileWriter::new(Vec::new(), schema.root_schema_ptr(), properties.into());
        Self(writer.expect(IN_MEMORY))
    }

    pub(super) fn schema(&self) -> &SchemaDescriptor {
        self.0.schema_descr()
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.0.bytes_written() + CHUNK_METADATA_BYTES * self.schema().num_columns() * self.0.flushed_row_groups().len()
    }

    /// Moves all rows of the leaves into a row group.
    pub(super) fn write(&mut self, leaves: &mut Leaves) -> Result<()> {
        if leaves.rows == 0 {
            return Ok(());
        }
        let mut group = self.0.next_row_group()?;
        for leaf in &leaves.leaves {
            let mut column = group.next_column()?.expect("the leaves have the file's schema");
            chunk::write(leaf, column.untyped())?;
            column.close()?;
        }
        leaves.clear();
        group.close().map(drop)
    }

    /// Copies a row group of another file with the same schema, without decoding it.
    pub(super) fn copy(&mut self, file: &Bytes, from: &RowGroupMetaData) -> Result<()> {
        let mut group = self.0.next_row_group()?;
        for column in from.columns() {
            let chunk = ColumnCloseResult {
                bytes_written: column.compressed_size().cast_unsigned(),
                rows_written: from.num_rows().cast_unsigned(),
                metadata: column.clone(),
                bloom_filter: None,
                column_index: None,
                offset_index: None,
            };
            group.append_column(file, chunk)?;
        }
        group.close().map(drop)
    }

    pub(super) fn finish(self, day: Option<i32>) -> ParquetFile {
        let records = self.0.flushed_row_groups().iter().map(|group| group.num_rows().cast_unsigned()).sum();
        let names = [kafka::PARTITION, kafka::OFFSET, kafka::TIMESTAMP];
        let mut columns: Vec<_> = names.iter().filter_map(|name| self.metrics(name)).collect();
        let errors = self.metrics(kafka::ERROR);
        columns.extend(errors.clone());

        let errors = errors.map_or(0, |column| column.values - column.nulls);
        let bytes = self.0.into_inner().expect(IN_MEMORY).into_boxed_slice().into();
        ParquetFile { bytes, day, records, errors, columns }
    }

    /// Returns the Iceberg metrics of a top-level column. Only integer columns get lower and upper bounds.
    fn metrics(&self, name: &str) -> Option<ColumnMetrics> {
        let index = self.schema().columns().iter().position(|column| column.path().parts() == [name])?;
        let field_id = self.schema().column(index).self_type().get_basic_info().id();
        let mut metrics = ColumnMetrics { field_id, ..ColumnMetrics::default() };

        let mut numbers = Vec::new();
        let mut width = size_of::<i64>();
        for chunk in self.0.flushed_row_groups().iter().map(|group| group.column(index)) {
            metrics.values += chunk.num_values().cast_unsigned();
            metrics.bytes += chunk.compressed_size().cast_unsigned();
            metrics.nulls += chunk.statistics()?.null_count_opt()?;
            match chunk.statistics()? {
                Statistics::Int64(range) => numbers.extend(range.min_opt().into_iter().chain(range.max_opt())),
                Statistics::Int32(range) => {
                    numbers.extend(range.min_opt().into_iter().chain(range.max_opt()).map(|int| i64::from(*int)));
                    width = size_of::<i32>();
                }
                _ => {}
            }
        }
        let bytes = |number: &i64| number.to_le_bytes()[..width].to_vec();
        metrics.bounds = numbers.iter().min().map(bytes).zip(numbers.iter().max().map(bytes));
        Some(metrics)
    }
}

fn properties(schema: &SchemaDescriptor, has_dictionaries: bool) -> WriterProperties {
    let mut properties = WriterProperties::builder()
        .set_created_by(format!("{CREATED_BY}{}", env!("CARGO_PKG_VERSION")))
        .set_compression(Compression::ZSTD(ZstdLevel::default()))
        .set_statistics_enabled(EnabledStatistics::Chunk)
        .set_offset_index_disabled(true)
        .set_dictionary_enabled(has_dictionaries)
        .set_dictionary_page_size_limit(DICTIONARY_BYTES);
    for column in [kafka::OFFSET, kafka::TIMESTAMP, kafka::VALUE, VALUE_COLUMN] {
        properties = properties.set_column_dictionary_enabled(column.into(), false);
    }
    for column in [kafka::VALUE, VALUE_COLUMN] {
        properties = properties.set_column_statistics_enabled(column.into(), EnabledStatistics::None);
    }
    // Their bounds leave out NaN, and DuckDB skips row groups by them.
    for column in schema.columns().iter().filter(|column| matches!(column.physical_type(), Type::FLOAT | Type::DOUBLE))
    {
        properties = properties.set_column_statistics_enabled(column.path().clone(), EnabledStatistics::None);
    }
    properties.build()
}
