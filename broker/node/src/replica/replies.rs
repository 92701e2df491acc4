//! Replies of one replica that are not sent yet. A reply first waits until the machine has decided its request, then
//! until the entry that it depends on is committed.
//!
//! Invariant: `waiting` is ordered by index, and every request gets exactly one reply.

use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_channel::oneshot;
use highwater_core::machine::Token;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch};

use crate::base::outbox::Outbox;
use crate::error::ReplicaError;
use crate::replica::bursts::shrink_if_empty;

type Answer<R> = Result<R, ReplicaError>;

/// A future reply. Dropping it does not cancel the request.
pub struct Reply<R>(oneshot::Receiver<Answer<R>>);

impl<R> Reply<R> {
    /// A reply that is already known.
    pub(crate) fn ready(answer: Answer<R>) -> Self {
        let (sender, receiver) = oneshot::channel();
        // The receiver exists, so sending cannot fail.
        drop(sender.send(answer));
        Self(receiver)
    }

    /// A rejection that is already known.
    pub(crate) fn rejected(rejection: ReplicaError) -> Self {
        Self::ready(Err(rejection))
    }

    /// Returns the reply if it has arrived.
    pub(crate) fn try_take(&mut self) -> Option<Answer<R>> {
        self.0.try_recv().unwrap_or(Some(Err(ReplicaError::Closing)))
    }

    /// A reply, and the sender for it.
    pub(crate) fn pair() -> (Sender<R>, Self) {
        let (sender, receiver) = oneshot::channel();
        (Sender(sender), Self(receiver))
    }
}

/// The sending side of a [`Reply`].
pub(crate) struct Sender<R>(oneshot::Sender<Answer<R>>);

impl<R: Send + 'static> Sender<R> {
    pub(crate) fn send(self, answer: Answer<R>, outbox: &mut dyn Outbox) {
        send_later(self.0, answer, outbox);
    }

    pub(crate) fn is_awaited(&self) -> bool {
        !self.0.is_canceled()
    }
}

impl<R> Future for Reply<R> {
    type Output = Answer<R>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.0).poll(context).map(|answer| answer.unwrap_or(Err(ReplicaError::Closing)))
    }
}

/// What a reply depends on.
#[derive(Clone, Copy)]
pub(crate) struct Condition {
    /// This entry must be committed.
    pub(crate) entry: EntryId,
    /// At least this many voters must have the entry.
    pub(crate) copies: usize,
    /// This ReadIndex must be confirmed; 0 if the entry is enough.
    pub(crate) confirmation: u64,
}

struct WaitingReply<R> {
    condition: Condition,
    sender: oneshot::Sender<Answer<R>>,
    reply: R,
}

pub(crate) struct Replies<R> {
    next: u64,
    undecided: BTreeMap<Token, oneshot::Sender<Answer<R>>>,
    waiting: VecDeque<WaitingReply<R>>,
}

/// How far the log has come.
pub(crate) struct LogProgress<'a> {
    pub(crate) committed: Index,
    /// Entries up to this index are in the newest snapshot. They are committed, though the log may no longer have them.
    pub(crate) in_snapshot: Index,
    /// The newest confirmed ReadIndex.
    pub(crate) confirmed: u64,
    /// Returns the highest index that is durable on this many voters.
    pub(crate) durable_on: &'a dyn Fn(usize) -> Index,
    pub(crate) term_at: &'a dyn Fn(Index) -> Option<LeaderEpoch>,
}

impl<R: Send + 'static> Replies<R> {
    pub(crate) fn new() -> Self {
        Self { next: 0, undecided: BTreeMap::new(), waiting: VecDeque::new() }
    }

    pub(crate) fn register(&mut self) -> (Token, Reply<R>) {
        let (sender, receiver) = oneshot::channel();
        self.next += 1;
        let token = Token(self.next);
        self.undecided.insert(token, sender);
        (token, Reply(receiver))
    }

    /// Sends a reply that does not have to wait.
    pub(crate) fn answer(&mut self, token: Token, reply: R, outbox: &mut dyn Outbox) {
        if let Some(sender) = self.undecided.remove(&token) {
            send_later(sender, Ok(reply), outbox);
        }
    }

    /// Keeps a reply until its condition is met.
    pub(crate) fn hold(&mut self, token: Token, condition: Condition, reply: R) {
        let Some(sender) = self.undecided.remove(&token) else { return };
        let at = self.waiting.partition_point(|other| other.condition.entry.index <= condition.entry.index);
        self.waiting.insert(at, WaitingReply { condition, sender, reply });
    }

    pub(crate) fn reject(&mut self, token: Token, rejection: ReplicaError, outbox: &mut dyn Outbox) {
        if let Some(sender) = self.undecided.remove(&token) {
            send_later(sender, Err(rejection), outbox);
        }
    }

    /// Sends the replies whose conditions are met. If another entry was committed at the same index, the request is
    /// rejected.
    pub(crate) fn release(&mut self, reached: &LogProgress<'_>, epoch: LeaderEpoch, outbox: &mut dyn Outbox) {
        let mut kept = Vec::new();
        while let Some(waiting) = self.waiting.pop_front_if(|first| first.condition.entry.index <= reached.committed) {
            let Condition { entry, copies, confirmation } = waiting.condition;
            let mut is_lost = entry.index > reached.in_snapshot && (reached.term_at)(entry.index) != Some(entry.term);
            if planted!(ReplyByIndex) {
                is_lost = false;
            }
            let has_copies = || copies <= 1 || (reached.durable_on)(copies) >= entry.index;
            if is_lost {
                send_later(waiting.sender, Err(ReplicaError::NotLeader { epoch }), outbox);
            } else if confirmation <= reached.confirmed && has_copies() {
                send_later(waiting.sender, Ok(waiting.reply), outbox);
            } else {
                kept.push(waiting);
            }
        }

        for waiting in kept.into_iter().rev() {
            self.waiting.push_front(waiting);
        }
        shrink_if_empty(&mut self.waiting);
    }

    /// Rejects all requests, because the replica no longer leads or is offline.
    pub(crate) fn fail_all(&mut self, rejection: &ReplicaError, outbox: &mut dyn Outbox) {
        for (_, sender) in std::mem::take(&mut self.undecided) {
            send_later(sender, Err(rejection.clone()), outbox);
        }
        for waiting in std::mem::take(&mut self.waiting) {
            send_later(waiting.sender, Err(rejection.clone()), outbox);
        }
    }
}

fn send_later<R: Send + 'static>(sender: oneshot::Sender<Answer<R>>, answer: Answer<R>, outbox: &mut dyn Outbox) {
    // Sending fails if the receiver was dropped, which is no error.
    outbox.run_later(Box::new(move || drop(sender.send(answer))));
}
