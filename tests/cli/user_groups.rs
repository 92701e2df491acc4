//! Rights for groups of users, and for users who only look.

use highwater_tests::caller::Caller;
use highwater_tests::command::{CommandOutput, DEADLINE, ERROR, NOT_FOUND, OK, USAGE, finish, spawn};
use highwater_tests::identity_provider::{AUDIENCE, ISSUER, SigningKey, published};
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use highwater_tests::wait;
use serde_json::{Value, json};

use crate::restore::{self, Bucket, id_of};

const WRITE: &str = "/v1/topics/t/records";
const READ: &str = "/v1/topics/t/partitions/0/records";
const WITH_ACLS: [(&str, &str); 3] = [
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("super.users", "User:ANONYMOUS"),
    ("offsets.topic.num.partitions", "1"),
];

pub(crate) fn start(settings: &[(&str, &str)]) -> LoginNode {
    LoginNode::start(&[&WITH_ACLS[..], &[("cluster.topics", "t:1:1")], settings].concat())
}

fn run(bootstrap: &str, code: i32, command: &str) -> CommandOutput {
    let done = finish(spawn(&command.split(' ').collect::<Vec<_>>(), bootstrap), b"record\n");
    assert_eq!(done.code, code, "{command}: {}", done.stderr);
    done
}

pub(crate) fn as_admin(node: &LoginNode, command: &str) -> String {
    run(&node.address("INSIDE").to_string(), OK, command).text().to_owned()
}

fn as_orders(node: &LoginNode, code: i32, command: &str) -> CommandOutput {
    run(&format!("kafka://orders:secret@{}", node.process.kafka()), code, command)
}

fn members(broker: &TestNode) -> String {
    let table = restore::run(broker, "user-group list", "");
    table.text().split_whitespace().skip(2).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_member_has_the_rights_of_its_groups_until_it_is_removed() {
    let node = start(&[]);
    let orders = Caller::new(node.process.http()).with_password("orders", "secret");
    as_admin(&node, "acl allow Group:shop produce,consume topic:t");
    as_admin(&node, "acl deny Group:guests produce topic:*");
    as_orders(&node, ERROR, "user-group add shop orders");
    orders.post(WRITE, "{}").fails(403, "may not write");

    as_admin(&node, "user-group add shop orders");
    let mut tail = orders.get("/v1/tail?topic=t");
    as_orders(&node, OK, "produce t");
    assert_eq!(tail.next("message")["offset"], "0");

    as_admin(&node, "user-group add guests orders");
    orders.post(WRITE, "{}").fails(403, "may not write");
    let why = as_admin(&node, "acl why orders produce topic:t");
    assert!(why.starts_with("denied: Group:guests may not write topic:*, and orders is a member"), "{why}");

    as_admin(&node, "user-group remove shop orders");
    node.logged("remove User:orders");
    as_admin(&node, "produce t");
    assert_eq!(tail.next("failure")["error"], "TOPIC_AUTHORIZATION_FAILED");
}

#[test]
fn a_token_gets_no_group_of_the_cluster_unless_mapped_and_escapes_no_deny() {
    let key = SigningKey::new("a");
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, published(&[&key])).expect("writes");
    let node = start(&[
        ("sasl.enabled.mechanisms", "OAUTHBEARER,SCRAM-SHA-512"),
        ("sasl.oauthbearer.jwks.endpoint.url", &format!("file://{}", file.path().display())),
        ("sasl.oauthbearer.expected.issuer", ISSUER),
        ("sasl.oauthbearer.expected.audience", AUDIENCE),
        ("sso.groups.claim", "groups"),
    ]);
    let http = Caller::new(node.process.http());
    let token = |groups: Value| {
        key.sign(
            &json!({ "sub": "ann", "iss": ISSUER, "aud": AUDIENCE, "iat": 1, "exp": 1u64 << 33, "groups": groups }),
        )
    };
    let ann = |groups| http.with("Authorization", &format!("Bearer {}", token(groups)));
    let by_ticket = |groups| {
        let answer = ann(groups).post("/v1/tickets", r#"{"topics":["t"]}"#).json(200);
        format!("{READ}?ticket={}", answer["ticket"].as_str().expect("a ticket"))
    };

    as_admin(&node, "acl allow Group:shop produce,consume topic:t");
    ann(json!(["shop"])).post(WRITE, "{}").fails(403, "may not write");
    as_admin(&node, "user-group add shop Group:sso:shop");
    ann(json!(["shop"])).post(WRITE, "{}").json(200);
    ann(Value::Null).post(WRITE, "{}").fails(403, "may not write");
    http.get(&by_ticket(json!(["shop"]))).json(200);
    let token_file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&token_file, token(json!(["shop"]))).expect("writes");
    run(&node.process.kafka().to_string(), OK, &format!("produce t --token-file {}", token_file.path().display()));

    as_admin(&node, "acl allow Group:shop all group:feed");
    let create =
        format!("subscription create feed -t t --url http://127.0.0.1:1/ --token-file {}", token_file.path().display());
    assert!(
        run(&node.process.kafka().to_string(), ERROR, &create).stderr.contains("the groups in your token do not count")
    );

    as_admin(&node, "acl allow * consume topic:t");
    let without_claim = by_ticket(Value::Null);
    as_admin(&node, "user-group add guests Group:sso:outside");
    as_admin(&node, "acl deny Group:guests consume topic:t");
    ann(json!([])).get(READ).json(200);
    http.with_password("orders", "secret").get(READ).json(200);
    for groups in [json!(["shop", "outside"]), json!(["shop", {}]), Value::Null] {
        ann(groups).get(READ).fails(403, "may not read");
    }
    http.get(&without_claim).fails(403, "may not read");
    assert!(as_admin(&node, "acl why ann consume topic:t --missing-claim").contains("might have the group outside"));
    assert!(as_admin(&node, "acl why ann produce topic:t --token-group shop").starts_with("allowed"));
}

#[test]
fn a_file_has_the_whole_list_of_members() {
    let broker = TestNode::start(&WITH_ACLS);
    let file = tempfile::NamedTempFile::new().expect("a file");
    let apply = |text: &str, flags: &str| {
        std::fs::write(&file, text).expect("writes");
        restore::run(&broker, &format!("apply {} --yes{flags}", file.path().display()), "").stderr
    };
    restore::run(&broker, "user-group add a ann User:Group:x", "");
    restore::run(&broker, "user-group add b bob", "");
    restore::run(&broker, "acl allow Group:a consume topic:t", "");
    let exported = restore::run(&broker, "export", "");
    assert!(apply(exported.text(), " --prune user-groups,acls").contains("the cluster is as"));

    let text = "[user_groups.a]\nmembers = [\"cy\", \"Group:sso:/ops\"]\n";
    apply(text, "");
    assert_eq!(members(&broker), "a Group:sso:/ops a cy b bob");
    apply(text, " --prune user-groups");
    assert_eq!(members(&broker), "a Group:sso:/ops a cy");

    for wrong in [["sso:a", "ann"], ["a*", "ann"], ["a", "*"], ["a", "ann,bob"], ["a", "Group:b"], ["a", "ann\r"]] {
        broker.fails(USAGE, &[["user-group", "add"], wrong].concat());
    }
    broker.fails(NOT_FOUND, &["user-group", "remove", "a", "Cy"]);
}

#[test]
fn a_restore_brings_the_members() {
    let bucket = Bucket::new();
    let [old, new] = [(); 2].map(|()| bucket.cluster(&[]));
    for command in ["user-group add a ann bob", "backup now", "user-group remove a bob", "backup now"] {
        restore::run(&old, command, "");
    }
    restore::run(&new, &format!("restore {} --yes", id_of(&old)), "");
    assert_eq!(members(&new), "a ann");
}

#[test]
fn a_mirror_copies_members_if_asked_and_removes_only_its_own() {
    let source = TestNode::start(&WITH_ACLS);
    let here = TestNode::start(&[&WITH_ACLS[..], &[("mirror.allow", "127.0.0.1:*")]].concat());
    restore::run(&source, "user-group add a ann bob", "");
    restore::run(&source, "produce t --create", "record\n");
    restore::run(&here, "user-group add a own", "");
    restore::run(&here, &format!("mirror create old --source {}", source.process.kafka()), "");
    restore::run(&here, "mirror status old --wait 60s", "");
    assert_eq!(members(&here), "a own");

    restore::run(&here, "mirror alter old --user-groups", "");
    wait::until("the members are copied", DEADLINE, || members(&here) == "a ann a bob a own");
    restore::run(&source, "user-group remove a bob", "");
    wait::until("the removal is copied", DEADLINE, || members(&here) == "a ann a own");
}

#[test]
fn the_right_to_look_lists_backups_and_opens_closed_metrics() {
    let bucket = tempfile::tempdir().expect("a directory");
    let node = start(&[
        ("http.metrics", "Closed"),
        restore::RARE_BACKUPS,
        ("remote.bucket", &format!("file://{}", bucket.path().display())),
    ]);
    let stranger = Caller::new(node.process.http());
    let orders = stranger.with_password("orders", "secret");
    stranger.get("/metrics").fails(401, "log in");
    stranger.get("/livez").bytes(200);
    orders.get("/metrics").fails(403, "describe cluster");
    assert!(as_orders(&node, ERROR, "backup list").stderr.contains("describe cluster"));

    for command in
        ["produce merger --create", "backup now", "topic delete merger --yes", "acl allow orders describe cluster"]
    {
        as_admin(&node, command);
    }
    orders.get("/metrics").bytes(200);
    as_orders(&node, ERROR, "backup now");
    assert!(!as_orders(&node, OK, "backup list --json").text().contains("merger"));
    as_admin(&node, "acl allow orders describe topic:merger");
    assert!(as_orders(&node, OK, "backup list --json").text().contains("merger"));
}

/// `topic list --size` printed 0 B for each topic of a team without a right on the cluster.
#[test]
fn a_team_sees_the_sizes_of_its_own_topics() {
    let node = start(&[]);
    as_admin(&node, "produce other --create");
    as_admin(&node, "acl allow orders produce topic:t");
    as_orders(&node, OK, "produce t");
    let listed = as_orders(&node, OK, "topic list --size --json");
    let [own] = &listed.objects()[..] else { panic!("{}", listed.text()) };
    assert!(own["size_bytes"].as_u64() > Some(0) && listed.stderr.is_empty(), "{own} {}", listed.stderr);
}
