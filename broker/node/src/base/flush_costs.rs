//! What the two ways to flush cost on this disk, as earlier flushes have shown.
//!
//! The journal makes any number of logs durable in one short wait, but its bytes are written to the segments again. A sync of
//! the segments writes them once, and waits longer. It pays when the bytes take the disk more time than that longer wait.

use std::time::Duration;

use crate::limits::SEGMENT_SYNC_BYTES;

/// The time of an empty record that is assumed until one is measured, in seconds.
const FIRST_LATENCY: f64 = 0.0002;
/// The weight of a new measurement in an average.
const WEIGHT: f64 = 1.0 / 16.0;
/// The way that is not taken cannot be measured. Its cost is assumed to fall by this share with each flush, so that it is
/// tried again some time.
const FADING: f64 = 1.0 / 4096.0;
/// A disk is fast if a flush has ever taken less than this.
const FAST_FLUSH: f64 = 0.0005;
/// Syncs of 1, 2 to 3, 4 to 7, … logs are measured apart.
const SIZES: usize = 8;

/// What a flush asked of the disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct DiskWork {
    /// Bytes of entries in the journal's record.
    pub(crate) journalled_bytes: usize,
    pub(crate) synced_logs: usize,
    /// Bytes of those logs that were not synced before.
    pub(crate) synced_bytes: usize,
    /// Whether background writes ran on the disk of the journal.
    pub(crate) was_shared: bool,
}

/// All times are in seconds.
pub(crate) struct FlushCosts {
    /// Fewer bytes of a log are always journalled, and take the disk no time worth measuring.
    least_bytes: usize,
    is_fast: bool,
    /// The time of an empty record.
    latency: f64,
    /// The averages of a record's bytes, and of the time that it takes beyond the latency.
    record_bytes: f64,
    record_time: f64,
    /// By how much syncing some number of logs prolongs a flush, if it was tried.
    sync_times: [Option<f64>; SIZES],
}

impl FlushCosts {
    pub(crate) fn new(least_bytes: usize) -> Self {
        Self {
            least_bytes,
            is_fast: false,
            latency: FIRST_LATENCY,
            record_bytes: SEGMENT_SYNC_BYTES as f64,
            record_time: FIRST_LATENCY,
            sync_times: [None; SIZES],
        }
    }

    /// Fewer bytes of a log are journalled. Behind a fast disk the processors are the limit: they pay for each sync, and
    /// their delays would be taken for the time of the journal's bytes.
    pub(crate) fn least_synced_bytes(&self) -> usize {
        if self.is_fast { SEGMENT_SYNC_BYTES } else { self.least_bytes }
    }

    /// Whether to sync this many logs instead of journalling their bytes.
    pub(crate) fn prefers_segments(&self, logs: usize, bytes: usize) -> bool {
        // More logs take no less than fewer. A sync is never free: the length of the file has to be written too.
        let measured = self.sync_times[..=size_class(logs)].iter().rev().flatten().next();
        let sync_time = measured.map_or(self.latency, |time| time.max(self.latency / 2.0));
        logs > 0 && self.time_of(bytes) >= sync_time
    }

    /// Learns from a flush.
    pub(crate) fn record(&mut self, work: DiskWork, took: Duration, has_journal_apart: bool) {
        // A flush without entries may not have reached the disk.
        self.is_fast |= work.journalled_bytes > 0 && took.as_secs_f64() < FAST_FLUSH;
        if work.synced_logs > 0 {
            self.record_syncs(work, took.as_secs_f64(), has_journal_apart);
        } else {
            self.record_journal(work, took.as_secs_f64());
        }
    }

    fn record_journal(&mut self, work: DiskWork, took: f64) {
        let bytes = work.journalled_bytes;
        if took < self.latency {
            self.latency += (took - self.latency) / 2.0;
        } else if bytes < self.least_bytes {
            // One stall says little about the latency.
            self.latency = took.min(self.latency * 1.25);
        }
        if bytes >= self.least_bytes {
            // Over time the background writes as much as the journal, and such a flush has waited for that already.
            let written = if work.was_shared { 2 * bytes } else { bytes };
            self.record_bytes += (written as f64 - self.record_bytes) * WEIGHT;
            self.record_time += ((took - self.latency).max(0.0) - self.record_time) * WEIGHT;
            self.sync_times.iter_mut().flatten().for_each(|time| *time *= 1.0 - FADING);
        }
    }

    fn record_syncs(&mut self, work: DiskWork, took: f64, has_journal_apart: bool) {
        let mut sync_time = (took - self.latency).max(0.0);
        if !has_journal_apart {
            // These bytes have to be written on either way. They cannot have taken longer than the flush.
            let bytes_time = self.time_of(work.journalled_bytes + work.synced_bytes);
            if bytes_time > sync_time {
                self.record_time -= self.record_time * (1.0 - sync_time / bytes_time) * WEIGHT;
            }
            sync_time = (sync_time - bytes_time).max(0.0);
        }
        // The first try counts by half: it also syncs what the journal has left.
        let average = self.sync_times[size_class(work.synced_logs)].get_or_insert(sync_time / 2.0);
        *average += (sync_time - *average) * WEIGHT;
        self.record_time *= 1.0 - FADING;
    }

    fn time_of(&self, bytes: usize) -> f64 {
        self.record_time * (bytes as f64 / self.record_bytes)
    }
}

fn size_class(logs: usize) -> usize {
    (logs.max(1).ilog2() as usize).min(SIZES - 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::LEAST_SEGMENT_SYNC_BYTES;

    /// Times in milliseconds.
    #[derive(Clone, Copy)]
    struct Disk {
        latency: f64,
        megabyte: f64,
        first_sync: f64,
        further_sync: f64,
        has_journal_apart: bool,
    }

    const SLOW: Disk =
        Disk { latency: 1.3, megabyte: 8.0, first_sync: 0.9, further_sync: 0.1, has_journal_apart: false };
    const FAST: Disk =
        Disk { latency: 0.15, megabyte: 0.4, first_sync: 0.2, further_sync: 0.1, has_journal_apart: false };

    /// Returns how many of 100 flushes sync segments, on average over a long run.
    fn percent_synced(costs: &mut FlushCosts, disk: Disk, logs: usize, bytes: usize) -> usize {
        let mut synced = 0;
        for _ in 0..50_000 {
            let mut ms = disk.latency + disk.megabyte * bytes as f64 / 1e6;
            let mut work = DiskWork { journalled_bytes: bytes, ..DiskWork::default() };
            if bytes >= LEAST_SEGMENT_SYNC_BYTES && costs.prefers_segments(logs, bytes) {
                ms += disk.first_sync + disk.further_sync * (logs - 1) as f64;
                work = DiskWork { synced_logs: logs, synced_bytes: bytes, ..DiskWork::default() };
                synced += 1;
            }
            costs.record(work, Duration::from_secs_f64(ms / 1e3), disk.has_journal_apart);
        }
        synced / 500
    }

    fn started_on(disk: Disk) -> FlushCosts {
        let mut costs = FlushCosts::new(LEAST_SEGMENT_SYNC_BYTES);
        percent_synced(&mut costs, disk, 1, 100);
        costs
    }

    #[test]
    fn the_same_flush_takes_another_way_on_another_disk() {
        assert!(percent_synced(&mut started_on(SLOW), SLOW, 12, 640_000) >= 90);
        assert!(percent_synced(&mut started_on(FAST), FAST, 12, 640_000) <= 2);
        assert!(percent_synced(&mut started_on(FAST), FAST, 1, 2_000_000) >= 95);
    }

    #[test]
    fn small_flushes_and_those_of_many_logs_take_the_journal() {
        assert_eq!(percent_synced(&mut started_on(SLOW), SLOW, 1, 16_000), 0);
        assert!(percent_synced(&mut started_on(SLOW), SLOW, 100, 800_000) <= 2);
    }

    #[test]
    fn a_journal_on_its_own_disk_takes_what_it_can_write_sooner() {
        let disk = Disk { has_journal_apart: true, ..SLOW };
        assert!(percent_synced(&mut started_on(disk), disk, 12, 640_000) <= 2);
    }

    #[test]
    fn a_fast_disk_journals_small_logs_even_after_stalls() {
        let mut costs = started_on(FAST);
        percent_synced(&mut costs, SLOW, 12, 640_000);
        assert_eq!(costs.least_synced_bytes(), SEGMENT_SYNC_BYTES);

        let mut costs = started_on(SLOW);
        costs.record(DiskWork::default(), Duration::ZERO, false);
        assert_eq!(costs.least_synced_bytes(), LEAST_SEGMENT_SYNC_BYTES);
    }

    #[test]
    fn a_stall_of_the_disk_is_forgotten() {
        let stall = Duration::from_secs(5);
        let mut costs = started_on(FAST);
        costs.record(DiskWork { journalled_bytes: 16_000, ..DiskWork::default() }, stall, false);
        assert!(percent_synced(&mut costs, FAST, 1, 16_000) <= 15);

        let mut costs = started_on(SLOW);
        percent_synced(&mut costs, SLOW, 1, 640_000);
        costs.record(DiskWork { synced_logs: 1, synced_bytes: 640_000, ..DiskWork::default() }, stall, false);
        assert!(percent_synced(&mut costs, SLOW, 1, 640_000) >= 50);
    }
}
