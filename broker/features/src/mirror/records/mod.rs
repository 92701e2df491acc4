//! Copies the records of the mirrored partitions that this node leads.
//!
//! The `supervisor` gives each such partition to the `router` of its mirror, which finds its leader at the source and passes it
//! to the `link` for that broker. The link `checks` that the source's log continues ours, and then fetches and appends. After
//! any failure, the partition goes back to the router. So it has one owner at a time, and needs no lock.
//!
//! Invariant: nothing is fetched for a partition before it has passed the checks on this connection, in this leader epoch of the
//! source. The log is the only checkpoint, and rejects what does not continue it.

mod appends;
mod checks;
mod fetch;
mod link;
mod partition;
mod router;
mod supervisor;

pub use self::supervisor::copy_records;
