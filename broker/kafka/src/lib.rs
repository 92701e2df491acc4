//! The Kafka API of a node, and its connections to clients and peers.
//!
//! The state machines in `highwater-core` make all decisions about data. Handlers only pass requests to them. Only the
//! other crates of the broker use this one.

pub mod api;
pub mod dead_letters;
pub mod peer;
pub mod server;
