//! Compares what came out of the cluster with what went in.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::ConsumerRecord;

use super::ledger::{Content, ID_HEADER, Id, Ledger, Outcome, Presence};
use super::topics::Topic;

/// A failure shows at most so many problems.
const SHOWN_PROBLEMS: usize = 20;

/// A record that came out.
#[derive(Clone, Debug)]
pub(super) struct Arrival {
    pub(super) id: Id,
    pub(super) content: Content,
    pub(super) offset: i64,
}

impl Arrival {
    pub(super) fn of(record: &ConsumerRecord) -> Self {
        let topic = Topic::named(&record.topic);
        Self::at(record, topic, record.partition, record.offset)
    }

    /// Takes a copy of a record, such as a dead letter, and the place of its original.
    pub(super) fn at(record: &ConsumerRecord, topic: Topic, partition: i32, offset: i64) -> Self {
        let id = header(record, ID_HEADER).parse().expect("an id is a number");
        let key = String::from_utf8_lossy(record.key.as_deref().unwrap_or_default()).into_owned();
        let text = record.value.as_deref().map(|value| topic.text_of(value));
        Self { id, content: Content { topic, partition, key, text }, offset }
    }
}

pub(super) fn header(record: &ConsumerRecord, name: &str) -> String {
    let value = record.header(name).unwrap_or_else(|| panic!("the header {name} is missing in {record:?}"));
    String::from_utf8_lossy(value).into_owned()
}

/// What a way out of the cluster promises. None may return a record that was rejected or aborted, or change one.
#[derive(Clone, Copy)]
pub(super) struct Promise {
    pub(super) records: Records,
    pub(super) times: Times,
    pub(super) order: Order,
}

#[derive(Clone, Copy)]
pub(super) enum Records {
    /// Those that the topics have at the end, and none that were trimmed or deleted.
    Kept,
    /// Those of these topics that it had the time to get.
    Followed(&'static [Topic]),
    /// Like `Followed`, but only those for which this is true.
    Chosen(fn(Id, Topic) -> bool),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Times {
    Once,
    AtLeastOnce,
}

/// Which records of one writer first arrive in the order in which they were sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    OfPartition,
    OfKey,
    None,
}

impl Promise {
    /// What a consumer gets who reads all topics from their start.
    pub(super) const LOG: Self = Self { records: Records::Kept, times: Times::Once, order: Order::OfPartition };

    /// Panics if the arrivals break this promise.
    pub(super) fn check(self, way_out: &str, ledger: &Ledger, arrivals: &[Arrival]) {
        let mut problems = Vec::new();
        let mut arrived = BTreeSet::new();
        let mut first_arrivals = Vec::new();
        for arrival in arrivals {
            problems.extend(self.problem_of(ledger, arrival));
            if arrived.insert(arrival.id) {
                first_arrivals.push(arrival.id);
            } else if self.times == Times::Once {
                problems.push(format!("came twice: {arrival:?}"));
            }
        }
        problems.extend(self.missing(ledger, &arrived));
        problems.extend(self.out_of_order(ledger, &first_arrivals));
        problems.extend(self.torn_transactions(ledger, &arrived));

        let shown = problems[..problems.len().min(SHOWN_PROBLEMS)].join("\n");
        assert!(problems.is_empty(), "{way_out} has {} problems:\n{shown}", problems.len());
        assert!(!arrived.is_empty(), "{way_out} has no records");
        println!("{way_out}: {} records, {} repeats", arrived.len(), arrivals.len() - arrived.len());
    }

    fn problem_of(self, ledger: &Ledger, arrival: &Arrival) -> Option<String> {
        let Some(entry) = ledger.entries.get(arrival.id) else { return Some(format!("was never sent: {arrival:?}")) };
        let is_elsewhere = matches!(entry.outcome, Outcome::Stored { offset } if offset != arrival.offset);
        let problem = match self.records {
            _ if entry.content != arrival.content => "was changed",
            _ if entry.outcome == Outcome::Dropped => "was rejected or aborted",
            _ if is_elsewhere && !entry.met_replacement => "has another offset",
            Records::Kept if ledger.presence(arrival.id) == Presence::Gone => "was trimmed or deleted",
            Records::Chosen(is_chosen) if !is_chosen(arrival.id, entry.content.topic) => "does not belong here",
            _ => return None,
        };
        Some(format!("{problem}: {arrival:?}, sent as {entry:?}"))
    }

    fn missing(self, ledger: &Ledger, arrived: &BTreeSet<Id>) -> Vec<String> {
        let mut problems = Vec::new();
        for (id, entry) in ledger.entries.iter().enumerate() {
            let is_owed = match self.records {
                Records::Kept => ledger.presence(id) == Presence::Kept,
                Records::Followed(topics) => entry.was_due && topics.contains(&entry.content.topic),
                Records::Chosen(is_chosen) => entry.was_due && is_chosen(id, entry.content.topic),
            };
            if is_owed && !arrived.contains(&id) {
                problems.push(format!("is missing: record {id}, sent as {entry:?}"));
            }
        }
        problems
    }

    fn out_of_order(self, ledger: &Ledger, first_arrivals: &[Id]) -> Vec<String> {
        if self.order == Order::None {
            return Vec::new();
        }
        let mut problems = Vec::new();
        let mut previous = BTreeMap::new();
        for id in first_arrivals {
            let Some(entry) = ledger.entries.get(*id) else { continue };
            if entry.outcome == Outcome::Unknown || entry.met_replacement {
                continue;
            }
            let Content { topic, partition, key, .. } = &entry.content;
            let key = (self.order == Order::OfKey).then_some(key);
            let stream = (topic, partition, entry.transaction.is_some(), key);
            if let Some(earlier) = previous.insert(stream, id)
                && earlier > id
            {
                problems.push(format!("came after record {earlier}: record {id}, sent as {entry:?}"));
            }
        }
        problems
    }

    /// A transaction whose commit got no answer is there whole, or not at all. Only `Topic::Transactional` loses no
    /// records in other ways.
    fn torn_transactions(self, ledger: &Ledger, arrived: &BTreeSet<Id>) -> Vec<String> {
        if !matches!(self.records, Records::Kept) {
            return Vec::new();
        }
        let visible: BTreeSet<usize> = arrived.iter().filter_map(|id| ledger.entries.get(*id)?.transaction).collect();
        let mut problems = Vec::new();
        for (id, entry) in ledger.entries.iter().enumerate() {
            let is_owed = entry.outcome == Outcome::Unknown
                && entry.content.topic == Topic::Transactional
                && entry.transaction.is_some_and(|number| visible.contains(&number));
            if is_owed && !arrived.contains(&id) {
                problems.push(format!("is missing from its transaction: record {id}, sent as {entry:?}"));
            }
        }
        problems
    }
}
