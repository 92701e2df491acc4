//! Decides which replicas run on this node, and with which logs.
//!
//! Only two things change the set of replicas: a new image (`reconcile`), and a finished segment transfer (`transfer`,
//! `install`). `membership_changes` brings the Raft groups in line with the image. `deleted_topics` and
//! `new_partitions` tell metadata requests what has changed lately.

pub(crate) mod changed_topics;
pub(crate) mod copy_rates;
pub(crate) mod deleted_topics;
pub(crate) mod install;
pub(crate) mod kept_logs;
pub(crate) mod membership_changes;
pub(crate) mod new_partitions;
pub(crate) mod reconcile;
pub(crate) mod transfer;
