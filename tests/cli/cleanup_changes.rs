//! A change of settings says how many records it deletes, and needs consent if it deletes any.

use highwater_tests::clock::now_ms;
use highwater_tests::command::USAGE;
use highwater_tests::node::TestNode;
use serde_json::json;

use crate::restore::{Bucket, fails, run};

/// Writes three records that are two days old, and a new one.
fn fill(broker: &TestNode, topic: &str) {
    let records = [2, 2, 2, 0]
        .map(|days| json!({ "key": "k", "value": "v", "timestamp": now_ms() - days * 86_400_000 }).to_string());
    run(broker, &format!("produce {topic} --input json"), &records.concat());
}

/// `retention.ms=30` answered "changed", and emptied the topic.
#[test]
fn each_way_to_a_stricter_cleanup_counts_its_records() {
    let broker = TestNode::start(&[("log.retention.hours", "24")]);
    run(&broker, "cluster config --set log.retention.ms=5d", "");
    run(&broker, "topic create plain -p 1", "");
    run(&broker, "topic create keyed -p 1 -c cleanup.policy=compact -c retention.ms=1h", "");
    run(&broker, "topic create kept -p 1 -c retention.ms=-1", "");
    for topic in ["plain", "keyed", "kept"] {
        fill(&broker, topic);
    }

    let check = |command: &str, input: &str, expected: &[&str]| {
        let stderr = run(&broker, command, input).stderr;
        let counts = stderr.lines().filter_map(|line| line.strip_prefix("highwater: warning: ")?.split(':').next());
        let expected: Vec<_> = expected.iter().map(|count| format!("this deletes up to {count}")).collect();
        assert_eq!(Vec::from_iter(counts), expected, "{command}: {stderr}");
    };
    check("topic alter plain --set retention.ms=3d --dry-run", "", &[]);
    check("topic alter plain keyed --set retention.ms=1d --dry-run", "", &["3 of 4 records in plain"]);
    check("topic alter plain --set retention.bytes=1GiB --dry-run", "", &[]);
    check("topic alter plain --set retention.bytes=1 --dry-run", "", &["4 of 4 records in plain"]);
    check("topic alter plain --append cleanup.policy=compact --dry-run", "", &["4 of 4 records in plain"]);
    check("topic alter keyed --unset cleanup.policy --dry-run", "", &["3 of 4 records in keyed"]);
    check("topic alter kept --unset retention.ms --dry-run", "", &[]);
    check("cluster config --unset log.retention.ms --dry-run", "", &["3 of 4 records in plain"]);
    check("cluster config 1 --set log.retention.ms=1d --dry-run", "", &["3 of 4 records in plain"]);
    check("apply - --dry-run", "[topics.kept.settings]\n\"retention.ms\" = \"1d\"\n", &["3 of 4 records in kept"]);

    check("topic alter kept --set retention.ms=30 --yes", "", &["4 of 4 records in kept"]);
    check("cluster config --set log.retention.ms=30 --yes", "", &["4 of 4 records in plain"]);
}

/// In a script, `retention.ms=30` printed that it deletes all records, deleted them, and exited with 0.
#[test]
fn a_script_deletes_no_records_without_yes() {
    let broker = TestNode::start(&[("log.retention.hours", "24")]);
    run(&broker, "cluster config --set log.retention.ms=5d", "");
    for topic in ["empty", "full"] {
        run(&broker, &format!("topic create {topic} -p 1"), "");
    }
    fill(&broker, "full");
    let state = || run(&broker, "export", "").text().to_owned();
    let before = state();

    for command in [
        "topic alter full --set retention.ms=30",
        "topic alter full --set retention.bytes=1 --partitions 2",
        "topic alter empty full --append cleanup.policy=compact",
        "cluster config --unset log.retention.ms",
        "cluster config 1 --set log.retention.ms=30",
    ] {
        fails(&broker, USAGE, command, "add --yes");
    }
    assert_eq!(state(), before);

    run(&broker, "topic alter empty --set retention.ms=30", "");
    run(&broker, "topic alter full --set retention.ms=3d", "");
}

/// `--unset min.compaction.lag.ms` let compaction remove old values, without a word.
#[test]
fn earlier_compaction_needs_consent() {
    let broker = TestNode::start(&[]);
    run(&broker, "topic create keyed empty -p 1 -c cleanup.policy=compact -c min.compaction.lag.ms=30d", "");
    run(&broker, "topic create plain -p 1 -c min.compaction.lag.ms=30d", "");
    fill(&broker, "keyed");
    fill(&broker, "plain");

    for change in ["--unset min.compaction.lag.ms", "--set min.compaction.lag.ms=1d", "--set delete.retention.ms=0"] {
        fails(&broker, USAGE, &format!("topic alter keyed {change}"), "add --yes");
        run(&broker, &format!("topic alter empty plain {change}"), "");
    }
    fails(&broker, USAGE, "cluster config --set log.cleaner.delete.retention.ms=0", "records in keyed");
    run(&broker, "topic alter keyed --set min.compaction.lag.ms=3d --set delete.retention.ms=2d", "");
}

/// A shorter delay removed the only backup of a deleted topic, without a word.
#[test]
fn the_backup_of_a_deleted_topic_goes_only_with_consent() {
    let shorten = "cluster config --set remote.delete.delay.ms=1s";
    run(&TestNode::start(&[]), shorten, "");

    let bucket = Bucket::new();
    let broker = bucket.cluster(&[("remote.delete.delay.ms", "60000")]);
    run(&broker, "cluster config --set remote.delete.delay.ms=1d", "");
    run(&broker, "produce gone --create", "a\n");
    run(&broker, "topic delete gone --yes", "");

    for command in [shorten, "cluster config --unset remote.delete.delay.ms"] {
        fails(&broker, USAGE, command, "the deleted topic gone");
    }
    run(&broker, "cluster config --set remote.delete.delay.ms=1h", "");
    run(&broker, &format!("{shorten} --yes"), "");
}

/// A shorter delay removed the only copy of trimmed records, without a word.
#[test]
fn earlier_backups_go_only_with_consent() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[]);
    run(&broker, "cluster config --set remote.delete.delay.ms=1d", "");
    run(&broker, "produce orders --create", "a\n");
    run(&broker, "backup now", "");
    run(&broker, "topic trim orders -o end --yes", "");

    fails(&broker, USAGE, "cluster config --set remote.delete.delay.ms=1s", "this deletes earlier backups");
    run(&broker, "cluster config --set remote.delete.delay.ms=1h", "");
}

/// After partitions were added, most tombstones went to another partition than their values, which stayed for ever.
#[test]
fn a_compacted_topic_with_records_gets_partitions_only_with_consent() {
    let broker = TestNode::start(&[]);
    for topic in ["keyed", "empty"] {
        run(&broker, &format!("topic create {topic} -p 1 -c cleanup.policy=compact"), "");
    }
    run(&broker, "topic create plain -p 1", "");
    for topic in ["keyed", "plain"] {
        fill(&broker, topic);
    }

    for command in ["topic add-partitions keyed --to 2", "topic alter keyed --partitions 2"] {
        fails(&broker, USAGE, command, "tombstones no longer remove");
    }
    let plan = run(&broker, "apply - --dry-run", "[topics.keyed]\npartitions = 2\n").stderr;
    assert!(plan.contains("keyed is compacted"), "{plan}");

    for command in ["keyed --to 2 --yes", "empty --to 2", "plain --to 2"] {
        assert!(run(&broker, &format!("topic add-partitions {command}"), "").stderr.ends_with("has 2 partitions\n"));
    }
}

/// Added partitions moved most keys, and neither the commands nor the plan of `apply` said so.
#[test]
fn a_topic_with_keys_gets_partitions_after_a_warning() {
    let broker = TestNode::start(&[]);
    run(&broker, "topic create orders logs empty -p 2", "");
    fill(&broker, "orders");
    run(&broker, "produce logs", "a\n");
    let check = |said: String, total: i32| {
        let advice = format!("`highwater topic copy orders NEW_TOPIC --partitions {total}`");
        assert!(said.contains("orders has records with keys") && said.contains(&advice), "{said}");
        assert_eq!(said.matches("most keys would move").count(), 1, "{said}");
    };

    let file = "[topics]\norders.partitions = 3\nlogs.partitions = 3\nempty.partitions = 3\n";
    check(run(&broker, "apply - --dry-run", file).stderr, 3);
    check(broker.caller().get("/console/api/partition-warnings?topic=orders&total=3").json(200).to_string(), 3);
    check(run(&broker, "topic add-partitions orders --to 3", "").stderr, 3);
    check(run(&broker, "topic alter orders logs empty --partitions 4", "").stderr, 4);
}

/// A user who could change the cluster's retention, but saw no topics, deleted all their records without a question.
#[test]
fn a_default_for_hidden_topics_changes_only_with_consent() {
    let authorizer = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let broker = TestNode::start(&[authorizer, ("allow.everyone.if.no.acl.found", "true")]);
    run(&broker, "produce secret --create", "a\n");
    run(&broker, "acl allow ann describe topic:secret --yes", "");

    fails(&broker, USAGE, "cluster config --set log.retention.ms=30", "1 topic that you may not describe");
}
