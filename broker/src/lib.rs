//! The process around a node: its start and stop, and the commands that work without a cluster.
//!
//! The crates `highwater-services`, `highwater-features`, `highwater-kafka` and `highwater-web` have what it runs.

pub mod commands;
mod start;
pub mod testing;

pub use highwater_services::{config, events};
#[doc(hidden)]
pub use highwater_web::http::fuzzing as http_fuzzing;
pub use start::banner::Banner;
pub use start::{Running, StartError, start, start_with_peer_port};
