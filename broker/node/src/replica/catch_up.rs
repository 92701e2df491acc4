//! Entries for followers that lag. The leader does not wait for the disk under its lock: Raft hears that the entries are not
//! available, another thread reads them, and a later step sends them.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use highwater_core::machine::Machine;
use highwater_storage::entry::LogEntry;
use highwater_storage::error::StorageError;
use raft::StateRole;

use crate::base::cold_reads::ColdEntries;
use crate::base::outbox::Outbox;
use crate::replica::raft_storage::EntryRange;
use crate::replica::{Inner, Replica};

/// The result of a read, or its panic.
type ReadResult = std::thread::Result<Result<Vec<LogEntry>, StorageError>>;

impl<M: Machine> Replica<M> {
    /// Queues the reads that Raft has wanted during this step.
    pub(crate) fn queue_cold_reads(self: &Arc<Self>, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        for range in inner.raw.mut_store().take_cold_ranges() {
            let replica = Arc::downgrade(self);
            let reader = self.reader().clone();
            let term = inner.raw.raft.term;
            let read = move || {
                let result = catch_unwind(AssertUnwindSafe(|| reader.entries(range.low, range.high, range.max_bytes)));
                ColdEntries(Box::new(move |outbox| {
                    let Some(replica) = replica.upgrade() else { return };
                    replica.locked_step(outbox, |replica, inner, outbox| {
                        replica.send_cold_entries(inner, range, term, result, outbox);
                    });
                }))
            };
            self.context().cold_reads.push(Box::new(read), outbox);
        }
    }

    /// Handles a failed read of entries for a follower. If the process only lacks file descriptors or memory, the log is
    /// intact, and the follower's answer to the next heartbeat starts another read.
    pub(crate) fn entries_unreadable(&self, inner: &mut Inner<M>, error: StorageError, outbox: &mut dyn Outbox) {
        if error.is_lack_of_resources() {
            let message = "cannot read entries for a follower for lack of file descriptors or memory; trying again";
            self.context().problems.warn(self.key(), message);
        } else {
            self.handle_failure(inner, Err(error.into()), outbox);
        }
    }

    /// Sends entries to the followers that wait for them. `term` is the one in which their read was queued.
    fn send_cold_entries(
        &self,
        inner: &mut Inner<M>,
        range: EntryRange,
        term: u64,
        result: ReadResult,
        outbox: &mut dyn Outbox,
    ) {
        inner.raw.mut_store().end_cold_read(range.low);
        if !inner.takes_input() || inner.raw.raft.state != StateRole::Leader {
            return;
        }
        // Within its term a leader replaces no entries, and removes only those up to the base. Otherwise the read may have seen
        // other entries, or failed because they went away.
        let mut is_same_term = term == inner.raw.raft.term;
        if planted!(OldReadSent) {
            is_same_term = true;
        }
        if is_same_term && range.low > inner.raw.store().base().index {
            match result.unwrap_or_else(|panic| std::panic::resume_unwind(panic)) {
                Ok(entries) => inner.raw.mut_store().set_cold_entries(entries),
                Err(error) => return self.entries_unreadable(inner, error, outbox),
            }
        }
        let raft = &mut inner.raw.raft;
        let waiting = raft.prs().iter().filter(|(id, progress)| **id != raft.id && progress.next_idx == range.low.0);
        let mut followers: Vec<u64> = waiting.map(|(id, _)| *id).collect();
        followers.sort_unstable();
        for follower in followers {
            raft.send_append(follower);
            // The next read starts now, not after the follower's answer.
            if raft.prs().get(follower).is_some_and(|progress| progress.next_idx <= raft.raft_log.last_index()) {
                raft.send_append(follower);
            }
        }
        inner.raw.mut_store().set_cold_entries(Vec::new());
    }
}
