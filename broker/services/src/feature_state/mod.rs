//! What a node keeps in memory for push, backups, mirrors and schemas. `Shell` holds it, so that the tasks of each feature, the
//! request handlers and the metrics all reach it.
//!
//! Nothing here knows `Shell`, or starts a task. That code is in `push`, `backup`, `mirror` and `registry`.

pub(crate) mod backups;
pub(crate) mod deliveries;
pub(crate) mod limits;
pub(crate) mod mirrors;
pub(crate) mod schemas;
