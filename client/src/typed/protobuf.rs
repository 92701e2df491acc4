//! Messages of prost as values.

use bytes::{Buf, Bytes};
use prost::Message;

use super::DecodeError;
use crate::record::{ConsumerRecord, Record};

impl Record {
    /// Sets the value to a message of Protobuf. Needs the feature `protobuf`.
    pub fn protobuf(self, message: &impl Message) -> Self {
        self.value(message.encode_to_vec())
    }
}

impl ConsumerRecord {
    /// Decodes the value as a message of Protobuf. Needs the feature `protobuf`.
    ///
    /// It skips the prefix of a schema registry, and does not check which message that names. A tombstone is an error.
    pub fn protobuf<M: Message + Default>(&self) -> Result<M, DecodeError> {
        let Some(value) = self.value.clone() else {
            return Err(DecodeError::new::<M>(self, "it is a tombstone, without a value"));
        };
        let Some(message) = without_prefix(value) else {
            return Err(DecodeError::new::<M>(self, "it begins like a value with a schema, but names no message"));
        };
        M::decode(message).map_err(|error| DecodeError::new::<M>(self, error))
    }
}

/// Strips a schema registry's prefix from a Protobuf value, if it has one. Returns `None` if the prefix is incomplete.
///
/// The prefix is the byte 0 and a schema id, or the byte 1 and a GUID, followed by the position of the message type in
/// its file. No Protobuf message begins with these bytes, because they would mean field 0.
fn without_prefix(mut value: Bytes) -> Option<Bytes> {
    let id_bytes = match value.first() {
        Some(0) => 4,
        Some(1) => 16,
        _ => return Some(value),
    };
    if value.len() <= id_bytes {
        return None;
    }
    value.advance(1 + id_bytes);

    // The numbers are in zigzag form, which doubles them.
    let levels = prost::decode_length_delimiter(&mut value).ok()? / 2;
    for _ in 0..levels {
        prost::decode_length_delimiter(&mut value).ok()?;
    }
    Some(value)
}
