//! What a record, a table and the archiver may cost.

/// The maximum number of columns of a table, apart from those named `kafka_*`. Each field of a struct counts.
pub const COLUMNS: usize = 2_000;
/// The maximum length of a declared column's name.
pub const COLUMN_NAME_BYTES: usize = 255;
/// The maximum number of keys and indexes in a declared column's JSON pointer.
pub const POINTER_STEPS: usize = 64;
/// The maximum nesting depth of JSON objects and arrays.
pub const JSON_LEVELS: usize = 256;
/// The maximum number of keys and values in the JSON of one record.
pub const JSON_VALUES: usize = 1_000_000;
/// The maximum number of values and nulls that one record may put into all columns. A null in a list of structs counts
/// once for each field.
pub const ROW_CELLS: usize = 4_000_000;
/// The maximum number of errors that one row's `kafka_error` lists.
pub const ROW_ERRORS: usize = 10;

/// The maximum number of columns that are proposed from sampled JSON. `PROPOSED_LEVELS` limits how deep a proposal
/// looks into nested objects, and `PROPOSED_INNER_KEYS` how many keys such an object may have.
pub const PROPOSED_COLUMNS: usize = 100;
pub const PROPOSED_LEVELS: usize = 3;
pub const PROPOSED_INNER_KEYS: usize = 32;
/// The maximum number of distinct JSON keys that a column proposal tracks.
pub const SAMPLED_KEYS: usize = 10_000;
/// The maximum number of updates of a row's key through which a query looks back for a long value.
pub const KEY_UPDATES: usize = 100;

/// The target size of a Parquet file. A file ends with the row group that takes it beyond this.
pub const FILE_BYTES: usize = 64 << 20;
/// The target size of a row group before compression. A row group ends with the row that takes it beyond this.
pub const ROW_GROUP_BYTES: usize = 48 << 20;
/// A row group below this size is inefficient: a writer waits for more records, and a merge joins it with others.
pub const SMALL_ROW_GROUP_BYTES: usize = 4 << 20;
/// The size at which the buffered records of one day are written as a row group.
pub const STAGED_DAY_BYTES: usize = 24 << 20;
/// The memory budget for the uncompressed records that a writer buffers, over all days.
pub const UNCOMPRESSED_BYTES: usize = 32 << 20;
/// The memory budget for a writer's compressed records and unfinished files, over all days.
pub const COMPRESSED_BYTES: usize = 80 << 20;
/// The maximum number of distinct days for which a writer buffers records.
pub const OPEN_DAYS: usize = 50_000;
/// The memory budget for the cached schemas of the records that a writer buffers.
pub const SCHEMAS_BYTES: usize = 32 << 20;

/// The maximum size of one node's response to a fetch. `FETCH_BUFFER_BYTES` limits the decompressed records that wait
/// for the writer. A single batch may be larger.
pub const FETCH_BYTES: i32 = 8 << 20;
pub const FETCH_BUFFER_BYTES: usize = 16 << 20;
/// The number of newest records that are sampled to propose columns. `SAMPLE_BYTES` limits the size of their values,
/// and `SAMPLE_PARTITIONS` the number of partitions that they come from.
pub const SAMPLE_RECORDS: usize = 1_000;
pub const SAMPLE_BYTES: usize = 16 << 20;
pub const SAMPLE_PARTITIONS: usize = 20;
/// How many bytes of a topic's oldest values are also examined to propose the columns of a new table.
pub const PROPOSAL_BYTES: usize = 64 << 20;
/// The number of a table's newest change events from which a query infers column types.
pub const SAMPLE_EVENTS: usize = 20_000;
/// The number of pending files at which the archiver commits before its interval is over.
pub const COMMIT_FILES: usize = 10_000;
/// The maximum number of nulls that a merge adds to one row group for newer columns. A file that needs more stays as it
/// is.
pub const MERGE_NULLS: usize = 16_000_000;
/// The total size of merged files at which they are committed.
pub const MERGE_COMMIT_BYTES: u64 = 512 << 20;
/// The maximum number of files that are uploaded concurrently. Once they total `UPLOAD_BYTES`, no further file is
/// finished until they are stored.
pub const UPLOADS: usize = 8;
pub const UPLOAD_BYTES: usize = 16 << 20;
/// The maximum number of partitions for which a table keeps the checksum of one record, to compare it with the topic.
pub const WITNESSES: usize = 16;
/// The maximum number of ranges of lost records that a table remembers. The oldest are dropped.
pub const LOST_RANGES: usize = 1_000;
