//! A topic as an Iceberg table.
//!
//! [`rows`] turns records into columns, and [`files`] turns those into Parquet. Neither does any I/O.

pub mod files;
pub mod limits;
pub mod rows;
