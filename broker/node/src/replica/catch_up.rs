//! Reads entries for followers that lag. The leader does not wait for the disk under its lock: another thread reads
//! what memory does not hold, and a later step sends it.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Weak;

use highwater_core::machine::Machine;
use highwater_protocol::ids::Index;
use highwater_storage::entry::LogEntry;
use highwater_storage::error::StorageError;

use crate::base::cold_reads::ColdEntries;
use crate::base::outbox::Outbox;
use crate::peer::window::Credit;
use crate::replica::raft_storage::raft_entry;
use crate::replica::{Inner, Replica};

type ReadResult = Result<Vec<LogEntry>, StorageError>;

/// A read for a follower.
struct FollowerRead {
    follower: u64,
    first: Index,
    /// The term in which it began.
    term: u64,
    credit: Credit,
}

impl<M: Machine> Replica<M> {
    /// Sends a follower as many of its next entries as a credit covers, now or after a read from the disk.
    pub(super) fn read_and_send(&self, inner: &mut Inner<M>, follower: u64, credit: Credit, outbox: &mut dyn Outbox) {
        let first = Index(inner.next_index(follower));
        let end = inner.folded.index.next();
        let max_bytes = credit.bytes();
        let read = FollowerRead { follower, first, term: inner.raft.term(), credit };
        if self.reader.has_entries_in_memory(first, max_bytes) {
            return self.send_read_entries(inner, read, self.reader.entries(first, end, max_bytes), outbox);
        }

        inner.pipeline(follower).is_reading = true;
        let replica = Weak::clone(&self.this);
        let reader = self.reader.clone();
        let job = move || {
            let result = catch_unwind(AssertUnwindSafe(|| reader.entries(first, end, max_bytes)));
            ColdEntries(Box::new(move |outbox| {
                let Some(replica) = replica.upgrade() else { return };
                replica
                    .locked_step(outbox, |replica, inner, outbox| replica.end_cold_read(inner, read, result, outbox));
            }))
        };
        self.context().cold_reads.push(Box::new(job), outbox);
    }

    fn end_cold_read(
        &self,
        inner: &mut Inner<M>,
        read: FollowerRead,
        result: std::thread::Result<ReadResult>,
        outbox: &mut dyn Outbox,
    ) {
        // Within its term a leader replaces no entries, and removes only those up to the base. Otherwise the read may
        // have seen other entries, or failed because they went away.
        let mut is_same_term = read.term == inner.raft.term();
        if planted!(OldReadSent) {
            is_same_term = true;
        }
        if !is_same_term {
            return;
        }
        let Some(pipeline) = inner.leadership.pipelines_mut().by_follower.get_mut(&read.follower) else {
            return;
        };
        pipeline.is_reading = false;

        if self.wants_entries(inner, read.follower) && inner.next_index(read.follower) == read.first.0 {
            let result = result.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            self.send_read_entries(inner, read, result, outbox);
        }
    }

    fn send_read_entries(&self, inner: &mut Inner<M>, read: FollowerRead, result: ReadResult, outbox: &mut dyn Outbox) {
        match result {
            Ok(entries) => {
                let entries = entries.iter().map(raft_entry).collect();
                self.send_entries(inner, read.follower, entries, read.credit, outbox);
            }
            // The log is intact, and the follower's answer to the next heartbeat leads to another read.
            Err(error) if error.is_lack_of_resources() => {
                inner.pipeline(read.follower).is_paused = true;
                let message = "cannot read entries for a follower for lack of file descriptors or memory; trying again";
                self.context().problems.warn(self.key(), message);
            }
            // Safety rule 17.
            Err(error) => self.handle_failure(inner, Err(error.into()), outbox),
        }
    }
}
