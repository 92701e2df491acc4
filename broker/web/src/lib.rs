//! The HTTP port of a node: health, metrics, records, the schema registry and the console.
//!
//! Routes reach data through the Kafka API, with its rights and quotas. Only the crate `highwater` uses this one.

pub mod http;
pub mod metrics;
