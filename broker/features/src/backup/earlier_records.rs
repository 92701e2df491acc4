//! Finds the earlier backup with most of the records that a trim or retention had deleted before the chosen one.
//!
//! A partition may have thousands of manifests. Their starts and ends only rise, so two of them limit what any in between can have.

use std::collections::BTreeMap;
use std::ops::Range;

use highwater_common::wording::{count, ranges};
use highwater_node::bucket::Bucket;
use highwater_node::tiering::{BackupName, Contents, RestorePoint, SavedManifest};

use super::report::time;

/// An earlier backup of a partition, with records that were deleted before the backup that is being restored.
pub(super) struct EarlierBackup {
    /// How many of this backup's offsets are below the log start of the backup that is being restored.
    records: i64,
    /// The values of `--at` that select this backup.
    times_ms: Range<i64>,
}

/// Searches a partition's earlier backups for the one with the most records below `log_start`, reading at most `reads`
/// manifests. Unreadable manifests are skipped, so that they do not block the restore.
pub(super) async fn search(
    bucket: &dyn Bucket,
    contents: &Contents,
    point: RestorePoint,
    log_start: i64,
    reads: usize,
) -> Option<EarlierBackup> {
    if log_start == 0 {
        return None;
    }
    let chosen = contents.choose(point)?;
    let mut names: Vec<BackupName> =
        contents.manifests.range(..chosen).filter(|name| !name.is_reused()).copied().collect();

    let mut offsets = BTreeMap::new();
    for _ in 0..reads {
        let Some(position) = next_position(&offsets, names.len()) else { break };
        let deleted = match SavedManifest::read(bucket, contents.folder, names[position]).await {
            Ok(Some(saved)) => saved.log_start..saved.next_offset.min(log_start),
            Ok(None) | Err(_) => 0..0,
        };
        offsets.insert(position, deleted);
    }

    let (records, position) = best(&offsets).filter(|(records, _)| *records > 0)?;
    names.push(chosen);
    let replaced_at_ms = names[position + 1..].iter().map(|name| name.time_ms).min()?;
    let times_ms = names[position].time_ms..replaced_at_ms;
    (!times_ms.is_empty()).then_some(EarlierBackup { records, times_ms })
}

/// Returns report lines with the `--at` times that select the earlier backups of a topic's partitions. Usually one time
/// fits all partitions.
pub(super) fn describe(topic: &str, mut backups: Vec<(i32, &EarlierBackup)>) -> Vec<String> {
    let mut lines = Vec::new();
    while let Some(at_ms) = backups.iter().map(|(_, backup)| backup.times_ms.end - 1).min() {
        let mut partitions = Vec::new();
        let mut records = 0;
        for (partition, backup) in backups.extract_if(.., |(_, backup)| backup.times_ms.contains(&at_ms)) {
            partitions.push(partition);
            records += backup.records;
        }
        let records = count(records, "record");
        lines.push(format!("{topic} [{}]: {records} with --at {at_ms} ({})", ranges(&partitions), time(at_ms)));
    }
    lines
}

/// Returns the size of the largest range in `offsets`, and the position of the manifest that has it. The last manifest
/// wins a tie.
fn best(offsets: &BTreeMap<usize, Range<i64>>) -> Option<(i64, usize)> {
    offsets.iter().map(|(position, deleted)| (deleted.end - deleted.start, *position)).max()
}

/// Returns the position of the manifest that the search reads next: the first, the last, and then the middle of the
/// unread range that may have the most deleted records. Returns `None` if no unread manifest can be better.
fn next_position(offsets: &BTreeMap<usize, Range<i64>>, manifests: usize) -> Option<usize> {
    let ends = [0, manifests.checked_sub(1)?];
    if let Some(end) = ends.into_iter().find(|end| !offsets.contains_key(end)) {
        return Some(end);
    }

    let mut most = best(offsets)?;
    let mut next = None;
    for ((&left, older), (&right, newer)) in offsets.iter().zip(offsets.iter().skip(1)) {
        let middle = left.midpoint(right);
        let records = newer.end - older.start;
        if middle > left && records > 0 && (records, middle) > most {
            most = (records, middle);
            next = Some(middle);
        }
    }
    next
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_backup_before_a_wrong_retention_is_found_among_those_of_a_day() {
        let deleted =
            |minute: i64| if minute <= 700 { minute / 60..10_000 + minute } else { 9_999 + minute..10_000 + minute };
        let mut offsets = BTreeMap::new();
        while let Some(position) = next_position(&offsets, 1440) {
            offsets.insert(position, deleted(i64::try_from(position).unwrap()));
        }
        assert_eq!(best(&offsets), Some((10_689, 700)));
        assert!(offsets.len() < 20, "{offsets:?}");
    }
}
