//! Finds the schemas that records name, and decodes records with them, for HTTP and push.
//!
//! This is no part of `registry`, because a schema that the registry lacks may still be at the source of a mirror.

mod decoder;
mod finder;
mod json_memory;
pub mod limits;
mod service;

pub use self::decoder::{Decoder, SchemaIds};
pub use self::finder::Finder;
pub use self::json_memory::reserve_for_json;
pub use self::service::SchemaSources;
