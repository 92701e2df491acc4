//! The responses of the routes under `/console/api/`. The console's `api.ts` is generated from them.
//!
//! A field that `--json` should have too belongs into [`status`](super::status). A field `missing` says why a response
//! is incomplete, with one sentence for each part that no node has sent.

mod access;
mod cluster;
mod groups;
mod mirrors;
mod queues;
mod topics;

pub use access::*;
pub use cluster::*;
pub use groups::*;
pub use mirrors::*;
pub use queues::*;
pub use topics::*;
