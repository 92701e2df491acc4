//! What a node does for a user has that user's rights, and is in the audit log.

use highwater_client::{Client, Record};
use highwater_tests::command::{CommandOutput, DEADLINE, DRIFT, ERROR, OK, USAGE, finish, spawn_with};
use highwater_tests::endpoint::{Endpoint, Reply};
use highwater_tests::node::TestNode;
use highwater_tests::{http, wait};

use crate::queues::reject;
use crate::restore::{Bucket, fails, id_of, object, run};
use crate::security::WITH_ACLS;

/// Its first listener is for administrators, and the user `ann` logs in at the second.
pub(crate) fn shared_broker() -> TestNode {
    let own = [
        ("listeners", "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0"),
        ("sasl.enabled.mechanisms", "SCRAM-SHA-512"),
        ("offsets.topic.num.partitions", "1"),
        ("transaction.state.log.num.partitions", "1"),
        ("push.allow", "127.0.0.1:*"),
        ("mirror.allow", "127.0.0.1:*"),
    ];
    let broker = TestNode::builder().configured_listeners().start(&[WITH_ACLS, &own].concat());
    run(&broker, "user create ann --new-password-file -", "s3cret\n");
    broker
}

#[track_caller]
fn as_ann(broker: &TestNode, code: i32, command: &str) -> CommandOutput {
    as_ann_with_input(broker, code, command, "")
}

#[track_caller]
pub(crate) fn as_ann_with_input(broker: &TestNode, code: i32, command: &str, input: &str) -> CommandOutput {
    let address = broker.process.listener("SASL_PLAINTEXT").to_string();
    let variables =
        [("HIGHWATER_BOOTSTRAP", address.as_str()), ("HIGHWATER_USER", "ann"), ("HIGHWATER_PASSWORD", "s3cret")];
    let done = finish(spawn_with(&Vec::from_iter(command.split(' ')), &variables), input.as_bytes());
    assert_eq!(done.code, code, "{command}: {}", done.stderr);
    done
}

fn write_in_a_transaction(broker: &TestNode, topic: &str, id: &str) {
    run(broker, &format!("topic create {topic}"), "");
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let client = Client::builder(broker.process.kafka().to_string()).connect().await.expect("connects");
        let mut producer = client.producer().transactional(id).build().await.expect("builds");
        let transaction = producer.begin().await.expect("begins");
        transaction.send(Record::new(topic).value("a")).await.expect("is written");
        transaction.commit().await.expect("commits");
    });
}

fn warns(broker: &TestNode, text: &str) -> bool {
    broker.run(&["cluster", "health", "--json"], "").objects()[0]["warnings"].to_string().contains(text)
}

/// Returns the sum of the metric `highwater_subscription_stopped`.
fn stopped_partitions(broker: &TestNode) -> u32 {
    let (_, page) = http::get(broker.process.http(), "/metrics").expect("answers");
    let samples = page.lines().filter(|line| line.starts_with("highwater_subscription_stopped"));
    samples.filter_map(|line| line.rsplit_once(' ')?.1.parse::<u32>().ok()).sum()
}

/// Waits for a line with all parts of each change, among those since the last call.
fn wait_for_audit(broker: &TestNode, changes: &[[&str; 2]]) {
    let mut lines = Vec::new();
    for parts in changes {
        wait::until(&format!("{parts:?} is audited"), DEADLINE, || {
            lines.extend(broker.process.log().into_iter().filter(|line| line.contains("audit")));
            lines.iter().any(|line| parts.iter().all(|part| line.contains(part)))
        });
    }
}

#[test]
fn the_subscription_of_a_deleted_user_waits_for_a_new_owner() {
    let broker = shared_broker();
    let endpoint = Endpoint::start(|_| Reply::Status(200));
    run(&broker, "topic create orders", "");
    run(&broker, "acl allow ann all topic:orders group:feed", "");
    as_ann(&broker, OK, &format!("subscription create feed --topic orders --url {}", endpoint.url()));
    run(&broker, "user password ann --disconnect", "");
    run(&broker, "produce orders", "before\n");
    endpoint.wait_for_accepted(1);

    fails(&broker, USAGE, "user delete ann", "deleting ann pauses subscription feed");
    run(&broker, "user delete ann --yes", "");
    run(&broker, "produce orders", "after\n");
    assert!(warns(&broker, "its owner User:ann was deleted"));
    fails(&broker, ERROR, "subscription resume feed", "its owner User:ann was deleted");
    assert_eq!(endpoint.accepted(), ["before"]);
    assert!(run(&broker, "export", "").stderr.contains("subscription feed is paused"));

    run(&broker, &format!("subscription alter feed --url {}", endpoint.url()), "");
    run(&broker, "subscription resume feed", "");
    wait::until("it goes on", DEADLINE, || endpoint.accepted().contains(&"after".to_owned()));
    assert!(!warns(&broker, "feed"));
}

/// `apply --prune users` paused a subscription without a word. Its metric stayed 0, and the next `apply` saw no difference.
#[test]
fn apply_takes_over_from_a_deleted_user_and_keeps_a_pause_on_purpose() {
    let broker = shared_broker();
    let endpoint = Endpoint::start(|_| Reply::Status(200));
    let table = |name: &str| format!("[subscriptions.{name}]\ntopics = 'orders'\nurl = '{}'\n", endpoint.url());
    let all = ["feed", "held", "unlisted"].map(table).concat();
    run(&broker, "topic create orders -p 1", "");
    run(&broker, "acl allow ann all topic:* group:*", "");
    as_ann_with_input(&broker, OK, "apply - --yes", &all);
    as_ann(&broker, OK, "group alter workers --dead-letter dlq.jobs");
    run(&broker, "subscription pause held", "");

    let workers = "[groups.workers.settings]\nerrors.deadletterqueue.topic.name = 'dlq.jobs'\n";
    let pruned = run(&broker, "apply - --yes --prune users", &format!("[users]\n{workers}{}", table("feed")));
    let takeover = "    owner: User:ann -> User:ANONYMOUS\n";
    assert_eq!(pruned.text(), format!("~ group workers\n{takeover}~ subscription feed\n{takeover}- user ann\n"));
    assert_eq!(pruned.stderr.matches("warning").count(), 2, "{}", pruned.stderr);
    assert!(pruned.stderr.contains("deleting ann pauses subscription unlisted"), "{}", pruned.stderr);
    wait::until("the metric counts both pauses", DEADLINE, || stopped_partitions(&broker) == 2);

    let resumed = run(&broker, "apply - --yes", &all);
    assert_eq!(resumed.text(), format!("~ subscription unlisted\n{takeover}    state: paused -> delivering\n"));
    run(&broker, "produce orders", "a\n");
    endpoint.wait_for_accepted(2);
    wait::until("one pause is left", DEADLINE, || stopped_partitions(&broker) == 1);

    let checked = broker.run(&["apply", "-", "--check"], &all);
    assert!(checked.code == DRIFT && checked.stderr.contains("subscription held is paused"), "{}", checked.stderr);
    assert_eq!(checked.text(), "");
}

#[test]
fn dead_letters_have_the_rights_of_who_set_them_up() {
    let broker = shared_broker();
    run(&broker, "produce jobs --create", "secret\n");
    run(&broker, "group alter workers --dead-letter dlq.jobs --set share.auto.offset.reset=earliest", "");
    run(&broker, "acl allow ann all group:workers", "");
    let set =
        |code, setting| as_ann(&broker, code, &format!("group alter workers --set errors.deadletterqueue.{setting}"));
    for setting in ["topic.name=dlq.jobs", "copy.record.enable=true"] {
        assert!(set(ERROR, setting).stderr.contains("may not write to topic dlq.jobs"));
    }

    run(&broker, "acl allow ann write topic:dlq.jobs", "");
    set(OK, "topic.name=dlq.jobs");
    reject(&broker, 1, 0);
    wait::until("the copy is held back", DEADLINE, || warns(&broker, "ann may not read"));
    assert_eq!(broker.consumed(&["dlq.jobs"]), "");
    run(&broker, "acl allow ann read topic:jobs", "");
    wait::until("it is written", DEADLINE, || broker.consumed(&["dlq.jobs", "-f", "%v"]) == "secret");
    assert!(run(&broker, "user delete ann --yes", "").stderr.contains("dead-letter queue of group workers"));
}

#[test]
fn failed_records_are_shown_and_discarded_only_with_permissions() {
    let broker = shared_broker();
    run(&broker, "produce jobs --create", "secret\n");
    reject(&broker, 1, 1);
    assert!(as_ann(&broker, ERROR, "dead-letter list workers").stderr.contains("workers"));

    run(&broker, "acl allow ann describe group:workers topic:jobs", "");
    let letter = as_ann(&broker, OK, "dead-letter list workers --json").objects().remove(0);
    assert!(letter["letter"] == "jobs:0:0" && letter["reason"] == "" && letter["copy"].is_null(), "{letter}");
    as_ann(&broker, ERROR, "dead-letter discard workers --yes");

    run(&broker, "acl allow ann consume group:workers topic:jobs", "");
    as_ann(&broker, OK, "dead-letter discard workers --yes");
    assert!(!warns(&broker, "dead letter"));
}

#[test]
fn dead_letters_wait_for_the_quota_of_their_owner() {
    let broker = shared_broker();
    run(&broker, "produce jobs --create", &format!("{}\n", "v".repeat(20_000)).repeat(3));
    run(&broker, "acl allow ann all group:workers topic:*", "");
    as_ann(&broker, OK, "group alter workers --dead-letter dlq.jobs --set share.auto.offset.reset=earliest");
    run(&broker, "quota set user:ann produce=200", "");
    reject(&broker, 3, 1);

    run(&broker, "quota set user:ann produce=1GiB", "");
    wait::until("the others follow", DEADLINE, || broker.consumed(&["dlq.jobs", "-f", "%o"]) == "012");
}

#[test]
fn a_mirror_of_some_topics_neither_opens_nor_closes_others() {
    let [source, shared] = [(); 2].map(|()| shared_broker());
    write_in_a_transaction(&source, "a-orders", "loader");
    write_in_a_transaction(&source, "other", "other-loader");
    for command in [
        "group reset readers -t a-orders --to 1 --yes",
        "group reset other-readers -t other --to 1 --yes",
        "acl allow ann all cluster topic:* group:* transactional-id:*",
        "acl allow ann read topic:a-new* topic:b-orders group:idle group:b-readers",
        "acl allow bob read topic:other",
        "acl deny * delete topic:*",
        "group reset feed.mirrored-position -t a-orders --to 1 --yes",
        "quota set user:ann produce=1KiB",
        "quota set user:bob produce=1KiB",
        "quota set client:rdkafka produce=1KiB",
    ] {
        run(&source, command, "");
    }
    run(&shared, "topic create b-orders", "");
    run(&shared, "acl allow bob all topic:b-* group:b-*", "");

    let plan = object(&shared, &format!("mirror create a --source {} --topics a-.*", source.process.kafka()));
    assert!(plan["findings"].to_string().contains("CLUSTER kafka-cluster is not copied"), "{plan}");
    assert_eq!(plan["quotas"], 1, "only that of ann");
    wait_for_audit(&shared, &[["mirror:a", "ALLOW ALL User:ann"], ["topic:a-orders", "create with"]]);
    let listed = run(&shared, "acl list", "");
    let mut rows = Vec::from_iter(
        listed.text().lines().skip(1).map(|line| Vec::from_iter(line.split_whitespace())[..4].join(" ")),
    );
    rows.sort();
    let expected = [
        "allow ann all group:feed",
        "allow ann all group:idle",
        "allow ann all group:readers",
        "allow ann all topic:a-new*",
        "allow ann all topic:a-orders",
        "allow ann all transactional-id:loader",
        "allow ann read group:idle",
        "allow ann read topic:a-new*",
        "allow bob all group:b-*",
        "allow bob all topic:b-*",
        "deny * delete topic:a-new*",
        "deny * delete topic:a-orders",
    ];
    assert_eq!(rows, expected);

    run(&shared, "mirror alter a --all-acls", "");
    wait_for_audit(&shared, &[["topic:*", "ALLOW ALL User:ann"]]);
    run(&shared, "mirror alter a --unset all-acls", "");
    wait_for_audit(&shared, &[["topic:*", "delete ALLOW ALL User:ann"]]);
    assert_eq!(run(&shared, "acl list", "").text(), listed.text());
}

#[test]
fn each_change_of_a_restore_is_audited() {
    let bucket = Bucket::new();
    let [old, new] = [(); 2].map(|()| bucket.cluster(WITH_ACLS));
    run(&old, "topic create orders -c retention.ms=-1", "");
    run(&old, "group reset readers -t orders --to 0 --yes", "");
    run(&old, "group alter workers --dead-letter dlq.orders", "");
    run(&old, "acl allow ann read topic:orders", "");
    run(&old, "schema register - --type avro -s orders-value", "\"string\"");
    run(&old, "user-group add shop ann", "");
    run(&old, "limit set shop. partitions=5", "");
    run(&old, "backup now", "");

    run(&new, &format!("restore {} --yes", id_of(&old)), "");
    let changes = [
        "create with",
        "set retention.ms=-1",
        "group:readers",
        "limit:shop.",
        "user-group:shop",
        "ALLOW READ User:ann",
        "subject:orders-value",
    ];
    wait_for_audit(&new, &changes.map(|change| ["RestoreBackup", change]));
    assert!(!warns(&new, "with the permissions of the nodes"));
}
