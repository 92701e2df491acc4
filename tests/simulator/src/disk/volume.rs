//! A cloud volume with latency, bandwidth, an IOPS limit and burst credit. `benches/compare/volume.c` does the same in real time.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

/// A larger request counts as several operations.
const OPERATION_BYTES: u64 = 256 << 10;
/// The volume works on this many requests at a time.
const QUEUE_DEPTH: usize = 32;

/// The limits of a volume. Reads and writes count together.
#[derive(Clone, Copy, Debug)]
pub struct VolumeLimits {
    /// The time that each request takes once the limits allow it.
    pub latency: Duration,
    /// Its bandwidth.
    pub bytes_per_second: u64,
    /// Its IOPS limit.
    pub operations_per_second: u64,
    /// An idle volume saves up the bytes and operations of this time.
    pub burst: Duration,
}

/// A volume that serves requests in the order of their arrival.
pub(super) struct Volume {
    pub(super) limits: VolumeLimits,
    bytes: TokenBucket,
    operations: TokenBucket,
    /// When each place in its queue becomes free.
    slots: BinaryHeap<Reverse<Duration>>,
}

#[derive(Default)]
struct TokenBucket {
    spent_until: Duration,
}

impl Volume {
    pub(super) fn new(limits: VolumeLimits) -> Self {
        let slots = vec![Reverse(Duration::ZERO); QUEUE_DEPTH].into();
        Self { limits, bytes: TokenBucket::default(), operations: TokenBucket::default(), slots }
    }

    /// Takes a request, and returns when it will be done.
    pub(super) fn submit(&mut self, bytes: u64, now: Duration) -> Duration {
        let Reverse(free_at) = self.slots.pop().expect("the queue has slots");
        let arrival = now.max(free_at);

        let VolumeLimits { latency, bytes_per_second, burst, .. } = self.limits;
        let bytes_due = self.bytes.spend(time_of(bytes, bytes_per_second), arrival, burst);
        let operations_due = self.spend_operations(bytes.div_ceil(OPERATION_BYTES), arrival);

        let done = bytes_due.max(operations_due) + latency;
        self.slots.push(Reverse(done));
        done
    }

    /// Returns when the IOPS limit allows this many operations.
    pub(super) fn spend_operations(&mut self, count: u64, arrival: Duration) -> Duration {
        self.operations.spend(time_of(count, self.limits.operations_per_second), arrival, self.limits.burst)
    }
}

impl TokenBucket {
    /// Returns when the bucket covers a cost.
    fn spend(&mut self, cost: Duration, arrival: Duration, burst: Duration) -> Duration {
        self.spent_until = self.spent_until.max(arrival.saturating_sub(burst)) + cost;
        self.spent_until.max(arrival)
    }
}

/// Returns the time that an amount takes at a rate.
pub(super) fn time_of(amount: u64, per_second: u64) -> Duration {
    Duration::from_nanos(amount * 1_000_000_000 / per_second)
}
