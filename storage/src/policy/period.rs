//! What the disk has done in one period, which lasts for a few flush times.

use std::time::Duration;

/// The flush statistics of one measurement period of the disk policy.
#[derive(Debug, Default)]
pub(super) struct Period {
    pub(super) length: Duration,
    /// The time for which producers have waited for the disk.
    pub(super) producers_waited: Duration,
    /// The time that flushes spent transferring bytes, without the disk's fixed latency.
    pub(super) busy: Duration,
    pub(super) has_write_back_lagged: bool,
    pub(super) flushed_bytes: u64,
    /// The flushed bytes that went into the journal, and so have to be written again.
    pub(super) journalled_bytes: u64,
    /// Bytes of earlier flushes that were written again, by write-back or by a sync.
    pub(super) rewritten_bytes: u64,
    /// Whether zeroing a new journal file used part of the disk's bandwidth. That happens mostly in the first seconds
    /// of a load.
    pub(super) has_created_journal_file: bool,
}

impl Period {
    /// Returns the bytes per second that the disk could sustain on the write path of this period.
    pub(super) fn throughput(&self) -> f64 {
        // A byte that has yet to be written again is only half done. That costs nothing as far as the disk has bandwidth to spare.
        let added_backlog = self.journalled_bytes as f64 - self.rewritten_bytes as f64;
        let done_bytes = self.flushed_bytes as f64 - self.utilization() * added_backlog / 2.0;
        done_bytes / self.length.as_secs_f64()
    }

    /// Returns the share of the time in which the disk had no bandwidth to spare.
    pub(super) fn utilization(&self) -> f64 {
        if self.has_write_back_lagged { 1.0 } else { self.busy.div_duration_f64(self.length) }
    }

    /// Whether much of this period's I/O wrote back bytes that earlier periods had journalled.
    pub(super) fn has_reduced_backlog(&self) -> bool {
        self.rewritten_bytes > self.journalled_bytes.max(self.flushed_bytes / 4)
    }
}
