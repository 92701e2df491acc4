//! Iceberg tables of format version 2, as the archive needs them.
//!
//! It knows nothing of Parquet, and of Kafka only the offsets that a table carries.

mod data_file;
mod error;
mod offsets;
mod schema;

pub use data_file::{ColumnMetrics, DataFile};
pub use error::{Error, Result};
pub use offsets::{LostRange, Offsets, Position};
pub use schema::{Field, Schema, Type};

/// The column by whose day a table is partitioned.
pub const DAY_COLUMN: &str = "kafka_timestamp";
