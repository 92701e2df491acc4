//! What commands and metrics say about tiered storage and backups, with a folder as the bucket.

use std::fs;
use std::path::{Path, PathBuf};

use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::command::{DEADLINE, OK, UNHEALTHY};
use highwater_tests::node::TestNode;
use highwater_tests::wait;
use serde_json::{Value, json};
use tempfile::TempDir;

/// With this delay, a node reads `owner` every second.
const QUICK: [(&str, &str); 3] = [
    ("remote.delete.delay.ms", "4000"),
    ("log.retention.check.interval.ms", "200"),
    ("offsets.topic.num.partitions", "1"),
];

fn url(folder: &Path) -> String {
    format!("file://{}", folder.display())
}

/// Starts a node whose topic `old` has records only in the bucket. Returns the cluster's folder there, too.
fn start(settings: &[(&str, &str)]) -> (TestNode, TempDir, PathBuf) {
    let bucket = tempfile::tempdir().expect("a folder");
    let url = url(bucket.path());
    let broker = TestNode::start(&[&[("remote.bucket", url.as_str())], &QUICK[..], settings].concat());
    let tiered = ["-c", "remote.storage.enable=true", "-c", "local.retention.ms=1"];
    broker.ok(&[&["topic", "create", "old", "-p", "1"], &tiered[..]].concat(), "");
    broker.ok(&["produce", "old"], "a\nb\nc\n");
    wait::until("the disk has no record", DEADLINE, || remote(&broker, "old")["local_start_offset"] == 3);

    let info = broker.ok(&["cluster", "info", "--json"], "").objects().remove(0);
    assert_eq!(info["buckets"], json!([url]));
    let folder = bucket.path().join(info["cluster_id"].as_str().expect("an id"));
    (broker, bucket, folder)
}

fn remote(broker: &TestNode, topic: &str) -> Value {
    broker.ok(&["topic", "describe", topic, "--json"], "").objects()[0]["partitions"][0]["remote"].clone()
}

fn metric(broker: &TestNode, sample: &str) -> Option<i64> {
    broker.process.first_metric(&format!("{sample} "))
}

/// Waits until `cluster health` has a problem with this text, and returns all that it prints.
fn problem(broker: &TestNode, text: &str) -> String {
    wait::until_some(text, DEADLINE, || problem_now(broker, text))
}

fn problem_now(broker: &TestNode, text: &str) -> Option<String> {
    let health = broker.run(&["cluster", "health"], "");
    (health.code == UNHEALTHY && health.text().contains(text)).then(|| health.text().to_owned())
}

#[test]
fn commands_and_metrics_show_what_the_bucket_has() {
    let (broker, _bucket, _) = start(&[("remote.backup.ms", "1000")]);
    broker.ok(&["topic", "create", "scratch", "-c", "remote.log.copy.disable=true"], "");
    wait::until("there is a backup", DEADLINE, || remote(&broker, "old")["backup_age_ms"].is_u64());

    let old = remote(&broker, "old");
    let bytes = old["remote_bytes"].as_i64().expect("a number");
    assert!(bytes > 0 && old["remote_end_offset"] == 3 && old["upload_lag_bytes"] == 0, "{old}");
    let described = broker.ok(&["topic", "describe", "old"], "");
    assert!(described.text().contains("LOCAL-START  UPLOAD-LAG  LAST-BACKUP"), "{}", described.text());
    let listed = broker.ok(&["topic", "list", "--size", "--json"], "").objects();
    let sizes: Vec<&Value> = listed.iter().filter_map(|topic| topic.get("remote_bytes")).collect();
    assert_eq!(sizes, [&json!(bytes)]);
    assert_eq!(remote(&broker, "scratch")["has_backups"], false);

    assert_eq!(metric(&broker, r#"highwater_remote_bytes{topic="old",partition="0"}"#), Some(bytes));
    for name in ["highwater_bucket_usable", "highwater_bucket_owned", "highwater_backup_interval_seconds"] {
        assert_eq!(metric(&broker, name), Some(1), "{name}");
    }
    let health = broker.ok(&["cluster", "health"], "");
    assert_eq!(health.stderr, "backups leave out 1 topic with remote.log.copy.disable=true (scratch)\n");
    let doctor = broker.ok(&["doctor", "--topic", "old"], "");
    assert!(doctor.text().contains("below offset 3 from the bucket"), "{}", doctor.text());
}

#[test]
fn a_node_without_a_bucket_says_nothing_about_one() {
    let broker = TestNode::start(&[]);
    broker.ok(&["produce", "t", "--create"], "a\n");
    assert_eq!(broker.ok(&["topic", "describe", "t"], "").text().matches("PARTITION").count(), 1);
    assert_eq!(remote(&broker, "t"), Value::Null);
    assert!(!broker.ok(&["topic", "list", "--size"], "").text().contains("REMOTE"));
    assert_eq!(metric(&broker, "highwater_bucket_usable"), None);
    assert_eq!(metric(&broker, "highwater_backup_age_seconds"), None);
}

#[test]
fn a_folder_that_is_not_mounted_is_a_problem_until_it_is_back() {
    let (broker, bucket, folder) = start(&[("remote.backup.ms", "1000")]);
    let away = bucket.path().join("away");
    fs::rename(&folder, &away).expect("moves");
    let said = wait::until_some("the node misses its folder", DEADLINE, || {
        // A real mount takes unfinished writes with it. Here, one that was under way creates `owner` again.
        let _ = fs::rename(folder.join("owner"), away.join("owner"));
        problem_now(&broker, "node 1 cannot find")
    });
    assert!(said.contains("mounted and shared") && said.lines().count() == 1, "{said}");
    assert_eq!(metric(&broker, "highwater_bucket_owned"), Some(0));

    broker.ok(&["produce", "new", "--create"], "a\n");
    wait::until("the backup ages", DEADLINE, || metric(&broker, "highwater_backup_age_seconds") >= Some(3));
    assert_eq!(remote(&broker, "new")["backup_age_ms"], Value::Null);

    // A write that was under way may have created the folder again.
    let _ = fs::remove_dir_all(&folder);
    fs::rename(&away, &folder).expect("moves");
    broker.ok(&["cluster", "health", "--wait", "60"], "");
}

#[test]
fn an_object_that_cannot_be_read_is_named() {
    let (broker, _bucket, folder) = start(&[]);
    let id = broker.ok(&["topic", "describe", "old", "--json"], "").objects()[0]["id"].clone();
    for entry in fs::read_dir(folder.join(id.as_str().expect("an id")).join("0")).expect("lists") {
        let entry = entry.expect("an entry");
        if entry.file_name().to_string_lossy().starts_with('0') {
            fs::remove_file(entry.path()).expect("deletes");
        }
    }

    let doctor = broker.run(&["doctor", "--topic", "old"], "");
    assert!(doctor.code != OK && doctor.text().contains("cannot read the"), "{}", doctor.text());
    let said = problem(&broker, "reads from the bucket fail on node 1");
    assert!(said.contains(id.as_str().expect("an id")), "{said}");
    assert!(metric(&broker, "highwater_remote_read_failures_total") > Some(0));
}

#[test]
fn nodes_with_different_buckets_are_a_problem_once_a_topic_is_tiered() {
    let folders = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let mut cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    for (node, folder) in [&folders[0], &folders[0], &folders[1]].into_iter().enumerate() {
        cluster.set_arguments(node, &["-D", &format!("remote.bucket={}", url(folder.path()))]);
    }
    cluster.start_missing();
    let health = cluster.operate(&["cluster", "health", "--wait", "60", "--json"]);
    assert!(health.contains("nodes have different buckets"), "a warning: {health}");

    cluster.operate(&["topic", "create", "old", "-c", "remote.storage.enable=true", "--if-not-exists"]);
    assert!(cluster.try_operate(&["cluster", "health"]).is_err());
}
