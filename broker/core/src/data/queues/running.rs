//! One queue on its leader: loads and saves it, and keeps the requests that wait for that or for records.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Monotonic, Offset, Timestamp};
use uuid::Uuid;

use super::keys::Keys;
use super::messages::Messages;
use super::state::QueueState;
use crate::cluster::Cluster;
use crate::controller::image::Image;
use crate::data::Reply;
use crate::effect::Effect;
use crate::machine::{LeaderContext, Outcome, Token, Until, Wait};
use crate::queue::{
    Action, Fence, Loaded, LogState, Origin, QueueError, QueueId, QueueReply, QueueSettings, Start, StoreAnswer,
    StoreOperation, StoreRequest, StoreResult,
};
use crate::view::View;

/// How long a request waits for the coordinator.
const COORDINATOR_WAIT_MS: u64 = 5_000;
/// How long an unused queue stays in memory.
const IDLE_MS: u64 = 600_000;
/// How long to wait before waking the next waiting request, in case the request that was woken last does not take all
/// available records.
const WAKE_MS: u64 = 50;
/// The interval between log warnings that a queue has reached its limit of delayed or blocked records.
const WARNING_MS: u64 = 3_600_000;
/// How long blocked records have to keep all new ones out of the window before the log warns of it.
const STALL_MS: u64 = 60_000;

/// The context of one step of a queue: the leader's state that it reads, and the outcome that it adds to.
pub(super) struct QueueStep<'a, 'b> {
    pub(super) at: &'a LeaderContext<'b>,
    /// The view as of the last folded entry.
    pub(super) view: View,
    /// The last sequence number of this leader.
    pub(super) sequence: &'a mut u64,
    pub(super) out: &'a mut Outcome<Reply>,
}

impl QueueStep<'_, '_> {
    /// Sends a reply at once. It need not wait for a commit, because the state of a queue is not stored in this
    /// partition's log.
    pub(super) fn reply(&mut self, token: Token, reply: QueueReply) {
        self.out.replies.push((token, Until::Appended(Wait::LastFolded), Reply::Queue(reply)));
    }

    fn effect(&mut self, effect: Effect) {
        self.out.effects.push((Until::Appended(Wait::LastFolded), effect));
    }
}

/// A queue in the memory of its leader.
pub(super) struct RunningQueue {
    id: Arc<QueueId>,
    /// The kind of caller for which the queue is loaded.
    pub(super) loader: Origin,
    /// The id of the subscription that the queue belongs to, if any.
    pub(super) subscription: Option<Uuid>,
    /// The queue's state, or `None` until it is loaded.
    state: Option<QueueState>,
    /// The image that the state's settings are from.
    image: Weak<Image>,
    messages: Messages,
    /// Since when a load or a check has been needed.
    asking_since: Option<Monotonic>,
    waiters: VecDeque<Waiter>,
    wake_at: Option<Monotonic>,
    unsaved: VecDeque<UnsavedReply>,
    used_at: Monotonic,
    /// The earliest time for the next warning that the queue is full.
    warns_from: Monotonic,
    stall: Option<Stall>,
    /// Whether the queue has to be dropped from memory. Its next use loads it again.
    pub(super) is_over: bool,
}

struct Waiter {
    id: u64,
    token: Token,
    /// Whether the request waits until the queue is ready. Otherwise it waits for records.
    for_ready: bool,
}

/// A time in which the window is full, has blocked records, and takes no new ones.
struct Stall {
    /// The queue's end during that time.
    end: Option<i64>,
    since: Monotonic,
}

/// A reply that waits until a change is saved.
struct UnsavedReply {
    token: Token,
    reply: QueueReply,
    change: u64,
    until: Monotonic,
}

impl RunningQueue {
    pub(super) fn new(id: Arc<QueueId>, loader: Origin, subscription: Option<Uuid>, now: Monotonic) -> Self {
        Self {
            id,
            loader,
            subscription,
            state: None,
            image: Weak::new(),
            messages: Messages::default(),
            asking_since: Some(now),
            waiters: VecDeque::new(),
            wake_at: None,
            unsaved: VecDeque::new(),
            used_at: now,
            warns_from: now,
            stall: None,
            is_over: false,
        }
    }

    pub(super) fn decide(
        &mut self,
        caller: Origin,
        cluster: &Cluster,
        action: Action,
        token: Token,
        step: &mut QueueStep<'_, '_>,
    ) {
        if let Some(state) = &mut self.state {
            if self.image.as_ptr() != Arc::as_ptr(&cluster.image) {
                state.settings = QueueSettings::of(cluster, &self.id, state.origin);
            }
            state.advance(step.at);
        }
        self.image = Arc::downgrade(&cluster.image);

        // A caller that only looks is no reason to wake another one before the time.
        if !matches!(action, Action::Peek(..) | Action::Wait { .. } | Action::EndWait(_)) {
            self.wake_at = None;
        }
        let reply = match action {
            Action::Stored(fence, answer, log) => {
                self.receive(fence, answer, log, cluster, step);
                QueueReply::Done
            }
            Action::Replaced => {
                self.messages.invalidate();
                // They must not take the queue for empty while it asks.
                self.answer_waiters(|waiter| !waiter.for_ready, &QueueReply::Done, step);
                self.asking_since.get_or_insert(step.at.now);
                QueueReply::Done
            }
            Action::EndWait(id) => {
                if let Some(position) = self.waiters.iter().position(|waiter| waiter.id == id) {
                    step.reply(self.waiters[position].token, QueueReply::Done);
                    self.waiters.remove(position);
                }
                QueueReply::Done
            }
            Action::Wait { waiter, for_records } => {
                self.used_at = step.at.now;
                let for_ready = !self.prepare(step.at.now);
                let needs_start = self.state.as_ref().is_some_and(|state| state.end.is_none());
                if (for_ready || for_records) && !needs_start {
                    return self.waiters.push_back(Waiter { id: waiter, token, for_ready });
                }
                QueueReply::Done
            }
            action => {
                self.used_at = step.at.now;
                let waits_for_save = matches!(action, Action::Settle(..) | Action::SettleEach(_) | Action::DeadLetters);
                let reply = self.work(caller, action, step.at);
                let change = self.state.as_ref().map_or(0, |state| state.changes);
                let mut is_unsaved = change > self.messages.saved && !matches!(reply, QueueReply::Failed(_));
                if planted!(SettledBeforeSave) {
                    is_unsaved = false;
                }
                if waits_for_save && is_unsaved {
                    let until = step.at.now.after_ms(COORDINATOR_WAIT_MS);
                    return self.unsaved.push_back(UnsavedReply { token, reply, change, until });
                }
                reply
            }
        };
        step.reply(token, reply);
    }

    /// Decides a request about records.
    fn work(&mut self, caller: Origin, action: Action, at: &LeaderContext<'_>) -> QueueReply {
        let is_ready = matches!(action, Action::Peek(..) | Action::Lock(..)) && self.prepare(at.now);
        let Some(state) = &mut self.state else { return QueueReply::Loading };
        match action {
            Action::Peek(view, max_records) if is_ready => {
                state.trim(view.log_start);
                state.peek(&view, max_records).map_or(QueueReply::Nothing, QueueReply::Read)
            }
            Action::Peek(..) if state.end.is_none() => {
                let age_ms = if let Start::Age(age_ms) = state.settings.start { age_ms } else { u64::MAX };
                QueueReply::FindStart(Timestamp(at.earliest().0.saturating_sub_unsigned(age_ms).max(0)))
            }
            Action::Lock(holder, limits, read) if is_ready && read.term == at.epoch => {
                debug_assert!(self.messages.is_fresh(at.now), "the generation may be an old one (queue rule 6)");
                state.trim(read.log_start);
                QueueReply::Locked(state.lock(holder, limits, &read, at))
            }
            Action::Begin(start) => {
                if state.end.is_none() {
                    state.begin(start);
                }
                QueueReply::Done
            }
            Action::Settle(holder, settlements) => match state.settle(holder, &settlements, caller, at) {
                Ok(()) => QueueReply::Done,
                Err(error) => QueueReply::Failed(error),
            },
            Action::SettleEach(claims) => {
                let results = claims.iter().map(|(offset, claim)| state.settle_claim(offset.0, claim, at));
                QueueReply::Settled(results.collect())
            }
            Action::Release(holder) => {
                state.release(holder, at);
                QueueReply::Done
            }
            Action::EndBackoffs => {
                state.delayed.end_backoffs();
                QueueReply::Done
            }
            Action::DeadLetters => QueueReply::DeadLetters(state.dead_letters(at.epoch)),
            Action::DeadLettersDone { generation, offsets, are_dropped } => {
                if generation == state.generation {
                    state.finish_dead_letters(&offsets, are_dropped, at.earliest());
                }
                QueueReply::Done
            }
            _ => QueueReply::Loading,
        }
    }

    /// Returns whether records may be handed out. If the coordinator has to be asked first, schedules that.
    fn prepare(&mut self, now: Monotonic) -> bool {
        let is_ready = self.is_ready(now);
        if !is_ready && self.state.as_ref().is_none_or(|state| state.end.is_some()) {
            self.asking_since.get_or_insert(now);
        }
        is_ready
    }

    /// Whether the queue may hand out records: the coordinator has stored its start offset (queue rule 7), and has
    /// recently confirmed its generation (queue rule 6).
    fn is_ready(&self, now: Monotonic) -> bool {
        let mut has_begun =
            self.state.as_ref().is_some_and(|state| state.end.is_some() && state.began <= self.messages.saved);
        if planted!(QueueBeginsUnsaved) {
            has_begun = self.state.as_ref().is_some_and(|state| state.end.is_some());
        }
        has_begun && self.messages.is_fresh(now)
    }

    /// Handles an answer of the coordinator.
    fn receive(
        &mut self,
        fence: Fence,
        answer: StoreAnswer,
        log: LogState,
        cluster: &Cluster,
        step: &mut QueueStep<'_, '_>,
    ) {
        let sequence = fence.sequence;
        let at = step.at;
        if fence.term != at.epoch.0 || !self.messages.expects(sequence) {
            return;
        }
        match answer.result {
            Some(StoreResult::Loaded(loaded)) if self.state.is_none() && self.is_own(&loaded) => {
                // Answers to other loads must not count as answers to saves.
                self.messages.note_confirmed(sequence);
                self.messages.forget_sent();
                let settings = QueueSettings::of(cluster, &self.id, loaded.origin());
                self.state = Some(QueueState::load(loaded, settings, log, cluster.delayed_budget.clone()));
                self.confirmed(step);
            }
            Some(StoreResult::Saved(())) => {
                self.messages.note_confirmed(sequence);
                self.confirmed(step);
            }
            Some(StoreResult::Replaced(())) => {
                let error = QueueError::new(ErrorCode::InvalidRecordState, "the group was reset or deleted meanwhile");
                self.end(&error, &QueueReply::Done, step);
            }
            Some(StoreResult::Fenced(())) if self.messages.is_newest(sequence) => {
                let error = QueueError::new(ErrorCode::FencedLeaderEpoch, "the partition has a newer leader");
                self.end(&error, &QueueReply::Failed(error.clone()), step);
            }
            Some(StoreResult::NoGroup(message)) if self.messages.is_newest(sequence) => {
                let error = QueueError::new(ErrorCode::GroupIdNotFound, message);
                self.end(&error, &QueueReply::Failed(error.clone()), step);
            }
            _ => self.messages.note_failed(sequence, at.now),
        }
    }

    /// Sends the replies that waited for what the coordinator has confirmed.
    fn confirmed(&mut self, step: &mut QueueStep<'_, '_>) {
        let Some(state) = &mut self.state else { return };
        debug_assert!(self.messages.saved <= state.changes, "a change is confirmed that no save held (queue rule 2)");

        state.delayed.confirm(self.messages.saved);
        state.failed.confirm(self.messages.saved);
        state.free_keys(self.messages.saved);
        while let Some(UnsavedReply { token, reply, .. }) =
            self.unsaved.pop_front_if(|unsaved| unsaved.change <= self.messages.saved)
        {
            step.reply(token, reply);
        }
        // Dead letters are written only after the coordinator has stored that their records were given up (queue rule
        // 10).
        if state.window.has_dead() {
            step.effect(Effect::WriteDeadLetters(Arc::clone(&self.id), state.origin));
        }

        let needs_start = state.end.is_none();
        if needs_start || self.is_ready(step.at.now) {
            self.asking_since = None;
            self.answer_waiters(|waiter| waiter.for_ready, &QueueReply::Done, step);
        }
    }

    /// Drops the queue, and answers all requests that wait for it. Records whose changes are not saved are delivered
    /// again.
    pub(super) fn end(&mut self, error: &QueueError, for_waiters: &QueueReply, step: &mut QueueStep<'_, '_>) {
        self.is_over = true;
        self.answer_waiters(|_| true, for_waiters, step);
        for unsaved in self.unsaved.drain(..) {
            step.reply(unsaved.token, QueueReply::Failed(error.clone()));
        }
    }

    fn answer_waiters(&mut self, is_meant: impl Fn(&Waiter) -> bool, reply: &QueueReply, step: &mut QueueStep<'_, '_>) {
        self.waiters.retain(|waiter| {
            if is_meant(waiter) {
                step.reply(waiter.token, reply.clone());
            }
            !is_meant(waiter)
        });
    }

    /// Runs a queue's pending work after a request or a timeout: expires locks and requests, sends messages to the
    /// coordinator, and wakes waiters. Returns when it has to be called again.
    pub(super) fn follow_up(&mut self, step: &mut QueueStep<'_, '_>) -> Monotonic {
        let now = step.at.now;
        if let Some(state) = &mut self.state {
            state.advance(step.at);
        }
        self.time_out(step);
        self.send(step);
        if self.wake_at.is_none_or(|due| due <= now) {
            self.wake(step.view, Wait::Entry(step.at.folded), now, step.out);
        }
        for (reason, records) in self.state.iter_mut().flat_map(|state| state.dropped.drain(..)) {
            step.effect(Effect::CountDropped(Arc::clone(&self.id), reason, records));
        }

        if self.warns_from <= now && self.state.as_ref().is_some_and(|state| state.delayed.is_full()) {
            self.warns_from = now.after_ms(WARNING_MS);
            step.effect(Effect::LogFullQueue(Arc::clone(&self.id)));
        }
        self.warn_of_stuck_key(step);

        if self.used_at.after_ms(IDLE_MS) <= now {
            self.is_over |= !self.is_busy();
            self.used_at = now;
        }

        let deadlines = [
            self.state.as_ref().and_then(|state| state.deadline(step.at)),
            self.messages.repeat_at(),
            self.asking_since.map(|since| since.after_ms(COORDINATOR_WAIT_MS)),
            self.unsaved.front().map(|unsaved| unsaved.until),
            self.wake_at,
        ];
        deadlines.into_iter().flatten().fold(self.used_at.after_ms(IDLE_MS), Monotonic::min)
    }

    /// Logs which record holds up the most others, once blocked records have stalled the queue for `STALL_MS`.
    fn warn_of_stuck_key(&mut self, step: &mut QueueStep<'_, '_>) {
        let now = step.at.now;
        let Some(state) = self.state.as_ref().filter(|state| state.is_full_of_blocked_records()) else {
            self.stall = None;
            return;
        };
        self.stall.take_if(|stall| stall.end != state.end);
        let since = self.stall.get_or_insert(Stall { end: state.end, since: now }).since;

        if since.after_ms(STALL_MS).max(self.warns_from) <= now
            && let Some(offset) = state.keys.as_ref().and_then(Keys::first_of_longest_line)
        {
            self.warns_from = now.after_ms(WARNING_MS);
            step.effect(Effect::LogStuckKey(Arc::clone(&self.id), Offset(offset)));
        }
    }

    /// Whether a request, a message, a lock or a dead letter keeps the queue in the memory.
    fn is_busy(&self) -> bool {
        if !self.waiters.is_empty() || self.messages.repeat_at().is_some() {
            return true;
        }
        self.state.as_ref().is_some_and(|state| state.window.has_locks() || state.window.has_dead())
    }

    /// Fails the requests that have waited too long for the coordinator. Their changes may still be saved.
    fn time_out(&mut self, step: &mut QueueStep<'_, '_>) {
        let now = step.at.now;
        while let Some(unsaved) = self.unsaved.pop_front_if(|unsaved| unsaved.until <= now) {
            step.reply(unsaved.token, QueueReply::Failed(coordinator_timeout(ErrorCode::RequestTimedOut)));
        }
        if self.asking_since.is_some_and(|since| since.after_ms(COORDINATOR_WAIT_MS) <= now) {
            let failed = QueueReply::Failed(coordinator_timeout(ErrorCode::CoordinatorNotAvailable));
            self.answer_waiters(|waiter| waiter.for_ready, &failed, step);
            self.asking_since = None;
            self.is_over |= self.state.is_none();
        }
    }

    /// Sends a load, a save or a check, if one is needed and none is on its way.
    fn send(&mut self, step: &mut QueueStep<'_, '_>) {
        if self.is_over || !self.messages.may_send(step.at.now) {
            return;
        }
        let (operation, change) = match &self.state {
            None => (StoreOperation::Load(self.loader.into()), 0),
            Some(state) if state.changes > self.messages.saved => {
                (StoreOperation::Save(state.save(step.at.epoch)), state.changes)
            }
            Some(state) if self.asking_since.is_some() => (StoreOperation::Check(state.generation), state.changes),
            Some(_) => return self.messages.forget_sent(),
        };

        *step.sequence += 1;
        let fence = Fence { term: step.at.epoch.0, sequence: *step.sequence };
        self.messages.note_sent(fence.sequence, change, step.at.now);
        step.effect(Effect::StoreQueue(StoreRequest { id: QueueId::clone(&self.id), fence, operation }));
    }

    /// Wakes one waiter once an entry is committed, if `view` has records for it. Returns when to wake the next one.
    pub(super) fn wake(
        &mut self,
        view: View,
        entry: Wait,
        now: Monotonic,
        out: &mut Outcome<Reply>,
    ) -> Option<Monotonic> {
        self.wake_at = None;
        let position = self.waiters.iter().position(|waiter| !waiter.for_ready)?;
        let has_records = self.state.as_ref().is_some_and(|state| state.first_available(&view).is_some());
        if !has_records {
            return None;
        }

        let woken = self.waiters.remove(position)?;
        out.replies.push((woken.token, Until::Committed(entry), Reply::Queue(QueueReply::Done)));
        // The woken one may take nothing, because its client has left or is over its quota.
        if !self.waiters.is_empty() {
            self.wake_at = Some(now.after_ms(WAKE_MS));
        }
        self.wake_at
    }

    /// Whether the queue that the coordinator has returned belongs to the subscription that this leader expects. If
    /// not, the coordinator's image or this node's image is outdated, and will catch up.
    fn is_own(&self, loaded: &Loaded) -> bool {
        if planted!(OldSubscriptionLoaded) {
            return true;
        }
        Uuid::from_slice(&loaded.subscription_id).ok() == self.subscription
    }
}

fn coordinator_timeout(code: ErrorCode) -> QueueError {
    let seconds = COORDINATOR_WAIT_MS / 1000;
    QueueError::new(code, format!("the coordinator of the group did not answer within {seconds} s: try again"))
}
