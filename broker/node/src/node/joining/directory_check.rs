//! The node's part in noticing old copies of data directories: it compares at each heartbeat, and saves what it has seen.

use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;

use crate::base::clock::Clock;
use crate::base::outbox::{Outbox, Urgency};
use crate::error::Fatal;
use crate::limits::SAVE_PROGRESS_MS;
use crate::node::Node;
use crate::peer::directories::{DirectoryReport, Refusal};

/// The state of the periodic saves.
#[derive(Default)]
pub(crate) struct ProgressSaves(Mutex<SaveState>);

#[derive(Default)]
struct SaveState {
    next: Monotonic,
    is_due: bool,
    /// What was written when a save was last due.
    written: Written,
    /// The log already says that saves fail.
    is_failing: bool,
    /// Why this node must exit, once that is saved as far as the disk allows.
    refusal: Option<String>,
}

/// How much the store has written.
#[derive(Clone, Copy, Default)]
struct Written {
    journal_sequence: u64,
    unsynced_bytes: u64,
}

impl Node {
    /// Why another node has exited, if it said so before.
    pub fn refusal_of(&self, node_id: i32) -> Option<Refusal> {
        self.context.progress.refusal_of(node_id)
    }

    /// Why this node must not run with its data directory, and what to do.
    pub(crate) fn refusal(&self) -> Option<String> {
        self.progress_saves.0.lock().refusal.clone()
    }

    /// Compares directories with the sender of a heartbeat.
    pub(crate) fn compare_directories(
        &self,
        from: i32,
        report: DirectoryReport,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) {
        self.context.progress.receive(from, report, self.store.durable_sequence(), clock.now);
        self.begin_voting(clock, outbox);
    }

    /// Starts an election for the controller once this node may vote.
    pub(crate) fn begin_voting(&self, clock: Clock, outbox: &mut dyn Outbox) {
        if self.context.progress.decide(|| self.context.peers.nodes(), clock.now) {
            self.controller().campaign_soon(clock, outbox);
        }
    }

    /// Asks for a save from time to time, and for a flush of the commit indexes that wait for one.
    pub(crate) fn schedule_progress_save(&self, now: Monotonic, outbox: &mut dyn Outbox) {
        let mut saves = self.progress_saves.0.lock();
        if saves.next <= now {
            saves.next = now.after_ms(SAVE_PROGRESS_MS);
            saves.is_due = true;
            if !self.context.flush.is_empty() {
                outbox.notify_flusher(Urgency::CanWait);
            }
        }
    }

    /// Saves the file `progress` if that is due. Fails if a node that serves clients is refused.
    pub(crate) fn maintain_progress(&self) -> Result<(), Fatal> {
        let is_due = std::mem::take(&mut self.progress_saves.0.lock().is_due);
        if is_due && self.has_marks() {
            self.advance_journal()?;
        }
        self.save_progress(is_due);

        match self.refusal() {
            Some(reason) if self.is_ready() => Err(Fatal::Refused(reason)),
            _ => Ok(()),
        }
    }

    /// Saves what is urgent, and the rest if it `is_due`. A node works without the file, so that it starts on a full disk, too.
    pub(crate) fn save_progress(&self, is_due: bool) {
        let progress = &self.context.progress;
        let has_marks = self.has_marks();
        let Some(file) = progress.unsaved(is_due, has_marks) else { return };
        let saved = file.write(self.disk.as_ref(), self.data_dir());
        progress.saved(saved.is_ok(), has_marks);

        let mut saves = self.progress_saves.0.lock();
        saves.refusal = file.refusal_message(self.data_dir());
        let was_failing = std::mem::replace(&mut saves.is_failing, saved.is_err());
        // A full disk has a warning of its own.
        if let Err(error) = saved
            && !was_failing
            && self.check_space().is_ok()
        {
            tracing::warn!(%error, "failed to save how far the other nodes have come; after a restart, this node may not notice an old copy of their directories. Retrying");
        }
    }

    fn has_marks(&self) -> bool {
        self.peers_count() > 0 && self.image().has_base_level()
    }

    /// Writes an empty journal record if only topics with `flush.mode=os` have got records, because marks count journal records.
    fn advance_journal(&self) -> Result<(), Fatal> {
        let saves = self.progress_saves.0.lock();
        let before = saves.written;
        let now = self.written();
        drop(saves);

        if now.journal_sequence == before.journal_sequence && now.unsynced_bytes != before.unsynced_bytes {
            self.store.write_journal(&[]).map_err(|error| self.context.flush.fail(error))?;
        }
        self.progress_saves.0.lock().written = self.written();
        Ok(())
    }

    fn written(&self) -> Written {
        Written { journal_sequence: self.store.durable_sequence(), unsynced_bytes: self.store.unsynced_bytes() }
    }
}
