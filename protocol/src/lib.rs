//! The Kafka wire format. It does no I/O, reads no clock, and panics on no input.
//!
//! Messages are generated from `specs/`. Written by hand are the primitives below them ([`wire`]), frames and headers
//! ([`frame`]), the table of API keys ([`api`]), the terms of ACLs ([`acl`]), salts of passwords ([`scram`]), error codes, and record batches ([`records`]).

pub mod acl;
pub mod acl_host;
pub mod api;
pub mod capacity;
pub mod coordinator_record;
pub mod error;
pub mod error_code;
pub mod frame;
pub mod ids;
pub mod limit;
pub mod message;
pub mod mirror;
pub mod node_fault;
pub mod node_operation;
mod planted;
pub mod queue;
#[doc(hidden)]
pub mod random;
pub mod rebalance;
pub mod records;
pub mod scram;
pub mod subscription;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod user_group;
pub mod wire;

/// Compiles and runs the example of the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
mod readme {}
