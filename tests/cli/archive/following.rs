//! An archiver that keeps running: its commits, its group, and outages.

use highwater_tests::command::{OK, TIMED_OUT};
use highwater_tests::s3::{Fault, Operation, S3};
use serde_json::json;

use super::ArchivedTopic;

#[test]
fn a_second_archiver_waits_and_then_takes_over_with_a_new_partition() {
    let fixture = ArchivedTopic::new();
    fixture.ok("produce t", "a\n");
    let mut first = fixture.follow("--to ~ --every 50ms");
    assert_eq!(first.committed(), 1);
    fixture.wait_for_lag(&[0]);
    let mut second = fixture.follow("--to ~ --every 50ms");
    second.says("waiting to take over");

    fixture.ok("produce t", "b\n");
    assert_eq!(first.committed(), 1);
    assert_eq!(first.stop(), OK);
    second.says("taking over");
    fixture.ok("produce t", "c\n");
    assert_eq!(second.committed(), 1);

    fixture.ok("topic add-partitions t --to 2", "");
    fixture.ok("produce t -p 1", "d\n");
    assert_eq!(second.committed(), 1);
    fixture.wait_for_lag(&[0, 0]);
    assert_eq!(second.stop(), OK);
    assert_eq!(fixture.values(), json!([[0, "a"], [1, "b"], [2, "c"], [0, "d"]]));
}

#[test]
fn a_signal_commits_what_was_read_also_while_the_cluster_is_down() {
    let mut fixture = ArchivedTopic::new();
    fixture.ok("produce t", "a\n");
    let mut archiver = fixture.follow("--to ~");
    assert_eq!(archiver.committed(), 1);

    fixture.broker.keep_address();
    fixture.broker.process.kill();
    archiver.says("waiting for the cluster");
    fixture.broker.restart();
    fixture.ok("produce t", "b\n");
    archiver.says("the cluster is available again");
    fixture.wait_for_lag(&[1]);

    fixture.broker.process.kill();
    archiver.says("waiting for the cluster");
    assert_eq!(archiver.stop(), OK);
    assert_eq!(fixture.values(), json!([[0, "a"], [1, "b"]]));
}

#[test]
fn a_bucket_that_fails_is_waited_for_until_the_limit() {
    let fixture = ArchivedTopic::new();
    let s3 = S3::start();
    let flags = format!("--to s3://logs/prod/t --s3-endpoint {} -e", s3.endpoint());
    fixture.ok("produce t", "a\nb\n");
    s3.set(|call| {
        let is_data = call.operation == Operation::Put && call.key.ends_with(".parquet");
        if is_data { Fault::Fail(503, "SlowDown") } else { Fault::None }
    });
    let stderr = fixture.run(TIMED_OUT, &format!("archive t {flags} --max-wait 0"), "").stderr;
    assert!(stderr.contains("for the table, the limit of --max-wait"), "{stderr}");

    let archiver = fixture.follow(&flags);
    archiver.says("waiting for the table");
    s3.heal();
    assert_eq!(archiver.committed(), 2);
    fixture.wait_for_lag(&[0]);
}

#[test]
fn a_standby_takes_over_from_an_archiver_that_does_not_commit() {
    let fixture = ArchivedTopic::new();
    fixture.ok("produce t", "a\n");
    let first = fixture.follow("--to ~ --every 1h");
    assert_eq!(first.committed(), 1);
    fixture.wait_for_lag(&[0]);
    let second = fixture.follow("--to ~ --every 50ms");
    second.says("waiting to take over");

    fixture.ok("produce t", "b\n");
    second.says("commits nothing while records wait");
    assert_eq!(second.committed(), 1);
}
