//! The part of a file's name that says when and for which table we wrote it: `SECONDS_TABLE_RANDOM`.
//!
//! Two tables may share a location, as after one was renamed. Neither must take the files of the other for its orphans.

use std::time::{Duration, SystemTime};

use uuid::Uuid;

#[derive(Clone, Copy, Default)]
pub(crate) struct Stamp {
    table: u32,
}

impl Stamp {
    pub(crate) fn of_table(uuid: &str) -> Self {
        Self { table: crc32fast::hash(uuid.as_bytes()) }
    }

    pub(crate) fn new_name(self, now: SystemTime) -> String {
        format!("{}_{:08x}_{}", crate::epoch_ms(now) / 1_000, self.table, Uuid::new_v4().simple())
    }

    /// Whether a file has a stamp of this table, and is older than `age`.
    pub(crate) fn is_older(self, location: &str, age: Duration, now: SystemTime) -> bool {
        let name = location.rsplit('/').next().unwrap_or(location);
        let Some((start, _)) = name.split_once(&format!("_{:08x}_", self.table)) else { return false };
        let seconds = start.rsplit('-').next().and_then(|digits| digits.parse::<i64>().ok());
        seconds.is_some_and(|seconds| crate::epoch_ms(now) / 1_000 - seconds > age.as_secs().cast_signed())
    }
}
