//! What producers were told about their transactions, and what consumers of committed records saw. The two are compared
//! without asking a coordinator.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use highwater_protocol::ids::PartitionId;

use crate::ledger::Violation;

/// How a transaction ended, as far as its producer knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// All its values must be readable.
    Committed,
    /// None of them may be.
    Aborted,
    /// The commit got no response: all or none.
    Unknown,
}

/// A record of a transaction.
#[derive(Clone, Debug)]
pub struct Write {
    /// Its partition.
    pub place: PartitionId,
    /// Its value, which is unique. It ends with a colon and an amount of money.
    pub value: String,
    /// Its offset, if it was acknowledged.
    pub offset: Option<i64>,
}

/// A transaction.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// Its unique name.
    pub name: String,
    /// Its records, in order.
    pub writes: Vec<Write>,
    /// The values that it polled.
    pub reads: Vec<String>,
    /// How it ended.
    pub ending: Ending,
    /// The group's offset after a commit.
    pub offset_if_committed: i64,
    /// The group's offset after an abort.
    pub offset_if_aborted: i64,
    /// An offset that was sent after the transaction's, and outside it.
    pub younger_offset: Option<i64>,
    /// The group's offsets that were fetched between its end and the next transaction.
    fetched: Vec<i64>,
}

/// Numbers of transactions.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Counts {
    /// Committed ones.
    pub committed: u64,
    /// Aborted ones.
    pub aborted: u64,
    /// Those whose commit got no response.
    pub unknown: u64,
    /// Committed ones with a record of another one between two of theirs (G0). The protocol allows that.
    pub interleaved: u64,
}

/// All transactions and polls.
#[derive(Default)]
pub struct History {
    /// By transactional id, in order.
    transactions: BTreeMap<String, Vec<Transaction>>,
    /// Each offset that a poll has passed, with the value if it delivered one.
    polled: BTreeMap<(PartitionId, i64), Option<String>>,
    /// The offset of each delivered value.
    delivered: BTreeMap<String, i64>,
}

impl Transaction {
    /// Begins a transaction while its group is at an offset. It counts as aborted until a commit is sent.
    pub fn new(name: String, writes: Vec<Write>, offset: i64) -> Self {
        Self {
            name,
            writes,
            reads: Vec::new(),
            ending: Ending::Aborted,
            offset_if_committed: offset,
            offset_if_aborted: offset,
            younger_offset: None,
            fetched: Vec::new(),
        }
    }
}

impl History {
    /// Adds a transaction that is over for its producer.
    pub fn add(&mut self, id: &str, transaction: Transaction) {
        self.transactions.entry(id.to_owned()).or_default().push(transaction);
    }

    /// Notes the stable offset of a producer's group.
    pub fn fetched(&mut self, id: &str, offset: i64) {
        if let Some(last) = self.transactions.get_mut(id).and_then(|all| all.last_mut()) {
            last.fetched.push(offset);
        }
    }

    /// Notes a poll. All polls of an offset must agree, on every replica and at any time.
    pub fn poll(
        &mut self,
        place: PartitionId,
        passed: Range<i64>,
        found: &BTreeMap<i64, String>,
    ) -> Result<(), Violation> {
        for offset in passed {
            let now = found.get(&offset);
            let before = self.polled.entry((place, offset)).or_insert_with(|| now.cloned());
            if before.as_ref() != now {
                return Err(Violation(format!("polls differ: {place:?} has {now:?} at {offset}, but had {before:?}")));
            }
            if let Some(value) = now
                && let Some(other) = self.delivered.insert(value.clone(), offset).filter(|other| *other != offset)
            {
                return Err(Violation(format!("duplicate: {place:?} has {value} at {other} and at {offset}")));
            }
        }
        Ok(())
    }

    /// Looks for anomalies, once no transaction is open and these partitions were polled from these offsets to their ends.
    pub fn verify(&self, log_starts: &BTreeMap<PartitionId, i64>) -> Result<(), Violation> {
        // Records that were deleted before any poll passed them say nothing.
        let is_missing = |write: &Write| {
            let was_passed = |offset| {
                self.polled.contains_key(&(write.place, offset))
                    || log_starts.get(&write.place).is_some_and(|start| offset >= *start)
            };
            !self.is_delivered(write) && write.offset.is_none_or(was_passed)
        };
        let mut balance: i64 = self.delivered.keys().filter_map(|value| amount(value)).sum();
        for one in self.all() {
            let is_seen = one.writes.iter().any(|write| self.is_delivered(write));
            if let Some(anomaly) = anomaly(one, is_seen, one.writes.iter().any(is_missing)) {
                return Err(Violation(format!("{anomaly}: {one:?}")));
            }
            let deleted = one.writes.iter().filter(|write| is_seen && !self.is_delivered(write));
            balance += deleted.filter_map(|write| amount(&write.value)).sum::<i64>();
        }
        if balance != 0 {
            return Err(Violation(format!("the bank's balance is {balance}")));
        }
        self.find_reordered()?;
        self.find_circular()
    }

    /// Counts the transactions.
    pub fn counts(&self) -> Counts {
        let ended = |ending| self.all().filter(move |one| one.ending == ending);
        let is_interleaved = |one: &&Transaction| {
            let mut pairs = one.writes.iter().flat_map(|first| one.writes.iter().map(move |last| (first, last)));
            let is_foreign =
                |value: &String| amount(value).is_some() && one.writes.iter().all(|own| own.value != *value);
            pairs.any(|(first, last)| {
                let between = first.offset.unwrap_or(0)..last.offset.unwrap_or(0);
                first.place == last.place
                    && between.filter_map(|offset| self.polled.get(&(first.place, offset))?.as_ref()).any(is_foreign)
            })
        };
        Counts {
            committed: ended(Ending::Committed).count() as u64,
            aborted: ended(Ending::Aborted).count() as u64,
            unknown: ended(Ending::Unknown).count() as u64,
            interleaved: ended(Ending::Committed).filter(is_interleaved).count() as u64,
        }
    }

    fn all(&self) -> impl Iterator<Item = &Transaction> {
        self.transactions.values().flatten()
    }

    fn is_delivered(&self, write: &Write) -> bool {
        self.delivered.contains_key(&write.value)
    }

    /// Checks that each partition has the values of a producer in the order in which they were sent.
    fn find_reordered(&self) -> Result<(), Violation> {
        for transactions in self.transactions.values() {
            let mut newest = BTreeMap::new();
            for write in transactions.iter().flat_map(|one| &one.writes) {
                let Some(offset) = self.delivered.get(&write.value) else { continue };
                if let Some(before) = newest.insert(write.place, offset).filter(|before| *before > offset) {
                    return Err(Violation(format!("reordered: {write:?} was sent after the record at {before}")));
                }
            }
        }
        Ok(())
    }

    /// Checks that no transactions have read from each other, directly or through others.
    fn find_circular(&self) -> Result<(), Violation> {
        let writers: BTreeMap<&String, &String> =
            self.all().flat_map(|one| one.writes.iter().map(|write| (&write.value, &one.name))).collect();
        let mut queues: Vec<_> = self.transactions.values().map(|all| all.iter().peekable()).collect();
        let mut sorted = BTreeSet::new();
        loop {
            let is_ready = |one: &&Transaction| {
                one.reads.iter().filter_map(|value| writers.get(value)).all(|writer| sorted.contains(writer))
            };
            let Some(next) = queues.iter_mut().find_map(|queue| queue.next_if(is_ready)) else { break };
            sorted.insert(&next.name);
        }
        let left: Vec<_> = queues.iter_mut().filter_map(|queue| Some(&queue.next()?.name)).collect();
        if left.is_empty() { Ok(()) } else { Err(Violation(format!("circular flow (G1c) among {left:?}"))) }
    }
}

/// Names what is wrong with a transaction, given whether any of its values was seen, and whether any is missing.
fn anomaly(one: &Transaction, is_seen: bool, is_missing: bool) -> Option<&'static str> {
    let fits = |offset: &i64| {
        one.younger_offset == Some(*offset)
            || *offset == one.offset_if_committed && one.ending != Ending::Aborted && !is_missing
            || *offset == one.offset_if_aborted && one.ending != Ending::Committed && !is_seen
    };
    match one.ending {
        Ending::Aborted if is_seen => Some("aborted read (G1a)"),
        _ if is_seen && is_missing => Some("torn transaction (G1b)"),
        Ending::Committed if is_missing => Some("lost write"),
        _ if !one.fetched.iter().all(fits) => Some("offsets torn off"),
        _ => None,
    }
}

fn amount(value: &str) -> Option<i64> {
    value.split_once(':')?.1.parse().ok()
}
