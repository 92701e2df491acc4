//! Fetched records, and a consumer's positions among them. The consumer and its group share both.
//!
//! Nothing here sends a request. Records that were fetched before a position moved never reach the application.

pub(crate) mod batch;
pub(crate) mod partitions;
