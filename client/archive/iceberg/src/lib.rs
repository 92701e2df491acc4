//! Iceberg tables of format version 2, as the archive needs them.
//!
//! It knows nothing of Parquet, and of Kafka only the offsets that a table carries. Data files and their offsets enter a table in
//! one commit, which fails if the table has changed. No file is deleted before a commit has removed every snapshot that names
//! it. `docs/internals/archive.md` has the rules.

mod address;
mod catalog;
mod data_file;
mod error;
mod files;
mod format;
pub mod limits;
mod offsets;
mod schema;
mod table;
#[cfg(test)]
mod tests;

pub use address::{CatalogAddress, Login, S3Options, Secret, TableAddress};
pub use data_file::{ColumnMetrics, DataFile};
pub use error::{Error, Result};
pub use files::Files;
pub use offsets::{LostRange, Offsets, Position, Witness};
pub use schema::{Field, Schema, Type};
pub use table::{Expired, Merge, Outcome, Survey, Table};

/// The column by whose day a table is partitioned.
pub const DAY_COLUMN: &str = "kafka_timestamp";

/// Returns the value of an environment variable. Tests do not see those of their host.
fn variable(name: &str) -> Option<String> {
    if cfg!(test) {
        return ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"].contains(&name).then(|| "own".to_owned());
    }
    std::env::var(name).ok()
}

fn epoch_ms(time: std::time::SystemTime) -> i64 {
    time.duration_since(std::time::UNIX_EPOCH).map_or(0, |age| age.as_millis() as i64)
}
