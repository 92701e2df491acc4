//! The process around a node: sockets, threads, the Kafka API and HTTP.
//!
//! The state machines in `highwater-core` make all decisions about data. Code here only passes requests to them.

mod actions;
mod api;
pub mod banner;
mod broad_requests;
mod budget;
pub mod certificates;
pub mod config;
mod descriptors;
pub mod events;
mod fetch_wakeups;
mod first_topics;
mod first_users;
mod flush_pacer;
pub mod health;
mod heavy_tasks;
mod http;
pub mod inspect;
mod lag;
mod limits;
pub mod log_fields;
pub mod log_levels;
mod meters;
mod metrics;
mod operations;
mod peer;
mod process_metrics;
pub mod recover_cluster;
mod security;
mod server;
mod shell;
mod start;
pub mod testing;
mod threads;
mod traffic;
mod transaction_metrics;
mod two_replicas;
mod warnings;

#[doc(hidden)]
pub use http::fuzzing as http_fuzzing;
pub use start::{Running, StartError, start};
