//! What every other folder builds on: limits, clocks, notifiers, budgets and counters. Nothing here knows the
//! configuration or a request.

pub(crate) mod actions;
pub(crate) mod admission;
pub(crate) mod backoff;
pub(crate) mod broad_requests;
pub(crate) mod budget;
pub(crate) mod by_topic;
pub(crate) mod clocks;
pub(crate) mod counters;
pub(crate) mod descriptors;
pub(crate) mod directory_locks;
pub(crate) mod disk_load;
pub(crate) mod fetch_wakeups;
pub(crate) mod flush_pacer;
pub(crate) mod gathering;
pub(crate) mod heavy_tasks;
pub(crate) mod inodes;
pub(crate) mod limits;
pub(crate) mod links;
pub(crate) mod memory_limit;
pub(crate) mod meters;
pub(crate) mod notifiers;
pub(crate) mod owned_task;
pub(crate) mod page;
pub(crate) mod platform;
pub(crate) mod sharing;
pub(crate) mod stopwatch;
pub(crate) mod traffic;
pub(crate) mod turns;
pub(crate) mod workers;

pub(crate) fn random() -> u64 {
    getrandom::u64().expect("the operating system gives random numbers")
}
