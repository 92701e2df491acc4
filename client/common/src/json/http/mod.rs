//! The form of HTTP: `value` is JSON and keeps its quotes, text is in `value_text`, and headers are pairs.

mod encode;
mod read;
mod rest_proxy;
mod write;

pub use encode::{Encoder, Encoders};
pub use read::{ParseError, Parser};
pub use rest_proxy::Embedded;
pub use write::{DecodedRecord, Decoding, Encoding, Format, RecordObject};
