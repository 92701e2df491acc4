//! The state machines, and the settings.
//!
//! This crate only decides and folds. It has no clock, I/O, threads or randomness, and never iterates over a map in random
//! order: the time and new ids come in with each request.

/// Whether this thread makes the named mistake. Always false, except in the simulator.
#[cfg(feature = "planted")]
macro_rules! planted {
    ($bug:ident) => {
        crate::planted::current() == Some(crate::planted::Bug::$bug)
    };
}
#[cfg(not(feature = "planted"))]
macro_rules! planted {
    ($bug:ident) => {
        crate::never()
    };
}

#[cfg(not(feature = "planted"))]
const fn never() -> bool {
    false
}

pub mod cluster;
pub mod config;
pub mod controller;
pub mod data;
pub mod effect;
pub mod group;
pub mod machine;
#[cfg(feature = "planted")]
pub mod planted;
pub mod txn;
pub mod view;
