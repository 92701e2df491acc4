//! What a schema or a record may cost.

/// Maximum size of one schema's text.
pub const SCHEMA_BYTES: usize = 1 << 20;
/// Maximum total size of the texts of a schema and of all that it references.
pub const ALL_SOURCES_BYTES: usize = 8 << 20;
/// Most schemas that one schema references, directly or not.
pub const SOURCES: usize = 1_000;
/// Maximum depth of nested types, of chains of references, and of nested values.
pub const NESTING: usize = 64;
/// Maximum depth of objects and arrays in the JSON of a schema or of a record to encode.
pub const JSON_NESTING: usize = 256;
/// The budget of steps for all comparisons of one registration.
pub const STEPS: u64 = 10_000_000;
/// Most problems that one comparison reports.
pub const PROBLEMS: usize = 100;
/// Maximum size of one record as JSON. The input is no bound: an Avro array of nulls takes none.
pub const JSON_BYTES: usize = 16 << 20;
/// Memory limit for the values of one record while it is read into a Rust type.
pub const TYPED_BYTES: usize = 128 << 20;
/// Maximum length of an Avro name, namespace, alias or symbol.
pub const AVRO_NAME_BYTES: usize = 1_024;
/// Limits the number of fields in a decoded Avro record to this many per input byte, with ten extra bytes as an
/// allowance. The input size alone is no limit, because a field of the type null takes no bytes.
pub const AVRO_FIELDS_PER_BYTE: usize = 100;
/// The budget of steps for encoding one record as Avro: defaults to fill in, and union branches to try.
pub const AVRO_ENCODING_STEPS: usize = 1_000_000;
/// Each byte of the record's JSON adds this to [`AVRO_ENCODING_STEPS`].
pub const AVRO_ENCODING_STEPS_PER_BYTE: usize = 64;
/// Most digits of an Avro decimal. Its conversion takes time that grows with the square of its digits.
pub const DECIMAL_DIGITS: usize = 1_000;
/// Maximum length of a full name in Protobuf, with its package.
pub const PROTOBUF_NAME_BYTES: usize = 512;
/// Maximum total length of all full names of a Protobuf schema and its references. Each repeats its package, so the
/// size of the texts does not bound this.
pub const PROTOBUF_ALL_NAMES_BYTES: usize = 16 << 20;
/// Most parts in the name of a Protobuf option, such as the three of `(rules).string.max_len`.
pub const PROTOBUF_OPTION_PARTS: usize = 16;
/// Most fields of a oneof, extension ranges of a message, and extensions of a schema with its references.
pub const PROTOBUF_LIST: usize = 1_000;
/// Most values of one Protobuf enum.
pub const PROTOBUF_ENUM_VALUES: usize = 10_000;
/// Most ranges of one `extensions` statement that has options.
pub const PROTOBUF_RANGES_WITH_OPTIONS: usize = 16;
/// Maximum depth of the subschemas that a comparison of JSON Schemas passes through.
pub const COMPARISON_DEPTH: usize = 100;
/// Maximum depth of the subschemas that a validation against a JSON Schema passes through.
pub const VALIDATION_DEPTH: usize = 256;
/// The base budget of steps for validating one record against a JSON Schema.
pub const VALIDATION_STEPS: usize = 4_096;
/// The steps that each byte of the record adds to [`VALIDATION_STEPS`].
pub const VALIDATION_STEPS_PER_BYTE: usize = 256;
/// Maximum length of one pattern in a JSON Schema.
pub const PATTERN_BYTES: usize = 4_096;
/// Memory limit for all parsed patterns of a JSON Schema and its references. Each byte of their text counts 128 more.
pub const PARSED_PATTERNS_BYTES: usize = 32 << 20;
/// Maximum length of an `$id` or of the name of a reference in a JSON Schema.
pub const URI_BYTES: usize = 1_024;
/// Most URIs of a JSON Schema: the schema, its references, and all their `$id`s.
pub const URIS: usize = 10_000;
/// Most types in an outline, from which a table takes its columns.
pub const OUTLINE_TYPES: usize = 2_000;
/// Most levels of structs, lists and maps in an outline.
pub const OUTLINE_LEVELS: usize = 16;
/// The budget of steps for one attempt to compute an outline.
pub const OUTLINE_STEPS: usize = 500_000;
