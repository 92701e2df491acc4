//! The form of HTTP: `value` is JSON and keeps its quotes, text is in `value_text`, and headers are pairs.

mod read;
mod write;

pub use read::{ParseError, Parser};
pub use write::{Encoding, Format};
