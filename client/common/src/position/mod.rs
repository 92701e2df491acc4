//! A position: a point between two records of a partition, as people write it.
//!
//! There are two forms, which read some texts differently: that of HTTP ([`str::parse`]), which new features use, and
//! that of the command line ([`Position::parse_argument`]). Neither may change, because scripts depend on both.

mod command_line;
pub(crate) mod http;
mod lookup;

use std::ops::Range;

pub use command_line::{OffsetRange, instant};
pub use lookup::{check_not_deleted, reset_offsets, resolve};

/// An offset of a partition: by number, relative to an end of the log, or by time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Position {
    /// The offset of the first record.
    Earliest,
    /// The offset after the last record.
    Latest,
    /// This offset.
    Offset(i64),
    /// This many offsets after the first record. Only the command line has it.
    AfterStart(i64),
    /// This many offsets before the end.
    BeforeEnd(i64),
    /// The first record with this timestamp or a later one, in milliseconds since the epoch.
    Time(i64),
}

impl Position {
    /// Returns the offset that this stands for in a log. Only [`Self::Offset`] may be outside the log. `at_time` is what
    /// a search for a [`Self::Time`] has found; it is missing or negative if every record is older.
    pub fn offset_in(self, log: &Range<i64>, at_time: Option<i64>) -> i64 {
        match self {
            Self::Earliest => log.start,
            Self::Latest => log.end,
            Self::Offset(offset) => offset,
            Self::AfterStart(count) => log.start.saturating_add(count).min(log.end),
            Self::BeforeEnd(count) => log.end.saturating_sub(count).max(log.start),
            Self::Time(_) => at_time.filter(|offset| *offset >= 0).unwrap_or(log.end),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_offset_leaves_the_log() {
        for (position, at_time, expected) in [
            (Position::Earliest, None, 10),
            (Position::Latest, None, 20),
            (Position::Offset(25), None, 25),
            (Position::AfterStart(3), None, 13),
            (Position::AfterStart(i64::MAX), None, 20),
            (Position::BeforeEnd(3), None, 17),
            (Position::BeforeEnd(i64::MAX), None, 10),
            (Position::Time(5), Some(12), 12),
            (Position::Time(5), Some(-1), 20),
            (Position::Time(5), None, 20),
        ] {
            assert_eq!(position.offset_in(&(10..20), at_time), expected, "{position:?}");
        }
    }
}
