//! `highwater mirror`, with another node as the source.

use highwater_tests::certificates::Certificates;
use highwater_tests::command::{DEADLINE, ERROR, NOT_FOUND, TIMED_OUT, UNHEALTHY, USAGE};
use highwater_tests::node::TestNode;
use highwater_tests::wait;
use serde_json::{Value, json};

const FEW_PARTITIONS: (&str, &str) = ("offsets.topic.num.partitions", "1");

fn target() -> TestNode {
    TestNode::start(&[("mirror.allow", "127.0.0.1:*"), FEW_PARTITIONS])
}

/// Runs `highwater mirror` with words that have no spaces, and returns its JSON objects.
fn mirror(broker: &TestNode, code: i32, words: &str) -> Vec<Value> {
    let arguments: Vec<&str> = ["mirror"].into_iter().chain(words.split(' ')).chain(["--json"]).collect();
    let done = broker.run(&arguments, "");
    assert_eq!(done.code, code, "{words}: {}{}", done.text(), done.stderr);
    done.objects()
}

fn fields(objects: &[Value], names: &[&str]) -> Value {
    objects.iter().map(|object| names.iter().map(|name| object[name].clone()).collect::<Value>()).collect()
}

#[test]
fn a_move_is_planned_watched_verified_and_finished() {
    let (source, here) = (TestNode::start(&[FEW_PARTITIONS]), target());
    source.ok(&["topic", "create", "orders", "-p", "3"], "");
    source.ok(&["produce", "orders", "-p", "0"], "a\nb\nc\n");
    source.ok(&["produce", "orders", "-p", "2"], "d\n");
    source.ok(&["topic", "trim", "orders", "-p", "0", "--offset", "1", "--yes"], "");
    let create = format!("create old --source {}", source.process.kafka());
    let plan = mirror(&here, 0, &format!("{create} --dry-run")).remove(0);
    assert_eq!(fields(plan["topics"].as_array().expect("topics"), &["topic", "records"]), json!([["orders", 3]]));
    assert_eq!(mirror(&here, 0, "list"), [] as [Value; 0]);

    mirror(&here, 0, &create);
    mirror(&here, 0, "status old --wait 60s");
    assert!(here.fails(NOT_FOUND, &["mirror", "status", "olt"]).contains("did you mean old?"));
    let verified =
        |code| fields(&mirror(&here, code, "verify old --parallel 1"), &["result", "equal_records", "not_copied"]);
    wait::until("all is copied", DEADLINE, || {
        verified(0) == json!([["equal", 2, 0], ["equal", 0, 0], ["equal", 1, 0]])
    });

    mirror(&here, 0, "pause old");
    wait::until("it is paused", DEADLINE, || here.ok(&["cluster", "health"], "").stderr.contains("old is paused in 3"));
    source.ok(&["produce", "orders", "-p", "1"], "e\n");
    mirror(&here, TIMED_OUT, "status old --wait 0");
    assert_eq!(verified(0)[1], json!(["equal", 0, 1]));
    assert_eq!(mirror(&here, 0, "alter old --rate 1MiB")[0]["changed"], json!(["rate"]));

    here.fails(ERROR, &["mirror", "delete", "old", "--yes"]);
    assert!(here.fails(USAGE, &["mirror", "promote", "old", "--force"]).contains("the last known lag"));
    mirror(&here, 0, "promote old --force --yes");
    here.ok(&["produce", "orders", "-p", "1"], "written here\n");
    let lost = mirror(&here, UNHEALTHY, "verify old");
    assert_eq!(fields(&lost, &["result"]), json!([["equal"], ["different"], ["equal"]]));
    assert_eq!(lost[1]["first_difference"], json!({ "offset": 0, "reason": "the record is only at the source" }));
    let late = here.run(&["mirror", "promote", "old"], "");
    assert!(late.code == UNHEALTHY && late.text().contains("offsets 0 to 0 are not copied"), "{}", late.stderr);

    assert_eq!(fields(&mirror(&here, 0, "list"), &["mirror", "state"]), json!([["old", "promoted"]]));
    mirror(&here, 0, "delete old --yes");
    mirror(&here, NOT_FOUND, "verify old");
}

#[test]
fn files_and_passwords_reach_the_nodes_and_never_return() {
    let certificates = Certificates::new(&["127.0.0.1".to_owned()]);
    let tls = certificates.text("127.0.0.1");
    let (source, here) = (TestNode::start(&[("tls.dir", &tls), FEW_PARTITIONS]), target());
    source.ok(&["produce", "t", "--create", "--tls", &tls], "a\n");
    source.ok(&["user", "create", "m", "--new-password-file", "-", "--tls", &tls], "hush");
    source.ok(&["acl", "allow", "m", "all", "cluster", "topic:*", "group:*", "--tls", &tls], "");

    let (address, ca) = (source.process.kafka().to_string(), format!("{tls}/ca.crt"));
    let login = ["--source", &address, "--source-tls", &ca, "--source-user", "m", "--source-password-file", "-"];
    let create = [&["mirror", "create", "old"], &login[..]].concat();
    assert_eq!(here.run(&[&create[..], &["--dry-run"]].concat(), "hush").code, UNHEALTHY, "we enforce no ACLs");
    here.ok(&[&create[..], &["--no-acls"]].concat(), "hush");
    let status = mirror(&here, 0, "status old --wait 60s").remove(0).to_string();
    assert!(status.contains("source.sasl.password") && !status.contains("hush"), "{status}");
    here.ok(&["mirror", "verify", "old", "--source-password-file", "-"], "hush");

    let changed = mirror(&here, 0, &format!("alter old --source {address} --source-tls {tls}")).remove(0).to_string();
    assert!(changed.contains("source.sasl.username") && changed.contains("source.ssl.key.pem"), "{changed}");
    assert!(here.fails(USAGE, &["mirror", "verify", "old"]).contains("never reveals its key"));
    assert_eq!(mirror(&here, 0, &format!("verify old --source-tls {tls}"))[0]["result"], "equal");
}
