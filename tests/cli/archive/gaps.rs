//! A topic that does not continue its table.

use highwater_client::{Client, Record};
use highwater_tests::command::{DEADLINE, ERROR, OK, UNHEALTHY, USAGE, exit_code};
use highwater_tests::wait;
use serde_json::json;

use super::ArchivedTopic;

#[test]
fn deleted_records_stop_the_archiver_until_their_loss_is_accepted() {
    let fixture = ArchivedTopic::new();
    fixture.ok("produce t", "old\na\n");
    fixture.ok("topic trim t -o 1 -y", "");
    fixture.archive("", OK, "committed 1 record");

    fixture.ok("produce t", "b\nc\nd\n");
    fixture.ok("topic trim t -o 4 -y", "");
    fixture.archive("", UNHEALTHY, "offsets 2 to 3 of t-0. To continue without them, add --accept-loss");
    fixture.archive("--accept-loss", OK, "offsets 2 to 3 of t-0; continuing");
    fixture.archive("", OK, "");
    assert_eq!(fixture.values(), json!([[1, "a"], [4, "d"]]));
}

/// The archiver stopped there for good, and advised commands that only move consumers.
#[test]
fn an_unreadable_batch_stops_the_archiver_until_its_loss_is_accepted() {
    let fixture = ArchivedTopic::new();
    for value in ["a", "bad", "c", "bad again"] {
        fixture.ok("produce t", value);
    }
    fixture.broker.spoil_stored_batch("t", 1);
    fixture.broker.spoil_stored_batch("t", 3);

    fixture.archive("", UNHEALTHY, "cannot read the batch at offsets 1 to 1 of t-0");
    assert_eq!(fixture.values(), json!([[0, "a"]]));
    fixture.archive("", UNHEALTHY, "add --accept-loss");
    fixture.archive("--accept-loss", OK, "offsets 3 to 3 of t-0");

    fixture.ok("produce t", "e");
    fixture.archive("", OK, "committed 1 record");
    assert_eq!(fixture.values(), json!([[0, "a"], [2, "c"], [4, "e"]]));
}

#[tokio::test]
async fn markers_and_aborted_records_are_passed_so_that_their_deletion_is_no_loss() {
    let fixture = ArchivedTopic::new();
    let client = Client::builder(fixture.broker.process.kafka().to_string()).connect().await.expect("connects");
    let mut producer = client.producer().transactional("shop").build().await.expect("builds");
    for value in ["kept", "aborted"] {
        let transaction = producer.begin().await.expect("begins");
        transaction.send(Record::new("t").value(value)).await.expect("is written");
        if value == "kept" { transaction.commit().await } else { transaction.abort().await }.expect("ends");
    }
    // It waits for the marker of the last one.
    let open = producer.begin().await.expect("begins");
    open.send(Record::new("t").value("open")).await.expect("is written");
    fixture.archive("", OK, "from offset 4 of t-0 on wait for an open transaction");

    fixture.ok("topic trim t -o 4 -y", "");
    open.commit().await.expect("commits");
    wait::until("the marker", DEADLINE, || fixture.ok("consume t -e --committed", "").objects().len() == 1);
    fixture.archive("", OK, "committed 1 record");
    assert_eq!(fixture.values(), json!([[0, "kept"], [4, "open"]]));
}

#[test]
fn a_restored_log_stops_the_archiver_although_it_has_grown_past_the_table() {
    let mut fixture = ArchivedTopic::new();
    fixture.ok("produce t", "a\n");
    fixture.broker.process.pause();
    let copy = fixture.broker.copy_dir();
    fixture.broker.process.resume();
    fixture.ok("produce t", "lost\n");
    fixture.archive("", OK, "committed 2 records");

    fixture.broker.process.kill();
    fixture.broker.dir = copy;
    fixture.broker.restart();
    fixture.ok("produce t", "b\nc\n");
    fixture.archive("", UNHEALTHY, "the log was truncated, and has lost archived records: offsets 1 to 1 of t-0");
    fixture.archive("--accept-loss", OK, "committed 2 records");
    assert_eq!(fixture.values(), json!([[0, "a"], [1, "b"], [1, "lost"], [2, "c"]]));
}

#[test]
fn an_old_copy_stops_the_archiver_although_it_has_reached_the_same_epoch_and_offset() {
    let mut fixture = ArchivedTopic::new();
    fixture.ok("produce t", "a\n");
    fixture.broker.process.kill();
    let copy = fixture.broker.copy_dir();

    fixture.broker.restart();
    fixture.ok("produce t", "lost\n");
    fixture.archive("", OK, "committed 2 records");
    fixture.broker.process.kill();
    fixture.broker.dir = copy;
    fixture.broker.restart();
    fixture.ok("produce t", "b\nc\n");
    fixture.archive("", UNHEALTHY, "another record than the table at offset 1 of partition 0");
}

#[test]
fn another_topic_enters_the_table_only_at_the_chosen_offsets() {
    let fixture = ArchivedTopic::new();
    fixture.ok("produce t", "a\n");
    let mut archiver = fixture.follow("--to ~");
    assert_eq!(archiver.committed(), 1);

    fixture.ok("topic delete t -y", "");
    let now = std::time::UNIX_EPOCH.elapsed().expect("is later").as_millis();
    let at_one_time = |values: &str| {
        String::from_iter(values.chars().map(|one| format!("{{\"value\": \"{one}\", \"timestamp\": {now}}}\n")))
    };
    fixture.ok("produce t --create -p 0 --input json", &at_one_time("bc"));
    archiver.says("t is not the topic that was archived");
    assert_eq!(exit_code(&mut archiver.child.0), UNHEALTHY);
    fixture.archive("--accept-loss", UNHEALTHY, "--if-replaced log-start");
    fixture.wait_for_lag(&[2]);
    fixture.archive("--if-replaced log-start", OK, "committed 2 records");

    fixture.ok("produce copy --create -p 0 --input json", &at_one_time("bcd"));
    let stderr = fixture.run(USAGE, "archive copy --to ~ -e", "").stderr;
    assert!(stderr.contains("was created for the topic t"), "{stderr}");
    for (topic, values) in [("short", "b"), ("other", "xyz")] {
        fixture.ok(&format!("produce {topic} --create -p 0 --input json"), &at_one_time(values));
        let stderr =
            fixture.run(UNHEALTHY, &format!("archive {topic} --to ~ -e --if-replaced same-offsets"), "").stderr;
        assert!(stderr.contains("use --if-replaced log-start"), "{stderr}");
    }
    fixture.ok("archive copy --to ~ -e --if-replaced same-offsets", "");
    fixture.ok("archive copy --to ~ -e", "");
    assert_eq!(fixture.values(), json!([[0, "a"], [0, "b"], [1, "c"], [2, "d"]]));
}

#[test]
fn a_table_that_vanishes_is_not_begun_again_over_its_files() {
    let fixture = ArchivedTopic::new();
    fixture.ok("produce t", "a\n");
    let mut archiver = fixture.follow("--to ~ --every 50ms --no-maintenance");
    assert_eq!(archiver.committed(), 1);

    std::fs::remove_dir_all(fixture.folder.path().join("metadata")).expect("is there");
    fixture.ok("produce t", "b\n");
    archiver.says("Bring the table's files back");
    assert_eq!(exit_code(&mut archiver.child.0), UNHEALTHY);
    fixture.archive("", ERROR, "has no table, but it has data");
}

#[test]
fn an_archive_that_is_too_far_behind_a_compacted_topic_warns() {
    let fixture = ArchivedTopic::new();
    fixture.ok("topic alter t --set cleanup.policy=compact --set delete.retention.ms=0 --yes", "");
    for warns in [false, true] {
        fixture.ok("produce t --input json", r#"{"key": "k", "value": "v"}"#);
        let stderr = fixture.ok("archive t --to ~ -e", "").stderr;
        assert_eq!(stderr.contains("may lack tombstones"), warns, "{stderr}");
    }
}
