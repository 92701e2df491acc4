//! Joins the small files of a day. It moves columns as they are, and so needs no format.

use std::collections::VecDeque;

use bytes::Bytes;
use parquet::errors::ParquetError;
use parquet::file::reader::{FileReader, RowGroupReader, SerializedFileReader};

use super::chunk;
use super::open_file::{CREATED_BY, OpenFile, ParquetFile};
use crate::limits;
use crate::rows::leaves::Leaves;

/// It makes one file for each schema that it gets. The caller limits their size, by what it adds.
pub struct Merger {
    day: Option<i32>,
    outputs: Vec<Output>,
    finished: VecDeque<ParquetFile>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum MergeError {
    /// The merger has nothing of it, and may go on.
    #[error("another program wrote the file")]
    Foreign,
    /// The merger has dropped all that it had.
    #[error("the file is damaged: {0}")]
    Damaged(String),
}

struct Output {
    file: OpenFile,
    /// The rows of small row groups, until they fill one.
    leaves: Leaves,
}

impl Merger {
    pub fn new(day: Option<i32>) -> Self {
        Self { day, outputs: Vec::new(), finished: VecDeque::new() }
    }

    pub fn add(&mut self, file: Bytes) -> Result<(), MergeError> {
        let added = self.add_row_groups(&file);
        if matches!(added, Err(MergeError::Damaged(_))) {
            self.outputs.clear();
        }
        added
    }

    /// Ends all files.
    pub fn flush(&mut self) {
        for Output { mut file, mut leaves } in self.outputs.drain(..) {
            file.write(&mut leaves).expect("the rows were read with the file's schema");
            self.finished.push_back(file.finish(self.day));
        }
    }

    pub fn take_file(&mut self) -> Option<ParquetFile> {
        self.finished.pop_front()
    }

    fn add_row_groups(&mut self, file: &Bytes) -> Result<(), MergeError> {
        let reader = SerializedFileReader::new(file.clone())?;
        let metadata = reader.metadata().file_metadata();
        if !metadata.created_by().is_some_and(|program| program.starts_with(CREATED_BY)) {
            return Err(MergeError::Foreign);
        }

        let schema = metadata.schema_descr();
        let known = self.outputs.iter().position(|output| output.file.schema().root_schema() == schema.root_schema());
        let index = known.unwrap_or(self.outputs.len());
        if known.is_none() {
            self.outputs.push(Output { file: OpenFile::new(schema, true), leaves: chunk::empty_leaves(schema) });
        }
        for group in 0..reader.num_row_groups() {
            self.outputs[index].add(file, &*reader.get_row_group(group)?)?;
        }
        Ok(())
    }
}

impl Output {
    fn add(&mut self, file: &Bytes, group: &dyn RowGroupReader) -> Result<(), ParquetError> {
        let metadata = group.metadata();
        if metadata.total_byte_size() >= limits::SMALL_ROW_GROUP_BYTES as i64 {
            self.file.write(&mut self.leaves)?;
            return self.file.copy(file, metadata);
        }

        let rows = metadata.num_rows() as usize;
        for leaf in 0..group.num_columns() {
            if chunk::read(group.get_column_reader(leaf)?, &mut self.leaves, leaf)? != rows {
                return Err(ParquetError::General(format!("a column does not have the {rows} rows of its row group")));
            }
        }
        self.leaves.rows += rows;
        if self.leaves.memory_bytes() >= limits::ROW_GROUP_BYTES {
            self.file.write(&mut self.leaves)?;
        }
        Ok(())
    }
}

impl From<ParquetError> for MergeError {
    fn from(error: ParquetError) -> Self {
        Self::Damaged(error.to_string())
    }
}
