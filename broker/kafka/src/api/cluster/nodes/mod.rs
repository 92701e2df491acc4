//! Highwater's own requests about nodes, each in version 0.

pub(crate) mod alter;
pub(crate) mod describe;
mod recover;

fn signed(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}
