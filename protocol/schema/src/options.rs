//! What a caller passes to the parser and the printer of each format.

/// A referenced schema. `name` is Avro's full name, the `$ref` of JSON Schema, or the path of a Protobuf import.
#[derive(Clone, Copy, Debug)]
pub struct Source<'a> {
    pub name: &'a str,
    pub text: &'a str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Checks {
    /// Checks everything, as a new schema needs.
    All,
    /// Checks syntax and references, but not names or defaults, which imported or stored schemas may break.
    Syntax,
}

/// How a schema is printed. A format that does not have a form prints `Stored`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// The form that decides a schema's id and GUID. It is equal for schemas that differ only in spaces, comments and
    /// spelling.
    Stored,
    /// A canonical form, equal for schemas that differ only in spaces, comments, spelling, or irrelevant order.
    Normalized,
    /// For Protobuf: like `Normalized`, but also independent of where map entry messages stand among the nested
    /// messages, which clients change when they print a schema. It loses the positions of messages, so it is only
    /// compared, never stored. Other formats print `Normalized`.
    Unordered,
    /// For Protobuf: prints a map's entry type as an explicit `message` block if a nested message follows it. This is
    /// for clients that compute message indexes by counting blocks.
    WithEntries,
    /// For Avro: the schema with its referenced types inlined.
    Resolved,
    /// Protobuf: the `FileDescriptorProto` in base64.
    Serialized,
}
