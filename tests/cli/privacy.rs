//! What other accounts of a host, and callers without a login, can learn from a node.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use highwater_tests::caller::Caller;
use highwater_tests::command::DEADLINE;
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use highwater_tests::wait;

use crate::restore::{Bucket, RARE_BACKUPS, run};
use crate::user_groups::{as_admin, start};

fn mode(path: &Path) -> u32 {
    fs::metadata(path).expect("exists").permissions().mode() & 0o777
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).expect("is ours");
}

fn metrics(caller: &Caller) -> String {
    String::from_utf8(caller.get("/metrics").bytes(200)).expect("text")
}

fn stranger(node: &LoginNode) -> Caller {
    Caller::new(node.process.http())
}

/// With the usual umask, every account of the host could read the records and secrets in the data directory, the
/// journal and a folder as the bucket.
#[test]
fn directories_are_closed_to_others_and_stay_open_to_the_group() {
    let bucket = Bucket::new();
    let disk = tempfile::tempdir().expect("a directory");
    let data = tempfile::tempdir().expect("a directory");
    set_mode(bucket.path(), 0o777);
    set_mode(disk.path(), 0o755);
    set_mode(data.path(), 0o755);

    let mut node = bucket.cluster_in(data, &[RARE_BACKUPS, ("log.journal.dir", disk.path().to_str().expect("text"))]);
    run(&node, "produce salaries --create", "a\n");
    run(&node, "backup now", "");
    assert_eq!([node.dir.path(), bucket.path(), disk.path()].map(mode), [0o750, 0o770, 0o755]);
    assert!(bucket.files("").iter().all(|file| mode(file) & 0o007 == 0), "a copy of a file keeps its mode");

    let mut entries = fs::read_dir(disk.path()).expect("lists").flatten().map(|entry| entry.path());
    let journal = entries.find(|path| path.is_dir()).expect("the journal's folder");
    assert_eq!(mode(&journal) & 0o007, 0);
    set_mode(&journal, 0o755);
    node.restart();
    assert_eq!(mode(&journal), 0o750);
}

/// A user without ACLs could not learn that a topic exists, but `/metrics` listed all topics and groups to anyone.
#[test]
fn metrics_have_only_the_names_that_the_caller_may_describe() {
    let node = start(&[]);
    for command in [
        "produce takeover --create",
        "produce t",
        "group reset lawyers -t takeover --to start --yes",
        "group reset own -t t --to start --yes",
        "limit set takeo partitions=1",
        "limit set roomy partitions=9",
        "acl allow orders describe topic:t group:own",
    ] {
        as_admin(&node, command);
    }

    let anonymous = metrics(&stranger(&node));
    let samples: Vec<&str> = anonymous.lines().filter(|line| !line.starts_with('#')).collect();
    for name in ["takeo", "lawyers", "roomy", "topic=", "group=", "name="] {
        assert!(!samples.iter().any(|line| line.contains(name)), "{name}: {anonymous}");
    }
    for sample in ["kafka_consumergroup_lag 2", "highwater_prefix_partitions 1", "highwater_prefix_max_partitions 1"] {
        assert!(samples.contains(&sample), "{sample}: {anonymous}");
    }

    let orders = stranger(&node).with_password("orders", "secret");
    let own = metrics(&orders);
    assert!(own.contains("\nkafka_consumergroup_lag_sum{consumergroup=\"own\",topic=\"t\"} 1\n"), "{own}");
    assert!(own.contains("\nkafka_consumergroup_lag_sum 1\n") && !own.contains("takeo") && !own.contains("lawyers"));

    as_admin(&node, "acl allow orders describe cluster");
    assert!(metrics(&orders).contains("{consumergroup=\"lawyers\",topic=\"takeover\"}"));
    stranger(&node).with_password("orders", "guess").get("/metrics").fails(401, "wrong user or password");
    node.logged("wrong password");
}

/// The alert compared the offsets of each partition, which a page without names does not have.
#[test]
fn an_archive_that_has_lost_records_shows_without_a_login() {
    let node = start(&[]);
    as_admin(&node, "produce t");
    as_admin(&node, "group reset highwater-archive.t.1 -t t --to start --yes");
    assert!(!metrics(&stranger(&node)).contains("\nhighwater_consumergroup_deleted_offsets"));

    as_admin(&node, "topic trim t --offset end --yes");
    let lost = "\nhighwater_consumergroup_deleted_offsets{consumergroup=\"highwater-archive.*\"} 1\n";
    wait::until("the page has the loss", DEADLINE, || metrics(&stranger(&node)).contains(lost));
}

/// A node without logins showed all names over HTTP, although its ACLs hid them from Kafka's clients.
#[test]
fn acls_without_logins_hide_names_too() {
    let authorizer = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let node = TestNode::start(&[authorizer, ("cluster.topics", "takeover:1:1")]);
    let page = metrics(&node.caller());
    assert!(page.contains("\nkafka_topic_partitions ") && !page.contains("takeover"), "{page}");
}

/// In a folder that the user had created, every account of the host could read the archived records.
#[test]
fn an_archive_is_closed_to_others_and_the_users_folder_keeps_its_mode() {
    let node = TestNode::start(&[]);
    node.ok(&["produce", "salaries", "--create"], "a\n");
    let lake = tempfile::tempdir().expect("a directory");
    set_mode(lake.path(), 0o755);

    node.ok(&["archive", "salaries", "--to", lake.path().to_str().expect("text"), "-e"], "");

    assert_eq!(mode(lake.path()), 0o755);
    let mut folders = vec![lake.path().to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).expect("lists") {
            let path = entry.expect("an entry").path();
            assert_eq!(mode(&path) & 0o007, 0, "{}", path.display());
            if path.is_dir() {
                folders.push(path);
            }
        }
    }
}
