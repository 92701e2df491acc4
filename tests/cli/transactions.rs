//! `highwater txn`, and what transactions mean for `consume`, `group lag` and `cluster upgrade`.

use highwater_client::admin::{Downgrade, TRANSACTION_VERSION};
use highwater_client::{Client, Kind, Record, Transaction, TransactionalProducer};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::command::{DEADLINE, ERROR, NOT_FOUND, USAGE, finish, spawn};
use highwater_tests::node::TestNode;
use serde_json::{Value, json};

async fn written<'a>(producer: &'a mut TransactionalProducer, value: &'static str) -> Transaction<'a> {
    let transaction = producer.begin().await.expect("begins");
    transaction.send(Record::new("orders").partition(0).value(value)).await.expect("is written");
    transaction
}

/// Returns these fields of each object that a command prints.
fn fields(broker: &TestNode, command: &[&str], names: &[&str]) -> Value {
    let objects = broker.ok(&[command, &["--json"]].concat(), "").objects();
    objects.iter().map(|one| names.iter().map(|name| one[name].clone()).collect::<Value>()).collect()
}

#[tokio::test]
async fn a_transaction_that_holds_up_a_topic_is_found_and_aborted() {
    let broker = TestNode::start(&[("group.initial.rebalance.delay.ms", "0")]);
    broker.ok(&["topic", "create", "orders"], "");
    assert_eq!(fields(&broker, &["txn", "list"], &["id"]), json!([]));
    let client = broker.client().await;
    let mut idle = client.producer().transactional("idle").build().await.expect("builds");
    let mut producer = client.producer().transactional("shop 1").build().await.expect("builds");
    written(&mut producer, "kept").await.commit().await.expect("commits");
    let open = written(&mut producer, "stuck").await;

    assert_eq!(fields(&broker, &["txn", "list"], &["id", "state"]), json!([["idle", "Empty"], ["shop 1", "Ongoing"]]));
    assert_eq!(fields(&broker, &["txn", "list", "--state", "Open,completeabort"], &["id"]), json!([["shop 1"]]));
    let (of_topic, describe) = (["txn", "list", "-t", "orders"], ["txn", "describe", "shop 1"]);
    assert_eq!(fields(&broker, &of_topic, &["partition", "first_offset", "id"]), json!([[0, 2, "shop 1"]]));
    assert!(broker.ok(&of_topic, "").text().contains("shop 1  Ongoing"));
    assert_eq!(fields(&broker, &describe, &["timeout_ms", "partitions"]), json!([[60_000, { "orders": [0] }]]));
    assert!(broker.ok(&describe, "").text().starts_with("shop 1: Ongoing for "));

    let read = |flags: &[&str]| broker.consumed(&[&["orders", "--output", "lines"], flags].concat());
    let check_readers = |group| {
        assert_eq!(read(&[]), "kept\n");
        assert_eq!(read(&["--uncommitted"]), "kept\nstuck\n");
        assert_eq!(read(&["-X", "isolation.level=READ_UNCOMMITTED"]), "kept\nstuck\n");
        assert_eq!(read(&["--committed"]), "kept\n");
        assert_eq!(read(&["--group", group]), "kept\n");
    };
    let lag = || fields(&broker, &["group", "lag", "early"], &["offset", "end_offset", "lag"]);
    check_readers("early");
    assert_eq!(lag(), json!([[2, 3, 1]]));

    broker.fails(USAGE, &["txn", "abort", "shop 1"]);
    assert_eq!(fields(&broker, &["txn", "abort", "shop 1", "-y"], &["result"]), json!([["aborted"]]));
    assert_eq!(open.commit().await.expect_err("fails").kind(), Kind::Fenced);
    assert_eq!(fields(&broker, &of_topic, &["id"]), json!([]));
    check_readers("late");
    assert_eq!(lag(), json!([[2, 4, 0]]), "an aborted record and a marker are no lag");
    let (_, metrics) = highwater_tests::http::get(broker.process.http(), "/metrics").expect("answers");
    assert!(metrics.contains("kafka_consumergroup_lag_sum{consumergroup=\"early\",topic=\"orders\"} 0"), "{metrics}");
    assert!(broker.process.wait_for_log("aborted a transaction", std::time::Duration::from_secs(20)).is_some());
    broker.ok(&["group", "reset", "late", "-t", "orders", "--to", "start", "--yes"], "");
    assert_eq!(fields(&broker, &["group", "lag"], &["group", "lag"]), json!([["late", 1], ["early", 0]]));
    assert_eq!(read(&["--committed", "--group", "early"]), "");

    assert_eq!(fields(&broker, &["txn", "abort", "idle", "-y"], &["result"]), json!([["unchanged"]]));
    written(&mut idle, "more").await.commit().await.expect("is not fenced");
    for command in [&["txn", "abort", "nope", "-y"][..], &["txn", "describe", "nope"], &["txn", "list", "-t", "nope"]] {
        assert!(broker.fails(NOT_FOUND, command).contains("nope"));
    }
}

/// `consume` printed aborted records, so the manual's way to copy a topic made a rolled-back payment a real one.
#[tokio::test]
async fn a_copy_of_a_topic_has_only_committed_records() {
    let few = [("offsets.topic.num.partitions", "1"), ("transaction.state.log.num.partitions", "1")];
    let broker = TestNode::start(&[few[0], few[1], ("group.initial.rebalance.delay.ms", "0")]);
    broker.ok(&["topic", "create", "orders"], "");
    let mut producer = broker.client().await.producer().transactional("bank").build().await.expect("builds");
    written(&mut producer, "rolled back").await.abort().await.expect("aborts");
    written(&mut producer, "paid").await.commit().await.expect("commits");
    let open = written(&mut producer, "undecided").await;

    let read = broker.ok(&["consume", "orders", "-e"], "");
    broker.ok(&["produce", "copy", "--input", "json", "--create"], &read.stdout);
    assert_eq!(broker.consumed(&["copy", "--output", "lines"]), "paid\n");

    // Positions count back from the open transaction, and markers take offsets.
    let cases = [("-e", "paid"), ("-e -o -2", "paid"), ("-e -o end", ""), ("-o @-1h:end", "paid"), ("-e -g g", "paid")];
    for (options, printed) in cases.into_iter().chain([("-e --share s", "paid"), ("-e --share s", "")]) {
        let command = format!("consume orders -f %v {options}");
        let done = broker.ok(&command.split(' ').collect::<Vec<_>>(), "");
        assert_eq!(done.text(), printed, "{options}");
        assert!(done.stderr.contains("orders-0 has an open transaction at offset 4"), "{options}: {}", done.stderr);
    }
    assert_eq!(broker.ok(&["consume", "orders", "-o", ":4"], "").stderr, "", "this range is complete");
    broker.fails(USAGE, &["consume", "orders", "--uncommitted", "-X", "isolation.level=read_committed"]);
    open.abort().await.expect("aborts");
}

#[tokio::test]
async fn finishing_an_upgrade_raises_the_transaction_version() {
    let broker = TestNode::start(&[]);
    broker.client().await.admin().set_feature(TRANSACTION_VERSION, 0, Downgrade::Allow).await.expect("is lowered");
    assert!(broker.ok(&["cluster", "upgrade", "status"], "").text().contains("to raise transaction.version to 2"));
    let run = |verb| fields(&broker, &["cluster", "upgrade", verb], &["transaction_version"]);
    assert_eq!(run("finish"), json!([[{ "level": 2, "was": 0 }]]));
    assert_eq!(run("status"), json!([[{ "level": 2, "highest": 2 }]]));
}

/// Metrics skipped aborted records only before the first committed one, and the command only within 100 offsets of the end.
#[tokio::test]
async fn all_views_of_lag_leave_out_aborted_records() {
    let few = [("offsets.topic.num.partitions", "1"), ("transaction.state.log.num.partitions", "1")];
    let broker = TestNode::start(&few);
    broker.ok(&["topic", "create", "orders"], "");
    let client = broker.client().await;
    let mut producer = client.producer().transactional("shop").build().await.expect("builds");
    written(&mut producer, "first").await.commit().await.expect("commits");
    for is_kept in [false, true, false] {
        let transaction = producer.begin().await.expect("begins");
        for _ in 0..if is_kept { 2 } else { 110 } {
            transaction.send(Record::new("orders").partition(0).value("v")).await.expect("is written");
        }
        if is_kept { transaction.commit().await.expect("commits") } else { transaction.abort().await.expect("aborts") }
    }
    // The next transaction waits for the marker of the last one.
    written(&mut producer, "open").await.abort().await.expect("aborts");
    let open = written(&mut producer, "open").await;

    for (offset, lag) in [("0", 4), ("1", 3), ("50", 3), ("114", 2), ("115", 1)] {
        broker.ok(&["group", "reset", "g", "-t", "orders", "--to", offset, "--yes"], "");
        assert_eq!(fields(&broker, &["group", "lag", "g"], &["lag"]), json!([[lag]]), "from {offset}");
        let (_, metrics) = highwater_tests::http::get(broker.process.http(), "/metrics").expect("answers");
        let line = format!("kafka_consumergroup_lag_sum{{consumergroup=\"g\",topic=\"orders\"}} {lag}\n");
        assert!(metrics.contains(&line), "from {offset}: {metrics}");
    }
    open.abort().await.expect("aborts");
}

/// `txn describe` showed only a partition of `__consumer_offsets`, and the audit log had no line for `txn abort`.
#[tokio::test]
async fn the_group_of_a_transaction_and_the_client_that_aborts_it_are_named() {
    let broker = TestNode::start(&[("group.initial.rebalance.delay.ms", "0"), ("offsets.topic.num.partitions", "2")]);
    broker.ok(&["produce", "orders", "--create"], "one\n");
    // One of them shares its partition of the offsets topic.
    for group in ["idle-1", "idle-2"] {
        broker.ok(&["group", "reset", group, "-t", "orders", "--to", "0", "-y"], "");
    }
    let client = broker.client().await;
    let consumer = client.consumer().group("billing").topic("orders").start_from(highwater_client::StartFrom::Earliest);
    let mut consumer = consumer.set("enable.auto.commit", "false").expect("is known").build().await.expect("builds");
    assert_eq!(consumer.poll(1, DEADLINE).await.expect("polls").len(), 1);
    let mut producer = client.producer().transactional("copy").build().await.expect("builds");
    let open = written(&mut producer, "copied").await;
    let describe = ["txn", "describe", "copy"];
    assert_eq!(fields(&broker, &describe, &["groups"]), json!([[[]]]));
    open.add_offsets(&consumer).await.expect("adds");
    assert_eq!(fields(&broker, &describe, &["groups"]), json!([[["billing"]]]));
    assert!(broker.ok(&describe, "").text().contains("holds offsets of group billing\n"));

    broker.ok(&["txn", "abort", "copy", "-y", "-X", "client.id=operator"], "");
    let line = broker.process.wait_for_log("transactional_id:copy", DEADLINE).expect("is in the audit log");
    for part in ["User:ANONYMOUS", "operator", "abort the open transaction"] {
        assert!(line.contains(part), "{line}");
    }
}

/// One partition without a leader made `txn list --topic` fail without a word about the others.
#[tokio::test]
async fn a_partition_without_a_leader_hides_no_transaction_of_another() {
    let settings = &[("transaction.state.log.num.partitions", "1")];
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings });
    cluster.operate(&["topic", "create", "orders", "-p", "2", "-r", "1", "--if-not-exists"]);
    cluster.wait_until_healthy(DEADLINE);
    let client = Client::builder(cluster.bootstrap()).connect().await.expect("connects");
    let mut producer = client.producer().transactional("shop").build().await.expect("builds");
    let _open = written(&mut producer, "stuck").await;
    cluster.stop(cluster.leaders("orders")[1]);

    let listed = finish(spawn(&["txn", "list", "-t", "orders"], &cluster.bootstrap()), b"");
    assert!(listed.text().contains("shop  Ongoing"), "{} {}", listed.text(), listed.stderr);
    assert!(listed.code == ERROR && listed.stderr.contains("orders-1"), "{}", listed.stderr);
}
