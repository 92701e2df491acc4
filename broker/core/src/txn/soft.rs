//! Soft state of the leader: which requests wait, which partitions have confirmed their markers, and what is due when.
//! A new leader starts without it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use highwater_protocol::ids::Monotonic;
use uuid::Uuid;

use super::connections::{Connection, Connections};
use super::requests::Request;
use super::state::Transaction;
use crate::machine::Token;
use crate::time::Deadlines;

/// How long a request waits for the end of the last transaction.
const WAIT_MS: u64 = 1_000;
/// How long `InitProducerId` waits for the previous transaction to end. It waits longer than others, because some
/// clients give up at the first error.
const INIT_WAIT_MS: u64 = 10_000;

/// A request that waits until the last transaction of its id is complete.
pub(super) struct WaitingRequest {
    pub(super) token: Token,
    pub(super) request: Request,
    pub(super) connection: Option<Connection>,
    /// When the request times out, or `None` if it has not waited yet.
    pub(super) until: Option<Monotonic>,
}

#[derive(Default)]
pub(super) struct TxnSoftState {
    waiting: BTreeMap<String, VecDeque<WaitingRequest>>,
    /// Partitions that have confirmed the marker of the current decision.
    marked: BTreeMap<String, BTreeSet<(Uuid, i32)>>,
    /// When open transactions are aborted.
    pub(super) timeouts: Deadlines,
    /// When markers are sent again.
    pub(super) resend: Deadlines,
    pub(super) connections: Connections,
    pub(super) next_expiry: Option<Monotonic>,
}

impl TxnSoftState {
    /// Queues a request until the previous transaction of its id is complete. A request that has waited before goes to
    /// the front of the queue, and keeps its deadline.
    pub(super) fn wait(&mut self, id: &str, mut waiting: WaitingRequest, now: Monotonic) {
        let wait_ms = if matches!(waiting.request, Request::Init { .. }) { INIT_WAIT_MS } else { WAIT_MS };
        let queue = self.waiting.entry(id.to_owned()).or_default();
        if waiting.until.is_some() {
            return queue.push_front(waiting);
        }
        waiting.until = Some(now.after_ms(wait_ms));
        queue.push_back(waiting);
    }

    /// Removes the requests that have waited too long.
    pub(super) fn expired_requests(&mut self, now: Monotonic) -> Vec<WaitingRequest> {
        let mut expired = Vec::new();
        for queue in self.waiting.values_mut() {
            let mut index = 0;
            while let Some(waiting) = queue.get(index) {
                if waiting.until.is_some_and(|until| until <= now) {
                    expired.extend(queue.remove(index));
                } else {
                    index += 1;
                }
            }
        }
        self.waiting.retain(|_, queue| !queue.is_empty());
        expired
    }

    /// Removes the next request that no longer has to wait.
    pub(super) fn next_ready_request(
        &mut self,
        transactions: &BTreeMap<String, Transaction>,
    ) -> Option<WaitingRequest> {
        let id = self.waiting.keys().find(|id| !is_prepared(transactions.get(*id)))?.clone();
        let queue = self.waiting.get_mut(&id)?;
        let next = queue.pop_front();
        if queue.is_empty() {
            self.waiting.remove(&id);
        }
        next
    }

    /// Notes partitions that have the marker of an id's current decision.
    pub(super) fn note_markers(&mut self, id: &str, partitions: &[(Uuid, i32)]) {
        self.marked.entry(id.to_owned()).or_default().extend(partitions);
    }

    pub(super) fn has_marker(&self, id: &str, partition: &(Uuid, i32)) -> bool {
        self.marked.get(id).is_some_and(|marked| marked.contains(partition))
    }

    /// Returns ids whose partitions all have their markers.
    pub(super) fn with_all_markers(&self, transactions: &BTreeMap<String, Transaction>, limit: usize) -> Vec<String> {
        let complete = self.marked.keys().filter(|id| self.has_all_markers(id, transactions));
        complete.take(limit).cloned().collect()
    }

    fn has_all_markers(&self, id: &str, transactions: &BTreeMap<String, Transaction>) -> bool {
        let Some(known) = transactions.get(id) else { return false };
        known.is_prepared() && known.partitions.keys().all(|partition| self.has_marker(id, partition))
    }

    pub(super) fn forget_markers(&mut self, id: &str) {
        self.marked.remove(id);
        self.resend.set(id, None);
    }

    /// Returns an id whose transaction has been open for too long.
    pub(super) fn next_timeout(&self, now: Monotonic) -> Option<String> {
        self.timeouts.first().filter(|(due, _)| *due <= now).map(|(_, id)| id.clone())
    }

    /// Returns the ids whose markers have to be sent again.
    pub(super) fn due_markers(&mut self, now: Monotonic) -> Vec<String> {
        let mut due = Vec::new();
        while let Some((at, id)) = self.resend.first().cloned()
            && at <= now
        {
            self.resend.set(&id, None);
            due.push(id);
        }
        due
    }

    /// When [`super::TxnMachine`] has something to do.
    pub(super) fn deadline(&self, transactions: &BTreeMap<String, Transaction>) -> Option<Monotonic> {
        let has_ready_request = self.waiting.keys().any(|id| !is_prepared(transactions.get(id)));
        if has_ready_request || self.marked.keys().any(|id| self.has_all_markers(id, transactions)) {
            return Some(Monotonic(0));
        }

        let waiting = self.waiting.values().flatten().filter_map(|waiting| waiting.until).min();
        let timeout = self.timeouts.first().map(|(due, _)| *due);
        let resend = self.resend.first().map(|(due, _)| *due);
        let expiry = if transactions.is_empty() { None } else { self.next_expiry };
        [waiting, timeout, resend, expiry].into_iter().flatten().min()
    }
}

fn is_prepared(known: Option<&Transaction>) -> bool {
    known.is_some_and(Transaction::is_prepared)
}
