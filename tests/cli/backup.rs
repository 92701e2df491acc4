//! `backup now` and `backup verify`, and a bucket that loses objects.

use std::path::PathBuf;

use highwater_tests::command::{DEADLINE, ERROR};
use highwater_tests::node::TestNode;
use highwater_tests::s3::{self, Operation, S3};
use highwater_tests::wait;
use serde_json::{Value, json};

use crate::restore::{Bucket, RARE_BACKUPS, fails, id_of, object, records, run, subjects, topic_id};

fn remote(broker: &TestNode, topic: &str) -> Value {
    object(broker, &format!("topic describe {topic}"))["partitions"][0]["remote"].take()
}

/// Creates the topic `tiered`, whose first record is in the bucket and on the disk.
fn tier_a_record(broker: &TestNode) {
    run(broker, "topic create tiered -c remote.storage.enable=true -c segment.ms=1", "");
    run(broker, "produce tiered", "a\n");
    run(broker, "produce tiered", "b\n");
    wait::until("a segment is tiered", DEADLINE, || remote(broker, "tiered")["objects"].as_i64() > Some(0));
}

fn delete_local_files(broker: &TestNode) {
    run(broker, "topic alter tiered --set local.retention.ms=1", "");
    wait::until("the files are deleted", DEADLINE, || remote(broker, "tiered")["local_start_offset"] == 2);
}

/// Returns the objects that begin at offset 0.
fn first_objects(bucket: &Bucket, broker: &TestNode, topic: &str) -> Vec<PathBuf> {
    let mut files = bucket.files(&format!("{}/{}", id_of(broker), topic_id(broker, topic)));
    files.retain(|file| file.to_string_lossy().contains("/00000000000000000000-"));
    files
}

#[test]
fn a_backup_on_request_has_all_records_and_offsets() {
    let bucket = Bucket::new();
    let mut old = bucket.cluster(&[RARE_BACKUPS]);
    run(&old, "produce orders --create", "a\n");
    assert!(object(&old, "backup now")["topics"][0]["bytes"].as_u64() > Some(0));
    run(&old, "produce orders", "b\n");
    run(&old, "group reset readers -t orders --to 1 --yes", "");
    assert_eq!(object(&old, "backup now")["result"], "backed_up");
    let id = id_of(&old);
    old.process.kill();

    let new = bucket.cluster(&[("remote.backup.ms", "-1")]);
    run(&new, &format!("restore {id} --yes"), "");
    assert_eq!(records(&new, "orders"), "0:a,1:b,");
    assert_eq!(object(&new, "group lag readers")["offset"], 1);
    fails(&new, ERROR, "backup now", "backups are off");
}

#[test]
fn a_verification_repairs_what_the_disk_has_and_names_the_rest() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "produce plain --create", "p\n");
    tier_a_record(&broker);
    run(&broker, "backup now", "");
    let of_both = || ["plain", "tiered"].map(|topic| first_objects(&bucket, &broker, topic)).concat();
    let repaired = json!(["plain-0: 1 object", "tiered-0: 1 object"]);

    for file in of_both() {
        let mut bytes = std::fs::read(&file).expect("reads");
        bytes[30] ^= 1;
        std::fs::write(file, bytes).expect("writes");
    }
    assert_eq!(subjects(&object(&broker, "backup verify"), "repaired"), Value::Null);
    assert_eq!(subjects(&object(&broker, "backup verify --read-data"), "repaired"), repaired);

    of_both().iter().for_each(|file| std::fs::remove_file(file).expect("deletes"));
    assert_eq!(subjects(&object(&broker, "backup verify"), "repaired"), repaired);
    run(&broker, "restore --topic plain --as again --yes", "");
    delete_local_files(&broker);
    assert_eq!([records(&broker, "again"), records(&broker, "tiered")], ["0:p,", "0:a,1:b,"]);

    first_objects(&bucket, &broker, "tiered").iter().for_each(|file| std::fs::remove_file(file).expect("deletes"));
    let failed = broker.run(&["backup", "verify", "--json"], "");
    let missing = subjects(&failed.objects()[0], "missing_objects").to_string();
    assert!(failed.code == ERROR && missing.contains("tiered-0: 0 to "), "{missing}");
    run(&broker, "topic trim tiered --offset 2 --yes", "");
    run(&broker, "backup verify", "");
}

/// Health said that all was well, and local retention deleted the last copy.
#[test]
fn a_new_bucket_gets_the_tiered_records_that_the_disk_has() {
    let lost = Bucket::new();
    let mut before = lost.cluster(&[]);
    tier_a_record(&before);
    before.process.kill();

    let new = Bucket::new();
    let broker = new.cluster_in(before.dir, &[]);
    run(&broker, "backup take-over --yes", "");
    delete_local_files(&broker);
    assert_eq!(records(&broker, "tiered"), "0:a,1:b,");
    run(&broker, "cluster health --wait 30", "");
}

#[test]
fn a_bucket_that_was_set_by_request_is_replaced_by_its_copy() {
    let s3 = S3::start();
    let broker = TestNode::start(&[("remote.endpoint", &s3.endpoint()), ("log.retention.check.interval.ms", "200")]);
    let set = |prefix| format!("cluster config --set remote.bucket={}/{prefix}", s3::URL);
    run(&broker, &set("first"), "");
    tier_a_record(&broker);
    delete_local_files(&broker);
    fails(&broker, ERROR, &set("second"), "copy all objects there first");
    fails(&broker, ERROR, "cluster config --unset remote.bucket", "topic tiered has records there");

    for key in s3.keys() {
        if let Some(bytes) = s3.object(&key) {
            s3.put(&key.replace("first/", "second/"), bytes);
        }
    }
    run(&broker, &set("second"), "");
    s3.keys().iter().filter(|key| key.contains("first/")).for_each(|key| s3.delete(key));
    run(&broker, "backup verify --read-data", "");
    assert_eq!(records(&broker, "tiered"), "0:a,1:b,");
}

/// One listing of a whole topic could not end within its deadline.
#[test]
fn no_listing_has_the_objects_of_several_partitions() {
    let s3 = S3::start();
    let [old, new] = [(); 2].map(|()| TestNode::start(s3.settings(&[RARE_BACKUPS])));
    run(&old, "topic create orders -p 2", "");
    run(&old, "backup now", "");
    let folder = format!("{}/", topic_id(&old, "orders"));
    run(&new, &format!("restore {} --yes", id_of(&old)), "");
    for command in ["backup take-over --yes", "topic delete orders --yes", "backup list", "backup delete orders --yes"]
    {
        run(&new, command, "");
    }

    assert_eq!(
        s3.count(|call| call.operation == Operation::List && call.key.ends_with(&folder) && !call.has_delimiter),
        0
    );
    assert_ne!(s3.count(|call| call.operation == Operation::List && call.key.ends_with(&format!("{folder}1/"))), 0);
}

#[test]
fn a_trim_names_the_command_that_brings_all_its_records_back() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "produce orders --create", "a\n");
    run(&broker, "backup now", "");
    run(&broker, "produce orders", "b\n");
    let said = run(&broker, "topic trim orders --offset end --yes", "").stderr;
    run(&broker, "backup now", "");

    let advice = said.split('`').nth(1).and_then(|command| command.strip_prefix("highwater ")).expect(&said);
    run(&broker, &format!("{advice} --yes"), "");
    assert_eq!(records(&broker, "NEW_NAME"), "0:a,1:b,");
    assert!(run(&broker, "cluster events", "").text().contains(advice.split_once("NEW_NAME").expect(advice).1));
}
