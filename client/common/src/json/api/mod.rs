//! The responses of the public HTTP API. Their schemas in `openapi.json` are generated from them, with the doc comments
//! as descriptions.
//!
//! An optional field is either always there and may be null, or it is skipped and is never null.

mod access;
mod error;
mod keys;
mod queues;
mod records;
mod registry;

pub use access::*;
pub use error::*;
pub use keys::*;
pub use queues::*;
pub use records::*;
pub use registry::*;
