//! Requests that create, describe and delete topics.

pub(crate) mod create;
pub(crate) mod describe;
pub(crate) mod metadata;
