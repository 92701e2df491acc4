//! Deleted records leave the segments and the bucket.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use highwater_tests::command::DEADLINE;
use highwater_tests::node::TestNode;
use highwater_tests::wait;

use crate::restore::{Bucket, RARE_BACKUPS, TIERED, id_of, object, records, run, subjects, topic_id};

const QUICK_CLEANER: (&str, &str) = ("log.cleaner.backoff.ms", "100");
const MARK: &str = "ERASE-THIS";

/// The journal has a time of its own.
fn has_mark(folder: &Path) -> bool {
    Command::new("grep")
        .args(["-rqsa", "--exclude-dir=journal", MARK])
        .arg(folder)
        .status()
        .expect("grep runs")
        .success()
}

/// Backs up the mark in one batch with a record that stays, and deletes it by compaction and by a trim.
fn back_up_and_delete(broker: &TestNode, bucket: &Bucket) {
    run(broker, "topic create people -p 1 -c cleanup.policy=compact", "");
    run(broker, "topic create orders -p 1", "");
    for topic in ["people", "orders"] {
        run(
            broker,
            &format!("produce {topic} -z none -X linger.ms=1000 -f %k:%v,"),
            &format!("leaver:{MARK},other:stays,"),
        );
    }
    run(broker, "produce people -k leaver", "gone\n");
    run(broker, "backup now", "");
    assert!(has_mark(bucket.path()) && has_mark(broker.dir.path()));

    run(broker, "topic trim orders --offset 1 --yes", "");
    run(broker, "topic alter people --set max.compaction.lag.ms=100", "");
    wait::until("the log is compacted", DEADLINE, || !records(broker, "people").contains(MARK));
}

fn check_restores(broker: &TestNode) {
    for (topic, expected) in [("people", "1:stays,2:gone,"), ("orders", "1:stays,")] {
        run(broker, &format!("restore --topic {topic} --as {topic}-again --yes"), "");
        assert_eq!([records(broker, topic), records(broker, &format!("{topic}-again"))], [expected; 2]);
    }
}

/// The newest backup kept the value for good, and a restore brought it back.
#[test]
fn deleted_records_leave_by_themselves_also_after_a_restart() {
    let bucket = Bucket::new();
    let mut broker = bucket.cluster(&[QUICK_CLEANER]);
    back_up_and_delete(&broker, &bucket);
    broker.restart();

    run(&broker, "cluster config --set remote.delete.delay.ms=1000 --yes", "");
    wait::until("the mark leaves the bucket", DEADLINE, || !has_mark(bucket.path()));
    wait::until("the mark leaves the segments", DEADLINE, || !has_mark(broker.dir.path()));
    broker.restart();
    check_restores(&broker);
}

/// Each wait lived only in memory, and started over at a restart. With daily restarts, nothing was ever erased.
#[test]
fn deleted_data_leaves_although_the_node_never_runs_for_half_the_delay() {
    const DELAY: Duration = Duration::from_secs(4);
    let bucket = Bucket::new();
    let delay_ms = DELAY.as_millis().to_string();
    let mut broker = bucket.cluster(&[QUICK_CLEANER, ("remote.delete.delay.ms", &delay_ms)]);
    back_up_and_delete(&broker, &bucket);
    // The simulator checks the pause before a renewal, which would make this test slower by half.
    for topic in ["people", "orders"] {
        run(&broker, &format!("backup delete {topic} --yes"), "");
    }
    run(&broker, "produce gone --create", &format!("{MARK}\n"));
    run(&broker, "topic delete gone --yes", "");
    let first_states = bucket.files(&format!("{}/backup", id_of(&broker)));
    let first_state = first_states.iter().filter(|file| file.to_string_lossy().contains("/state-")).min();
    let first_state = first_state.expect("there is a state");

    wait::until("all is erased", 3 * DEADLINE, || {
        broker.restart();
        // The node's uptime is the subject of this test, so there is no condition to wait for.
        std::thread::sleep(DELAY * 2 / 5);
        !has_mark(bucket.path()) && !has_mark(broker.dir.path()) && !first_state.exists()
    });
    check_restores(&broker);
}

#[test]
fn a_deletion_of_backups_renews_the_newest_once_and_keeps_objects_for_the_delay() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[QUICK_CLEANER, RARE_BACKUPS]);
    back_up_and_delete(&broker, &bucket);

    for topic in ["people", "orders"] {
        let folder = format!("{}/{}", id_of(&broker), topic_id(&broker, topic));
        let objects =
            || bucket.files(&folder).iter().filter(|file| !file.to_string_lossy().contains("manifest")).count();
        let before = objects();
        for _ in 0..2 {
            run(&broker, &format!("backup delete {topic} --yes"), "");
            assert_eq!(objects(), before + 1, "{topic}");
        }
        assert!(has_mark(&bucket.path().join(&folder)));
    }
    check_restores(&broker);
}

#[test]
fn a_deletion_of_backups_names_the_copies_that_stay() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[]);
    run(&broker, &format!("topic create orders -p 1 {TIERED}"), "");
    run(&broker, "produce orders -X linger.ms=1000", "a\nb\nc\n");
    run(&broker, "backup now", "");
    let rehearsal = bucket.cluster(&[]);
    run(&rehearsal, &format!("restore {} --yes", id_of(&broker)), "");
    run(&broker, "topic trim orders --offset 2 --yes", "");

    let kept = || subjects(&object(&broker, "backup delete orders --yes"), "not_deleted").to_string();
    wait::until("the segment is tiered", DEADLINE, || kept().contains("trimmed offsets 0 to 1 of partition 0"));
    assert!(kept().contains(&format!("those of cluster {}", id_of(&rehearsal))));
    run(&broker, "cluster config --set remote.backup.ms=-1", "");
    assert!(kept().contains("switch the topic's backups on"));
}
