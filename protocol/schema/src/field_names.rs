//! The names of a schema's fields, with the aliases and numbers that identify them in other versions.

/// The fields of one Avro record or Protobuf message.
pub(crate) struct NamedFields<'a> {
    /// The name of the Protobuf message, within which field numbers are unique. Empty for Avro.
    pub message: &'a str,
    pub fields: Vec<FieldName<'a>>,
}

/// The name of a field, and what identifies the field in other versions.
pub(crate) struct FieldName<'a> {
    pub name: &'a str,
    pub aliases: &'a [String],
    pub number: Option<u32>,
}
