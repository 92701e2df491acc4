//! A deletion makes a last backup, and a restore undoes it.

use highwater_client::{Client, Record};
use highwater_tests::command::{DEADLINE, NOT_FOUND};
use highwater_tests::endpoint::{Endpoint, Reply};
use highwater_tests::wait;
use serde_json::{Value, json};

use crate::restore::{
    Bucket, RARE_BACKUPS, fails, id_of, object, overlap_transactions, records, run, subjects, topic_id,
};

#[test]
fn a_deleted_topic_comes_back_with_its_settings_groups_and_queues() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "topic create jobs -c delivery.delay.enable=true -c retention.ms=3d", "");
    run(&broker, "backup now", "");
    run(&broker, "produce jobs --delay 1h", "later\n");
    run(&broker, "produce jobs", "done\n");
    assert_eq!(run(&broker, "consume jobs --share workers -o start -n 1 -f %v", "").text(), "done");
    run(&broker, "consume jobs --group readers -n 1", "");
    run(&broker, "produce jobs", "last\n");

    assert_eq!(object(&broker, "topic delete jobs --yes")["warning"], Value::Null);
    let report = object(&broker, "restore --topic jobs --yes");
    assert_eq!(subjects(&report, "groups"), json!(["readers", "workers"]));
    assert_eq!(subjects(&object(&broker, "restore --topic jobs --yes"), "done"), json!([]));

    assert_eq!(records(&broker, "jobs"), "0:later,1:done,2:last,");
    assert!(object(&broker, "topic describe jobs").to_string().contains("259200000"));
    assert_eq!(run(&broker, "consume jobs --group readers -n 1 -f %v", "").text(), "done");
    assert_eq!(run(&broker, "consume jobs --share workers -n 1 -f %v", "").text(), "last");
    assert_eq!(object(&broker, "group lag workers")["delayed"], 1);
}

#[test]
fn no_record_is_acknowledged_after_the_last_backup() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS, ("auto.create.topics.enable", "false")]);
    run(&broker, "topic create orders", "");
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let client = runtime.block_on(Client::builder(broker.process.kafka().to_string()).connect()).expect("connects");
    let (sender, acknowledged) = std::sync::mpsc::channel();
    runtime.spawn(async move {
        let producer = client.producer().build();
        while producer.send(Record::new("orders").value("a")).await.is_ok() && sender.send(()).is_ok() {}
    });
    acknowledged.recv_timeout(DEADLINE).expect("it writes");

    run(&broker, "topic delete orders --yes", "");
    drop(runtime);
    run(&broker, "restore --topic orders --yes", "");
    assert!(records(&broker, "orders").matches(',').count() > acknowledged.try_iter().count());
}

#[test]
fn an_open_transaction_does_not_hold_back_the_last_backup() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "topic create ledger", "");
    overlap_transactions(&broker, "ledger");
    assert_eq!(object(&broker, "topic delete ledger --yes")["warning"], Value::Null);
    run(&broker, "restore --topic ledger --yes", "");
    assert_eq!(records(&broker, "ledger"), "0:debit,2:credit,");
}

/// The subscription pushed all records of the restored topic again.
#[test]
fn a_subscription_continues_where_it_was_or_is_paused() {
    let bucket = Bucket::new();
    let endpoint = Endpoint::start(|_| Reply::Status(200));
    let broker = bucket.cluster(&[RARE_BACKUPS, ("push.allow", &endpoint.address().to_string())]);
    run(&broker, "topic create orders", "");
    run(&broker, &format!("subscription create billing --topic orders --url {}", endpoint.url()), "");
    run(&broker, "produce orders", "a\n");
    endpoint.wait_for_accepted(1);
    wait::until("that is saved", DEADLINE, || object(&broker, "group lag billing")["offset"] == 1);

    run(&broker, "topic delete orders --yes", "");
    run(&broker, "restore --topic orders --yes", "");
    run(&broker, "produce orders", "b\n");
    assert_eq!(endpoint.wait_for_accepted(2), ["a", "b"]);

    let id = topic_id(&broker, "orders");
    run(&broker, "topic delete orders --no-backup --yes", "");
    assert_eq!(subjects(&object(&broker, &format!("restore --topic {id} --yes")), "subscriptions"), json!(["billing"]));
    assert_eq!(object(&broker, "subscription describe billing")["state"], "paused");
}

#[test]
fn a_last_backup_can_be_skipped_or_deleted_and_holds_up_no_deletion() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "topic create secret -c remote.log.copy.disable=true", "");
    run(&broker, "topic create skipped erased unlucky", "");
    run(&broker, "backup now", "");
    for topic in ["secret", "skipped", "erased", "unlucky"] {
        run(&broker, &format!("produce {topic}"), "a\n");
    }
    let [secret, erased] = ["secret", "erased"].map(|topic| format!("{}/{}", id_of(&broker), topic_id(&broker, topic)));

    run(&broker, "topic delete secret erased --yes", "");
    assert!(bucket.files(&secret).is_empty());
    run(&broker, "backup delete erased --yes", "");
    assert!(!bucket.files(&erased).iter().any(|file| file.ends_with("last-backup")));
    assert_eq!(object(&broker, "backup list")["deleted_topics"], json!([]));
    fails(&broker, NOT_FOUND, "restore --topic erased --yes", "has no backup");

    run(&broker, "topic delete skipped --no-backup --yes", "");
    run(&broker, "restore --topic skipped --yes", "");
    assert_eq!(records(&broker, "skipped"), "");

    let elsewhere = tempfile::tempdir().expect("a directory");
    std::fs::rename(bucket.path(), elsewhere.path()).expect("moves");
    let said = run(&broker, "topic delete unlucky --yes", "").stderr;
    assert!(said.contains("deleted topic unlucky, but its last backup is incomplete"), "{said}");
}

#[test]
fn a_second_deletion_is_undone_by_name_too() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[]);
    run(&broker, "topic create orders -c remote.log.copy.disable=true", "");
    run(&broker, "topic delete orders --yes", "");
    for record in ["a\n", "b\n"] {
        run(&broker, "produce orders --create", record);
        let deleted = broker.run(&["topic", "delete", "orders", "--yes"], "");
        assert!(deleted.stderr.contains("`highwater restore --topic orders`"), "{}", deleted.stderr);
        run(&broker, "restore --topic orders --yes", "");
    }
    assert_eq!(records(&broker, "orders"), "0:a,1:b,");
}
