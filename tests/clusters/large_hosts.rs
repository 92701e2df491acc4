//! Nodes with many workers have more connections and threads, and work together with those that have few.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use highwater_client::{Client, Record};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::programs::binary;
use tokio::runtime::Runtime;

#[test]
fn nodes_with_different_numbers_of_workers_replicate_all_partitions() {
    let dir = tempfile::tempdir().expect("a directory");
    let programs = [2, 8, 32].map(|workers| {
        let program = dir.path().join(workers.to_string());
        let script = format!("#!/bin/sh\nTOKIO_WORKER_THREADS={workers} exec {:?} \"$@\"\n", binary());
        fs::write(&program, script).expect("writes");
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("is ours");
        program
    });
    let mut cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    (0..3).for_each(|node| cluster.set_program(node, &programs[node]));
    cluster.start_missing();
    cluster.operate(&["topic", "create", "t", "--if-not-exists", "-p", "48", "-r", "3", "-c", "min.insync.replicas=3"]);
    cluster.wait_until_healthy(Duration::from_secs(60));

    Runtime::new().expect("a runtime").block_on(async {
        let producer = Client::builder(cluster.bootstrap()).connect().await.expect("connects").producer().build();
        for partition in 0..48 {
            producer.send(Record::new("t").partition(partition).value("x")).await.expect("all replicas have it");
        }
    });
    if cfg!(target_os = "linux") {
        assert_eq!([0, 1, 2].map(|node| cluster.process(node).niceness_of("cleaner").len()), [1, 4, 8]);
    }
    cluster.stop(2);
}
