//! What a schema or a record may cost.

/// The text of one schema.
pub const SCHEMA_BYTES: usize = 1 << 20;
/// The texts of a schema and of all that it references.
pub const ALL_SOURCES_BYTES: usize = 8 << 20;
/// The schemas that one schema references, directly or not.
pub const SOURCES: usize = 1_000;
/// Types within types, references behind references, and values within values.
pub const NESTING: usize = 64;
/// Objects and arrays within each other, in the JSON of a schema or of a record to encode.
pub const JSON_NESTING: usize = 256;
/// All comparisons of one registration.
pub const STEPS: u64 = 10_000_000;
/// The problems that one comparison reports.
pub const PROBLEMS: usize = 100;
/// One record as JSON. The input is no bound: an Avro array of nulls takes none.
pub const JSON_BYTES: usize = 16 << 20;
/// The values of one record on their way into a Rust type.
pub const TYPED_BYTES: usize = 128 << 20;
/// A name, a namespace, an alias or a symbol of Avro.
pub const AVRO_NAME_BYTES: usize = 1_024;
/// The fields of an Avro record for each of its bytes, and for ten bytes more. A field of the type null takes none.
pub const AVRO_FIELDS_PER_BYTE: usize = 100;
/// The defaults to fill in and the branches of unions to try, when one record is encoded as Avro.
pub const AVRO_ENCODING_STEPS: usize = 1_000_000;
/// Each byte of the record's JSON adds this to [`AVRO_ENCODING_STEPS`].
pub const AVRO_ENCODING_STEPS_PER_BYTE: usize = 64;
/// An Avro decimal. Its conversion takes time that grows with the square of its digits.
pub const DECIMAL_DIGITS: usize = 1_000;
/// A full name in Protobuf, with its package.
pub const PROTOBUF_NAME_BYTES: usize = 512;
/// All full names of a Protobuf schema and its references. Each repeats its package, so the texts are no limit.
pub const PROTOBUF_ALL_NAMES_BYTES: usize = 16 << 20;
/// The parts in the name of a Protobuf option, such as the three of `(rules).string.max_len`.
pub const PROTOBUF_OPTION_PARTS: usize = 16;
/// The fields of a oneof, the extension ranges of a message, and the extensions of a schema with its references.
pub const PROTOBUF_LIST: usize = 1_000;
/// The values of one Protobuf enum.
pub const PROTOBUF_ENUM_VALUES: usize = 10_000;
/// The ranges of one `extensions` statement that has options.
pub const PROTOBUF_RANGES_WITH_OPTIONS: usize = 16;
/// JSON Schema: the subschemas within each other that a comparison, and a validation, passes through.
pub const COMPARISON_DEPTH: usize = 100;
pub const VALIDATION_DEPTH: usize = 256;
/// JSON Schema: the steps of validating one record, beside those for its bytes.
pub const VALIDATION_STEPS: usize = 4_096;
pub const VALIDATION_STEPS_PER_BYTE: usize = 256;
/// JSON Schema: the text of one pattern.
pub const PATTERN_BYTES: usize = 4_096;
/// JSON Schema: all patterns of a schema and its references, parsed. Each byte of their text counts 128 more.
pub const PARSED_PATTERNS_BYTES: usize = 32 << 20;
/// JSON Schema: an `$id` or the name of a reference.
pub const URI_BYTES: usize = 1_024;
/// JSON Schema: a schema, its references, and all their `$id`s.
pub const URIS: usize = 10_000;
/// An outline: the types in it, the levels of structs, lists and maps, and the steps of one attempt to find it.
pub const OUTLINE_TYPES: usize = 2_000;
pub const OUTLINE_LEVELS: usize = 16;
pub const OUTLINE_STEPS: usize = 500_000;
