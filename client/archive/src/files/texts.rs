//! Reads strings back from a file.

use bytes::Bytes;
use parquet::errors::Result;
use parquet::file::reader::{FileReader, SerializedFileReader};

use super::chunk;

/// Returns up to `limit` of a column's last values in the last row group.
pub(crate) fn last_texts(file: Bytes, column: &str, limit: usize) -> Result<Vec<String>> {
    let reader = SerializedFileReader::new(file)?;
    let schema = reader.metadata().file_metadata().schema_descr();
    let index = schema.columns().iter().position(|leaf| leaf.path().parts() == [column]);
    let Some(index) = index else { return Ok(Vec::new()) };
    let Some(group) = reader.num_row_groups().checked_sub(1) else { return Ok(Vec::new()) };

    let mut leaves = chunk::empty_leaves(schema);
    let row_group = reader.get_row_group(group)?;
    chunk::read(row_group.get_column_reader(index)?, &mut leaves, index)?;

    let leaf = &leaves.leaves[index];
    let count = leaf.values.len();
    let last = count.saturating_sub(limit)..count;
    Ok(chunk::arrays(leaf, last).map(|text| String::from_utf8_lossy(text.data()).into_owned()).collect())
}
