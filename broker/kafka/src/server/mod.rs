//! Client connections: accepting, reading requests, writing responses.

pub(crate) mod connection;
pub(crate) mod delegated;
pub(crate) mod disconnect;
pub(crate) mod exchange;
pub(crate) mod handshake;
pub(crate) mod limits;
pub(crate) mod listener;
pub(crate) mod login;
mod neighbour;
pub(crate) mod proxy;
mod scram;
mod transport;
