//! `highwater limit`, and what limits reject on one node.

use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::caller::Caller;
use highwater_tests::command::{DEADLINE, ERROR, NOT_FOUND, USAGE};
use highwater_tests::node::TestNode;
use highwater_tests::registry::order;
use highwater_tests::{calls, wait};
use serde_json::{Value, json};

use crate::restore::{Bucket, RARE_BACKUPS, fails, id_of, object, run};

/// Returns the table of limits with one space between columns.
fn rows(broker: &TestNode) -> Vec<String> {
    let listed = run(broker, "limit list", "");
    listed.text().lines().skip(1).map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}

#[test]
fn limits_are_set_listed_and_deleted() {
    let broker = TestNode::start(&[]);
    run(&broker, "topic create a-old -p 2", "");
    run(&broker, "limit set topic:a-* Partitions=5 schemas=1m retention.ms=60m..1d", "");
    assert_eq!(rows(&broker), ["a- partitions 5 2", "a- retention.ms 1h..1d outside: a-old", "a- schemas 1MiB 0 B"]);
    let first =
        json!({ "prefix": "a-", "name": "partitions", "value": "5", "max": 5, "used": 2, "topics_outside": [] });
    assert_eq!(object(&broker, "limit list a-"), first);
    assert_eq!(broker.process.first_metric("highwater_prefix_partitions{prefix=\"a-\"}"), Some(2));
    assert_eq!(broker.process.first_metric("highwater_prefix_max_partitions{prefix=\"a-\"}"), Some(5));
    assert!(run(&broker, "cluster events", "").text().contains("set partitions=5"));

    for (code, words, text) in [
        (USAGE, "set * disk=1g", "at least one character"),
        (USAGE, "set a- disk=1g disk=2g", "twice"),
        (ERROR, "set a/b disk=1g", "not a prefix"),
        (ERROR, "set a- disks=1g", "no such limit"),
        (ERROR, "set a- replicas=3", "write a range"),
        (ERROR, "set a- replicas=3..1", "lowest value first"),
        (ERROR, "set a- retention.ms=..-1", "leave this end"),
        (ERROR, "set a- cleanup.policy=keep", "Invalid value keep"),
        (NOT_FOUND, "delete a- disk", "no limit disk"),
        (NOT_FOUND, "delete b-", "no limits"),
    ] {
        fails(&broker, code, &format!("limit {words}"), text);
    }
    run(&broker, "limit delete a- schemas retention.ms", "");
    assert_eq!(rows(&broker), ["a- partitions 5 2"]);
    run(&broker, "limit delete a-", "");
    assert!(rows(&broker).is_empty());
}

#[test]
fn a_bound_holds_for_values_and_defaults() {
    let broker = TestNode::start(&[]);
    run(&broker, "topic create a-old", "");
    run(&broker, "limit set a- retention.ms=..1d local.retention.ms=..1d cleanup.policy=delete", "");
    fails(&broker, ERROR, "topic create a-new", "the default 604800000 is outside");
    run(&broker, "topic create a-new -c retention.ms=1d", "");
    for change in [
        "--set retention.ms=2d",
        "--set retention.ms=-1",
        "--unset retention.ms",
        "--set cleanup.policy=delete,compact",
    ] {
        fails(&broker, ERROR, &format!("topic alter a-new {change}"), "is outside");
    }
    run(&broker, "topic alter a-old --set segment.ms=1h", "");
    run(&broker, "limit set b- replicas=2..", "");
    fails(&broker, ERROR, "topic create b-new", "replicas=2.., and 1 is outside");
}

#[test]
fn schemas_count_in_all_contexts_until_they_are_deleted_permanently() {
    let broker = TestNode::start(&[]);
    let http = Caller::new(broker.process.http());
    run(&broker, "limit set a- schemas=600", "");
    http.register(":.own:a-one-value", &order("a"));
    http.register("b-one-value", &order("b"));

    http.registry("DELETE /subjects/:.own:a-one-value", &Value::Null).json(200);
    http.registry("POST /subjects/a-two-value/versions", &order("b")).has_code(42209, "its limit is 600");
    http.registry("PUT /config/a-two-value", &json!({ "compatibility": "NONE" })).has_code(42209, "its limit is 600");
    http.registry("DELETE /subjects/:.own:a-one-value?permanent=true", &Value::Null).json(200);
    assert_eq!(object(&broker, "limit list")["used"], 0);
    http.register("a-two-value", &order("b"));

    run(&broker, "limit set a- schemas=3", "");
    http.registry("POST /subjects/a-one-value/versions", &order("a")).has_code(42209, "deleted more than 100 times");
}

#[test]
fn tombstones_free_a_compacted_topic_that_is_far_above_its_limit() {
    let broker = TestNode::start(&[("log.cleaner.backoff.ms", "100")]);
    let produce = ["produce", "a-table", "-f", "%k:%v\\n", "-Z", "-X", "compression.type=none"];
    run(&broker, "topic create a-table -c cleanup.policy=compact", "");
    broker.ok(&produce, format!("large:{}\n", "v".repeat(500_000)));
    run(&broker, "limit set a- disk=100k", "");

    assert!(broker.run(&produce, "small:v\n").stderr.contains("only tombstones"));
    broker.ok(&produce, "large:\n");
    wait::until("compaction has made room", DEADLINE, || broker.run(&produce, "small:v\n").code == 0);
}

#[test]
fn a_file_raises_a_limit_and_uses_the_room() {
    let broker = TestNode::start(&[]);
    let folder = tempfile::tempdir().expect("a directory");
    let file = folder.path().join("limits.toml");
    let apply = |text: &str| {
        std::fs::write(&file, text).expect("writes");
        run(&broker, &format!("apply {} --yes --prune limits --json", file.display()), "").objects().len()
    };
    run(&broker, "limit set a. partitions=1 disk=1g", "");
    run(&broker, "limit set b. partitions=1", "");

    let text = "[limits.'a.']\npartitions = 2\nsettings.retention.ms = '1h .. 30d'\n[topics.'a.one']\npartitions = 2";
    assert_eq!(apply(text), 3);
    assert_eq!(rows(&broker), ["a. partitions 2 2", "a. retention.ms 1h..30d -"]);
    assert_eq!(apply(run(&broker, "export", "").text()), 0);
    assert_eq!(apply("[limits.'c.']\nsettings.retention.ms = '..1d'\n[topics.'c.older']"), 3);
}

#[test]
fn a_restored_topic_has_to_fit_and_a_restored_cluster_keeps_its_limits() {
    let bucket = Bucket::new();
    let [old, new] = [(); 2].map(|()| bucket.cluster(&[RARE_BACKUPS]));
    run(&old, "produce a-one --create -X compression.type=none", &"v".repeat(100_000));
    run(&old, "limit set a- partitions=0 retention.ms=..1d", "");
    run(&old, "backup now", "");
    run(&new, &format!("restore {} --yes", id_of(&old)), "");
    assert_eq!(rows(&new), ["a- partitions 0 1", "a- retention.ms ..1d outside: a-one"]);

    let restore = "restore --topic a-one --as a-two --yes";
    fails(&old, ERROR, restore, "would have 2 partitions");
    run(&old, "limit set a- partitions=2 disk=150k", "");
    fails(&old, ERROR, restore, "exceed its limit of 150");
    run(&old, "limit set a- disk=1m", "");
    run(&old, restore, "");
}

#[test]
fn a_mirror_waits_for_room() {
    let source = TestNode::start(&[]);
    let here = TestNode::start(&[("mirror.allow", "127.0.0.1:*")]);
    run(&source, "produce a-one --create -X compression.type=none", &"v".repeat(100_000));
    run(&source, "topic create b-one", "");
    run(&here, "limit set a- disk=50k", "");
    run(&here, "limit set b- partitions=0", "");
    let plan = object(&here, &format!("mirror create old --source {}", source.process.kafka())).to_string();
    assert!(plan.contains("on the disks, and its limit is 50") && plan.contains("its limit is 0"), "{plan}");

    wait::until_ok("the mirror names both limits", DEADLINE, || {
        let status = here.run(&["mirror", "status", "old"], "");
        let text = format!("{}{}", status.text(), status.stderr);
        if text.contains("its limit of 50") && text.contains("its limit is 0") { Ok(()) } else { Err(text) }
    });
    run(&here, "limit set a- disk=1m", "");
    wait::until("the record is copied", DEADLINE, || object(&here, "limit list a-")["used"].as_u64() > Some(100_000));
}

/// A team with 20 topics reached its limit before one segment was sealed. Nothing warned of that, and nothing freed space.
#[test]
fn a_team_with_many_topics_is_warned_and_frees_its_disk() {
    let broker = TestNode::start(&[]);
    let topics: Vec<String> = (0..20).map(|number| format!("a-{number}")).collect();
    run(&broker, &format!("topic create {} -p 1", topics.join(" ")), "");
    let now_ms = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    let record =
        |hours: i64| json!({ "timestamp": now_ms - hours * 3_600_000, "value": "x".repeat(10_000) }).to_string();
    let records: String = (0..30).rev().map(|hours| record(hours) + "\n").collect();
    let mut undated = BatchBuilder::new(Compression::None);
    undated.push(&Record { timestamp: -1, value: Some(vec![0; 100_000].into()), ..Record::default() });
    calls::produce(&mut broker.connect(), "a-4", 0, 1, undated.build().unwrap()).unwrap();
    for topic in &topics {
        run(&broker, &format!("produce {topic} --input json -X compression.type=none -X batch.size=1000"), &records);
    }

    let warnings = || object(&broker, "cluster health")["warnings"].to_string();
    run(&broker, "limit set a- disk=7MiB", "");
    assert!(warnings().contains(r#"\"a-\" is near its limit for disk"#), "{}", warnings());
    run(&broker, "limit set a- disk=5MiB", "");
    assert!(warnings().contains("is at its limit for disk"), "{}", warnings());
    assert!(broker.process.wait_for_log("is at its limit for disk", DEADLINE).is_some());

    run(&broker, "topic trim a-0 --offset 27 --yes", "");
    run(&broker, "topic alter a-1 --set retention.ms=150m --yes", "");
    run(&broker, "topic alter a-2 --set retention.bytes=30000 --yes", "");
    wait::until("three topics have shrunk", DEADLINE, || {
        let listed = run(&broker, "topic list ^a-[012]$ --size --json", "").objects();
        listed.iter().all(|topic| topic["size_bytes"].as_u64().is_some_and(|bytes| bytes < 60_000))
    });
    for (topic, kept) in [("a-0", 3..=3), ("a-1", 3..=3), ("a-2", 3..=4), ("a-3", 30..=30), ("a-4", 31..=31)] {
        let count = run(&broker, &format!("consume {topic} -e"), "").text().lines().count();
        assert!(kept.contains(&count), "{topic} has {count} records");
    }
}
