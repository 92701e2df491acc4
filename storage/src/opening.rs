//! Opens the logs of a data directory at startup.
//!
//! One unreadable log must not keep the others from starting, and thousands of logs must not cost one fsync each. So
//! logs are recovered independently and in parallel, and many are made durable by one sync of the file system. A log
//! that fails goes offline.
//!
//! Invariant: the journal's copy of a log's entries is dropped only once its segments are durable. Otherwise the new
//! journal repeats those entries (safety rules 6 and 7).

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use crate::compaction::TEMPORARY_SEGMENT;
use crate::damage::Damage;
use crate::disk::{Disk, DiskFile, OpenMode, remove_if_there};
use crate::error::{Context, StorageError};
use crate::journal::record::{Boot, HardState, LogId};
use crate::journal::{InitialJournalState, LogState, Replay, ReplayedLog};
use crate::log::Log;
use crate::log_dir;
use crate::open_files::OpenFiles;
use crate::parallel::map_in_parallel;
use crate::recovery::{self, RecoveredLog};
use crate::shared_log::{AllLogs, State};

/// A log after recovery.
pub struct OpenedLog {
    /// The log.
    pub log: Log,
    /// Raft's hard state.
    pub hard_state: HardState,
    /// The boot since which entries may have been acknowledged before they were synced. After another boot they may be
    /// gone.
    pub unsynced_since: Option<Boot>,
    /// Why the log is offline, if it is.
    pub damage: Option<Damage>,
}

/// What startup has found so far.
pub(crate) struct Opening<'a> {
    files: &'a Arc<OpenFiles>,
    logs_dir: &'a Path,
    all_logs: &'a AllLogs,
    /// What the journal holds of logs that are not recovered yet.
    replay: &'a mut Replay,
    pub(crate) logs: Vec<OpenedLog>,
    /// Directories that belong to no log.
    pub(crate) unknown_dirs: Vec<String>,
    states: BTreeMap<LogId, LogState>,
}

/// Makes the recovered logs durable. Syncs the whole file system once if `witness` is given and that succeeds, because
/// syncing each log would take most of the startup time.
fn make_all_durable(
    disk: &dyn Disk,
    recovered: Vec<Result<RecoveredLog, StorageError>>,
    witness: Option<&dyn DiskFile>,
) -> Vec<Result<RecoveredLog, StorageError>> {
    let logs: Vec<&RecoveredLog> = recovered.iter().flatten().collect();
    let is_synced = witness.is_some_and(|witness| sync_together(disk, &logs, witness));

    // A failed sync of the file system does not say which log it hit. Then each log is written and synced on its own.
    let results = map_in_parallel(disk.parallel_syncs(), &logs, |log| {
        if is_synced {
            log.mark_durable();
            return Ok(());
        }
        log.make_durable()
    });

    let mut results = results.into_iter();
    let mut durable = Vec::new();
    for log in recovered {
        durable.push(match log {
            Ok(log) => results.next().expect("each recovered log has a result").map(|()| log),
            Err(error) => Err(error),
        });
    }
    durable
}

/// Writes the tails of all logs again, then syncs their file system (safety rule 7). Returns whether all of it worked.
fn sync_together(disk: &dyn Disk, logs: &[&RecoveredLog], witness: &dyn DiskFile) -> bool {
    let written = map_in_parallel(disk.parallel_syncs(), logs, |log| log.rewrite_tail());
    if written.iter().any(Result::is_err) {
        return false;
    }
    if planted!(TailNotSynced) {
        return true;
    }
    witness.sync_file_system().is_ok()
}

impl<'a> Opening<'a> {
    /// Recovers every log in `logs_dir` and deletes leftovers there.
    pub(crate) fn recover_all(
        files: &'a Arc<OpenFiles>,
        logs_dir: &'a Path,
        is_log: fn(&str) -> bool,
        all_logs: &'a AllLogs,
        replay: &'a mut Replay,
    ) -> Result<Self, StorageError> {
        let disk = files.disk().as_ref();

        // Interrupted transfers are finished or deleted before the logs are listed. The journal mentions a received log
        // only once it has replaced another (safety rule 11).
        let is_installed = |id| {
            if planted!(ReceivedCounts) {
                return true;
            }
            replay.logs.get(&id).is_some_and(|known| !known.is_dropped)
        };
        log_dir::clean_up(disk, logs_dir, is_log, is_installed)?;

        let dirs = disk.list(logs_dir).context("list", logs_dir)?.into_iter().filter(|entry| entry.is_dir);
        let (dirs, unknown_dirs): (Vec<_>, Vec<_>) = dirs.partition(|entry| is_log(&entry.name));
        let unknown_dirs = unknown_dirs.into_iter().map(|entry| entry.name).collect();
        for entry in &dirs {
            // Do this before any write: the file may have filled the disk. If it cannot be deleted, the next compaction
            // does so.
            drop(remove_if_there(disk, &logs_dir.join(&entry.name).join(TEMPORARY_SEGMENT)));
        }

        let mut opening =
            Self { files, logs_dir, all_logs, replay, logs: Vec::new(), unknown_dirs, states: BTreeMap::new() };
        let mut named = Vec::new();
        let mut unnamed = Vec::new();
        for entry in dirs {
            match log_dir::id(disk, &logs_dir.join(&entry.name)) {
                Ok(id) => named.push((entry.name, id)),
                Err(error) => unnamed.push((entry.name, error)),
            }
        }

        // Logs with an id come first, so that the highest id in use is known below.
        unnamed.extend(opening.open(named)?);
        for (name, error) in unnamed {
            // Use an id that the journal does not know, so that nothing done to this log affects another.
            opening.replay.highest_log += 1;
            let id = LogId(opening.replay.highest_log);
            opening.add_offline(&name, id, error);
        }

        // The new journal does not mention deleted logs, so their directories must not come back (safety rule 6).
        disk.sync_dir(logs_dir).context("sync the directory", logs_dir)?;
        Ok(opening)
    }

    /// Recovers the logs in the directories `dirs`. Returns the directories that it skipped because another one has the
    /// same log id, each with an error.
    fn open(&mut self, dirs: Vec<(String, LogId)>) -> Result<Vec<(String, StorageError)>, StorageError> {
        let disk = self.files.disk().as_ref();
        let mut known = BTreeMap::new();
        let mut kept = Vec::new();
        let mut copies = Vec::new();
        for (name, id) in dirs {
            self.replay.highest_log = self.replay.highest_log.max(id.0);
            if self.replay.logs.get(&id).is_some_and(|replayed| replayed.is_dropped) {
                log_dir::delete(disk, self.logs_dir, &name)?;
            } else if let Some(other) = known.get(&id) {
                let reason = format!(
                    "this is a copy: the directory {other} has the same log id {}; move one of them away",
                    id.0
                );
                let meta = self.logs_dir.join(&name).join(log_dir::META);
                copies.push((name, StorageError::corrupt(&meta, 0, reason)));
            } else {
                known.insert(id, name.clone());
                kept.push((name, id));
            }
        }

        // Opened before anything is written, so that its sync reports every later write-back failure.
        let witness = match kept.first() {
            Some((name, _)) if kept.len() >= disk.min_files_for_bulk_sync() => {
                disk.open(&self.logs_dir.join(name).join(log_dir::META), OpenMode::Read).ok()
            }
            _ => None,
        };

        let replay = &*self.replay;
        let nothing = ReplayedLog::default();
        let recovered = map_in_parallel(disk.parallel_syncs(), &kept, |(name, id)| {
            let replayed = replay.logs.get(id).unwrap_or(&nothing);
            let dir = self.logs_dir.join(name);
            recovery::recover_unsynced(self.files, &dir, *id, name, replayed, replay.all_damaged, self.all_logs)
        });
        let recovered = make_all_durable(disk, recovered, witness.as_deref());

        // A log's journalled entries are dropped only if its segments are durable. Otherwise the new journal repeats
        // them (safety rule 6).
        for ((name, id), recovered) in kept.into_iter().zip(recovered) {
            match recovered {
                Ok(recovered) => {
                    debug_assert!(
                        recovered.damage.is_some() || recovered.log.handle().unsynced_bytes() == 0,
                        "{name} was recovered, but is not durable (safety rule 7)"
                    );
                    self.replay.logs.remove(&id);
                    self.states.insert(id, recovered.state);
                    let LogState { hard_state, unsynced_since, .. } = recovered.state;
                    self.logs.push(OpenedLog {
                        log: recovered.log,
                        hard_state,
                        unsynced_since,
                        damage: recovered.damage,
                    });
                }
                Err(error) => self.add_offline(&name, id, error),
            }
        }
        Ok(copies)
    }

    /// Adds a log as offline and leaves its files unchanged.
    fn add_offline(&mut self, name: &str, id: LogId, error: StorageError) {
        let dir = self.logs_dir.join(name);
        let durable = self.replay.logs.get(&id).map(ReplayedLog::durable_watermark).unwrap_or_default();
        let damage = Damage::unreadable(&dir, error, durable);
        let log = Log::new(self.files, id, &dir, name, self.all_logs, State::empty(self.files, self.all_logs, &dir));
        log.poison(&damage);
        self.logs.push(OpenedLog { log, hard_state: HardState::default(), unsynced_since: None, damage: Some(damage) });
    }

    /// Returns what the first record of the new journal must contain, because no earlier record is ever read again.
    pub(crate) fn initial_journal_state(&mut self) -> Result<InitialJournalState, StorageError> {
        let mut carried = InitialJournalState {
            states: std::mem::take(&mut self.states),
            changes: BTreeMap::new(),
            missing: Vec::new(),
        };
        let all_damaged = self.replay.all_damaged;
        for (id, replayed) in self.replay.logs.iter().filter(|(_, replayed)| !replayed.is_dropped) {
            let is_damaged = replayed.state.is_damaged || all_damaged;
            carried.states.insert(*id, LogState { last: replayed.durable_watermark(), is_damaged, ..replayed.state });
            if !replayed.changes.is_empty() {
                carried.changes.insert(*id, replayed.changes.to_repeat()?);
            }
            if self.logs.iter().all(|opened| opened.log.id() != *id) {
                carried.missing.push(*id);
            }
        }
        Ok(carried)
    }
}
