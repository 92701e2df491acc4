//! What nodes say about the bucket as a whole.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_client::admin::{BucketOwner, NodeBucket};
use highwater_text::terminal::escaped;

use super::partitions::{BACKUP_ADVICE, is_late, waiting};
use super::{named, problem};
use crate::health::Problem;
use crate::health::causes::examples;
use crate::remote::Remote;
use crate::units::human_duration;

/// How long a failed read from the bucket counts as a problem. A consumer that still needs the records fails again
/// within this time.
const READ_FAILURE_COUNTS: Duration = Duration::from_secs(60);
const TAKE_OVER: &str = "`highwater backup take-over` stops the uploads and backups of the other cluster: run it only on the cluster that you are keeping";

/// Why a node changes nothing in the bucket.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    NoBucket,
    Unusable,
    NoOwner,
    /// The bucket's owner has this cluster's id but an unknown token, as when one of two clusters was started from a
    /// copy of the other's disks.
    CopiedDisks,
    DamagedOwner,
    /// The cluster with this id has taken over the bucket.
    TakenOver(String),
}

/// Returns one problem for all nodes with the same fault.
pub(super) fn faults(remote: &Remote, cluster_id: &str) -> Vec<Problem> {
    let mut by_fault: BTreeMap<Fault, Vec<i32>> = BTreeMap::new();
    for (node, bucket) in &remote.buckets {
        if let Some(fault) = fault_of(bucket, cluster_id) {
            by_fault.entry(fault).or_default().push(*node);
        }
    }
    by_fault.into_iter().map(|(fault, nodes)| describe(remote, cluster_id, fault, nodes)).collect()
}

fn fault_of(bucket: &NodeBucket, cluster_id: &str) -> Option<Fault> {
    if bucket.url.is_none() {
        return Some(Fault::NoBucket);
    }
    if bucket.problem.is_some() {
        return Some(Fault::Unusable);
    }
    match bucket.owner {
        BucketOwner::Missing => Some(Fault::NoOwner),
        BucketOwner::Foreign(Some(id)) if id.to_string() == cluster_id => Some(Fault::CopiedDisks),
        BucketOwner::Foreign(Some(id)) => Some(Fault::TakenOver(id.to_string())),
        BucketOwner::Foreign(None) => Some(Fault::DamagedOwner),
        _ => None,
    }
}

fn describe(remote: &Remote, cluster_id: &str, fault: Fault, nodes: Vec<i32>) -> Problem {
    let who = named(&nodes);
    let first = &remote.buckets[&nodes[0]];
    let url = first.url.as_deref().unwrap_or_default();
    let (cause, advice) = match fault {
        Fault::NoBucket => (
            format!("remote.bucket is not set on {who}"),
            "Give all nodes the same bucket, and restart them one by one if it is in their own configuration"
                .to_owned(),
        ),
        Fault::Unusable => (
            format!("{who} cannot use the bucket {url} ({})", first.problem.as_deref().unwrap_or_default()),
            "Fix the cause, and the nodes retry automatically. If the bucket is lost, set remote.bucket to its copy or to a new one".to_owned(),
        ),
        Fault::NoOwner => (
            format!("{who} cannot find {cluster_id}/owner in the bucket {url}"),
            format!(
                "Check that the folder is mounted and shared by all nodes, and that remote.bucket does not name another bucket than before. If the object was deleted, or the old bucket is lost, a take-over writes it again, and the nodes upload what their disks have. {TAKE_OVER}"
), ), Fault::CopiedDisks => (
            format!("for {who}, another cluster with the same id owns the bucket {url}"),
            format!(
                "One of the two was started from a copy of the other's disks or by recover-cluster, or this bucket is an old copy. If two are running, stop one. The backup may be newer than these disks: `highwater backup list` on new nodes shows its time. {TAKE_OVER}"
            ),
        ),
        Fault::DamagedOwner => (
            format!("for {who}, {cluster_id}/owner in the bucket {url} is damaged"),
            format!("If no other cluster uses these objects, a take-over writes it again. {TAKE_OVER}"),
        ),
        Fault::TakenOver(other) => (
            format!("for {who}, cluster {other} owns the bucket {url}"),
            format!(
                "It was restored from this one, and has taken over. If that was intended, move the clients there, and stop this cluster. If it was a test restore, stop it now, and then take the bucket back on this cluster. Otherwise its retention deletes tiered records of this cluster after its remote.delete.delay.ms. {TAKE_OVER}"
            ),
        ),
    };

    let led: Vec<_> = remote.partitions.values().filter(|partition| nodes.contains(&partition.leader)).collect();
    let mut effects: Vec<String> = waiting(&led).into_iter().collect();
    if led.iter().any(|partition| partition.is_tiered) && effects.is_empty() {
        effects.push("tiered topics upload nothing, so the disks will fill".to_owned());
    }
    if remote.buckets.values().any(|bucket| bucket.backup_interval.is_some()) {
        effects.push("backups have stopped there".to_owned());
    }
    if nodes.iter().any(|node| recent_read_failure(&remote.buckets[node]).is_some()) {
        effects.push("reads of old records fail".to_owned());
    }
    problem(nodes, cause, effects, &advice)
}

pub(super) fn different_buckets(remote: &Remote) -> Option<Problem> {
    let mut by_url: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (node, bucket) in &remote.buckets {
        if let Some(url) = &bucket.url {
            by_url.entry(url.trim_end_matches('/')).or_default().push(*node);
        }
    }
    if by_url.len() <= 1 {
        return None;
    }

    let each = examples(by_url.iter().map(|(url, nodes)| format!("{}: {url}", named(nodes))), "; ");
    let effects = vec!["a node cannot read what the others have uploaded".to_owned()];
    let advice = "Give all nodes the remote.bucket that has the records";
    Some(problem(Vec::new(), format!("nodes have different buckets ({each})"), effects, advice))
}

/// Checks the backup of the cluster's state, unless the controller is among the nodes `at_fault`.
pub(super) fn late_backup(remote: &Remote, at_fault: &[i32]) -> Option<Problem> {
    for (node, bucket) in &remote.buckets {
        let Some(backup) = bucket.backup else { continue };
        if at_fault.contains(node) || !is_late(&backup, bucket.backup_failure.is_some()) {
            continue;
        }

        let reason = bucket.backup_failure.as_ref().map(|why| format!(" ({why})")).unwrap_or_default();
        let effect = format!("there has been none for {}", human_duration(backup.age_or_wait()));
        let cause = format!("the backup of settings, schemas and groups is late on node {node}{reason}");
        return Some(problem(vec![*node], cause, vec![effect], BACKUP_ADVICE));
    }
    None
}

pub(super) fn failed_reads(remote: &Remote, at_fault: &[i32]) -> Option<Problem> {
    let mut nodes = Vec::new();
    let mut reasons = Vec::new();
    for (node, bucket) in &remote.buckets {
        if !at_fault.contains(node)
            && let Some(reason) = recent_read_failure(bucket)
        {
            nodes.push(*node);
            reasons.push(reason);
        }
    }

    let cause = format!("reads from the bucket fail on {} ({})", named(&nodes), reasons.first()?);
    let effects = vec!["consumers of these old records wait".to_owned()];
    let advice = "Fix the cause, or run `highwater backup verify --read-data`. If that says that an object is lost and you have no copy, first save what `highwater consume` can still read; then `highwater topic trim` deletes the records up to the end of that object. This problem ends a minute after the last failure";
    Some(problem(nodes, cause, effects, advice))
}

fn recent_read_failure(bucket: &NodeBucket) -> Option<&str> {
    let failure = bucket.read_failure.as_ref()?;
    if failure.age < READ_FAILURE_COUNTS { Some(&failure.reason) } else { None }
}

/// Returns a warning if only some nodes make backups.
pub(super) fn without_backups(remote: &Remote) -> Option<String> {
    let off = remote.buckets.iter().filter(|(_, bucket)| bucket.backup_interval.is_none());
    let nodes: Vec<i32> = off.map(|(node, _)| *node).collect();
    if nodes.is_empty() || nodes.len() == remote.buckets.len() {
        return None;
    }
    Some(format!(
        "backups are off on {}, so the backup of the cluster is incomplete: give all nodes the same remote.backup.ms",
        named(&nodes)
    ))
}

/// Returns a warning if the cluster used to make backups, but `remote.backup.ms` is no longer set.
pub(super) fn forgotten_backups(remote: &Remote) -> Option<String> {
    let mut off = remote.buckets.values().filter(|bucket| bucket.backup_interval.is_none());
    let last = escaped(off.find_map(|bucket| bucket.backup_failure.as_ref())?);
    Some(format!(
        "backups have ended, because remote.backup.ms is no longer set ({last}): set it again, or to -1 if that was intended"
    ))
}

pub(super) fn not_taken_over(remote: &Remote) -> Vec<String> {
    let origins: BTreeSet<_> = remote.buckets.values().flat_map(|bucket| &bucket.origins).collect();
    let mut warnings = Vec::new();
    for origin in origins {
        warnings.push(format!(
            "this cluster was restored from cluster {origin}, and has not taken over: it reads objects of that cluster, and deletes none of them. {TAKE_OVER}"
        ));
    }
    warnings
}
