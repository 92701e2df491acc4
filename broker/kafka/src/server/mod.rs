//! Client connections: accepting, reading requests, writing responses.

pub(crate) mod connection;
pub mod delegated;
pub mod disconnect;
pub(crate) mod exchange;
pub mod handshake;
pub mod limits;
pub mod listener;
pub mod login;
mod neighbour;
pub mod operator;
pub mod proxy;
mod scram;
mod transport;
