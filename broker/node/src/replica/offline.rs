//! How a replica goes offline: after a panic or a failed step, or because it is closed.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Weak;
use std::sync::atomic::Ordering;

use highwater_core::machine::Machine;
use highwater_storage::error::StorageError;

use crate::base::ids::ReplicaKey;
use crate::base::outbox::Outbox;
use crate::context::OfflineReplica;
use crate::error::{NodeError, ReplicaError};
use crate::replica::held::HeldBatches;
use crate::replica::{Inner, Replica, panic_text};

impl<M: Machine> Replica<M> {
    /// Whether this replica has stopped for good. This takes no lock, so that a follower that waits for its disk can
    /// redirect clients.
    pub fn is_offline(&self) -> bool {
        self.is_offline.load(Ordering::Acquire)
    }

    /// Runs `act`. A panic takes this replica offline.
    pub(super) fn catch_panic<T>(
        &self,
        inner: &mut Inner<M>,
        outbox: &mut dyn Outbox,
        act: impl FnOnce(&Self, &mut Inner<M>, &mut dyn Outbox) -> T,
    ) -> Option<T> {
        match catch_unwind(AssertUnwindSafe(|| act(self, inner, outbox))) {
            Ok(done) => Some(done),
            Err(panic) => {
                self.go_offline(inner, ReplicaError::Offline { reason: panic_text(panic.as_ref()) }, outbox);
                None
            }
        }
    }

    /// Takes the replica offline if a step has failed. A failed write or sync is never retried.
    pub(crate) fn handle_failure(&self, inner: &mut Inner<M>, done: Result<(), NodeError>, outbox: &mut dyn Outbox) {
        let Err(error) = done else { return };
        let reason = error.to_string();
        // After a read or write error a restart may help. Damaged bytes would be found again.
        if self.is_controller && !matches!(error, NodeError::Storage(StorageError::Corrupt { .. })) {
            drop(self.context().controller_failure.set(reason.clone()));
        }
        self.go_offline(inner, ReplicaError::Offline { reason }, outbox);
    }

    /// Stops this replica permanently, and rejects everything that waits for it.
    #[inline(never)]
    pub(crate) fn go_offline(&self, inner: &mut Inner<M>, rejection: ReplicaError, outbox: &mut dyn Outbox) {
        self.is_offline.store(true, Ordering::Release);
        // The view goes first, so that the fetches which are woken below find that the replica no longer serves.
        if self.is_controller {
            // The image stays visible. Without it no topic would exist, and clients would give up theirs.
            self.published.set(None, None);
        } else {
            self.published.clear();
        }
        inner.replies.fail_all(&rejection, outbox);
        inner.read_indexes.fail_all(&rejection, outbox);

        // The followers of a hibernating partition would not notice that their leader is gone (safety rule 16).
        let mut must_resign = inner.raft.is_leader();
        if planted!(ResignedInSilence) {
            must_resign = false;
        }
        if must_resign {
            self.announce_resignation(inner, outbox);
        }

        if let ReplicaError::Offline { reason } = &rejection {
            self.context.problems.error(&self.key, "replica went offline", Some(reason.clone()));
            let ReplicaKey { topic_id, partition, .. } = self.key;
            // The controller's replica keeps its Raft id, which the directory's identity holds. It is repaired by a
            // restart or not at all.
            if !topic_id.is_nil() {
                let raft_id = self.raft_id;
                let offline =
                    OfflineReplica { topic_id, partition, raft_id, end: None, has_conflict: false, report_at: None };
                self.context.offline.lock().insert(self.log.id(), offline);
            }
        }

        inner.offline = Some(rejection);
        inner.held = HeldBatches::default();
        inner.update_pipelines();
        self.update_backlog(inner, outbox);
        self.waiters.wake_all(outbox);
        self.context.deadlines.set(self.log.id(), None, Weak::<Self>::new());
    }
}
