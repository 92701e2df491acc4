//! A topic as an Iceberg table.
//!
//! [`rows`] turns records into columns, and [`files`] turns those into Parquet. Neither does any I/O. [`reader`] reads a topic
//! from a table's offsets on, and [`archiver`] commits what it reads. [`sql`] prepares the same rows for DuckDB.

pub mod archiver;
mod error;
pub mod files;
mod gap;
pub mod limits;
pub mod reader;
mod retry;
pub mod rows;
pub mod sql;

pub use error::{Error, Result};
pub use retry::RetryPolicy;
