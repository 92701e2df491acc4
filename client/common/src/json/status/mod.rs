//! The fields of a status that `--json` and the console both have, as structs that convert the admin client's types.
//!
//! A field that is added here appears in both. Each of them flattens these structs into one of its own, which adds the
//! fields that only it has, or that it names differently: the command in its file, the console in
//! [`console`](super::console). A struct with an offset has its type as a parameter: `i64` for the command line, and
//! [`OffsetText`](super::OffsetText) for the console.

mod access;
mod activity;
mod bucket;
mod cluster;
mod groups;
mod mirrors;
mod rebalances;
mod settings;
#[cfg(test)]
mod tests;
mod topics;

pub use access::*;
pub use activity::*;
pub use bucket::*;
pub use cluster::*;
pub use groups::*;
pub use mirrors::*;
pub use rebalances::*;
pub use settings::*;
pub use topics::*;
