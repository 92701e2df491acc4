//! Certificates: their files, their checks, and the names in them. Handshakes are in `server` and `peer`.

pub mod certificate;
pub(crate) mod certificate_name;
pub mod identity;
mod limits;
pub(crate) mod pem;
pub mod verifier;

/// The first byte of a TLS connection. A Kafka request begins with its length, whose first byte is smaller.
pub const TLS_HANDSHAKE: u8 = 0x16;
