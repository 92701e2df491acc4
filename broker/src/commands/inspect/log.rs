//! Inspects one log: its state in the journal, its segments with their index files, its snapshots, and the result of
//! recovery.

use std::io::ErrorKind;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_node::Membership;
use highwater_protocol::ids::{Index, Offset};
use highwater_storage::disk::Disk;
use highwater_storage::error::StorageError;
use highwater_storage::inspect::{self, IndexState, META, RecoveredLog, ReplayedLog, SegmentEntry, SegmentReport};
use highwater_storage::journal::record::{LogId, SegmentPosition};
use serde_json::{Value, json};

use super::entry::{self, checkpoint};
use super::finding::{FileFinding, Severity};
use super::line::{Line, LineWriter};
use super::{Selection, Summary};

/// The directory of a log to inspect.
pub(super) struct LogDir<'a> {
    pub(super) disk: &'a Arc<dyn Disk>,
    pub(super) dir: PathBuf,
    /// The topic, if known.
    pub(super) topic: Option<&'a str>,
    /// The journal's contents, if there is one.
    pub(super) journal: Option<&'a inspect::Replay>,
    pub(super) is_used: bool,
}

/// The journal's and recovery's view of a log, which is needed to classify problems in the log's files.
struct LogContext<'a> {
    replayed: Option<&'a ReplayedLog>,
    recovered: Option<&'a RecoveredLog>,
    is_used: bool,
}

impl LogDir<'_> {
    /// Prints the log, and adds its problems to the summary.
    pub(super) fn inspect(&self, shown: &Selection, out: &mut LineWriter, tally: &mut Summary) {
        let id = inspect::log_id(self.disk.as_ref(), &self.dir);
        let replayed = self.replayed(id.as_ref().ok().copied());
        let recovered = self.recovered(id.as_ref().ok().copied(), &replayed, tally);
        self.print(id.as_ref().ok(), &replayed, recovered.as_ref(), out);
        if let Err(error) = id {
            tally.findings.push(FileFinding::of(&error, &self.dir.join(META)));
        }
        if replayed.as_ref().is_some_and(|log| log.is_dropped) {
            tally.findings.push(FileFinding::new(
                Severity::Note,
                &self.dir,
                0,
                "the log was deleted; a start removes its files",
            ));
            return;
        }
        let before = tally.damages();
        let context = LogContext { replayed: replayed.as_ref(), recovered: recovered.as_ref(), is_used: self.is_used };
        self.inspect_segments(&context, shown, out, tally);
        self.inspect_snapshots(out, tally);
        // Problems found in the files are more precise. This one is for missing files.
        if let Some(damage) = recovered.and_then(|recovered| recovered.damage)
            && tally.damages() == before
        {
            let reason = format!(
                "{}; entries up to index {} were durable, but only those up to {} are good",
                damage.reason, damage.last_durable.index.0, damage.last_good.index.0
            );
            tally.findings.push(FileFinding::damage(&damage.path, damage.position, reason));
        }
    }

    fn replayed(&self, id: Option<LogId>) -> Option<ReplayedLog> {
        let journal = self.journal?;
        Some(journal.logs.get(&id?).cloned().unwrap_or_default())
    }

    fn recovered(
        &self,
        id: Option<LogId>,
        replayed: &Option<ReplayedLog>,
        tally: &mut Summary,
    ) -> Option<RecoveredLog> {
        let journal = self.journal?;
        let replayed = replayed.as_ref().filter(|log| !log.is_dropped)?;
        let all_damaged = journal.all_damaged || journal.sequence == 0;
        let id = id?;
        // Recovery may panic on bytes that have a valid CRC, but were not written by Highwater.
        let run = || inspect::recovered(self.disk, &self.dir, id, replayed, all_damaged);
        match catch_unwind(AssertUnwindSafe(run)) {
            Ok(Ok(recovered)) => return Some(recovered),
            Ok(Err(error)) => self.failed(error, &self.dir, tally),
            Err(_) => tally.findings.push(FileFinding::damage(&self.dir, 0, "recovery fails on this log")),
        }
        None
    }

    fn print(
        &self,
        id: Option<&LogId>,
        replayed: &Option<ReplayedLog>,
        recovered: Option<&RecoveredLog>,
        out: &mut LineWriter,
    ) {
        let name = self.dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let mut line = Line::new("log", 0)
            .within("path", self.dir.display().to_string())
            .with("name", name)
            .with("topic", self.topic)
            .with("id", id.map(|id| id.0));
        if let Some(log) = replayed {
            let state = &log.state;
            line = line
                .with("term", state.hard_state.term)
                .with("vote", state.hard_state.vote)
                .with("commit", state.hard_state.commit)
                .with("checkpoint", checkpoint(&state.checkpoint))
                .with("durable", entry::id(log.durable_watermark()))
                .with("journalled", entry::id(state.last))
                .with("cuts", state.truncations)
                .with("changes_to_replay", log.changes.count());
        }
        if let Some(RecoveredLog { log, damage }) = recovered {
            let start =
                damage.as_ref().map_or_else(|| "good".to_owned(), |damage| format!("damaged: {}", damage.reason));
            line =
                line.with("start", start).with("last", entry::id(log.last())).with("next_offset", log.next_offset().0);
        }
        out.line(&line);
    }

    fn inspect_segments(&self, context: &LogContext<'_>, shown: &Selection, out: &mut LineWriter, tally: &mut Summary) {
        let paths = match inspect::segments(self.disk.as_ref(), &self.dir) {
            Ok(paths) => paths,
            Err(error) => return self.failed(error, &self.dir, tally),
        };
        self.check_first(&paths, tally);
        let mut after: Option<SegmentReport> = None;
        for (number, path) in paths.iter().enumerate() {
            let behind = paths.get(number + 1).and_then(|next| inspect::base_offset(next));
            if out.is_closed() || !shown.has(inspect::base_offset(path), behind) {
                continue;
            }
            if let Some(before) = after.as_ref().filter(|before| context.is_merged(path, before)) {
                let reason = format!(
                    "its remaining records have been merged into {}; a start deletes it",
                    before.path.display()
                );
                tally.findings.push(FileFinding::new(Severity::Note, path, 0, reason));
                continue;
            }
            let before = after.take().filter(|before| match inspect::base_offset(path) {
                Some(base) if base != before.next_offset => {
                    let reason = format!(
                        "gap between segments: offset {} is expected after {}",
                        before.next_offset.0,
                        before.path.display()
                    );
                    tally.findings.push(context.finding(path, 0, before.next_index, reason));
                    false
                }
                _ => true,
            });
            match inspect_segment(self.disk, path, before.as_ref(), shown, 1, out) {
                Ok(read) => {
                    tally.segment(&read);
                    context.check_segment(&read, &mut tally.findings);
                    // After a damaged segment, the next one cannot be checked against it.
                    after = Some(read).filter(|read| read.bad.is_none());
                }
                Err(error) => self.failed(error, path, tally),
            }
        }
        if !shown.is_part() {
            self.check_checkpoint(context, &paths, tally);
        }
    }

    /// Checks that the first segment starts where the newest snapshot ends, or earlier.
    fn check_first(&self, paths: &[PathBuf], tally: &mut Summary) {
        let Some(path) = paths.first() else { return };
        let newest = inspect::newest_snapshot(self.disk.as_ref(), &self.dir).ok().flatten();
        let Ok(first) = inspect::first_index(self.disk.as_ref(), path) else { return };
        if newest.is_some_and(|newest| first.0 > newest.0.saturating_add(1)) {
            let reason = "entries between the newest snapshot and the first segment are missing";
            tally.findings.push(FileFinding::damage(path, 0, reason));
        }
    }

    /// Checks that the segment of the last checkpoint exists.
    fn check_checkpoint(&self, context: &LogContext<'_>, paths: &[PathBuf], tally: &mut Summary) {
        let Some(end) = context.replayed.map(|log| log.state.checkpoint.end) else { return };
        let path = inspect::segment_path(&self.dir, end.base_offset);
        if end.position.0 > 0 && !paths.contains(&path) {
            let reason = format!("the segment is missing; its first {} bytes were synced", end.position.0);
            tally.findings.push(FileFinding::damage(&path, 0, reason));
        }
    }

    fn inspect_snapshots(&self, out: &mut LineWriter, tally: &mut Summary) {
        let paths = match inspect::snapshot_paths(self.disk.as_ref(), &self.dir) {
            Ok(paths) => paths,
            Err(error) => return self.failed(error, &self.dir, tally),
        };
        for path in &paths {
            if let Err(error) = print_snapshot(self.disk.as_ref(), path, 1, out) {
                self.failed(error, path, tally);
            }
        }
    }

    /// Adds an error, unless a running node has deleted the file in the meantime.
    fn failed(&self, error: StorageError, path: &Path, tally: &mut Summary) {
        let is_gone = matches!(&error, StorageError::Io { source, .. } if source.kind() == ErrorKind::NotFound)
            || self.disk.list(&self.dir).is_err_and(|error| error.kind() == ErrorKind::NotFound);
        if !(self.is_used && is_gone) {
            tally.findings.push(FileFinding::of(&error, path));
        }
    }
}

impl LogContext<'_> {
    /// Whether compaction has merged a segment into the previous one.
    fn is_merged(&self, path: &Path, before: &SegmentReport) -> bool {
        let Some(checkpoint) = self.checkpoint() else { return false };
        let Some(base) = inspect::base_offset(path) else { return false };
        base < before.next_offset.min(checkpoint.base_offset)
    }

    /// Adds the problems of a segment and its index.
    fn check_segment(&self, read: &SegmentReport, findings: &mut Vec<FileFinding>) {
        if let Some((position, reason)) = &read.bad {
            findings.push(self.finding(&read.path, *position, read.next_index, reason.clone()));
        } else if let Some(end) = self.checkpoint().filter(|end| end.base_offset == read.base_offset)
            && read.end < end.position.0
        {
            let reason = format!("the file is shorter than the {} bytes that were synced", end.position.0);
            findings.push(FileFinding::damage(&read.path, read.end, reason));
        }
        if let IndexState::Bad { position, reason } = &read.index {
            let reason = format!("{reason}; the node rebuilds it from the segment");
            findings.push(FileFinding::new(Severity::Note, &read.path.with_extension("index"), *position, reason));
        }
    }

    /// Classifies a corrupt or missing entry as damage, as an unfinished write, or as harmless because the journal can
    /// restore it.
    fn finding(&self, path: &Path, position: u64, index: Index, reason: String) -> FileFinding {
        let base = inspect::base_offset(path).unwrap_or(Offset(0));
        let is_synced = self.checkpoint().is_some_and(|end| (base, position) < (end.base_offset, end.position.0));
        let Some(log) = self.replayed else {
            return FileFinding::damage(path, position, reason);
        };
        if is_synced || self.recovered.is_none_or(|recovered| recovered.damage.is_some()) {
            FileFinding::damage(path, position, reason)
        } else if index <= log.state.last.index {
            let reason = format!("{reason}; a start restores this from the journal");
            FileFinding::new(Severity::Note, path, position, reason)
        } else {
            let why = if self.is_used { "a node may be writing it" } else { "a start truncates it" };
            FileFinding::new(Severity::Torn, path, position, format!("{reason}; not acknowledged as durable: {why}"))
        }
    }

    /// Returns the log's last checkpoint.
    fn checkpoint(&self) -> Option<SegmentPosition> {
        self.replayed.map(|log| log.state.checkpoint.end)
    }
}

/// Prints a segment, and its entries if they are selected.
pub(super) fn inspect_segment(
    disk: &Arc<dyn Disk>,
    path: &Path,
    after: Option<&SegmentReport>,
    shown: &Selection,
    depth: usize,
    out: &mut LineWriter,
) -> Result<SegmentReport, StorageError> {
    let read = inspect::segment(disk, path, after, &mut |_| {})?;
    let terms: Vec<Value> = read.terms.iter().map(|(term, ..)| json!(term.0)).collect();
    let state = match &read.bad {
        None => "good".to_owned(),
        Some((position, reason)) => format!("bad from byte {position} on: {reason}"),
    };
    let index = match &read.index {
        IndexState::Absent => "none".to_owned(),
        IndexState::Agrees { covers, rows } => format!("agrees, {rows} rows for {covers} bytes"),
        IndexState::NotCompared { covers } => format!("not compared, covers {covers} bytes"),
        IndexState::Bad { position, reason } => format!("bad at byte {position}: {reason}"),
    };
    let line = Line::new("segment", depth)
        .with("path", path.display().to_string())
        .with("bytes", read.length)
        .with("base_offset", read.base_offset.0)
        .with("next_offset", read.next_offset.0)
        .with("first_index", read.first_index.0)
        .with("next_index", read.next_index.0)
        .with("terms", terms)
        .with("batches", read.batches)
        .with("records", read.records)
        .with("own_frames", read.own_frames)
        .with("max_timestamp", read.max_timestamp)
        .with("state", state)
        .with("index", index);
    out.line(&line);
    if shown.entries {
        inspect::segment(disk, path, after, &mut |found: SegmentEntry<'_>| {
            if shown.has_entry(&found) {
                entry::entry(path, &found, shown.records, depth + 1, out);
            }
        })?;
    }
    Ok(read)
}

/// Prints a snapshot.
pub(super) fn print_snapshot(
    disk: &dyn Disk,
    path: &Path,
    depth: usize,
    out: &mut LineWriter,
) -> Result<(), StorageError> {
    let snapshot = inspect::snapshot(disk, path)?;
    let members = Membership::from_bytes(&snapshot.membership);
    let line = Line::new("snapshot", depth)
        .with("path", path.display().to_string())
        .with("index", snapshot.id.index.0)
        .with("term", snapshot.id.term.0)
        .with("next_offset", snapshot.next_offset.0)
        .with("voters", members.map_or(Value::Null, |members| json!(members.voters)))
        .with("machine_bytes", snapshot.machine.len());
    out.line(&line);
    Ok(())
}
