//! `get` and its HTTP route, `topic hot`, and the filters of `consume`.

use std::time::{SystemTime, UNIX_EPOCH};

use highwater_client::Record;
use highwater_client::producer::partitioner::partition_for_key;
use highwater_tests::command::{NOT_FOUND, USAGE};
use highwater_tests::node::TestNode;
use serde_json::{Value, json};

fn words(command: &str) -> Vec<&str> {
    command.split(' ').collect()
}

/// Returns the values of the records that a command prints.
fn values(broker: &TestNode, command: &str) -> Value {
    broker.ok(&words(command), "").objects().iter().map(|record| record["value"].clone()).collect()
}

fn check_absent(broker: &TestNode, key: &str, why: &str) {
    let done = broker.run(&["get", "t", key], "");
    assert!(done.code == NOT_FOUND && done.stderr.contains(why), "{key}: {}", done.stderr);
}

/// Writes a record with the key `k` and a timestamp that lies some minutes back.
fn write(broker: &TestNode, partition: i32, minutes_ago: u64, value: &str) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs();
    let timestamp = 1000 * (now - 60 * minutes_ago);
    let record = json!({ "key": "k", "value_text": value, "partition": partition, "timestamp": timestamp });
    broker.caller().post("/v1/topics/t/records", &record.to_string()).json(200);
}

#[test]
fn the_newest_record_of_a_key_is_found_in_any_partition() {
    let broker = TestNode::start(&[]);
    broker.ok(&words("topic create t -p 4"), "");
    let usual = partition_for_key(b"k", 4);
    let other = (usual + 1) % 4;
    write(&broker, usual, 30, "first");
    write(&broker, other, 10, "second");
    write(&broker, other, 20, "third, with a slow clock");
    // The newest record lies several windows back, so an older one is found before it.
    broker.ok(&words(&format!("produce t -k other -z lz4 -p {other} -X batch.size=1000")), "x\n".repeat(3000));

    assert_eq!(values(&broker, "get t k"), json!(["third, with a slow clock"]));
    assert_eq!(values(&broker, "get t k --history"), json!(["third, with a slow clock", "second", "first"]));
    assert_eq!(values(&broker, &format!("get t 6b --hex -p {usual}")), json!(["first"]));
    let history = broker.ok(&words("get t other -n 10000"), "").objects();
    let offsets = history.iter().map(|record| record["offset"].as_i64().expect("an offset"));
    assert!(offsets.eq((2..3002).rev()), "each record appears once");
    broker.fails(USAGE, &words("get t 6 --hex"));

    let found = broker.caller().get("/v1/topics/t/lookup?key=k&max=2").json(200);
    assert_eq!(found["records"][1]["value_text"], "second");
    assert_eq!(json!([found["outcome"], found["complete"], found["limit_reached"]]), json!(["found", true, true]));
    broker.caller().get("/v1/topics/t/lookup").fails(400, "name one key");
}

#[tokio::test]
async fn a_missing_key_is_explained() {
    let broker = TestNode::start(&[("transaction.state.log.num.partitions", "1")]);
    broker.ok(&words("topic create t"), "");
    broker.ok(&words("produce t -k old"), "1\n");
    broker.ok(&words("produce t -k gone -Z"), "2\n\n");
    let mut producer = broker.client().await.producer().transactional("shop").build().await.expect("builds");
    let aborted = producer.begin().await.expect("begins");
    aborted.send(Record::new("t").key("aborted").value("3")).await.expect("is written");
    aborted.abort().await.expect("aborts");
    let open = producer.begin().await.expect("begins");
    open.send(Record::new("t").key("open").value("4")).await.expect("is written");

    check_absent(&broker, "never", "the key was never written");
    check_absent(&broker, "gone", "deleted by a tombstone at offset 2 of partition 0");
    check_absent(&broker, "aborted", "is in an aborted transaction");
    check_absent(&broker, "open", "is in an open transaction");
    assert_eq!(values(&broker, "get t gone --history"), json!([null, "2"]));
    open.abort().await.expect("aborts");

    broker.ok(&words("topic trim t --offset 1 --yes"), "");
    check_absent(&broker, "old", "retention or a trim has deleted the oldest records of partition 0");
}

#[test]
fn a_hot_key_and_its_partition_come_first() {
    let broker = TestNode::start(&[]);
    broker.ok(&words("topic create t -p 4"), "");
    write(&broker, 0, 60, "not recent");
    broker.ok(&words("produce t -k whale -p 2"), "x\n".repeat(75));
    broker.ok(&words("produce t -k fish -p 1"), "x\n".repeat(25));

    let hot = broker.ok(&words("topic hot t --sample 20 --json"), "").objects().remove(0);
    let busiest = &hot["partitions"][0];
    assert_eq!(json!([hot["skew"], busiest["partition"], busiest["recent"]]), json!([3.0, 2, 75]));
    let key = &hot["keys"][0];
    assert_eq!(json!([key["key"], key["share"], key["partitions"]]), json!(["whale", 0.75, [2]]));
    assert_eq!(json!([hot["sampled_records"], hot["sampled_keys"]]), json!([20, 2]));

    let table = broker.ok(&words("topic hot t"), "");
    assert!(table.text().contains("Partition 2 has 75.0%") && table.text().contains("whale"), "{}", table.text());
    assert!(!broker.ok(&words("topic hot t --sample 0"), "").text().contains("whale"));
}

#[test]
fn consume_prints_only_what_its_filters_match() {
    let broker = TestNode::start(&[]);
    broker.ok(&words("produce t --create -k a"), "{\"n\":1}\n{\"n\":2}\n");
    broker.ok(&words("produce t -k b -H trace:x"), "{\"n\":3}\n{\"n\":4}\n");
    for (flags, offsets) in [
        ("--key b", "23"),
        ("--text :2", "1"),
        ("--header trace=x --where n<4", "2"),
        ("--where n>1 -n 2", "12"),
        ("--key c", ""),
    ] {
        assert_eq!(broker.ok(&words(&format!("consume t -e -f %o {flags}")), "").text(), offsets, "{flags}");
    }
    broker.fails(USAGE, &words("consume t --where n"));
    broker.fails(USAGE, &words("consume t --key a --share workers"));
}
