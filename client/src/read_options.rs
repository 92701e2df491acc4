//! Where a reader starts, and which records of transactions it sees.

use crate::error::{Error, Result};
use crate::property::invalid_value;

/// The first record to read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StartFrom {
    /// The first record that still exists.
    Earliest,
    /// The first record written from now on.
    Latest,
    /// The record at this offset.
    Offset(i64),
    /// The first record with this timestamp or a later one, in milliseconds since the Unix epoch.
    Timestamp(i64),
}

/// Which records of transactions a consumer returns.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Isolation {
    /// All records, including those of open and aborted transactions.
    ReadUncommitted = 0,
    /// Only records of committed transactions. A partition ends at the first record of its oldest open transaction.
    #[default]
    ReadCommitted = 1,
}

impl std::str::FromStr for Isolation {
    type Err = Error;

    fn from_str(name: &str) -> Result<Self> {
        match name.trim().to_ascii_lowercase().as_str() {
            "read_uncommitted" => Ok(Self::ReadUncommitted),
            "read_committed" => Ok(Self::ReadCommitted),
            _ => Err(invalid_value("isolation.level", name, "read_committed or read_uncommitted")),
        }
    }
}
