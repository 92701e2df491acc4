//! Where a log ended at earlier times. That turns the offset that a backup has reached into the time up to which it has
//! everything.

use std::collections::VecDeque;

use highwater_protocol::ids::{Offset, Timestamp};

/// The largest number of log ends that are remembered. Without the later ones, a backup seems older than it is.
const ENDS: usize = 256;

/// The high watermarks that the backup has not reached, because of an open transaction or a backlog of uploads. The
/// oldest is first.
#[derive(Default)]
pub(super) struct LogEnds(VecDeque<(Offset, Timestamp)>);

impl LogEnds {
    /// Records the current high watermark. Of the earlier ones, about one per `interval_ms` is kept.
    pub(super) fn note(&mut self, end: Offset, now: Timestamp, interval_ms: u64) {
        let is_dense = self.0.iter().nth_back(1).is_some_and(|(_, time)| time.0.abs_diff(now.0) < interval_ms);
        let is_unchanged = self.0.back().is_some_and(|(last, _)| *last == end);
        if is_dense || is_unchanged || self.0.len() == ENDS {
            self.0.pop_back();
        }
        self.0.push_back((end, now));
    }

    /// Removes the recorded log ends up to `offset`, and returns the time of the latest. Returns `None` if there are
    /// none.
    pub(super) fn take_reached(&mut self, offset: Offset) -> Option<Timestamp> {
        let reached = self.0.partition_point(|(end, _)| *end <= offset);
        self.0.drain(..reached).next_back().map(|(_, time)| time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_of_a_backup_follows_a_backlog_of_uploads() {
        let mut ends = LogEnds::default();
        for second in 1..=600 {
            ends.note(Offset(second * 10), Timestamp(second * 1000), 60_000);
        }
        assert_eq!(ends.take_reached(Offset(5)), None);
        assert!((240_000..=300_000).contains(&ends.take_reached(Offset(3000)).unwrap().0));
        assert_eq!(ends.take_reached(Offset(6000)), Some(Timestamp(600_000)));
    }
}
