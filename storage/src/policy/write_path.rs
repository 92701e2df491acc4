//! Chooses the write path for a load that saturates the disk, by trying both.
//!
//! The journal makes any number of logs durable in one short wait, but their bytes are written again later. Segment syncs write
//! them once, and wait longer. Neither shows how fast the other would be, because a volume's burst credit hides its bandwidth.
//! So the policy switches to the other path now and then. Such a *trial* lasts for as long as that path is faster.

use std::time::Duration;

use super::period::Period;
use crate::limits::RATE_FLUSHES;

/// The disk becomes saturated if producers have waited for it for this share of a period.
const SATURATED_FROM: f64 = 0.5;
/// A saturated disk stays saturated while producers wait for at least this share of a period (hysteresis).
const SATURATED_UNTIL: f64 = 0.25;
/// The weight of the newest period in the moving average of the throughput.
const NEWEST_WEIGHT: f64 = 0.25;
/// A trial of a write path ends during its warm-up if the other path is this many times as fast.
const HOPELESS_RATIO: f64 = 1.4;
/// The disk or the load counts as changed if throughput differs by this ratio from before the other write path was last
/// tried.
const CHANGE_RATIO: f64 = 1.25;

/// How long the disk has to be saturated between two switches of the write path, unless a trial fails.
const TRIAL_INTERVAL: Duration = Duration::from_secs(8);
/// The saturated time between two switches of the write path while syncs keep the disk busy at a steady rate. The
/// journal could hardly be faster then, and a trial costs the most.
const RARE_TRIAL_INTERVAL: Duration = Duration::from_secs(32);

/// How a flush makes entries durable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WritePath {
    /// The flush copies the entries into the journal.
    Journal,
    /// The flush syncs the segments that hold the entries.
    Sync,
}

#[derive(Debug)]
pub(super) struct PathChoice {
    pub(super) forced: Option<WritePath>,
    /// The share of the time in which producers wait for the disk. It rises at once, and falls as a moving average.
    pressure: f64,
    is_saturated: bool,
    path: WritePath,
    /// The moving average of the current write path's throughput, in bytes per second.
    throughput: f64,
    /// The average throughput of the other write path when it was last used, in bytes per second.
    other_throughput: f64,
    has_tried_journal: bool,
    stint: Stint,
}

/// The measurements of the current write path since the last switch.
#[derive(Debug, Default)]
struct Stint {
    is_trial: bool,
    length: Duration,
    /// The number of warm-up periods after the switch, which say little about the write path.
    transitions: u32,
    /// The number of periods that were measured since the switch to this write path.
    periods: u32,
    /// The throughput of this write path when it was used before.
    earlier_throughput: f64,
}

impl PathChoice {
    pub(super) fn new() -> Self {
        Self {
            forced: None,
            pressure: 0.0,
            is_saturated: false,
            path: WritePath::Sync,
            throughput: 0.0,
            other_throughput: f64::INFINITY,
            has_tried_journal: false,
            stint: Stint::default(),
        }
    }

    /// Returns the path for the next flush, or `None` if the disk is not saturated.
    pub(super) fn path(&self) -> Option<WritePath> {
        self.is_saturated.then(|| self.forced.unwrap_or(self.path))
    }

    /// Whether the running period has to end after one flush time. A trial of the journal begins with such periods, because each
    /// of its bytes is written twice, and it often fails at once.
    pub(super) fn needs_short_period(&self) -> bool {
        self.path() == Some(WritePath::Journal) && self.stint.is_trial && self.stint.transitions < RATE_FLUSHES
    }

    /// Records a period's measurements, and chooses the write path (journal or segment fsync) for the next one.
    pub(super) fn record(&mut self, period: &Period) {
        let was_saturated = self.is_saturated;
        self.update_saturation(period);
        if !self.is_saturated {
            return;
        }
        if !was_saturated {
            // The journal has just fallen behind at this throughput, whatever it had shown before.
            if self.path == WritePath::Sync {
                self.other_throughput = self.other_throughput.min(period.throughput());
            }
            return;
        }

        let is_transition = self.is_transition(period);
        self.stint.length += period.length;
        self.stint.transitions += u32::from(is_transition);
        // A path that has won keeps its throughput until it is measured again.
        if !is_transition {
            self.add_to_average(period.throughput());
        } else if self.stint.is_trial || !self.has_tried_journal {
            self.throughput = period.throughput();
        }

        let needed_lead = if is_transition { HOPELESS_RATIO } else { 1.0 };
        let has_trial_failed = self.stint.is_trial && self.other_throughput > needed_lead * self.throughput;
        let is_first_trial_due = !self.has_tried_journal && !is_transition;
        if has_trial_failed {
            self.switch();
        } else if is_first_trial_due || self.stint.length >= self.trial_interval(period) {
            self.switch();
            self.stint.is_trial = true;
        }
    }

    /// Records an idle time of any length as one period without load, so that the next burst starts on the same write
    /// path.
    pub(super) fn record_pause(&mut self) {
        self.add_pressure(0.0);
    }

    fn update_saturation(&mut self, period: &Period) {
        // Producers do not wait for syncs that keep up with them, but they would wait for the journal again.
        let has_syncs = self.path() == Some(WritePath::Sync) && period.journalled_bytes < period.flushed_bytes;
        let needs_syncs = has_syncs && period.throughput() > self.other_throughput;
        self.add_pressure(if needs_syncs { 1.0 } else { period.producers_waited.div_duration_f64(period.length) });
    }

    fn add_pressure(&mut self, pressure: f64) {
        self.pressure = pressure.max(self.pressure + NEWEST_WEIGHT * (pressure - self.pressure));
        self.is_saturated = self.pressure >= if self.is_saturated { SATURATED_UNTIL } else { SATURATED_FROM };
    }

    /// Whether a period just after a switch of the write path is not representative of the new path.
    fn is_transition(&self, period: &Period) -> bool {
        let is_early = self.stint.transitions == 0 || self.needs_short_period();
        let syncs_backlog = self.path == WritePath::Sync && period.has_reduced_backlog();
        self.stint.periods == 0 && (is_early || syncs_backlog || period.has_created_journal_file)
    }

    fn add_to_average(&mut self, throughput: f64) {
        self.stint.periods += 1;
        let weight = 1.0 / f64::from(self.stint.periods);
        self.throughput += weight.max(NEWEST_WEIGHT) * (throughput - self.throughput);
    }

    fn trial_interval(&self, period: &Period) -> Duration {
        let is_steady = (1.0 / CHANGE_RATIO..CHANGE_RATIO).contains(&(self.throughput / self.stint.earlier_throughput));
        // If syncs mostly wait for the latency, more bandwidth would not show in their throughput.
        let is_disk_busy = period.utilization() > 1.0 / 3.0;
        let is_journal_hopeless =
            self.path == WritePath::Sync && self.throughput > HOPELESS_RATIO * self.other_throughput;
        if is_journal_hopeless && is_disk_busy && is_steady { RARE_TRIAL_INTERVAL } else { TRIAL_INTERVAL }
    }

    fn switch(&mut self) {
        self.path = match self.path {
            WritePath::Journal => WritePath::Sync,
            WritePath::Sync => WritePath::Journal,
        };
        self.has_tried_journal = true;
        std::mem::swap(&mut self.throughput, &mut self.other_throughput);
        self.stint = Stint { earlier_throughput: self.throughput, ..Stint::default() };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A period of 200 ms for all of which producers have waited.
    fn saturated(path: Option<WritePath>, mb_per_second: u64) -> Period {
        let length = Duration::from_millis(200);
        let flushed_bytes = mb_per_second * 200_000;
        let journalled_bytes = if path == Some(WritePath::Sync) { 0 } else { flushed_bytes };
        Period {
            length,
            producers_waited: length,
            flushed_bytes,
            journalled_bytes,
            rewritten_bytes: journalled_bytes,
            ..Period::default()
        }
    }

    /// Returns the first letters of the write paths of `periods` periods, in which the journal and syncs have these
    /// rates.
    fn paths(choice: &mut PathChoice, periods: usize, journal: u64, sync: u64) -> String {
        let mut letters = String::new();
        for _ in 0..periods {
            let (letter, rate) = match choice.path() {
                None => ('-', journal),
                Some(WritePath::Journal) => ('J', journal),
                Some(WritePath::Sync) => ('S', sync),
            };
            letters.push(letter);
            choice.record(&saturated(choice.path(), rate));
        }
        letters
    }

    #[test]
    fn the_faster_path_stays_and_the_other_is_tried_again() {
        let mut choice = PathChoice::new();
        assert_eq!(paths(&mut choice, 8, 60, 110), "-SSJSSSS");
        assert_eq!(paths(&mut choice, 40, 200, 110), "S".repeat(36) + "JJJJ");
        assert_eq!(paths(&mut choice, 40, 200, 180), "J".repeat(36) + "SSJJ");
    }

    #[test]
    fn saturation_outlasts_one_pause_but_not_a_light_load() {
        let mut choice = PathChoice::new();
        paths(&mut choice, 8, 60, 110);
        let after_pauses = [(); 5].map(|()| {
            choice.record_pause();
            choice.path().is_some()
        });
        assert_eq!(after_pauses, [true, true, true, true, false]);
    }
}
