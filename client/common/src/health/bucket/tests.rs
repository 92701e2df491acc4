//! Each test changes one thing in a healthy cluster of three nodes, with backups and a tiered topic.

use std::time::Duration;

use highwater_client::admin::{Backup, NodeBucket, ReadFailure};

use super::*;

const CLUSTER: &str = "00000000-0000-0000-0000-000000000001";
const OTHER: &str = "00000000-0000-0000-0000-000000000002";
const MINUTE: Duration = Duration::from_secs(60);

fn backup(age: Option<Duration>, led_for: Duration) -> Option<Backup> {
    let mut backup = Backup::default();
    (backup.interval, backup.age, backup.led_for) = (MINUTE, age, led_for);
    Some(backup)
}

fn healthy() -> Remote {
    let mut remote = Remote::default();
    for node in 1..=3 {
        let mut bucket = NodeBucket::default();
        (bucket.url, bucket.owner) = (Some("s3://b".to_owned()), BucketOwner::Ours);
        (bucket.is_needed, bucket.backup_interval) = (true, Some(MINUTE));
        remote.buckets.insert(node, bucket);

        let mut partition = RemotePartition::default();
        (partition.topic, partition.partition, partition.leader) = ("t".to_owned(), node - 1, node);
        (partition.is_tiered, partition.backup) = (true, backup(Some(MINUTE), 60 * MINUTE));
        remote.partitions.insert(("t".to_owned(), node - 1), partition);
    }
    remote
}

/// Changes the bucket of node 2 and its partition.
fn changed(change: impl FnOnce(&mut NodeBucket, &mut RemotePartition)) -> Remote {
    let mut remote = healthy();
    let partition = remote.partitions.get_mut(&("t".to_owned(), 1)).expect("it exists");
    change(remote.buckets.get_mut(&2).expect("it exists"), partition);
    remote
}

/// Each problem and each warning must contain the text at its position.
#[track_caller]
fn check(remote: &Remote, problems: &[&str], warnings: &[&str]) {
    let mut health = Health::default();
    examine(&mut health, remote, CLUSTER, &(1..=3).map(|node| (node, Some(10 << 30))).collect());
    let lines: Vec<String> = health.problems.iter().map(ToString::to_string).collect();
    for (found, expected) in [(&lines, problems), (&health.warnings, warnings)] {
        let fits = found.len() == expected.len() && found.iter().zip(expected).all(|(line, part)| line.contains(part));
        assert!(fits, "{found:#?}");
    }
}

#[test]
fn a_start_and_an_election_are_no_problems() {
    check(&Remote::default(), &[], &[]);
    check(&healthy(), &[], &[]);
    let started = changed(|bucket, partition| {
        bucket.owner = BucketOwner::Unknown;
        (partition.backup, partition.waiting_for) = (backup(None, MINUTE), Some(MINUTE));
    });
    check(&started, &[], &[]);
}

#[test]
fn a_bucket_that_cannot_be_used_is_one_problem_with_its_effects() {
    let denied = changed(|bucket, partition| {
        (bucket.problem, partition.failure) = (Some("403\x1b".to_owned()), Some("403".to_owned()));
        (partition.waiting_bytes, partition.waiting_for) = (3 << 30, Some(120 * MINUTE));
    });
    let line = "node 2 cannot use the bucket s3://b (403\\u{1b}): 3.0 GiB of 1 partition (t 1) wait, with no upload for up to 2 h, so the disks will fill; backups have stopped there. Fix";
    check(&denied, &[line], &[]);
    check(&changed(|bucket, _| bucket.url = None), &["remote.bucket is not set on node 2"], &[]);
    let other = changed(|bucket, _| bucket.url = Some("s3://c".to_owned()));
    check(&other, &["different buckets (nodes 1,3: s3://b; node 2: s3://c)"], &[]);
}

#[test]
fn an_owner_that_is_not_ours_has_its_causes_named() {
    for (owner, cause) in [
        (BucketOwner::Foreign(None), "is damaged"),
        (BucketOwner::Missing, "mounted and shared"),
        (BucketOwner::Foreign(CLUSTER.parse().ok()), "a copy of the other's disks"),
        (BucketOwner::Foreign(OTHER.parse().ok()), "restored from this one"),
    ] {
        let remote = changed(|bucket, _| bucket.owner = owner);
        check(&remote, &[cause], &[]);
        check(&remote, &["stops the uploads and backups of the other cluster"], &[]);
    }
}

#[test]
fn a_rolling_restart_can_bring_a_bucket() {
    let mut unused = changed(|bucket, _| bucket.url = None);
    unused.partitions.clear();
    unused.buckets.values_mut().for_each(|bucket| (bucket.is_needed, bucket.backup_interval) = (false, None));
    check(&unused, &[], &["remote.bucket is not set on node 2"]);
}

#[test]
fn work_that_fails_is_late_sooner() {
    let upload = |waited: Duration, failure: Option<&str>| {
        changed(|_, partition| (partition.waiting_for, partition.failure) = (Some(waited), failure.map(str::to_owned)))
    };
    check(&upload(MINUTE / 60, Some("503")), &[], &["is tried again: node 2: 503"]);
    check(&upload(MINUTE, Some("503")), &["uploads fail (node 2: 503)"], &[]);
    check(&upload(16 * MINUTE, None), &["uploads are far behind"], &[]);
    let slow = changed(|_, partition| (partition.waiting_bytes, partition.waiting_for) = (11 << 30, Some(MINUTE)));
    check(&slow, &["uploads are far behind: 11.0 GiB"], &[]);

    let never = changed(|_, partition| partition.backup = backup(None, 8 * MINUTE));
    check(&never, &["backups are far behind: there has been none of 1 partition (t 1) for up to 8 min"], &[]);
    let state = changed(|bucket, _| {
        (bucket.backup, bucket.backup_failure) = (backup(Some(2 * MINUTE), 60 * MINUTE), Some("503".to_owned()));
    });
    check(&state, &["the backup of settings, schemas and groups is late on node 2 (503)"], &[]);
}

#[test]
fn a_failed_read_counts_for_a_minute() {
    let failed = |age| changed(|bucket, _| bucket.read_failure = Some(ReadFailure { age, reason: "404".to_owned() }));
    check(&failed(MINUTE / 2), &["reads from the bucket fail on node 2 (404)"], &[]);
    check(&failed(MINUTE), &[], &[]);
}

#[test]
fn a_restore_is_a_problem_until_it_has_finished() {
    check(&changed(|_, partition| partition.is_restoring = true), &["a restore is running: clients cannot use 1"], &[]);
    check(&changed(|bucket, _| bucket.is_restoring = true), &["If it was interrupted, run it again"], &[]);
    let stuck = changed(|_, partition| (partition.is_restoring, partition.failure) = (true, Some("404".to_owned())));
    check(&stuck, &["a restore is stuck (node 2: 404)"], &[]);
    check(&changed(|bucket, _| bucket.origins.push(OTHER.parse().expect("an id"))), &[], &["has not taken over"]);
}

#[test]
fn gaps_in_the_backup_and_many_objects_are_named() {
    let disabled = changed(|_, partition| (partition.is_copy_disabled, partition.backup) = (true, None));
    check(&disabled, &[], &["backups leave out 1 topic with remote.log.copy.disable=true (t)"]);
    check(&changed(|bucket, _| bucket.backup_interval = None), &[], &["backups are off on node 2"]);
    check(&changed(|_, partition| partition.objects = 10_000), &[], &["Raise segment.bytes"]);
    check(&changed(|_, partition| partition.objects = 90_000), &["up to 90000 objects"], &[]);
}
