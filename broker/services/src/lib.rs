//! What all entrances of a node share: configuration, limits, TLS, rights, reads and queues.
//!
//! Nothing here knows a Kafka request or an HTTP route. Only the other crates of the broker use this one.

pub mod base;
pub mod bucket;
pub mod cluster;
pub mod config;
pub mod data;
pub mod events;
pub mod outgoing;
pub mod prefix_limits;
pub mod queue;
pub mod read;
pub mod resource_limits;
pub mod security;
pub mod telemetry;
pub mod tls;
