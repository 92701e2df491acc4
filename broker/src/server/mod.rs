//! Client connections: accepting, reading requests, writing responses.

pub(crate) mod certificate;
pub(crate) mod connection;
pub(crate) mod delegated;
pub(crate) mod handshake;
pub(crate) mod listener;
pub(crate) mod login;
pub(crate) mod memory;
pub(crate) mod mute;
mod neighbour;
mod pem;
pub(crate) mod response;
mod transport;
pub(crate) mod verifier;
