//! Random executions of a correct cluster are clean, and every kind of damage to one is found.

use highwater_checker::check;
use highwater_checker::history::{Action, Moment, Operation, Outcome, Read};
use highwater_checker::value::{Partition, Value};
use highwater_checker::verdict::Anomaly;
use proptest::prelude::*;
use proptest::sample::Index;

const PRODUCERS: u32 = 3;
const PARTITIONS: u32 = 2;
const GROUPS: u32 = 2;
/// The clients that read while the others write, and who reads everything at the end.
const READERS: std::ops::Range<u32> = 10..12;
const LAST_READER: u32 = 20;
/// The records of a poll at most.
const POLL: usize = 5;

/// What happens next. Which client, partition or record it happens to follows from the number.
#[derive(Clone, Debug)]
enum Step {
    Send(Index),
    /// The oldest record of a producer on its way to a partition arrives, or is refused.
    Arrive {
        record: Index,
        is_refused: bool,
    },
    /// A producer hears what became of a record, or does not.
    Answer {
        record: Index,
        is_heard: bool,
    },
    /// A producer begins a new life, and hears no more of what is on the way.
    Restart(Index),
    Poll(Index),
    Seek(Index),
    ListEnd(Index),
    Trim(Index),
    Commit {
        group: Index,
        offset: u8,
        is_heard: bool,
    },
    AskCommitted(Index),
}

fn step() -> impl Strategy<Value = Step> {
    let any = any::<Index>;
    prop_oneof![
        8 => any().prop_map(Step::Send),
        8 => (any(), prop::bool::weighted(0.1)).prop_map(|(record, is_refused)| Step::Arrive { record, is_refused }),
        8 => (any(), prop::bool::weighted(0.9)).prop_map(|(record, is_heard)| Step::Answer { record, is_heard }),
        1 => any().prop_map(Step::Restart),
        6 => any().prop_map(Step::Poll),
        1 => any().prop_map(Step::Seek),
        2 => any().prop_map(Step::ListEnd),
        1 => any().prop_map(Step::Trim),
        2 => (any(), 0..9_u8, prop::bool::weighted(0.9))
            .prop_map(|(group, offset, is_heard)| Step::Commit { group, offset, is_heard }),
        2 => any().prop_map(Step::AskCommitted),
    ]
}

/// A record that was sent.
struct Sent {
    value: Value,
    invoked: Moment,
    fate: Fate,
    /// Whether its producer heard of it, or gave it up.
    is_answered: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Fate {
    OnTheWay,
    At(i64),
    Refused,
}

/// A cluster that makes no mistake.
#[derive(Default)]
struct World {
    now: Moment,
    logs: [Log; PARTITIONS as usize],
    sent: Vec<Sent>,
    epochs: [u32; PRODUCERS as usize],
    sequence: u64,
    committed: [Option<i64>; GROUPS as usize],
    history: Vec<Operation>,
}

#[derive(Default)]
struct Log {
    values: Vec<Value>,
    start: usize,
    /// Where each client goes on.
    positions: std::collections::BTreeMap<u32, usize>,
}

impl World {
    fn run(steps: &[Step]) -> Vec<Operation> {
        let mut world = Self::default();
        steps.iter().for_each(|step| world.step(step));
        (0..world.sent.len()).for_each(|record| world.settle(record));
        // A quiet end, so that every damage has its place.
        for _ in 0..3 {
            for who in 0..(PRODUCERS * PARTITIONS) as usize {
                world.send(who);
                world.settle(world.sent.len() - 1);
            }
        }
        for index in 0..PARTITIONS {
            while world.poll(LAST_READER, index) > 0 {}
            world.list_end(index);
        }
        world.history
    }

    fn step(&mut self, step: &Step) {
        match step {
            Step::Send(who) => self.send(who.index((PRODUCERS * PARTITIONS) as usize)),
            Step::Arrive { record, is_refused } => {
                if let Some(record) = self.choose(record, |sent| sent.fate == Fate::OnTheWay) {
                    self.arrive(record, *is_refused);
                }
            }
            Step::Answer { record, is_heard } => {
                if let Some(record) = self.choose(record, |sent| !sent.is_answered) {
                    self.answer(record, *is_heard);
                }
            }
            Step::Restart(who) => self.restart(who.index(PRODUCERS as usize)),
            Step::Poll(who) => {
                let (client, index) = reader(who);
                self.poll(client, index);
            }
            Step::Seek(who) => self.seek(reader(who)),
            Step::ListEnd(which) => self.list_end(partition(which)),
            Step::Trim(which) => self.trim(which),
            Step::Commit { group, offset, is_heard } => self.commit(group, i64::from(*offset), *is_heard),
            Step::AskCommitted(group) => self.ask_committed(group),
        }
    }

    fn tick(&mut self) -> Moment {
        self.now += 1;
        self.now
    }

    fn record(&mut self, action: Action) {
        let (invoked, completed) = (self.tick(), self.tick());
        self.history.push(Operation { invoked, completed, action });
    }

    fn choose(&self, chosen: &Index, is_wanted: impl Fn(&Sent) -> bool) -> Option<usize> {
        let wanted: Vec<usize> = (0..self.sent.len()).filter(|record| is_wanted(&self.sent[*record])).collect();
        (!wanted.is_empty()).then(|| wanted[chosen.index(wanted.len())])
    }

    fn send(&mut self, who: usize) {
        let (client, index) = (who as u32 % PRODUCERS, who as u32 / PRODUCERS);
        let (epoch, partition) = (self.epochs[client as usize], Partition { topic: 0, index });
        let value = Value { run: 1, client, epoch, sequence: self.sequence, partition };
        self.sequence += 1;
        let invoked = self.tick();
        self.sent.push(Sent { value, invoked, fate: Fate::OnTheWay, is_answered: false });
    }

    /// What one life of a producer sent to a partition arrives in its order.
    fn arrive(&mut self, record: usize, is_refused: bool) {
        let value = self.sent[record].value;
        let is_same = |sent: &&mut Sent| {
            let other = sent.value;
            sent.fate == Fate::OnTheWay
                && (other.client, other.epoch, other.partition) == (value.client, value.epoch, value.partition)
        };
        let Some(sent) = self.sent.iter_mut().find(is_same) else { return };
        if is_refused {
            sent.fate = Fate::Refused;
            return;
        }
        let log = &mut self.logs[value.partition.index as usize].values;
        sent.fate = Fate::At(log.len() as i64);
        log.push(sent.value);
    }

    fn settle(&mut self, record: usize) {
        self.arrive(record, false);
        self.answer(record, true);
    }

    /// Nothing where it has no answer yet, or had one.
    fn answer(&mut self, record: usize, is_heard: bool) {
        let completed = self.tick();
        let sent = &mut self.sent[record];
        let outcome = match sent.fate {
            _ if sent.is_answered => return,
            _ if !is_heard => Outcome::Unknown,
            Fate::OnTheWay => return,
            Fate::At(offset) => Outcome::Acknowledged(Some(offset)),
            Fate::Refused => Outcome::Refused,
        };
        sent.is_answered = true;
        let action = Action::Produce { value: sent.value, outcome };
        self.history.push(Operation { invoked: sent.invoked, completed, action });
    }

    fn restart(&mut self, producer: usize) {
        for record in 0..self.sent.len() {
            if self.sent[record].value.client as usize == producer {
                self.answer(record, false);
            }
        }
        self.epochs[producer] += 1;
    }

    fn poll(&mut self, client: u32, index: u32) -> usize {
        let log = &mut self.logs[index as usize];
        let position = log.positions.entry(client).or_default();
        let from = (*position).max(log.start);
        let to = log.values.len().min(from + POLL);
        *position = to;
        let reads: Vec<Read> = (from..to).map(|at| Read { offset: at as i64, value: Some(log.values[at]) }).collect();
        let count = reads.len();
        self.record(Action::Poll { client, partition: Partition { topic: 0, index }, reads });
        count
    }

    fn seek(&mut self, (client, index): (u32, u32)) {
        let log = &mut self.logs[index as usize];
        log.positions.insert(client, log.values.len() / 2);
        self.record(Action::Seek { client, partition: Partition { topic: 0, index } });
    }

    fn list_end(&mut self, index: u32) {
        let offset = self.logs[index as usize].values.len() as i64;
        self.record(Action::ListEnd { partition: Partition { topic: 0, index }, offset });
    }

    fn trim(&mut self, which: &Index) {
        let index = partition(which);
        let log = &mut self.logs[index as usize];
        log.start = log.start.max(log.values.len() / 4);
        let start = log.start as i64;
        self.record(Action::Trim { partition: Partition { topic: 0, index }, start });
    }

    fn commit(&mut self, group: &Index, offset: i64, is_heard: bool) {
        let group = group.index(GROUPS as usize);
        self.committed[group] = Some(offset);
        let outcome = if is_heard { Outcome::Acknowledged(()) } else { Outcome::Unknown };
        self.record(Action::Commit { group: group as u32, partition: Partition::default(), offset, outcome });
    }

    fn ask_committed(&mut self, group: &Index) {
        let group = group.index(GROUPS as usize);
        let offset = self.committed[group];
        self.record(Action::Committed { group: group as u32, partition: Partition::default(), offset });
    }
}

fn partition(which: &Index) -> u32 {
    which.index(PARTITIONS as usize) as u32
}

fn reader(who: &Index) -> (u32, u32) {
    let number = who.index(READERS.len() * PARTITIONS as usize) as u32;
    (READERS.start + number / PARTITIONS, number % PARTITIONS)
}

/// A record that was acknowledged, and read at the end.
#[derive(Clone, Copy)]
struct Written {
    value: Value,
    offset: i64,
    invoked: Moment,
    completed: Moment,
}

/// What was written, by partition and offset.
fn written(history: &[Operation]) -> Vec<Written> {
    let kept: Vec<Value> = reads_of(history, LAST_READER).filter_map(|read| read.value).collect();
    let mut written: Vec<Written> = history
        .iter()
        .filter_map(|&Operation { invoked, completed, ref action }| match action {
            Action::Produce { value, outcome: Outcome::Acknowledged(Some(offset)) } if kept.contains(value) => {
                Some(Written { value: *value, offset: *offset, invoked, completed })
            }
            _ => None,
        })
        .collect();
    written.sort_by_key(|written| (written.value.partition, written.offset));
    written
}

fn reads_of(history: &[Operation], who: u32) -> impl Iterator<Item = &Read> {
    let reads = history.iter().filter_map(move |operation| match &operation.action {
        Action::Poll { client, reads, .. } if *client == who => Some(reads),
        _ => None,
    });
    reads.flatten()
}

/// Damages a history so that it shows an anomaly. Nothing where it has no place for that.
fn damage(history: &mut Vec<Operation>, anomaly: Anomaly, chosen: Index) -> Option<()> {
    let written = written(history);
    let choose = |found: Vec<Written>| (!found.is_empty()).then(|| found[chosen.index(found.len())]);
    let is_last =
        |one: &Written| !written.iter().any(|other| is_same_partition(one, other) && other.offset > one.offset);
    let any = choose(written.clone())?;
    let partition = any.value.partition;
    let none = Value { sequence: u64::MAX, ..any.value };
    match anomaly {
        Anomaly::InconsistentOffsets => {
            append(history, Action::Produce { value: none, outcome: Outcome::Acknowledged(Some(any.offset)) });
        }
        Anomaly::Duplicate => show(history, &[&[(any.offset + 1000, any.value)]]),
        Anomaly::LostWrite => forget(history, choose(written.iter().filter(|one| !is_last(one)).copied().collect())?),
        Anomaly::Unseen => {
            let last = last_written(history)?;
            forget(history, last);
        }
        Anomaly::RefusedRead => refuse(history, any.value),
        Anomaly::WrongTopicBytes => show(history, &[&[(any.offset, none)]]),
        Anomaly::StaleListOffsets => append(history, Action::ListEnd { partition, offset: any.offset }),
        Anomaly::StaleCommittedOffset => {
            append(history, Action::Committed { group: 0, partition: Partition::default(), offset: Some(1000) });
        }
        Anomaly::PollSkip | Anomaly::IntPollSkip | Anomaly::NonmonotonicPoll | Anomaly::IntNonmonotonicPoll => {
            let three = written.windows(3).find(|three| is_same_partition(&three[0], &three[2]))?;
            let [first, second, third] = [0, 1, 2].map(|at: usize| (three[at].offset, three[at].value));
            match anomaly {
                Anomaly::PollSkip => show(history, &[&[first], &[third]]),
                Anomaly::IntPollSkip => show(history, &[&[first, third]]),
                Anomaly::NonmonotonicPoll => show(history, &[&[second], &[first]]),
                _ => show(history, &[&[second, first]]),
            }
        }
        Anomaly::NonmonotonicSend => {
            let producer = |one: &Written| (one.value.client, one.value.epoch);
            exchange(history, pair(&written, |one, next| producer(one) == producer(next))?);
        }
        Anomaly::RealtimeAppendOrder => {
            exchange(history, pair(&written, |one, next| one.completed < next.invoked)?);
        }
    }
    Some(())
}

fn is_same_partition(one: &Written, other: &Written) -> bool {
    one.value.partition == other.value.partition
}

/// Two records of a partition, in its order.
fn pair(written: &[Written], is_wanted: impl Fn(&Written, &Written) -> bool) -> Option<[Written; 2]> {
    let pairs =
        written.iter().enumerate().flat_map(|(at, one)| written[at + 1..].iter().map(move |next| [*one, *next]));
    pairs.into_iter().find(|[one, next]| is_same_partition(one, next) && is_wanted(one, next))
}

/// The last record of a partition, if it was acknowledged.
fn last_written(history: &[Operation]) -> Option<Written> {
    let last = reads_of(history, LAST_READER).last()?.value;
    written(history).into_iter().find(|written| Some(written.value) == last)
}

/// One more operation, after all others.
fn append(history: &mut Vec<Operation>, action: Action) {
    let now = history.iter().map(|operation| operation.completed).max().unwrap_or_default();
    history.push(Operation { invoked: now + 1, completed: now + 2, action });
}

/// One more client polls, and is given this.
fn show(history: &mut Vec<Operation>, polls: &[&[(i64, Value)]]) {
    for poll in polls {
        let reads = poll.iter().map(|&(offset, value)| Read { offset, value: Some(value) }).collect();
        append(history, Action::Poll { client: LAST_READER + 1, partition: poll[0].1.partition, reads });
    }
}

fn forget(history: &mut [Operation], gone: Written) {
    for operation in history {
        if let Action::Poll { reads, .. } = &mut operation.action {
            reads.retain(|read| read.value != Some(gone.value));
        }
    }
}

fn refuse(history: &mut [Operation], refused: Value) {
    for operation in history {
        if let Action::Produce { value, outcome } = &mut operation.action
            && *value == refused
        {
            *outcome = Outcome::Refused;
        }
    }
}

/// Everybody sees two records in each other's place.
fn exchange(history: &mut [Operation], [one, other]: [Written; 2]) {
    let exchanged = |value: Value| match value {
        value if value == one.value => other,
        value if value == other.value => one,
        value => Written { value, ..one },
    };
    for operation in history {
        match &mut operation.action {
            Action::Produce { value, outcome } if *value == one.value || *value == other.value => {
                *outcome = Outcome::Acknowledged(Some(exchanged(*value).offset));
            }
            Action::Poll { reads, .. } => {
                reads.iter_mut().for_each(|read| read.value = read.value.map(|value| exchanged(value).value));
            }
            _ => {}
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn a_correct_execution_is_clean_and_each_damage_is_found(
        steps in prop::collection::vec(step(), 150..400),
        chosen in any::<Index>(),
    ) {
        let history = World::run(&steps);
        let verdict = check(&history);
        prop_assert!(verdict.is_clean(), "{verdict}");
        for anomaly in Anomaly::ALL {
            let mut damaged = history.clone();
            prop_assert!(damage(&mut damaged, anomaly, chosen).is_some(), "no place for {}", anomaly.name());
            let verdict = check(&damaged);
            prop_assert!(verdict.anomalies().contains(&anomaly), "{}: {verdict}", anomaly.name());
        }
    }
}
