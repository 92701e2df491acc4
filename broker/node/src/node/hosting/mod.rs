//! The replicas that run on this node, and the delivery of Raft messages to them.
//!
//! Only two things change which replicas there are: a new image (`reconcile.rs`), and a finished segment transfer (`install.rs`).

pub(crate) mod changed_topics;
pub(crate) mod copy_rates;
pub(crate) mod deleted_topics;
pub(crate) mod install;
pub(crate) mod kept_logs;
pub(crate) mod membership_changes;
pub(crate) mod new_partitions;
pub(crate) mod reconcile;
pub(crate) mod transfer;
