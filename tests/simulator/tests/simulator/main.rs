//! Stories: schedules that made clusters lose data or stop, here or elsewhere, with real nodes on simulated disks,
//! networks and clocks.

mod answers;
mod base_level;
mod cuts;
mod disk;
mod durability;
mod elections;
mod in_sync;
mod leadership;
mod log_lines;
mod members;
mod mirror;
mod nodes;
mod old_copies;
mod producers;
mod queues;
mod recovery;
mod registry;
mod schedule;
mod segments;
mod slowness;
mod space;
mod story;
mod stuck_disks;
mod sweep;
mod tiering;
mod totals;
mod transactions;
