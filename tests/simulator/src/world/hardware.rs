//! Disks and links of a given speed, the same for all hosts.
//!
//! A flush takes the disk's delay, and the time for its bytes. Entries that arrive meanwhile join it and add only their
//! bytes, whereas a real node would leave them to the next flush. Background work takes no time.

use std::time::Duration;

use super::{ProcessEvent, SECOND, World};

/// The speed of a disk.
#[derive(Clone, Copy, Debug)]
pub struct DiskSpeed {
    /// The time of an empty flush.
    pub delay_us: u64,
    /// Bytes per second.
    pub rate: u64,
}

impl World {
    /// Gives all disks this speed. With `None`, flushes take a short random time again.
    pub fn set_disk_speed(&mut self, speed: Option<DiskSpeed>) {
        for host in &mut self.hosts {
            host.disk_speed = speed;
        }
    }

    /// Adds this time to each round trip between two hosts.
    pub fn set_round_trip(&mut self, round_trip_us: u64) {
        self.network.latency_us = round_trip_us / 2;
    }

    /// Lets nodes start with the sizes of a real process that has so many workers.
    pub(crate) fn set_workers(&mut self, workers: usize) {
        for host in &mut self.hosts {
            host.workers = Some(workers);
        }
    }

    /// Returns the longest flush that has ended since the last call.
    pub(crate) fn take_longest_flush_us(&mut self) -> u64 {
        std::mem::take(&mut self.longest_flush_us)
    }

    /// Ends the running flush if the disk has had the time for it. Otherwise comes back then.
    pub(super) fn continue_flush(&mut self, host: usize, speed: DiskSpeed) {
        let bytes = self.hosts[host].node().map_or(0, |node| node.unflushed_bytes());
        let needs_us = speed.delay_us + bytes as u64 * SECOND / speed.rate;
        let took_us = self.now_us - self.hosts[host].flush_began_us;
        if took_us < needs_us {
            return self.inside(needs_us - took_us, host, ProcessEvent::Flush);
        }

        self.longest_flush_us = self.longest_flush_us.max(took_us);
        self.flush(host, Duration::from_micros(took_us));
    }
}
