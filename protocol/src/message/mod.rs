//! Requests and responses, one struct each, generated from `specs/messages`.

#[allow(clippy::all, reason = "generated code has the same form for every message, even if a simpler one exists")]
pub mod generated;

pub use generated::*;
use uuid::Uuid;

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
    /// Returns the error codes of a response that are not 0, at any depth. It allocates only if there are any.
    fn errors(&self) -> Vec<ResponseError<'_>> {
        Vec::new()
    }
    /// Returns a random value that the version can encode.
    #[cfg(any(test, feature = "testing"))]
    fn sample(chance: &mut crate::testing::Chance, version: i16) -> Self;
}

/// An error code in a response, with the topic and the partition that it is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ResponseError<'a> {
    /// The number of the error.
    pub code: i16,
    /// The name of the topic, or an empty text if the response has none.
    pub topic: &'a str,
    /// The id of the topic, or zero if the response has none.
    pub topic_id: Uuid,
    /// The partition, if the error is about one.
    pub partition: Option<i32>,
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

#[cfg(test)]
mod tests {
    use super::produce_response::{PartitionProduceResponse, TopicProduceResponse};
    use super::{Message, ProduceResponse, ResponseError};

    #[test]
    fn errors_are_listed_with_their_topic_and_partition() {
        let partition = |index, error_code| PartitionProduceResponse { index, error_code, ..Default::default() };
        let partition_responses = vec![partition(0, 0), partition(1, 29)];
        let topic = TopicProduceResponse { name: "orders".to_owned(), partition_responses, ..Default::default() };
        let response = ProduceResponse { responses: vec![topic], ..Default::default() };
        let expected = ResponseError { code: 29, topic: "orders", partition: Some(1), ..Default::default() };
        assert_eq!(response.errors(), [expected]);
    }
}
