//! How a node becomes and stays a member of its cluster.

pub(crate) mod base_level;
pub(crate) mod directory_check;
pub(crate) mod first_start;
pub(crate) mod journal_place;
pub(crate) mod other_clusters;
pub(crate) mod recover_cluster;
pub(crate) mod registration;
