//! A replica whose committed entries differ from its leader's (rule 22).
//!
//! Raft rules that out only while no voter forgets anything. After a node ran from an old copy of its directory, a
//! group can have two histories, even with the same terms. Raft would not notice, so each append is compared with the
//! log first. A replica that differs stops, and keeps its files until an operator has chosen a history.

use bytes::Bytes;
use highwater_core::config::topic::FlushMode;
use highwater_core::machine::Machine;
use highwater_protocol::ids::Index;
use highwater_storage::entry::fingerprint;
use raft::ProgressState;
use raft::eraftpb::{EntryType, Message, MessageType};

use crate::base::flush::{FlushRequest, FlushWaiter};
use crate::base::outbox::Outbox;
use crate::error::ReplicaError;
use crate::peer::directories::Refusal;
use crate::replica::{Inner, Replica};

/// The reason shown for a replica that is offline because its committed entries differ from its leader's.
const CONFLICT: &str = "its committed entries differ from those of the leader, so it may have the last copy of acknowledged records; choose whose records count with `highwater partition recover`";

impl<M: Machine> Replica<M> {
    /// Takes this replica offline, so that nothing but an operator's choice replaces it.
    pub(crate) fn stop_for_conflict(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        let context = self.context();
        if self.is_controller {
            let evidence = "its copy of the controller's log has committed entries that the leader lacks";
            context.progress.refuse(Refusal::Conflict, evidence.to_owned());
            return self.go_offline(inner, ReplicaError::Closing, outbox);
        }

        context.progress.set_conflict(self.raft_id(), true);
        self.go_offline(inner, ReplicaError::Offline { reason: CONFLICT.to_owned() }, outbox);
        if let Some(offline) = context.offline.lock().get_mut(&self.log_id()) {
            offline.has_conflict = true;
        }
    }

    /// Adds the commit index to the next flush, without requesting one. Otherwise a killed node would treat the last
    /// records of an idle partition as uncommitted, and let a leader with another history truncate them.
    pub(crate) fn queue_commit_index(&self, inner: &mut Inner<M>) {
        if planted!(MembersNotFlushed) {
            return;
        }
        // With `flush.mode=os`, the entries themselves are not durable.
        if inner.takes_input()
            && inner.machine.flush_mode() != FlushMode::Os
            && let Some(hard_state) = inner.durability.take_hard_state()
            && let Some(target) = self.flush_target()
        {
            self.context().flush.push(FlushRequest {
                target,
                log: self.log.clone(),
                changes: vec![hard_state],
                waiter: FlushWaiter::Nobody,
                bytes: 0,
                sync_segments: false,
            });
        }
    }
}

impl<M: Machine> Inner<M> {
    /// Adds the fingerprint of the previous entry to an append, while the leader probes for the index at which the
    /// follower's log matches its own. It goes into the append's context, which Raft does not use.
    pub(crate) fn add_fingerprint(&self, message: &mut Message) {
        if message.get_msg_type() != MessageType::MsgAppend {
            return;
        }
        let follower = self.raft.progress(message.to);
        if follower.is_some_and(|follower| follower.state == ProgressState::Probe) {
            message.context = self.fingerprint(Index(message.index)).unwrap_or_default();
        }
    }

    /// Whether an append of the current leader contradicts this log.
    pub(crate) fn conflicts_with(&self, message: &Message) -> bool {
        let raft = &self.raft;
        if message.get_msg_type() != MessageType::MsgAppend || message.term < raft.term() {
            return false;
        }
        let known = message.get_entries().iter().take_while(|entry| entry.index <= self.folded.index.0);

        for entry in known.clone() {
            if self.has_committed_other_term(entry.index, entry.term) {
                return true;
            }
        }
        if self.has_committed_other_term(message.index, message.log_term) {
            return true;
        }

        // Raft takes entries with the same index and term for equal. If the newest two are, so are those before them.
        let frames = known.filter(|entry| entry.get_entry_type() == EntryType::EntryNormal && !entry.data.is_empty());
        let newest = frames.filter(|entry| raft.has_entry(entry.index, entry.term)).last();
        let (index, theirs) = match newest {
            Some(entry) => (entry.index, fingerprint(&entry.data)),
            None => {
                if message.context.is_empty() || !raft.has_entry(message.index, message.log_term) {
                    return false;
                }
                (message.index, Some(message.context.clone()))
            }
        };
        self.fingerprint(Index(index)).is_some_and(|own| Some(own) != theirs)
    }

    /// Whether this log holds a committed entry at `index` whose term is not `term`.
    fn has_committed_other_term(&self, index: u64, term: u64) -> bool {
        let base = self.raft.store().base().index.0;
        let is_committed = base < index && index <= self.raft.committed();
        is_committed && !self.raft.has_entry(index, term)
    }

    /// Lowers the index in Raft's response to an append that ends at `compared`. Raft confirms all committed entries
    /// without comparing any, so the leader would never send the rest for comparison.
    pub(crate) fn confirm_only(&mut self, compared: u64) {
        let base = self.raft.store().base().index.0;
        self.raft.limit_confirmation(compared.max(base));
    }

    /// Returns the fingerprint of an entry, unless compaction may have changed it, or the read would wait for the disk.
    fn fingerprint(&self, index: Index) -> Option<Bytes> {
        let store = self.raft.store();
        let reader = store.log.reader();
        if index <= store.base().index || !reader.has_entries_in_memory(index, 0) {
            return None;
        }
        // Whatever needs a damaged entry reports the damage.
        let entries = reader.entries(index, index.next(), 0).ok()?;
        fingerprint(&entries.first()?.frame)
    }
}
