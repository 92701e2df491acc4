//! `highwater topic copy`.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};

use highwater_tests::command::{DEADLINE, ERROR, KillOnDrop, NOT_FOUND, OK, USAGE, exit_code, finish, spawn_with};
use highwater_tests::node::TestNode;
use highwater_tests::wait;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::restore::{fails, object, overlap_transactions, run};
use crate::security::WITH_ACLS;

const SETTINGS: &[(&str, &str)] = &[
    ("offsets.topic.num.partitions", "1"),
    ("transaction.state.log.num.partitions", "1"),
    ("group.initial.rebalance.delay.ms", "0"),
];
const ORDER: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}"#;
/// Is not compatible with `ORDER`.
const WITH_TOTAL: &str =
    r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"total","type":"int"}]}"#;
/// A time in November 2023, in milliseconds.
const NOVEMBER: i64 = 1_700_000_000_000;

/// Writes one record for each of these numbers, which is its value. The records have 40 different keys.
fn write(node: &TestNode, topic_and_flags: &str, numbers: std::ops::Range<u32>) {
    let lines: String = numbers.map(|number| format!("key-{}:{number}\n", number % 40)).collect();
    run(node, &format!("produce {topic_and_flags} -f %k:%v\\n"), &lines);
}

/// Checks that a topic has each number below `count` once, and each key in one partition and in order.
#[track_caller]
fn check_numbers(node: &TestNode, topic: &str, count: u32) {
    let text = node.consumed(&[topic, "--uncommitted", "-f", "%k %p %v\\n"]);
    let mut keys: BTreeMap<&str, (&str, Vec<u32>)> = BTreeMap::new();
    for line in text.lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let (partition, numbers) = keys.entry(words[0]).or_insert_with(|| (words[1], Vec::new()));
        assert_eq!(*partition, words[1], "{} is in two partitions", words[0]);
        numbers.push(words[2].parse().expect("a number"));
    }

    assert!(keys.values().all(|(_, numbers)| numbers.is_sorted()), "{keys:?}");
    let mut all: Vec<u32> = keys.into_values().flat_map(|(_, numbers)| numbers).collect();
    all.sort_unstable();
    assert_eq!(all, Vec::from_iter(0..count));
}

fn count(node: &TestNode, topic: &str) -> usize {
    node.run(&["consume", topic, "-e", "-f", "%o\\n"], "").text().lines().count()
}

/// Starts a copy with `--follow`, and waits until it has caught up.
fn follow(node: &TestNode, command: &str) -> KillOnDrop {
    let mut copy = KillOnDrop(node.spawn(&Vec::from_iter(command.split(' '))));
    let mut messages = BufReader::new(copy.0.stderr.as_mut().expect("piped"));
    let mut said = String::new();
    while !said.contains("following") {
        assert!(messages.read_line(&mut said).expect("text") > 0, "the copy has ended: {said}");
    }
    copy
}

fn register(node: &TestNode, subject: &str, avro: &str) {
    run(node, &format!("schema register - --type avro -s {subject}"), avro);
}

/// Returns a field of each record of a topic, decoded.
fn decoded(node: &TestNode, topic: &str, field: &str) -> Vec<Value> {
    let records = run(node, &format!("consume {topic} -e --decode"), "").objects();
    records.iter().map(|record| record[field].clone()).collect()
}

#[test]
fn records_and_settings_are_copied_and_a_second_run_adds_the_new_records() {
    let node = TestNode::start(SETTINGS);
    run(&node, "topic create orders -p 3 -c retention.ms=-1 -c delete.protection=true", "");
    let records = [
        json!({ "partition": 2, "timestamp": NOVEMBER, "key": "a", "value": "1", "headers": [["h", "x"], ["h", "y"]] }),
        json!({ "partition": 2, "timestamp": NOVEMBER - 1, "key": "a", "value": null }),
        json!({ "partition": 2, "timestamp": NOVEMBER + 1, "value": "" }),
    ];
    run(&node, "produce orders --input json", &records.map(|record| record.to_string()).concat());

    assert_eq!(object(&node, "topic copy orders copy --dry-run")["records"], 3);
    fails(&node, NOT_FOUND, "topic describe copy", "copy");
    let done = run(&node, "topic copy orders copy", "");
    assert!(done.stderr.contains("topic alter copy --set delete.protection=true"), "{}", done.stderr);
    assert_eq!(node.consumed(&["copy"]), node.consumed(&["orders"]).replace("\"orders\"", "\"copy\""));
    let copy = object(&node, "topic describe copy");
    assert_eq!(copy["partitions"].as_array().expect("partitions").len(), 3);
    assert_eq!((&copy["configs"][0]["name"], &copy["configs"][0]["value"]), (&json!("retention.ms"), &json!("-1")));

    run(&node, "produce orders -p 0", "new\n");
    let again = object(&node, "topic copy orders copy");
    assert_eq!((&again["records"], &again["resumed"]), (&json!(1), &json!(true)));
    fails(&node, USAGE, "topic copy orders copy --key a", "it had another --offset, filter");

    run(&node, "topic delete copy --yes", "");
    assert_eq!(object(&node, "topic copy orders copy")["records"], 4, "the checkpoint was that of another topic");
}

#[test]
fn only_committed_records_of_the_range_and_the_filter_are_copied() {
    let node = TestNode::start(SETTINGS);
    run(&node, "topic create t -c retention.ms=-1", "");
    let record = |second: i64| json!({ "value": { "n": second }, "timestamp": NOVEMBER + second * 1000 }).to_string();
    run(&node, "produce t --input json", &[5, 1, 7, 2, 6, 3].map(record).concat());

    run(&node, &format!("topic copy t replay -o @{}:{} --where n>2", NOVEMBER + 2000, NOVEMBER + 6000), "");
    assert_eq!(node.consumed(&["replay", "-f", "%v"]), r#"{"n":5}{"n":3}"#);

    run(&node, "topic create accounts", "");
    overlap_transactions(&node, "accounts");
    let done = run(&node, "topic copy accounts committed", "");
    assert!(done.stderr.contains("open transaction"), "{}", done.stderr);
    assert_eq!(node.consumed(&["committed", "--uncommitted", "-f", "%v"]), "debit");
}

/// A pipe into a topic with more partitions split 286 of 300 keys.
#[test]
fn keys_land_where_their_producers_write_next() {
    let node = TestNode::start(SETTINGS);
    for (client, partitioner) in [("java", "murmur2_random"), ("librdkafka", "consistent_random"), ("sarama", "fnv1a")]
    {
        run(&node, &format!("topic create {client} -p 3"), "");
        write(&node, &format!("{client} --partitioner {partitioner}"), 0..120);

        assert_eq!(object(&node, &format!("topic copy {client} {client}-v2 --partitions 4"))["partitioner"], client);
        write(&node, &format!("{client}-v2 --partitioner {partitioner}"), 120..160);
        check_numbers(&node, &format!("{client}-v2"), 160);
    }

    write(&node, "java --partitioner fnv1a", 120..160);
    fails(&node, USAGE, "topic copy java mixed -p 4", "no usual one fits all keys: name the producers' client");
    fails(&node, USAGE, "topic copy java mixed -p 4 --partitioner java", "does not keep the order");
    fails(&node, NOT_FOUND, "topic describe mixed", "mixed");
    assert_eq!(object(&node, "topic copy java mixed -p 4 --partitioner java --yes")["records"], 160);
}

#[test]
fn a_following_copy_survives_a_kill_and_excludes_a_second_one() {
    let node = TestNode::start(SETTINGS);
    run(&node, "topic create t -p 3", "");
    write(&node, "t", 0..100);

    let first = follow(&node, "topic copy t wide -p 4 --follow");
    fails(&node, ERROR, "topic copy t wide", "another copy into wide is running");
    write(&node, "t", 100..200);
    wait::until("the new records are copied", DEADLINE, || count(&node, "wide") == 200);
    drop(first);

    write(&node, "t", 200..300);
    let mut second = follow(&node, "topic copy t wide -p 4 --follow");
    write(&node, "t", 300..400);
    kill_process(Pid::from_child(&second.0), Signal::INT).expect("it runs");
    assert_eq!(exit_code(&mut second.0), OK);
    check_numbers(&node, "wide", 400);
}

/// The target rejects a record in the middle of a round, which ends a run as a kill would, but at a known point.
#[test]
fn an_interrupted_round_is_completed_without_duplicates() {
    let node = TestNode::start(SETTINGS);
    run(&node, "topic create t -p 3", "");
    write(&node, "t", 0..80);
    run(&node, "topic copy t merged -p 1", "");

    write(&node, "t", 80..160);
    // The round writes partition 0 first, then this record, and then the other partitions.
    run(&node, "produce t -p 0", &format!("{}\n", "x".repeat(20_000)));
    run(&node, "topic alter merged --set max.message.bytes=10000", "");
    fails(&node, ERROR, "topic copy t merged -X compression.type=none", "MESSAGE_TOO_LARGE");
    fails(&node, ERROR, "topic copy t merged -X compression.type=none --dry-run", "of t-0: ");
    let written = count(&node, "merged");
    assert!((81..160).contains(&written), "{written}");

    run(&node, "produce merged", "of another producer\n");
    run(&node, "topic alter merged --unset max.message.bytes", "");
    assert_eq!(object(&node, "topic copy t merged")["records"], 161 - written);
    let text = node.consumed(&["merged", "-f", "%v\\n"]);
    let mut numbers: Vec<u32> = text.lines().filter_map(|line| line.parse().ok()).collect();
    numbers.sort_unstable();
    assert_eq!((numbers, text.lines().count()), (Vec::from_iter(0..160), 162));
}

/// A filter on the values left out the tombstones, so deleted keys came back in the copy.
#[test]
fn a_filtered_copy_of_a_compacted_topic_keeps_deleted_keys_deleted() {
    let node = TestNode::start(SETTINGS);
    run(&node, "topic create users -c cleanup.policy=compact", "");
    run(&node, "produce users -Z -f %k:%v\\n", "ann:de\nbob:fr\ncy:de\nann:\n");

    fails(&node, USAGE, "topic copy users german --text de", "keeps an older value");
    run(&node, "topic copy users german --text de --yes", "");
    assert_eq!(node.consumed(&["german", "-f", "%k=%v "]), "ann=de cy=de ann= ");
    run(&node, "topic copy users cy --text de --key cy --yes", "");
    assert_eq!(node.consumed(&["cy", "-f", "%k=%v "]), "cy=de ");
}

/// The copy went on placing keys for the old number of partitions, and ended with status 0.
#[test]
fn a_copy_fails_if_its_target_gets_more_partitions() {
    let node = TestNode::start(SETTINGS);
    run(&node, "topic create t -p 3", "");
    write(&node, "t", 0..100);

    let mut copy = follow(&node, "topic copy t wide -p 4 --follow");
    run(&node, "topic add-partitions wide --to 5", "");
    assert_eq!(exit_code(&mut copy.0), ERROR);
    fails(&node, USAGE, "topic copy t wide", "which duplicates those that it has");
}

#[test]
fn a_group_without_the_checkpoint_is_told_how_to_move() {
    let node = TestNode::start(SETTINGS);
    run(&node, "produce t --create", "a\n");
    run(&node, "group reset billing -t t --to start --yes", "");
    run(&node, "topic copy t copy", "");
    run(&node, "group delete copy.highwater-copy --yes", "");

    fails(&node, USAGE, "topic copy t copy --group billing", "highwater group reset");
}

#[test]
fn records_that_were_deleted_meanwhile_are_skipped_only_on_request() {
    let node = TestNode::start(SETTINGS);
    run(&node, "produce t --create", "a\n");
    run(&node, "topic copy t copy", "");
    run(&node, "produce t", "b\nc\n");
    run(&node, "topic trim t --offset 2 --yes", "");

    fails(&node, ERROR, "topic copy t copy", "offsets 1 to 1 of t-0 were deleted");
    run(&node, "topic copy t copy --skip-deleted", "");
    assert_eq!(node.consumed(&["copy", "-f", "%v"]), "ac");
}

#[test]
fn nothing_is_created_if_a_check_fails() {
    let node = TestNode::start(SETTINGS);
    run(&node, "topic create t -c retention.ms=-1", "");
    let records = [json!({ "key": "a", "value": "old", "timestamp": NOVEMBER }), json!({ "value": "no key" })];
    run(&node, "produce t --input json", &records.map(|record| record.to_string()).concat());
    run(&node, "produce full --create", "a\n");

    for (code, arguments, why) in [
        (ERROR, "t new --set cleanup.policy=compact", "offset 1 of t-0: the record has no key"),
        (ERROR, "t new --set max.message.bytes=10", "max.message.bytes"),
        (ERROR, "t new --set value.schema.validation=id", "validates the schema of each value"),
        (USAGE, "t new --set retention.ms=1h", "retention may delete 1 of 2 records"),
        (USAGE, "t new --set message.timestamp.type=LogAppendTime", "would replace the timestamps"),
        (USAGE, "t new -p 2", "the topic has only one partition"),
        (USAGE, "t new -o 0:1", "can end only at a time"),
        (NOT_FOUND, "t new --group nobody", "nobody"),
        (NOT_FOUND, "ful new", "did you mean full?"),
        (USAGE, "t t", "into itself"),
        (USAGE, "t new --key b", "no record of t is within"),
        (USAGE, "t full", "add --append, which duplicates"),
        (USAGE, "t full -p 2 --append", "exists with 1 partition"),
    ] {
        fails(&node, code, &format!("topic copy {arguments}"), why);
    }
    fails(&node, NOT_FOUND, "topic describe new", "new");

    run(&node, "topic copy t full --append -o 1", "");
    assert_eq!(node.consumed(&["full", "-f", "%v,"]), "a,no key,");
}

/// A replay through a pipe wrote 0 of 84 records, and left an empty topic that could not be deleted.
#[test]
fn a_validated_topic_is_copied_with_its_schemas() {
    let node = TestNode::start(SETTINGS);
    run(&node, "topic create orders -c value.schema.validation=id -c delete.protection=true", "");
    register(&node, "orders-value", ORDER);
    run(&node, "produce orders --schema orders-value", "{\"id\":1}\n{\"id\":2}\n");

    let piped = node.run(&["produce", "replay", "--input", "json", "--create"], node.consumed(&["orders"]));
    assert!(piped.code == ERROR && piped.stderr.contains("topic copy orders replay"), "{}", piped.stderr);
    fails(&node, NOT_FOUND, "topic describe replay", "replay");

    run(&node, "topic copy orders replay --where id>1", "");
    assert_eq!(decoded(&node, "replay", "value"), [json!({ "id": 2 })]);
    assert_eq!(node.run(&["produce", "replay"], "no schema\n").code, ERROR);
    run(&node, "topic delete replay --yes", "");
}

#[test]
fn another_cluster_gets_the_schemas_under_its_own_ids() {
    let source = TestNode::start(SETTINGS);
    let target = TestNode::start(SETTINGS);
    register(&target, "unrelated-value", "\"string\"");
    run(&source, "topic create orders -c value.schema.validation=full", "");
    register(&source, "orders-value", ORDER);
    // This 64-bit number begins like the id 1, and its last three bytes are a valid order.
    let number_key = "AAAAAAGCgAE=";
    let record = json!({ "key_base64": number_key, "value": { "id": 1 } });
    run(&source, "produce orders --input json --schema orders-value", &record.to_string());

    run(&source, "schema config orders-value --compatibility none", "");
    register(&source, "orders-value", WITH_TOTAL);
    run(&source, "produce orders --schema orders-value", "{\"id\":2,\"total\":9}\n");

    run(&target, &format!("topic copy orders orders --source {}", source.bootstrap()), "");
    assert_eq!(decoded(&target, "orders", "value"), [json!({ "id": 1 }), json!({ "id": 2, "total": 9 })]);
    let ids: Vec<Value> =
        decoded(&target, "orders", "value_schema").iter().map(|schema| schema["id"].clone()).collect();
    assert_eq!(ids, [2, 3]);
    assert_eq!(run(&target, "consume orders -e", "").objects()[0]["key_base64"], number_key);
    assert!(run(&target, "schema config orders-value", "").text().contains("NONE"));
}

#[test]
fn a_stopped_group_continues_in_the_copy_and_skips_nothing() {
    let node = TestNode::start(SETTINGS);
    run(&node, "topic create t -p 3", "");
    write(&node, "t", 0..120);
    run(&node, "group reset billing -t t --to 20 --yes", "");
    let unread = node.consumed(&["t", "-o", "20", "-f", "%v\\n"]);
    let sorted = |text: &str| {
        let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
        lines.sort();
        lines
    };

    // With a multiple of the partitions, each gets the records of one source partition, so nothing is repeated.
    assert_eq!(object(&node, "topic copy t six -p 6 --group billing")["groups"], json!(["billing"]));
    assert_eq!(object(&node, "topic copy t two -p 2 --group billing")["groups"], json!(["billing"]));
    assert_eq!(sorted(&node.consumed(&["six", "--group", "billing", "-f", "%v\\n"])), sorted(&unread));
    let merged = sorted(&node.consumed(&["two", "--group", "billing", "-f", "%v\\n"]));
    assert!(sorted(&unread).iter().all(|value| merged.contains(value)) && merged.len() < 120, "{merged:?}");

    assert_eq!(object(&node, "topic copy t six --group billing")["groups"], json!([]), "it is not moved back");
}

#[test]
fn missing_permissions_are_named_before_the_topic_is_created() {
    let own = [
        ("listeners", "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0"),
        ("sasl.enabled.mechanisms", "SCRAM-SHA-512"),
    ];
    let node = TestNode::builder().configured_listeners().start(&[WITH_ACLS, SETTINGS, &own].concat());
    run(&node, "user create ann --new-password-file -", "s3cret\n");
    run(&node, "produce shop.orders --create", "a\n");
    run(&node, "acl allow ann read,create,describe-configs topic:shop.*", "");
    let address = node.process.listener("SASL_PLAINTEXT").to_string();
    let ann = [("HIGHWATER_BOOTSTRAP", address.as_str()), ("HIGHWATER_USER", "ann"), ("HIGHWATER_PASSWORD", "s3cret")];
    let copy = || finish(spawn_with(&["topic", "copy", "shop.orders", "shop.replay"], &ann), b"");

    for (why, permission) in [("shop.replay.highwater-copy", "read group:shop.*"), ("WRITE", "write topic:shop.*")] {
        let done = copy();
        assert!(done.code == ERROR && done.stderr.contains(why), "{}", done.stderr);
        fails(&node, NOT_FOUND, "topic describe shop.replay", "shop.replay");
        run(&node, &format!("acl allow ann {permission}"), "");
    }
    let done = copy();
    assert_eq!(done.code, OK, "{}", done.stderr);
    assert_eq!(node.consumed(&["shop.replay", "-f", "%v"]), "a");
}
