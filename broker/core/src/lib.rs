//! The state machines, and the settings.
//!
//! This crate only decides and folds. It has no clock, I/O, threads or randomness, and never iterates over a map in
//! random order: the time and new ids come in with each request.

#[macro_use(planted)]
extern crate highwater_protocol;

pub mod cluster;
pub mod config;
pub mod controller;
mod controller_machine;
pub mod data;
pub mod delayed_budget;
pub mod effect;
pub mod group;
pub mod internal_topics;
pub mod machine;
pub mod manifest;
pub mod memory;
#[cfg(feature = "planted")]
pub mod planted;
pub mod producer;
pub mod queue;
mod record;
pub mod rejection;
mod time;
pub mod txn;
pub mod typed_request;
pub mod view;
