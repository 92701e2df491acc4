//! The lag of the groups that this node has coordinated in the last hour, for the charts of the console.

use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use highwater_protocol::message::describe_load_response::LagSample;

/// The time between two measurements.
pub const INTERVAL: Duration = Duration::from_secs(30);
/// Number of lag measurements to keep: one hour's worth.
const MEASUREMENTS: usize = 120;
/// A measurement has at most this many pairs of a group and a topic. So the history takes up to 3 MB.
pub const MOST_SAMPLES: usize = 500;

/// Recent measurements of consumer lag, oldest first.
#[derive(Default)]
pub struct LagHistory {
    /// The samples of each measurement, with a hash in place of the group's id, which may be long.
    measurements: VecDeque<Vec<(u64, LagSample)>>,
    hasher: RandomState,
}

impl LagHistory {
    /// Adds a measurement, with the id of the group of each sample.
    pub fn add(&mut self, samples: Vec<(String, LagSample)>) {
        if self.measurements.len() == MEASUREMENTS {
            self.measurements.pop_front();
        }
        let kept = samples.into_iter().take(MOST_SAMPLES);
        let mut measurement: Vec<_> = kept.map(|(group, sample)| (self.hasher.hash_one(group), sample)).collect();
        measurement.shrink_to_fit();
        self.measurements.push_back(measurement);
    }

    /// Returns the samples of a group, the oldest first.
    pub fn of(&self, group: &str) -> Vec<LagSample> {
        let wanted = self.hasher.hash_one(group);
        let samples = self.measurements.iter().flatten().filter(|(hash, _)| *hash == wanted);
        samples.map(|(_, sample)| sample.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_keeps_an_hour_of_the_first_groups() {
        let mut history = LagHistory::default();
        for time_ms in 0..200 {
            let sample = |group| (format!("group-{group}"), LagSample { time_ms, ..LagSample::default() });
            history.add((0..=MOST_SAMPLES).map(sample).collect());
        }
        let times: Vec<i64> = history.of("group-7").iter().map(|sample| sample.time_ms).collect();
        assert_eq!(times, Vec::from_iter(80..200));
        assert!(history.of(&format!("group-{MOST_SAMPLES}")).is_empty());
    }
}
