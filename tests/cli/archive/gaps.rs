//! A topic that does not continue its table.

use highwater_client::{Client, Record};
use highwater_tests::command::{DEADLINE, ERROR, OK, UNHEALTHY, USAGE, exit_code};
use highwater_tests::wait;
use serde_json::json;

use super::Stand;

#[test]
fn deleted_records_stop_the_archiver_until_their_loss_is_accepted() {
    let stand = Stand::new();
    stand.ok("produce t", "old\na\n");
    stand.ok("topic trim t -o 1 -y", "");
    stand.archive("", OK, "committed 1 record");

    stand.ok("produce t", "b\nc\nd\n");
    stand.ok("topic trim t -o 4 -y", "");
    stand.archive("", UNHEALTHY, "offsets 2 to 3 of t-0. To continue without them, add --accept-loss");
    stand.archive("--accept-loss", OK, "offsets 2 to 3 of t-0; continuing");
    stand.archive("", OK, "");
    assert_eq!(stand.values(), json!([[1, "a"], [4, "d"]]));
}

#[tokio::test]
async fn markers_and_aborted_records_are_passed_so_that_their_deletion_is_no_loss() {
    let stand = Stand::new();
    let client = Client::builder(stand.broker.process.kafka().to_string()).connect().await.expect("connects");
    let mut producer = client.producer().transactional("shop").build().await.expect("builds");
    for value in ["kept", "aborted"] {
        let transaction = producer.begin().await.expect("begins");
        transaction.send(Record::new("t").value(value)).await.expect("is written");
        if value == "kept" { transaction.commit().await } else { transaction.abort().await }.expect("ends");
    }
    // It waits for the marker of the last one.
    let open = producer.begin().await.expect("begins");
    open.send(Record::new("t").value("open")).await.expect("is written");
    stand.archive("", OK, "from offset 4 of t-0 on wait for an open transaction");

    stand.ok("topic trim t -o 4 -y", "");
    open.commit().await.expect("commits");
    wait::until("the marker", DEADLINE, || stand.ok("consume t -e --committed", "").objects().len() == 1);
    stand.archive("", OK, "committed 1 record");
    assert_eq!(stand.values(), json!([[0, "kept"], [4, "open"]]));
}

#[test]
fn a_restored_log_stops_the_archiver_although_it_has_grown_past_the_table() {
    let mut stand = Stand::new();
    stand.ok("produce t", "a\n");
    stand.broker.process.pause();
    let copy = stand.broker.copy_dir();
    stand.broker.process.resume();
    stand.ok("produce t", "lost\n");
    stand.archive("", OK, "committed 2 records");

    stand.broker.process.kill();
    stand.broker.dir = copy;
    stand.broker.restart();
    stand.ok("produce t", "b\nc\n");
    stand.archive("", UNHEALTHY, "the log was truncated, and has lost archived records: offsets 1 to 1 of t-0");
    stand.archive("--accept-loss", OK, "committed 2 records");
    assert_eq!(stand.values(), json!([[0, "a"], [1, "b"], [1, "lost"], [2, "c"]]));
}

#[test]
fn an_old_copy_stops_the_archiver_although_it_has_reached_the_same_epoch_and_offset() {
    let mut stand = Stand::new();
    stand.ok("produce t", "a\n");
    stand.broker.process.kill();
    let copy = stand.broker.copy_dir();

    stand.broker.restart();
    stand.ok("produce t", "lost\n");
    stand.archive("", OK, "committed 2 records");
    stand.broker.process.kill();
    stand.broker.dir = copy;
    stand.broker.restart();
    stand.ok("produce t", "b\nc\n");
    stand.archive("", UNHEALTHY, "another record than the table at offset 1 of partition 0");
}

#[test]
fn another_topic_enters_the_table_only_at_the_chosen_offsets() {
    let stand = Stand::new();
    stand.ok("produce t", "a\n");
    let mut archiver = stand.follow("--to ~");
    assert_eq!(archiver.committed(), 1);

    stand.ok("topic delete t -y", "");
    let now = std::time::UNIX_EPOCH.elapsed().expect("is later").as_millis();
    let at_one_time = |values: &str| {
        String::from_iter(values.chars().map(|one| format!("{{\"value\": \"{one}\", \"timestamp\": {now}}}\n")))
    };
    stand.ok("produce t --create -p 0 --input json", &at_one_time("bc"));
    archiver.says("t is not the topic that was archived");
    assert_eq!(exit_code(&mut archiver.child.0), UNHEALTHY);
    stand.archive("--accept-loss", UNHEALTHY, "--if-replaced log-start");
    stand.wait_for_lag(&[2]);
    stand.archive("--if-replaced log-start", OK, "committed 2 records");

    stand.ok("produce copy --create -p 0 --input json", &at_one_time("bcd"));
    let stderr = stand.run(USAGE, "archive copy --to ~ -e", "").stderr;
    assert!(stderr.contains("was created for the topic t"), "{stderr}");
    for (topic, values) in [("short", "b"), ("other", "xyz")] {
        stand.ok(&format!("produce {topic} --create -p 0 --input json"), &at_one_time(values));
        let stderr = stand.run(UNHEALTHY, &format!("archive {topic} --to ~ -e --if-replaced same-offsets"), "").stderr;
        assert!(stderr.contains("use --if-replaced log-start"), "{stderr}");
    }
    stand.ok("archive copy --to ~ -e --if-replaced same-offsets", "");
    stand.ok("archive copy --to ~ -e", "");
    assert_eq!(stand.values(), json!([[0, "a"], [0, "b"], [1, "c"], [2, "d"]]));
}

#[test]
fn a_table_that_vanishes_is_not_begun_again_over_its_files() {
    let stand = Stand::new();
    stand.ok("produce t", "a\n");
    let mut archiver = stand.follow("--to ~ --every 50ms --no-maintenance");
    assert_eq!(archiver.committed(), 1);

    std::fs::remove_dir_all(stand.folder.path().join("metadata")).expect("is there");
    stand.ok("produce t", "b\n");
    archiver.says("Bring the table's files back");
    assert_eq!(exit_code(&mut archiver.child.0), UNHEALTHY);
    stand.archive("", ERROR, "has no table, but it has data");
}

#[test]
fn an_archive_that_is_too_far_behind_a_compacted_topic_warns() {
    let stand = Stand::new();
    stand.ok("topic alter t --set cleanup.policy=compact --set delete.retention.ms=0", "");
    for warns in [false, true] {
        stand.ok("produce t --input json", r#"{"key": "k", "value": "v"}"#);
        let stderr = stand.ok("archive t --to ~ -e", "").stderr;
        assert_eq!(stderr.contains("may lack tombstones"), warns, "{stderr}");
    }
}
