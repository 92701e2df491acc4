//! Rows in memory, in the form that Parquet stores: one leaf for each column that is not nested, depth first.
//!
//! A leaf has a *cell* for each value and each null. Its *definition* level counts the optional fields and non-empty lists on its
//! path that are there. Its *repetition* level says in which list on that path it begins an item; 0 begins a row.

use std::ops::Range;

use highwater_iceberg::{Field, Type};

#[derive(Debug, Default)]
pub(crate) struct Leaves {
    pub leaves: Vec<Leaf>,
    /// The number of finished rows. Each leaf has these rows, and at most one unfinished row.
    pub rows: usize,
    /// The number of cells pushed so far. Like `bytes`, it includes those that were rolled back.
    pub cells: usize,
    bytes: usize,
}

#[derive(Debug, Default)]
pub(crate) struct Leaf {
    /// The definition level of a value.
    pub defined: i16,
    pub definitions: Vec<i16>,
    pub repetitions: Vec<i16>,
    /// For each value an integer, the bits of a double, or where it ends in `bytes`.
    pub values: Vec<i64>,
    pub bytes: Vec<u8>,
    rows: usize,
}

impl Leaves {
    /// Creates empty leaf columns. `levels` has the definition level of a non-null value in each leaf.
    pub(crate) fn new(levels: impl Iterator<Item = i16>) -> Self {
        Self { leaves: levels.map(|defined| Leaf { defined, ..Leaf::default() }).collect(), ..Self::default() }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        4 * self.cells + self.bytes
    }

    #[inline]
    pub(crate) fn push_number(&mut self, leaf: usize, repetition: i16, number: i64) {
        self.push_cell(leaf, repetition, self.leaves[leaf].defined);
        self.leaves[leaf].values.push(number);
        self.bytes += size_of::<i64>();
    }

    pub(crate) fn push_bytes(&mut self, leaf: usize, repetition: i16, bytes: &[u8]) {
        self.leaves[leaf].bytes.extend_from_slice(bytes);
        self.bytes += bytes.len();
        self.push_number(leaf, repetition, self.leaves[leaf].bytes.len() as i64);
    }

    /// Adds a null or an empty list to each of the leaves.
    pub(crate) fn push_nulls(&mut self, leaves: Range<usize>, repetition: i16, definition: i16) {
        for leaf in leaves {
            self.push_cell(leaf, repetition, definition);
        }
    }

    /// Rolls back what these leaves have of the unfinished row.
    pub(super) fn take_back(&mut self, leaves: Range<usize>) {
        for leaf in &mut self.leaves[leaves] {
            while leaf.rows > self.rows {
                let began_row = leaf.repetitions.pop() == Some(0);
                if began_row {
                    leaf.rows -= 1;
                }
                if leaf.definitions.pop() == Some(leaf.defined) {
                    leaf.values.pop();
                }
            }

            let bytes_end = leaf.values.last().map_or(0, |end| *end as usize);
            leaf.bytes.truncate(bytes_end);
        }
    }

    /// Finishes the current row. Each column that got no value becomes null.
    pub(super) fn finish_row(&mut self) {
        for leaf in 0..self.leaves.len() {
            if self.leaves[leaf].rows == self.rows {
                self.push_cell(leaf, 0, 0);
            }
        }
        self.rows += 1;
    }

    /// Drops all rows.
    pub(crate) fn clear(&mut self) {
        for leaf in &mut self.leaves {
            assert_eq!(leaf.rows, self.rows, "the columns differ in their rows");
            leaf.rows = 0;
            recycle(&mut leaf.definitions);
            recycle(&mut leaf.repetitions);
            recycle(&mut leaf.values);
            recycle(&mut leaf.bytes);
        }

        self.rows = 0;
        self.cells = 0;
        self.bytes = 0;
    }

    #[inline]
    fn push_cell(&mut self, leaf: usize, repetition: i16, definition: i16) {
        let leaf = &mut self.leaves[leaf];
        leaf.definitions.push(definition);
        leaf.repetitions.push(repetition);
        leaf.rows += usize::from(repetition == 0);
        self.cells += 1;
    }
}

/// Empties a buffer, and keeps the memory that it has used. New memory costs page faults.
pub(crate) fn recycle<T>(buffer: &mut Vec<T>) {
    if buffer.capacity() > 4 * buffer.len() {
        buffer.shrink_to_fit();
    }
    buffer.clear();
}

/// Returns each field with its leaves, if those of the first begin at `first`.
pub(super) fn with_leaves(fields: &[Field], mut first: usize) -> impl Iterator<Item = (&Field, Range<usize>)> {
    fields.iter().map(move |field| {
        let start = first;
        first += count(field);
        (field, start..first)
    })
}

pub(super) fn count(field: &Field) -> usize {
    match &field.kind {
        Type::Struct(fields) => fields.iter().map(count).sum(),
        Type::List(element) => count(element),
        Type::Map { key, value } => count(key) + count(value),
        _ => 1,
    }
}
