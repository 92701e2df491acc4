//! The declarations of all settings of Kafka 4.4, and of those that Highwater adds to them. Most modules are one table
//! of `docs/reference/configuration.md`, which is generated from them.

pub mod broker;
pub mod coordinator;
pub mod group;
pub(super) mod no_effect;
pub mod security;
pub mod share_coordinator;
pub mod streams;
pub mod tiering;
pub mod topic;
pub mod topic_defaults;
pub mod topic_tiering;
