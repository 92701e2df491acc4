//! Commands that work on this host's files or ports. Those that talk to a cluster are in `highwater-cli`.

pub mod certificates;
pub mod health;
pub mod inspect;
pub mod recover_cluster;
