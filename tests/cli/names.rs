//! Names in arguments: after the flags of Kafka's tools, and misspelt.

use highwater_client::Client;
use highwater_tests::command::{ERROR, NOT_FOUND, USAGE};
use highwater_tests::node::TestNode;

fn words(command: &str) -> Vec<&str> {
    command.split(' ').collect()
}

/// `consume --topic orders` was an "unexpected argument", with the tip to write `-- --topic`.
#[test]
fn topics_and_groups_may_be_named_as_in_the_tools_of_kafka() {
    let broker = TestNode::start(&[]);
    let ok = |command: &str, input: &str| broker.ok(&words(command), input).text().to_owned();
    ok("topic create --topic orders -t payments", "");
    ok("produce --topic orders", "one\n");
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, "two\n").expect("writes");
    ok(&format!("produce {} --topic orders -", file.path().display()), "three\n");
    assert_eq!(ok("consume --topic orders payments -e --output lines", ""), "one\ntwo\nthree\n");
    assert_eq!(ok("consume --topic orders --partition 0 --max-messages 1 --output lines", ""), "one\n");

    for command in [
        "topic describe --topic orders",
        "topic offsets --topic orders",
        "topic alter --topic orders --set retention.ms=1d",
        "topic add-partitions --topic orders --to 2",
        "topic trim --topic orders -o end -y",
        "group reset --group billing --topic orders --to start -y",
        "group describe --group billing",
    ] {
        ok(command, "");
    }
    assert_eq!(ok("group lag --group billing --json", "").lines().count(), 2);
    ok("group delete --group billing -y", "");
    ok("topic delete --topic orders payments -y", "");
    assert_eq!(ok("topics --json", ""), "");
    for command in ["consume", "produce", "group describe", "group describe a --group b", "topic trim a -t b -o 1 -y"] {
        broker.fails(USAGE, &words(command));
    }
}

/// Only `doctor` said which topic was meant, and no command which group, user or transactional id.
#[tokio::test]
async fn a_misspelt_name_gets_a_suggestion() {
    let broker = TestNode::start(&[]);
    for command in ["topic create orders", "group reset billing -t orders --to 0 -y", "user create alice"] {
        broker.ok(&words(command), "");
    }
    let client = Client::builder(broker.process.kafka().to_string()).connect().await.expect("connects");
    client.producer().transactional("transfers").build().await.expect("builds");

    for (code, command, meant) in [
        (NOT_FOUND, "consume orders ordrs -e", "orders"),
        (NOT_FOUND, "produce Orders", "orders"),
        (NOT_FOUND, "topic describe order", "orders"),
        (NOT_FOUND, "topic alter ordrs --set retention.ms=1d", "orders"),
        (NOT_FOUND, "topic trim ordrs -o end -y", "orders"),
        (NOT_FOUND, "group reset billing -t ordrs --to 0 -y", "orders"),
        (NOT_FOUND, "txn list -t ordrs", "orders"),
        (NOT_FOUND, "bench consume -t ordrs", "orders"),
        (NOT_FOUND, "group describe biling", "billing"),
        (NOT_FOUND, "group lag biling", "billing"),
        (NOT_FOUND, "txn describe transfer", "transfers"),
        (NOT_FOUND, "user password alcie", "alice"),
        (ERROR, "topic create new -c retension.ms=1", "retention.ms"),
        (ERROR, "topic alter orders --set cleanup_policy=compact", "cleanup.policy"),
        (USAGE, "topic alter orders --unset retension.ms", "retention.ms"),
    ] {
        let stderr = broker.fails(code, &words(command));
        assert!(stderr.ends_with(&format!("; did you mean {meant}?\n")), "{command}: {stderr}");
    }
    for command in ["consume weather -e", "produce orders no-such-file"] {
        assert!(!broker.fails(NOT_FOUND, &words(command)).contains("did you mean"), "{command}");
    }
}
