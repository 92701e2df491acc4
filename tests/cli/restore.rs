//! Backups, and `highwater restore`, with a folder as the bucket.

use std::path::{Path, PathBuf};

use highwater_client::{Client, Record};
use highwater_tests::caller::Caller;
use highwater_tests::clock::now_ms;
use highwater_tests::command::{CommandOutput, DEADLINE, ERROR, KillOnDrop, NOT_FOUND, USAGE};
use highwater_tests::endpoint::{Endpoint, Reply};
use highwater_tests::node::TestNode;
use highwater_tests::registry::order;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};
use serde_json::{Value, json};
use tempfile::TempDir;

pub(crate) const TIERED: &str = "-c remote.storage.enable=true -c local.retention.ms=100";

/// Only the first backup comes by itself.
pub(crate) const RARE_BACKUPS: (&str, &str) = ("remote.backup.ms", "3600000");

/// A folder that is the bucket of several clusters.
pub(crate) struct Bucket(TempDir);

impl Bucket {
    pub(crate) fn new() -> Self {
        Self(tempfile::tempdir().expect("a directory"))
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    fn url(&self) -> String {
        format!("file://{}", self.0.path().display())
    }

    /// Starts a cluster of one node that backs up each second.
    pub(crate) fn cluster(&self, settings: &[(&str, &str)]) -> TestNode {
        self.cluster_in(tempfile::tempdir().expect("a directory"), settings)
    }

    pub(crate) fn cluster_in(&self, dir: TempDir, settings: &[(&str, &str)]) -> TestNode {
        let url = self.url();
        let common = [
            ("remote.bucket", url.as_str()),
            ("remote.backup.ms", "1000"),
            ("offsets.topic.num.partitions", "2"),
            ("transaction.state.log.num.partitions", "1"),
            ("group.initial.rebalance.delay.ms", "0"),
            ("log.retention.check.interval.ms", "200"),
        ];
        TestNode::builder().dir(dir).start(&[&common, settings].concat())
    }

    /// Returns the files below a folder.
    pub(crate) fn files(&self, folder: &str) -> Vec<PathBuf> {
        fn walk(path: &Path) -> Vec<PathBuf> {
            match std::fs::read_dir(path) {
                Ok(entries) => entries.flatten().flat_map(|entry| walk(&entry.path())).collect(),
                Err(_) => Vec::from_iter(path.is_file().then(|| path.to_owned())),
            }
        }
        walk(&self.0.path().join(folder))
    }
}

/// Runs a command whose arguments have no spaces.
#[track_caller]
pub(crate) fn run(broker: &TestNode, command: &str, input: &str) -> CommandOutput {
    broker.ok(&command.split(' ').collect::<Vec<_>>(), input)
}

#[track_caller]
pub(crate) fn fails(broker: &TestNode, code: i32, command: &str, text: &str) {
    let stderr = broker.fails(code, &command.split(' ').collect::<Vec<_>>());
    assert!(stderr.contains(text), "{command}: {stderr}");
}

pub(crate) fn object(broker: &TestNode, command: &str) -> Value {
    run(broker, &format!("{command} --json"), "").objects().remove(0)
}

pub(crate) fn id_of(broker: &TestNode) -> String {
    object(broker, "cluster info")["cluster_id"].as_str().expect("an id").to_owned()
}

pub(crate) fn topic_id(broker: &TestNode, topic: &str) -> String {
    let mut wire = Wire::connect(broker.process.kafka()).expect("connects");
    calls::metadata(&mut wire, Some(&[topic])).expect("answers")[0].topic_id.to_string()
}

/// Returns the committed records of a topic, each after its offset.
pub(crate) fn records(broker: &TestNode, topic: &str) -> String {
    run(broker, &format!("consume {topic} -e --committed -f %o:%v,"), "").text().to_owned()
}

pub(crate) fn subjects(report: &Value, kind: &str) -> Value {
    let warnings = report["warnings"].as_array().expect("warnings");
    warnings.iter().find(|warning| warning["kind"] == kind).map_or(Value::Null, |warning| warning["subjects"].clone())
}

/// Waits until the bucket has all that a cluster has now.
pub(crate) fn wait_for_backup(broker: &TestNode) {
    let since = now_ms();
    let mut wire = Wire::connect(broker.process.kafka()).expect("connects");
    let request = highwater_protocol::message::DescribeRemoteStorageRequest { topics: None, include_bucket: true };
    wait::until("all is backed up", DEADLINE, || {
        let passed_ms = now_ms() - since;
        let response = wire.call(&request, 0).expect("answers");
        let topics = response.topics.iter().filter(|topic| !topic.is_copy_disabled && !topic.name.starts_with("__"));
        let ages = topics.flat_map(|topic| &topic.partitions).map(|partition| partition.backup_age_ms);
        ages.chain([response.bucket.expect("a bucket").backup_age_ms]).all(|age_ms| (0..passed_ms).contains(&age_ms))
    });
}

/// Commits "debit" and "credit" around a record of a transaction that stays open.
pub(crate) fn overlap_transactions(broker: &TestNode, topic: &str) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let client = Client::builder(broker.process.kafka().to_string()).connect().await.expect("connects");
        let mut first = client.producer().transactional(format!("{topic}-first")).build().await.expect("builds");
        let mut second = client.producer().transactional(format!("{topic}-second")).build().await.expect("builds");
        let transfer = first.begin().await.expect("begins");
        let other = second.begin().await.expect("begins");
        for (transaction, value) in [(&transfer, "debit"), (&other, "open"), (&transfer, "credit")] {
            transaction.send(Record::new(topic).value(value)).await.expect("is written");
        }
        transfer.commit().await.expect("commits");
        std::mem::forget(other);
    });
    wait::until("the marker is written", DEADLINE, || records(broker, topic).contains("debit"));
}

/// Writes a committed and an aborted transaction, and then a record outside of any.
fn write_transactions(broker: &TestNode, topic: &str) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let client = Client::builder(broker.process.kafka().to_string()).connect().await.expect("connects");
        let mut producer = client.producer().transactional("shop").build().await.expect("builds");
        for value in ["committed", "aborted"] {
            let transaction = producer.begin().await.expect("begins");
            transaction.send(Record::new(topic).key(value).value(value)).await.expect("is written");
            if value == "aborted" { transaction.abort().await } else { transaction.commit().await }.expect("ends");
        }
    });
    run(broker, &format!("produce {topic} -f %k:%v,"), "last:last,");
}

#[test]
fn a_cluster_comes_back_with_its_records_groups_queues_and_schemas() {
    let bucket = Bucket::new();
    let mut old = bucket.cluster(&[("log.cleaner.backoff.ms", "100")]);
    run(&old, "topic create plain -c retention.ms=3d", "");
    run(&old, &format!("topic create tiered {TIERED}"), "");
    run(&old, "topic create left-out -c remote.log.copy.disable=true", "");
    run(&old, "topic create jobs -c delivery.delay.enable=true", "");
    run(&old, "topic create table -c cleanup.policy=compact -c segment.ms=100 -c min.cleanable.dirty.ratio=0", "");
    // A backup from before the compaction would have no gap.
    run(&old, "topic alter table --set remote.log.copy.disable=true", "");
    for topic in ["plain", "tiered", "left-out"] {
        run(&old, &format!("produce {topic}"), "a\nb\nc\nd\n");
    }
    run(&old, "produce table -f %k:%v,", "k:old,j:kept,k:new,");
    wait::until("compaction leaves a gap", DEADLINE, || {
        run(&old, "produce table -f %k:%v,", "filler:filler,");
        !records(&old, "table").contains("old")
    });
    run(&old, "topic alter table --set min.compaction.lag.ms=1d --unset remote.log.copy.disable", "");
    ["table", "tiered"].iter().for_each(|topic| write_transactions(&old, topic));
    run(&old, "topic trim plain --offset 1 --yes", "");

    run(&old, "consume plain --group readers -n 2", "");
    run(&old, "consume tiered --group readers -n 1", "");
    run(&old, "consume left-out --group ahead -n 3", "");
    run(&old, "produce jobs", "done\n");
    run(&old, "produce jobs --delay 1h", "later\n");
    run(&old, "produce jobs", "after\n");
    assert_eq!(run(&old, "consume jobs --share workers -o start -n 2 -f %v,", "").text(), "done,after,");
    crate::queues::fail_over_http(&old, "failing", 1, "reject");
    let (schema_id, _) = Caller::new(old.process.http()).register("plain-value", &order("id"));
    run(&old, "quota set user:billing produce=1MiB", "");
    run(&old, "cluster config --set log.retention.ms=5d", "");

    wait_for_backup(&old);
    let topics = ["plain", "tiered", "table"];
    let (id, ids, expected) =
        (id_of(&old), topics.map(|one| topic_id(&old, one)), topics.map(|one| records(&old, one)));
    let (exported, late_schema) = (run(&old, "export", ""), order("id price?"));
    old.process.kill();

    let new = bucket.cluster(&[]);
    run(&new, "topic create plain -p 3", "");
    let plan = object(&new, &format!("restore {}/{id} --dry-run", bucket.url()));
    assert_eq!(subjects(&plan, "no_backup"), json!(["left-out"]), "{plan}");
    assert_eq!(subjects(&plan, "replaced_topics"), json!(["plain"]), "{plan}");
    assert_eq!(subjects(&plan, "groups_ahead"), json!(["ahead in left-out"]), "{plan}");
    fails(&new, USAGE, &format!("restore {id}"), "add --yes to restore 5 topics");
    assert_eq!(run(&new, "topics --json", "").objects().len(), 1, "nothing is changed so far");
    assert_eq!(object(&new, &format!("restore {id} --yes"))["result"], "restored");

    assert_eq!(topics.map(|one| topic_id(&new, one)), ids);
    assert_eq!(topics.map(|one| records(&new, one)), expected);
    let table =
        calls::batches(&mut Wire::connect(new.process.kafka()).expect("connects"), "table", 0, 0).expect("answers");
    assert!(table[1..].iter().all(|batch| batch.header.count > 0), "some clients do not get past an empty batch");
    assert_eq!(run(&new, "export", "").text(), exported.text());
    assert_eq!(run(&new, "consume plain --group readers -e -o end -f %v,", "").text(), "d,");
    assert_eq!(run(&new, "consume tiered --group readers -n 1 -o end -f %v,", "").text(), "b,");
    run(&new, "produce left-out", "new\n");
    assert_eq!(run(&new, "consume left-out --group ahead -e -o end -f %v,", "").text(), "new,");
    assert_eq!(
        run(&new, "consume jobs --share workers -n 1 -f %v,", "").text(),
        "after,",
        "it follows the delayed one"
    );
    assert_eq!(run(&new, "dead-letter list failing --json", "").objects()[0]["letter"], "jobs:0:0");

    let registry = Caller::new(new.process.http());
    assert_eq!(registry.register("plain-value", &order("id")), (schema_id, 1));
    assert!(registry.register("plain-value", &late_schema).0 > 1_000_000, "no id is used again");
    let mut wire = Wire::connect(new.process.kafka()).expect("connects");
    assert!(calls::init_producer_id(&mut wire).expect("answers") >= 1 << 32);

    assert_eq!(subjects(&object(&new, &format!("restore {id} --yes")), "done"), json!([]));
    assert_eq!(run(&new, "consume plain --group readers -e -f %v,", "").text(), "", "a second run moves no group");

    // The restored cluster is lost in its turn.
    run(&new, "backup take-over --yes", "");
    wait_for_backup(&new);
    let third = bucket.cluster(&[]);
    fails(&third, ERROR, &format!("restore {id} --yes"), &format!("run `highwater restore {}`", id_of(&new)));
    run(&third, &format!("restore {} --yes", id_of(&new)), "");
    assert_eq!(topics.map(|one| records(&third, one)), expected);
}

#[test]
fn a_rehearsal_pushes_nothing_and_deletes_nothing_of_the_live_cluster() {
    let (bucket, endpoint) = (Bucket::new(), Endpoint::start(|_| Reply::Status(200)));
    let address = endpoint.address().to_string();
    let settings = [("push.allow", address.as_str()), ("remote.delete.delay.ms", "1000")];
    let live = bucket.cluster(&settings);
    run(&live, &format!("topic create orders {TIERED}"), "");
    run(&live, &format!("topic create doomed {TIERED}"), "");
    let url = format!("{}?key=s3cret", endpoint.url());
    run(&live, &format!("subscription create billing -t orders --url {url} -H authorization:s3cret"), "");
    let secret_url = format!("secret_url={}/s3cret", endpoint.url());
    run(&live, &format!("subscription create chat -t quiet --set {secret_url}"), "");
    run(&live, "user create ann --new-password-file -", "s3cret\n");
    run(&live, "subscription pause billing", "");
    ["orders", "doomed"].iter().for_each(|topic| drop(run(&live, &format!("produce {topic}"), "one\n")));
    wait::until("the records are tiered", DEADLINE, || {
        let mut wire = Wire::connect(live.process.kafka()).expect("connects");
        calls::list_offset(&mut wire, "doomed", 0, -4).expect("answers").offset == 1
    });
    wait_for_backup(&live);
    let id = id_of(&live);
    for file in bucket.files(&format!("{id}/backup")) {
        let bytes = std::fs::read(&file).unwrap_or_default();
        assert!(!String::from_utf8_lossy(&bytes).contains("s3cret"), "{file:?}");
    }

    let rehearsal = bucket.cluster(&settings);
    let report = object(&rehearsal, &format!("restore {id} --yes"));
    assert_eq!(subjects(&report, "running"), json!([]), "{report}");
    assert_eq!(subjects(&report, "users"), json!(["ann"]));
    assert_eq!(
        subjects(&report, "subscriptions"),
        json!(["billing (headers.authorization, secret, url)", "chat (secret, secret_url)"])
    );
    let folder = format!("{}/{}", id_of(&rehearsal), topic_id(&live, "doomed"));
    assert!(!bucket.files(&folder).is_empty());
    run(&rehearsal, "topic delete doomed --yes", "");
    wait::until("the rehearsal has emptied its own folder", DEADLINE, || bucket.files(&folder).is_empty());
    assert_eq!(records(&live, "doomed"), "0:one,");
    wait_for_backup(&live);
    fails(&rehearsal, ERROR, "backup take-over --yes", &format!("cluster {id} is running"));

    run(&rehearsal, "subscription alter chat --new-secret", "");
    fails(&rehearsal, ERROR, "subscription resume chat", "lacks secret_url:");
    run(&rehearsal, &format!("subscription alter chat --set {secret_url}"), "");
    run(&rehearsal, "subscription resume chat", "");

    fails(&rehearsal, ERROR, "subscription resume billing", "lacks headers.authorization, secret, url");
    run(&rehearsal, &format!("subscription alter billing --url {url} --set secret=new"), "");
    fails(&rehearsal, ERROR, "subscription resume billing", "lacks headers.authorization:");
    assert!(endpoint.calls().is_empty());
    run(&rehearsal, "subscription alter billing -H authorization:s3cret", "");
    run(&rehearsal, "subscription resume billing", "");
    assert_eq!(endpoint.wait_for_accepted(1), ["one"]);
}

#[test]
fn health_warns_when_a_restart_has_dropped_the_setting_for_backups() {
    let bucket = Bucket::new();
    let mut broker = bucket.cluster(&[]);
    wait_for_backup(&broker);
    broker.restart_with(&[("remote.bucket", &bucket.url())]);
    let warns = || object(&broker, "cluster health")["warnings"].to_string().contains("backups have ended");
    wait::until("health warns", DEADLINE, warns);
    run(&broker, "cluster config --set remote.backup.ms=-1", "");
    wait::until("the warning ends", DEADLINE, || !warns());
}

#[test]
fn a_restore_that_meets_a_damaged_object_says_so_and_goes_on_with_a_good_one() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[]);
    run(&broker, "topic create orders", "");
    run(&broker, "produce orders", "one\n");
    wait_for_backup(&broker);
    let folder = format!("{}/{}", id_of(&broker), topic_id(&broker, "orders"));
    let piece =
        bucket.files(&folder).into_iter().find(|file| file.to_string_lossy().contains("/0000")).expect("a piece");
    let good = std::fs::read(&piece).expect("reads");
    std::fs::write(&piece, vec![0; good.len()]).expect("writes");

    run(&broker, "restore --topic orders --as again --yes --no-wait", "");
    let remote = || object(&broker, "topic describe again")["partitions"][0]["remote"].to_string();
    wait::until("the cause is shown", DEADLINE, || remote().contains("Put a good copy there"));
    for file in bucket.files(&format!("{}/{}", id_of(&broker), topic_id(&broker, "again"))).iter().chain([&piece]) {
        if file.to_string_lossy().contains("/0000") {
            std::fs::write(file, &good).expect("writes");
        }
    }
    assert_eq!(records(&broker, "again"), "0:one,");
}

/// A restore took the backup of the copy, whose terms are higher.
#[test]
fn a_cluster_replaces_the_backup_that_a_copy_of_its_disk_has_left() {
    let bucket = Bucket::new();
    let live = bucket.cluster(&[]);
    run(&live, "topic create orders", "");
    run(&live, "produce orders", "one\n");
    wait_for_backup(&live);

    let id = id_of(&live);
    live.process.pause();
    let copy = bucket.cluster_in(live.copy_dir(), &[]);
    run(&copy, "produce orders", "of the copy\n");
    wait_for_backup(&copy);
    drop(copy);

    live.process.resume();
    run(&live, "produce orders", "two\n");
    wait::until("the history of the copy is kept", DEADLINE, || {
        object(&live, "restore")["clusters"][0]["histories"][0]["topics"] == json!(["orders"])
    });
    wait_for_backup(&live);
    let new = bucket.cluster(&[]);
    run(&new, &format!("restore {id} --yes"), "");
    assert_eq!(records(&new, "orders"), "0:one,1:two,");
    run(&live, "restore --topic orders --as theirs --history 0 --yes", "");
    assert_eq!(records(&live, "theirs"), "0:one,1:of the copy,");
}

/// The backup stopped at the transaction, and said that it was of just now.
#[test]
fn a_backup_grows_old_while_a_transaction_is_open() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[]);
    run(&broker, "produce orders --create", "first\n");
    wait_for_backup(&broker);
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let client = runtime.block_on(Client::builder(broker.process.kafka().to_string()).connect()).expect("connects");
    let mut producer = runtime.block_on(client.producer().transactional("shop").build()).expect("builds");
    let transaction = runtime.block_on(producer.begin()).expect("begins");
    runtime.block_on(transaction.send(Record::new("orders").value("open"))).expect("is written");

    let mut wire = Wire::connect(broker.process.kafka()).expect("connects");
    let request = highwater_protocol::message::DescribeRemoteStorageRequest { topics: None, include_bucket: false };
    wait::until("four backups are missed", DEADLINE, || {
        let topics = wire.call(&request, 0).expect("answers").topics;
        topics.iter().any(|topic| topic.name == "orders" && topic.partitions[0].backup_age_ms > 4000)
    });
    wait::until("the restore of the topic warns", DEADLINE, || {
        object(&broker, "restore --topic orders --as back --dry-run").to_string().contains("old_backup")
    });
    runtime.block_on(transaction.commit()).expect("commits");
    wait_for_backup(&broker);
    run(&broker, "restore --topic orders --as back --yes", "");
    assert_eq!(records(&broker, "back"), "0:first,1:open,");
}

#[test]
fn a_deleted_topic_comes_back_beside_its_namesake() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[]);
    run(&broker, &format!("topic create orders {TIERED} -c retention.ms=1d"), "");
    run(&broker, "produce orders", "a\nb\n");
    wait_for_backup(&broker);
    let (cluster_id, first) = (id_of(&broker), topic_id(&broker, "orders"));
    run(&broker, "topic delete orders --yes", "");
    run(&broker, "produce orders --create", "other\n");

    assert_eq!(object(&broker, "restore")["deleted_topics"][0]["id"], json!(first));
    fails(
        &broker,
        ERROR,
        "restore --topic orders --as back --yes",
        &format!("--topic {first} for the one that was deleted"),
    );
    fails(&broker, ERROR, &format!("restore --topic {first} --as orders --yes"), "already exists");
    run(&broker, &format!("restore --topic {first} --as back --yes"), "");
    assert_eq!(subjects(&object(&broker, &format!("restore --topic {first} --as back --yes")), "done"), json!([]));
    assert!(run(&broker, "topic describe back", "").text().contains("retention.ms"));

    run(&broker, "cluster config --set remote.delete.delay.ms=1000 --yes", "");
    wait::until("the deleted topic's folder goes", DEADLINE, || {
        bucket.files(&format!("{cluster_id}/{first}")).is_empty()
    });
    assert_eq!((records(&broker, "back"), records(&broker, "orders")), ("0:a,1:b,".to_owned(), "0:other,".to_owned()));
    fails(&broker, NOT_FOUND, "restore --topic nope --as back2 --yes", "has no topic nope");

    let other = bucket.cluster(&[]);
    wait_for_backup(&broker);
    run(&other, &format!("restore {cluster_id} --topic orders --as theirs --yes"), "");
    assert_eq!(records(&other, "theirs"), "0:other,");
    fails(&other, ERROR, &format!("restore {cluster_id} --yes"), "this one has records in theirs");
    fails(&other, ERROR, &format!("restore s3://else/where/{cluster_id} --yes"), "-D remote.bucket=s3://else/where");
    fails(&other, USAGE, "restore s3://else/where --yes", "does not end with the id of a cluster");
    fails(&broker, ERROR, &format!("restore {cluster_id} --yes"), "is this cluster itself");
}

#[test]
fn a_consumer_that_was_waiting_continues_at_the_restored_offset() {
    let bucket = Bucket::new();
    let old = bucket.cluster(&[]);
    run(&old, "produce orders --create", "a\nb\nc\n");
    run(&old, "consume orders --group readers -n 2", "");
    wait_for_backup(&old);

    let new = bucket.cluster(&[]);
    run(&new, "topic create orders", "");
    let arguments = "consume orders --group readers -o end -f %v\\n -X heartbeat.interval.ms=100";
    let mut consumer = KillOnDrop(new.spawn(&arguments.split(' ').collect::<Vec<_>>()));
    wait::until("it has joined", DEADLINE, || run(&new, "group list --state stable --json", "").objects().len() == 1);
    run(&new, &format!("restore {} --yes", id_of(&old)), "");

    let lines = std::io::BufRead::lines(std::io::BufReader::new(consumer.0.stdout.take().expect("piped")));
    let (sender, printed) = std::sync::mpsc::channel();
    std::thread::spawn(move || lines.map_while(Result::ok).try_for_each(|line| sender.send(line)));
    while printed.recv_timeout(DEADLINE).expect("it skips no record") != "c" {}
}

/// A group came back without its partition count. Until a member returned, it got no offset in an added partition, and
/// so missed the first records there.
#[test]
fn a_group_that_has_not_returned_yet_reads_added_partitions_whole() {
    let bucket = Bucket::new();
    let old = bucket.cluster(&[]);
    run(&old, "topic create orders -p 1", "");
    run(&old, "produce orders", "a\n");
    run(&old, "consume orders --group readers -n 1", "");
    run(&old, "group reset assigning -t orders --to end --yes", "");
    wait_for_backup(&old);

    let check = |node: &TestNode| {
        run(node, "topic add-partitions orders --to 2", "");
        run(node, "produce orders -p 1", "first\n");
        assert_eq!(run(node, "consume orders --group readers -o end -e -f %v,", "").text(), "first,");
        assert_eq!(run(node, "consume orders --group assigning -o end -e -f %v,", "").text(), "");
    };

    let restored = bucket.cluster(&[]);
    run(&restored, &format!("restore {} --yes", id_of(&old)), "");
    check(&restored);

    let promoted = bucket.cluster(&[("mirror.allow", "127.0.0.1:*")]);
    run(&promoted, &format!("mirror create old --source {}", old.process.kafka()), "");
    run(&promoted, "mirror status old --wait 60s", "");
    run(&promoted, "mirror promote old --yes", "");
    run(&promoted, "mirror delete old --yes", "");
    check(&promoted);

    run(&old, "topic delete orders --yes", "");
    run(&old, "restore --topic orders --yes", "");
    check(&old);
}

#[test]
fn a_restore_needs_alter_and_says_if_the_backup_takes_that_away() {
    let bucket = Bucket::new();
    let authorizer = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let old = bucket.cluster(&[authorizer, ("super.users", "User:ANONYMOUS")]);
    run(&old, "acl allow admin alter cluster", "");
    wait_for_backup(&old);

    let new = bucket.cluster(&[authorizer, ("allow.everyone.if.no.acl.found", "true")]);
    let done = run(&new, &format!("restore {} --yes", id_of(&old)), "");
    assert!(done.stderr.contains("take ALTER on the cluster away from User:ANONYMOUS"), "{}", done.stderr);
    fails(&new, ERROR, "restore", "describe cluster");
}
