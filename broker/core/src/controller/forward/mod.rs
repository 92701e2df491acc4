//! Requests to the controller and its replies as bytes, for brokers that forward them to the controller's leader.
//!
//! Where Kafka has a message, that message is sent, always in the same version. A later version gets its own tag, so that
//! two releases understand each other. New ids and the settings of a process are not sent: the receiver adds its own.
//!
//! [`Request`](super::Request) and [`Reply`](super::Reply) are copied into messages of their own, because Protobuf cannot encode
//! what they hold: Kafka's messages, UUIDs and types of the image.

mod error;
mod kafka;
mod reply;
mod request;
#[cfg(test)]
mod tests;

pub use self::error::ForwardError;
pub use self::reply::{decode_reply, encode_reply};
pub use self::request::{decode, encode};
