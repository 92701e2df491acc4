//! What leaders say about their partitions in the bucket.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_client::admin::{Backup, RemotePartition};
use highwater_text::terminal::escaped;

use super::{FreeBytes, problem};
use crate::health::causes::examples;
use crate::health::{Cause, Problem};
use crate::remote::Remote;
use crate::units::{human_duration, human_size};
use crate::wording;

/// Work that fails is a problem once it is this late. Until then, the next attempt may succeed.
const LATE_IF_FAILING: Duration = Duration::from_secs(10);
/// An upload that does not fail is a problem once its segment has waited this long.
const LATE_UPLOAD: Duration = Duration::from_secs(15 * 60);
/// A backup that does not fail is a problem once it is this much older than two intervals.
const LATE_BACKUP: Duration = Duration::from_secs(5 * 60);
/// The number of objects in the bucket from which a partition gets a warning. From `TOO_MANY_OBJECTS` on it is a
/// problem, and at 100,000 its uploads stop.
const MANY_OBJECTS: i32 = 10_000;
const TOO_MANY_OBJECTS: i32 = 90_000;

pub(super) const BACKUP_ADVICE: &str = "A restore would lose everything since then. Check the bucket and the network to it; `highwater cluster events --level warn` has the failures. A transaction that stays open holds back the backup of its partitions: see `highwater txn list`";

pub(super) fn restoring(remote: &Remote) -> Option<Problem> {
    let restoring: Vec<_> = remote.partitions.values().filter(|partition| partition.is_restoring).collect();
    let mut effects = Vec::new();
    if !restoring.is_empty() {
        effects.push(format!("clients cannot use {} yet", counted(&restoring)));
    }
    let is_unfinished = remote.buckets.values().any(|bucket| bucket.is_restoring);
    if is_unfinished {
        effects.push("groups cannot join or commit yet".to_owned());
    }

    if effects.is_empty() {
        return None;
    }

    let (cause, advice) = match reason(&restoring) {
        Some(why) => (
            format!("a restore is stuck ({why})"),
            "Fix the cause, and the restore resumes automatically. To cancel it, delete the restored topic",
        ),
        None if is_unfinished => (
            "a restore is running".to_owned(),
            "Wait for `highwater restore`. If it was interrupted, run it again. To cancel it, run `highwater backup cancel-restore`",
        ),
        None => (
            "a restore is running".to_owned(),
            "It continues automatically. `highwater topic describe` shows its progress",
        ),
    };
    Some(Problem { kind: Cause::Restoring, ..problem(leaders(&restoring), cause, effects, advice) })
}

/// Returns a problem if segment uploads are late. Uploads that make progress also count as late once a node's upload
/// backlog exceeds its free disk space.
pub(super) fn late_uploads(partitions: &[&RemotePartition], free_bytes: &FreeBytes) -> Option<Problem> {
    let mut bytes_left = free_bytes.clone();
    for partition in partitions.iter().filter(|partition| partition.waiting_for.is_some()) {
        if let Some(Some(bytes)) = bytes_left.get_mut(&partition.leader) {
            *bytes = bytes.saturating_sub(partition.waiting_bytes);
        }
    }

    let mut late = Vec::new();
    for &partition in partitions {
        let lacks_space = matches!(bytes_left.get(&partition.leader), Some(Some(..0)));
        if has_late_upload(partition) || lacks_space {
            late.push(partition);
        }
    }

    let effects = vec![waiting(&late)?];
    let (cause, advice) = match reason(&late) {
        Some(why) => (format!("uploads fail ({why})"), "Fix the cause, and the nodes retry automatically"),
        None => (
            "uploads are far behind".to_owned(),
            "Check the network to the bucket, and remote.log.manager.copy.max.bytes.per.second",
        ),
    };
    Some(problem(leaders(&late), cause, effects, advice))
}

pub(super) fn late_backups(partitions: &[&RemotePartition]) -> Option<Problem> {
    let late: Vec<_> = partitions.iter().copied().filter(|partition| has_late_backup(partition)).collect();
    let longest = late.iter().filter_map(|partition| partition.backup).map(|backup| backup.age_or_wait()).max()?;
    let cause = match reason(&late) {
        Some(why) => format!("backups fail ({why})"),
        None => "backups are far behind".to_owned(),
    };
    let effect = format!("there has been none of {} for up to {}", counted(&late), human_duration(longest));
    Some(problem(leaders(&late), cause, vec![effect], BACKUP_ADVICE))
}

/// Returns a warning about the failures that have not made anything late, such as those of deletions.
pub(super) fn recent_failures(partitions: &[&RemotePartition]) -> Option<String> {
    let mut failed = Vec::new();
    for &partition in partitions {
        if partition.failure.is_none() {
            continue;
        }
        let is_reported = partition.is_restoring || has_late_upload(partition) || has_late_backup(partition);
        if !is_reported {
            failed.push(partition);
        }
    }

    let why = reason(&failed)?;
    Some(escaped(&format!("work in the bucket has failed for {}, and is tried again: {why}", counted(&failed))))
}

/// Returns the partitions that come near the limit of objects, and whether that is urgent.
pub(super) fn many_objects(remote: &Remote) -> Option<(Problem, bool)> {
    let crowded: Vec<_> = remote.partitions.values().filter(|partition| partition.objects >= MANY_OBJECTS).collect();
    let most = crowded.iter().map(|partition| partition.objects).max()?;
    let cause = format!("the bucket has up to {most} objects for each of {}", counted(&crowded));
    let effects = vec!["at 100000, the uploads of a partition stop".to_owned()];
    let advice = "Raise segment.bytes and segment.ms of these topics, or lower their retention";
    Some((problem(leaders(&crowded), cause, effects, advice), most >= TOO_MANY_OBJECTS))
}

/// Returns a warning that names the topics without backups, if backups are on.
pub(super) fn left_out(remote: &Remote) -> Option<String> {
    let has_backups = remote.buckets.values().any(|bucket| bucket.backup_interval.is_some());
    let disabled = remote.partitions.values().filter(|partition| partition.is_copy_disabled);
    let topics: BTreeSet<&str> = disabled.map(|partition| partition.topic.as_str()).collect();
    if !has_backups || topics.is_empty() {
        return None;
    }

    let names = examples(topics.iter().map(|topic| escaped(topic)), ", ");
    let count = wording::count(topics.len(), "topic");
    Some(format!("backups leave out {count} with remote.log.copy.disable=true ({names})"))
}

/// Says how much waits for its upload, if anything does.
pub(super) fn waiting(partitions: &[&RemotePartition]) -> Option<String> {
    let waiting: Vec<_> = partitions.iter().copied().filter(|partition| partition.waiting_for.is_some()).collect();
    let longest = human_duration(waiting.iter().filter_map(|partition| partition.waiting_for).max()?);
    let bytes = human_size(waiting.iter().map(|partition| partition.waiting_bytes).fold(0, i64::saturating_add));
    Some(format!("{bytes} of {} wait, with no upload for up to {longest}, so the disks will fill", counted(&waiting)))
}

pub(super) fn is_late(backup: &Backup, is_failing: bool) -> bool {
    let allowed = if is_failing { backup.interval + LATE_IF_FAILING } else { backup.interval * 2 + LATE_BACKUP };
    backup.age_or_wait() > allowed
}

fn has_late_upload(partition: &RemotePartition) -> bool {
    let allowed = if partition.failure.is_some() { LATE_IF_FAILING } else { LATE_UPLOAD };
    !partition.is_restoring && partition.waiting_for.is_some_and(|waited| waited > allowed)
}

fn has_late_backup(partition: &RemotePartition) -> bool {
    !partition.is_restoring && partition.backup.is_some_and(|backup| is_late(&backup, partition.failure.is_some()))
}

/// Returns the first failure, with its node.
fn reason(partitions: &[&RemotePartition]) -> Option<String> {
    partitions.iter().find_map(|partition| Some(format!("node {}: {}", partition.leader, partition.failure.as_ref()?)))
}

fn leaders(partitions: &[&RemotePartition]) -> Vec<i32> {
    Vec::from_iter(partitions.iter().map(|partition| partition.leader).collect::<BTreeSet<_>>())
}

/// Counts sorted partitions and names a few, as in "3 partitions (orders 0-1, refunds 4)".
fn counted(partitions: &[&RemotePartition]) -> String {
    let mut by_topic: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        by_topic.entry(&partition.topic).or_default().push(partition.partition);
    }
    let names = by_topic.iter().map(|(topic, indexes)| format!("{topic} {}", wording::ranges(indexes)));
    format!("{} ({})", wording::count(partitions.len(), "partition"), examples(names, ", "))
}
