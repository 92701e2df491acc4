//! A workload: a seed determines a series of steps on several logs, and the state expected after each.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use highwater_protocol::ids::{Index, Offset};
use highwater_protocol::random::Random;
use highwater_storage::disk::Disk;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::entry::{Frame, FrameKind, LogEntry, parse};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::{Change, Checkpoint, HardState, LogChanges, LogId};
use highwater_storage::log::{Log, Snapshot, Truncation};
use highwater_storage::store::{LogFlush, OpenedLog, OpenedStore, Route, Store};
use highwater_storage::transfer::{IncomingTransfer, OutgoingTransfer};

use super::model::{Crash, Model, Models, Presence, check};
use crate::common::{ROOT, batch, id, internal, open};

/// Everything that a workload can do. The tests check that all of it happens.
pub(crate) const ACTIONS: [&str; 30] = [
    "append, acks=all",
    "append, flush.mode=os",
    "change of flush.mode",
    "checkpoint, journalled late",
    "create a log",
    "truncation",
    "truncation after its record",
    "delete records",
    "discard a received log",
    "disk full",
    "failed fsync",
    "failed write-back",
    "flush by segment sync",
    "flush by segment sync beside the record",
    "flush of unjournalled entries",
    "flush through the journal",
    "hard state",
    "kill",
    "power cut",
    "receive a log",
    "delete a log",
    "restart",
    "retention",
    "roll",
    "segment trimmed",
    "send a log",
    "snapshot",
    "sync",
    "install a received log",
    "maintenance",
];

/// A log and its owner's state, as in a replica.
struct Owner {
    log: Log,
    queued: Vec<Change>,
    /// A truncation whose record is not durable yet. Until it is carried out, the log accepts no entries.
    pending_truncation: Option<Truncation>,
    term: i32,
    hard_state: HardState,
    /// Whether the log has `flush.mode=os`, in which entries are not journalled.
    is_os: bool,
    /// Whether the log has entries that are in no journal record.
    is_unjournalled: bool,
    /// Whether a write or sync has failed.
    is_offline: bool,
}

impl Owner {
    fn new(found: OpenedLog) -> Self {
        let term = found.log.last().term.0.max(1) + 1;
        let is_os = found.log.id().0.is_multiple_of(3);
        Self {
            log: found.log,
            queued: Vec::new(),
            pending_truncation: None,
            term,
            hard_state: found.hard_state,
            is_os,
            is_unjournalled: false,
            is_offline: false,
        }
    }

    fn takes_input(&self) -> bool {
        self.pending_truncation.is_none() && !self.is_offline
    }

    /// Queues the changes for the next flush, as a replica does at the end of a step. After an entry that is in no
    /// journal record, later ones are not journalled either: their segments are synced.
    fn queue(&mut self) {
        let mut changes = self.log.take_changes();
        if self.is_os || self.is_unjournalled {
            self.is_unjournalled |= !changes.is_empty();
            changes.retain(|change| !matches!(change, Change::Append(_)));
        }
        self.queued.extend(changes);
    }

    /// Syncs the log's segments instead of journalling its entries.
    fn sync(&mut self) -> Result<Checkpoint, StorageError> {
        let checkpoint = self.log.handle().sync()?;
        self.is_unjournalled = false;
        self.queued.retain(|change| !matches!(change, Change::Append(_)));
        self.queued.push(Change::Checkpoint(checkpoint));
        Ok(checkpoint)
    }
}

/// A running transfer that will replace a log, possibly the one it came from.
struct Transfer {
    outgoing: OutgoingTransfer,
    incoming: IncomingTransfer,
    target: String,
    /// The expected state of the target once the received log is installed.
    after: Model,
}

/// Runs a workload.
pub(crate) struct Driver {
    disk: SimDisk,
    /// The operation at which the workload ends.
    end: Option<u64>,
    store: Arc<Store>,
    owners: BTreeMap<String, Owner>,
    pub(crate) models: Models,
    /// Checkpoints that are not journalled yet.
    late: Vec<(LogId, Checkpoint)>,
    transfer: Option<Transfer>,
    names: u64,
    is_journal_heavy: bool,
    random: Random,
    clock: i64,
    /// How often each kind of step happened.
    pub(crate) actions: BTreeMap<&'static str, u64>,
}

impl Driver {
    pub(crate) fn new(disk: &SimDisk, end: Option<u64>, opened: OpenedStore, models: Models, seed: u64) -> Self {
        Self {
            disk: disk.clone(),
            end,
            names: models.len() as u64,
            is_journal_heavy: seed.is_multiple_of(2),
            owners: owners(opened.logs),
            store: opened.store,
            models,
            late: Vec::new(),
            transfer: None,
            random: Random(seed),
            clock: 1_000,
            actions: BTreeMap::new(),
        }
    }

    pub(crate) fn run(&mut self, steps: u64) -> Result<(), StorageError> {
        (0..steps).try_for_each(|_| match self.step() {
            Err(_) if self.is_restarting() => self.restart_after_crash(),
            done => done,
        })
    }

    /// Whether the disk has stopped but the workload continues after a restart.
    fn is_restarting(&self) -> bool {
        self.disk.stopped_at().is_some() && self.end.is_none_or(|end| self.disk.operations() < end)
    }

    fn step(&mut self) -> Result<(), StorageError> {
        if self.owners.len() < 3 {
            return self.create();
        }
        let place = usize::try_from(self.random.below(self.owners.len() as u64)).unwrap();
        let name = self.owners.keys().nth(place).unwrap().clone();
        let mut step = self.random.below(115);
        // Half of the workloads have few checkpoints and many truncations, so that recovery depends on the journal.
        if self.is_journal_heavy && matches!(step, 48..56 | 82..88 | 92..95) && self.random.below(4) > 0 {
            step = 62;
        }
        match step {
            0..30 => self.append(&name),
            30..48 => self.flush(),
            48..56 => self.flush_by_sync(&name),
            56..62 => self.roll(&name),
            62..72 => self.truncate(&name),
            72..74 => self.retain(&name),
            74..78 => self.delete_records(&name),
            78..82 => self.vote(&name),
            82..88 => self.snapshot(&name),
            88..90 => self.create(),
            90..92 => self.remove(&name),
            92..95 => self.take_checkpoint(&name),
            95..98 => self.journal_checkpoints(),
            98..100 => self.change_mode(&name),
            100..101 => self.fail_sync(&name),
            101..102 => self.fill_disk(&name),
            102..104 => self.restart(),
            104..106 => self.stop_soon(),
            106..111 => self.continue_transfer(&name),
            111..112 => self.fail_write_back(&name),
            112..113 => self.erase_journal(),
            _ => self.maintain(),
        }
    }

    fn count(&mut self, action: &'static str) {
        assert!(ACTIONS.contains(&action), "{action} is listed");
        *self.actions.entry(action).or_default() += 1;
    }

    fn owner(&mut self, name: &str) -> &mut Owner {
        self.owners.get_mut(name).unwrap()
    }

    fn model(&mut self, name: &str) -> &mut Model {
        self.models.get_mut(name).unwrap()
    }

    /// Takes the log offline after an error, unless the disk has stopped.
    fn settle<T>(&mut self, name: &str, done: Result<T, StorageError>) -> Result<Option<T>, StorageError> {
        match done {
            Ok(done) => Ok(Some(done)),
            Err(error) if self.disk.stopped_at().is_some() => Err(error),
            Err(_) => {
                self.owner(name).is_offline = true;
                Ok(None)
            }
        }
    }

    fn create(&mut self) -> Result<(), StorageError> {
        self.names += 1;
        let name = format!("log-{}", self.names);
        self.models.insert(name.clone(), Model::being_created());
        let log = self.store.create_log(&name, &Snapshot::default())?;
        self.model(&name).presence = Presence::Exists;
        self.owners.insert(
            name,
            Owner::new(OpenedLog { log, hard_state: HardState::default(), unsynced_since: None, damage: None }),
        );
        self.count("create a log");
        Ok(())
    }

    fn remove(&mut self, name: &str) -> Result<(), StorageError> {
        if let Some(transfer) = self.transfer.take_if(|transfer| transfer.target == name) {
            transfer.incoming.discard()?;
        }
        let owner = self.owners.remove(name).unwrap();
        self.model(name).presence = Presence::BeingDeleted;
        self.late.retain(|(log, _)| *log != owner.log.id());
        self.store.delete_log(owner.log.id())?;
        self.model(name).presence = Presence::Deleted;
        self.count("delete a log");
        Ok(())
    }

    fn append(&mut self, name: &str) -> Result<(), StorageError> {
        for _ in 0..=self.random.below(3) {
            if !self.owner(name).takes_input() {
                return Ok(());
            }
            if self.random.below(8) == 0 {
                self.owner(name).term += 1;
            }
            let entry = self.entry(name);
            self.put(name, entry)?;
            self.count(if self.owners[name].is_os { "append, flush.mode=os" } else { "append, acks=all" });
        }
        Ok(())
    }

    /// Creates the next entry. Most are small, so that unsynced changes consist of few pieces.
    fn entry(&mut self, name: &str) -> LogEntry {
        let owner = &self.owners[name];
        let (at, offset) = (id(owner.log.last().index.0 + 1, owner.term), owner.log.next_offset());
        self.clock += 7;
        let timestamp = self.clock - i64::try_from(self.random.below(30)).unwrap();
        match self.random.below(20) {
            _ if at.index.0 == 1 => internal(FrameKind::Noop, at, offset, b""),
            0..4 => internal(FrameKind::Command, at, offset, b"a command"),
            4..6 => internal(FrameKind::Noop, at, offset, b""),
            6..8 => batch(at, offset, 3, 700, timestamp),
            8 => batch(at, offset, 1, 5_000, timestamp),
            _ => batch(at, offset, 1 + usize::try_from(self.random.below(4)).unwrap(), 40, timestamp),
        }
    }

    fn put(&mut self, name: &str, entry: LogEntry) -> Result<(), StorageError> {
        self.model(name).content.push(entry.clone());
        let done = self.owner(name).log.append(std::slice::from_ref(&entry));
        if self.settle(name, done)?.is_none() {
            return Ok(());
        }
        let model = self.model(name);
        if model.written + 1 == entry.id.index.0 && !model.is_truncated {
            model.written += 1;
        }
        if self.random.below(3) == 0 {
            self.owner(name).queue();
        }
        Ok(())
    }

    fn roll(&mut self, name: &str) -> Result<(), StorageError> {
        let owner = &self.owners[name];
        if !owner.takes_input() || !owner.log.active_segment_has_records() {
            return Ok(());
        }
        let at = id(owner.log.last().index.0 + 1, owner.term);
        let entry = internal(FrameKind::Roll, at, owner.log.next_offset(), b"");
        self.count("roll");
        self.put(name, entry)
    }

    /// Flushes the queued changes of all logs, as the flusher does.
    fn flush(&mut self) -> Result<(), StorageError> {
        let names: Vec<String> = self.owners.keys().cloned().collect();
        let mut logs = Vec::new();
        let mut routes = Vec::new();
        for name in &names {
            let route = self.choose_route(name);
            let owner = self.owner(name);
            logs.push(LogFlush { log: owner.log.handle(), changes: std::mem::take(&mut owner.queued), route });
            routes.push(route);
        }
        let mut failed: BTreeMap<_, _> = self.store.flush(logs)?.into_iter().collect();
        self.count("flush through the journal");

        for (name, route) in names.iter().zip(routes) {
            if let Some(error) = failed.remove(&self.owners[name].log.id()) {
                self.settle::<()>(name, Err(error))?;
                continue;
            }
            let owner = self.owner(name);
            let is_synced = route != Route::Journal;
            owner.is_unjournalled &= !is_synced;
            let holds_all = is_synced || !(owner.is_os || owner.is_unjournalled);
            let is_whole = is_synced && owner.pending_truncation.is_none();
            let (hard_state, last) = (owner.hard_state, owner.log.last().index.0);
            self.model(name).journalled(hard_state);
            if holds_all {
                self.model(name).flushed_up_to(last);
            }
            if is_whole {
                self.model(name).checkpointed();
            }
            self.carry_out_truncation(name)?;
        }
        Ok(())
    }

    /// Queues the changes of a log, and decides how they are flushed.
    fn choose_route(&mut self, name: &str) -> Route {
        let prefers_segments = self.random.below(if self.is_journal_heavy { 8 } else { 2 }) == 0;
        let owner = self.owner(name);
        owner.queue();
        if owner.is_unjournalled && !owner.is_os && owner.pending_truncation.is_none() {
            self.count("flush of unjournalled entries");
            Route::SegmentsFirst
        } else if prefers_segments && !owner.is_offline && !owner.is_os {
            self.count("flush by segment sync beside the record");
            Route::Segments
        } else {
            Route::Journal
        }
    }

    /// Carries out a truncation whose record is now durable.
    fn carry_out_truncation(&mut self, name: &str) -> Result<(), StorageError> {
        let Some(plan) = self.owner(name).pending_truncation.take() else { return Ok(()) };
        let done = self.owner(name).log.truncate(&plan);
        if let Some(is_done) = self.settle(name, done)? {
            assert!(is_done, "the record is durable and no checkpoint came in between");
        }
        Ok(())
    }

    /// Flushes one log by syncing its segments, and journals the checkpoint.
    fn flush_by_sync(&mut self, name: &str) -> Result<(), StorageError> {
        if !self.owner(name).takes_input() {
            return Ok(());
        }
        self.owner(name).queue();
        let done = self.owner(name).sync();
        if self.settle(name, done)?.is_none() {
            return Ok(());
        }
        let owner = self.owner(name);
        let (hard_state, last) = (owner.hard_state, owner.log.last().index.0);
        let changes = std::mem::take(&mut owner.queued);
        let record = [LogChanges { log: owner.log.id(), changes }];
        self.store.write_journal(&record)?;
        self.count("flush by segment sync");
        let model = self.model(name);
        model.journalled(hard_state);
        model.flushed_up_to(last);
        model.checkpointed();
        Ok(())
    }

    fn change_mode(&mut self, name: &str) -> Result<(), StorageError> {
        let owner = self.owner(name);
        owner.queue();
        owner.is_os = !owner.is_os;
        self.count("change of flush.mode");
        Ok(())
    }

    fn truncate(&mut self, name: &str) -> Result<(), StorageError> {
        let depth = 1 + self.random.below(6);
        let takes_input = self.owner(name).takes_input();
        let model = &self.models[name];
        let last = model.content.len() as u64;
        // Entries in a snapshot are committed and never truncated.
        let kept = model.first.max(model.snapshots.last().unwrap().0);
        if !takes_input || last <= depth || last - depth < kept {
            return Ok(());
        }
        let from = last - depth + 1;
        let plan = self.owner(name).log.plan_truncation(Index(from))?;
        self.model(name).truncate(from);
        let owner = self.owner(name);
        // A new leader's entries differ from the removed ones.
        owner.term += 1;
        if plan.waits_for_record {
            owner.queue();
            owner.queued.push(plan.change());
            owner.pending_truncation = Some(plan);
            self.count("truncation after its record");
            return Ok(());
        }
        let done = owner.log.truncate(&plan);
        if let Some(is_done) = self.settle(name, done)? {
            assert!(is_done, "no checkpoint came in between");
        }
        self.count("truncation");
        if self.random.below(2) == 0 {
            self.owner(name).queue();
        }
        Ok(())
    }

    /// Trims the oldest segments, as retention does.
    fn retain(&mut self, name: &str) -> Result<(), StorageError> {
        let sealed = self.owners[name].log.segments();
        let count = self.random.below(sealed.len().max(1) as u64);
        let Some(keep) = sealed.get(usize::try_from(count).unwrap()) else { return Ok(()) };
        self.count("retention");
        self.trim(name, keep.base_offset)
    }

    /// Moves the log start to any record.
    fn delete_records(&mut self, name: &str) -> Result<(), StorageError> {
        let end = self.owners[name].log.next_offset().0;
        let start = Offset(i64::try_from(self.random.below(end.unsigned_abs() + 1)).unwrap());
        self.count("delete records");
        self.trim(name, start)
    }

    /// Trims segments that the latest snapshot covers.
    fn trim(&mut self, name: &str, log_start: Offset) -> Result<(), StorageError> {
        if !self.owner(name).takes_input() {
            return Ok(());
        }
        let segments = self.owners[name].log.segments();
        let keep_from = self.models[name].snapshots.last().unwrap().next();
        let goes = |pair: &&[highwater_storage::log::SegmentInfo]| {
            pair[0].next_offset <= log_start && pair[1].first_index <= keep_from
        };
        if let Some(last) = segments.windows(2).take_while(goes).last() {
            let model = self.model(name);
            model.first = model.first.max(last[1].first_index.0);
        }
        let removed = self.owner(name).log.trim(log_start, keep_from)?.len();
        (0..removed).for_each(|_| self.count("segment trimmed"));
        Ok(())
    }

    fn vote(&mut self, name: &str) -> Result<(), StorageError> {
        let vote = 1 + self.random.below(3);
        let owner = self.owner(name);
        let state = HardState { term: owner.hard_state.term + 1, vote, commit: owner.log.last().index.0 };
        owner.hard_state = state;
        owner.queued.push(Change::HardState(state));
        self.model(name).hard_states.push(state);
        self.count("hard state");
        Ok(())
    }

    fn snapshot(&mut self, name: &str) -> Result<(), StorageError> {
        let model = self.model(name);
        if model.flushed <= model.snapshots.last().unwrap().0 {
            return Ok(());
        }
        let last = &model.content[usize::try_from(model.flushed).unwrap() - 1];
        let at = last.id;
        let next_offset = match parse(&last.frame).unwrap() {
            Frame::Batch(header, _) => header.next_offset(),
            Frame::Internal { next_offset, .. } => next_offset,
        };
        let stops_here = self.random.below(6) == 0;
        if stops_here {
            self.stop_soon()?;
        }
        let machine = format!("the machine at {}", at.index.0).into();
        let snapshot = Snapshot { id: at, next_offset, membership: "who".into(), machine };
        self.model(name).snapshots.push(at.index);
        self.owner(name).log.handle().save_snapshot(&snapshot, 2)?;
        self.model(name).snapshots = vec![at.index];
        self.count("snapshot");
        Ok(())
    }

    /// Continues the current transfer, or starts one.
    fn continue_transfer(&mut self, name: &str) -> Result<(), StorageError> {
        let Some(mut transfer) = self.transfer.take() else { return self.send(name) };
        for _ in 0..=self.random.below(4) {
            let Some((file, position)) = transfer.incoming.next_missing() else { return self.take_over(transfer) };
            transfer.incoming.receive(&transfer.outgoing.read(file, position, 3_000)?)?;
        }
        self.transfer = Some(transfer);
        Ok(())
    }

    /// Sends a log as of a roll. It may replace any log, even itself, which then has the same files.
    fn send(&mut self, name: &str) -> Result<(), StorageError> {
        self.roll(name)?;
        self.flush_by_sync(name)?;
        self.snapshot(name)?;
        let handle = self.owners[name].log.handle();
        let outgoing = match self.store.start_sending(&handle) {
            // The snapshot is not at a roll, or the log is offline.
            Err(StorageError::Misuse { .. } | StorageError::Poisoned { .. }) => return Ok(()),
            outgoing => outgoing?,
        };
        self.count("send a log");
        let place = usize::try_from(self.random.below(self.owners.len() as u64)).unwrap();
        let other = self.owners.keys().nth(place).unwrap().clone();
        let target = if self.random.below(2) == 0 { name.to_owned() } else { other };
        let manifest = outgoing.manifest().clone();
        let after = self.models[name].as_of(manifest.snapshot.id.index, manifest.files.first());
        let incoming = self.store.start_receiving(&target, manifest)?;
        self.transfer = Some(Transfer { outgoing, incoming, target, after });
        self.count("receive a log");
        Ok(())
    }

    /// Installs the received log, or discards it as if the leader had caught the replica up in the meantime.
    fn take_over(&mut self, transfer: Transfer) -> Result<(), StorageError> {
        let Transfer { outgoing, incoming, target, mut after } = transfer;
        if self.random.below(4) == 0 {
            incoming.discard()?;
            self.count("discard a received log");
            return outgoing.unpin();
        }
        let (before, hard_state) = (self.owners[&target].log.id(), self.owners[&target].hard_state);
        after.hard_states = vec![hard_state];
        self.model(&target).replacement = Some(Box::new(after.clone()));
        let opened = self.store.install_received(incoming, hard_state)?;
        self.late.retain(|(log, _)| *log != before);
        self.models.insert(target.clone(), after);
        self.owners.insert(target, Owner::new(opened));
        self.count("install a received log");
        outgoing.unpin()
    }

    /// Syncs a log as maintenance does, but leaves its checkpoint to be journalled later.
    fn take_checkpoint(&mut self, name: &str) -> Result<(), StorageError> {
        let done = self.owner(name).log.handle().sync();
        let Some(checkpoint) = self.settle(name, done)? else { return Ok(()) };
        self.late.push((self.owners[name].log.id(), checkpoint));
        self.count("sync");
        Ok(())
    }

    /// Journals the checkpoints of earlier syncs.
    fn journal_checkpoints(&mut self) -> Result<(), StorageError> {
        let changes = |(log, checkpoint)| LogChanges { log, changes: vec![Change::Checkpoint(checkpoint)] };
        let record: Vec<LogChanges> = self.late.drain(..).map(changes).collect();
        self.store.write_journal(&record)?;
        (0..record.len()).for_each(|_| self.count("checkpoint, journalled late"));
        Ok(())
    }

    fn maintain(&mut self) -> Result<(), StorageError> {
        self.store.write_back(0);
        for (log, error) in self.store.maintain()? {
            let name = self.owners.iter().find(|(_, owner)| owner.log.id() == log).map(|(name, _)| name.clone());
            self.settle::<()>(&name.expect("it is open"), Err(error))?;
        }
        self.count("maintenance");
        Ok(())
    }

    /// Erases the journal, with enough rounds of maintenance to write the first zeros.
    fn erase_journal(&mut self) -> Result<(), StorageError> {
        self.store.erase_journal_soon();
        (0..4).try_for_each(|_| self.maintain())
    }

    /// Makes a sync of a segment fail.
    fn fail_sync(&mut self, name: &str) -> Result<(), StorageError> {
        let handle = self.owners[name].log.handle();
        if !self.owner(name).takes_input() || handle.unsynced_bytes() == 0 {
            return Ok(());
        }
        self.disk.fail_sync_of(&format!("/{name}/"));
        let done = handle.sync();
        assert!(done.is_err(), "the failed sync returns an error");
        self.settle(name, done)?;
        self.count("failed fsync");
        Ok(())
    }

    /// Loses the unsynced bytes of a log on their way to the device. A sync that hid this would lead to a wrong checkpoint.
    fn fail_write_back(&mut self, name: &str) -> Result<(), StorageError> {
        let handle = self.owners[name].log.handle();
        if !self.owner(name).takes_input() || handle.unsynced_bytes() == 0 {
            return Ok(());
        }
        self.disk.lose_writeback_of(&format!("/{name}/"));
        while self.store.write_back(0) {}
        // The sync succeeds if the file was synced and closed before.
        if self.settle(name, handle.sync())?.is_none() {
            self.count("failed write-back");
        }
        Ok(())
    }

    /// Leaves room for only half an entry.
    fn fill_disk(&mut self, name: &str) -> Result<(), StorageError> {
        if !self.owner(name).takes_input() || self.owners[name].log.last().index.0 == 0 {
            return Ok(());
        }
        let space = self.disk.space(Path::new(ROOT)).unwrap();
        let (at, offset) = (self.owners[name].log.last().index.0 + 1, self.owners[name].log.next_offset());
        let entry = batch(id(at, self.owners[name].term), offset, 1, 3_000, self.clock);
        self.disk.set_capacity(space.total - space.free + 1_500);
        let done = self.put(name, entry);
        self.disk.set_capacity(u64::MAX);
        self.count("disk full");
        done
    }

    /// Restarts the process.
    fn restart(&mut self) -> Result<(), StorageError> {
        self.count("restart");
        self.start(Crash::Kill)
    }

    /// Stops the disk within the next few operations.
    fn stop_soon(&mut self) -> Result<(), StorageError> {
        let last = self.disk.operations() + 1 + self.random.below(12);
        self.disk.stop_at(last.min(self.end.unwrap_or(u64::MAX)));
        Ok(())
    }

    /// Restarts after a crash. The restart may be interrupted too.
    fn restart_after_crash(&mut self) -> Result<(), StorageError> {
        loop {
            let crash = if self.random.below(2) == 0 { Crash::Kill } else { Crash::Power };
            let image = match crash {
                Crash::Kill => self.disk.after_kill(),
                Crash::Power => self.disk.after_power_cut(self.random.draw()),
            };
            self.count(if crash == Crash::Kill { "kill" } else { "power cut" });
            if crash == Crash::Power {
                self.models.values_mut().for_each(Model::power_cut);
            }
            self.disk.restart_from(&image);
            if let Some(end) = self.end {
                self.disk.stop_at(end);
            }
            if self.random.below(3) == 0 {
                self.stop_soon()?;
            }
            match self.start(crash) {
                Err(_) if self.is_restarting() => {}
                done => return done,
            }
        }
    }

    fn start(&mut self, crash: Crash) -> Result<(), StorageError> {
        self.owners.clear();
        self.late.clear();
        self.transfer = None;
        let opened = open(&self.disk, self.random.draw())?;
        self.models = check(&opened, &self.models, crash).unwrap_or_else(|wrong| panic!("after a restart: {wrong}"));
        self.store = opened.store;
        self.owners = owners(opened.logs);
        Ok(())
    }
}

fn owners(logs: Vec<OpenedLog>) -> BTreeMap<String, Owner> {
    logs.into_iter().map(|found| (found.log.name().to_owned(), Owner::new(found))).collect()
}
