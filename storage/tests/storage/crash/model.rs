//! The expected state of all logs after a crash, and the comparison with the actual one.
//!
//! Entries acknowledged with `acks=all` and `flush.mode=fsync` survive every crash. Entries acknowledged from the page
//! cache (`acks=1`, `flush.mode=os`) survive a kill; a power cut may remove some of the newest ones, but no others.
//! What remains belongs to a single history of the log: the one before a truncation that was not durable, or the one
//! after it.

use std::collections::BTreeMap;

use highwater_protocol::ids::Index;
use highwater_storage::entry::LogEntry;
use highwater_storage::journal::record::HardState;
use highwater_storage::log::Log;
use highwater_storage::store::{OpenedLog, OpenedStore};
use highwater_storage::transfer::TransferFile;

use crate::common::entries;

/// The expected state of all logs, by name.
pub(crate) type Models = BTreeMap<String, Model>;

/// The kinds of crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Crash {
    /// The process is killed.
    Kill,
    /// The power fails.
    Power,
}

/// Whether a log exists.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(crate) enum Presence {
    #[default]
    BeingCreated,
    Exists,
    BeingDeleted,
    Deleted,
}

/// The expected state of a log.
#[derive(Clone, Default)]
pub(crate) struct Model {
    /// The log's entries once the current step is complete, from index 1 on and including trimmed ones.
    pub(crate) content: Vec<LogEntry>,
    /// Entries that the log may have instead, while a truncation is not durable.
    before_truncations: Vec<Vec<LogEntry>>,
    /// The last durable index.
    pub(crate) flushed: u64,
    /// The last index whose append has returned, without entries after a truncation that follows the last checkpoint.
    pub(crate) written: u64,
    /// Whether there was a truncation since the last checkpoint. Replay then removes what follows it.
    pub(crate) is_truncated: bool,
    /// The log begins at this index or an earlier one.
    pub(crate) first: u64,
    pub(crate) hard_states: Vec<HardState>,
    pub(crate) snapshots: Vec<Index>,
    pub(crate) presence: Presence,
    /// The expected state if a received log has replaced this one.
    pub(crate) replacement: Option<Box<Self>>,
}

impl Model {
    pub(crate) fn being_created() -> Self {
        Self { hard_states: vec![HardState::default()], snapshots: vec![Index(0)], ..Self::default() }
    }

    /// Notes a durable record with all its changes except entries.
    pub(crate) fn journalled(&mut self, hard_state: HardState) {
        self.before_truncations.clear();
        self.hard_states = vec![hard_state];
    }

    pub(crate) fn flushed_up_to(&mut self, index: u64) {
        self.flushed = self.flushed.max(index.min(self.content.len() as u64));
    }

    /// Notes a durable checkpoint of everything flushed.
    pub(crate) fn checkpointed(&mut self) {
        self.written = self.written.max(self.flushed);
        self.is_truncated = false;
    }

    pub(crate) fn truncate(&mut self, from: u64) {
        self.before_truncations.push(self.content.clone());
        self.content.truncate(usize::try_from(from - 1).unwrap());
        self.flushed = self.flushed.min(from - 1);
        self.written = self.written.min(from - 1);
        self.is_truncated = true;
    }

    /// Notes a power cut: a kill during the next start leaves no more than the power cut did.
    pub(crate) fn power_cut(&mut self) {
        self.written = self.written.min(self.flushed);
    }

    /// Returns the expected state of a replica that received this log by transfer, up to an entry and from a file on.
    pub(crate) fn as_of(&self, last: Index, first: Option<&TransferFile>) -> Self {
        Self {
            content: self.content[..usize::try_from(last.0).unwrap()].to_vec(),
            flushed: last.0,
            written: last.0,
            first: first.map_or(last.next(), |file| file.first_index).0,
            snapshots: vec![last],
            presence: Presence::Exists,
            ..Self::default()
        }
    }

    /// The expected state of a log from now on, as it was found.
    fn of(opened: &OpenedLog, content: Vec<LogEntry>, snapshot: Index) -> Self {
        let length = content.len() as u64;
        Self {
            flushed: length,
            written: length,
            content,
            first: opened.log.segments().first().map_or(snapshot.next(), |segment| segment.first_index).0,
            hard_states: vec![opened.hard_state],
            snapshots: vec![snapshot],
            presence: Presence::Exists,
            ..Self::default()
        }
    }
}

/// Compares opened logs with the expected state. Returns the state expected from now on.
pub(crate) fn check(opened: &OpenedStore, models: &Models, crash: Crash) -> Result<Models, String> {
    let mut found: BTreeMap<&str, &OpenedLog> = opened.logs.iter().map(|found| (found.log.name(), found)).collect();
    let mut after = BTreeMap::new();
    for (name, model) in models {
        let model = match found.remove(name.as_str()) {
            None => {
                ensure!(model.presence != Presence::Exists, "{name}: the log is missing");
                Model { presence: Presence::Deleted, ..Model::default() }
            }
            Some(found) => check_either(found, model, crash).map_err(|wrong| format!("{name}: {wrong}"))?,
        };
        after.insert(name.clone(), model);
    }
    ensure!(found.is_empty(), "logs that were never created: {:?}", found.keys());
    Ok(after)
}

/// Counts entries that were acknowledged from the page cache and lost in a power cut.
pub(crate) fn lost(before: &Models, after: &Models) -> u64 {
    let lost = |(name, model): (&String, &Model)| {
        let written = model.written.max(model.flushed);
        after.get(name).map_or(0, |after| written.saturating_sub(after.content.len() as u64))
    };
    before.iter().filter(|(_, model)| model.presence == Presence::Exists).map(lost).sum()
}

/// Accepts the log itself, or the one that was about to replace it.
fn check_either(found: &OpenedLog, model: &Model, crash: Crash) -> Result<Model, String> {
    check_log(found, model, crash).or_else(|wrong| match &model.replacement {
        Some(after) => check_log(found, after, crash).map_err(|other| format!("{wrong}; and not replaced: {other}")),
        None => Err(wrong),
    })
}

fn check_log(found: &OpenedLog, model: &Model, crash: Crash) -> Result<Model, String> {
    ensure!(model.presence != Presence::Deleted, "the deleted log is back");
    if let Some(damage) = &found.damage {
        return Err(format!("an intact log counts as damaged: {damage}"));
    }
    let content = check_entries(&found.log, model, crash)?;
    let (states, state) = (&model.hard_states, found.hard_state);
    ensure!(states.contains(&state), "hard state {state:?} is not one of {states:?}");
    let snapshot = found.log.load_snapshot(Index(u64::MAX)).map_err(|error| error.to_string())?;
    let snapshot = snapshot.ok_or("it has no snapshot")?.id.index;
    ensure!(model.snapshots.contains(&snapshot), "snapshot {snapshot:?} is not one of {:?}", model.snapshots);
    Ok(Model::of(found, content, snapshot))
}

/// Checks that all entries belong to one history and that no acknowledged one is missing.
fn check_entries(log: &Log, model: &Model, crash: Crash) -> Result<Vec<LogEntry>, String> {
    let entries = entries(log);
    let first = entries.first().map_or(1, |entry| entry.id.index.0);
    ensure!(first <= model.first.max(1), "the log begins at {first}, but should begin at {} or earlier", model.first);
    let last = log.last().index.0;
    ensure!(last >= model.flushed, "the log ends at {last}, but {} was flushed", model.flushed);
    let survives_kill = crash == Crash::Power || last >= model.written;
    ensure!(survives_kill, "the log ends at {last} after a kill, but {} was written", model.written);
    let is_of = |history: &&Vec<LogEntry>| {
        let from = usize::try_from(first - 1).unwrap();
        history.get(from..from + entries.len()) == Some(&entries[..])
    };
    let Some(history) = std::iter::once(&model.content).chain(&model.before_truncations).find(is_of) else {
        let show = |entries: &[LogEntry]| -> Vec<_> { entries.iter().map(|e| (e.id.index.0, e.id.term.0)).collect() };
        let known: Vec<_> = model.before_truncations.iter().map(|history| show(history)).collect();
        return Err(format!("{:?} is not part of {:?} or {known:?}", show(&entries), show(&model.content)));
    };
    Ok(history[..usize::try_from(last).unwrap()].to_vec())
}
