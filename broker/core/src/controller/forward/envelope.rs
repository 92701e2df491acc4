//! The outermost layer of a forwarded request or reply: a Protobuf message with one field, whose tag tells the kind.

use prost::encoding::{self, DecodeContext, WireType};

use super::error::ForwardError;

/// A received message whose tag has been read.
pub(in crate::controller) struct Envelope<'a> {
    pub(in crate::controller) tag: u32,
    wire_type: WireType,
    rest: &'a [u8],
}

impl<'a> Envelope<'a> {
    /// Reads the tag of a message.
    pub(super) fn open(mut bytes: &'a [u8]) -> Result<Self, ForwardError> {
        let (tag, wire_type) = encoding::decode_key(&mut bytes)?;
        Ok(Self { tag, wire_type, rest: bytes })
    }

    /// Reads the content of a message that [`with_payload`] has written.
    pub(in crate::controller) fn payload(mut self) -> Result<Vec<u8>, ForwardError> {
        let mut payload = Vec::<u8>::new();
        encoding::bytes::merge(self.wire_type, &mut payload, &mut self.rest, DecodeContext::default())?;
        Ok(payload)
    }

    /// Reads the content of a message that [`with_number`] has written.
    pub(in crate::controller) fn number(mut self) -> Result<i64, ForwardError> {
        let mut number = 0;
        encoding::int64::merge(self.wire_type, &mut number, &mut self.rest, DecodeContext::default())?;
        Ok(number)
    }
}

/// Returns a message whose field holds bytes, or an encoded message.
pub(in crate::controller) fn with_payload(tag: u32, payload: Vec<u8>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(encoding::bytes::encoded_len(tag, &payload));
    encoding::bytes::encode(tag, &payload, &mut bytes);
    bytes
}

/// Returns a message whose field holds a number.
pub(in crate::controller) fn with_number(tag: u32, number: i64) -> Vec<u8> {
    let mut bytes = Vec::new();
    encoding::int64::encode(tag, &number, &mut bytes);
    bytes
}
