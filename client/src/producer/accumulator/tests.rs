//! Batches and the errors of their broker.

use futures_util::FutureExt;
use highwater_protocol::records::batch::{BatchHeader, verify_crc};
use proptest::prelude::*;

use super::*;

fn empty(settings: BatchSettings) -> Accumulator {
    Accumulator::new(settings, Arc::new(Semaphore::new(0)), false)
}

fn accumulator(idempotent: bool) -> Accumulator {
    let mut accumulator = empty(BatchSettings {
        partitioner: Partitioner::default(),
        transactional: false,
        compression: Compression::None,
        level: None,
        batch_bytes: 200,
        linger: Duration::from_millis(5),
        idempotent,
        max_in_flight: 5,
        delivery_timeout: Duration::from_secs(10),
        retry_backoff: Duration::from_millis(100),
    });
    if idempotent {
        accumulator.set_identity(ProducerIdentity { id: 7, epoch: 0 });
    }
    accumulator
}

/// Returns an accumulator whose producer is known to the broker.
fn known_accumulator() -> Accumulator {
    let mut accumulator = accumulator(true);
    accumulator.queues.0.entry("t".to_owned()).or_insert_with(TopicQueues::new).queue("t", 0).is_producer_known = true;
    accumulator
}

fn push(accumulator: &mut Accumulator, text: &str, now: Instant) -> Delivery {
    let record = RecordRef::new("t").partition(0).value(text);
    accumulator.push(&record, 1, |_| true, (|| now, 1)).expect("there is a partition 0").0
}

/// Takes and seals the next batch, as the sender does. Returns its number and its header.
fn send(accumulator: &mut Accumulator, partition: i32, now: Instant) -> Option<(u64, BatchHeader)> {
    let target = ("t".to_owned(), partition);
    let OutgoingBatch { number, contents, producer } = accumulator.take(&target, now)?;
    let bytes = contents.seal(producer, &accumulator.settings, &mut Buffers::default()).expect("builds");
    accumulator.keep(&target, number, bytes.clone());
    verify_crc(&bytes).expect("the CRC covers the sequence");
    Some((number, BatchHeader::decode(&bytes).expect("decodes")))
}

fn partition_zero() -> NamedPartition {
    ("t".to_owned(), 0)
}

fn take(accumulator: &mut Accumulator, now: Instant) -> Option<(u64, i32)> {
    send(accumulator, 0, now).map(|(number, header)| (number, header.base_sequence))
}

fn rejected(code: ErrorCode) -> Outcome {
    Outcome::Failed(Error::broker(code, "test", None))
}

fn later(now: Instant, ms: u64) -> Instant {
    now + Duration::from_millis(ms)
}

#[test]
fn a_batch_lingers_unless_it_is_full_or_flushed() {
    let (mut accumulator, now) = (known_accumulator(), Instant::now());
    let _delivery = push(&mut accumulator, "a", now);
    assert_eq!(take(&mut accumulator, now), None);
    assert_eq!(accumulator.deadline(now), Some(later(now, 5)));
    assert_eq!(accumulator.flush().len(), 1);
    assert_eq!(take(&mut accumulator, now), Some((1, 0)));
    let _deliveries: Vec<Delivery> = (0..4).map(|_| push(&mut accumulator, &"x".repeat(50), now)).collect();
    assert_eq!(take(&mut accumulator, now), Some((2, 1)), "the second batch is full");
}

#[test]
fn given_sequence_numbers_continue_and_nothing_follows_a_failure() {
    let mut accumulator = accumulator(true);
    let now = Instant::now();
    accumulator.set_sequences(ProducerIdentity { id: 9, epoch: 0 }, "t", &[40]);
    let mut deliveries = Vec::new();
    for text in ["a", "b"] {
        deliveries.push(push(&mut accumulator, text, now));
        drop(accumulator.flush());
    }

    let (number, header) = send(&mut accumulator, 0, now).expect("the first batch");
    assert_eq!((header.producer_id, header.base_sequence), (9, 40));
    accumulator.handle_outcome(&partition_zero(), number, rejected(ErrorCode::InvalidRecord), now);
    assert_eq!(take(&mut accumulator, now), None, "a new epoch would leave a gap");

    accumulator.expire(now);
    for delivery in deliveries {
        let error = delivery.now_or_never().expect("has ended").expect_err("has failed");
        assert_eq!(error.code(), Some(ErrorCode::InvalidRecord));
    }
}

#[test]
fn a_failed_batch_is_retried_before_later_ones() {
    let (mut accumulator, now) = (known_accumulator(), Instant::now());
    let mut deliveries = Vec::new();
    for text in ["a", "b", "c"] {
        deliveries.push(push(&mut accumulator, text, now));
        drop(accumulator.flush());
    }
    let sent: Vec<_> = std::iter::from_fn(|| take(&mut accumulator, now)).collect();
    assert_eq!(sent, [(1, 0), (2, 1), (3, 2)]);
    assert!(
        accumulator.handle_outcome(&partition_zero(), 1, rejected(ErrorCode::NotLeaderOrFollower), now),
        "looks up the leader"
    );
    assert_eq!(take(&mut accumulator, later(now, 200)), None, "two batches have no response yet");
    accumulator.handle_outcome(&partition_zero(), 2, rejected(ErrorCode::OutOfOrderSequenceNumber), now);
    accumulator.handle_outcome(&partition_zero(), 3, rejected(ErrorCode::OutOfOrderSequenceNumber), now);
    assert_eq!(take(&mut accumulator, later(now, 50)), None, "the pause before the retry is not over");
    let again: Vec<_> = std::iter::from_fn(|| take(&mut accumulator, later(now, 200))).collect();
    assert_eq!(again, sent, "the same order and sequence numbers");
    for (number, offset) in [(1, 10), (2, 11), (3, 12)] {
        accumulator.handle_outcome(
            &partition_zero(),
            number,
            Outcome::Written { base_offset: offset, log_append_time: -1 },
            now,
        );
    }
    let offsets: Vec<i64> =
        deliveries.iter_mut().map(|one| one.now_or_never().expect("done").expect("written").offset).collect();
    assert_eq!(offsets, [10, 11, 12]);
    assert!(accumulator.is_empty());
}

#[test]
fn a_failed_batch_is_retried_at_once_if_a_new_leader_is_known() {
    let (mut accumulator, now) = (known_accumulator(), Instant::now());
    let _delivery = push(&mut accumulator, "a", now);
    drop(accumulator.flush());
    assert_eq!(take(&mut accumulator, now), Some((1, 0)));
    accumulator.handle_outcome(&partition_zero(), 1, rejected(ErrorCode::NotLeaderOrFollower), now);
    assert_eq!(take(&mut accumulator, now), None);
    accumulator.retry_now(&partition_zero());
    assert_eq!(take(&mut accumulator, now), Some((1, 0)));
}

/// Returns producer id, epoch and sequence number of the next batch.
fn take_of(accumulator: &mut Accumulator, partition: i32, now: Instant) -> Option<(i64, i16, i32)> {
    let (_, header) = send(accumulator, partition, now)?;
    Some((header.producer_id, header.producer_epoch, header.base_sequence))
}

/// A leader had appended a batch before it was replaced, and the producer was about to retry. Then a record of another
/// partition was rejected for good, and the producer got a new id for all partitions, so the retry wrote a duplicate.
#[test]
fn a_rejection_in_one_partition_does_not_change_sequences_of_others() {
    for code in [
        ErrorCode::NotLeaderOrFollower,
        ErrorCode::KafkaStorageError,
        ErrorCode::UnknownTopicOrPartition,
        ErrorCode::RequestTimedOut,
    ] {
        let (mut accumulator, now) = (accumulator(true), Instant::now());
        let mut deliveries: Vec<Delivery> = (0..2)
            .map(|partition| RecordRef::new("t").partition(partition).value("x"))
            .map(|record| accumulator.push(&record, 2, |_| true, (|| now, 1)).expect("there are two").0)
            .collect();
        drop(accumulator.flush());
        assert_eq!(take_of(&mut accumulator, 0, now), Some((7, 0, 0)));
        assert_eq!(take_of(&mut accumulator, 1, now), Some((7, 0, 0)));
        accumulator.handle_outcome(&partition_zero(), 1, rejected(code), now);
        accumulator.handle_outcome(&("t".to_owned(), 1), 2, rejected(ErrorCode::MessageTooLarge), now);
        assert!(!(&mut deliveries[1]).now_or_never().expect("done").expect_err("refused").possibly_written());
        assert!(!accumulator.wants_identity());
        assert_eq!(
            take_of(&mut accumulator, 0, later(now, 200)),
            Some((7, 0, 0)),
            "the broker recognises the batch by its sequence: {code}"
        );
        accumulator.expire(later(now, 10_000));
        accumulator.handle_outcome(&partition_zero(), 1, rejected(code), later(now, 10_000));
        assert!((&mut deliveries[0]).now_or_never().expect("done").expect_err("late").possibly_written(), "{code}");
    }
}

#[test]
fn a_sequence_gap_starts_a_new_epoch() {
    let (mut accumulator, now) = (accumulator(true), Instant::now());
    let first = push(&mut accumulator, "a", now);
    drop(accumulator.flush());
    assert_eq!(take(&mut accumulator, now), Some((1, 0)));
    accumulator.handle_outcome(&partition_zero(), 1, rejected(ErrorCode::OutOfOrderSequenceNumber), now);
    assert_eq!(take(&mut accumulator, later(now, 50)), None, "the pause before the retry is not over");
    assert_eq!(take_of(&mut accumulator, 0, later(now, 100)), Some((7, 1, 0)));
    accumulator.handle_outcome(&partition_zero(), 1, Outcome::Written { base_offset: 5, log_append_time: -1 }, now);
    assert_eq!(first.now_or_never().expect("done").expect("written").offset, 5);
}

#[test]
fn a_producer_id_without_epochs_left_is_replaced() {
    let (mut accumulator, now) = (empty(accumulator(true).settings), Instant::now());
    accumulator.set_identity(ProducerIdentity { id: 7, epoch: i16::MAX });
    let _delivery = push(&mut accumulator, "a", now);
    drop(accumulator.flush());
    assert_eq!(take_of(&mut accumulator, 0, now), Some((7, i16::MAX, 0)));
    accumulator.handle_outcome(&partition_zero(), 1, rejected(ErrorCode::OutOfOrderSequenceNumber), now);
    assert_eq!((accumulator.wants_identity(), take(&mut accumulator, later(now, 200))), (true, None));
    accumulator.set_identity(ProducerIdentity { id: 8, epoch: 0 });
    assert_eq!(take_of(&mut accumulator, 0, later(now, 200)), Some((8, 0, 0)));
}

#[test]
fn a_rejected_record_does_not_fail_others() {
    let (mut accumulator, now) = (known_accumulator(), Instant::now());
    let mut deliveries = Vec::new();
    for text in ["a", "b", "c"] {
        deliveries.push(push(&mut accumulator, text, now));
        drop(accumulator.flush());
    }
    let sent: Vec<_> = std::iter::from_fn(|| take(&mut accumulator, now)).collect();
    assert_eq!(sent, [(1, 0), (2, 1), (3, 2)]);
    accumulator.handle_outcome(&partition_zero(), 1, rejected(ErrorCode::MessageTooLarge), now);
    accumulator.handle_outcome(&partition_zero(), 2, rejected(ErrorCode::OutOfOrderSequenceNumber), now);
    accumulator.handle_outcome(&partition_zero(), 3, rejected(ErrorCode::OutOfOrderSequenceNumber), now);
    (&mut deliveries[0]).now_or_never().expect("done").expect_err("the record is too large");
    let again: Vec<_> = std::iter::from_fn(|| take(&mut accumulator, later(now, 200))).collect();
    assert_eq!(again, [(2, 0)], "the broker has not acknowledged the new epoch yet");
    accumulator.handle_outcome(&partition_zero(), 2, Outcome::Written { base_offset: 0, log_append_time: -1 }, now);
    assert_eq!(take(&mut accumulator, later(now, 200)), Some((3, 1)));
}

#[test]
fn a_batch_that_is_too_large_is_split() {
    let (mut accumulator, now) = (known_accumulator(), Instant::now());
    let mut deliveries: Vec<Delivery> = ["a", "b", "c"].map(|text| push(&mut accumulator, text, now)).into();
    let mut flushed = accumulator.flush();
    deliveries.push(push(&mut accumulator, "d", now));
    drop(accumulator.flush());
    let sent: Vec<_> = std::iter::from_fn(|| take(&mut accumulator, now)).collect();
    assert_eq!(sent, [(1, 0), (2, 3)]);
    accumulator.handle_outcome(&partition_zero(), 1, rejected(ErrorCode::MessageTooLarge), now);
    assert_eq!(take(&mut accumulator, now), None, "the next batch has no response yet");
    accumulator.handle_outcome(&partition_zero(), 2, rejected(ErrorCode::OutOfOrderSequenceNumber), now);
    let again: Vec<_> = std::iter::from_fn(|| take(&mut accumulator, later(now, 200))).collect();
    assert_eq!(again, [(1, 0), (3, 1), (2, 3)], "the same records and sequence numbers");
    accumulator.handle_outcome(&partition_zero(), 1, Outcome::Written { base_offset: 10, log_append_time: -1 }, now);
    assert!(flushed[0].try_recv().is_err(), "the second half is not written yet");
    accumulator.handle_outcome(&partition_zero(), 3, Outcome::Written { base_offset: 11, log_append_time: -1 }, now);
    flushed[0].try_recv().expect("both halves are written");
    accumulator.handle_outcome(&partition_zero(), 2, Outcome::Written { base_offset: 13, log_append_time: -1 }, now);
    let offsets: Vec<i64> =
        deliveries.iter_mut().map(|one| one.now_or_never().expect("done").expect("written").offset).collect();
    assert_eq!(offsets, [10, 11, 12, 13]);
    assert_eq!(accumulator.ledger.buffer_space.available_permits(), 4 * RecordRef::new("t").value("a").size());
}

#[test]
fn an_urgent_batch_does_not_linger_and_accepts_records_until_it_is_sent() {
    let (mut accumulator, now) = (known_accumulator(), Instant::now());
    let _first = push(&mut accumulator, "a", now);
    assert_eq!([accumulator.hurry(), accumulator.hurry()], [true, false]);
    let _second = push(&mut accumulator, "b", now);
    assert_eq!(send(&mut accumulator, 0, now).map(|(_, header)| header.count), Some(2));
}

#[test]
fn the_partition_with_the_oldest_batch_goes_first() {
    let (mut accumulator, now) = (accumulator(true), Instant::now());
    for partition in [2, 0, 1] {
        drop(accumulator.push(&RecordRef::new("t").partition(partition), 3, |_| true, (|| now, 1)).expect("exists"));
    }
    assert_eq!(accumulator.ready(later(now, 5)).iter().map(|target| target.1).collect::<Vec<_>>(), [2, 0, 1]);
}

#[test]
fn the_records_of_a_dropped_producer_fail() {
    let delivery = push(&mut accumulator(true), "a", Instant::now());
    assert_eq!(delivery.now_or_never().expect("done").expect_err("not sent").kind(), Kind::Closed);
}

#[test]
fn a_record_without_a_response_is_possibly_written() {
    let (mut accumulator, now) = (accumulator(true), Instant::now());
    let sent = push(&mut accumulator, "a", now);
    drop(accumulator.flush());
    take(&mut accumulator, now);
    let lost = Error::new(Kind::Disconnected, "gone");
    accumulator.handle_outcome(&partition_zero(), 1, Outcome::Failed(lost), now);
    let waiting = push(&mut accumulator, "b", now);
    accumulator.expire(later(now, 10_000));
    assert!(sent.now_or_never().expect("done").expect_err("expired").possibly_written());
    assert!(!waiting.now_or_never().expect("done").expect_err("expired").possibly_written());
    assert!(accumulator.is_empty());
}

/// Returns a batch whose first response was lost, and that a broker has since rejected because it no longer leads.
fn possibly_written_batch(now: Instant) -> (Accumulator, Delivery) {
    let mut accumulator = accumulator(true);
    let delivery = push(&mut accumulator, "a", now);
    let _other = push(&mut accumulator, "b", now);
    drop(accumulator.flush());
    take(&mut accumulator, now);
    accumulator.handle_outcome(&partition_zero(), 1, Outcome::Failed(Error::new(Kind::Disconnected, "gone")), now);
    assert_eq!(take(&mut accumulator, later(now, 200)), Some((1, 0)));
    accumulator.handle_outcome(&partition_zero(), 1, rejected(ErrorCode::NotLeaderOrFollower), later(now, 200));
    (accumulator, delivery)
}

#[test]
fn a_later_rejection_leaves_a_record_possibly_written() {
    let now = Instant::now();
    let is_possibly_written =
        |delivery: Delivery| delivery.now_or_never().expect("done").expect_err("the record fails").possibly_written();
    let (mut accumulator, delivery) = possibly_written_batch(now);
    accumulator.expire(later(now, 10_000));
    assert!(is_possibly_written(delivery));
    let (mut accumulator, delivery) = possibly_written_batch(now);
    take(&mut accumulator, later(now, 400));
    accumulator.handle_outcome(&partition_zero(), 1, rejected(ErrorCode::TopicAuthorizationFailed), later(now, 400));
    assert!(is_possibly_written(delivery));
    let (mut accumulator, delivery) = possibly_written_batch(now);
    take(&mut accumulator, later(now, 400));
    accumulator.handle_outcome(&partition_zero(), 1, rejected(ErrorCode::MessageTooLarge), later(now, 400));
    accumulator.expire(later(now, 10_000));
    assert!(is_possibly_written(delivery), "splitting a batch keeps it possibly written");
}

#[test]
fn a_possibly_written_batch_is_acknowledged_by_a_retry() {
    let now = Instant::now();
    let written = Outcome::Written { base_offset: 5, log_append_time: -1 };
    for (outcome, offset) in [(written, 5), (rejected(ErrorCode::DuplicateSequenceNumber), -1)] {
        let (mut accumulator, delivery) = possibly_written_batch(now);
        assert_eq!(take(&mut accumulator, later(now, 400)), Some((1, 0)), "the same sequence number");
        accumulator.handle_outcome(&partition_zero(), 1, outcome, later(now, 400));
        assert_eq!(delivery.now_or_never().expect("done").expect("written").offset, offset);
    }
}

#[test]
fn a_duplicate_sequence_counts_as_written() {
    let (mut accumulator, now) = (accumulator(true), Instant::now());
    let delivery = push(&mut accumulator, "a", now);
    drop(accumulator.flush());
    take(&mut accumulator, now);
    accumulator.handle_outcome(&partition_zero(), 1, rejected(ErrorCode::DuplicateSequenceNumber), now);
    assert_eq!(delivery.now_or_never().expect("done").expect("written").offset, -1);
}

#[test]
fn an_expired_batch_reports_the_last_error_of_the_broker() {
    let (mut accumulator, now) = (accumulator(true), Instant::now());
    let delivery = push(&mut accumulator, "a", now);
    drop(accumulator.flush());
    take(&mut accumulator, now);
    let full = Error::broker(ErrorCode::KafkaStorageError, "producing to t-0", Some("the disk is full"));
    accumulator.handle_outcome(&partition_zero(), 1, Outcome::Failed(full), now);
    let unreachable = Error::new(Kind::Connect, "cannot connect");
    accumulator.set_obstacles(|_| Some(unreachable.clone()));
    accumulator.expire(later(now, 10_000));
    let error = delivery.now_or_never().expect("done").expect_err("expired");
    assert_eq!((error.kind(), error.code()), (Kind::TimedOut, Some(ErrorCode::KafkaStorageError)));
    assert!(error.to_string().ends_with("producing to t-0: KAFKA_STORAGE_ERROR (56): the disk is full"), "{error}");
}

/// Checks sequence numbers like a Kafka leader: accepts any from an unknown producer, then only the next one, and 0 in
/// a new epoch.
#[derive(Default)]
struct SequenceChecker {
    log: Vec<u64>,
    next: Option<(i16, i32)>,
    written: BTreeMap<(i16, i32), i64>,
}

impl SequenceChecker {
    fn append(&mut self, (number, epoch, sequence): (u64, i16, i32)) -> Outcome {
        if let Some(base_offset) = self.written.get(&(epoch, sequence)) {
            return Outcome::Written { base_offset: *base_offset, log_append_time: -1 };
        }
        match self.next {
            Some((known, _)) if epoch < known => return rejected(ErrorCode::InvalidProducerEpoch),
            Some((known, _)) if epoch > known && sequence != 0 => {
                return rejected(ErrorCode::OutOfOrderSequenceNumber);
            }
            Some((known, next)) if epoch == known && sequence != next => {
                return rejected(ErrorCode::OutOfOrderSequenceNumber);
            }
            _ => {}
        }
        let base_offset = i64::try_from(self.log.len()).expect("small");
        self.log.push(number);
        self.written.insert((epoch, sequence), base_offset);
        self.next = Some((epoch, sequence + 1));
        Outcome::Written { base_offset, log_append_time: -1 }
    }
}

proptest! {
    /// The broker fails at random, before or after writing, and rejects some batches for good. The log never contains a
    /// record twice or out of order, and only rejected records are missing.
    #[test]
    fn failures_cause_neither_duplicates_nor_disorder(choices in proptest::collection::vec(0..8u8, 1..200)) {
        let (mut accumulator, start) = (accumulator(true), Instant::now());
        let mut deliveries = Vec::new();
        let (mut leader, mut in_flight) = (SequenceChecker::default(), VecDeque::new());
        let (mut choices, mut ms) = (choices.into_iter(), 0);
        while deliveries.len() < 20 || !accumulator.is_empty() {
            ms += 1;
            let now = later(start, ms);
            let choice = choices.next().unwrap_or(0);
            if deliveries.len() < 20 && choice != 3 {
                deliveries.push(push(&mut accumulator, "x", now));
                drop(accumulator.flush());
            }
            if let Some((number, header)) = send(&mut accumulator, 0, now) {
                in_flight.push_back((number, header.producer_epoch, header.base_sequence));
            }
            if choice == 4 {
                // Delay the response, so that more batches are in flight.
                continue;
            }
            let Some(batch) = in_flight.pop_front() else { continue };
            let outcome = match choice {
                1 => rejected(ErrorCode::NotLeaderOrFollower),
                5 => rejected(ErrorCode::TopicAuthorizationFailed),
                _ => match (choice, leader.append(batch)) {
                    (2, Outcome::Written { .. }) => Outcome::Failed(Error::new(Kind::Disconnected, "the answer was lost")),
                    (6, Outcome::Written { .. }) => rejected(ErrorCode::KafkaStorageError),
                    (_, outcome) => outcome,
                }
            };
            accumulator.handle_outcome(&partition_zero(), batch.0, outcome, now);
        }
        prop_assert!(leader.log.is_sorted_by(|one, next| one < next), "{:?}", leader.log);
        for (number, delivery) in (1u64..).zip(&mut deliveries) {
            let offset = leader.log.iter().position(|one| *one == number).map(|at| i64::try_from(at).expect("small"));
            match delivery.now_or_never().expect("done") {
                Ok(meta) => prop_assert_eq!(Some(meta.offset), offset),
                Err(error) => {
                    prop_assert_eq!(error.code(), Some(ErrorCode::TopicAuthorizationFailed));
                    prop_assert!(error.possibly_written() || offset.is_none(), "record {} is in the log", number);
                }
            }
        }
    }
}
