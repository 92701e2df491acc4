//! The comparison with the published `kafka-protocol` crate, which was generated independently from Kafka's schemas.
//!
//! That crate takes long to compile, so only the feature of its name builds these tests. `tests/long codec` runs them.

mod messages;
mod records;
