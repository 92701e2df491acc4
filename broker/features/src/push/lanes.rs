//! The records that a task has locked, and the batches in which they go out. Times are monotonic, in ms.
//!
//! With an order, a lane has its records in the order of their offsets, and sends only its first ones, one request at a time.
//! Without one, new records share one lane, and those that are blocked wait in another for their time.

use std::collections::{BTreeMap, HashSet, VecDeque};
use std::ops::Range;

use highwater_core::controller::subscriptions::{DeliverySettings, Order};
use highwater_core::queue::KeyHash;

use super::limits::{PUSH_KEPT_BYTES, PUSH_MEMORY_MS};
use super::payload::{BODY_OVERHEAD, Payload};

/// The lane in which the records of an unordered subscription wait for the end of their backoff.
const ASIDE: usize = 1;

/// A record that a push subscription has locked and not yet delivered.
pub(super) struct Held {
    pub(super) offset: i64,
    /// The hash of the record's key, if the subscription orders by key.
    pub(super) key: Option<KeyHash>,
    /// The maximum number of records in this record's batch. It is lowered when a failed batch is split.
    pub(super) batch_limit: usize,
    /// Number of attempts that have failed.
    pub(super) attempts: u32,
    /// How often the endpoint was unavailable for this record, or failed it when it was sent out of order as a probe.
    /// These do not count as attempts.
    pub(super) refusals: u32,
    /// When the record's backoff ends, or 0 if it has none.
    pub(super) due_at: i64,
    pub(super) taken_at: i64,
    /// When the record exceeds the subscription's maximum age.
    pub(super) expires_at: i64,
    /// The size of the record's payload, even if that is not in memory.
    pub(super) bytes: usize,
    /// The record's payload, or `None` if it has to be read from the log again.
    pub(super) payload: Option<Payload>,
    /// Whether the record cannot be decoded with its schema. It then fails without a request to the endpoint.
    pub(super) is_undecoded: bool,
}

impl Held {
    /// Whether the record has to be read from the log again before it can be sent.
    pub(super) fn lacks_payload(&self) -> bool {
        self.payload.is_none() && !self.is_undecoded
    }
}

/// Records of one lane with the same number of attempts, for one request.
pub(super) struct LaneBatch {
    pub(super) lane: usize,
    pub(super) pick: Pick,
    pub(super) records: Vec<Held>,
}

/// The strategy for choosing which records to send next.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pick {
    Oldest,
    /// Sends the batch that was refused least often, because the endpoint seems unavailable. This rotates among the
    /// lanes, since the endpoint may only be refusing one record.
    LeastRefused,
    /// Sends the single ready record with the fewest failed attempts, because the endpoint fails every request.
    OneRecord,
    /// Sends a later record as a probe, because the endpoint rejects the oldest ones. A failure does not count as an
    /// attempt.
    Sample,
}

/// All records that a push subscription has locked in one partition, sorted into the lanes from which batches are sent.
pub(super) struct Lanes<'a> {
    settings: &'a DeliverySettings,
    /// The lanes that have waiting records or requests in flight, by number.
    lanes: BTreeMap<usize, PushLane>,
    in_flight: usize,
    /// The number of locked records, including those in flight. `retried` counts those that have failed or were
    /// refused, and `exhausted` those without attempts left.
    records: usize,
    retried: usize,
    exhausted: usize,
    /// A lower bound for the time at which the next waiting record expires.
    next_expiry: i64,
    /// The current size limit of a request body. After a body was too large, it is below the subscription's setting
    /// until `shrunk_until`.
    max_bytes: usize,
    shrunk_until: i64,
    /// The number of probes that used another record than the newest one. It determines which record is chosen next.
    samples: u16,
}

#[derive(Default)]
struct PushLane {
    waiting: VecDeque<Held>,
    in_flight: usize,
    /// The size of the payloads in `waiting`.
    kept_bytes: usize,
}

/// The position of a waiting record: its lane, and its index in that lane.
#[derive(Clone, Copy)]
struct Slot {
    lane: usize,
    index: usize,
}

/// The size and readiness of the batch that a lane would send next.
struct NextBatch {
    records: usize,
    /// Whether the batch is complete, so that waiting would add no more records.
    is_full: bool,
    ready_at: i64,
}

impl<'a> Lanes<'a> {
    pub(super) fn new(settings: &'a DeliverySettings) -> Self {
        Self {
            settings,
            lanes: BTreeMap::new(),
            in_flight: 0,
            records: 0,
            retried: 0,
            exhausted: 0,
            next_expiry: i64::MAX,
            max_bytes: settings.max_bytes,
            shrunk_until: 0,
            samples: 0,
        }
    }

    pub(super) fn in_flight(&self) -> usize {
        self.in_flight
    }

    pub(super) fn is_empty(&self) -> bool {
        self.records == 0
    }

    pub(super) fn has_retried(&self) -> bool {
        self.retried > 0
    }

    pub(super) fn has_exhausted(&self) -> bool {
        self.exhausted > 0
    }

    /// Returns how many more records may be locked before the subscription's window is full.
    pub(super) fn free_capacity(&self) -> usize {
        self.settings.window().saturating_sub(self.records)
    }

    pub(super) fn kept_bytes(&self) -> usize {
        self.lanes.values().map(|lane| lane.kept_bytes).sum()
    }

    /// Whether more records could make a batch larger, or give an empty lane its first batch.
    pub(super) fn wants_more(&self) -> bool {
        let open = if self.settings.order == Order::Key { self.settings.lanes } else { 1 };
        self.free_capacity() > 0 && !(0..open).all(|number| self.has_full_batch(number))
    }

    fn has_full_batch(&self, number: usize) -> bool {
        let Some(lane) = self.lanes.get(&number) else { return false };
        self.next_batch(lane).is_some_and(|batch| batch.is_full)
    }

    /// Adds a record to a lane. The record was either just locked, or has come back from a failed request.
    pub(super) fn add(&mut self, lane: usize, record: Held) {
        self.count(&record, 1);
        self.next_expiry = self.next_expiry.min(record.expires_at);
        let is_unordered = self.settings.order == Order::None;
        let number = if !is_unordered {
            lane
        } else if record.due_at > 0 {
            ASIDE
        } else {
            0
        };

        let lane = self.lanes.entry(number).or_default();
        lane.kept_bytes += kept_bytes(&record);
        let index = if is_unordered {
            lane.waiting.partition_point(|other| (other.due_at, other.offset) < (record.due_at, record.offset))
        } else {
            lane.waiting.partition_point(|other| other.offset < record.offset)
        };
        lane.waiting.insert(index, record);
    }

    /// Returns when the next batch is ready, or `None` if no record is waiting or a response has to arrive first.
    pub(super) fn ready_at(&self) -> Option<i64> {
        self.candidates().map(|(_, _, batch)| batch.ready_at).min()
    }

    /// Removes a ready batch, chosen by `pick`, from its lane and counts it as in flight.
    pub(super) fn start(&mut self, now: i64, pick: Pick) -> Option<LaneBatch> {
        if pick == Pick::Sample {
            return match self.sample() {
                Some(Slot { lane, index }) => Some(self.remove(lane, index..index + 1, pick)),
                None => self.start(now, Pick::OneRecord),
            };
        }

        let ready = self.candidates().filter(|(_, _, batch)| batch.ready_at <= now);
        let (number, _, batch) = ready.min_by_key(|(_, first, _)| match pick {
            Pick::Oldest => (0, 0, first.offset),
            Pick::LeastRefused => (0, first.refusals, first.offset),
            Pick::OneRecord | Pick::Sample => (first.attempts, first.refusals, first.offset),
        })?;

        let count = if pick == Pick::OneRecord { 1 } else { batch.records };
        Some(self.remove(number, 0..count, pick))
    }

    /// Whether the subscription's ordering allows a later record to be sent before the oldest ones.
    pub(super) fn may_overtake(&self) -> bool {
        self.settings.order == Order::None || !self.overtakers().is_empty()
    }

    /// Chooses a later record with which to probe the endpoint: first the newest one that may be sent out of order.
    /// Once that has failed, the choices are spread over the waiting records, at 1/2, 3/4, 1/4, 7/8 and so on.
    fn sample(&mut self) -> Option<Slot> {
        let mut candidates = self.overtakers();
        candidates.sort_unstable_by_key(|(record, _)| -record.offset);
        let (newest, slot) = candidates.first()?;
        if newest.refusals == 0 {
            return Some(*slot);
        }

        // With its bits reversed, the counter is a fraction of 2^16 that falls into one of the largest gaps so far.
        let samples = self.samples.wrapping_add(1);
        let fraction = usize::from(samples.reverse_bits());
        let (_, slot) = candidates[(candidates.len() * fraction) >> u16::BITS];
        self.samples = samples;
        Some(slot)
    }

    /// Returns the waiting records that are not first in their lane, but may be sent ahead of earlier ones without
    /// violating the subscription's ordering.
    fn overtakers(&self) -> Vec<(&Held, Slot)> {
        if self.settings.order == Order::Partition {
            return Vec::new();
        }
        let mut keys = HashSet::new();
        let mut candidates = Vec::new();
        for (number, lane) in &self.lanes {
            for (index, record) in lane.waiting.iter().enumerate() {
                let is_first_of_key = record.key.is_none_or(|key| keys.insert(key));
                let may_be_good = !record.is_undecoded && !self.settings.retry.is_exhausted(record.attempts);
                if index > 0 && is_first_of_key && may_be_good {
                    candidates.push((record, Slot { lane: *number, index }));
                }
            }
        }
        candidates
    }

    /// Limits request bodies for some time to half the size of this batch, which the endpoint has rejected as too
    /// large.
    pub(super) fn shrink_below(&mut self, batch: &LaneBatch, now: i64) {
        let bytes: usize = batch.records.iter().map(|record| record.bytes).sum();
        self.max_bytes = self.max_bytes.min(BODY_OVERHEAD + bytes / 2);
        self.shrunk_until = now + PUSH_MEMORY_MS;
    }

    fn remove(&mut self, number: usize, places: Range<usize>, pick: Pick) -> LaneBatch {
        let lane = self.lanes.get_mut(&number).expect("it was a candidate");
        let records: Vec<Held> = lane.waiting.drain(places).collect();
        lane.kept_bytes -= records.iter().map(kept_bytes).sum::<usize>();

        debug_assert!(
            lane.in_flight == 0 || self.settings.order == Order::None || pick == Pick::Sample,
            "only a sample may overtake the request of an ordered lane"
        );
        lane.in_flight += 1;
        self.in_flight += 1;
        LaneBatch { lane: number, pick, records }
    }

    /// Records that the request of a batch has ended. The caller has to add its unfinished records again.
    pub(super) fn finish(&mut self, batch: &LaneBatch) {
        for record in &batch.records {
            self.count(record, -1);
        }
        self.in_flight -= 1;
        self.lanes.get_mut(&batch.lane).expect("a lane with a request stays").in_flight -= 1;
        self.remove_empty();
    }

    /// Returns the offsets after `batch` in its lane whose payloads are missing too, up to `PUSH_KEPT_BYTES`, so that
    /// they can be read together with the batch.
    pub(super) fn missing_after(&self, batch: &LaneBatch) -> Vec<i64> {
        let mut offsets = Vec::new();
        let mut bytes = 0;
        for record in self.lanes[&batch.lane].waiting.iter().take_while(|record| record.lacks_payload()) {
            bytes += record.bytes;
            let last = offsets.last().or(batch.records.last().map(|last| &last.offset));
            if bytes > PUSH_KEPT_BYTES || last.is_some_and(|last| *last > record.offset) {
                break;
            }
            offsets.push(record.offset);
        }
        offsets
    }

    /// Stores payloads that were read from the log again with the records that still wait in a lane. `payloads` is in
    /// ascending order of offsets.
    pub(super) fn keep(&mut self, lane: usize, payloads: Vec<(i64, Payload)>) {
        let Some(lane) = self.lanes.get_mut(&lane) else { return };
        for (offset, payload) in payloads {
            let Ok(index) = lane.waiting.binary_search_by_key(&offset, |record| record.offset) else { continue };
            let record = &mut lane.waiting[index];
            lane.kept_bytes += record.bytes - kept_bytes(record);
            record.payload = Some(payload);
        }
    }

    /// Drops the payloads of the lanes whose back-off ends after a time.
    pub(super) fn drop_payloads(&mut self, after: i64) {
        for lane in self.lanes.values_mut() {
            if lane.kept_bytes > 0 && lane.waiting.front().is_some_and(|first| first.due_at > after) {
                for record in &mut lane.waiting {
                    record.payload = None;
                }
                lane.kept_bytes = 0;
            }
        }
    }

    /// Returns the earliest time at which a waiting record may exceed the subscription's maximum age.
    pub(super) fn next_expiry(&self) -> Option<i64> {
        if self.next_expiry == i64::MAX || self.is_empty() {
            return None;
        }
        Some(self.next_expiry)
    }

    /// Removes the waiting records that exceed the maximum age, and returns their offsets. Also resets a reduced body
    /// size limit once its time is over.
    pub(super) fn expire(&mut self, now: i64) -> Vec<i64> {
        if now >= self.shrunk_until {
            self.max_bytes = self.settings.max_bytes;
        }
        if now < self.next_expiry {
            return Vec::new();
        }
        let mut expired = Vec::new();
        self.next_expiry = i64::MAX;
        for lane in self.lanes.values_mut() {
            for record in std::mem::take(&mut lane.waiting) {
                if record.expires_at <= now {
                    lane.kept_bytes -= kept_bytes(&record);
                    expired.push(record);
                } else {
                    self.next_expiry = self.next_expiry.min(record.expires_at);
                    lane.waiting.push_back(record);
                }
            }
        }

        self.remove_empty();
        for record in &expired {
            self.count(record, -1);
        }
        expired.into_iter().map(|record| record.offset).collect()
    }

    /// Returns the lanes that may send, each with its first record and its next batch.
    fn candidates(&self) -> impl Iterator<Item = (usize, &Held, NextBatch)> {
        let free = self.lanes.iter().filter(|(_, lane)| self.may_send(lane));
        free.filter_map(|(number, lane)| Some((*number, lane.waiting.front()?, self.next_batch(lane)?)))
    }

    fn may_send(&self, lane: &PushLane) -> bool {
        let has_free_lane = self.in_flight < self.settings.lanes;
        has_free_lane && (lane.in_flight == 0 || self.settings.order == Order::None)
    }

    fn next_batch(&self, lane: &PushLane) -> Option<NextBatch> {
        let first = lane.waiting.front()?;
        let max_records = self.max_records(first);

        let mut records = 1;
        let mut bytes = BODY_OVERHEAD + first.bytes;
        for record in lane.waiting.iter().take(max_records).skip(1) {
            bytes += record.bytes;
            let is_alike = record.attempts == first.attempts
                && record.due_at <= first.due_at
                && record.batch_limit == first.batch_limit
                && record.is_undecoded == first.is_undecoded;
            if bytes > self.max_bytes || !is_alike {
                break;
            }
            records += 1;
        }

        let is_cut = records == max_records || records < lane.waiting.len() || bytes >= self.max_bytes;
        let is_full = is_cut
            || first.is_undecoded
            || first.attempts > 0
            || first.batch_limit < usize::MAX
            || self.free_capacity() == 0;
        let filled_at = if is_full { None } else { lane.waiting.iter().map(|record| self.waits_until(record)).min() };
        Some(NextBatch { records, is_full, ready_at: first.due_at.max(filled_at.unwrap_or(0)) })
    }

    /// Returns the maximum number of records in a batch that begins with `first`. Each failure halves the batch, and
    /// the last attempt is made alone, so that a bad record does not make others fail for good.
    fn max_records(&self, first: &Held) -> usize {
        let settings = self.settings;
        let is_last = settings.retry.is_exhausted(first.attempts.saturating_add(1));
        if is_last && (first.attempts > 0 || first.is_undecoded) {
            1
        } else if first.is_undecoded {
            // They are all bad, and only share their back-offs.
            settings.max_records
        } else {
            settings.max_records.checked_shr(first.attempts).unwrap_or(0).clamp(1, first.batch_limit)
        }
    }

    /// Returns until when a record waits for more records to fill its batch. It waits at most half of the time that it
    /// has left before it expires.
    fn waits_until(&self, record: &Held) -> i64 {
        let left_ms = record.expires_at.saturating_sub(record.taken_at);
        record.taken_at + self.settings.window_ms.min(left_ms / 2)
    }

    fn count(&mut self, record: &Held, change: isize) {
        let changed = |count: usize| count.checked_add_signed(change).expect("a record is removed once");
        self.records = changed(self.records);
        if record.attempts > 0 || record.refusals > 0 {
            self.retried = changed(self.retried);
        }
        if self.settings.retry.is_exhausted(record.attempts) {
            self.exhausted = changed(self.exhausted);
        }
    }

    /// Removes the lanes without records or requests, so that an idle partition frees the memory of its busy times.
    fn remove_empty(&mut self) {
        self.lanes.retain(|_, lane| lane.in_flight > 0 || !lane.waiting.is_empty());
    }
}

fn kept_bytes(record: &Held) -> usize {
    if record.payload.is_some() { record.bytes } else { 0 }
}

#[cfg(test)]
mod tests {
    use highwater_core::controller::image::Image;
    use highwater_core::controller::subscriptions::{Edit, Owner};
    use highwater_protocol::message::alter_subscriptions_request::AlteredSetting;

    use super::*;

    fn settings(text: &str) -> DeliverySettings {
        let pairs = text.split(' ').chain(["topics=t", "url=http://a"]).filter_map(|pair| pair.split_once('='));
        let settings: Vec<_> =
            pairs.map(|(name, value)| AlteredSetting { name: name.into(), value: Some(value.into()) }).collect();
        let owner =
            Owner { principal: String::new(), address: [0; 4].into(), is_administrator: false, has_token: false };
        let edited = Edit { settings: &settings, owner, key: [0; 32], now_ms: 0 }.create(
            &Image::default(),
            "s",
            uuid::Uuid::nil(),
        );
        edited.expect("good").subscription.settings.expect("good")
    }

    fn held(offset: i64, attempts: u32, due_at: i64) -> Held {
        Held {
            offset,
            key: None,
            batch_limit: usize::MAX,
            attempts,
            refusals: 0,
            due_at,
            taken_at: 0,
            expires_at: i64::MAX,
            bytes: 100,
            payload: None,
            is_undecoded: false,
        }
    }

    fn offsets(batch: Option<LaneBatch>) -> Vec<i64> {
        batch.into_iter().flat_map(|batch| batch.records).map(|record| record.offset).collect()
    }

    #[test]
    fn each_failure_halves_a_batch_and_the_last_attempt_is_made_alone() {
        for (text, attempts, expected) in [
            ("", 0, 100),
            ("", 2, 25),
            ("retry.max=-1", 70, 1),
            ("retry.max=2", 1, 50),
            ("retry.max=2", 2, 1),
            ("retry.max=0", 0, 100),
            ("batch.max_bytes=650", 0, 3),
            ("batch.max_bytes=1", 0, 1),
        ] {
            let settings = settings(text);
            let mut lanes = Lanes::new(&settings);
            (0..200).for_each(|offset| lanes.add(0, held(offset, attempts, 0)));
            assert_eq!(offsets(lanes.start(0, Pick::Oldest)).len(), expected, "{text} {attempts}");
        }
    }

    #[test]
    fn a_record_holds_back_its_lane_and_no_other() {
        let settings = settings("");
        let mut lanes = Lanes::new(&settings);
        lanes.add(0, held(2, 0, 0));
        lanes.add(0, held(1, 1, 50));
        lanes.add(1, held(3, 0, 0));
        assert_eq!((offsets(lanes.start(49, Pick::Oldest)), lanes.ready_at()), (vec![3], Some(50)));

        let first = lanes.start(50, Pick::Oldest).expect("it is due");
        assert_eq!((first.records.len(), lanes.ready_at()), (1, None));
        lanes.finish(&first);
        assert_eq!(offsets(lanes.start(50, Pick::Oldest)), [2]);
    }

    #[test]
    fn a_batch_waits_for_its_window_unless_it_or_the_queue_is_full() {
        for (text, records, expected) in [("", 99, 500), ("", 100, 0), ("batch.max_records=2000 lanes=3", 4000, 0)] {
            let settings = settings(&format!("batch.window_ms=500 {text}"));
            let mut lanes = Lanes::new(&settings);
            (0..records).for_each(|offset| lanes.add(offset % (records / 2000 + 1), held(offset as i64, 0, 0)));
            assert_eq!(lanes.ready_at(), Some(expected), "{text} {records}");
        }
    }

    #[test]
    fn without_an_order_a_blocked_record_holds_back_nothing() {
        let settings = settings("order=none lanes=2 batch.max_records=1");
        let mut lanes = Lanes::new(&settings);
        for record in [held(0, 11, 90), held(1, 11, 50), held(2, 0, 0), held(3, 0, 0), held(4, 0, 0)] {
            lanes.add(0, record);
        }
        let started = [(); 3].map(|()| lanes.start(0, Pick::Oldest));
        lanes.finish(started[0].as_ref().expect("a batch"));
        assert_eq!(started.map(offsets), [vec![2], vec![3], vec![]]);
        assert_eq!(offsets(lanes.start(50, Pick::Oldest)), [1]);
    }

    #[test]
    fn records_expire_wherever_they_wait() {
        let settings = settings("");
        let mut lanes = Lanes::new(&settings);
        lanes.add(0, Held { expires_at: 20, ..held(0, 11, 90) });
        lanes.add(0, Held { expires_at: 10, ..held(1, 0, 0) });
        assert_eq!((lanes.expire(10), lanes.next_expiry(), lanes.has_exhausted()), (vec![1], Some(20), true));
        assert_eq!((lanes.expire(20), lanes.next_expiry(), lanes.has_exhausted()), (vec![0], None, false));
    }

    /// After a pause, a record has less time left than the window. The endpoint is healthy, so it must not expire.
    #[test]
    fn no_record_gets_too_old_while_it_waits_for_others() {
        let settings = settings("batch.window_ms=5000 max_age_ms=3000");
        let mut lanes = Lanes::new(&settings);
        lanes.add(0, Held { expires_at: 3000, ..held(0, 0, 0) });
        assert_eq!(lanes.ready_at(), Some(1500));
        lanes.add(0, Held { expires_at: 400, ..held(1, 0, 0) });
        assert_eq!(offsets(lanes.start(200, Pick::Oldest)), [0, 1]);
    }

    #[test]
    fn samples_are_spread_also_over_records_that_have_failed_in_a_batch() {
        let settings = settings("");
        let mut lanes = Lanes::new(&settings);
        (0..=100).for_each(|offset| lanes.add(0, held(offset, 1, 0)));
        assert!(lanes.may_overtake());
        for expected in [100, 50, 75, 25] {
            let sample = lanes.start(0, Pick::Sample).expect("a sample");
            lanes.finish(&sample);
            assert_eq!(offsets(Some(sample)), [expected]);
            lanes.add(0, Held { refusals: 1, ..held(expected, 1, 0) });
        }
    }

    #[test]
    fn records_that_do_not_decode_wait_together_and_are_given_up_alone() {
        for (attempts, expected) in [(0, 80), (1, 80), (2, 1)] {
            let settings = settings("retry.max=2");
            let mut lanes = Lanes::new(&settings);
            (0..90).for_each(|offset| lanes.add(0, Held { is_undecoded: offset < 80, ..held(offset, attempts, 0) }));
            assert_eq!(offsets(lanes.start(0, Pick::Oldest)).len(), expected);
        }
    }
}
