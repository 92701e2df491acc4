//! What a node keeps in memory for push, backups, mirrors and schemas. `Shell` holds it, so that the tasks of each feature, the
//! request handlers and the metrics all reach it.
//!
//! Nothing here knows `Shell`, or starts a task. That code is in `push`, `backup`, `mirror` and `registry`.

pub mod backups;
pub mod deliveries;
pub mod limits;
pub mod mirrors;
pub mod schemas;
