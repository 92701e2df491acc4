//! Requests and responses, one struct each, generated from `specs/messages`.

#[allow(clippy::all, reason = "generated code has the same form for every message, even if a simpler one exists")]
pub mod generated;

pub use generated::*;

use crate::api::ApiKey;
pub use crate::api::generated as api_key;
use crate::error::{DecodeError, EncodeError};
use crate::wire::{Reader, Writer};

/// A request or a response.
pub trait Message: Default + Clone + PartialEq + std::fmt::Debug {
    /// The API key that the message belongs to.
    const KEY: ApiKey;
    /// Reads the body without its header. The caller then checks with [`Reader::finish`] that no bytes are left.
    fn decode(reader: &mut Reader, version: i16) -> Result<Self, DecodeError>;
    /// Writes the body without its header.
    fn encode(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError>;
    /// Returns a random value that the version can encode.
    #[cfg(any(test, feature = "testing"))]
    fn sample(chance: &mut crate::testing::Chance, version: i16) -> Self;
}

/// A request.
pub trait Request: Message {
    /// The response to this request.
    type Response: Message;
}

pub(crate) mod prelude {
    pub(crate) use bytes::{Bytes, BytesMut};
    pub(crate) use uuid::Uuid;

    pub(crate) use super::{Message, Request};
    pub(crate) use crate::api::{ApiKey, version_is_known};
    pub(crate) use crate::error::{DecodeError, EncodeError};
    pub(crate) use crate::wire::{Payload, Reader, Tags, Writer, not_null};
}
