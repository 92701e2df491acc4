//! Finds the schemas that records name, and decodes records with them, for HTTP and push.
//!
//! This is no part of `registry`, because a schema that the registry lacks may still be at the source of a mirror.

mod decoder;
mod finder;
pub mod limits;

pub use self::decoder::{Decoder, SchemaIds};
pub use self::finder::Finder;
