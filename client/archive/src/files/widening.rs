//! Reads the row groups of a file into the columns of a later schema of its table. Fields match by their ids.

use parquet::basic::{Repetition, Type as Physical};
use parquet::errors::{ParquetError, Result};
use parquet::file::reader::RowGroupReader;
use parquet::schema::types::{SchemaDescriptor, Type};

use super::chunk;
use crate::rows::leaves::{Leaf, Leaves};

/// The mapping from a Parquet file's schema to a later, wider schema: for each leaf column of the later schema, where
/// its values come from.
pub(super) struct Widening(Vec<Origin>);

/// Where a leaf column of the later schema gets its values. Each variant has the index of a leaf column of the file.
enum Origin {
    /// The values are copied unchanged. That includes an int widened to a long and a float to a double, which have the
    /// same form in memory.
    Same(usize),
    /// A decimal whose wider type is stored in `length` bytes.
    Decimal { leaf: usize, length: usize },
    /// A new field, which is null wherever its parent is present. `leaf` is another leaf of that parent, which shows
    /// where that is, and `definition` and `repetition` are the parent's levels.
    New { leaf: usize, definition: i16, repetition: i16 },
}

/// The fields on the way to a leaf.
type Path = Vec<PathField>;

#[derive(Clone, Copy, PartialEq)]
struct PathField {
    /// The Iceberg field id, or `None` for the middle level of a list.
    id: Option<i32>,
    repetition: Repetition,
}

impl Widening {
    /// Computes the mapping from a file's schema to a later one. Returns `None` if they differ in a way that an
    /// archiver does not cause, such as by a change to a required field.
    pub(super) fn between(file: &SchemaDescriptor, later: &SchemaDescriptor) -> Option<Self> {
        let known = paths(file.root_schema());
        let mut origins = Vec::new();
        for (path, column) in paths(later.root_schema()).iter().zip(later.columns()) {
            let depths = known.iter().map(|other| shared_depth(other, path));
            let (leaf, depth) = depths.enumerate().max_by_key(|(_, depth)| *depth)?;
            let (shared, new) = path.split_at(depth);
            if !known[leaf].starts_with(shared) {
                return None;
            }

            let is_longer = column.physical_type() == Physical::FIXED_LEN_BYTE_ARRAY
                && column.type_length() != file.column(leaf).type_length();
            origins.push(match new.first() {
                None if is_longer => Origin::Decimal { leaf, length: column.type_length() as usize },
                None => Origin::Same(leaf),
                Some(PathField { repetition: Repetition::OPTIONAL, .. }) => Origin::New {
                    leaf,
                    definition: shared.iter().filter(|field| field.repetition != Repetition::REQUIRED).count() as i16,
                    repetition: shared.iter().filter(|field| field.repetition == Repetition::REPEATED).count() as i16,
                },
                Some(_) => return None,
            });
        }
        Some(Self(origins))
    }

    /// Returns about how many nulls it adds to a row group.
    pub(super) fn new_cells(&self, group: &dyn RowGroupReader) -> usize {
        let cells = self.0.iter().map(|origin| match *origin {
            Origin::New { repetition: 0, .. } => group.metadata().num_rows(),
            Origin::New { leaf, .. } => group.metadata().column(leaf).num_values(),
            Origin::Same(_) | Origin::Decimal { .. } => 0,
        });
        cells.sum::<i64>() as usize
    }

    pub(super) fn read(&self, group: &dyn RowGroupReader, leaves: &mut Leaves) -> Result<()> {
        let rows = group.metadata().num_rows() as usize;
        for (index, origin) in self.0.iter().enumerate() {
            match *origin {
                Origin::Same(leaf) => read_into(group, leaf, leaves, index)?,
                Origin::Decimal { leaf, length } => push_decimals(&read_alone(group, leaf)?, length, leaves, index),
                Origin::New { definition: 0, .. } => (0..rows).for_each(|_| leaves.push_nulls(index..index + 1, 0, 0)),
                Origin::New { leaf, definition, repetition } => {
                    let sibling = read_alone(group, leaf)?;
                    for (defined, repeated) in sibling.definitions.into_iter().zip(sibling.repetitions) {
                        if repeated <= repetition {
                            leaves.push_nulls(index..index + 1, repeated, defined.min(definition));
                        }
                    }
                }
            }
        }
        leaves.rows += rows;
        Ok(())
    }
}

fn paths(group: &Type) -> Vec<Path> {
    if group.is_primitive() {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for field in group.get_fields() {
        let info = field.get_basic_info();
        let first = PathField { id: info.has_id().then(|| info.id()), repetition: info.repetition() };
        for mut path in paths(field) {
            path.insert(0, first);
            all.push(path);
        }
    }
    all
}

/// Returns how many fields two paths have in common at their start.
fn shared_depth(left: &[PathField], right: &[PathField]) -> usize {
    left.iter().zip(right).take_while(|(left, right)| left.id == right.id).count()
}

fn read_into(group: &dyn RowGroupReader, leaf: usize, leaves: &mut Leaves, index: usize) -> Result<()> {
    let rows = group.metadata().num_rows() as usize;
    if chunk::read(group.get_column_reader(leaf)?, leaves, index)? != rows {
        return Err(ParquetError::General(format!("a column does not have the {rows} rows of its row group")));
    }
    Ok(())
}

fn read_alone(group: &dyn RowGroupReader, leaf: usize) -> Result<Leaf> {
    let mut alone = Leaves::new(std::iter::once(group.metadata().column(leaf).column_descr().max_def_level()));
    read_into(group, leaf, &mut alone, 0)?;
    Ok(alone.leaves.remove(0))
}

fn push_decimals(narrow: &Leaf, length: usize, leaves: &mut Leaves, index: usize) {
    let mut numbers = narrow.values.iter().map(|value| decimal_of(narrow, *value));
    for (&definition, &repetition) in narrow.definitions.iter().zip(&narrow.repetitions) {
        if definition == narrow.defined {
            let number = numbers.next().expect("each such cell has a value");
            leaves.push_bytes(index, repetition, &number.to_be_bytes()[size_of::<i128>() - length..]);
        } else {
            leaves.push_nulls(index..index + 1, repetition, definition);
        }
    }
}

/// Returns the digits of a decimal. In a leaf with bytes, `value` is where they end, and all decimals have one length.
fn decimal_of(leaf: &Leaf, value: i64) -> i128 {
    if leaf.bytes.is_empty() {
        return i128::from(value);
    }
    let end = value as usize;
    let length = leaf.bytes.len() / leaf.values.len();
    let bytes = &leaf.bytes[end - length..end];

    let sign = if bytes[0] >= 0x80 { -1 } else { 0 };
    bytes.iter().fold(sign, |number, byte| number << 8 | i128::from(*byte))
}
