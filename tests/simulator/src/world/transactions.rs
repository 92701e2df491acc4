//! Runs the random producers of transactions, and checks at the end that no transaction is left open.

use std::collections::BTreeMap;

use highwater_core::data::Acks;
use highwater_core::internal_topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::txn::Connection;
use highwater_node::coordinator_partition;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::records::marker::Marker;

use super::clients::Late;
use super::{Event, ProcessEvent, SECOND, World};
use crate::ledger::Violation;
use crate::pending_request::{Outcome, PendingRequest};
use crate::session::{Answer, Call, Protocol, Session};
use crate::transactor::{Step, TIMEOUT_MS, Transactor};

/// The timeout of transactions.
pub(super) const TIMEOUT_US: u64 = TIMEOUT_MS as u64 * 1000;
/// The producers.
const TRANSACTORS: [(Protocol, Acks); 4] = [
    (Protocol::Newer, Acks::All),
    (Protocol::Older, Acks::All),
    (Protocol::Older, Acks::Leader),
    (Protocol::Newer, Acks::Leader),
];
/// The first producer id for transactions. Other producers have lower ones.
const FIRST_ID: i64 = 1_000_000;
/// One in this many requests arrives once more, seconds later.
const DELAYED_COPY_EVERY: u64 = 10;

impl World {
    /// Removes the producers of transactions, before a story that loses committed entries on purpose.
    pub fn stop_transactions(&mut self) -> Result<(), Violation> {
        self.close_transactors();
        self.transactors.clear();
        self.pass(self.now_us + TIMEOUT_US + SECOND)
    }

    /// The partition whose leader coordinates a producer's transactions.
    pub fn coordinator_of(&self, session: &Session) -> PartitionId {
        self.partition_for(TRANSACTIONS_TOPIC, session)
    }

    /// The partition whose leader coordinates a producer's group.
    pub fn group_of(&self, session: &Session) -> PartitionId {
        self.partition_for(OFFSETS_TOPIC, session)
    }

    fn partition_for(&self, name: &str, session: &Session) -> PartitionId {
        let topic = self.first_image.topic(name).expect("clients begin when the topic exists");
        (topic.id, coordinator_partition(topic, &session.id))
    }

    /// The partition whose leader gets a request.
    pub(super) fn destination(&self, session: &Session, call: &Call) -> PartitionId {
        match call {
            Call::Init | Call::Resume | Call::Add(_) | Call::End(_) => self.coordinator_of(session),
            Call::SendOffset(_) | Call::CommitOffset(_) | Call::FetchOffset => self.group_of(session),
            Call::Write(place, ..) => *place,
        }
    }

    /// Connects a producer to a host, if its request is for the coordinator there.
    pub(super) fn connect(&mut self, session: &mut Session, place: PartitionId, host: usize) {
        if place == self.coordinator_of(session) {
            self.connections += 1;
            let new = Connection { opened: self.hosts[host].clock(self.now_us).now, number: self.connections };
            session.connect((host, self.hosts[host].lives), new);
        }
    }

    pub(super) fn unused_producer_id(&mut self) -> i64 {
        self.last_transactional_id += 1;
        FIRST_ID + self.last_transactional_id
    }

    /// Whether random transactions write to a partition. They avoid those that may lose acknowledged records.
    pub(super) fn is_transactional(&self, place: PartitionId) -> bool {
        !self.transactors.is_empty() && self.topics.contains(&place.0) && self.in_page_cache != Some(place.0)
    }

    pub(super) fn begin_transactors(&mut self) {
        for (number, (protocol, acks)) in TRANSACTORS.into_iter().enumerate() {
            let mut session = Session::new(&format!("txn{number}"), protocol, TIMEOUT_MS);
            session.acks = acks;
            self.transactors.push(Transactor::new(session));
            self.at(0, Event::Transact(number));
        }
    }

    /// Ends the processes of all producers. Their open transactions have to time out.
    pub(super) fn close_transactors(&mut self) {
        self.transactors.iter_mut().for_each(|one| one.close(&mut self.history));
    }

    /// Lets a producer handle its response and take its next step.
    pub(super) fn transact(&mut self, number: usize) -> Result<(), Violation> {
        let lives = self.lives();
        let Some(transactor) = self.transactors.get_mut(number) else { return Ok(()) };
        let mut pause =
            if self.chance.below(2) == 0 { self.chance.between(1_000, 20_000) } else { self.chance.below(2 * SECOND) };
        if let Some(mut pending) = transactor.pending.take() {
            match pending.look(&lives, self.now_us) {
                Outcome::Waits => transactor.pending = Some(pending),
                Outcome::Answered(Ok(answer)) if !answer.is_retriable() => {
                    transactor.answered(answer, &mut self.history)?
                }
                Outcome::Answered(_) | Outcome::Lost => transactor.session.disconnect(),
            }
        }
        if transactor.steps.pop_front_if(|step| *step == Step::Sleep).is_some() {
            pause += TIMEOUT_US;
        } else if transactor.pending.is_none() && (transactor.open.is_some() || !self.is_quiet) {
            self.take_step(number)?;
        }
        self.at(pause, Event::Transact(number));
        Ok(())
    }

    fn take_step(&mut self, number: usize) -> Result<(), Violation> {
        let mut session = self.transactors[number].session.clone();
        match self.transactors[number].steps.front().cloned() {
            None => {
                let places: Vec<_> = self.places().into_iter().filter(|place| self.is_transactional(*place)).collect();
                let group = self.group_of(&session);
                self.transactors[number].plan(&places, group, &mut self.chance);
                return self.take_step(number);
            }
            Some(Step::Call(call)) => {
                self.transactors[number].sends(&call);
                if call.may_be_delayed() && self.chance.below(DELAYED_COPY_EVERY) == 0 {
                    self.abandon(&mut session, call.clone(), TIMEOUT_US);
                }
                self.transactors[number].pending = self.ask_leader(&mut session, call);
            }
            Some(Step::Abandon(call)) => {
                self.transactors[number].sends(&call);
                self.transactors[number].steps.pop_front();
                self.abandon(&mut session, call, SECOND / 50);
            }
            Some(Step::Zombie) => {
                let mut zombie = self.transactors[number].zombie.clone();
                self.transactors[number].pending = self.ask_leader(&mut zombie, Call::End(Marker::Abort));
            }
            Some(Step::Poll(place)) => {
                let found = self.consume_committed(place)?;
                let transactor = &mut self.transactors[number];
                transactor.steps.pop_front();
                transactor.open.as_mut().expect("the poll was planned").reads.extend(found.into_values());
                return self.take_step(number);
            }
            Some(Step::Sleep) => {}
        }
        self.transactors[number].session = session;
        Ok(())
    }

    fn ask_leader(&mut self, session: &mut Session, call: Call) -> Option<PendingRequest<Answer>> {
        let (place, unused_id) = (self.destination(session, &call), self.unused_producer_id());
        let host = self.leader(place)?;
        self.connect(session, place, host);
        let session = session.clone();
        let late = if call.may_be_delayed() { Late::Read } else { Late::Unread };
        Some(
            self.ask(host, late, move |node, clock, effects| {
                session.submit(&call, place, unused_id, node, clock, effects)
            }),
        )
    }

    /// Sends a request that arrives within some time, and whose response nobody reads.
    fn abandon(&mut self, session: &mut Session, call: Call, within_us: u64) {
        let (place, unused_id) = (self.destination(session, &call), self.unused_producer_id());
        let Some(host) = self.leader(place) else { return };
        self.connect(session, place, host);
        let sender = session.clone();
        session.disconnect();
        let after = self.chance.below(within_us);
        let arrives = ProcessEvent::Client(Box::new(move |node, clock, effects| {
            drop(sender.submit(&call, place, unused_id, node, clock, effects));
        }));
        self.inside(after, host, arrives);
    }

    /// Fetches the last offsets of the groups, and judges the history.
    pub(super) fn settle_transactions(&mut self, log_starts: &BTreeMap<PartitionId, i64>) -> Result<(), Violation> {
        if self.transactors.is_empty() {
            return Ok(());
        }
        for mut session in self.transactors.iter().map(|one| one.session.clone()).collect::<Vec<_>>() {
            if let Answer::Offset(offset) = self.succeed(&mut session, Call::FetchOffset)? {
                self.history.fetched(&session.id, offset);
            }
        }
        self.history.verify(log_starts)
    }

    /// Checks that a node had no hanging transaction to abort. Only schedules create one.
    pub(super) fn find_healed(&self, host: usize) -> Result<(), Violation> {
        if !self.is_scheduled && self.hosts[host].node().is_some_and(|node| node.hanging_transactions_aborted() > 0) {
            return Err(Violation(format!("host {host} has aborted a transaction that no coordinator knew")));
        }
        Ok(())
    }

    /// Checks that no transaction keeps consumers waiting.
    pub(super) fn find_unstable(&self) -> Result<(), Violation> {
        for (host, node) in self.hosts.iter().enumerate().filter_map(|(host, one)| Some((host, one.node()?))) {
            for partition in node.partitions() {
                if let Some(view) = partition.committed().filter(|view| view.last_stable_offset < view.high_watermark) {
                    let place = partition.key();
                    return Err(Violation(format!(
                        "the last stable offset is stuck: {place} on host {host} has {view:?}"
                    )));
                }
            }
        }
        Ok(())
    }
}
