//! Joins the small files of a day into one with the table's present schema. It moves columns, and so needs no format.

use bytes::Bytes;
use highwater_iceberg::Schema;
use parquet::errors::ParquetError;
use parquet::file::reader::{FileReader, SerializedFileReader};

use super::open_file::{CREATED_BY, OpenFile, ParquetFile};
use super::widening::Widening;
use super::{chunk, layout};
use crate::limits;
use crate::rows::leaves::Leaves;

/// Merges Parquet files into one. It has no size limit of its own: the caller limits how much it adds.
pub struct Merger {
    file: OpenFile,
    /// The rows of small row groups, until they fill one.
    leaves: Leaves,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum MergeError {
    /// The file cannot be merged, because another program wrote it or its columns differ too much. Nothing of it was
    /// added, so the merger can still be used.
    #[error("another program wrote the file, or its columns differ too much")]
    Foreign,
    /// The file is damaged. A part of it was already added, so the merger must be dropped.
    #[error("the file is damaged: {0}")]
    Damaged(String),
}

impl Merger {
    /// Creates a merger for files with this schema. Fails if Parquet cannot represent one of its columns.
    pub fn new(schema: &Schema) -> Result<Self, String> {
        let layout = layout::parquet_schema(schema).map_err(|error| error.to_string())?;
        Ok(Self { file: OpenFile::new(&layout, true), leaves: chunk::empty_leaves(&layout) })
    }

    pub fn add(&mut self, file: &Bytes) -> Result<(), MergeError> {
        let reader = SerializedFileReader::new(file.clone())?;
        let metadata = reader.metadata().file_metadata();
        if !metadata.created_by().is_some_and(|program| program.starts_with(CREATED_BY)) {
            return Err(MergeError::Foreign);
        }
        let widening = Widening::between(metadata.schema_descr(), self.file.schema()).ok_or(MergeError::Foreign)?;
        let groups: Vec<_> =
            (0..reader.num_row_groups()).map(|index| reader.get_row_group(index)).collect::<Result<_, _>>()?;
        if groups.iter().any(|group| widening.new_cells(&**group) > limits::MERGE_NULLS) {
            return Err(MergeError::Foreign);
        }

        let has_same_schema = metadata.schema() == self.file.schema().root_schema();
        for group in groups {
            if has_same_schema && group.metadata().total_byte_size() >= limits::SMALL_ROW_GROUP_BYTES as i64 {
                self.file.write(&mut self.leaves)?;
                self.file.copy(file, group.metadata())?;
                continue;
            }
            widening.read(&*group, &mut self.leaves)?;
            if self.leaves.memory_bytes() >= limits::ROW_GROUP_BYTES {
                self.file.write(&mut self.leaves)?;
            }
        }
        Ok(())
    }

    pub fn finish(mut self, day: Option<i32>) -> ParquetFile {
        self.file.write(&mut self.leaves).expect("the rows were read with the file's schema");
        self.file.finish(day)
    }
}

impl From<ParquetError> for MergeError {
    fn from(error: ParquetError) -> Self {
        Self::Damaged(error.to_string())
    }
}
