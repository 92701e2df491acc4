//! How a node becomes and stays a member of its cluster, and how it notices that its data directory does not belong
//! there.
//!
//! `registration` announces each process to the controller. `directory_check` catches a directory that was restored
//! from an old copy, and `other_clusters` one that has formed a cluster of its own. `recover_cluster` is the operator's
//! recovery after most nodes are lost.

pub(crate) mod base_level;
pub(crate) mod directory_check;
pub(crate) mod first_start;
pub(crate) mod journal_location;
pub(crate) mod other_clusters;
pub(crate) mod recover_cluster;
pub(crate) mod registration;
