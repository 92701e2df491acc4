//! Avro, Protobuf and JSON Schema, as a schema registry and its clients need them: parse a schema, print it in one form,
//! compare two, and turn records into JSON and back.
//!
//! It does no I/O and knows no subjects or versions: the caller brings the text of each reference. No input makes it panic, and
//! each function stops at the [`limits`].

mod avro;
pub mod avro_long;
mod compatibility;
mod error;
mod field_names;
pub mod frame;
mod guid;
mod json;
mod json_schema;
pub mod limits;
mod options;
mod outline;
mod protobuf;
mod renames;
mod rules;
mod schema;
mod shared;
mod typed;

pub use compatibility::{Policy, Problem, Role, Steps};
pub use error::{RecordError, SchemaError};
pub use guid::Guid;
pub use options::{Checks, Form, Source};
pub use outline::{Meaning, Outline};
pub use renames::Renames;
pub use rules::has_rules_for_writers;
pub use schema::{Format, Schema, needed_names};
pub use typed::{ReadError, ReadErrorKind};
