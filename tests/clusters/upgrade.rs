//! A cluster of the previous release is upgraded node by node, while clients work.

use std::path::Path;
use std::process::{Command, Output};

use highwater_client::{Client, Record};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::programs::binary;
use highwater_tests::released;
use highwater_tests::workload::Workload;
use tokio::runtime::Runtime;

use crate::restore::wait_for_backup;
use crate::rolling_restart::{NODES, SETUP, WITHIN};

/// The load around each upgrade, in acknowledged records of our own client.
const LOAD: usize = 500;
/// The newest feature level of this release.
const HIGHEST_LEVEL: i16 = 17;
/// What new nodes get. ACLs decide once all of them know ACLs.
const WITH_ACLS: [&str; 4] =
    ["-D", "authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "-D", "super.users=User:ANONYMOUS"];
const CREATE_TIERED: [&str; 6] = ["topic", "create", "tiered", "--if-not-exists", "-c", "remote.storage.enable=true"];
const SET_LIMIT: [&str; 5] = ["limit", "set", "team-", "partitions=0", "disk=1GiB"];
/// What nodes of level 1 would ignore.
const CHANGES: [&[&str]; 3] = [
    &["quota", "set", "user:orders", "produce=1GiB"],
    &["acl", "deny", "orders", "write", "topic:secret"],
    &["user", "create", "orders"],
];

fn run(cluster: &Cluster, arguments: &[&str]) -> (bool, String) {
    let command = Command::new(binary()).args(arguments).env("HIGHWATER_BOOTSTRAP", cluster.bootstrap()).output();
    let Output { status, stdout, stderr } = command.expect("the binary runs");
    (status.success(), String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned())
}

fn commit_a_transaction(cluster: &Cluster) -> highwater_client::Result<()> {
    Runtime::new().expect("a runtime").block_on(async {
        let client = Client::builder(cluster.bootstrap()).connect().await?;
        let mut producer = client.producer().transactional("upgrade").build().await?;
        let transaction = producer.begin().await?;
        transaction.enqueue(Record::new("transactions").value("v")).await?;
        transaction.commit().await
    })
}

#[test]
#[ignore = "needs the program of 7cc6982; only tests/long runs it"]
fn a_cluster_without_acls_is_upgraded() {
    upgrade("7cc6982", 1);
}

#[test]
#[ignore = "needs the program of a6ab0a3; only tests/long runs it"]
fn a_cluster_without_transactions_is_upgraded() {
    upgrade("a6ab0a3", 2);
}

#[test]
#[ignore = "needs the program of 04ab41e; only tests/long runs it"]
fn a_cluster_without_a_list_of_nodes_is_upgraded() {
    upgrade("04ab41e", 3);
}

#[test]
#[ignore = "needs the program of 44660c6; only tests/long runs it"]
fn a_cluster_without_the_check_for_old_copies_is_upgraded() {
    upgrade("44660c6", 4);
}

#[test]
#[ignore = "needs the program of d35f0b7; only tests/long runs it"]
fn a_cluster_without_tiered_storage_is_upgraded() {
    upgrade("d35f0b7", 7);
}

/// Old leaders know no window, and old followers send no reports.
#[test]
#[ignore = "needs the program of 5c6356fd; only tests/long runs it"]
fn a_cluster_without_windows_is_upgraded_while_a_node_lags() {
    let previous = released::program("5c6356fd");
    let mut cluster = Cluster::start_program(SETUP, &previous);
    let workload = Workload::start(&cluster.bootstrap());

    for node in 0..NODES {
        // First the upgraded node catches up, and then one of the other release, while there is one.
        cluster.set_program(node, &binary());
        for lagging in [node, (node + 1) % NODES] {
            cluster.stop(lagging);
            workload.recorder().writes(10 * LOAD, WITHIN);
            cluster.start_missing();
            cluster.wait_until_healthy(WITHIN);
        }
        let error = cluster.try_operate(&SET_LIMIT).expect_err("an old node would ignore it");
        assert!(error.contains("cluster upgrade finish"), "{error}");
    }
    finish_upgrade(&cluster);
    cluster.operate(&SET_LIMIT);
    let error = cluster.try_operate(&["topic", "create", "team-orders"]).expect_err("the limit holds");
    assert!(error.contains("its limit is 0"), "{error}");
    workload.recorder().writes(LOAD, WITHIN);
    check_clients(workload);
}

#[test]
#[ignore = "needs the program of b154004a; only tests/long runs it"]
fn a_cluster_of_release_0_3_0_is_upgraded() {
    upgrade_and_roll_back("b154004a");
}

#[test]
#[ignore = "needs the program of a4d44f9f; only tests/long runs it"]
fn a_cluster_of_release_0_4_0_is_upgraded() {
    upgrade_and_roll_back("a4d44f9f");
}

#[test]
#[ignore = "needs the program of a2328299; only tests/long runs it"]
fn a_cluster_of_release_0_5_0_is_upgraded() {
    upgrade_and_roll_back("a2328299");
}

/// Old and new nodes lead and follow each other, catch up with each other, and share new topics.
fn upgrade_and_roll_back(commit: &str) {
    let previous = released::program(commit);
    let mut cluster = Cluster::start_program(SETUP, &previous);
    let workload = Workload::start(&cluster.bootstrap());
    workload.recorder().writes(LOAD, WITHIN);

    for node in 0..NODES {
        cluster.set_program(node, &binary());
        for lagging in [node, (node + 1) % NODES] {
            cluster.stop(lagging);
            workload.recorder().writes(LOAD, WITHIN);
            cluster.start_missing();
            cluster.wait_until_healthy(WITHIN);
        }
        cluster.operate(&["topic", "create", &format!("after-{node}"), "-p", "3", "--if-not-exists"]);
        commit_a_transaction(&cluster).expect("commits");
    }

    // Until the upgrade is finished, all nodes can return to the old release.
    for program in [previous, binary()] {
        for node in 0..NODES {
            cluster.set_program(node, &program);
            cluster.restart(node);
            cluster.wait_until_healthy(WITHIN);
            workload.recorder().writes(LOAD, WITHIN);
        }
        commit_a_transaction(&cluster).expect("commits");
    }
    finish_upgrade(&cluster);
    workload.recorder().writes(LOAD, WITHIN);
    check_clients(workload);
}

#[test]
#[ignore = "needs the program of d7336341; only tests/long runs it"]
fn a_cluster_that_overwrites_its_backups_is_upgraded() {
    let previous = released::program("d7336341");
    let bucket = tempfile::tempdir().expect("a folder");
    let with_bucket = format!("remote.bucket=file://{}", bucket.path().display());
    let settings = &[("remote.backup.ms", "1000"), ("remote.delete.delay.ms", "10000")];
    let mut cluster = Cluster::prepare(Setup { settings, ..SETUP });
    for node in 0..NODES {
        cluster.set_program(node, &previous);
        cluster.set_arguments(node, &["-D", &with_bucket]);
    }
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    commit_a_transaction(&cluster).expect("commits");
    let workload = Workload::start(&cluster.bootstrap());

    for node in 0..NODES {
        workload.recorder().writes(LOAD, WITHIN);
        wait_for_backup(&cluster);
        cluster.set_program(node, &binary());
        cluster.restart(node);
        cluster.wait_until_healthy(WITHIN);
    }
    finish_upgrade(&cluster);
    workload.recorder().writes(LOAD, WITHIN);
    check_clients(workload);

    wait_for_backup(&cluster);
    cluster.operate(&["restore", "--topic", "transactions", "--as", "back", "--yes"]);
    let restored = cluster.operate(&["consume", "back", "-e", "-f", "%v,"]);
    assert!(restored.starts_with("v,v,"), "{restored}");
    let listing = cluster.operate(&["restore"]);
    assert!(!listing.contains("LEFT-HISTORY"), "{listing}");
}

/// The part of an upgrade that needs no old program: three nodes run on the data of a release with level 2, and finish under load.
#[test]
#[ignore = "needs the clients of other projects"]
fn the_level_of_old_data_is_raised_under_load() {
    let mut cluster = Cluster::prepare(Setup { nodes: 1, ..SETUP });
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("one_node/released/level-2.tar.gz");
    let folder = cluster.directory(0).with_file_name("");
    assert!(Command::new("tar").arg("xzf").arg(archive).arg("-C").arg(folder).status().expect("tar runs").success());
    cluster.grow(NODES);
    cluster.wait_until_healthy(WITHIN);
    let workload = Workload::start(&cluster.bootstrap());

    for node in 0..NODES {
        cluster.restart(node);
        cluster.wait_until_healthy(WITHIN);
        workload.recorder().writes(LOAD / NODES, WITHIN);
    }
    let status = cluster.operate(&["cluster", "upgrade", "status", "--json"]);
    assert!(status.contains(&format!(r#""highest":{HIGHEST_LEVEL},"level":2"#)), "{status}");
    let error = commit_a_transaction(&cluster).expect_err("an old node could still return");
    assert!(error.to_string().contains("cluster upgrade finish"), "{error}");

    finish_upgrade(&cluster);
    workload.recorder().writes(LOAD, WITHIN);
    check_clients(workload);
}

/// Finishes the upgrade, and uses what that allows.
fn finish_upgrade(cluster: &Cluster) {
    cluster.operate(&["cluster", "upgrade", "finish", "--yes"]);
    commit_a_transaction(cluster).expect("commits");
    // The nodes have entered their addresses by themselves.
    cluster.operate(&["cluster", "add", "4=127.0.0.1:1", "--dry-run"]);
    cluster.operate(&["cluster", "drain", "1", "--wait"]);
    cluster.operate(&["cluster", "undrain", "1"]);
}

fn check_clients(workload: Workload) {
    let recording = workload.stop();
    assert!(recording.errors.is_empty(), "{:#?}", recording.errors);
    let verdict = highwater_checker::check(&recording.history);
    assert!(verdict.is_clean(), "{verdict}");
}

/// Upgrades the last release with a level of `highwater.version`. Nothing new is stored before the upgrade is finished, and no old node
/// joins after that.
fn upgrade(commit: &str, level: i16) {
    let previous = released::program(commit);
    let bucket = tempfile::tempdir().expect("a folder");
    let with_bucket = format!("remote.bucket=file://{}", bucket.path().display());
    let arguments = [&WITH_ACLS[..], &["-D", &with_bucket]].concat();
    let mut cluster = Cluster::start_program(SETUP, &previous);
    let workload = Workload::start(&cluster.bootstrap());
    workload.recorder().writes(LOAD, WITHIN);
    for node in 0..NODES {
        let (is_finished, text) = run(&cluster, &["cluster", "upgrade", "finish", "--yes"]);
        assert_eq!(is_finished, node == 0, "{text}");
        cluster.stop(node);
        cluster.set_program(node, &binary());
        cluster.set_arguments(node, &arguments);
        cluster.start_missing();
        cluster.wait_until_healthy(WITHIN);
        workload.recorder().writes(LOAD, WITHIN);
        if level < 3 {
            let error = commit_a_transaction(&cluster).expect_err("old nodes would not know that it is open");
            assert!(node < NODES - 1 || error.to_string().contains("cluster upgrade finish"), "{error}");
        }
        if level < 4 {
            let (is_drained, text) = run(&cluster, &["cluster", "drain", "1"]);
            assert!(!is_drained && text.contains("highwater.version 4"), "{text}");
        }
        if level < 5 {
            assert!(!cluster.directory(node).join("progress").exists(), "old nodes would ignore a refusal in it");
        }
        let (is_tiered, text) = run(&cluster, &CREATE_TIERED);
        assert!(!is_tiered && (node < NODES - 1 || text.contains("highwater.version 8")), "{text}");
        let (_, text) = run(&cluster, &["cluster", "upgrade", "status"]);
        let next = if node < NODES - 1 { "upgrade all nodes first" } else { "cluster upgrade finish" };
        assert!(text.contains(next) && text.contains(env!("CARGO_PKG_VERSION")), "{text}");
        for change in CHANGES.into_iter().filter(|_| level == 1) {
            let (is_made, text) = run(&cluster, change);
            assert!(!is_made, "no node may store what others ignore: {text}");
        }
    }
    let (_, text) = run(&cluster, &["cluster", "upgrade", "status", "--json"]);
    assert!(text.contains(&format!(r#""highest":{HIGHEST_LEVEL},"level":{level}"#)), "{text}");
    finish_upgrade(&cluster);
    for change in CHANGES {
        let (is_made, text) = run(&cluster, change);
        assert!(is_made, "{text}");
    }
    cluster.operate(&CREATE_TIERED);
    workload.recorder().writes(LOAD, WITHIN);

    // The way back is closed.
    cluster.stop(2);
    assert!(cluster.directory(2).join("progress").exists());
    cluster.set_program(2, &previous);
    cluster.set_arguments(2, &[]);
    cluster.start_rejected(2, &format!("highwater.version at level {HIGHEST_LEVEL}"));
    cluster.set_program(2, &binary());
    cluster.set_arguments(2, &arguments);
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);

    check_clients(workload);
}
