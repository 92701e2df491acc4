//! A producer that commits one small transaction after the other, beside the load.

use std::collections::VecDeque;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::marker::Marker;
use uuid::Uuid;

use super::{Cluster, REQUEST_TIMEOUT_US};
use crate::ledger::Violation;
use crate::pending_request::{Outcome, PendingRequest};
use crate::session::{Answer, Call, Protocol, Session};

/// Kafka's default of `transaction.timeout.ms`.
const TIMEOUT_MS: i32 = 60_000;
/// Records in each transaction. They go to the partitions in turn.
const RECORDS: usize = 3;

pub(super) struct Transactions {
    session: Session,
    partitions: i32,
    last_partition: i32,
    /// The requests of this transaction that have not succeeded yet.
    calls: VecDeque<Call>,
    pending: Option<PendingRequest<Answer>>,
}

impl Transactions {
    pub(super) fn new(protocol: Protocol, partitions: i32) -> Self {
        let session = Session::new("sweep", protocol, TIMEOUT_MS);
        Self { session, partitions, last_partition: 0, calls: [Call::Init].into(), pending: None }
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.pending.is_some()
    }

    /// Sends the next request, unless one is on its way.
    pub(super) fn send(&mut self, cluster: &mut Cluster) -> Result<(), Violation> {
        if self.is_waiting() {
            return Ok(());
        }
        if self.calls.is_empty() {
            self.plan(cluster.topic);
        }

        let pending = cluster.world.submit(&mut self.session, &self.calls[0])?;
        self.pending = Some(pending.with_timeout(REQUEST_TIMEOUT_US));
        Ok(())
    }

    /// Handles the response if it has arrived, and returns its error.
    pub(super) fn receive(&mut self, cluster: &Cluster) -> Option<String> {
        let mut pending = self.pending.take()?;
        match cluster.world.outcome(&mut pending) {
            Outcome::Waits => self.pending = Some(pending),
            Outcome::Lost | Outcome::Answered(Ok(Answer::Disconnected)) => return Some("no response".to_owned()),
            Outcome::Answered(Err(error)) => return Some(error.to_string()),
            Outcome::Answered(Ok(Answer::Rejected(ErrorCode::ConcurrentTransactions))) => {}
            Outcome::Answered(Ok(Answer::Rejected(code))) => return Some(format!("{code:?}")),
            Outcome::Answered(Ok(answer)) => {
                let call = self.calls.pop_front().expect("the first call was sent");
                self.session.note(&call, answer);
            }
        }
        None
    }

    fn plan(&mut self, topic: Uuid) {
        for _ in 0..RECORDS {
            self.last_partition = (self.last_partition + 1) % self.partitions;
            let partition = (topic, self.last_partition);
            if self.session.protocol == Protocol::Older {
                self.calls.push_back(Call::Add(partition));
            }
            self.calls.push_back(Call::Write(partition, "key".to_owned(), "value".to_owned()));
        }
        self.calls.push_back(Call::End(Marker::Commit));
    }
}
