//! Requests that create, describe and delete topics.

pub(crate) mod add_partitions;
pub(crate) mod create;
pub(crate) mod delete;
pub(crate) mod describe;
pub(crate) mod metadata;
pub(crate) mod sizes;
