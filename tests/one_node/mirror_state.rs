//! What a mirror copies besides records: topics and settings, offsets, ACLs, quotas and schemas. And what a dry run says about them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use highwater_client::admin::{AclFilter, Admin, ChangeMode, ConfigResource};
use highwater_tests::caller::Caller;
use highwater_tests::command::{finish, spawn};
use highwater_tests::endpoint::{Endpoint, Reply};
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use highwater_tests::process::any_port;
use highwater_tests::registry::{order, with};
use highwater_tests::wait::until_async;
use serde_json::{Value, json};

const DEADLINE: Duration = Duration::from_secs(60);
/// The exit status of a dry run that has found an obstacle.
const BLOCKED: i32 = 4;
const SETTINGS: [(&str, &str); 2] = [("mirror.allow", "127.0.0.1:*"), ("offsets.topic.num.partitions", "2")];
const WITH_ACLS: [(&str, &str); 2] = [
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("super.users", "User:ANONYMOUS"),
];

struct AdministeredNode {
    node: TestNode,
    admin: Admin,
    http: Caller,
}

impl AdministeredNode {
    async fn start(settings: &[(&str, &str)]) -> Self {
        let settings = [&SETTINGS, settings].concat();
        let node = TestNode::start(&settings);
        let admin = node.client().await.admin();
        Self { http: node.caller(), node, admin }
    }

    fn address(&self) -> String {
        self.node.bootstrap()
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        run(&self.address(), line, "", 0)
    }

    #[track_caller]
    fn write(&self, line: &str, records: usize) {
        run(&self.address(), &format!("produce {line}"), &"record\n".repeat(records), 0);
    }

    /// Has the mirror look at its source now, and not in 10 s. Any change of the mirror does that.
    fn hurry(&self) {
        static RATE: AtomicU64 = AtomicU64::new(1 << 30);
        self.run(&format!("mirror alter old --rate {}", RATE.fetch_add(1, Ordering::Relaxed)));
    }

    /// Returns how many requests of an API it has got.
    fn requests(&self, api: &str) -> u64 {
        self.node.process.first_metric(&format!("highwater_requests_total{{api=\"{api}\"")).expect("it has got some")
    }

    async fn wait_for_finding(&self, text: &str) {
        let has = async || format!("{:?}", self.admin.describe_mirror("old").await).contains(text);
        until_async(text, DEADLINE, has).await;
    }

    /// Waits until a topic has these partitions and settings of its own.
    async fn wait_for_topic(&self, name: &str, partitions: usize, settings: &str) {
        let describe = async || {
            let count = self.admin.describe_topic(name).await.ok()?.partitions.len();
            let all = self.admin.describe_configs(&ConfigResource::Topic(name.to_owned()), None, false).await.ok()?;
            let own: BTreeMap<_, _> =
                all.into_iter().filter(|one| one.source == "topic").map(|one| (one.name, one.value)).collect();
            let own: Vec<_> =
                own.into_iter().map(|(name, value)| format!("{name}={}", value.unwrap_or_default())).collect();
            Some((count, own.join(" ")))
        };
        let expected = Some((partitions, settings.to_owned()));
        until_async(&format!("{name} has {expected:?}"), DEADLINE, async || describe().await == expected).await;
    }

    async fn offsets(&self, group: &str) -> Vec<i64> {
        self.admin.group_offsets(group).await.unwrap_or_default().iter().map(|one| one.offset).collect()
    }

    async fn wait_for_offset(&self, group: &str, offset: i64) {
        until_async(&format!("{group} is at {offset}"), DEADLINE, async || self.offsets(group).await == [offset]).await;
    }

    async fn acls(&self) -> Vec<String> {
        let acls = self.admin.list_acls(&AclFilter::default()).await.expect("it has ACLs");
        let mut acls: Vec<_> = acls.iter().map(|acl| format!("{} {}", acl.permission, acl.principal)).collect();
        acls.sort();
        acls
    }
}

/// Runs a command, checks its exit status, and returns all that it has printed.
#[track_caller]
fn run(address: &str, line: &str, input: &str, status: i32) -> String {
    let arguments: Vec<_> = line.split(' ').collect();
    let output = finish(spawn(&arguments, address), input.as_bytes());
    let text = output.all_text();
    assert_eq!(output.code, status, "{line}: {text}");
    text
}

#[track_caller]
fn assert_says(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in: {text}");
    }
}

#[tokio::test]
async fn topics_follow_the_source_but_keep_what_an_operator_sets() {
    let (source, target) =
        (AdministeredNode::start(&[("log.retention.ms", "-1")]).await, AdministeredNode::start(&[]).await);
    source.run("topic create orders -p 2 -c max.message.bytes=5000 -c segment.ms=70000 -c flush.mode=os");
    source.run("topic create other");
    target.run(&format!("mirror create old --source {} --topics orders.*", source.address()));
    target.wait_for_topic("orders", 2, "max.message.bytes=5000 retention.ms=-1 segment.ms=70000").await;

    target.run("topic alter orders --set max.message.bytes=9000");
    target.run("topic create orders-taken");
    source.run("topic alter orders --set max.message.bytes=6000 --unset segment.ms");
    source.admin.create_partitions("orders", 3, ChangeMode::Apply).await.expect("it grows");
    source.run("topic create orders-new orders-taken");
    target.hurry();
    target.wait_for_topic("orders", 3, "max.message.bytes=9000 retention.ms=-1").await;
    target.wait_for_topic("orders-new", 1, "retention.ms=-1").await;
    target.wait_for_finding("topic orders-taken exists here already").await;
    assert!(target.admin.describe_topic("other").await.is_err());

    target.run("topic delete orders-taken --yes");
    target.hurry();
    target.wait_for_topic("orders-taken", 1, "retention.ms=-1").await;
}

#[tokio::test]
async fn groups_continue_where_they_were_whenever_they_move() {
    let (source, target) = (AdministeredNode::start(&[]).await, AdministeredNode::start(&[]).await);
    source.run("topic create orders");
    source.write("orders", 100);
    for group in ["early", "late", "skipped"] {
        source.run(&format!("group reset {group} -t orders --to 40 --yes"));
    }
    target.run(&format!("mirror create old --source {} --groups early,late", source.address()));
    target.wait_for_offset("early", 40).await;

    target.run("group reset early -t orders --to 70 --yes");
    source.run("group reset early -t orders --to 50 --yes");
    target.wait_for_finding("group early has been used here").await;
    target.run("mirror status old --wait 60s");
    target.run("mirror promote old --force --yes");

    // Offsets above 100 mean other records on each side.
    target.write("orders", 50);
    source.write("orders", 20);
    source.run("group reset late -t orders --to 120 --yes");
    target.wait_for_offset("late", 100).await;
    assert_eq!((target.offsets("early").await, target.offsets("skipped").await), (vec![70], vec![]));
}

#[tokio::test]
async fn offsets_in_a_topic_that_was_created_again_are_not_copied() {
    let (source, target) = (AdministeredNode::start(&[]).await, AdministeredNode::start(&[]).await);
    source.run("topic create orders clock");
    source.write("orders", 10);
    source.run("group reset billing -t orders --to 8 --yes");
    target.run(&format!("mirror create old --source {}", source.address()));
    target.wait_for_offset("billing", 8).await;

    source.run("topic delete orders --yes");
    source.write("orders --create", 3);
    source.run("group reset billing -t orders --to 2 --yes");
    // Once a later commit has arrived twice, a whole pass has seen that one.
    source.write("clock", 2);
    for offset in [1, 2] {
        source.run(&format!("group reset later -t clock --to {offset} --yes"));
        target.wait_for_offset("later", offset).await;
    }
    assert_eq!(target.offsets("billing").await, [8]);
}

#[tokio::test]
async fn a_share_group_starts_at_its_first_delayed_record() {
    let (source, target) =
        (AdministeredNode::start(&[("push.allow", "127.0.0.1:*")]).await, AdministeredNode::start(&[]).await);
    source.run("topic create jobs -c delivery.delay.enable=true");
    source.run("group reset workers --share -t jobs --to 0 --yes");
    source.write("jobs", 2);
    source.write("jobs --delay 1h", 1);
    source.write("jobs", 2);
    source.run("consume jobs --share workers -n 4");
    let received = source.http.post("/v1/queues/failing/receive", r#"{"topics":["jobs"],"wait_ms":20000}"#).json(200);
    let rejection = json!({ "reject": [received["records"][0]["receipt"]] });
    source.http.post("/v1/queues/failing/settle", &rejection.to_string()).json(200);
    let endpoint = std::net::TcpListener::bind(any_port()).expect("a port");
    source.run(&format!(
        "subscription create hook --topic jobs --url http://{}/",
        endpoint.local_addr().expect("an address")
    ));

    target.run(&format!("mirror create old --source {}", source.address()));
    let start = async || target.admin.share_group_offsets("workers").await.ok()?.first()?.start;
    until_async("the queue starts at the delayed record", DEADLINE, async || start().await == Some(2)).await;
    let has_failure = async || target.admin.failed_records("failing").await.is_ok_and(|failed| failed.len() == 1);
    until_async("the failed record is copied", DEADLINE, has_failure).await;
    target.wait_for_finding("subscription hook is not copied").await;
    let groups = target.admin.list_groups().await.expect("it answers");
    assert!(groups.iter().all(|group| group.group != "hook"), "a subscription here needs that name");
}

/// Health advised to resend or discard them, and that stopped the copying of the group's position.
#[tokio::test]
async fn copied_dead_letters_belong_to_the_source_until_a_worker_moves() {
    let source = AdministeredNode::start(&[]).await;
    let target = AdministeredNode::start(&[]).await;
    let reject = |node: &AdministeredNode| {
        let wanted = r#"{"topics":["jobs"],"max":1,"wait_ms":20000}"#;
        let received = node.http.post("/v1/queues/failing/receive", wanted).json(200);
        let rejection = json!({ "reject": [received["records"][0]["receipt"]] });
        node.http.post("/v1/queues/failing/settle", &rejection.to_string()).json(200);
    };
    source.write("jobs --create", 2);
    reject(&source);

    target.run(&format!("mirror create old --source {}", source.address()));
    let has_failure = async || target.admin.failed_records("failing").await.is_ok_and(|failed| failed.len() == 1);
    until_async("the failed record is copied", DEADLINE, has_failure).await;
    assert!(!target.run("cluster health --wait 60s").contains("dead letter"));
    for line in ["dead-letter resend failing", "dead-letter discard failing --yes"] {
        assert_says(&run(&target.address(), line, "", 1), &["mirror old copies these dead letters"]);
    }

    reject(&target);
    assert_says(&target.run("cluster health"), &["group failing has 2 dead letters"]);
    target.run("dead-letter discard failing --yes");
}

#[tokio::test]
async fn a_mirror_removes_only_the_acls_and_quotas_that_it_has_added() {
    let (source, target) = (AdministeredNode::start(&WITH_ACLS).await, AdministeredNode::start(&WITH_ACLS).await);
    source.run("topic create orders");
    source.run("user create billing");
    for line in
        ["acl allow billing read topic:orders", "acl deny guest read topic:orders", "acl allow both read topic:orders"]
    {
        source.run(line);
    }
    source.run("quota set user:billing produce=1000");
    target.run("acl allow both read topic:orders");
    target.run("quota set user:own produce=2000");

    target.run(&format!("mirror create old --source {}", source.address()));
    target.wait_for_topic("orders", 1, "").await;
    assert_eq!(target.acls().await, ["ALLOW User:billing", "ALLOW User:both", "DENY User:guest"]);
    target.wait_for_finding("user billing has no password").await;
    assert_eq!(target.admin.list_quotas().await.expect("it answers").len(), 2);

    source.admin.delete_acls(&AclFilter::default()).await.expect("it deletes");
    let billing = [("user".to_owned(), Some("billing".to_owned()))].into();
    source.admin.alter_quota(&billing, &[("producer_byte_rate".to_owned(), None)].into()).await.expect("it deletes");
    target.hurry();
    until_async("the copied ACLs go", DEADLINE, async || target.acls().await == ["ALLOW User:both"]).await;
    until_async("the copied quota goes", DEADLINE, async || {
        target.admin.list_quotas().await.is_ok_and(|all| all.len() == 1)
    })
    .await;
}

#[tokio::test]
async fn no_topic_is_copied_without_its_acls() {
    let (source, target) = (LoginNode::start(&WITH_ACLS), AdministeredNode::start(&WITH_ACLS).await);
    let (inside, dir) = (source.address("INSIDE").to_string(), tempfile::tempdir().expect("a directory"));
    let on_source = |line: &str| run(&inside, line, "", 0);
    let password = dir.path().join("password");
    std::fs::write(&password, "secret\r\n").expect("it writes");
    let login = format!(
        "--source {} --source-user orders --source-password-file {}",
        source.process.kafka(),
        password.display()
    );
    on_source("topic create first");
    on_source("acl allow orders describe topic:*");

    let report = run(&target.address(), &format!("mirror create old {login} --dry-run"), "", BLOCKED);
    assert_says(
        &report,
        &["READ on topic first", "DESCRIBE_CONFIGS on topic first", "DESCRIBE on the cluster", "--no-quotas"],
    );
    on_source("acl allow orders read,describe-configs topic:*");
    on_source("acl allow orders describe cluster");
    let open = AdministeredNode::start(&[]).await;
    assert_says(&run(&open.address(), &format!("mirror create old {login}"), "", 1), &["enforces none"]);
    target.run(&format!("mirror create old {login}"));
    target.wait_for_topic("first", 1, "").await;

    on_source("acl deny orders describe cluster");
    on_source("topic create second");
    on_source("topic alter first --set retention.ms=77 --yes");
    target.hurry();
    target.wait_for_finding("DESCRIBE on the cluster").await;
    target.wait_for_topic("first", 1, "retention.ms=77").await;
    assert!(target.admin.describe_topic("second").await.is_err());
}

#[tokio::test]
async fn a_dry_run_counts_and_changes_nothing() {
    let (source, target) =
        (AdministeredNode::start(&[("num.partitions", "2")]).await, AdministeredNode::start(&[]).await);
    source.run("topic create orders taken");
    source.write("orders -p 0", 100);
    source.run("topic trim orders -p 0 --offset 30 --yes");
    source.run("group reset billing -t orders --to end --yes");
    source.http.register("orders-value", &order("a"));
    target.run("topic create taken");
    target.http.register("own-value", &order("b"));

    let (address, registry) = (source.address(), format!("http://{}", source.node.process.http()));
    let settings = [("source", address.as_str()), ("registry", &registry), ("tier", "true")];
    let plan = target.admin.create_mirror("old", &settings, true).await.expect("a dry run");
    let text = format!("{plan:?}");
    assert_says(
        &text,
        &["topic taken exists here", "its id 1 is that of another schema here", "--tier needs a bucket"],
    );
    assert_says(&text, &["num.partitions is 2 on the source and 1 here"]);
    assert_eq!((plan.groups, plan.schemas, plan.topics.len()), (Some(1), Some(1), 1));
    assert_eq!(plan.topics[0].records, Some(70));
    assert!(plan.topics[0].bytes > Some(70 * 6) && plan.free_bytes > plan.topics[0].bytes, "{text}");

    assert!(target.admin.describe_topic("orders").await.is_err());
    assert_eq!(target.http.get("/subjects").json(200), json!(["own-value"]));
}

/// Returns all versions of a registry, without the times at which it got them.
fn versions(http: &Caller) -> Value {
    let mut all = http.get("/schemas?subjectPrefix=:*:&deleted=true").json(200);
    for version in all.as_array_mut().expect("a list") {
        version.as_object_mut().expect("an object").remove("ts");
    }
    all
}

#[tokio::test]
async fn schemas_keep_their_ids_and_an_id_is_unknown_only_if_the_source_says_so() {
    let (mut source, target) = (AdministeredNode::start(&[]).await, AdministeredNode::start(&[]).await);
    let user = |subject: &str| {
        let text = r#"{"type":"record","name":"Cart","fields":[{"name":"last","type":"Order"}]}"#;
        json!({ "schema": text, "references": [{ "name": "Order", "subject": subject, "version": 1 }] })
    };
    source.http.register("z-order", &with(order("a"), "metadata", json!({ "properties": { "owner": "shop" } })));
    source.http.register("carts-value", &user("z-order"));
    source.http.register("gone-order", &order("g"));
    source.http.register("gone-user", &user("gone-order"));
    source.http.register(":.shop:orders-value", &order("c"));
    for subject in ["gone-user", "gone-order"] {
        source.http.registry(&format!("DELETE /subjects/{subject}"), &Value::Null).json(200);
    }
    source.http.registry("PUT /config", &json!({ "compatibility": "FULL" })).json(200);
    source.http.registry("PUT /config/carts-value", &json!({ "compatibility": "NONE" })).json(200);

    target.run(&format!(
        "mirror create old --source {} --source-registry http://{}",
        source.address(),
        source.node.process.http()
    ));
    until_async("all versions are here", DEADLINE, async || versions(&target.http) == versions(&source.http)).await;
    let level = |path: &str| target.http.get(path).json(200)["compatibilityLevel"].clone();
    assert_eq!([level("/config"), level("/config/carts-value")], ["FULL", "NONE"]);
    assert_eq!(target.http.register("carts-value", &user("z-order")), (2, 1));
    target.http.registry("POST /subjects/new/versions", &order("n")).has_code(42205, "a mirror copies this registry");

    // No pass runs while the mirror is paused.
    target.run("mirror pause old");
    let (id, _) = source.http.register("fresh", &order("f"));
    assert_eq!(
        target.http.get(&format!("/schemas/ids/{id}")).json(200)["schema"],
        source.http.get(&format!("/schemas/ids/{id}")).json(200)["schema"]
    );
    target.http.get("/schemas/ids/99").has_code(40403, "id 99");
    source.node.process.kill();
    target.http.get("/schemas/ids/99").has_code(50003, "mirror status");

    target.run("mirror promote old --force --yes");
    target.http.get("/schemas/ids/99").has_code(40403, "id 99");
    assert!(target.http.register("new", &order("n")).0 > 1_000_000);
}

#[tokio::test]
async fn a_schema_in_the_way_has_a_way_out() {
    let (source, target) = (AdministeredNode::start(&[]).await, AdministeredNode::start(&[]).await);
    let remove = |fixture: &AdministeredNode| {
        for query in ["", "?permanent=true"] {
            fixture.http.registry(&format!("DELETE /subjects/orders-value{query}"), &Value::Null).json(200);
        }
    };
    source.http.register("orders-value", &order("a"));
    target.run(&format!(
        "mirror create old --source {} --source-registry http://{}",
        source.address(),
        source.node.process.http()
    ));
    until_async("the version is here", DEADLINE, async || versions(&target.http) == versions(&source.http)).await;

    remove(&source);
    source.http.register("orders-value", &order("b"));
    target.hurry();
    target.wait_for_finding("it has the id 2 on the source, and 1 here").await;
    remove(&target);
    target.hurry();
    until_async("the new version is here", DEADLINE, async || versions(&target.http) == versions(&source.http)).await;
}

/// Each topic cost a connection, and each job the metadata of its whole topic.
#[tokio::test]
async fn verify_needs_no_more_connections_or_metadata_for_more_topics() {
    let source = AdministeredNode::start(&[]).await;
    let target = AdministeredNode::start(&[]).await;
    for number in 1..=8 {
        source.write(&format!("t{number} --create"), number);
    }
    target.run(&format!("mirror create old --source {}", source.address()));
    until_async("all topics are here", DEADLINE, async || target.admin.describe_topic("t8").await.is_ok()).await;
    target.run("mirror status old --wait 60s");
    target.run("mirror pause old");

    let count = || source.requests("ApiVersions") + source.requests("Metadata");
    let cost = |topics: &str| {
        let before = count();
        target.run(&format!("mirror verify old{topics} --parallel 1"));
        count() - before
    };
    // The last passes of the mirror may still count.
    until_async("eight topics cost as much as one", DEADLINE, async || cost("") == cost(" t1")).await;

    source.run("topic delete t3 --yes");
    let report = run(&target.address(), "mirror verify old --parallel 1 --json", "", 1);
    assert_eq!(report.matches(r#""result":"equal""#).count(), 7, "{report}");
}

/// A forced promotion follows the loss of the source, which had erased all findings. So did a pause.
#[tokio::test]
async fn findings_outlast_the_source_and_a_pause() {
    let mut source = AdministeredNode::start(&[]).await;
    let target = AdministeredNode::start(&[]).await;
    source.run("topic create orders");
    target.run(&format!("mirror create old --source {}", source.address()));
    target.wait_for_topic("orders", 1, "").await;
    source.run("group alter workers --set share.isolation.level=read_committed");
    target.hurry();
    target.wait_for_finding("group workers has settings").await;

    source.node.process.kill();
    target.wait_for_finding("failed to copy quotas").await;
    target.run("mirror pause old");
    until_async("it is paused", DEADLINE, async || target.run("cluster health").contains("old is paused")).await;
    for command in ["mirror status old", "mirror promote old --force --yes"] {
        assert_says(&target.run(command), &["group workers has settings"]);
    }
}

/// The copy got none of the source's settings any more, and its retention deleted the keys after a forced promotion.
#[tokio::test]
async fn a_tiered_copy_of_a_topic_that_becomes_compacted_keeps_all_records() {
    let bucket = tempfile::tempdir().expect("a directory");
    let source = AdministeredNode::start(&[]).await;
    let target = AdministeredNode::start(&[("remote.bucket", &format!("file://{}", bucket.path().display()))]).await;
    source.run("topic create prices");
    target.run(&format!("mirror create old --source {} --tier", source.address()));
    target.wait_for_topic("prices", 1, "remote.storage.enable=true").await;

    source.run("topic alter prices --set cleanup.policy=compact --yes");
    target.hurry();
    target
        .wait_for_topic(
            "prices",
            1,
            "cleanup.policy=delete remote.storage.enable=true retention.bytes=-1 retention.ms=-1",
        )
        .await;
    target.wait_for_finding("topic prices has cleanup.policy=compact on the source").await;

    target.run("mirror resync old prices --yes");
    target.wait_for_topic("prices", 1, "cleanup.policy=compact").await;
}

#[tokio::test]
async fn a_mirror_without_a_registry_says_that_schemas_are_left_behind() {
    let source = AdministeredNode::start(&[]).await;
    let target = AdministeredNode::start(&[]).await;
    source.run("topic create orders -c value.schema.validation=id");
    source.run("topic create _schemas");

    let create = format!("mirror create old --source {} --dry-run", source.address());
    let signs = ["accept only records with a schema", "the topic of a schema registry", "each node of the source"];
    assert_says(&target.run(&create), &signs);
    let report = target.run(&format!("{create} --source-registry http://{}", source.node.process.http()));
    assert!(!report.contains("copies no schemas"), "{report}");
}

#[tokio::test]
async fn a_dry_run_names_the_subject_of_a_topic_that_is_an_alias() {
    let registry = Endpoint::start(|call| {
        let body = match call.path.split('?').next().unwrap_or_default() {
            "/schemas/types" => json!(["AVRO"]),
            "/contexts" => json!(["."]),
            "/subjects" => json!([]),
            "/config/orders-value" => json!({ "alias": "shop.Order" }),
            path if path.starts_with("/config") => json!({ "compatibilityLevel": "BACKWARD" }),
            _ => return Reply::Status(404),
        };
        Reply::Body(body.to_string())
    });
    let source = AdministeredNode::start(&[]).await;
    let target = AdministeredNode::start(&[]).await;
    source.run("topic create orders returns");

    let sources = format!("--source {} --source-registry http://{}", source.address(), registry.address());
    let report = target.run(&format!("mirror create old {sources} --dry-run"));
    assert_says(&report, &["subject orders-value is an alias of shop.Order"]);
    assert_eq!(report.matches("is an alias").count(), 1, "{report}");
}

/// Workers missed the older records of a new topic, a subscription had no position, and health said nothing.
#[tokio::test]
async fn clients_of_a_promoted_standby_see_the_same_or_health_says_why_not() {
    let endpoint = Endpoint::start(|_| Reply::Status(200));
    let source = AdministeredNode::start(&[("push.allow", "127.0.0.1:*")]).await;
    let target = AdministeredNode::start(&[("push.allow", "127.0.0.1:*")]).await;
    let receive = |fixture: &AdministeredNode, topic: &str| {
        let request = json!({ "topics": [topic], "wait_ms": 1000 }).to_string();
        fixture.http.post("/v1/queues/billing/receive", &request).json(200)["records"] != json!([])
    };
    let subscribe = format!("subscription create hook --topic orders --url {}", endpoint.url());
    run(&source.address(), "produce orders --create", "pushed\n", 0);
    source.run(&format!("{subscribe} --start earliest"));
    source.run("group reset readers -t orders --to 1 --yes");
    until_async("the queue has begun", DEADLINE, async || receive(&source, "orders")).await;

    target.run(&format!("mirror create old --source {}", source.address()));
    target.wait_for_offset("hook.mirrored-position", 1).await;
    target.wait_for_offset("readers", 1).await;
    assert!(target.http.register("own-value", &order("a")).0 > 1_000_000, "the source gives out the low ids");
    source.run("group delete readers --yes");
    source.run("subscription delete hook --yes");
    run(&source.address(), "produce orders", "left\n", 0);
    source.run("group alter others --set share.isolation.level=read_committed");
    target.hurry();
    target.wait_for_finding("group readers continues at its offsets").await;
    target.run("mirror promote old");

    target.run(&format!("{subscribe} --start mirrored"));
    assert_eq!(endpoint.wait_for_accepted(2), ["pushed", "left"]);
    target.write("returns --create", 1);
    until_async("the queue begins at the oldest record", DEADLINE, async || receive(&target, "returns")).await;

    let health = || target.run("cluster health");
    until_async("health has the findings", DEADLINE, async || health().contains("group others has settings")).await;
    target.run("group alter others --set share.isolation.level=read_committed");
    assert!(!health().contains("group others") && health().contains("group readers"), "{}", health());
}
