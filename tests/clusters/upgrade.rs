//! A cluster of the previous release is upgraded node by node, while clients work.

use std::path::Path;
use std::process::Command;

use highwater_client::{Client, Record};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::programs::binary;
use highwater_tests::released;
use highwater_tests::workload::Workload;
use tokio::runtime::Runtime;

use crate::rolling_restart::{NODES, SETUP, WITHIN};

/// The load around each upgrade, in acknowledged records of our own client.
const LOAD: usize = 500;
/// The newest feature level of this release.
const HIGHEST_LEVEL: i16 = 17;
/// The commit of the previous release, 0.5.0.
const PREVIOUS_RELEASE: &str = "a2328299";

fn commit_a_transaction(cluster: &Cluster) -> highwater_client::Result<()> {
    Runtime::new().expect("a runtime").block_on(async {
        let client = Client::builder(cluster.bootstrap()).connect().await?;
        let mut producer = client.producer().transactional("upgrade").build().await?;
        let transaction = producer.begin().await?;
        transaction.enqueue(Record::new("transactions").value("v")).await?;
        transaction.commit().await
    })
}

/// Old and new nodes lead and follow each other, catch up with each other, and share new topics.
#[test]
#[ignore = "needs the program of a2328299; only tests/long runs it"]
fn a_cluster_of_the_previous_release_is_upgraded() {
    let previous = released::program(PREVIOUS_RELEASE);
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
    for program in [&previous, &binary()] {
        for node in 0..NODES {
            cluster.set_program(node, program);
            cluster.restart(node);
            cluster.wait_until_healthy(WITHIN);
            workload.recorder().writes(LOAD, WITHIN);
        }
        commit_a_transaction(&cluster).expect("commits");
    }
    finish_upgrade(&cluster);
    workload.recorder().writes(LOAD, WITHIN);

    // The way back is closed.
    cluster.stop(2);
    cluster.set_program(2, &previous);
    cluster.start_rejected(2, &format!("highwater.version at level {HIGHEST_LEVEL}"));
    cluster.set_program(2, &binary());
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    check_clients(workload);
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
    assert!(status.contains(&format!(r#""highest":{HIGHEST_LEVEL},"level":16"#)), "{status}");
    commit_a_transaction(&cluster).expect("the level has risen by itself");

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
