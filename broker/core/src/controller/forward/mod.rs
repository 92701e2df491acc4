//! Requests to the controller and its replies as bytes, for brokers that forward them to the controller's leader.
//!
//! Where Kafka has a message, that message is sent, always in the same version. A later version gets its own tag, so
//! that two releases understand each other. New ids and the settings of a process are not sent: the receiver adds its
//! own.
//!
//! [`Request`] and [`Reply`] are copied into messages of their own, because Protobuf cannot encode
//! what they hold: Kafka's messages, UUIDs and types of the image.

pub(super) mod envelope;
pub(super) mod error;
pub(super) mod kafka;
pub(super) mod payload;
pub(super) mod reply;
mod request;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use uuid::Uuid;

use self::envelope::Envelope;
pub use self::error::ForwardError;
use self::payload::Receiver;
use super::reply::Reply;
use super::requests::Request;
use crate::config::Settings;

/// Encodes a request.
pub fn encode(request: Request) -> Vec<u8> {
    let (tag, payload) = request.encode();
    envelope::with_payload(tag, payload)
}

/// Decodes the request of another broker. `draw_id` returns new ids; `fixed` are the settings that this process was
/// started with.
pub fn decode(bytes: &[u8], draw_id: &mut dyn FnMut() -> Uuid, fixed: &Arc<Settings>) -> Result<Request, ForwardError> {
    let envelope = Envelope::open(bytes)?;
    let tag = envelope.tag;
    Request::decode(tag, &envelope.payload()?, &mut Receiver { draw_id, fixed })
}

/// Encodes a reply.
pub fn encode_reply(reply: &Reply) -> Vec<u8> {
    reply.encode()
}

/// Decodes the reply of the controller's leader.
pub fn decode_reply(bytes: &[u8]) -> Result<Reply, ForwardError> {
    Reply::decode(Envelope::open(bytes)?)
}
