//! How full the disks of a node are, and when they will be full at the recent rate.
//!
//! A disk counts as full when the node would reject records. The bytes until then are its *headroom*. A forecast needs
//! headroom that keeps falling through all three parts of a time window, so that neither a burst nor the rise and fall
//! under retention gives one. A short window notices a flood soon, but may predict only the near future.

use std::collections::VecDeque;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use highwater_node::Node;
use parking_lot::Mutex;

use super::limits::DISK_SPACE_SAMPLES;

/// How often to call [`DiskSpace::sample`].
pub const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);

/// The windows of a minute, 6 minutes, 20 minutes and an hour.
const WINDOWS: [Window; 4] = [
    Window { samples: 12, horizon: Duration::from_mins(30) },
    Window { samples: 72, horizon: Duration::from_hours(3) },
    Window { samples: 240, horizon: Duration::from_hours(10) },
    Window { samples: DISK_SPACE_SAMPLES, horizon: Duration::from_hours(30 * 24) },
];

/// The newest samples, from which a forecast is made.
struct Window {
    /// The number of samples, which is a multiple of three.
    samples: usize,
    /// The longest time that these samples may predict.
    horizon: Duration,
}

/// The thresholds from which a node warns about a disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DiskWarning {
    /// The share in use of the space above the floor (`disk.warning.percent`).
    pub percent: u64,
    /// The time until the disk is full (`disk.warning.ms`).
    pub time_to_full: Duration,
}

/// The latest measurement of a disk. Sizes are those that `df` shows.
#[derive(Clone, Debug)]
pub struct DiskUse {
    /// `data` or `journal`.
    pub kind: &'static str,
    /// The node's directory on the disk.
    pub path: PathBuf,
    pub total_bytes: u64,
    pub used_bytes: u64,
    /// The free bytes, without those that the file system reserves for root.
    pub free_bytes: u64,
    /// The time until the node rejects records, if the disk is filling.
    pub time_to_full: Option<Duration>,
    /// The free bytes below which the node rejects records.
    floor_bytes: u64,
    /// The size of the segments that the node deletes when it needs space, because the bucket has them.
    tiered_bytes: u64,
}

/// The measurements of a node's data disk, and of its journal's disk if that is another one.
#[derive(Default)]
pub struct DiskSpace {
    data: Mutex<History>,
    journal: Mutex<History>,
}

#[derive(Default)]
struct History {
    latest: Option<DiskUse>,
    /// The headroom in bytes at each time, oldest first.
    samples: VecDeque<(Instant, u64)>,
}

impl DiskSpace {
    /// Measures the disks of a node. This blocks while a disk does not respond.
    pub fn sample(&self, node: &Node) {
        let now = Instant::now();
        let store = node.store();
        if let Some(disk) = DiskUse::measure("data", node.data_dir()) {
            let disk = DiskUse { floor_bytes: store.check_space().floor, tiered_bytes: tiered_bytes(node), ..disk };
            self.data.lock().add(now, disk);
        }
        if store.has_journal_apart()
            && device(store.journal_dir()) != device(node.data_dir())
            && let Some(disk) = DiskUse::measure("journal", store.journal_dir())
        {
            self.journal.lock().add(now, disk);
        }
    }

    /// Returns the latest measurement of each disk, the data disk first.
    pub fn disks(&self) -> Vec<DiskUse> {
        [&self.data, &self.journal].into_iter().filter_map(|history| history.lock().latest.clone()).collect()
    }
}

impl DiskUse {
    fn measure(kind: &'static str, dir: &Path) -> Option<Self> {
        let counts = rustix::fs::statvfs(dir).ok()?;
        let bytes = |blocks: u64| blocks.saturating_mul(counts.f_frsize);
        Some(Self {
            kind,
            path: dir.to_owned(),
            total_bytes: bytes(counts.f_blocks),
            used_bytes: bytes(counts.f_blocks.saturating_sub(counts.f_bfree)),
            free_bytes: bytes(counts.f_bavail),
            time_to_full: None,
            floor_bytes: 0,
            tiered_bytes: 0,
        })
    }

    /// Returns the share of the disk that is in use, from 0 to 1. As in `df`, reserved blocks do not count.
    pub fn used_ratio(&self) -> f64 {
        self.used_bytes as f64 / self.used_bytes.saturating_add(self.free_bytes).max(1) as f64
    }

    /// Returns whether more than `disk.warning.percent` of the space above the floor is in use. Segments that the
    /// bucket has count as free.
    pub fn is_low(&self, warning: DiskWarning) -> bool {
        let capacity = self.used_bytes.saturating_add(self.free_bytes).saturating_sub(self.floor_bytes);
        self.headroom() < capacity / 100 * 100_u64.saturating_sub(warning.percent)
    }

    /// Returns whether the disk is low on space, or will be full within `disk.warning.ms`.
    pub fn needs_space(&self, warning: DiskWarning) -> bool {
        self.is_low(warning) || self.time_to_full.is_some_and(|time| time < warning.time_to_full)
    }

    fn headroom(&self) -> u64 {
        self.free_bytes.saturating_add(self.tiered_bytes).saturating_sub(self.floor_bytes)
    }
}

impl History {
    fn add(&mut self, now: Instant, disk: DiskUse) {
        if self.samples.len() == DISK_SPACE_SAMPLES {
            self.samples.pop_front();
        }
        self.samples.push_back((now, disk.headroom()));

        let samples: &[(Instant, u64)] = self.samples.make_contiguous();
        let time_to_full = WINDOWS.iter().filter_map(|window| window.forecast(samples)).min();
        self.latest = Some(DiskUse { time_to_full, ..disk });
    }
}

impl Window {
    /// Returns the time until no headroom is left. The rate is the smallest fall, from one third of the window to the
    /// next, of the highest and of the lowest headroom.
    fn forecast(&self, samples: &[(Instant, u64)]) -> Option<Duration> {
        let samples = &samples[samples.len().checked_sub(self.samples)?..];
        let part_length = self.samples / 3;
        let parts: Vec<(u64, u64)> = samples.chunks(part_length).map(extremes).collect();
        let falls = parts.iter().zip(&parts[1..]).map(|(earlier, later)| {
            let of_lowest = earlier.0.saturating_sub(later.0);
            let of_highest = earlier.1.saturating_sub(later.1);
            of_lowest.min(of_highest)
        });
        let fall = falls.min().filter(|fall| *fall > 0)?;

        let (begin, _) = *samples.first()?;
        let (end, headroom) = *samples.last()?;
        let part_seconds = (end - begin).as_secs_f64() * part_length as f64 / (self.samples - 1) as f64;
        let time = Duration::try_from_secs_f64(headroom as f64 / fall as f64 * part_seconds).ok()?;
        (time <= self.horizon).then_some(time)
    }
}

/// Returns the lowest and the highest headroom among samples.
fn extremes(samples: &[(Instant, u64)]) -> (u64, u64) {
    samples.iter().fold((u64::MAX, 0), |(lowest, highest), &(_, bytes)| (lowest.min(bytes), highest.max(bytes)))
}

fn device(dir: &Path) -> Option<u64> {
    std::fs::metadata(dir).ok().map(|metadata| metadata.dev())
}

/// Returns the size of the node's segments that belong to tiered topics and have been uploaded.
fn tiered_bytes(node: &Node) -> u64 {
    let mut bytes = 0;
    for partition in node.partitions() {
        let Some(manifest) = partition.manifest() else { continue };
        if manifest.rows().is_empty() || !partition.clone().topic_config().tiering.is_enabled {
            continue;
        }
        let segments = partition.reader().segments();
        let uploaded = segments.iter().filter(|segment| segment.sealed && segment.next_offset <= manifest.tiered_to);
        bytes += uploaded.map(|segment| segment.bytes).sum::<u64>();
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    const MB: u64 = 1_000_000;
    const GB: u64 = 1000 * MB;
    const DEFAULTS: DiskWarning = DiskWarning { percent: 90, time_to_full: Duration::from_hours(6) };

    fn disk(free_bytes: u64) -> DiskUse {
        DiskUse {
            kind: "data",
            path: PathBuf::new(),
            total_bytes: 105 * GB,
            used_bytes: 100 * GB - free_bytes,
            free_bytes,
            time_to_full: None,
            floor_bytes: GB,
            tiered_bytes: 0,
        }
    }

    /// Returns the forecast in seconds after each sample, for free bytes that depend on the seconds since the start.
    fn forecasts(seconds: u64, free_bytes: impl Fn(u64) -> u64) -> Vec<Option<u64>> {
        let start = Instant::now();
        let mut history = History::default();
        let mut forecasts = Vec::new();
        for second in (0..=seconds).step_by(5) {
            history.add(start + Duration::from_secs(second), disk(free_bytes(second)));
            let time = history.latest.as_ref().and_then(|latest| latest.time_to_full);
            forecasts.push(time.map(|time| time.as_secs_f64().round() as u64));
        }
        assert!(history.samples.len() <= DISK_SPACE_SAMPLES);
        forecasts
    }

    #[test]
    fn a_flood_is_forecast_after_a_minute_and_ends_at_the_floor() {
        let found = forecasts(60, |second| 51 * GB - second * 100 * MB);
        assert_eq!(found[..11], [None; 11]);
        assert_eq!(found[12], Some(440));
    }

    #[test]
    fn slow_growth_needs_a_long_window() {
        let found = forecasts(4000, |second| 91 * GB - second * MB);
        assert_eq!(found[700], None);
        assert_eq!(found[800], Some(86_000));
    }

    #[test]
    fn a_burst_gives_no_forecast() {
        let found = forecasts(7200, |second| 20 * GB - second.saturating_sub(3600).min(15) * GB);
        assert!(found.iter().all(Option::is_none), "{found:?}");
    }

    #[test]
    fn the_rise_and_fall_under_retention_gives_no_forecast() {
        let found = forecasts(7200, |second| 30 * GB - (second % 300) * 10 * MB);
        assert!(found.iter().all(Option::is_none), "{found:?}");
    }

    #[test]
    fn growth_is_found_behind_retention() {
        let found = forecasts(3600, |second| 40 * GB - second * 2 * MB - (second % 300) * 10 * MB);
        assert_eq!(found[720], Some(15_900));
    }

    #[test]
    fn a_forecast_ends_when_space_is_freed() {
        let found = forecasts(600, |second| if second < 600 { 20 * GB - second * 20 * MB } else { 50 * GB });
        assert!(found[119].is_some() && found[120].is_none(), "{found:?}");
    }

    #[test]
    fn a_warning_counts_from_the_floor_and_leaves_out_tiered_segments() {
        assert_eq!(disk(25 * GB).used_ratio(), 0.75);
        assert!(!disk(11 * GB).needs_space(DEFAULTS));
        assert!(disk(10 * GB).needs_space(DEFAULTS));
        assert!(!DiskUse { tiered_bytes: 50 * GB, ..disk(2 * GB) }.needs_space(DEFAULTS));

        let filling = |hours| DiskUse { time_to_full: Some(Duration::from_hours(hours)), ..disk(50 * GB) };
        assert!(filling(5).needs_space(DEFAULTS) && !filling(7).needs_space(DEFAULTS));

        let never = DiskWarning { percent: 100, time_to_full: Duration::ZERO };
        assert!(!DiskUse { time_to_full: Some(Duration::ZERO), ..disk(0) }.needs_space(never));
    }
}
