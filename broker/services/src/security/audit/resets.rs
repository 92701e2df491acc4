//! Tells resets of a group from the commits of its consumers.
//!
//! Both are an OffsetCommit. A reset has no member, but neither has a consumer that assigns partitions to itself. Such a
//! consumer keeps committing on its connection, so only the first few commits of a series count as resets.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::time::Instant;

use parking_lot::Mutex;

use crate::security::limits::{COMMIT_SERIES, COMMIT_SERIES_PAUSE, RESETS_OF_A_SERIES};

/// Detects offset resets among the commits that are made without group membership.
#[derive(Default)]
pub struct Resets {
    /// The time of the last commit and the number of commits, by a hash of connection and group.
    series: Mutex<HashMap<u64, (Instant, u32)>>,
    hasher: RandomState,
}

impl Resets {
    /// Counts an offset commit without group membership, and returns whether it is audited as an offset reset.
    pub fn count(&self, connection: u64, group: &str) -> bool {
        let mut series = self.series.lock();
        let now = Instant::now();
        if series.len() >= COMMIT_SERIES {
            series.clear();
        }
        let (last, count) = series.entry(self.hasher.hash_one((connection, group))).or_insert((now, 0));
        *count = if now - *last < COMMIT_SERIES_PAUSE { count.saturating_add(1) } else { 1 };
        *last = now;
        *count <= RESETS_OF_A_SERIES
    }
}
