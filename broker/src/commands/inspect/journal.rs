//! Shows the journal with its files and records, and finds damage in it.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_storage::disk::Disk;
use highwater_storage::error::StorageError;
use highwater_storage::inspect::{self, JournalFile, JournalReport};
use highwater_storage::journal::location::JournalLocation;

use super::Selection;
use super::entry::journal_record;
use super::finding::{FileFinding, Severity};
use super::line::{Line, LineWriter};

/// Attempts to read a consistent journal while another process writes it.
const READS: usize = 5;

/// Reads the journal of a data directory, wherever it is.
pub(super) fn read(disk: &Arc<dyn Disk>, root: &Path, is_used: bool) -> Result<JournalReport, StorageError> {
    let location = JournalLocation::find(disk.as_ref(), root, None)?;
    let journal = read_files(disk, &dir_of(disk, root), is_used)?;
    location.check_reached(journal.replay.sequence)?;
    Ok(journal)
}

/// Reads the journal files of a directory. While a node is writing them, retries until the result is consistent.
///
/// A busy node may reuse a file during every read. Only damage that all reads find is real.
pub(super) fn read_files(disk: &Arc<dyn Disk>, dir: &Path, is_used: bool) -> Result<JournalReport, StorageError> {
    let mut journal = inspect::journal(disk, dir)?;
    let mut earlier_damage = Vec::new();
    for _ in 1..READS {
        if !is_used || is_whole(&journal) {
            break;
        }
        earlier_damage.push(damage_of(&journal));
        journal = inspect::journal(disk, dir)?;
    }

    let is_repeated = |damage: String| earlier_damage.iter().all(|earlier| earlier.contains(&damage));
    journal.failed.retain(|error| is_repeated(error.to_string()));
    journal.replay.gaps.retain(|gap| is_repeated(location(&gap.path, gap.position)));
    Ok(journal)
}

/// Describes each unreadable file and each gap, to compare two reads.
fn damage_of(journal: &JournalReport) -> Vec<String> {
    let gaps = journal.replay.gaps.iter().map(|gap| location(&gap.path, gap.position));
    journal.failed.iter().map(ToString::to_string).chain(gaps).collect()
}

fn location(path: &Path, position: u64) -> String {
    format!("{}:{position}", path.display())
}

/// Returns the directory that contains the journal files of a data directory.
pub(super) fn dir_of(disk: &Arc<dyn Disk>, root: &Path) -> PathBuf {
    match JournalLocation::find(disk.as_ref(), root, None) {
        Ok(location) if location.other_dir().is_some() => location.dir(),
        _ => root.join("journal"),
    }
}

fn is_whole(journal: &JournalReport) -> bool {
    let is_any_damaged = journal.replay.logs.values().any(|log| log.state.is_damaged);
    journal.failed.is_empty() && journal.replay.gaps.is_empty() && !journal.replay.all_damaged && !is_any_damaged
}

/// Prints a journal and its files, and their records if they are selected.
pub(super) fn print(journal: &JournalReport, dir: &Path, shown: &Selection, out: &mut LineWriter) {
    let replay = &journal.replay;
    let records: usize = journal.files.iter().map(|file| file.records.len()).sum();
    let newest = journal.files.iter().flat_map(|file| &file.records).max_by_key(|record| record.sequence);
    let line = Line::new("journal", 0)
        .with("path", dir.display().to_string())
        .with("files", journal.files.len())
        .with("records", records)
        .with("newest_sequence", newest.map(|record| record.sequence))
        .with("needed_from", newest.map(|record| record.needed_from))
        .with("next_lap", replay.next_lap.map(|lap| format!("{lap:#018x}")))
        .with("newest_log", replay.highest_log)
        .with("logs", replay.logs.len());
    out.line(&line);
    for file in &journal.files {
        print_file(file, 1, shown.entries, out);
    }
}

/// Prints one file.
pub(super) fn print_file(file: &JournalFile, depth: usize, with_records: bool, out: &mut LineWriter) {
    let first = file.records.first();
    let last = file.records.last();
    let line = Line::new("journal_file", depth)
        .with("path", file.path.display().to_string())
        .with("bytes", file.length)
        .with("used_bytes", last.map_or(0, |record| record.position + record.length))
        .with("lap", first.map(|record| format!("{:#018x}", record.lap)))
        .with("records", file.records.len())
        .with("first_sequence", first.map(|record| record.sequence))
        .with("last_sequence", last.map(|record| record.sequence))
        .with("unfinished_at", file.torn);
    out.line(&line);
    if with_records {
        file.records.iter().for_each(|record| out.line(&journal_record(&file.path, record, depth + 1)));
    }
}

/// Adds the problems of a journal to `findings`. `logs` is the number of logs that share the journal.
pub(super) fn findings(journal: &JournalReport, dir: &Path, logs: usize, findings: &mut Vec<FileFinding>) {
    for gap in &journal.replay.gaps {
        let reason = match gap.count {
            Some(1) => "a record is missing here before a good one: the logs in it may have lost entries".to_owned(),
            Some(missing) => format!(
                "{missing} records are missing here before a good one: their contents are unknown, and every log may have lost entries"
            ),
            None => "the first record of the newest file is damaged: every log may have lost entries".to_owned(),
        };
        findings.push(FileFinding::damage(&gap.path, gap.position, reason));
    }
    let newest = journal.files.iter().max_by_key(|file| file.records.last().map(|record| record.sequence));
    if let Some((path, position)) = newest.and_then(|file| Some((&file.path, file.torn?))) {
        let reason = "the last record is an unfinished write, which was never acknowledged; a start ignores it";
        findings.push(FileFinding::new(Severity::Torn, path, position, reason));
    }
    if journal.replay.sequence == 0 && logs > 0 {
        let path = journal.files.first().map_or(dir, |file| &file.path);
        findings.push(FileFinding::damage(path, 0, "the journal has no good record, but there are logs"));
    }
    findings.extend(journal.failed.iter().map(|error| FileFinding::of(error, dir)));
}
