//! Frames: four bytes of length, a header, and a body.

use bytes::{BufMut, Bytes, BytesMut};

use crate::api::ApiKey;
use crate::error::{DecodeError, EncodeError};
use crate::message::Message;
pub use crate::wire::LENGTH_BYTES;
use crate::wire::{Chunk, Reader, Writer};

/// A request header.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RequestHeader {
    /// The API key's number, which may be unknown.
    pub key: i16,
    /// The version of the body.
    pub version: i16,
    /// A number that the response repeats.
    pub correlation_id: i32,
    /// The client's name.
    pub client_id: Option<String>,
}

/// Checks a frame's length against a limit.
pub fn checked_length(length: i32, limit: usize) -> Result<usize, DecodeError> {
    usize::try_from(length)
        .ok()
        .filter(|length| *length <= limit)
        .ok_or(DecodeError::FrameLength { length: i64::from(length), limit })
}

impl RequestHeader {
    /// Reads a request header. Leaves the body unread, because its key or version may be unknown.
    pub fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let key = reader.i16()?;
        let version = reader.i16()?;
        let correlation_id = reader.i32()?;
        // The client id has a two-byte length in every version, so that any broker can read it.
        let client_id = reader.nullable_string(false)?;
        if ApiKey::from_number(key).is_some_and(|key| key.is_flexible(version)) {
            let mut tags = reader.tags()?;
            while let Some((_, mut inner)) = tags.next(reader)? {
                inner.skip_rest();
                tags.done(reader, inner)?;
            }
        }
        Ok(Self { key, version, correlation_id, client_id })
    }

    fn encode(&self, writer: &mut Writer, flexible: bool) -> Result<(), EncodeError> {
        writer.i16(self.key);
        writer.i16(self.version);
        writer.i32(self.correlation_id);
        match &self.client_id {
            None => writer.null_string(false),
            Some(id) => writer.string(id, false)?,
        }
        if flexible {
            writer.uvarint(0);
        }
        Ok(())
    }
}

/// Encodes a request with its header as a frame.
pub fn request<M: Message>(
    correlation_id: i32,
    client_id: &str,
    body: &M,
    version: i16,
) -> Result<Vec<Chunk>, EncodeError> {
    let header = RequestHeader { key: M::KEY.number(), version, correlation_id, client_id: Some(client_id.to_owned()) };
    let mut writer = start_frame();
    header.encode(&mut writer, M::KEY.is_flexible(version))?;
    body.encode(&mut writer, version)?;
    Ok(writer.finish_frame())
}

/// Encodes a response with its header as a frame.
pub fn response<M: Message>(correlation_id: i32, body: &M, version: i16) -> Result<Vec<Chunk>, EncodeError> {
    let mut writer = start_frame();
    writer.i32(correlation_id);
    if M::KEY.response_header_version(version) >= 1 {
        writer.uvarint(0);
    }
    body.encode(&mut writer, version)?;
    Ok(writer.finish_frame())
}

/// Reads a response header and returns the correlation id. The rest of the reader is the body.
pub fn response_header(reader: &mut Reader, key: ApiKey, version: i16) -> Result<i32, DecodeError> {
    let correlation_id = reader.i32()?;
    if key.response_header_version(version) >= 1 {
        let mut tags = reader.tags()?;
        while let Some((_, mut inner)) = tags.next(reader)? {
            inner.skip_rest();
            tags.done(reader, inner)?;
        }
    }
    Ok(correlation_id)
}

/// Returns a writer with four bytes reserved for the frame's length.
fn start_frame() -> Writer {
    let mut writer = Writer::new();
    writer.i32(0);
    writer
}

/// Returns all chunks in one buffer, with zeros in place of holes.
pub fn concatenated(chunks: &[Chunk]) -> Bytes {
    let mut whole = BytesMut::with_capacity(chunks.iter().map(Chunk::len).sum());
    for chunk in chunks {
        match chunk {
            Chunk::Bytes(bytes) => whole.put_slice(bytes),
            Chunk::Hole { length, .. } => whole.put_bytes(0, *length),
        }
    }
    whole.freeze()
}
