//! What the command line and the broker share, so that a command, an HTTP route and the console accept the same input
//! and do the same with it.
//!
//! It knows neither flags nor HTTP, prints nothing, and reaches a cluster only through `highwater-client`. Errors that
//! are a `String` go straight to a person. It is not a stable API.

#![forbid(unsafe_code)]

pub mod archive;
pub mod assignment;
pub mod cleanup;
pub mod dead_letters;
pub mod dependents;
#[cfg(test)]
mod differences;
pub mod health;
pub mod json;
pub mod keys;
pub mod mirror;
pub mod node_keys;
pub mod partitions;
pub mod position;
pub mod prefix_limits;
pub mod quota_limits;
pub mod rebalances;
pub mod record;
pub mod remote;
pub mod silence;
pub mod source_token;
pub mod sso;
pub mod subscription;
pub mod token_denials;
pub mod transaction;
pub mod units;
pub mod user_name;
pub mod wording;

/// The client id of the command line. By it, a node that rejects new connections still lets its operator in.
pub const CLI_CLIENT_ID: &str = "highwater-cli";
