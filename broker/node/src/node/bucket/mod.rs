//! What the node shares with the jobs of the bucket.

pub(crate) mod backup_tasks;
pub(crate) mod local_copies;
pub(crate) mod tiering_status;
