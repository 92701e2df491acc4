//! `highwater quota`, and `highwater cluster upgrade`.

use highwater_tests::command::{CommandOutput, ERROR, NOT_FOUND, USAGE};
use highwater_tests::node::TestNode;
use serde_json::json;

/// Returns the lines of a table with one space between columns.
fn rows(output: &CommandOutput) -> Vec<String> {
    output.text().lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}

#[test]
fn quotas_are_set_listed_and_deleted() {
    let broker = TestNode::start(&[]);
    broker.ok(&["quota", "set", "user:orders", "produce=10MiB/s", "consume=2m", "requests=12.5"], "");
    broker.ok(&["quota", "set", "client:*,user:orders", "produce=1000"], "");
    let set = broker.ok(&["quota", "set", "address:10.0.0.7", "connections=5", "--json"], "").objects().remove(0);
    let expected =
        json!({ "entity": { "ip": "10.0.0.7" }, "limits": { "connection_creation_rate": 5.0 }, "result": "changed" });
    assert_eq!(set, expected);
    let expected = [
        "ENTITY PRODUCE B/S CONSUME B/S REQUESTS % PARTITIONS /S CONNECTIONS /S",
        "address:10.0.0.7 - - - - 5",
        "user:orders 10485760 2097152 12.5 - -",
        "user:orders,client:* 1000 - - - -",
    ];
    assert_eq!(rows(&broker.ok(&["quota", "list"], "")), expected);
    let listed = broker.ok(&["quota", "list", "--json"], "").objects();
    let both = json!({ "client-id": null, "user": "orders" });
    assert_eq!(listed[2], json!({ "entity": both, "limits": { "producer_byte_rate": 1000.0 } }));

    broker.ok(&["quota", "delete", "user:orders", "produce", "requests"], "");
    let stderr = broker.fails(NOT_FOUND, &["quota", "delete", "user:orders", "produce"]);
    assert!(stderr.contains("user:orders has no producer_byte_rate"), "{stderr}");
    assert_eq!(rows(&broker.ok(&["quota", "list"], ""))[2], "user:orders - 2097152 - - -");
    broker.ok(&["quota", "delete", "user:orders"], "");
    broker.fails(NOT_FOUND, &["quota", "delete", "user:orders"]);
    assert_eq!(broker.ok(&["quota", "list", "--json"], "").objects().len(), 2);
}

#[test]
fn wrong_quotas_are_explained() {
    let broker = TestNode::start(&[]);
    for (arguments, why) in [
        (&["orders", "produce=1"][..], "write user:NAME, client:ID"),
        (&["user:orders", "speed=1"], "speed is not a limit: write one of produce, consume"),
        (&["user:orders", "produce"], "write LIMIT=VALUE"),
        (&["user:orders", "produce=fast"], "fast is not a size"),
        (&["user:orders", "produce=0"], "0 is not above 0"),
        (&["user:orders"], "LIMIT=VALUE"),
    ] {
        let stderr = broker.fails(USAGE, &[&["quota", "set"], arguments].concat());
        assert!(stderr.contains(why), "{arguments:?}: {stderr}");
    }
    for (entity, limit, why) in [
        ("address:nowhere", "connections=1", "nowhere is not a valid IP address"),
        ("user:orders", "connections=1", "connection_creation_rate"),
        ("address:10.0.0.7,user:orders", "produce=1", "an ip stands alone"),
    ] {
        let stderr = broker.fails(ERROR, &["quota", "set", entity, limit]);
        assert!(stderr.contains(why), "{entity} {limit}: {stderr}");
    }
}

#[test]
fn an_upgrade_that_is_finished_says_so() {
    let broker = TestNode::start(&[]);
    let status = broker.ok(&["cluster", "upgrade", "status"], "");
    assert_eq!(
        rows(&status),
        [
            "highwater.version is at level 17; the upgrade is finished",
            "transaction.version is at level 2",
            "share.version is at level 2",
            "BROKER SUPPORTED RELEASE STATE",
            concat!("1 1-17 ", env!("CARGO_PKG_VERSION"), " alive")
        ]
    );
    let object = broker.ok(&["cluster", "upgrade", "status", "--json"], "").objects().remove(0);
    let brokers = json!([{ "id": 1, "lowest": 1, "highest": 17, "release": env!("CARGO_PKG_VERSION") }]);
    let transactions = json!({ "level": 2, "highest": 2 });
    let expected = json!({
        "level": 17, "highest": 17, "brokers": brokers, "silent": [], "obstacle": null, "transaction_version": transactions,
        "share_version": { "level": 2, "highest": 2 },
    });
    assert_eq!(object, expected);
    let object = broker.ok(&["cluster", "upgrade", "finish", "--json"], "").objects().remove(0);
    let unchanged = json!({
        "level": 17, "was": 17, "transaction_version": { "level": 2, "was": 2 }, "share_version": { "level": 2, "was": 2 },
    });
    assert_eq!(object, unchanged, "no confirmation is needed for nothing");
}
