//! Requests that write, find, read and delete records.

pub(crate) mod batch;
pub(crate) mod commit_deadline;
mod decompression_budget;
pub(crate) mod delete;
mod disk_limit;
pub(crate) mod fetch;
pub(crate) mod list_offsets;
pub(crate) mod offset_for_leader_epoch;
pub(crate) mod produce;
mod record_check;
mod schemas;
