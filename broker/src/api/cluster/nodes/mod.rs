//! Highwater's own requests about nodes, each in version 0.

mod alter;
mod describe;
mod recover;

pub(crate) use self::alter::alter;
pub(crate) use self::describe::describe;

fn signed(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}
