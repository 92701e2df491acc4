//! The node's part in noticing a data directory that was restored from an old copy. `crate::cluster::progress` has the
//! rule.
//!
//! Each heartbeat is compared with what this node has seen before. That knowledge has to survive a restart, so it is
//! saved in the file `progress`: at once if it is urgent, and otherwise about once a second. A node works without the
//! file, so that it also starts on a full disk.
//!
//! Invariant: a node exits for a refusal only after it has tried to save that refusal.

use highwater_protocol::ids::Monotonic;
use highwater_storage::store::Store;
use parking_lot::Mutex;

use crate::base::clock::Clock;
use crate::base::outbox::{Outbox, Urgency};
use crate::context::NodeContext;
use crate::error::Fatal;
use crate::limits::SAVE_PROGRESS_MS;
use crate::node::local::LocalNode;
use crate::node::space::full_disks;
use crate::peer::directories::DirectoryReport;

/// Saves the file `progress`, which says how far the data directories of the peers have come.
#[derive(Default)]
pub(crate) struct ProgressSaves(Mutex<SaveState>);

#[derive(Default)]
struct SaveState {
    next: Monotonic,
    is_due: bool,
    /// How much the store had written when a save was last due.
    written: Written,
    /// The log already says that saves fail.
    is_failing: bool,
    /// Why this node must exit. It is set only after the node has tried to save the reason to disk.
    refusal: Option<String>,
}

/// How much the store has written.
#[derive(Clone, Copy, Default)]
struct Written {
    journal_sequence: u64,
    unsynced_bytes: u64,
}

impl ProgressSaves {
    /// Why this node must not run with its data directory, and what to do.
    pub(crate) fn refusal(&self) -> Option<String> {
        self.0.lock().refusal.clone()
    }

    /// Marks a save of the file `progress` as due about once a second, and then also asks for a flush of waiting commit
    /// indexes.
    pub(crate) fn schedule(&self, context: &NodeContext, now: Monotonic, outbox: &mut dyn Outbox) {
        let mut saves = self.0.lock();
        if saves.next <= now {
            saves.next = now.after_ms(SAVE_PROGRESS_MS);
            saves.is_due = true;
            if !context.flush.is_empty() {
                outbox.notify_flusher(Urgency::CanWait);
            }
        }
    }

    /// Saves the file `progress` if that is due. Fails if the journal cannot be written.
    pub(crate) fn save_if_due(&self, local: &LocalNode) -> Result<(), Fatal> {
        let is_due = std::mem::take(&mut self.0.lock().is_due);
        if is_due && has_marks(local) {
            self.advance_journal(local)?;
        }
        self.save(local, is_due);
        Ok(())
    }

    /// Writes the file `progress` if it has urgent changes, or if `is_due` and it has any. A failure is only logged, so
    /// that a node starts on a full disk, too.
    pub(crate) fn save(&self, local: &LocalNode, is_due: bool) {
        let progress = &local.context.progress;
        let has_marks = has_marks(local);
        let Some(file) = progress.unsaved(is_due, has_marks) else { return };
        let saved = file.write(local.disk.as_ref(), local.data_dir());
        progress.saved(saved.is_ok(), has_marks);

        let mut saves = self.0.lock();
        saves.refusal = file.refusal_message(local.data_dir());
        let was_failing = std::mem::replace(&mut saves.is_failing, saved.is_err());
        // A full disk has a warning of its own.
        if let Err(error) = saved
            && !was_failing
            && full_disks::check_space(&local.store).is_ok()
        {
            tracing::warn!(%error, "failed to save how far the other nodes have come; after a restart, this node may not notice an old copy of their directories. Retrying");
        }
    }

    /// Panics if a save is due without a next one being planned, or the saved position is ahead of the journal.
    pub(crate) fn check_invariants(&self, store: &Store) {
        let state = self.0.lock();
        assert!(!state.is_due || state.next > Monotonic(0), "a save is due that was never scheduled");
        assert!(state.written.journal_sequence <= store.durable_sequence(), "the journal has moved backwards");
    }

    /// Writes an empty journal record if only topics with `flush.mode=os` have got records, because marks count journal
    /// records.
    fn advance_journal(&self, local: &LocalNode) -> Result<(), Fatal> {
        let saves = self.0.lock();
        let before = saves.written;
        let now = written_so_far(&local.store);
        drop(saves);

        if now.journal_sequence == before.journal_sequence && now.unsynced_bytes != before.unsynced_bytes {
            local.store.write_journal(&[]).map_err(|error| local.context.flush.fail(error))?;
        }
        self.0.lock().written = written_so_far(&local.store);
        Ok(())
    }
}

/// Compares directories with the sender of a heartbeat.
pub(crate) fn compare_directories(
    local: &LocalNode,
    from: i32,
    report: DirectoryReport,
    clock: Clock,
    outbox: &mut dyn Outbox,
) {
    local.context.progress.receive(from, report, local.store.durable_sequence(), clock.now);
    begin_voting(local, clock, outbox);
}

/// Starts an election for the controller once this node may vote.
pub(crate) fn begin_voting(local: &LocalNode, clock: Clock, outbox: &mut dyn Outbox) {
    if local.context.progress.decide(|| local.context.peers.nodes(), clock.now) {
        local.controller().campaign_soon(clock, outbox);
    }
}

fn has_marks(local: &LocalNode) -> bool {
    local.peers_count() > 0 && local.image().has_base_level()
}

fn written_so_far(store: &Store) -> Written {
    Written { journal_sequence: store.durable_sequence(), unsynced_bytes: store.unsynced_bytes() }
}
