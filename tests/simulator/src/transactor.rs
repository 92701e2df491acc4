//! A random producer of transactions. Each one is three workloads at once:
//!
//! - List-append: it appends unique values to some partitions, and polls.
//! - Bank: the values are debits and credits whose sum is 0.
//! - Copy loop: it fetches the offset of its group, and commits the next one together with the values.
//!
//! Like a client, it repeats what got no answer, and starts again with a new epoch when it is fenced.

use std::collections::{BTreeMap, VecDeque};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::records::marker::Marker;

use crate::chance::Chance;
use crate::history::{Ending, History, Transaction, Write};
use crate::ledger::Violation;
use crate::pending_request::PendingRequest;
use crate::session::{Answer, Call, Protocol, Session};

/// `transaction.timeout.ms`
pub const TIMEOUT_MS: i32 = 10_000;

/// What a producer is going to do with its transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Plan {
    Commit,
    Abort,
    /// Sleep for longer than the timeout, write more, and try to commit.
    Oversleep,
    /// Leave it open. Another instance starts, and then the old one comes back.
    Vanish,
    /// Send the commit, and do not wait for the response. Another instance starts.
    CommitAndVanish,
}

/// What a producer does next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// Repeat a request until it has a final response.
    Call(Call),
    /// Send a request, and do not wait.
    Abandon(Call),
    /// Let the previous instance try to end its transaction.
    Zombie,
    /// Read committed records.
    Poll(PartitionId),
    /// Do nothing for longer than the timeout.
    Sleep,
}

/// The producer.
pub struct Transactor {
    /// The current instance.
    pub session: Session,
    /// The instance before it.
    pub zombie: Session,
    /// The request in flight, which belongs to the first step.
    pub pending: Option<PendingRequest<Answer>>,
    /// What is left to do.
    pub steps: VecDeque<Step>,
    /// The transaction that it works on.
    pub open: Option<Transaction>,
    /// Whether the coordinator has ended a transaction for it since this was last cleared.
    pub has_ended_one: bool,
    /// The offset that it has fetched, until a transaction begins with it.
    input: Option<i64>,
    /// The key of its last committed record in each partition.
    keys: BTreeMap<PartitionId, String>,
    number: u64,
}

impl Transactor {
    /// Creates a producer.
    pub fn new(session: Session) -> Self {
        Self {
            zombie: session.clone(),
            session,
            pending: None,
            steps: [Step::Call(Call::Init)].into(),
            open: None,
            has_ended_one: false,
            input: None,
            keys: BTreeMap::new(),
            number: 0,
        }
    }

    /// Plans the next steps: to fetch the group's offset, and with that a transaction in some of these partitions.
    pub(crate) fn plan(&mut self, places: &[PartitionId], group: PartitionId, chance: &mut Chance) {
        let Some(input) = self.input.take() else { return self.steps.push_back(Step::Call(Call::FetchOffset)) };
        self.number += 1;
        let plan = match chance.below(20) {
            0 => Plan::Oversleep,
            1 | 2 => Plan::Vanish,
            3 | 4 => Plan::CommitAndVanish,
            5..=8 => Plan::Abort,
            _ => Plan::Commit,
        };
        let name = format!("{}-{}", self.session.id, self.number);
        let writes = transfer(&name, places, chance);
        for (number, Write { place, value, .. }) in writes.iter().enumerate() {
            self.steps.extend((plan == Plan::Oversleep && number == 1).then_some(Step::Sleep));
            // Only records that are never committed reuse a key. So compaction must keep all committed ones.
            let key = self.keys.get(place).filter(|_| matches!(plan, Plan::Abort | Plan::Vanish)).unwrap_or(value);
            self.plan_call(*place, Call::Write(*place, key.clone(), value.clone()));
        }
        self.steps.extend(chance.pick(places).copied().map(Step::Poll));
        if chance.below(2) == 0 {
            self.plan_call(group, Call::SendOffset(input + 1));
            self.steps.extend((chance.below(5) == 0).then_some(Step::Call(Call::CommitOffset(input + 2))));
        }
        self.steps.extend(match plan {
            Plan::Commit | Plan::Oversleep => vec![Step::Call(Call::End(Marker::Commit))],
            Plan::Abort => vec![Step::Call(Call::End(Marker::Abort))],
            Plan::Vanish => vec![Step::Call(Call::Init), Step::Zombie],
            Plan::CommitAndVanish => vec![Step::Abandon(Call::End(Marker::Commit)), Step::Call(Call::Init)],
        });
        self.open = Some(Transaction::new(name, writes, input));
    }

    fn plan_call(&mut self, place: PartitionId, call: Call) {
        let add = Step::Call(Call::Add(place));
        if self.session.protocol == Protocol::Older && !self.steps.contains(&add) {
            self.steps.push_back(add);
        }
        self.steps.push_back(Step::Call(call));
    }

    /// Notes what may happen because this request is sent.
    pub fn sends(&mut self, call: &Call) {
        match (&mut self.open, call) {
            (Some(open), Call::End(Marker::Commit)) => open.ending = Ending::Unknown,
            (Some(open), Call::SendOffset(offset)) => open.offset_if_committed = *offset,
            (Some(open), Call::CommitOffset(offset)) => open.younger_offset = Some(*offset),
            _ => {}
        }
    }

    /// Ends the process wherever it is. The next one starts with a new epoch.
    pub fn close(&mut self, history: &mut History) {
        self.finish(None, history);
        (self.pending, self.steps) = (None, [Step::Call(Call::Init)].into());
    }

    /// Handles the final response to the first step.
    pub fn answered(&mut self, answer: Answer, history: &mut History) -> Result<(), Violation> {
        let call = match (self.steps.pop_front(), answer) {
            (Some(Step::Call(call)), _) => call,
            (_, Answer::Rejected(ErrorCode::ProducerFenced)) => return Ok(()),
            _ => return Err(Violation(format!("a fenced instance of {} got {answer:?}", self.session.id))),
        };
        match (&call, answer) {
            (Call::Init, Answer::Producer(producer)) if producer > self.session.producer => {
                self.finish(None, history);
                self.zombie = self.session.clone();
            }
            (Call::FetchOffset, Answer::Offset(offset)) => {
                history.fetched(&self.session.id, offset);
                self.input = Some(offset);
            }
            (Call::Write(..), Answer::Offset(offset)) => {
                let mut writes = self.open.iter_mut().flat_map(|open| &mut open.writes);
                writes.find(|write| write.offset.is_none()).expect("the write was planned").offset = Some(offset);
            }
            (Call::CommitOffset(offset), Answer::Done) => {
                let open = self.open.as_mut().expect("the commit was planned");
                (open.offset_if_committed, open.offset_if_aborted) = (*offset, *offset);
            }
            (Call::Add(_) | Call::SendOffset(_), Answer::Done) => {}
            (Call::End(result), Answer::Producer(_)) => {
                self.has_ended_one = true;
                self.finish(Some(if *result == Marker::Commit { Ending::Committed } else { Ending::Aborted }), history);
            }
            // The transaction took too long, and the coordinator has aborted it.
            (Call::Add(_) | Call::End(_), Answer::Rejected(ErrorCode::ProducerFenced)) => {
                self.finish(Some(Ending::Aborted), history);
                self.close(history);
            }
            (
                Call::Write(..) | Call::SendOffset(_),
                Answer::Rejected(
                    ErrorCode::InvalidProducerEpoch | ErrorCode::InvalidTxnState | ErrorCode::TransactionAbortable,
                ),
            )
            // The leader's clock was set back while the batch waited for the coordinator.
            | (Call::Write(..), Answer::Rejected(ErrorCode::InvalidTimestamp)) => {
                self.steps = [Step::Call(Call::End(Marker::Abort))].into();
                self.steps.extend((self.session.protocol == Protocol::Older).then_some(Step::Call(Call::Init)));
            }
            _ => {
                let Session { id, producer, .. } = &self.session;
                return Err(Violation(format!("{id} with {producer:?}: unexpected response to {call:?}: {answer:?}")));
            }
        }
        self.session.note(&call, answer);
        Ok(())
    }

    fn finish(&mut self, told: Option<Ending>, history: &mut History) {
        let Some(mut open) = self.open.take() else { return };
        open.ending = told.unwrap_or(open.ending);
        if open.ending == Ending::Committed {
            self.keys.extend(open.writes.iter().map(|write| (write.place, write.value.clone())));
        }
        history.add(&self.session.id, open);
    }
}

/// Returns one or two credits and the debit for them.
fn transfer(name: &str, places: &[PartitionId], chance: &mut Chance) -> Vec<Write> {
    let mut amounts: Vec<i64> = (0..chance.between(1, 3)).map(|_| chance.between(1, 1000).cast_signed()).collect();
    amounts.push(-amounts.iter().sum::<i64>());
    let write = |(number, amount)| Write {
        place: chance.pick(places).copied().unwrap_or_default(),
        value: format!("{name}-{number}:{amount}"),
        offset: None,
    };
    amounts.into_iter().enumerate().map(write).collect()
}
