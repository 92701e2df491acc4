//! The sums of many runs, and what must have happened in them for the result to mean something.

use std::collections::BTreeMap;
use std::fmt;

use crate::history::Counts;
use crate::nemesis::{BUCKET_MENU, Fault};
use crate::queue_history::QueueCounts;
use crate::tiering_plan::BucketCounts;
use crate::world::Report;

/// After this many hours, queues, transfers and the bucket must have shown all that they can.
const ALL_HAPPENS_IN_HOURS: u64 = 10;
/// A fault must have occurred once it was possible for so long. Each seed allows only about half of them.
const FAULT_HAPPENS_IN_SECONDS: u64 = 2 * 3600;
/// Smallest number of acknowledged records per hour.
const ACKNOWLEDGED_AN_HOUR: u64 = 10_000;
/// Smallest number of committed transactions per hour.
const COMMITTED_AN_HOUR: u64 = 200;
/// Smallest number of confirmed verdicts of workers per hour.
const SETTLED_AN_HOUR: u64 = 5_000;
/// Smallest number of new schema ids per hour.
const SCHEMAS_AN_HOUR: u64 = 20;

/// The sums.
#[derive(Default)]
pub struct Totals {
    seeds: u64,
    seconds: u64,
    acknowledged: u64,
    seen: u64,
    transfers: u64,
    transactions: Counts,
    queues: QueueCounts,
    schemas: u64,
    bucket: BucketCounts,
    faults: BTreeMap<Fault, u64>,
    /// For how many seconds each fault was possible.
    possible_seconds: BTreeMap<Fault, u64>,
    /// Violations of single runs, and what is missing in all runs together.
    complaints: Vec<String>,
}

impl Totals {
    /// Adds a finished run.
    pub fn add(&mut self, seed: u64, report: &Report) {
        self.seeds += 1;
        self.seconds += report.virtual_seconds;
        self.acknowledged += report.acknowledged;
        self.seen += report.seen;
        self.transfers += report.transfers;
        self.transactions.committed += report.transactions.committed;
        self.transactions.aborted += report.transactions.aborted;
        self.transactions.unknown += report.transactions.unknown;
        self.transactions.interleaved += report.transactions.interleaved;
        self.queues += report.queues;
        self.schemas += report.schemas;
        self.bucket += report.bucket;
        report.faults.iter().for_each(|(fault, count)| *self.faults.entry(*fault).or_default() += count);
        for fault in &report.possible_faults {
            *self.possible_seconds.entry(*fault).or_default() += report.virtual_seconds;
        }
        if let Some(violation) = &report.violation {
            self.complain(format!("seed {seed}: {}", violation.0));
        }
    }

    /// Adds a problem.
    pub fn complain(&mut self, complaint: String) {
        self.complaints.push(complaint);
    }

    /// Returns all problems.
    pub fn complaints(mut self) -> Vec<String> {
        let hours = self.seconds / 3600;
        if self.acknowledged < hours * ACKNOWLEDGED_AN_HOUR {
            self.complain(format!("only {} records were acknowledged in {hours} hours", self.acknowledged));
        }
        if self.transactions.committed < hours * COMMITTED_AN_HOUR {
            self.complain(format!("only {} transactions were committed in {hours} hours", self.transactions.committed));
        }
        if self.queues.settled < hours * SETTLED_AN_HOUR {
            self.complain(format!("only {} records of queues were settled in {hours} hours", self.queues.settled));
        }
        if self.schemas < hours * SCHEMAS_AN_HOUR {
            self.complain(format!("only {} schemas were registered in {hours} hours", self.schemas));
        }
        if hours >= ALL_HAPPENS_IN_HOURS {
            let is_due = |(_, seconds): &(&Fault, &u64)| **seconds >= FAULT_HAPPENS_IN_SECONDS;
            let due = self.possible_seconds.iter().filter(is_due).map(|(fault, _)| fault);
            let missing: Vec<_> = due.chain(&BUCKET_MENU).filter(|fault| !self.faults.contains_key(fault)).collect();
            if !missing.is_empty() {
                self.complain(format!("these faults never occurred: {missing:?}"));
            }
            if self.queues.letters == 0 || self.queues.resets == 0 {
                self.complain("there was no dead letter, or no reset of a queue".to_owned());
            }
            if [self.bucket.uploads, self.bucket.reads, self.bucket.deletions, self.bucket.tokens].contains(&0) {
                self.complain(format!("the bucket was hardly used: {:?}", self.bucket));
            }
            if self.transfers == 0 {
                self.complain("there was no segment transfer".to_owned());
            }
        }
        self.complaints
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seeds, acknowledged, seen, schemas, transfers, faults, .. } = self;
        let Counts { committed, aborted, unknown, interleaved } = self.transactions;
        let QueueCounts { delivered, settled, letters, resets } = self.queues;
        let BucketCounts { uploads, manifests, reads, deletions, tokens, switches } = self.bucket;
        let hours = self.seconds as f64 / 3600.0;
        let count: u64 = faults.values().sum();
        write!(
            formatter,
            "{seeds} seeds, {hours:.1} hours, {acknowledged} records acknowledged, {seen} read, {committed} transactions committed ({interleaved} interleaved), {aborted} aborted, {unknown} without a response, {delivered} deliveries of queues, {settled} settled, {letters} dead letters, {resets} resets, {schemas} schemas, {transfers} segment transfers, {uploads} uploads, {manifests} manifests, {reads} reads from the bucket, {deletions} deleted objects, {tokens} writes of owner, {switches} times tiering switched off, {count} faults: {faults:?}"
        )
    }
}
