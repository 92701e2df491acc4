//! Sends entries to followers, as far as the windows to their nodes allow. Raft sends none by itself, because it knows
//! only its own partition.
//!
//! Entries that were just appended leave at once. All others are read from the log when their follower has its turn.

use std::ops::Bound;
use std::sync::{Arc, Weak};

use highwater_core::machine::Machine;
use raft::ProgressState;
use raft::eraftpb::{Entry, Message, MessageType};

use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::limits::{READS_PER_STEP, UNCONFIRMED_TICKS};
use crate::peer::frame::{PeerMessage, TransferNeeded};
use crate::peer::window::{Credit, Priority, UnsentBytes, WindowUser, WindowWaiter};
use crate::replica::pipelines::Pipeline;
use crate::replica::{Inner, Replica};

impl<M: Machine> Replica<M> {
    /// Sends each follower what it may get now. `appended` are the last entries of the log, if they are at hand.
    pub(super) fn replicate(&self, inner: &mut Inner<M>, appended: &[Entry], outbox: &mut dyn Outbox) {
        if !inner.raft.is_leader() && inner.leadership.pipelines().by_follower.is_empty() {
            return;
        }
        inner.update_pipelines();
        let mut last_follower = 0;
        while let Some(follower) = inner.follower_after(last_follower) {
            self.replicate_to(inner, follower, appended, outbox);
            // A follower that has fallen behind may never get its entries, because retention deletes them.
            if inner.pipeline(follower).unsent.is_some() && !inner.expects_entries(follower) {
                inner.pipeline(follower).unsent = None;
            }
            last_follower = follower;
        }
        self.update_backlog(inner, outbox);
    }

    fn replicate_to(&self, inner: &mut Inner<M>, follower: u64, appended: &[Entry], outbox: &mut dyn Outbox) {
        let next_index = inner.next_index(follower);
        if next_index <= inner.raft.store().base().index.0 {
            if std::mem::take(&mut inner.pipeline(follower).must_ask) {
                self.announce_missing_entries(inner, follower, outbox);
            }
            return;
        }

        let are_next = appended.first().is_some_and(|first| first.index == next_index);
        if !inner.is_streaming(follower) {
            if std::mem::take(&mut inner.pipeline(follower).must_ask) {
                // The empty first entry of a term goes along, which saves a new leader a round trip.
                let is_first_of_term = are_next && entry_bytes(appended) == 0 && !inner.pipeline(follower).is_paused;
                let entries = if is_first_of_term { appended.to_vec() } else { Vec::new() };
                inner.pipeline(follower).has_asked = true;
                self.send_append(inner, follower, entries, outbox);
            }
            return;
        }

        if are_next && let Some(credit) = self.credit_for_appended(inner, follower, entry_bytes(appended)) {
            self.send_entries(inner, follower, appended.to_vec(), credit, outbox);
        } else if !appended.is_empty()
            && let Some(queue) = self.context().peers.queue_to(node_of(follower))
        {
            let unsent = inner.pipeline(follower).unsent.get_or_insert_with(|| UnsentBytes::new(&queue.window));
            unsent.add(entry_bytes(appended));
        }
        for _ in 0..READS_PER_STEP {
            let Some(credit) = self.credit_for_read(inner, follower) else { break };
            self.read_and_send(inner, follower, credit, outbox);
        }
        // A failed read has taken the replica offline.
        if inner.offline.is_some() {
            return;
        }

        let last_sent = inner.next_index(follower) - 1;
        let commit = inner.raft.committed().min(last_sent);
        let is_all = last_sent == inner.folded.index.0;
        let never_waits = self.is_internal || inner.raft.has_pending_conf();
        let urgent_commit = inner.urgent_commit(follower);
        let pipeline = inner.pipeline(follower);
        pipeline.was_sent_all |= is_all;

        // Entries on their way bring a confirmation, and with it the next look at this.
        let can_wait = !pipeline.in_flight.is_empty() || pipeline.sent_commit >= urgent_commit;
        let is_commit_due = pipeline.sent_commit < commit && (never_waits || !can_wait);
        if pipeline.must_ask || is_commit_due {
            self.send_append(inner, follower, Vec::new(), outbox);
        }
    }

    /// Whether a follower lacks entries, and nothing but the window may hold them back.
    pub(super) fn wants_entries(&self, inner: &Inner<M>, follower: u64) -> bool {
        if !inner.is_streaming(follower) || inner.leadership.pipelines().by_follower[&follower].is_reading {
            return false;
        }
        let readable = inner.raft.store().base().index.0 + 1..=inner.folded.index.0;
        readable.contains(&inner.next_index(follower)) && !self.is_throttle_used_up(inner, follower)
    }

    fn credit_for_appended(&self, inner: &mut Inner<M>, follower: u64, bytes: u64) -> Option<Credit> {
        if !self.wants_entries(inner, follower) {
            return None;
        }
        let window = &self.context().peers.queue_to(node_of(follower))?.window;
        let mut priority = self.priority(inner, follower);

        let mut total = bytes;
        let mut in_flight = inner.pipeline(follower).in_flight.iter();
        while window.is_small(total)
            && let Some((_, credit)) = in_flight.next()
        {
            total += credit.bytes();
        }
        if window.is_small(total) {
            priority = priority.min(Priority::Small);
        }
        window.take(priority, bytes)
    }

    /// Takes capacity in the replication window for a follower's next entries. If there is none, it queues the follower
    /// and returns `None`.
    fn credit_for_read(&self, inner: &mut Inner<M>, follower: u64) -> Option<Credit> {
        if !self.wants_entries(inner, follower) {
            return None;
        }
        let priority = self.priority(inner, follower);
        let waiter = &mut inner.pipeline(follower).waiter;
        if waiter.as_ref().is_some_and(|waiter| waiter.is_waiting() && waiter.priority <= priority) {
            return None;
        }

        let leader = Weak::<Self>::clone(&self.this);
        let waiter = waiter.insert(Arc::new(WindowWaiter { leader, follower, priority }));
        self.context().peers.queue_to(node_of(follower))?.window.take_or_wait(waiter)
    }

    fn priority(&self, inner: &Inner<M>, follower: u64) -> Priority {
        let raft = &inner.raft;
        // Without another follower, a commit also waits for the old entries of this one.
        let is_awaited = inner.next_index(follower) > raft.committed()
            || inner.leadership.pipelines().ticks_without_commit >= UNCONFIRMED_TICKS
            || raft.successor() == Some(follower);

        if self.is_new_replica(inner, follower) {
            Priority::Move
        } else if self.is_internal {
            Priority::Internal
        } else if is_awaited {
            Priority::Commit
        } else if inner.leadership.is_in_sync(node_of(follower)) {
            Priority::InSync
        } else {
            Priority::CatchUp
        }
    }

    /// Sends a follower its next entries.
    pub(super) fn send_entries(
        &self,
        inner: &mut Inner<M>,
        follower: u64,
        entries: Vec<Entry>,
        mut credit: Credit,
        outbox: &mut dyn Outbox,
    ) {
        let last = entries.last().expect("a read returns at least one entry").index;
        let bytes = entry_bytes(&entries);
        credit.resize(bytes);
        self.charge_throttle(inner, follower, bytes);
        self.send_append(inner, follower, entries, outbox);

        let pipeline = inner.pipeline(follower);
        pipeline.in_flight.push_back((last, credit));
        if let Some(unsent) = &mut pipeline.unsent {
            unsent.subtract(bytes);
        }
        inner.raft.note_sent(follower, last);
    }

    fn send_append(&self, inner: &mut Inner<M>, follower: u64, entries: Vec<Entry>, outbox: &mut dyn Outbox) {
        let raft = &inner.raft;
        let index = inner.next_index(follower) - 1;
        let last = index + entries.len() as u64;
        assert!(entries.last().is_none_or(|entry| entry.index == last), "entries do not follow entry {index}");
        let message = Message {
            msg_type: MessageType::MsgAppend,
            to: follower,
            from: raft.id(),
            term: raft.term(),
            index,
            log_term: raft.term_of(index).expect("the log has the terms from its base on"),
            commit: raft.committed(),
            entries: entries.into(),
            ..Message::default()
        };

        let pipeline = inner.pipeline(follower);
        pipeline.sent_commit = message.commit.min(last);
        pipeline.must_ask = false;
        inner.wake();
        self.send(inner, [message], outbox);
    }

    /// Tells a replica that lacks removed entries to request the segment files. A leader that does not serve yet may
    /// need just this replica to commit its first entry.
    fn announce_missing_entries(&self, inner: &Inner<M>, follower: u64, outbox: &mut dyn Outbox) {
        let topic_id = self.key().topic_id.as_bytes().to_vec();
        let partition = self.key().partition;
        let from = inner.raft.id();
        let base = inner.raft.store().base().index.0;
        let log_start = inner.machine.manifest().map(|manifest| manifest.log_start.0);
        let is_urgent = !self.has_enough_voters(inner, base);
        let behind =
            PeerMessage::TransferNeeded(TransferNeeded { topic_id, partition, from, base, log_start, is_urgent });
        self.context().peers.send(node_of(follower), &behind, outbox);
    }

    /// Whether `acks=all` can be answered by the live voters that have the entry `base`.
    fn has_enough_voters(&self, inner: &Inner<M>, base: u64) -> bool {
        let raft = &inner.raft;
        let mut voters = 0;
        let mut usable = 0;
        for (raft_id, progress) in raft.voters() {
            let is_alive = raft_id == raft.id() || self.context().heartbeats.is_alive(node_of(raft_id));
            voters += 1;
            usable += usize::from(is_alive && progress.matched >= base);
        }
        usable > voters / 2 && usable >= inner.config.min_insync_replicas.min(voters)
    }
}

impl<M: Machine> WindowUser for Replica<M> {
    fn use_credit(self: Arc<Self>, follower: u64, credit: Credit, outbox: &mut dyn Outbox) {
        // Its next step queues a new waiter.
        if self.is_blocked() {
            return;
        }
        self.locked_step(outbox, |replica, inner, outbox| {
            if replica.wants_entries(inner, follower) {
                inner.pipeline(follower).waiter = None;
                replica.read_and_send(inner, follower, credit, outbox);
            }
        });
    }
}

impl<M: Machine> Inner<M> {
    pub(super) fn pipeline(&mut self, follower: u64) -> &mut Pipeline {
        self.leadership
            .pipelines_mut()
            .by_follower
            .get_mut(&follower)
            .expect("a leader has a pipeline for each follower")
    }

    /// The first entry that a follower was not sent.
    pub(super) fn next_index(&self, follower: u64) -> u64 {
        self.raft.progress(follower).expect("a pipeline belongs to a member").next_idx
    }

    /// Whether this replica leads, and expects a follower to take its next entries.
    pub(super) fn is_streaming(&self, follower: u64) -> bool {
        self.leadership.pipelines().by_follower.get(&follower).is_some_and(|pipeline| !pipeline.is_paused)
            && self.raft.progress(follower).is_some_and(|progress| progress.state == ProgressState::Replicate)
    }

    /// Whether a follower is in sync, and is about to get further entries.
    fn expects_entries(&self, follower: u64) -> bool {
        self.is_streaming(follower)
            && self.next_index(follower) <= self.folded.index.0
            && self.leadership.is_in_sync(node_of(follower))
    }

    fn follower_after(&self, raft_id: u64) -> Option<u64> {
        let mut later = self.leadership.pipelines().by_follower.range((Bound::Excluded(raft_id), Bound::Unbounded));
        later.next().map(|(follower, _)| *follower)
    }
}

fn entry_bytes(entries: &[Entry]) -> u64 {
    entries.iter().map(|entry| entry.data.len() as u64).sum()
}
