//! The leader's work: decide requests, propose entries, and hold the replies until the entries are committed.
//!
//! The machine decides on its folded state, which includes uncommitted entries, so that requests need not wait for each
//! other's commits. A decision may therefore rest on an entry that another leader will replace. So each reply and
//! effect names the entry that it depends on, and is held until that entry is committed.
//!
//! Invariant: only the replies for `acks=0` and `acks=1` leave before their entry is committed (safety rule 8).

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use highwater_core::cluster::Cluster;
use highwater_core::config::topic::TopicConfig;
use highwater_core::effect::Effect;
use highwater_core::machine::{Append, LeaderContext, Machine, Outcome, Until, Wait};
use highwater_core::typed_request::{AnyRequest, TypedRequest};
use highwater_protocol::ids::{EntryId, Index, Offset, Timestamp};
use highwater_protocol::records::batch::BatchHeader;
use highwater_storage::entry::{FrameKind, LogEntry, internal_frame};
use raft::eraftpb::{Entry as RaftEntry, Message, MessageType};

use crate::base::clock::Clock;
use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::error::ReplicaError;
use crate::peer::effects::PendingEffect;
use crate::replica::held::Hold;
use crate::replica::replies::{Condition, Reply};
use crate::replica::typed_reply::TypedReply;
use crate::replica::{Inner, Replica};

impl<M: Machine> Replica<M> {
    /// Decides a request and appends its entry before returning. The reply resolves once everything that it depends on
    /// is committed.
    pub fn submit(self: &Arc<Self>, request: M::Request, clock: Clock, outbox: &mut dyn Outbox) -> Reply<M::Reply> {
        self.decide(request, Hold::UntilDone, clock, outbox)
    }

    /// Submits a request to the machine, and returns its reply in the type that the request declares.
    pub fn ask<R>(self: &Arc<Self>, request: R, clock: Clock, outbox: &mut dyn Outbox) -> TypedReply<M::Reply, R::Reply>
    where
        M::Request: AnyRequest,
        R: TypedRequest<M::Request>,
    {
        TypedReply::new(self.submit(request.into_any(), clock, outbox))
    }

    /// Submits a request that others are about to follow, so that their batches can be written together. The caller has
    /// to call [`Self::write_held`] after the last one.
    pub fn submit_and_hold(
        self: &Arc<Self>,
        request: M::Request,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Reply<M::Reply> {
        self.decide(request, Hold::ForNext, clock, outbox)
    }

    fn decide(
        self: &Arc<Self>,
        request: M::Request,
        hold: Hold,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Reply<M::Reply> {
        // A follower may wait for its disk for seconds, and would only reject the request then.
        if !self.published.is_serving() && self.is_blocked() {
            let leader = self.context().leaders.of(self.key().topic_id, self.key().partition);
            if let Some(leader) = leader.filter(|leader| leader.node_id != node_of(self.raft_id())) {
                return Reply::rejected(ReplicaError::NotLeader { epoch: leader.epoch });
            }
        }
        self.step(hold, outbox, |replica, inner, outbox| {
            let (token, reply) = inner.replies.register();
            replica.begin_term_if_elected(inner, clock, outbox);
            if inner.why_not_serving().is_none() {
                replica.roll_if_due(inner, outbox);
            }
            let mut rejection = inner.why_not_deciding();
            if planted!(ProposalsPassedOn) {
                rejection = None;
            }
            if let Some(rejection) = rejection.or_else(|| replica.context().flush.rejection()) {
                inner.replies.reject(token, rejection, outbox);
                return reply;
            }
            let _reserved = match replica.reserve_memory(inner, &request, clock.now) {
                Ok(reserved) => reserved,
                Err(rejection) => {
                    inner.replies.reject(token, rejection, outbox);
                    return reply;
                }
            };

            let mut outcome = std::mem::take(&mut inner.outcome);
            let (config, cluster) = inner.environment();
            let leading = inner.leading(clock, &config, &cluster);
            inner.machine.decide(&leading, request, token, &mut outcome);
            let holds = hold == Hold::ForNext || !inner.held.is_empty();
            replica.append_and_reply(inner, &mut outcome, holds, outbox);
            inner.outcome = outcome;
            // The decision may have made more work possible, which should not wait for the next tick.
            if inner.machine.deadline().is_some_and(|due| due <= clock.now) {
                replica.expire_machine(inner, clock, outbox);
            }
            reply
        })
        .unwrap_or_else(|| {
            Reply::rejected(self.with_lock(|inner| inner.offline.clone()).unwrap_or(ReplicaError::Closing))
        })
    }

    /// Resolves once a majority has confirmed, after this call, that this replica leads. Then its view is the newest.
    pub fn confirm_leadership(self: &Arc<Self>, outbox: &mut dyn Outbox) -> Reply<()> {
        let (sender, reply) = Reply::pair();
        self.locked_step(outbox, |_, inner, outbox| match inner.why_not_serving() {
            Some(rejection) => sender.send(Err(rejection), outbox),
            None if !inner.needs_read_index() => sender.send(Ok(()), outbox),
            None => inner.read_indexes.wait(sender),
        });
        reply
    }

    /// Runs everything in the machine that is due by now.
    #[inline(never)]
    pub(crate) fn expire_machine(&self, inner: &mut Inner<M>, clock: Clock, outbox: &mut dyn Outbox) {
        self.begin_term_if_elected(inner, clock, outbox);
        let mut outcome = std::mem::take(&mut inner.outcome);
        let (config, cluster) = inner.environment();
        // If the entry could not be appended, it stays due.
        while inner.machine.deadline().is_some_and(|at| at <= clock.now)
            && inner.why_not_deciding().or_else(|| self.context().flush.rejection()).is_none()
        {
            let leading = inner.leading(clock, &config, &cluster);
            inner.machine.expire(&leading, &mut outcome);
            let appended = outcome.append.is_some();
            self.append_and_reply(inner, &mut outcome, false, outbox);
            if !appended {
                break;
            }
        }
        inner.outcome = outcome;
    }

    /// Rolls the active segment if that lets retention delete it, or a segment before it. That is so when all its
    /// records are expired or below the log start, or when the segment alone exceeds `retention.bytes`. It also rolls a
    /// segment that lack of memory has let grow beyond `retention.ms`. Returns whether it rolled.
    pub(crate) fn roll_expired(self: &Arc<Self>, log_start: Offset, expired: bool, outbox: &mut dyn Outbox) -> bool {
        let rolled = self.locked_step(outbox, |replica, inner, outbox| {
            let log = &inner.raft.store().log;
            if inner.why_not_serving().or_else(|| replica.context().flush.rejection()).is_some() {
                return false;
            }
            let limit = u64::try_from(inner.config.retention_bytes);
            let is_too_large = limit.is_ok_and(|limit| log.active_segment_bytes() >= limit);
            let is_trimmed = log_start >= log.next_offset();
            let span_ms = log.active_segment().map_or(0, |active| active.span_ms());
            let is_too_long = (0..span_ms).contains(&inner.config.retention_ms) && span_ms > inner.config.segment_ms;
            let is_due = is_trimmed || expired || inner.config.deletes() && (is_too_large || is_too_long);
            if is_due && log.active_segment_has_records() {
                replica.roll(inner, outbox)
            } else {
                inner.config.deletes() && replica.roll_if_due(inner, outbox)
            }
        });
        rolled.unwrap_or(false)
    }

    /// Carries out a decision: appends its entry, and keeps its replies until their conditions are met. With `holds`, a
    /// batch may be written later.
    #[inline(never)]
    fn append_and_reply(
        &self,
        inner: &mut Inner<M>,
        outcome: &mut Outcome<M::Reply>,
        holds: bool,
        outbox: &mut dyn Outbox,
    ) {
        if M::HAS_CLIENT_TIMESTAMPS
            && let Some(Append::Batch(batch)) = &outcome.append
        {
            self.roll_if_too_new(inner, batch, outbox);
        }

        let read_from = inner.folded;
        let appended = match outcome.append.take() {
            Some(Append::Batch(batch)) if holds && outcome.effects.is_empty() && inner.may_hold(batch.len()) => {
                self.propose_held(inner, batch.freeze()).map(Some)
            }
            // Anything else may depend on the held batches.
            append => self.append_after_held(inner, append, outbox),
        };
        let new_entry = match appended {
            Ok(new_entry) => new_entry,
            Err(rejection) => {
                for (token, ..) in outcome.replies.drain(..) {
                    inner.replies.reject(token, rejection.clone(), outbox);
                }
                // The next leader derives them from its state.
                return outcome.effects.clear();
            }
        };

        // Each reply and effect waits for the entry that it depends on (safety rule 8).
        let resolve = |wait: Wait| match wait {
            Wait::NewEntry => new_entry.unwrap_or(read_from),
            Wait::LastFolded => read_from,
            Wait::Entry(entry) => entry,
        };
        for (until, effect) in outcome.effects.drain(..) {
            match until {
                Until::Appended(_) => self.release_effect(effect, outbox),
                Until::Committed(wait) | Until::Replicated(wait, _) => {
                    inner.leadership.hold_effect(resolve(wait), effect)
                }
            }
        }
        for (token, until, reply) in outcome.replies.drain(..) {
            match until {
                Until::Appended(_) if !inner.held.is_empty() => {
                    inner.held.replies.push((token, reply));
                }
                Until::Appended(Wait::LastFolded) => inner.replies.answer(token, reply, outbox),
                Until::Appended(_) => self.acknowledge(inner, token, reply, outbox),
                Until::Committed(wait) | Until::Replicated(wait, _) => {
                    let mut copies = match until {
                        Until::Replicated(_, copies) => copies,
                        _ => 1,
                    };
                    if planted!(CopiesNotCounted) {
                        copies = 1;
                    }

                    // Without a new entry, nothing else proves that this replica still leads (safety rule 19).
                    let confirmation = if wait == Wait::LastFolded { inner.request_read_index() } else { 0 };
                    inner.replies.hold(token, Condition { entry: resolve(wait), copies, confirmation }, reply);
                }
            }
        }
    }

    /// Writes the held batches, and then appends the entry of a decision, if it has one.
    fn append_after_held(
        &self,
        inner: &mut Inner<M>,
        append: Option<Append>,
        outbox: &mut dyn Outbox,
    ) -> Result<Option<EntryId>, ReplicaError> {
        self.end_hold(inner, outbox)?;
        let Some(append) = append else { return Ok(None) };
        self.append(inner, append, outbox).map(Some)
    }

    /// Writes the held batches, if there are any.
    fn end_hold(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) -> Result<(), ReplicaError> {
        if inner.held.is_empty() {
            return Ok(());
        }
        self.handle_readys(inner, outbox);
        inner.offline.clone().map_or(Ok(()), Err)
    }

    fn release_effect(&self, effect: Effect, outbox: &mut dyn Outbox) {
        self.context().pending_effects.push(PendingEffect::Effect(self.key().partition_id(), effect), outbox);
    }

    /// Releases the effects whose entries are committed. Those of an entry that was replaced are dropped.
    pub(crate) fn release_effects(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        let mut committed = inner.committed();
        if planted!(EffectsBeforeCommit) {
            committed = inner.folded.index;
        }
        while let Some((entry, effect)) = inner.leadership.pop_committed_effect(committed) {
            let store = inner.raft.store();
            if entry.index <= store.base().index || store.log.term_at(entry.index) == Some(entry.term) {
                self.release_effect(effect, outbox);
            }
        }
    }

    /// Proposes one entry. It is in the log when this returns `Ok`.
    fn append(&self, inner: &mut Inner<M>, append: Append, outbox: &mut dyn Outbox) -> Result<EntryId, ReplicaError> {
        let frame = match append {
            Append::Batch(batch) => BytesMut::freeze(batch),
            Append::Command(payload) => inner.frame(FrameKind::Command, &payload),
        };
        self.propose(inner, frame, outbox)
    }

    fn propose(&self, inner: &mut Inner<M>, frame: Bytes, outbox: &mut dyn Outbox) -> Result<EntryId, ReplicaError> {
        let expected = self.give_to_raft(inner, frame)?;
        self.handle_readys(inner, outbox);
        if let Some(rejection) = &inner.offline {
            return Err(rejection.clone());
        }
        assert!(inner.folded == expected, "the entry proposed as {expected:?} was folded as {:?}", inner.folded);
        Ok(expected)
    }

    /// Proposes a batch and folds it, so that the next request can be decided. The next Ready writes it.
    fn propose_held(&self, inner: &mut Inner<M>, frame: Bytes) -> Result<EntryId, ReplicaError> {
        let id = self.give_to_raft(inner, frame.clone())?;
        assert_eq!(inner.raft.last_index(), id.index.0, "Raft gave a held batch another index");
        inner.held.bytes += frame.len();
        inner.fold(&LogEntry { id, frame });
        Ok(id)
    }

    /// Proposes a frame to Raft, and returns the id that its entry gets.
    fn give_to_raft(&self, inner: &mut Inner<M>, frame: Bytes) -> Result<EntryId, ReplicaError> {
        let expected = EntryId { index: inner.folded.index.next(), term: inner.epoch() };
        let entry = RaftEntry { data: frame, ..RaftEntry::default() };
        let mut message = Message::default();
        message.set_msg_type(MessageType::MsgPropose);
        message.from = inner.raft.id();
        message.set_entries(vec![entry].into());
        if let Err(error) = inner.raft.step(message) {
            // This replica is transferring its leadership or has just lost it.
            tracing::debug!(replica = %self.key(), %error, "Raft dropped a proposal");
            return Err(ReplicaError::NotLeader { epoch: inner.epoch() });
        }
        Ok(expected)
    }

    /// Rolls the active segment if it is full, or its timestamps already span too long. A roll is an entry like any
    /// other. Returns whether it rolled.
    #[inline(never)]
    fn roll_if_due(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) -> bool {
        let Some(active) = inner.raft.store().log.active_segment() else { return false };
        let is_due = active.bytes >= inner.config.segment_bytes || self.ends_segment(inner, active.span_ms());
        is_due && self.roll(inner, outbox)
    }

    /// Lets a batch that is too new for the active segment begin the next one, as in Kafka. The batch has been
    /// accepted, so a rejected or repeated one rolls nothing.
    fn roll_if_too_new(&self, inner: &mut Inner<M>, batch: &[u8], outbox: &mut dyn Outbox) {
        let Some(active) = inner.raft.store().log.active_segment() else { return };
        // The append reports a batch that is not valid.
        let Ok(header) = BatchHeader::decode(batch) else { return };
        if self.ends_segment(inner, active.ms_until(Timestamp(header.claimed_timestamp()))) {
            // If the roll fails, so does the append of the batch.
            self.roll(inner, outbox);
        }
    }

    /// Whether the active segment has to roll before its timestamps span `span_ms`. It never has to while the node of
    /// any replica lacks the memory for more segments.
    fn ends_segment(&self, inner: &Inner<M>, span_ms: i64) -> bool {
        // Records can only be compacted in a sealed segment.
        let max_lag_ms = if inner.config.compacts() { inner.config.max_compaction_lag_ms } else { i64::MAX };
        span_ms > inner.config.segment_ms.min(max_lag_ms)
            && self.context().memory.has_memory_for_segments(|node_id| inner.has_replica_on(node_id))
    }

    fn roll(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) -> bool {
        let rolled = self.end_hold(inner, outbox).and_then(|()| {
            let frame = inner.frame(FrameKind::Roll, &[]);
            self.propose(inner, frame, outbox)
        });
        if let Err(error) = &rolled {
            tracing::debug!(replica = %self.key(), %error, "could not roll the segment");
        }
        rolled.is_ok()
    }

    /// Tells the machine once per term that it leads, after the first entry of this term is committed.
    #[inline(never)]
    pub(crate) fn begin_term_if_elected(&self, inner: &mut Inner<M>, clock: Clock, outbox: &mut dyn Outbox) {
        if !inner.is_newly_elected() {
            return;
        }
        inner.leadership.begin(inner.raft.term());
        let mut outcome = std::mem::take(&mut inner.outcome);
        let (config, cluster) = inner.environment();
        let leading = inner.leading(clock, &config, &cluster);
        inner.machine.elected(&leading, &mut outcome);
        self.append_and_reply(inner, &mut outcome, false, outbox);
        inner.outcome = outcome;
    }
}

impl<M: Machine> Inner<M> {
    /// Returns why this replica does not serve, if it does not.
    pub(crate) fn why_not_serving(&self) -> Option<ReplicaError> {
        if let Some(rejection) = &self.offline {
            return Some(rejection.clone());
        }
        let raft = &self.raft;
        // A leader serves until its term ends. Asking Raft each time would mean a look into the log.
        let mut serves = raft.is_leader() && (self.leadership.has_begun(raft.term()) || raft.has_committed_in_term());
        if planted!(ServesTooEarly) {
            serves = raft.is_leader();
        }
        (!serves).then(|| ReplicaError::NotLeader { epoch: self.epoch() })
    }

    /// Returns why no request can be decided now. During a leadership transfer nothing can be appended, so a decision
    /// would change only this machine's state. If the transfer fails, the machine would continue with that state.
    pub(crate) fn why_not_deciding(&self) -> Option<ReplicaError> {
        let is_transferring = self.raft.successor().is_some();
        match self.why_not_serving() {
            None if is_transferring => Some(ReplicaError::NotLeader { epoch: self.epoch() }),
            rejection => rejection,
        }
    }

    /// Returns the ReadIndex that a reply from the machine's state has to wait for, or 0 if it needs none.
    fn request_read_index(&mut self) -> u64 {
        if self.needs_read_index() { self.read_indexes.request() } else { 0 }
    }

    /// Whether a reply needs a ReadIndex, because another leader may have been elected unnoticed (safety rule 19). That
    /// cannot happen with a single voter.
    fn needs_read_index(&self) -> bool {
        if planted!(AnswersUnconfirmed) {
            return false;
        }
        !self.raft.is_only_voter()
    }

    /// Whether this replica serves in a term that the machine does not know of yet.
    pub(crate) fn is_newly_elected(&self) -> bool {
        self.why_not_serving().is_none() && !self.leadership.has_begun(self.raft.term())
    }

    /// Returns the topic's configuration and the cluster's state, which the machine sees besides its own state.
    fn environment(&self) -> (Arc<TopicConfig>, Arc<Cluster>) {
        (Arc::clone(&self.config), Arc::clone(&self.cluster))
    }

    fn leading<'a>(&self, clock: Clock, config: &'a TopicConfig, cluster: &'a Cluster) -> LeaderContext<'a> {
        let voters = self.raft.voters().count();
        LeaderContext {
            now: clock.now,
            wall: clock.wall,
            dispute_ms: clock.dispute_ms,
            epoch: self.epoch(),
            folded: self.folded,
            in_sync: self.in_sync_voters(),
            voters,
            memory: self.memory_pressure(),
            config,
            cluster,
        }
    }

    /// Builds an internal entry for the next index.
    fn frame(&self, kind: FrameKind, payload: &[u8]) -> Bytes {
        let id = EntryId { index: self.folded.index.next(), term: self.epoch() };
        internal_frame(kind, id, self.raft.store().log.next_offset(), payload)
    }

    pub(crate) fn committed(&self) -> Index {
        let raft = &self.raft;
        if planted!(OlderTermCommits) && raft.is_leader() {
            return Index(raft.durable_on(raft.voters().count() / 2 + 1));
        }
        Index(raft.committed())
    }
}
