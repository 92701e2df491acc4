//! The work of a node beside the log: schemas, backups, mirrors and push subscriptions.
//!
//! Nothing here listens on a port. Only the other crates of the broker use this one.

pub mod backup;
pub mod memory_users;
pub mod mirror;
pub mod push;
pub mod record_schemas;
pub mod registry;
pub mod server;
