//! What a restore says is true, and it harms nothing else.

use highwater_tests::command::{DEADLINE, ERROR};
use highwater_tests::node::TestNode;
use highwater_tests::wait;
use serde_json::Value;

use crate::restore::{
    Bucket, RARE_BACKUPS, fails, id_of, object, overlap_transactions, records, run, subjects, topic_id,
};

/// The backup ended at the open transaction, and had the debit without its credit.
#[test]
fn a_transaction_comes_back_whole_or_not_at_all() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[]);
    for (topic, is_tiered) in [("plain", false), ("tiered", true)] {
        run(&broker, &format!("topic create {topic} -c remote.storage.enable={is_tiered}"), "");
        run(&broker, &format!("produce {topic}"), "before\n");
        overlap_transactions(&broker, topic);

        let restore = format!("restore --topic {topic} --as {topic}-back");
        wait::until("the backup has the debit", DEADLINE, || {
            subjects(&object(&broker, &format!("{restore} --dry-run")), "transactions") != Value::Null
        });
        run(&broker, &format!("{restore} --yes"), "");
        run(&broker, &format!("produce {topic}-back"), "after\n");
        assert_eq!(records(&broker, &format!("{topic}-back")), "0:before,2:after,");
    }
}

fn named_time(report: &Value) -> String {
    let warnings = report["warnings"].as_array().expect("warnings");
    let time = warnings.iter().find(|warning| warning["kind"] == "time").expect("a time");
    time["message"].as_str().expect("text").to_owned()
}

#[test]
fn the_named_time_advances_with_an_idle_topic_but_not_past_a_lost_manifest() {
    let bucket = Bucket::new();
    let [old, new] = [(); 2].map(|()| bucket.cluster(&[RARE_BACKUPS]));
    let plan = format!("restore {} --dry-run", id_of(&old));
    run(&old, "produce orders --create", "a\n");
    let back_up = || {
        run(&old, "backup now", "");
        named_time(&object(&new, &plan))
    };
    let first = back_up();
    wait::until("the time advances", DEADLINE, || back_up() > first);
    let before_record = back_up();

    let folder = format!("{}/{}", id_of(&old), topic_id(&old, "orders"));
    let known = bucket.files(&folder);
    run(&old, "produce orders", "b\n");
    wait::until("the time advances again", DEADLINE, || back_up() > before_record);
    for file in bucket.files(&folder).iter().filter(|file| !known.contains(file)) {
        std::fs::remove_file(file).expect("deletes");
    }
    assert!(named_time(&object(&new, &plan)) <= before_record);
}

/// It filled the disks, and all topics rejected records.
#[test]
fn a_restore_that_does_not_fit_is_refused() {
    let bucket = Bucket::new();
    let old = bucket.cluster(&[]);
    run(&old, "produce orders --create", "a\n");
    run(&old, "backup now", "");

    let full = bucket.cluster(&[("log.free.space.floor.bytes", "1000000000000000")]);
    for what in ["", " --topic orders"] {
        fails(&full, ERROR, &format!("restore {}{what} --yes", id_of(&old)), "the records do not fit: node 1 needs");
    }
    assert!(run(&full, "topic list --json", "").objects().is_empty());
}

/// They came back as the standby's own, so no mirror removed them.
#[test]
fn a_restored_standby_loses_the_rights_that_its_source_revokes() {
    let bucket = Bucket::new();
    let settings = [
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", "User:ANONYMOUS"),
        ("mirror.allow", "127.0.0.1:*"),
    ];
    let source = TestNode::start(&settings);
    let [standby, restored] = [(); 2].map(|()| bucket.cluster(&settings));
    let has_right = |broker, user| run(broker, "acl list", "").text().contains(user);
    run(&source, "acl allow ann read topic:orders", "");
    run(&standby, "acl allow operator read topic:orders", "");
    run(&standby, &format!("mirror create first --source {}", source.process.kafka()), "");
    wait::until("the right is copied", DEADLINE, || has_right(&standby, "ann"));
    run(&standby, "backup now", "");

    run(&restored, &format!("restore {} --yes", id_of(&standby)), "");
    assert!(has_right(&restored, "ann"));
    run(&source, "acl remove ann --yes", "");
    run(&restored, &format!("mirror create second --source {}", source.process.kafka()), "");
    wait::until("the right is revoked", DEADLINE, || !has_right(&restored, "ann"));
    assert!(has_right(&restored, "operator"));
}
