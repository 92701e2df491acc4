//! The disk policy: how flushes, producers and background work share one disk.
//!
//! Unregulated, background work and saturating producers fill the device's queue, and every fsync waits behind them.
//! The policy measures the disk, paces background work, applies backpressure to producers, and chooses how each flush
//! writes.
//!
//! [`DiskPolicy`] takes observations (`record_…`, `begin_…`, `end_…`) and returns plans (`plan_…`). It has no lock, reads no
//! clock and does no I/O, so a node's threads and the simulator run the same rules. docs/internals/disk.md describes them.
//!
//! Invariant: the policy only decides about speed. Records are durable whichever plan a caller follows.

mod admission;
mod background;
mod estimate;
mod flush;
mod flush_limit;
mod period;
mod share;
mod work;
mod write_back;
mod write_path;

use std::time::Duration;

pub use self::admission::Round;
use self::background::Background;
pub(crate) use self::background::PIECES;
pub use self::estimate::DiskEstimate;
use self::estimate::DiskMeter;
pub use self::flush::{FlushObservation, FlushPlan, FlushTime, GrowthWait, LogPlan, SyncedBytes};
use self::flush_limit::FlushLimit;
use self::period::Period;
pub use self::share::Share;
pub use self::work::{DiskWork, WorkLines};
pub use self::write_back::WriteBackPlan;
use self::write_path::PathChoice;
pub use self::write_path::WritePath;
use crate::limits::{LEAST_SEGMENT_SYNC_BYTES, LEAST_WINDOW_BYTES};

/// The state of the policy for one disk.
#[derive(Debug)]
pub struct DiskPolicy {
    sizes: LeastSizes,
    meter: DiskMeter,
    choice: PathChoice,
    period: Period,
    /// When the last flush was recorded.
    flushed_at: Duration,
    /// Whether dirty bytes accumulate faster than write-back can write them.
    is_write_back_lagging: bool,
    flush_limit: FlushLimit,
    /// The number of producers among which the bytes of the last flush were divided.
    sharers: u64,
    background: Background,
}

/// Minimum sizes in the disk policy. Simulations with small records lower them, so that they exercise all rules.
#[derive(Clone, Copy, Debug)]
pub struct LeastSizes {
    /// The least bytes of background work that may be at the device at a time.
    pub window_bytes: u64,
    /// The fewest new bytes for which a flush may fsync a log's segment directly. Fewer always go through the journal.
    pub segment_sync_bytes: usize,
}

impl DiskPolicy {
    /// Returns the policy for a disk that has not been measured yet.
    pub fn new(sizes: LeastSizes) -> Self {
        Self {
            sizes,
            meter: DiskMeter::default(),
            choice: PathChoice::new(),
            period: Period::default(),
            flushed_at: Duration::ZERO,
            is_write_back_lagging: false,
            flush_limit: FlushLimit::new(),
            sharers: 1,
            background: Background::default(),
        }
    }

    /// Fixes the write path for a saturated disk.
    pub fn force(&mut self, path: WritePath) {
        self.choice.forced = Some(path);
    }

    /// Returns the measured latency and throughput of the disk.
    pub fn estimate(&self) -> DiskEstimate {
        self.meter.estimate
    }
}

impl Default for LeastSizes {
    fn default() -> Self {
        Self { window_bytes: LEAST_WINDOW_BYTES, segment_sync_bytes: LEAST_SEGMENT_SYNC_BYTES }
    }
}
