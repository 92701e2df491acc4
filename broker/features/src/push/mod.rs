//! Delivers records to the endpoints of push subscriptions.
//!
//! One task for each subscription and each partition that this node leads drives that partition's queue: it locks records in
//! the order of their offsets, sorts them into lanes, sends each lane's batches, and takes the answers as acknowledgements.
//! The queue keeps everything that must outlive the task, and writes the dead letters.
//!
//! Invariants: a record is done only if the endpoint has said so or the filter does not match it. Only a request that may
//! have reached the endpoint counts as an attempt. The bytes of records in memory are within the budgets of the node.

mod answer;
mod cloud_event;
mod limits;

pub mod deliveries;
mod driver;
mod intake;
mod lanes;
mod pacing;
mod payload;
mod plan;
mod request;
mod service;
mod supervisor;
mod task;

pub use self::service::Push;
pub use self::supervisor::supervise;

/// The header of a push request that names the sending cluster. That cluster's own HTTP ports reject such requests.
pub const CLUSTER_HEADER: &str = "highwater-cluster";
