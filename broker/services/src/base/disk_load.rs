//! Tells an operator whether the disk is the limit of the node, and what uses it.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::time::Duration;

use highwater_storage::disk_queue::{DiskQueue, DiskWork};
use parking_lot::Mutex;

/// How many samples of the disk's load are kept: those of 10 s.
const SAMPLES: usize = 200;
/// The disk counts as the bottleneck if it was behind in this share of the samples.
const LIMIT_SHARE: f64 = 0.8;
/// The warning about a saturated disk names only work that takes at least this share of the disk's time.
const NAMED_SHARE: f64 = 0.1;

/// The recent samples, oldest first.
#[derive(Default)]
pub struct DiskLoad(Mutex<VecDeque<Sample>>);

struct Sample {
    is_behind: bool,
    /// The time that each kind of work has taken so far.
    times: Vec<(&'static str, Duration)>,
}

impl DiskLoad {
    /// Takes a sample. Call it every 50 ms. `flush_time` is that of all flushes so far.
    pub fn sample(&self, queue: &DiskQueue, flush_time: Duration, producers_waited: bool) {
        let mut times = vec![("flushes", flush_time)];
        times.extend(DiskWork::ALL.map(|work| (name_of(work), queue.use_by(work).busy)));
        self.add(Sample { is_behind: producers_waited || queue.is_busy(), times });
    }

    /// The share of the last 10 s in which producers or background work waited for the disk.
    pub fn saturation(&self) -> f64 {
        self.0.lock().iter().filter(|sample| sample.is_behind).count() as f64 / SAMPLES as f64
    }

    /// Returns a warning for `cluster health` while the disk is the bottleneck.
    pub fn warning(&self) -> Option<String> {
        if self.saturation() < LIMIT_SHARE {
            return None;
        }
        let mut times = self.recent_times();
        times.sort_by_key(|(_, time)| Reverse(*time));
        let total: Duration = times.iter().map(|(_, time)| *time).sum();
        // Only writes into the page cache wait, and such a disk is reported as stuck.
        if total.is_zero() {
            return None;
        }

        let mut uses = Vec::new();
        for (name, time) in times {
            let share = time.div_duration_f64(total);
            if share >= NAMED_SHARE {
                uses.push(format!("{name} {:.0} %", 100.0 * share));
            }
        }
        let uses = uses.join(", ");
        Some(format!("is limited by its disk ({uses}): if this lasts, use a faster disk, add nodes, or set quotas"))
    }

    fn add(&self, sample: Sample) {
        let mut samples = self.0.lock();
        if samples.len() == SAMPLES {
            samples.pop_front();
        }
        samples.push_back(sample);
    }

    fn recent_times(&self) -> Vec<(&'static str, Duration)> {
        let samples = self.0.lock();
        let Some((oldest, newest)) = samples.front().zip(samples.back()) else { return Vec::new() };
        oldest
            .times
            .iter()
            .zip(&newest.times)
            .map(|((name, before), (_, now))| (*name, now.saturating_sub(*before)))
            .collect()
    }
}

/// The name of a kind of work in metrics and warnings.
pub fn name_of(work: DiskWork) -> &'static str {
    match work {
        DiskWork::WriteBack => "write-back",
        DiskWork::JournalFile => "journal-files",
        DiskWork::Read => "reads",
        DiskWork::ReadAhead => "read-ahead",
        DiskWork::Replication => "replication",
        DiskWork::Compaction => "compaction",
        DiskWork::Upload => "uploads",
        DiskWork::Scrub => "scrub",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_names_the_largest_uses_while_the_disk_stays_behind() {
        let load = DiskLoad::default();
        let add = |ticks: std::ops::Range<u64>, is_behind| {
            for tick in ticks {
                let times = [("flushes", 6), ("scrub", 1), ("reads", 13)];
                let times = times.map(|(name, ms)| (name, Duration::from_millis(ms * tick))).into();
                load.add(Sample { is_behind, times });
            }
        };
        add(0..150, true);
        assert_eq!(load.warning(), None);
        add(150..300, true);
        assert!(load.warning().unwrap().starts_with("is limited by its disk (reads 65 %, flushes 30 %):"));
        add(300..350, false);
        assert_eq!((load.saturation(), load.warning()), (0.75, None));
    }
}
