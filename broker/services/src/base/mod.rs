//! What every other folder builds on: limits, clocks, notifiers, budgets and counters. Nothing here knows the
//! configuration or a request.

pub mod actions;
pub mod activity;
pub mod admission;
pub mod backoff;
pub mod broad_requests;
pub mod budget;
pub mod by_topic;
pub mod clocks;
pub mod counters;
pub mod descriptors;
pub mod directory_locks;
pub mod disk_load;
pub mod disk_space;
pub(crate) mod fetch_wakeups;
pub mod flush_pacer;
pub mod gathering;
pub mod heavy_tasks;
pub mod inodes;
pub mod lag_history;
pub mod limits;
pub mod links;
pub mod memory;
pub mod meters;
pub mod named_locks;
pub mod notifiers;
pub mod owned_task;
pub mod page;
pub mod permissions;
pub mod platform;
pub mod sharing;
pub mod sockets;
pub mod stopwatch;
pub mod traffic;
pub mod workers;

pub fn random() -> u64 {
    getrandom::u64().expect("the operating system gives random numbers")
}
