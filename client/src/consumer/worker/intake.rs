//! The records that were fetched for a worker, until its backlog has space for them.
//!
//! They wait by partition, so that a slow one is not in the way of the others. They count against the consumer's
//! buffer, and a partition is not fetched while it has more than its part of that.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;

use crate::fetched::partitions::{FetchedRecords, Shared};
use crate::record::ConsumerRecord;

/// Minimum interval between evictions of buffered records, which then have to be fetched again.
const EVICTION_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct Intake {
    shared: Arc<Shared>,
    buffer_bytes: usize,
    /// The fetched records of each partition, by slot. No entry is empty.
    partitions: BTreeMap<usize, Unread>,
    /// The slots of the partitions that are paused because their records were evicted from the buffer.
    paused: BTreeSet<usize>,
    evicted_at: Instant,
}

#[derive(Default)]
struct Unread {
    fetches: VecDeque<FetchedRecords>,
    bytes: usize,
}

impl Intake {
    pub(super) fn new(shared: Arc<Shared>, buffer_bytes: usize) -> Self {
        Self { shared, buffer_bytes, partitions: BTreeMap::new(), paused: BTreeSet::new(), evicted_at: Instant::now() }
    }

    pub(super) fn add(&mut self, fetched: FetchedRecords) {
        let slot = fetched.slot;
        // The worker may never ask for a partition again that was revoked meanwhile.
        if self.shared.partitions.lock()[slot].position_version != fetched.position_version {
            return self.shared.free_buffer(&fetched);
        }

        let unread = self.partitions.entry(slot).or_default();
        unread.bytes += fetched.bytes;
        unread.fetches.push_back(fetched);
        self.update_saturation(slot);
    }

    /// Returns the next record of a partition, and moves the consumer's position past it.
    pub(super) fn next_record(&mut self, slot: usize) -> Option<ConsumerRecord> {
        if self.paused.remove(&slot) {
            self.shared.partitions.lock()[slot].is_paused = false;
            self.shared.wake.notify_one();
        }
        loop {
            let fetched = self.partitions.get_mut(&slot)?.fetches.front_mut()?;
            if let Some(record) = self.shared.next_record(fetched) {
                return Some(record);
            }
            self.drop_oldest_fetch(slot);
        }
    }

    /// Drops the records of a partition. They are fetched again, if it is still assigned.
    pub(super) fn evict(&mut self, slot: usize) {
        let mut states = self.shared.partitions.lock();
        let delivered = states[slot].delivered;
        states[slot].set_position(delivered);
        drop(states);

        while self.partitions.contains_key(&slot) {
            self.drop_oldest_fetch(slot);
        }
    }

    /// Evicts records until the buffer is half empty, if it is full while some partition has no records in it. A single
    /// fetch can fill the buffer once it is decompressed.
    pub(super) fn evict_if_full(&mut self) {
        let is_full = self.shared.buffered.load(Ordering::Acquire) >= self.buffer_bytes;
        if !is_full || self.evicted_at.elapsed() < EVICTION_INTERVAL || !self.has_starved_partition() {
            return;
        }

        self.evicted_at = Instant::now();
        while self.shared.buffered.load(Ordering::Acquire) > self.buffer_bytes / 2
            && let Some((&slot, _)) = self.partitions.iter().max_by_key(|(_, unread)| unread.bytes)
        {
            // It is paused until the worker asks for its next record, or it would fill the buffer again at once.
            self.shared.partitions.lock()[slot].is_paused = true;
            self.paused.insert(slot);
            self.evict(slot);
        }
    }

    fn has_starved_partition(&self) -> bool {
        let states = self.shared.partitions.lock();
        states
            .iter()
            .enumerate()
            .any(|(slot, state)| state.is_active && !state.is_paused && !self.partitions.contains_key(&slot))
    }

    fn drop_oldest_fetch(&mut self, slot: usize) {
        let unread = self.partitions.get_mut(&slot).expect("the caller has checked it");
        let fetched = unread.fetches.pop_front().expect("no partition is empty");
        unread.bytes -= fetched.bytes;
        if unread.fetches.is_empty() {
            self.partitions.remove(&slot);
        }
        // This comes first, because freeing the buffer wakes the fetcher.
        self.update_saturation(slot);
        self.shared.free_buffer(&fetched);
    }

    fn update_saturation(&self, slot: usize) {
        let bytes = self.partitions.get(&slot).map_or(0, |unread| unread.bytes);
        let mut states = self.shared.partitions.lock();
        // The other half is for the fetches with which partitions exceed their parts.
        let part = self.buffer_bytes / 2 / states.len();
        states[slot].is_saturated = bytes > part;
    }
}
