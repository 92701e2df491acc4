//! The health of tiered storage and backups. A node that cannot use its bucket is one problem, with all that follows from it. The
//! work of the other nodes is checked partition by partition.
//!
//! A fault of a bucket that nothing needs yet is a warning. So a rolling restart can bring a bucket to one node after the other.

mod nodes;
mod partitions;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use highwater_client::admin::{BucketOwner, RemotePartition};
use highwater_text::terminal::escaped;

use super::{Cause, Health, Problem};
use crate::remote::Remote;
use crate::wording;

/// All nodes, also those that have not answered, each with the free space of its disk if that is known.
pub(super) type FreeBytes = BTreeMap<i32, Option<i64>>;

/// Adds the problems and warnings of the bucket.
pub(super) fn examine(health: &mut Health, remote: &Remote, cluster_id: &str, free_bytes: &FreeBytes) {
    for (node, why) in &remote.unanswered {
        health.warnings.push(format!("tiered storage and backups of node {node} were not checked: {why}"));
    }
    health.bucket = remote.summary();

    let is_needed = remote.buckets.values().any(|bucket| bucket.is_needed);
    if health.bucket.is_none() && !is_needed {
        return;
    }

    let faults = nodes::faults(remote, cluster_id);
    let at_fault: Vec<i32> = faults.iter().flat_map(|fault| fault.brokers.clone()).collect();
    for fault in faults.into_iter().chain(nodes::different_buckets(remote)) {
        report(health, fault, is_needed);
    }

    let others: Vec<&RemotePartition> =
        remote.partitions.values().filter(|partition| !at_fault.contains(&partition.leader)).collect();
    health.problems.extend(partitions::restoring(remote));
    health.problems.extend(partitions::late_uploads(&others, free_bytes));
    health.problems.extend(partitions::late_backups(&others));
    health.problems.extend(nodes::late_backup(remote, &at_fault));
    health.problems.extend(nodes::failed_reads(remote, &at_fault));
    if let Some((problem, is_urgent)) = partitions::many_objects(remote) {
        report(health, problem, is_urgent);
    }

    health.warnings.extend(partitions::recent_failures(&others));
    health.warnings.extend(partitions::left_out(remote));
    health.warnings.extend(nodes::without_backups(remote));
    health.warnings.extend(nodes::forgotten_backups(remote));
    health.warnings.extend(nodes::not_taken_over(remote));
    suggest_tiering(health, remote);
}

fn report(health: &mut Health, problem: Problem, is_urgent: bool) {
    if is_urgent {
        health.problems.push(problem);
    } else {
        health.warnings.push(problem.to_string());
    }
}

/// Adds to the advice for each full disk whose node has a bucket that works.
fn suggest_tiering(health: &mut Health, remote: &Remote) {
    for full in &mut health.problems {
        if full.kind == Cause::DiskFull && full.brokers.iter().all(|node| has_working_bucket(remote, *node)) {
            full.advice += ". For a topic that is not tiered, `highwater topic alter TOPIC --set remote.storage.enable=true` moves old records \
                 to the bucket";
        }
    }
}

fn has_working_bucket(remote: &Remote, node: i32) -> bool {
    let Some(bucket) = remote.buckets.get(&node) else { return false };
    bucket.owner == BucketOwner::Ours && bucket.problem.is_none()
}

/// Builds a health problem about the bucket. Its texts are escaped, because they quote nodes and buckets, which must
/// not be able to send control characters to a terminal.
fn problem(brokers: Vec<i32>, cause: String, effects: Vec<String>, advice: &str) -> Problem {
    let effects = effects.iter().map(|effect| escaped(effect)).collect();
    Problem { kind: Cause::Bucket, brokers, cause: escaped(&cause), effects, advice: escaped(advice) }
}

/// Names sorted nodes, as in "node 2" or "nodes 1-3".
fn named(nodes: &[i32]) -> String {
    format!("node{} {}", if nodes.len() == 1 { "" } else { "s" }, wording::ranges(nodes))
}
