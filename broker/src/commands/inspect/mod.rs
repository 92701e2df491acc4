//! `highwater inspect`: shows the contents of a data directory or of one of its files, and finds damage.
//!
//! It opens files read-only, takes no lock and creates nothing. It reads with the same code as a start, and verifies
//! every byte. It also runs recovery in memory, to show what a start would do with each log.

mod entry;
mod finding;
mod journal;
mod line;
mod log;
mod topics;
mod usage;

use std::fs;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, set_hook};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use highwater_node::{IDENTITY_FILE, Identity, NodeError, PROGRESS_FILE, ProgressFile, is_log_name};
use highwater_protocol::ids::Offset;
use highwater_storage::disk::Disk;
use highwater_storage::disk::os::OsDisk;
use highwater_storage::entry::Frame;
use highwater_storage::error::StorageError;
use highwater_storage::inspect::{self, META, Replay, ScratchDisk, SegmentEntry, SegmentReport};

use self::finding::{FileFinding, Severity};
use self::line::{Line, LineWriter};
use self::log::LogDir;
use self::topics::Topics;
use self::usage::{DirectoryUsage, usage};

/// Exit status for damage: durable data that is bad or missing.
const DAMAGED: u8 = 4;
/// Exit status for a log or path that does not exist.
const NOT_FOUND: u8 = 3;

/// Arguments of `inspect`.
#[derive(clap::Args, Clone, Debug)]
pub struct InspectArguments {
    /// Data directory, a log's or the journal's directory in it, or a single file.
    path: PathBuf,
    /// Show only this log of a data directory, named by its directory or as TOPIC-PARTITION.
    #[arg(long, value_name = "NAME")]
    log: Option<String>,
    /// Show only entries with records from this offset on.
    #[arg(long, value_name = "OFFSET")]
    from: Option<i64>,
    /// Show only entries with records below this offset.
    #[arg(long, value_name = "OFFSET")]
    to: Option<i64>,
    /// Show each batch, each internal entry and each record of the journal.
    #[arg(long)]
    entries: bool,
    /// Show the records in the batches as well.
    #[arg(long)]
    records: bool,
    /// Check everything, but print only problems and a summary.
    #[arg(long)]
    verify: bool,
    /// Print one JSON object per line.
    #[arg(long)]
    json: bool,
}

/// Which entries to show.
pub(crate) struct Selection {
    entries: bool,
    records: bool,
    from: Option<i64>,
    to: Option<i64>,
}

/// What has been checked, and the problems found.
#[derive(Default)]
pub(crate) struct Summary {
    findings: Vec<FileFinding>,
    logs: u64,
    segments: u64,
    bytes: u64,
    batches: u64,
    records: u64,
    is_part: bool,
}

/// Why `inspect` failed.
#[derive(Debug, thiserror::Error)]
enum InspectError {
    #[error("{0}")]
    NotFound(String),
    #[error("{0}")]
    Unreadable(String),
    #[error("cannot write to standard output: {0}")]
    Output(#[from] io::Error),
}

/// Runs `inspect`.
pub fn run(arguments: &InspectArguments) -> ExitCode {
    // A panic is reported below in one line, like any other failure.
    set_hook(Box::new(|_| {}));
    let done = catch_unwind(AssertUnwindSafe(|| inspect_path(arguments)));
    let failed = match done {
        Ok(Ok(None)) => return ExitCode::SUCCESS,
        Ok(Ok(Some(damage))) => {
            eprintln!("highwater: {} is damaged at byte {}: {}", damage.path.display(), damage.position, damage.reason);
            return ExitCode::from(DAMAGED);
        }
        Ok(Err(failed)) => failed,
        Err(_) => {
            InspectError::Unreadable(format!("{} contains data that inspect cannot read", arguments.path.display()))
        }
    };
    eprintln!("highwater: {failed}");
    match failed {
        InspectError::NotFound(_) => ExitCode::from(NOT_FOUND),
        InspectError::Unreadable(_) | InspectError::Output(_) => ExitCode::FAILURE,
    }
}

/// Inspects the path in the arguments, and prints the results. Returns the first damage that was found, if any.
fn inspect_path(arguments: &InspectArguments) -> Result<Option<FileFinding>, InspectError> {
    let disk: Arc<dyn Disk> = Arc::new(ScratchDisk::over(Arc::new(OsDisk)));
    let mut out = LineWriter::new(arguments.json, arguments.verify);
    let mut tally = Summary { is_part: arguments.from.is_some() || arguments.to.is_some(), ..Summary::default() };
    dispatch(&disk, arguments, &mut out, &mut tally)?;
    tally.print(&mut out);
    out.finish()?;
    Ok(tally.findings.into_iter().find(|finding| finding.severity == Severity::Damage))
}

fn dispatch(
    disk: &Arc<dyn Disk>,
    arguments: &InspectArguments,
    out: &mut LineWriter,
    tally: &mut Summary,
) -> Result<(), InspectError> {
    let path = &arguments.path;
    let is_dir = match fs::metadata(path) {
        Ok(found) => found.is_dir(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Err(InspectError::NotFound(format!("{} does not exist", path.display())));
        }
        Err(error) => return Err(InspectError::Unreadable(format!("cannot read {}: {error}", path.display()))),
    };
    let shown = Selection {
        entries: arguments.entries || arguments.records || tally.is_part || !is_dir,
        records: arguments.records,
        from: arguments.from,
        to: arguments.to,
    };
    if !is_dir {
        return inspect_file(disk, path, &shown, out, tally);
    }

    let is_data_directory = ["logs", "journal", IDENTITY_FILE].iter().any(|name| path.join(name).exists());
    if is_data_directory {
        let directory = DataDirectory::read(disk, path, out, tally)?;
        return directory.inspect_logs(arguments.log.as_deref(), &shown, out, tally);
    }
    if let Some(log) = &arguments.log {
        let reason = format!("{} is not a data directory, so it has no log {log}", path.display());
        return Err(InspectError::NotFound(reason));
    }
    if path.join(META).exists() || !inspect::segments(disk.as_ref(), path).map_err(unreadable)?.is_empty() {
        return inspect_log_dir(disk, path, &shown, out, tally);
    }
    inspect_journal(disk, path, &shown, out, tally)
}

fn unreadable(error: StorageError) -> InspectError {
    InspectError::Unreadable(error.to_string())
}

/// Inspects a log's directory, together with the journal of its data directory, if there is one.
fn inspect_log_dir(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    shown: &Selection,
    out: &mut LineWriter,
    tally: &mut Summary,
) -> Result<(), InspectError> {
    let dir = fs::canonicalize(dir).unwrap_or_else(|_| dir.to_owned());
    // To the journal, the logs in `kept` are deleted.
    let logs = dir.parent().filter(|parent| parent.ends_with("logs"));
    let root = logs.and_then(Path::parent).filter(|root| root.join("journal").is_dir());
    let is_used = root.is_some_and(|root| usage(root) != DirectoryUsage::Free);
    let replay = match root.map(|root| (root, journal::read(disk, root, is_used))) {
        Some((_, Ok(journal))) => Some(journal.replay),
        // The records can still be saved.
        Some((root, Err(error @ StorageError::WrongJournal { .. }))) => {
            tally.findings.push(FileFinding::of(&error, &root.join("journal")));
            None
        }
        Some((_, Err(error))) => return Err(unreadable(error)),
        None => None,
    };
    tally.is_part = true;
    tally.logs += 1;
    LogDir { disk, dir, topic: None, journal: replay.as_ref(), is_used }.inspect(shown, out, tally);
    Ok(())
}

fn inspect_journal(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    shown: &Selection,
    out: &mut LineWriter,
    tally: &mut Summary,
) -> Result<(), InspectError> {
    let is_used = dir.parent().is_some_and(|root| usage(root) != DirectoryUsage::Free);
    let read = journal::read_files(disk, dir, is_used).map_err(unreadable)?;
    if read.files.is_empty() && read.failed.is_empty() {
        let what = "neither a data directory, nor the directory of a log or the journal";
        return Err(InspectError::Unreadable(format!("{} is {what}", dir.display())));
    }
    journal::print(&read, dir, shown, out);
    journal::findings(&read, dir, 0, &mut tally.findings);
    Ok(())
}

fn inspect_file(
    disk: &Arc<dyn Disk>,
    path: &Path,
    shown: &Selection,
    out: &mut LineWriter,
    tally: &mut Summary,
) -> Result<(), InspectError> {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let looked = match name.rsplit_once('.').map_or(name, |(_, kind)| kind) {
        "log" => log::inspect_segment(disk, path, None, shown, 0, out).map(|read| {
            tally.segment(&read);
            if let Some((position, reason)) = &read.bad {
                tally.findings.push(FileFinding::damage(path, *position, reason.clone()));
            }
        }),
        "index" => inspect::index(disk.as_ref(), path).map(|index| {
            out.line(&index_line(path, &index));
            entry::rows(&index, 1, out);
        }),
        "journal" => inspect::journal_file(disk, path).map(|file| {
            journal::print_file(&file, 0, true, out);
            if let Some(position) = file.torn {
                let reason = "incomplete record: an unfinished write, or damage if a later file continues after it";
                tally.findings.push(FileFinding::new(Severity::Torn, path, position, reason));
            }
        }),
        "snapshot" => log::print_snapshot(disk.as_ref(), path, 0, out),
        "meta" => {
            let dir = path.parent().unwrap_or(Path::new(""));
            inspect::log_id(disk.as_ref(), dir).map(|id| out.line(&Line::new("log", 0).with("id", id.0)))
        }
        IDENTITY_FILE => {
            let dir = path.parent().unwrap_or(Path::new(""));
            identity(disk, dir, Line::new("identity", 0), tally).map(|line| out.line(&line)).unwrap_or_default();
            Ok(())
        }
        _ => {
            let kinds = "a segment (.log), an index, a journal file, a snapshot, log.meta or identity";
            return Err(InspectError::Unreadable(format!(
                "{} is not a file of Highwater's: use {kinds}",
                path.display()
            )));
        }
    };
    if let Err(error) = looked {
        tally.findings.push(FileFinding::of(&error, path));
    }
    Ok(())
}

fn index_line(path: &Path, index: &inspect::IndexReport) -> Line {
    Line::new("index", 0)
        .with("path", path.display().to_string())
        .with("covers", index.covers)
        .with("first_index", index.first_index.0)
        .with("next_index", index.next_index.0)
        .with("base_offset", index.base_offset.0)
        .with("next_offset", index.next_offset.0)
        .with("max_timestamp", index.max_timestamp)
        .with("rows", index.rows.len())
        .with("own_frames", index.own_frames.len())
        .with("terms", index.terms.len())
}

/// Adds a data directory's identity to a line.
fn identity(disk: &Arc<dyn Disk>, root: &Path, line: Line, tally: &mut Summary) -> Option<Line> {
    let path = root.join(IDENTITY_FILE);
    match inspect::atomic(disk.as_ref(), &path)
        .map_err(NodeError::Storage)
        .and_then(|_| Identity::read(disk.as_ref(), root))
    {
        Ok(Some(identity)) => Some(
            line.with("node_id", identity.node_id)
                .with("directory_id", identity.directory_id.to_string())
                .with("cluster_id", identity.cluster_id.to_string()),
        ),
        Ok(None) => Some(line),
        Err(NodeError::Storage(error)) => {
            tally.findings.push(FileFinding::of(&error, &path));
            None
        }
        Err(error) => {
            tally.findings.push(FileFinding::damage(&path, 0, error.to_string()));
            None
        }
    }
}

/// A data directory.
struct DataDirectory<'a> {
    disk: &'a Arc<dyn Disk>,
    root: PathBuf,
    usage: DirectoryUsage,
    journal: Option<inspect::JournalReport>,
}

impl<'a> DataDirectory<'a> {
    fn read(
        disk: &'a Arc<dyn Disk>,
        root: &Path,
        out: &mut LineWriter,
        tally: &mut Summary,
    ) -> Result<Self, InspectError> {
        let usage = usage(root);
        let line = Line::new("directory", 0).with("path", root.display().to_string());
        let line = match usage {
            DirectoryUsage::Free => line.with("in_use", false),
            DirectoryUsage::By(process) => line.with("in_use", true).with("used_by_process", process),
            DirectoryUsage::Unknown => line,
        };
        if let DirectoryUsage::By(process) = usage {
            eprintln!(
                "highwater: {} is in use by process {process}, so this shows no single point in time",
                root.display()
            );
        }
        let bare = Line::new("directory", 0).with("path", root.display().to_string());
        let mut line = identity(disk, root, line, tally).unwrap_or(bare);
        match ProgressFile::read(disk.as_ref(), root).map(|progress| progress.refused()) {
            Ok(None) => {}
            Ok(Some(refusal)) => line = line.with("refused", refusal.name()),
            Err(error) => tally.findings.push(FileFinding::damage(&root.join(PROGRESS_FILE), 0, error.to_string())),
        }
        out.line(&line);
        let dir = root.join("journal");
        let journal = match journal::read(disk, root, usage != DirectoryUsage::Free) {
            Ok(journal) => Some(journal),
            Err(error) => {
                tally.findings.push(FileFinding::of(&error, &dir));
                None
            }
        };
        Ok(Self { disk, root: root.to_owned(), usage, journal })
    }

    fn inspect_logs(
        &self,
        only: Option<&str>,
        shown: &Selection,
        out: &mut LineWriter,
        tally: &mut Summary,
    ) -> Result<(), InspectError> {
        let logs = self.root.join("logs");
        let nothing = Replay::default();
        let replay = self.journal.as_ref().map_or(&nothing, |journal| &journal.replay);
        let names = self.folders(&logs, tally);
        let topics = Topics::read(self.disk, &logs, replay);
        if let Some(journal) = &self.journal
            && only.is_none()
        {
            let dir = journal::dir_of(self.disk, &self.root);
            journal::print(journal, &dir, shown, out);
            journal::findings(journal, &dir, names.len(), &mut tally.findings);
        }
        let mut known = Vec::new();
        for name in &names {
            let topic = topics.name(name);
            if only.is_some_and(|only| only != name && topic.as_deref() != Some(only)) {
                continue;
            }
            tally.logs += 1;
            let dir = logs.join(name);
            if let Ok(id) = inspect::log_id(self.disk.as_ref(), &dir) {
                if known.contains(&id) {
                    let reason = format!("this is a copy: another directory has the same log id {}", id.0);
                    tally.findings.push(FileFinding::damage(&dir.join(META), 0, reason));
                }
                known.push(id);
            }
            self.inspect_log(dir, topic.as_deref(), replay, shown, out, tally);
        }
        match only {
            Some(only) if known.is_empty() && tally.logs == 0 => {
                return Err(InspectError::NotFound(format!(
                    "{} has no log {only}: `highwater inspect {}` lists them",
                    logs.display(),
                    self.root.display()
                )));
            }
            Some(_) => tally.is_part = true,
            // A damaged log.meta has been reported already, and may belong to a log that seems to be missing.
            None if known.len() == names.len() && self.usage == DirectoryUsage::Free => {
                for (id, _) in replay.logs.iter().filter(|(id, log)| !log.is_dropped && !known.contains(id)) {
                    let reason = format!(
                        "the directory of log {} is missing, although the journal has no record of its deletion",
                        id.0
                    );
                    tally.findings.push(FileFinding::damage(&logs, 0, reason));
                }
            }
            None => {}
        }
        Ok(())
    }

    /// Inspects a log. While a node is running, damage counts only if it is found twice.
    fn inspect_log(
        &self,
        dir: PathBuf,
        topic: Option<&str>,
        replay: &Replay,
        shown: &Selection,
        out: &mut LineWriter,
        tally: &mut Summary,
    ) {
        let is_used = self.usage != DirectoryUsage::Free;
        let before = tally.findings.len();
        let damages = tally.damages();
        let folder = LogDir { disk: self.disk, dir: dir.clone(), topic, journal: Some(replay), is_used };
        folder.inspect(shown, out, tally);
        if !is_used || tally.damages() == damages {
            return;
        }
        let Ok(again) = journal::read(self.disk, &self.root, is_used) else { return };
        let mut second = Summary::default();
        let folder = LogDir { disk: self.disk, dir, topic, journal: Some(&again.replay), is_used };
        folder.inspect(shown, &mut LineWriter::new(false, true), &mut second);

        for finding in tally.findings.split_off(before) {
            let is_found_again =
                second.findings.iter().any(|other| other.path == finding.path && other.position == finding.position);
            if finding.severity != Severity::Damage || is_found_again {
                tally.findings.push(finding);
            }
        }
    }

    /// Returns the directories of logs. Reports those that a start would delete.
    fn folders(&self, logs: &Path, tally: &mut Summary) -> Vec<String> {
        let entries = match self.disk.list(logs) {
            Ok(entries) => entries,
            Err(error) => {
                tally.findings.push(FileFinding::damage(logs, 0, format!("cannot list the directory: {error}")));
                return Vec::new();
            }
        };

        let folders = entries.into_iter().filter(|entry| entry.is_dir).map(|entry| entry.name);
        let (leftovers, others) = folders.partition::<Vec<_>, _>(|name| inspect::is_leftover(name));
        for name in leftovers {
            let reason = "a log that was being created or deleted; a start deletes it";
            tally.findings.push(FileFinding::new(Severity::Note, &logs.join(name), 0, reason));
        }

        let mut names = Vec::new();
        for name in others {
            let dir = logs.join(&name);
            if is_log_name(&name) || self.has_files(&dir) {
                names.push(name);
            } else {
                tally.findings.push(FileFinding::new(Severity::Note, &dir, 0, "not a log; a start ignores it"));
            }
        }
        names
    }

    /// Whether a directory contains files, as every log's does.
    fn has_files(&self, dir: &Path) -> bool {
        self.disk.list(dir).is_ok_and(|entries| entries.iter().any(|entry| !entry.is_dir))
    }
}

impl Selection {
    /// Whether only a part of each log is shown.
    pub(crate) fn is_part(&self) -> bool {
        self.from.is_some() || self.to.is_some()
    }

    /// Whether a segment may contain selected offsets. `base` is its base offset, and `behind` is the base offset of
    /// the next segment.
    pub(crate) fn has(&self, base: Option<Offset>, behind: Option<Offset>) -> bool {
        let first = base.unwrap_or(Offset(0)).0;
        let end = behind.map_or(i64::MAX, |behind| behind.0);
        self.from.is_none_or(|from| end > from) && self.to.is_none_or(|to| first < to)
    }

    /// Whether an entry is selected: a batch with records in the range, or an internal entry inside it.
    pub(crate) fn has_entry(&self, entry: &SegmentEntry<'_>) -> bool {
        let (first, end) = match entry.frame {
            Frame::Batch(header, _) => (header.base_offset, header.next_offset().0),
            Frame::Internal { next_offset, .. } => (next_offset.0, next_offset.0.saturating_add(1)),
        };
        self.from.is_none_or(|from| end > from) && self.to.is_none_or(|to| first < to)
    }
}

impl Summary {
    pub(crate) fn segment(&mut self, read: &SegmentReport) {
        self.segments += 1;
        self.bytes += read.length;
        self.batches += read.batches;
        self.records += read.records;
    }

    pub(crate) fn damages(&self) -> usize {
        self.count(Severity::Damage)
    }

    fn count(&self, severity: Severity) -> usize {
        self.findings.iter().filter(|finding| finding.severity == severity).count()
    }

    /// Prints each problem once, and how much was checked.
    fn print(&mut self, out: &mut LineWriter) {
        let mut reported: Vec<FileFinding> = Vec::new();
        for finding in self.findings.drain(..) {
            if !reported.contains(&finding) {
                out.always(&finding.line());
                reported.push(finding);
            }
        }
        self.findings = reported;

        let line = Line::new("summary", 0)
            .with("state", if self.damages() == 0 { "good" } else { "damaged" })
            .with("checked", if self.is_part { "a part" } else { "all" })
            .with("logs", self.logs)
            .with("segments", self.segments)
            .with("segment_bytes", self.bytes)
            .with("batches", self.batches)
            .with("records", self.records)
            .with("damages", self.damages())
            .with("torn", self.count(Severity::Torn))
            .with("notes", self.count(Severity::Note));
        out.always(&line);
    }
}
