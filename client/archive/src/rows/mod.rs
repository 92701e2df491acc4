//! Records as rows: the formats, their columns, and how those follow changing schemas. It knows nothing of files.
//!
//! Each record becomes exactly one row. What a row's columns cannot hold as it is stays in `kafka_value`.
//!
//! All formats take one path: the value is JSON or is decoded to it, and a [`plan::Plan`] spreads that over the columns.

mod cast;
mod columns;
pub(crate) mod connect_decimals;
mod converter;
mod declared;
mod drift;
mod format;
pub(crate) mod json;
pub(crate) mod kafka;
pub(crate) mod leaves;
mod meanings;
mod names;
pub(crate) mod number;
mod plan;
mod proposal;
mod record;
mod scalar;

pub(crate) use columns::DECIMAL_DIGITS;
pub(crate) use converter::{Admission, Converter};
pub use declared::DeclaredColumn;
pub use drift::Drift;
pub use format::Format;
pub(crate) use format::VALUE_COLUMN;
pub(crate) use meanings::{OPEN_SCALE, decimal_text};
pub(crate) use names::source as field_of_column;
pub use proposal::{Proposal, unmatched};
pub use record::Record;
pub(crate) use scalar::decimal_bytes;
