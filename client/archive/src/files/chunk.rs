//! One column of one row group, between a leaf in memory and the types of the crate `parquet`.

use std::ops::Range;

use bytes::Bytes;
use parquet::column::reader::{ColumnReader, ColumnReaderImpl};
use parquet::column::writer::ColumnWriter;
use parquet::data_type::{ByteArray, DataType};
use parquet::errors::{ParquetError, Result};
use parquet::schema::types::SchemaDescriptor;

use crate::rows::leaves::{Leaf, Leaves};

/// A write batch ends with the row that takes it beyond this number of cells, or beyond `BATCH_BYTES`. A Parquet page
/// can end only between batches.
const BATCH_CELLS: usize = 4_096;
const BATCH_BYTES: i64 = 512 << 10;

pub(super) fn empty_leaves(schema: &SchemaDescriptor) -> Leaves {
    Leaves::new(schema.columns().iter().map(|column| column.max_def_level()))
}

pub(super) fn write(leaf: &Leaf, writer: &mut ColumnWriter<'_>) -> Result<()> {
    for Batch { cells, values } in batches(leaf) {
        let definitions = Some(&leaf.definitions[cells.clone()]);
        let repetitions = Some(&leaf.repetitions[cells]);
        let numbers = &leaf.values[values.clone()];
        let doubles = numbers.iter().map(|bits| f64::from_bits(bits.cast_unsigned()));
        match writer {
            ColumnWriter::BoolColumnWriter(writer) => {
                writer.write_batch(&Vec::from_iter(numbers.iter().map(|bit| *bit != 0)), definitions, repetitions)
            }
            ColumnWriter::Int32ColumnWriter(writer) => {
                writer.write_batch(&Vec::from_iter(numbers.iter().map(|int| *int as i32)), definitions, repetitions)
            }
            ColumnWriter::Int64ColumnWriter(writer) => writer.write_batch(numbers, definitions, repetitions),
            ColumnWriter::FloatColumnWriter(writer) => {
                writer.write_batch(&Vec::from_iter(doubles.map(|double| double as f32)), definitions, repetitions)
            }
            ColumnWriter::DoubleColumnWriter(writer) => {
                writer.write_batch(&Vec::from_iter(doubles), definitions, repetitions)
            }
            ColumnWriter::ByteArrayColumnWriter(writer) => {
                writer.write_batch(&Vec::from_iter(arrays(leaf, values)), definitions, repetitions)
            }
            ColumnWriter::FixedLenByteArrayColumnWriter(writer) => {
                writer.write_batch(&Vec::from_iter(arrays(leaf, values).map(Into::into)), definitions, repetitions)
            }
            ColumnWriter::Int96ColumnWriter(_) => Err(no_int96()),
        }?;
    }
    Ok(())
}

/// Appends the chunk to a leaf, and returns its rows.
pub(super) fn read(reader: ColumnReader, leaves: &mut Leaves, leaf: usize) -> Result<usize> {
    let bits = |number: f64| Value::Number(number.to_bits().cast_signed());
    match reader {
        ColumnReader::BoolColumnReader(reader) => read_as(reader, leaves, leaf, |bit| Value::Number((*bit).into())),
        ColumnReader::Int32ColumnReader(reader) => read_as(reader, leaves, leaf, |int| Value::Number((*int).into())),
        ColumnReader::Int64ColumnReader(reader) => read_as(reader, leaves, leaf, |long| Value::Number(*long)),
        ColumnReader::FloatColumnReader(reader) => read_as(reader, leaves, leaf, |float| bits((*float).into())),
        ColumnReader::DoubleColumnReader(reader) => read_as(reader, leaves, leaf, |double| bits(*double)),
        ColumnReader::ByteArrayColumnReader(reader) => read_as(reader, leaves, leaf, |all| Value::Bytes(all.data())),
        ColumnReader::FixedLenByteArrayColumnReader(reader) => {
            read_as(reader, leaves, leaf, |all| Value::Bytes(all.data()))
        }
        ColumnReader::Int96ColumnReader(_) => Err(no_int96()),
    }
}

enum Value<'a> {
    Number(i64),
    Bytes(&'a [u8]),
}

/// Whole rows of a leaf.
struct Batch {
    cells: Range<usize>,
    values: Range<usize>,
}

fn batches(leaf: &Leaf) -> Vec<Batch> {
    let mut batches = Vec::new();
    let mut batch = Batch { cells: 0..0, values: 0..0 };
    for (definition, repetition) in leaf.definitions.iter().zip(&leaf.repetitions) {
        let Batch { cells, values } = &batch;
        let is_large = !leaf.bytes.is_empty() && start(leaf, values.end) - start(leaf, values.start) >= BATCH_BYTES;
        if *repetition == 0 && (cells.len() >= BATCH_CELLS || is_large) {
            let next = Batch { cells: cells.end..cells.end, values: values.end..values.end };
            batches.push(std::mem::replace(&mut batch, next));
        }
        batch.cells.end += 1;
        batch.values.end += usize::from(*definition == leaf.defined);
    }
    batches.push(batch);
    batches
}

/// Returns where a value begins in the bytes of its leaf.
fn start(leaf: &Leaf, index: usize) -> i64 {
    index.checked_sub(1).map_or(0, |before| leaf.values[before])
}

pub(super) fn arrays(leaf: &Leaf, values: Range<usize>) -> impl Iterator<Item = ByteArray> {
    let mut bytes =
        Bytes::copy_from_slice(&leaf.bytes[start(leaf, values.start) as usize..start(leaf, values.end) as usize]);
    values.map(move |index| bytes.split_to((leaf.values[index] - start(leaf, index)) as usize).into())
}

fn read_as<T: DataType>(
    mut reader: ColumnReaderImpl<T>,
    leaves: &mut Leaves,
    leaf: usize,
    convert: impl Fn(&T::T) -> Value<'_>,
) -> Result<usize> {
    let defined = leaves.leaves[leaf].defined;
    let mut all_rows = 0;
    loop {
        let mut definitions = Vec::new();
        let mut repetitions = Vec::new();
        let mut values = Vec::new();
        let (rows, _, cells) =
            reader.read_records(BATCH_CELLS, Some(&mut definitions), Some(&mut repetitions), &mut values)?;
        if cells == 0 {
            return Ok(all_rows);
        }
        all_rows += rows;

        // A file leaves out the levels that can only be 0.
        definitions.resize(cells, 0);
        repetitions.resize(cells, 0);
        let mut values = values.iter().map(&convert);
        for (definition, repetition) in definitions.into_iter().zip(repetitions) {
            if definition != defined {
                leaves.push_nulls(leaf..leaf + 1, repetition, definition);
                continue;
            }
            match values.next() {
                Some(Value::Number(number)) => leaves.push_number(leaf, repetition, number),
                Some(Value::Bytes(bytes)) => leaves.push_bytes(leaf, repetition, bytes),
                None => return Err(ParquetError::General("a column has too few values".to_owned())),
            }
        }
    }
}

fn no_int96() -> ParquetError {
    ParquetError::General("Iceberg has no type INT96".to_owned())
}
