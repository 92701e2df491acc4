//! The state that the node shares with the jobs of the bucket, which are in `crate::tiering`.
//!
//! The jobs run on a thread of their own and may wait for the bucket. Retention, segment transfers and requests must
//! not. So they only read what the jobs have found, leave requests for them here, and wake them.

pub(crate) mod backup_tasks;
pub(crate) mod local_copies;
pub(crate) mod tiering_status;
