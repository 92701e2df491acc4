//! One locked step of a replica, from taking the lock to releasing it, in the order in which it happens.
//!
//! Requests, Raft messages and ticks all go through [`Replica::locked_step`]:
//!
//! 1. take the lock
//! 2. take the flusher's results: tell Raft which entries are durable, and send the messages that waited for it
//! 3. handle what Raft asks for: append entries to the log, fold them into the machine, send messages, apply committed
//!    entries, queue a flush
//! 4. run the caller's action, for example decide a request or step a peer's message
//! 5. handle what Raft asks for again
//! 6. publish the committed view and send the replies that waited for it
//! 7. release the lock; if the flusher came meanwhile, start again for its results
//!
//! An entry can be read through `raft::Storage` before Raft learns of it. It counts as durable only once it is flushed
//! or, with `flush.mode=os`, written to the page cache. A follower's messages confirm durable entries and therefore
//! wait for the flush. A leader's entries are sent at once, if the windows have capacity.
//!
//! Batches that arrive together may be held: they are proposed and folded, and steps 5 and 6 are left to the next step,
//! which writes and sends them all at once. Only a further request can come in between.
//!
//! Invariant after each Ready: applied ≤ committed ≤ folded = the last entry of the log.

use std::sync::{Arc, Weak};
use std::time::Duration;

use highwater_core::controller::image::ReplicaId;
use highwater_core::machine::Machine;
use highwater_core::view::ReaderView;
use highwater_protocol::ids::{Index, Monotonic, Offset};
use highwater_storage::error::StorageError;
use raft::eraftpb::{Entry as RaftEntry, EntryType, Message, MessageType};
use raft::{Ready, StateRole};

use crate::base::deadlines::DeadlineTarget;
use crate::base::flush::FlushWaiter;
use crate::base::outbox::Outbox;
use crate::error::{NodeError, ReplicaError};
use crate::peer::frame::Frame;
use crate::replica::bursts::shrink_if_empty;
use crate::replica::durability::StalledReady;
use crate::replica::flush_request::PendingChanges;
use crate::replica::held::Hold;
use crate::replica::membership::{self, Membership};
use crate::replica::replies::LogProgress;
use crate::replica::unpersisted_readies::UnpersistedReady;
use crate::replica::{Inner, Replica};

impl<M: Machine> Replica<M> {
    /// Runs `act` under the replica's lock, with the pending Raft work before and after it. Returns `None` if it
    /// panicked: then the replica is offline.
    pub(crate) fn locked_step<T>(
        self: &Arc<Self>,
        outbox: &mut dyn Outbox,
        act: impl FnOnce(&Self, &mut Inner<M>, &mut dyn Outbox) -> T,
    ) -> Option<T> {
        self.step(Hold::Never, outbox, act)
    }

    /// Runs `act` under the lock, with the Raft work before and after it. `hold` says when held batches are written.
    /// Returns `None` after a panic: then the replica is offline.
    pub(crate) fn step<T>(
        self: &Arc<Self>,
        hold: Hold,
        outbox: &mut dyn Outbox,
        act: impl FnOnce(&Self, &mut Inner<M>, &mut dyn Outbox) -> T,
    ) -> Option<T> {
        let mut inner = self.lock();
        let done = self.catch_panic(&mut inner, outbox, |replica, inner, outbox| {
            let has_leftovers = !replica.mailbox.is_empty() || inner.raft.has_ready();
            if has_leftovers && (hold == Hold::Never || inner.held.is_empty()) {
                replica.take_flush_results(inner, outbox);
                // The action must see the current voters. After a start, committed membership changes are still to be
                // applied, and a tick before that would campaign among the old voters (safety rule 2).
                replica.handle_readys(inner, outbox);
            }

            let done = act(replica, inner, outbox);
            if hold != Hold::ForNext || inner.held.is_empty() {
                replica.handle_readys(inner, outbox);
                // Last, because each step above may move the commit index or end the leadership.
                replica.publish(inner, outbox);
            }
            done
        });
        inner.count_state();
        self.update_deadline(&mut inner);
        self.update_busy(&inner);

        // Unlock first, then look. The flusher writes first, then tries the lock. So one of the two always handles a
        // result, and the flusher never waits (safety rule 15).
        drop(inner);
        self.handle_mailbox(outbox);
        done
    }

    /// Runs `act` under the replica's lock, without any Raft work before or after it. Flush results that arrive
    /// meanwhile cannot be handled without an outbox, so they wait for the next tick or step.
    pub(crate) fn with_lock<T>(self: &Arc<Self>, act: impl FnOnce(&mut Inner<M>) -> T) -> T {
        let done = act(&mut self.lock());
        self.leave_mailbox_to_next_tick();
        done
    }

    /// Reads the folded state, which may not be committed. Returns `None` if another thread keeps the lock for longer
    /// than `wait`.
    pub fn peek<T>(self: &Arc<Self>, wait: Duration, read: impl FnOnce(&M) -> T) -> Option<T> {
        let done = read(&self.inner.try_lock_for(wait)?.machine);
        self.leave_mailbox_to_next_tick();
        Some(done)
    }

    fn leave_mailbox_to_next_tick(self: &Arc<Self>) {
        if !self.mailbox.is_empty()
            && let Some(mut inner) = self.inner.try_lock()
        {
            self.set_deadline(&mut inner, Some(Monotonic(0)));
        }
    }

    /// Handles what is in the mailbox, unless another thread holds the lock. That thread does it after unlocking.
    #[inline(never)]
    pub(crate) fn handle_mailbox(self: &Arc<Self>, outbox: &mut dyn Outbox) {
        while !self.mailbox.is_empty() {
            // The flusher must not write held batches. The step that does so takes its results too.
            let Some(mut inner) = self.inner.try_lock().filter(|inner| inner.held.is_empty()) else { return };
            let messages = self.mailbox.take_messages();
            self.catch_panic(&mut inner, outbox, |replica, inner, outbox| {
                replica.take_flush_results(inner, outbox);
                replica.handle_readys(inner, outbox);
                replica.publish(inner, outbox);
                for (message, held_by_all) in messages {
                    replica.step_message(inner, message, held_by_all, outbox);
                    replica.handle_readys(inner, outbox);
                    replica.publish(inner, outbox);
                }
            });
            self.update_deadline(&mut inner);
            self.update_busy(&inner);
        }
    }

    /// Takes the flusher's results: durable Readys, a truncation that may happen now, or a failure.
    #[inline(never)]
    pub(crate) fn take_flush_results(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        // A failure comes first: it takes the replica offline, so that nothing below is acknowledged any more.
        if let Some(error) = self.mailbox.take_failure()
            && inner.offline.is_none()
        {
            self.handle_failure(inner, Err(error.into()), outbox);
        }

        let mut flushed = self.mailbox.take_flushed();
        if planted!(FlushCountsForLater) {
            flushed += 1;
        }
        inner.durability.note_flushed(flushed);

        // A stalled Ready continues before Raft hears of the flush, because Raft gets no input until then
        // (safety rule 4).
        if self.mailbox.take_truncated() && inner.offline.is_none() {
            let done = self.resume_stalled(inner, outbox);
            self.handle_failure(inner, done, outbox);
        }
        self.report_durable(inner, outbox);
    }

    /// Continues with a stalled Ready, because the record of its truncation is durable.
    fn resume_stalled(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) -> Result<(), NodeError> {
        let Some(StalledReady { ready, truncation }) = inner.durability.take_stalled() else { return Ok(()) };
        if !inner.raft.mut_store().log.truncate(&truncation)? {
            // The plan is out of date, and nothing was removed.
            return self.handle_ready(inner, ready, outbox);
        }
        inner.rebuild_after_truncation()?;
        self.process_ready(inner, ready, outbox)?;
        Ok(())
    }

    /// Tells Raft which Readys are durable, then sends the messages that waited for it.
    fn report_durable(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        if !inner.takes_input() {
            return;
        }
        if let Some((number, messages)) = inner.durability.take_durable() {
            inner.raft.on_persist_ready(number);
            self.send(inner, messages, outbox);
        }
    }

    /// Handles Readys until Raft has no more, or one has to wait.
    #[inline(never)]
    pub(crate) fn handle_readys(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        while inner.takes_input() {
            self.start_read_index(inner);
            if !inner.raft.has_ready() {
                break;
            }
            let ready = inner.raft.ready();
            let done = self.handle_ready(inner, ready, outbox);
            self.handle_failure(inner, done, outbox);
        }
        if inner.may_replicate() {
            self.replicate(inner, &[], outbox);
        }
    }

    /// Starts a ReadIndex if a reply waits for one.
    fn start_read_index(&self, inner: &mut Inner<M>) {
        if inner.why_not_serving().is_none()
            && let Some(number) = inner.read_indexes.start()
        {
            // The context is unique across terms and restarts, so that a late confirmation of an earlier ReadIndex
            // cannot count for this one (safety rule 19).
            let mut context = [inner.raft.term(), self.context().heartbeats.incarnation, number];
            if planted!(ConfirmationNamedAgain) {
                context = [0; 3];
            }
            inner.raft.read_index(context.map(u64::to_be_bytes).concat());
        }
    }

    /// Removes the entries that a Ready replaces, then processes it.
    fn handle_ready(&self, inner: &mut Inner<M>, ready: Ready, outbox: &mut dyn Outbox) -> Result<(), NodeError> {
        if let Some(first) = ready.entries().first().map(|entry| Index(entry.index))
            && first <= inner.raft.store().last().index
        {
            // Views and snapshots of applied entries are in force, and cannot be taken back (safety rules 9 and 10).
            let applied = inner.raft.applied();
            assert!(first.0 > applied, "a Ready replaces entry {}, but {applied} is applied", first.0);
            debug_assert_ne!(inner.raft.role(), StateRole::Leader, "a leader replaces entries (safety rule 15)");

            // A background sync can make the entries durable between plan and truncation. Then the plan is made again.
            loop {
                let truncation = inner.raft.store().log.plan_truncation(first)?;
                if truncation.waits_for_record {
                    self.stall(inner, StalledReady { ready, truncation }, outbox);
                    return Ok(());
                }
                if inner.raft.mut_store().log.truncate(&truncation)? {
                    break;
                }
            }
            // The new entries must be folded into a machine that has forgotten the old ones.
            inner.rebuild_after_truncation()?;
        }

        self.process_ready(inner, ready, outbox)?;
        Ok(())
    }

    /// Holds a Ready back until the journal has its truncation. If the files were shortened first, a start after a
    /// crash would take them for damaged (safety rule 4).
    fn stall(&self, inner: &mut Inner<M>, stalled: StalledReady, outbox: &mut dyn Outbox) {
        assert!(!inner.durability.is_stalled(), "Raft returned a Ready while another one waits for its truncation");
        let changes = vec![stalled.truncation.change()];
        self.queue_flush(
            PendingChanges { changes, waiter: FlushWaiter::Truncation, ..PendingChanges::default() },
            outbox,
        );
        inner.durability.stall(stalled);
    }

    /// Carries out a Ready whose entries continue the log.
    fn process_ready(
        &self,
        inner: &mut Inner<M>,
        mut ready: Ready,
        outbox: &mut dyn Outbox,
    ) -> Result<(), StorageError> {
        debug_assert!(
            !inner.durability.is_stalled(),
            "a Ready overtakes one that waits for its truncation (safety rule 4)"
        );
        let number = ready.number();

        // The entries come first: once Raft has the Ready back, it reads them from the log.
        let appended = ready.take_entries();
        inner.append_entries(&appended)?;
        if !appended.is_empty() {
            inner.wake();
        }

        // After a restart, the commit index decides which replicas vote. So the commit of a membership change is
        // flushed, or removed replicas would be asked for votes (safety rule 2).
        let committed = ready.take_committed_entries();
        let changes_members = committed.iter().any(|entry| entry.get_entry_type() != EntryType::EntryNormal);
        if changes_members {
            inner.membership_ready = number;
        }

        let has_new_vote = ready.hs().is_some_and(|state| inner.durability.note_hard_state(state));

        for confirmed in ready.take_read_states() {
            inner.read_indexes.confirm(read_index_number(&confirmed.request_ctx), outbox);
        }

        let mut held = self.send_or_hold(inner, &mut ready, has_new_vote, outbox);
        inner.raft.advance_append_async(ready);
        // Before the members change, so that a replica which is removed still learns of that commit.
        let has_news = !appended.is_empty() || changes_members;
        if has_news && !has_new_vote && inner.may_replicate() {
            self.replicate(inner, &appended, outbox);
        }
        self.release_held(inner, outbox);
        self.apply(inner, committed, outbox);
        inner.assert_indexes_in_order();

        // Term, vote and membership are flushed in every flush mode (safety rules 2, 3 and 13).
        let mut must_flush = has_new_vote || changes_members;
        if planted!(VoteNotFlushed) {
            must_flush = changes_members;
        }
        if planted!(MembersNotFlushed) {
            must_flush = has_new_vote;
        }
        let mut needs_flush = self.flush_ready(inner, number, must_flush, outbox);
        if planted!(FlushNotAwaited) {
            needs_flush = false;
        }
        if planted!(HeldMessagesLeave) {
            self.send(inner, std::mem::take(&mut held), outbox);
        }

        // A Ready without a flush of its own joins the queue too: its messages may confirm the entries of an earlier
        // one. If there is none, it is durable at once.
        inner.durability.push_ready(UnpersistedReady { number, needs_flush, has_new_vote, messages: held });
        self.report_durable(inner, outbox);
        Ok(())
    }

    /// Sends the messages of a Ready that may leave before its flush. Returns the others.
    fn send_or_hold(
        &self,
        inner: &mut Inner<M>,
        ready: &mut Ready,
        has_new_vote: bool,
        outbox: &mut dyn Outbox,
    ) -> Vec<Message> {
        let mut held = ready.take_persisted_messages();
        let mut from_leader = ready.take_messages();
        // Raft's own probes know no window.
        for messages in [&mut held, &mut from_leader] {
            messages.retain(|message| message.get_msg_type() != MessageType::MsgAppend);
        }
        // The leadership goes to a follower that has the whole log, so no acknowledged record is at risk.
        if from_leader.iter().any(|message| message.get_msg_type() == MessageType::MsgTimeoutNow) {
            inner.leadership.forget_early_acknowledgement();
            // The successor has caught up, and the wait for its campaign begins.
            inner.raft.restart_election_clock();
        }
        if !(held.is_empty() && from_leader.is_empty()) {
            inner.wake();
        }

        // A leader says nothing before its term is durable (safety rule 3).
        if has_new_vote || inner.durability.unpersisted().has_new_vote() {
            held.extend(from_leader);
        } else {
            self.send(inner, from_leader, outbox);
            self.send_keep_alive(inner, &held, outbox);
        }
        held
    }

    /// Queues Raft messages for the nodes of their receivers.
    pub(crate) fn send(&self, inner: &Inner<M>, messages: impl IntoIterator<Item = Message>, outbox: &mut dyn Outbox) {
        let mut messages = messages.into_iter().peekable();
        // A node is silent until its peers have compared its directory (safety rule 21). To Raft, the messages are
        // lost on the way.
        if messages.peek().is_none() || !self.context().progress.may_vote() {
            return;
        }

        let held_by_all = inner.held_by_all(&self.context().heartbeats);
        for mut message in messages {
            inner.add_fingerprint(&mut message);
            self.report_consumers(&mut message);
            let to = ReplicaId::from_raft_id(message.to).node_id;
            let Some(queue) = self.context().peers.queue_to(to) else { continue };
            let lane = queue.lane_for(message.get_msg_type(), self.key().partition_id(), self.is_internal);
            queue.push(lane, Frame::of_raft(self.key().partition_id(), held_by_all, &message));
            outbox.notify_peer(to);
        }
    }

    /// Applies committed entries: membership changes, and rolls, whose snapshots count from now on.
    fn apply(&self, inner: &mut Inner<M>, committed: Vec<RaftEntry>, outbox: &mut dyn Outbox) {
        if planted!(SnapshotBeforeCommit) {
            self.queue_snapshots(inner, inner.folded.index, outbox);
        }
        let Some(last) = committed.last().map(|entry| Index(entry.index)) else { return };
        debug_assert!(
            last.0 <= inner.raft.committed(),
            "an entry is applied before it is committed (safety rules 2 and 10)"
        );

        for entry in committed {
            if entry.get_entry_type() == EntryType::EntryConfChangeV2 {
                // Earlier rolls come first, because a snapshot contains the membership as of its roll (safety rule 10).
                self.queue_snapshots(inner, Index(entry.index - 1), outbox);

                inner.membership_index = Index(entry.index);
                let change = membership::decode_change(&entry.data).expect("Raft accepted this entry, so it decodes");
                if planted!(JointSkipped) {
                    membership::one_by_one(&change).for_each(|single| drop(inner.raft.apply_conf_change(&single)));
                    continue;
                }
                inner.raft.apply_conf_change(&change).expect("a committed membership change can be applied");
                // The Raft clock stands while a group has one member, which after a start is that of the snapshot.
                inner.wake();
            }
        }

        inner.raft.advance_apply_to(last.0);
        // A snapshot is saved only now. A start takes everything below it for committed (safety rule 10).
        self.queue_snapshots(inner, last, outbox);
    }

    /// Queues the snapshots of all rolls up to `last` for saving.
    fn queue_snapshots(&self, inner: &mut Inner<M>, last: Index, outbox: &mut dyn Outbox) {
        while let Some(mut snapshot) = inner.rolls.pop_front_if(|snapshot| snapshot.id.index <= last) {
            let members = inner.raft.conf_state();
            snapshot.membership = Membership::from(&members).to_bytes();
            let mut all = self.context().snapshots.lock();
            let waiting = all.entry(self.log_id()).or_default();
            waiting.push(snapshot);
            waiting.drain(..waiting.len().saturating_sub(crate::limits::SNAPSHOTS_KEPT));
            drop(all);
            outbox.notify_maintenance();
        }
    }

    /// Publishes the newest committed view and sends the replies that waited for it.
    #[inline(never)]
    pub(crate) fn publish(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        if inner.offline.is_some() {
            return;
        }

        // Files are trimmed by a view or by the commit index, and whoever misses them then has to find the reason here.
        if std::mem::take(&mut inner.has_new_manifest) {
            *self.manifest.write() = inner.machine.manifest();
        }

        // The view comes before everything that announces it. A client that learns the leader, wakes up or gets a reply
        // must find at least this view.
        let CommittedViews { newest, readable_bytes, stable_bytes } = inner.take_committed_views();
        let has_new_view = newest.is_some();
        let leads_in = inner.why_not_serving().is_none().then(|| inner.epoch());
        let has_changed = has_new_view || leads_in.is_some() != self.published.is_serving();
        if has_changed {
            let began = self.published.set(newest, leads_in);
            if began && let Some(epoch) = leads_in {
                let replicas: Vec<i32> = inner.raft.nodes().collect();
                self.context().leaders.announce_leader(self.key(), epoch, &replicas, &self.context().peers, outbox);
                self.context().leader_watchers.wake(outbox);
            }
        }

        if has_new_view && self.is_controller {
            outbox.image_changed();
        }
        if has_changed {
            self.waiters().add_bytes(readable_bytes, stable_bytes, outbox);
        }

        // Replies and effects leave only once their entries are committed (safety rule 8, transaction rule 2).
        if leads_in.is_some() {
            inner.release_replies(outbox);
            self.release_effects(inner, outbox);
        }
        if !inner.raft.is_leader() {
            self.step_down(inner, outbox);
        }
    }

    /// Tells all nodes that this replica no longer leads.
    pub(super) fn announce_resignation(&self, inner: &Inner<M>, outbox: &mut dyn Outbox) {
        let context = self.context();
        let replicas: Vec<i32> = inner.raft.nodes().collect();
        context.leaders.announce_resignation(self.key(), inner.epoch(), &replicas, &context.peers, outbox);
    }

    /// Drops what only a leader has: the machine's soft state, and the replies and effects that wait.
    fn step_down(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        if let Some(term) = inner.leadership.end() {
            self.log_records_at_risk(inner);
            if term == inner.raft.term() {
                // Without a majority there is no new leader that would tell the others.
                self.announce_resignation(inner, outbox);
                self.context().leader_watchers.wake(outbox);
            }
            inner.machine.deposed();
            inner.leadership.forget_early_acknowledgement();
            self.set_acknowledged_end(Offset(0));
            if planted!(MachineForgottenWithLeadership) {
                inner.machine = M::default();
            }
            self.waiters().wake_all(outbox);
        }

        let rejection = ReplicaError::NotLeader { epoch: inner.epoch() };
        inner.fail_replies_of_lost_term(&rejection, outbox);
        inner.read_indexes.fail_all(&rejection, outbox);
        inner.leadership.drop_effects();
    }

    fn update_deadline(self: &Arc<Self>, inner: &mut Inner<M>) {
        // The machine does not know yet that it leads. Only the flusher was here since, and it has no clock, so the
        // next tick tells the machine.
        let at = if inner.is_newly_elected() {
            Some(Monotonic(0))
        } else {
            inner.machine.deadline().into_iter().chain(inner.next_tick).min()
        };
        self.set_deadline(inner, at);
    }

    /// Sets or clears the time at which the node wakes this replica. It does nothing if that time is unchanged, because
    /// all replicas share the lock of the deadlines.
    fn set_deadline(self: &Arc<Self>, inner: &mut Inner<M>, at: Option<Monotonic>) {
        if inner.offline.is_none() && inner.registered_deadline != at {
            inner.registered_deadline = at;
            let target: Weak<dyn DeadlineTarget> = Weak::<Self>::clone(&self.this);
            self.context.deadlines.set(self.log.id(), at, target);
        }
    }
}

/// The views whose entries were committed since the last step.
struct CommittedViews<V> {
    newest: Option<V>,
    /// Bytes that became readable.
    readable_bytes: usize,
    /// Bytes that became readable for consumers of committed records.
    stable_bytes: usize,
}

impl<M: Machine> Inner<M> {
    /// Whether Raft may get input. It may not while a Ready waits for a truncation (safety rule 4).
    pub(crate) fn takes_input(&self) -> bool {
        self.offline.is_none() && !self.durability.is_stalled()
    }

    /// Whether entries may be sent to followers now. A leader replicates while it flushes, but not before its term is
    /// durable: after a power loss, it could lead the same term again with other entries (safety rule 3). Any other
    /// replica only gives up its pipelines.
    fn may_replicate(&self) -> bool {
        !self.raft.is_leader() || !self.durability.unpersisted().has_new_vote()
    }

    /// Asserts the invariant of this module. It holds once the entries of a Ready are appended.
    fn assert_indexes_in_order(&self) {
        let applied = self.raft.applied();
        let committed = self.raft.committed();
        let folded = self.folded.index.0;
        let last = self.raft.store().last().index.0;
        assert!(
            applied <= committed && committed <= folded && folded == last,
            "indexes out of order: applied {applied}, committed {committed}, folded {folded}, last {last}"
        );
    }

    /// Takes the views that readers may see now (safety rule 9, transaction rule 11).
    fn take_committed_views(&mut self) -> CommittedViews<M::View> {
        let mut views = CommittedViews { newest: None, readable_bytes: 0, stable_bytes: 0 };

        // While a truncation waits, the commit index may already count the new entries, but the views belong to the
        // old ones.
        let mut waits_for_truncation = self.durability.is_stalled();
        if planted!(CutTailShown) {
            waits_for_truncation = false;
        }
        if waits_for_truncation {
            return views;
        }

        let mut committed = self.committed();
        if planted!(ViewBeforeCommit) {
            committed = self.folded.index;
        }
        while let Some(pending) = self.views.pop_front_if(|pending| pending.index <= committed) {
            pending.view.assert_offsets_in_order();
            views.readable_bytes += pending.bytes;
            views.stable_bytes += self.unstable.add(pending.bytes, pending.view.unstable_from());
            views.newest = Some(pending.view);
        }
        shrink_if_empty(&mut self.views);
        views
    }

    /// Fails the replies of a leader that steps down. Its successor may replace their entries (safety rule 8).
    fn fail_replies_of_lost_term(&mut self, rejection: &ReplicaError, outbox: &mut dyn Outbox) {
        if planted!(ReplyByIndex) {
            return;
        }
        self.replies.fail_all(rejection, outbox);
    }

    /// Sends the replies whose conditions are met (safety rules 8, 19 and 20).
    fn release_replies(&mut self, outbox: &mut dyn Outbox) {
        debug_assert!(
            !self.durability.is_stalled(),
            "replies are checked against entries that are being replaced (safety rule 8)"
        );

        let epoch = self.epoch();
        let raft = &self.raft;
        let log = &self.raft.store().log;
        let reached = LogProgress {
            committed: self.committed(),
            in_snapshot: self.raft.store().base().index,
            confirmed: self.read_indexes.confirmed(),
            durable_on: &|copies| Index(raft.durable_on(copies)),
            term_at: &|index| log.term_at(index),
        };
        self.replies.release(&reached, epoch, outbox);
    }
}

/// The number at the end of a ReadIndex context.
fn read_index_number(name: &[u8]) -> u64 {
    name.last_chunk().map_or(0, |number| u64::from_be_bytes(*number))
}
