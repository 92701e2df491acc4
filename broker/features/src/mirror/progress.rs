//! How far the mirrored partitions are that this node leads.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use highwater_core::data::DataMachine;
use highwater_node::Replica;
use highwater_protocol::message::describe_mirrors_response::MirroredPartition;
use highwater_protocol::mirror::CopyState;
use parking_lot::Mutex;
use tokio::time::Instant;
use uuid::Uuid;

use super::limits::{MIRROR_ERROR_CHARACTERS, MIRROR_LAG_SAMPLES};

/// The minimum lag that a new leader of a mirrored partition reports, until it knows the source's end offset.
const FIRST_LAG_MS: i64 = 1000;

/// The progress of each partition, by our topic id and its number.
#[derive(Default)]
pub(super) struct ProgressTable(pub(super) Mutex<BTreeMap<(Uuid, i32), Arc<Progress>>>);

impl ProgressTable {
    /// Returns the partitions of a topic that this node leads.
    pub(super) fn partitions(&self, topic_id: Uuid) -> Vec<MirroredPartition> {
        let table = self.0.lock();
        table.range((topic_id, 0)..=(topic_id, i32::MAX)).filter_map(|(_, progress)| progress.describe()).collect()
    }
}

/// The progress of one partition, for as long as this node leads it.
pub(super) struct Progress {
    pub(super) replica: Arc<Replica<DataMachine>>,
    status: Mutex<Status>,
}

struct Status {
    described: MirroredPartition,
    state: CopyState,
    lag: Lag,
}

impl Progress {
    pub(super) fn new(replica: Arc<Replica<DataMachine>>) -> Self {
        let described = MirroredPartition { partition: replica.key().partition, ..MirroredPartition::default() };
        let lag = Lag { complete_at: Instant::now(), earlier_ms: None, ends: VecDeque::new() };
        Self { replica, status: Mutex::new(Status { described, state: CopyState::Unknown, lag }) }
    }

    pub(super) fn state(&self) -> CopyState {
        self.status.lock().state
    }

    pub(super) fn set_state(&self, state: CopyState, error: Option<&str>) {
        let mut status = self.status.lock();
        status.state = state;
        status.described.error = error.map(|error| format!("{error:.MIRROR_ERROR_CHARACTERS$}"));
    }

    /// Notes the high watermark and the last stable offset that the source has just reported.
    pub(super) fn note_source(&self, end: i64, stable_end: i64, now: Instant) {
        let copied_end = self.replica.committed().map_or(0, |view| view.high_watermark.0);
        let mut status = self.status.lock();
        status.described.source_end = end;
        status.described.source_stable_end = stable_end;
        status.lag.add(end, now);
        status.lag.advance(copied_end);
    }

    /// Sets the initial lag of a new leader to what its log shows, so that an election does not hide an outage of the
    /// source.
    pub(super) fn begin_with_lag(&self, ms: i64) {
        self.status.lock().lag.earlier_ms.get_or_insert(ms.max(FIRST_LAG_MS));
    }

    pub(super) fn add_copied_bytes(&self, bytes: usize) {
        self.status.lock().described.copied_bytes += bytes as i64;
    }

    pub(super) fn set_missed_offsets(&self, count: i64) {
        self.status.lock().described.missed_offsets = count;
    }

    fn describe(&self) -> Option<MirroredPartition> {
        let copied_end = self.replica.serving()?.view.high_watermark.0;
        let mut status = self.status.lock();
        status.lag.advance(copied_end);
        let lag_ms = status.lag.complete_at.elapsed().as_millis() as i64 + status.lag.earlier_ms.unwrap_or(0);
        Some(MirroredPartition {
            state: status.state.name().to_owned(),
            copied_end,
            lag_ms,
            ..status.described.clone()
        })
    }
}

/// Computes a mirrored partition's lag in time: how long ago the source last reported an end offset that we have
/// reached.
struct Lag {
    complete_at: Instant,
    /// The lag in ms that a new leader found in the log, as of `complete_at`.
    earlier_ms: Option<i64>,
    /// The source's end offsets that we have not reached, each with the time of its last report.
    ends: VecDeque<(i64, Instant)>,
}

impl Lag {
    fn add(&mut self, end: i64, now: Instant) {
        self.ends.pop_back_if(|(last, _)| *last == end);
        if self.ends.len() == MIRROR_LAG_SAMPLES {
            // With fewer samples the lag seems longer, and never shorter.
            self.ends = self.ends.iter().copied().step_by(2).collect();
        }
        self.ends.push_back((end, now));
    }

    fn advance(&mut self, copied_end: i64) {
        while let Some((_, reported_at)) = self.ends.pop_front_if(|(end, _)| *end <= copied_end) {
            self.complete_at = reported_at;
            self.earlier_ms = Some(0);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// A mirror that is always a little behind never has the newest end.
    #[test]
    fn the_lag_counts_from_the_last_report_of_an_end_that_was_copied() {
        let start = Instant::now();
        let at = |second: i64| start + Duration::from_secs(second.unsigned_abs());
        let mut lag = Lag { complete_at: start, earlier_ms: None, ends: VecDeque::new() };
        for second in 1..1000 {
            lag.add(second, at(second));
            lag.advance(second - 3);
            assert_eq!(lag.complete_at, at((second - 3).max(0)));
        }

        for second in 1000..2000 {
            lag.add(second, at(second));
        }
        lag.advance(1990);
        assert!(lag.ends.len() <= MIRROR_LAG_SAMPLES && (at(1900)..=at(1990)).contains(&lag.complete_at));
    }
}
