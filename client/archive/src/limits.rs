//! What a record, a table and the archiver may cost.

/// The columns of a table beside those named `kafka_*`. Each field of a struct counts.
pub const COLUMNS: usize = 2_000;
/// The name of a declared column.
pub const COLUMN_NAME_BYTES: usize = 255;
/// The steps of a declared column's pointer.
pub const POINTER_STEPS: usize = 64;
/// Objects and arrays within each other.
pub const JSON_LEVELS: usize = 256;
/// The keys and values in the JSON of one record.
pub const JSON_VALUES: usize = 1_000_000;
/// The values and nulls that one record puts into all columns. A null in a list of structs takes one for each field.
pub const ROW_CELLS: usize = 4_000_000;
/// The mistakes that `kafka_error` names.
pub const ROW_ERRORS: usize = 10;

/// The columns of a proposal, the levels of objects that it looks into, and the keys that an inner object may have for that.
pub const PROPOSED_COLUMNS: usize = 100;
pub const PROPOSED_LEVELS: usize = 3;
pub const PROPOSED_INNER_KEYS: usize = 32;
/// The different keys that a proposal keeps track of.
pub const SAMPLED_KEYS: usize = 10_000;
/// The updates of a row's key through which a query looks back for a long value.
pub const KEY_UPDATES: usize = 100;

/// A Parquet file ends with the row group that takes it beyond this.
pub const FILE_BYTES: usize = 64 << 20;
/// A row group before compression. It ends with the row that takes it beyond this.
pub const ROW_GROUP_BYTES: usize = 48 << 20;
/// A smaller row group is a waste: a writer waits for more records, and a merge joins it with others.
pub const SMALL_ROW_GROUP_BYTES: usize = 4 << 20;
/// The records of one day that wait to become a row group.
pub const STAGED_DAY_BYTES: usize = 24 << 20;
/// The records of all days that wait without compression.
pub const UNCOMPRESSED_BYTES: usize = 32 << 20;
/// The compressed records and unfinished files of all days.
pub const COMPRESSED_BYTES: usize = 80 << 20;
/// The days that a writer has records of.
pub const OPEN_DAYS: usize = 50_000;
/// The schemas of the records that wait.
pub const SCHEMAS_BYTES: usize = 32 << 20;

/// The response of one node to a fetch, and the decompressed records that wait for the writer. One batch may be larger.
pub const FETCH_BYTES: i32 = 8 << 20;
pub const FETCH_BUFFER_BYTES: usize = 16 << 20;
/// The newest records that a proposal looks at, their values, and the partitions that they come from.
pub const SAMPLE_RECORDS: usize = 1_000;
pub const SAMPLE_BYTES: usize = 16 << 20;
pub const SAMPLE_PARTITIONS: usize = 20;
/// The oldest values that the proposal for a new table looks at, too.
pub const PROPOSAL_BYTES: usize = 64 << 20;
/// The newest change events of a table that a query takes its types from.
pub const SAMPLE_EVENTS: usize = 20_000;
/// With so many stored files, the archiver commits before its time.
pub const COMMIT_FILES: usize = 10_000;
/// The nulls for newer columns that a merge adds to one row group. A file that needs more stays as it is.
pub const MERGE_NULLS: usize = 16_000_000;
/// The merged files that wait for one commit.
pub const MERGE_COMMIT_BYTES: u64 = 512 << 20;
/// The files that are stored at a time. After so many bytes, no further one is finished until they are stored.
pub const UPLOADS: usize = 8;
pub const UPLOAD_BYTES: usize = 16 << 20;
/// The partitions of which a table notes one record, to compare it with the topic.
pub const WITNESSES: usize = 16;
/// The ranges of lost records that a table notes. The oldest are dropped.
pub const LOST_RANGES: usize = 1_000;
