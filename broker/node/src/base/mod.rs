//! Types and queues that everything else in this crate uses.

pub mod bucket;
pub(crate) mod clock;
pub(crate) mod cold_reads;
pub(crate) mod deadlines;
pub(crate) mod fetch_waiters;
pub(crate) mod first_fetches;
pub(crate) mod flush;
pub(crate) mod ids;
pub(crate) mod options;
pub(crate) mod outbox;
