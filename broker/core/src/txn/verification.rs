//! Requests that wait until a coordinator has confirmed that this partition belongs to their transaction: batches in
//! the data machine, offsets in the group machine.
//!
//! The requests of a producer's epoch wait in one queue, in the order in which they came. One verification counts for
//! all of them. A marker rejects the queue of the transaction that it ends, so that an answer which arrives after the
//! marker has no effect (transaction rules 7 and 8). None of this is replicated: a leader that steps down forgets it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, LeaderEpoch, Monotonic};

use crate::effect::{Effect, VerificationId, Verify};
use crate::machine::Token;
use crate::producer::ProducerIdAndEpoch;

/// A request that waits until the coordinator has verified its transaction.
pub(crate) struct Waiting<T> {
    pub(crate) token: Token,
    pub(crate) request: T,
    /// The transactional id of its producer.
    pub(crate) transactional_id: Arc<str>,
    /// Whether the leader adds the partition to the transaction. Otherwise the client has done so.
    pub(crate) adds: bool,
    /// When the producer stops waiting.
    pub(crate) until: Monotonic,
}

struct ProducerQueue<T> {
    verification: VerificationId,
    /// Whether the coordinator has agreed. The requests are then carried out one by one.
    is_confirmed: bool,
    requests: VecDeque<Waiting<T>>,
}

impl<T> ProducerQueue<T> {
    fn deadline(&self) -> Option<Monotonic> {
        if self.is_confirmed {
            return Some(Monotonic(0));
        }
        self.requests.iter().map(|waiting| waiting.until).min()
    }
}

/// The requests that wait for the coordinator to verify their transactions, in one queue for each producer.
pub(crate) struct Verifications<T> {
    queues: BTreeMap<ProducerIdAndEpoch, ProducerQueue<T>>,
    verifications: u64,
}

impl<T> Default for Verifications<T> {
    fn default() -> Self {
        Self { queues: BTreeMap::new(), verifications: 0 }
    }
}

impl<T> Verifications<T> {
    /// Whether requests of this producer and epoch wait.
    pub(crate) fn has(&self, producer: ProducerIdAndEpoch) -> bool {
        self.queues.contains_key(&producer)
    }

    /// Adds a request. If it is the first one, returns the effect that asks the coordinator.
    pub(crate) fn push(
        &mut self,
        producer: ProducerIdAndEpoch,
        term: LeaderEpoch,
        waiting: Waiting<T>,
    ) -> Option<Effect> {
        if let Some(queue) = self.queues.get_mut(&producer) {
            queue.requests.push_back(waiting);
            return None;
        }
        self.verifications += 1;
        let verification = VerificationId { term, number: self.verifications };
        let transactional_id = Arc::clone(&waiting.transactional_id);
        let adds = waiting.adds;
        self.queues.insert(producer, ProducerQueue { verification, is_confirmed: false, requests: [waiting].into() });
        Some(Effect::Verify(Verify { verification, transactional_id, producer, adds }))
    }

    /// Handles the coordinator's answer to a verification. Returns the error and the waiting requests if they have to
    /// be rejected.
    ///
    /// A positive answer counts only if the transaction began after the producer's last marker in this partition.
    /// Otherwise the answer raced with that marker, or comes from a coordinator that is no longer the leader.
    pub(crate) fn answer(
        &mut self,
        producer: ProducerIdAndEpoch,
        verification: VerificationId,
        answer: Result<DecisionNumber, ErrorCode>,
        last_marker: DecisionNumber,
    ) -> Option<(ErrorCode, VecDeque<Waiting<T>>)> {
        // An answer counts only for the queue that asked. A later queue may belong to the next transaction.
        let queue = self.queues.get_mut(&producer).filter(|queue| queue.verification == verification)?;

        let mut is_verified = answer.is_ok_and(|began| began > last_marker);
        if planted!(LateVerificationCounts) {
            is_verified = answer.is_ok();
        }
        if is_verified {
            queue.is_confirmed = true;
            return None;
        }

        let code = answer.err().unwrap_or(ErrorCode::InvalidTxnState);
        self.queues.remove(&producer).map(|queue| (code, queue.requests))
    }

    /// Removes the queues of a producer up to an epoch, because a marker has ended their transaction
    /// (transaction rule 8).
    pub(crate) fn end(&mut self, ends: ProducerIdAndEpoch) -> Vec<Waiting<T>> {
        if planted!(LateVerificationCounts) {
            return Vec::new();
        }
        let oldest = ProducerIdAndEpoch { id: ends.id, epoch: i16::MIN };
        let ended = self.queues.extract_if(oldest..=ends, |_, _| true);
        let rejected = ended.flat_map(|(_, queue)| queue.requests).collect();
        debug_assert!(!self.has(ends), "a request still waits after its marker (transaction rule 8)");
        rejected
    }

    /// Takes the next request that may be carried out.
    pub(crate) fn next_confirmed(&mut self) -> Option<Waiting<T>> {
        let (producer, queue) = self.queues.iter_mut().find(|(_, queue)| queue.is_confirmed)?;
        let producer = *producer;
        let next = queue.requests.pop_front();
        if queue.requests.is_empty() {
            self.queues.remove(&producer);
        }
        next
    }

    /// Removes the requests whose producers no longer wait.
    pub(crate) fn expired(&mut self, now: Monotonic) -> Vec<Waiting<T>> {
        let mut expired = Vec::new();
        for queue in self.queues.values_mut().filter(|queue| !queue.is_confirmed) {
            // A later request must not be carried out without the ones before it.
            if queue.requests.iter().any(|waiting| waiting.until <= now) {
                expired.extend(queue.requests.drain(..));
            }
        }
        self.queues.retain(|_, queue| !queue.requests.is_empty());
        expired
    }

    /// When a request can be carried out, or expires.
    pub(crate) fn deadline(&self) -> Option<Monotonic> {
        self.queues.values().filter_map(ProducerQueue::deadline).min()
    }

    pub(crate) fn clear(&mut self) {
        self.queues.clear();
    }
}
