//! The volumes and the load that a seed stands for.

use std::time::Duration;

use super::clients::Load;
use super::volume::VolumeLimits;
use crate::chance::Chance;

/// A load, and two volumes that it meets one after the other.
#[derive(Clone, Copy, Debug)]
pub struct Draw {
    pub(super) load: Load,
    pub(super) volume: VolumeLimits,
    pub(super) later_volume: VolumeLimits,
}

impl Draw {
    /// Returns the draw of a seed.
    pub fn of(seed: u64) -> Self {
        let chance = &mut Chance::new(seed);
        let partitions = chance.log_uniform(1, 1000) as usize;
        let batch_bytes = chance.one_of(&[4 << 10, 16 << 10, 16 << 10, 16 << 10, 64 << 10, 512 << 10]);
        // Kafka's clients send at most 1 MiB in a request.
        let most_batches = partitions.min((1 << 20) / batch_bytes);
        let load = Load {
            partitions,
            producers: chance.log_uniform(1, 16) as usize,
            in_flight: chance.one_of(&[1, 5, 5, 5, 50]),
            batches: chance.log_uniform(1, most_batches as u64) as usize,
            batch_bytes,
            are_leaders: false,
        };

        let volume = draw_volume(chance);
        let other = draw_volume(chance);
        let later_volume = chance.one_of(&[
            other,
            VolumeLimits { bytes_per_second: other.bytes_per_second, ..volume },
            VolumeLimits { latency: other.latency, ..volume },
        ]);
        Self { load, volume, later_volume }
    }
}

fn draw_volume(chance: &mut Chance) -> VolumeLimits {
    VolumeLimits {
        latency: Duration::from_micros(chance.log_uniform(300, 12_000)),
        bytes_per_second: chance.log_uniform(20_000_000, 1_000_000_000),
        operations_per_second: chance.log_uniform(1000, 50_000),
        burst: Duration::from_millis(chance.one_of(&[0, 10, 50, 100])),
    }
}
