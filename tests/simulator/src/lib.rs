//! Simulates a whole cluster on one thread, from one seed: real nodes and real encodings, with simulated disks,
//! networks and clocks.
//!
//! The same seed gives the same run, down to the last event. [`Report::trace`](world::Report) proves it.

pub mod administrator;
pub mod bucket;
mod chance;
pub mod client;
pub mod committer;
pub mod disk;
pub mod history;
pub mod host;
#[cfg(feature = "planted")]
pub mod hunt;
pub mod ledger;
pub mod link;
pub mod lister;
pub mod nemesis;
pub mod network;
pub mod parallel;
pub mod pending_request;
#[cfg(feature = "planted")]
pub mod planted;
pub mod queue_history;
pub mod registrar;
pub mod run;
pub mod session;
pub mod sweep;
pub mod tiering_plan;
mod tiering_thread;
pub mod totals;
pub mod transactor;
pub mod virtual_time;
pub mod watch;
pub mod world;
