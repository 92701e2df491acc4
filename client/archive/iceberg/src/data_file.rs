//! What a table knows about one Parquet file.

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DataFile {
    pub location: String,
    /// The day of all its rows, counted from 1970-01-01 in UTC. `None` for rows without a timestamp.
    pub day: Option<i32>,
    pub records: u64,
    pub bytes: u64,
    /// The column metrics by which readers skip files. Any column may be left out.
    pub columns: Vec<ColumnMetrics>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ColumnMetrics {
    pub field_id: i32,
    /// The number of values, including nulls.
    pub values: u64,
    pub nulls: u64,
    /// The size of the column in the file.
    pub bytes: u64,
    /// The lowest and the highest value as Iceberg writes single values: numbers and timestamps are little-endian.
    pub bounds: Option<(Vec<u8>, Vec<u8>)>,
}
