//! Tells resets of a group from the commits of its consumers.
//!
//! Both are an OffsetCommit. A reset has no member, but neither has a consumer that assigns partitions to itself. Such a
//! consumer keeps committing on its connection, so only the first few commits of a series count as resets.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::time::Instant;

use highwater_protocol::message::offset_commit_request::OffsetCommitRequestTopic;
use highwater_protocol::message::offset_commit_response::OffsetCommitResponseTopic;
use parking_lot::Mutex;

use crate::api::RequestContext;
use crate::api::request::changes;
use crate::base::limits::{COMMIT_SERIES, COMMIT_SERIES_PAUSE, RESETS_OF_A_SERIES};

/// Series of commits without a member.
#[derive(Default)]
pub(crate) struct Resets {
    /// The time of the last commit and the number of commits, by a hash of connection and group.
    series: Mutex<HashMap<u64, (Instant, u32)>>,
    hasher: RandomState,
}

impl Resets {
    /// Counts a commit without a member, and returns whether it is a reset.
    pub(super) fn count(&self, connection: u64, group: &str) -> bool {
        let (mut series, now) = (self.series.lock(), Instant::now());
        if series.len() >= COMMIT_SERIES {
            series.clear();
        }
        let (last, count) = series.entry(self.hasher.hash_one((connection, group))).or_insert((now, 0));
        *count = if now - *last < COMMIT_SERIES_PAUSE { count.saturating_add(1) } else { 1 };
        *last = now;
        *count <= RESETS_OF_A_SERIES
    }
}

/// Reports the offsets that a reset has set, in one change for each topic.
pub(super) fn report(
    context: &RequestContext,
    group: &str,
    sent: &[OffsetCommitRequestTopic],
    results: &[OffsetCommitResponseTopic],
) {
    let by_name: HashMap<&str, _> = results.iter().map(|topic| (topic.name.as_str(), &topic.partitions)).collect();
    for topic in sent {
        let results = by_name.get(topic.name.as_str()).into_iter().copied().flatten();
        let codes: HashMap<i32, i16> = results.map(|one| (one.partition_index, one.error_code)).collect();
        let set = topic.partitions.iter().filter(|one| codes.get(&one.partition_index) == Some(&0));
        let set: Vec<String> = set.map(|one| format!("{}:{}", one.partition_index, one.committed_offset)).collect();
        if !set.is_empty() {
            changes::report_reset(context, group, format!("set offsets of {} to {}", topic.name, set.join(" ")));
        }
    }
}
