//! A deletion makes a last backup, and a restore undoes it.

use highwater_client::{Client, Record};
use highwater_tests::command::{DEADLINE, ERROR, NOT_FOUND};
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
fn a_last_backup_can_be_skipped_or_deleted() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "topic create secret -c remote.log.copy.disable=true", "");
    run(&broker, "topic create skipped erased", "");
    run(&broker, "backup now", "");
    for topic in ["secret", "skipped", "erased"] {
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
}

/// While the bucket was down, a deletion went on without its last backup, and the newest records were lost for good.
#[test]
fn nothing_is_deleted_if_its_backup_fails_and_each_error_has_advice_that_works() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "topic create orders", "");
    run(&broker, "topic create scratch -c remote.log.copy.disable=true", "");
    run(&broker, "backup now", "");
    run(&broker, "produce orders", "a\n");
    let elsewhere = tempfile::tempdir().expect("a directory");
    std::fs::rename(bucket.path(), elsewhere.path()).expect("moves");

    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, "[topics.other]\n").expect("writes");
    let path = file.path().to_str().expect("a text");
    let deletion = "`highwater topic delete orders --no-backup --yes`";
    let trim = "`highwater topic trim orders --offset end --no-backup --yes`";
    let caller = broker.caller().with("Content-Type", "application/json");
    let in_console = |route: &str, advice: &str| {
        let body = json!({ "topic": "orders" }).to_string();
        let mut request = caller.with("Content-Length", &body.len().to_string()).begin("DELETE", route);
        request.write(body.as_bytes());
        request.answer().fails(503, advice);
    };
    // Each waits some seconds for the bucket.
    std::thread::scope(|scope| {
        scope.spawn(|| in_console("/console/api/topics", deletion));
        scope.spawn(|| in_console("/console/api/records", trim));
        let applied = broker.run(&["apply", path, "--prune", "topics", "--yes"], "");
        assert!(applied.code == ERROR && applied.stderr.contains(deletion), "{}", applied.stderr);
        fails(&broker, ERROR, "topic trim orders --offset end --yes", "add --no-backup");
    });

    // The same request has deleted the topic that needs no backup.
    fails(&broker, NOT_FOUND, "topic describe scratch", "scratch");
    assert_eq!(records(&broker, "orders"), "0:a,");
    for advice in [trim, deletion] {
        run(&broker, advice.trim_matches('`').trim_start_matches("highwater "), "");
    }
    fails(&broker, NOT_FOUND, "topic describe orders", "orders");
}

/// Any open transaction made the backup incomplete, and so prevented the trim of much older records.
#[test]
fn a_trim_needs_a_backup_only_of_the_records_that_it_deletes() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "produce orders --create", "a\nb\n");
    run(&broker, "backup now", "");
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let client = runtime.block_on(Client::builder(broker.process.kafka().to_string()).connect()).expect("connects");
    let mut producer = runtime.block_on(client.producer().transactional("shop").build()).expect("builds");
    let transaction = runtime.block_on(producer.begin()).expect("begins");
    runtime.block_on(transaction.send(Record::new("orders").value("open"))).expect("is written");

    fails(&broker, ERROR, "topic trim orders --offset 3 --yes", "an open transaction holds back");
    assert_eq!(object(&broker, "topic trim orders --offset 2 --yes")["log_start_offset"], 2);
}

/// The topic was closed for its last backup. It would have rejected producers for another 30 s.
#[test]
fn a_topic_whose_last_backup_fails_takes_records_again_at_once() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "produce orders --create", "a\n");
    run(&broker, "backup now", "");
    // Only the last step fails, so the partition is certainly closed by then.
    let blocked = bucket.path().join(format!("{}/{}/0/last-backup", id_of(&broker), topic_id(&broker, "orders")));
    std::fs::create_dir_all(blocked.join("in-the-way")).expect("creates");

    fails(&broker, ERROR, "topic delete orders --yes", "its last backup failed");
    run(&broker, "produce orders -X delivery.timeout.ms=20000 -X request.timeout.ms=5000", "b\n");

    std::fs::remove_dir_all(blocked).expect("deletes");
    run(&broker, "topic delete orders --yes", "");
    run(&broker, "restore --topic orders --yes", "");
    assert_eq!(records(&broker, "orders"), "0:a,1:b,");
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
