//! Partitions with too many producers for a transcript.

use std::ops::Range;

use super::*;

impl TestPartition {
    /// Folds the entry of a decision, without the check of a snapshot after each one.
    fn fold_quickly(&mut self, append: Option<Append>) {
        let id = EntryId { index: self.last().index.next(), term: LeaderEpoch(self.term) };
        match append {
            Some(Append::Batch(batch)) => {
                let header = BatchHeader::decode(&batch).expect("decodes");
                self.machine.fold(id, Entry::Batch(&header, &batch))
            }
            Some(Append::Command(command)) => self.machine.fold(id, Entry::Command(&command)),
            None => return,
        };
        self.log = vec![(id, Logged::Other)];
    }

    /// Sends one record, and returns its offset.
    fn send(&mut self, producer: i64, sequence: i32) -> Result<i64, ErrorCode> {
        let mut builder = BatchBuilder::new(Compression::None).producer(producer, 0, sequence);
        builder.push(&Record { timestamp: WALL, ..Record::default() });
        let batch = builder.build().expect("builds");
        let request = Request::Produce {
            header: validate(&batch).expect("valid"),
            batch,
            acks: Acks::All,
            bad_timestamps: Vec::new(),
            objection: None,
            has_dead_letters: false,
            transaction: None,
        };

        let mut outcome = Outcome::default();
        self.ask(|machine, at, token| machine.decide(at, request, token, &mut outcome), 0);
        self.fold_quickly(outcome.append);
        match outcome.replies.remove(0).2 {
            Reply::Appended { base_offset, .. } => Ok(base_offset.0),
            Reply::Rejected { code, .. } => Err(code),
            other => panic!("{other:?}"),
        }
    }

    fn send_once_each(&mut self, producers: Range<i64>) {
        for producer in producers {
            assert_eq!(self.send(producer, 0), Ok(producer));
        }
    }

    fn pass_seconds(&mut self, seconds: u64) {
        let until = self.now + seconds * 1000;
        while let Some(due) = self.machine.deadline().filter(|due| due.0 <= until) {
            self.now = self.now.max(due.0);
            let mut outcome = Outcome::default();
            self.ask(|machine, at, _| machine.expire(at, &mut outcome), 0);
            self.fold_quickly(outcome.append);
        }
        self.now = until;
    }

    fn restart_from_snapshot(&mut self) {
        self.machine = DataMachine::load(&saved(&self.machine)).expect("loads");
        self.elect();
    }
}

/// A producer above the limit got POLICY_VIOLATION, which clients do not retry, and nothing told the operator.
#[test]
fn a_producer_above_the_limit_waits_until_others_are_idle() {
    const LIMIT: i64 = 250_000;
    let mut partition = TestPartition::new();
    partition.send_once_each(0..LIMIT);
    partition.pass_seconds(355);

    assert_eq!(partition.send(LIMIT, 0), Err(ErrorCode::NotEnoughReplicas));
    assert!(partition.machine.is_at_producer_limit(Monotonic(partition.now)));
    assert_eq!(partition.send(3, 0), Ok(3), "a retry is recognized");

    partition.pass_seconds(5);
    assert_eq!(partition.send(LIMIT, 1), Err(ErrorCode::LeaderNotAvailable), "the rejected batch comes first");
    assert_eq!(partition.send(LIMIT, 0), Ok(LIMIT));
    partition.pass_seconds(60);
    assert!(!partition.machine.is_at_producer_limit(Monotonic(partition.now)));
}

/// More than 56 new producers a second reached the limit, and each election kept all of them for another six minutes.
#[test]
fn hundreds_of_new_producers_a_second_are_accepted_across_elections() {
    const IN_TEN_SECONDS: i64 = 6000;
    let mut partition = TestPartition::new();
    for round in 0..45 {
        partition.send_once_each(round * IN_TEN_SECONDS..(round + 1) * IN_TEN_SECONDS);
        partition.pass_seconds(10);
        if round == 20 {
            partition.restart_from_snapshot();
        }

        let oldest_retrying = (round - 34).max(0) * IN_TEN_SECONDS;
        assert_eq!(partition.send(oldest_retrying, 0), Ok(oldest_retrying), "a retry after 350 s is recognized");
    }
}

#[test]
fn time_without_a_leader_makes_no_producer_idle() {
    let mut partition = TestPartition::new();
    partition.send_once_each(0..10_001);
    partition.pass_seconds(20);

    partition.now += 3_600_000;
    partition.restart_from_snapshot();
    partition.pass_seconds(300);
    assert_eq!(partition.send(0, 0), Ok(0));
}

#[test]
fn without_memory_a_new_producer_waits_and_none_that_may_retry_is_forgotten() {
    let mut partition = TestPartition::new();
    partition.send_once_each(0..3);
    partition.memory = MemoryPressure::Full;
    partition.machine.expire_soon(Monotonic(0));

    partition.pass_seconds(355);
    assert_eq!(partition.send(3, 0), Err(ErrorCode::NotEnoughReplicas));
    assert_eq!(partition.send(1, 0), Ok(1), "a retry is recognized");
    partition.pass_seconds(5);
    assert_eq!(partition.machine.state_bytes(), 0);
}

/// Each start began the day of all producers again.
#[test]
fn a_producer_expires_after_its_day_although_the_node_restarts_each_hour() {
    let mut partition = TestPartition::new();
    partition.send_once_each(0..1);
    for hour in 0..=25 {
        assert_eq!(partition.send(0, 0), Ok(0), "a retry in hour {hour} is recognized");
        partition.restart_from_snapshot();
        partition.pass_seconds(3600);
        partition.wall += 3_600_000;
    }
    assert_eq!(partition.machine.state_bytes(), 0);
}
