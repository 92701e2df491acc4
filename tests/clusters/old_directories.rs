//! An operator's mistakes with data directories, and the ways out that nodes and `cluster health` name.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use highwater_tests::cluster::Cluster;
use highwater_tests::programs::binary;
use highwater_tests::wait;
use tempfile::TempDir;

use crate::recovery::{EXPECTED, WHOLE_WITHIN, start};

/// A copy of a node's directory.
struct Backup {
    node: usize,
    dir: TempDir,
}

impl Backup {
    fn of(cluster: &Cluster, node: usize) -> Self {
        let backup = Self { node, dir: tempfile::tempdir().expect("a directory") };
        copy(&cluster.directory(node), &backup.dir.path().join("data"));
        backup
    }

    fn restore(&self, cluster: &Cluster) {
        std::fs::remove_dir_all(cluster.directory(self.node)).expect("removes");
        copy(&self.dir.path().join("data"), &cluster.directory(self.node));
    }
}

fn copy(from: &Path, to: &Path) {
    let status = Command::new("cp").arg("-a").arg(from).arg(to).status().expect("cp runs");
    assert!(status.success(), "{} is copied", from.display());
}

fn produce(cluster: &Cluster, partition: i32, value: &str) {
    let arguments =
        ["produce", "t", "-p", &partition.to_string(), "-X", "compression.type=none", "-b", &cluster.bootstrap()];
    let mut producer = Command::new(binary()).args(arguments).stdin(Stdio::piped()).spawn().expect("runs");
    writeln!(producer.stdin.take().expect("a pipe"), "{value}").expect("writes");
    assert!(producer.wait().expect("ends").success(), "{value} is acknowledged");
}

fn records(cluster: &Cluster, partition: i32) -> String {
    cluster.operate(&["consume", "t", "-p", &partition.to_string(), "-e", "-f", "%v,"])
}

fn rejoin(cluster: &Cluster, node: usize) {
    let rejoin =
        Command::new(binary()).args(["recover-cluster", "--rejoin", "--yes"]).arg(cluster.directory(node)).output();
    assert!(rejoin.as_ref().expect("runs").status.success(), "{rejoin:?}");
}

/// Starts a node that must exit and give this reason and the way out.
fn assert_refused(cluster: &Cluster, node: usize, reason: &str) {
    let (status, log) = cluster.start_and_fail(node);
    let last = log.last().expect("it says why");
    assert!(status.code() == Some(1) && last.contains(reason) && last.contains("recover-cluster --rejoin"), "{log:#?}");
    assert!(!last.contains("empty"), "the directory may have the last copy of a partition: {last}");
}

fn wait_until_health_says(cluster: &Cluster, text: &str) {
    wait::until_ok(&format!("health says {text:?}"), WHOLE_WITHIN, || {
        match cluster.try_operate(&["cluster", "health"]) {
            Err(problems) if problems.contains(text) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
}

/// Returns the folders in `kept` whose segments have a text.
fn kept_with(cluster: &Cluster, node: usize, text: &str) -> Vec<PathBuf> {
    let folders = std::fs::read_dir(cluster.directory(node).join("kept")).into_iter().flatten().flatten();
    let has_text = |folder: &PathBuf| {
        let inspected = Command::new(binary()).arg("inspect").arg(folder).arg("--records").output().expect("runs");
        String::from_utf8_lossy(&inspected.stdout).contains(text)
    };
    folders.map(|entry| entry.path()).filter(has_text).collect()
}

/// Waits until a node has saved that it saw another one come further than it is now.
fn wait_until_seen(cluster: &Cluster, witness: usize, act: impl Fn()) {
    let saved = || std::fs::read(cluster.directory(witness).join("progress")).unwrap_or_default();
    // The first saves may be about the start of the witness or of the other node.
    for _ in 0..3 {
        let before = saved();
        wait::until("the file `progress` changes", WHOLE_WITHIN, || {
            act();
            saved() != before
        });
    }
}

fn touch_controller(cluster: &Cluster) {
    let value =
        format!("retention.ms={}", 1_000_000_000 + std::time::UNIX_EPOCH.elapsed().expect("a time").subsec_micros());
    cluster.operate(&["topic", "alter", "t", "--set", &value, "--yes"]);
}

/// The old copy and a node that was behind elected leaders without acknowledged records, and the good copy was replaced.
#[test]
#[ignore = "needs ten seconds or more"]
fn an_old_copy_is_refused_at_every_start_until_it_rejoins() {
    let mut cluster = start(3);
    cluster.operate(&["topic", "create", "t", "-r", "3"]);
    cluster.stop(1);
    let backup = Backup::of(&cluster, 1);
    cluster.start_missing();
    wait_until_seen(&cluster, 2, || touch_controller(&cluster));
    cluster.stop(2);
    produce(&cluster, 0, "acknowledged");
    cluster.kill(&[0, 1]);
    backup.restore(&cluster);

    cluster.start_during(2, || assert_refused(&cluster, 1, "is an old copy: node 3 has seen it"));
    assert_refused(&cluster, 1, "is an old copy");
    rejoin(&cluster, 1);
    cluster.start_missing();
    cluster.wait_until_healthy(WHOLE_WITHIN);
    assert_eq!(records(&cluster, 0), "acknowledged,");

    // A backup of all nodes at the same moment is no old copy.
    (0..3).for_each(|node| cluster.stop(node));
    let backups = [0, 1, 2].map(|node| Backup::of(&cluster, node));
    cluster.start_missing();
    produce(&cluster, 0, "after the backup");
    (0..3).for_each(|node| cluster.stop(node));
    backups.iter().for_each(|backup| backup.restore(&cluster));
    cluster.start_missing();
    assert_eq!(records(&cluster, 0), "acknowledged,");
    cluster.finish(EXPECTED);
}

/// Nobody who runs has seen the newer directory, so diverged logs come about. The node with the first one lost it, and health said
/// `healthy`.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_node_with_records_that_the_cluster_has_lost_keeps_them() {
    let mut cluster = start(3);
    cluster.operate(&["topic", "create", "t", "-p", "3", "-r", "3"]);
    cluster.wait_until_healthy(WHOLE_WITHIN);
    cluster.stop(2);
    cluster.leave_out(2);
    cluster.stop(1);
    let backup = Backup::of(&cluster, 1);
    cluster.start_missing();
    (0..2).for_each(|partition| produce(&cluster, partition, "first history"));
    wait_until_seen(&cluster, 0, || touch_controller(&cluster));
    cluster.kill(&[0, 1]);
    backup.restore(&cluster);
    cluster.leave_out(0);
    cluster.take_in(2);
    cluster.start_missing();
    (0..2).for_each(|partition| produce(&cluster, partition, "second history"));

    assert_refused(&cluster, 0, "may have the last copy of acknowledged records");
    wait_until_health_says(&cluster, "node 1 has exited, because its data directory may have acknowledged records");
    rejoin(&cluster, 0);
    cluster.take_in(0);
    cluster.start_missing();
    wait_until_health_says(&cluster, "replicas on node 1 have committed records that differ from the others");
    wait_until_health_says(&cluster, "have diverged logs (t 0-");
    let undecided = cluster.try_operate(&["partition", "recover", "--yes"]).expect_err("only an operator may choose");
    assert!(undecided.contains("Choose whose records count with --from"), "{undecided}");

    cluster.operate(&["partition", "recover", "t", "0", "--from", "1", "--yes"]);
    cluster.operate(&["partition", "recover", "--from", "2", "--yes"]);
    cluster.wait_until_healthy(WHOLE_WITHIN);
    assert_eq!([0, 1].map(|partition| records(&cluster, partition)), ["first history,", "second history,"]);
    assert_eq!(kept_with(&cluster, 0, "first history").len(), 1);
    assert_eq!(kept_with(&cluster, 1, "second history").len(), 1);
    cluster.finish(&[EXPECTED, &["was started from an old copy"]].concat());
}

/// After one start on an empty mount point, the real directory was refused with the advice to use an empty one. And a partition without
/// any replica could only be deleted with its topic.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_start_without_the_volume_strands_nothing() {
    let mut cluster = start(3);
    cluster.operate(&["topic", "create", "t", "-p", "2", "-r", "1"]);
    for partition in 0..2 {
        cluster.operate(&["partition", "move", "t", &partition.to_string(), "--to", "2", "--wait"]);
        produce(&cluster, partition, "only copy");
    }
    cluster.stop(1);
    let volume = Backup::of(&cluster, 1);
    cluster.lose_disk(1);
    cluster.start_missing();
    wait_until_health_says(&cluster, "the data directory of node 2 was replaced: 2 partitions have no majority");

    let refusal = cluster.try_operate(&["partition", "recover", "--yes"]).expect_err("the records may still exist");
    assert!(refusal.contains("add --empty"), "{refusal}");
    cluster.operate(&["partition", "recover", "t", "1", "--empty", "--yes"]);
    produce(&cluster, 1, "new");
    let epoch = cluster.operate(&["partition", "list", "--topic", "t", "--json"]);
    assert!(epoch.contains("\"leader_epoch\":100000"), "{epoch}");
    cluster.operate(&["partition", "move", "t", "1", "--to", "2,1,3", "--wait"]);
    assert_eq!(records(&cluster, 1), "new,");

    cluster.stop(1);
    volume.restore(&cluster);
    assert_refused(&cluster, 1, "was replaced");
    wait_until_health_says(&cluster, "node 2 has exited, because its data directory was replaced");
    rejoin(&cluster, 1);
    cluster.start_missing();
    let done = cluster.operate(&["partition", "recover", "--yes"]);
    assert!(done.contains("recovered t-0 with the replica on node 2"), "{done}");
    cluster.wait_until_healthy(WHOLE_WITHIN);
    assert_eq!([0, 1].map(|partition| records(&cluster, partition)), ["only copy,", "new,"]);
    assert_eq!(kept_with(&cluster, 1, "only copy").len(), 1, "the first history of t-1");

    // The volume is missing once more. A partition that had been recovered before started empty by itself.
    cluster.stop(1);
    cluster.lose_disk(1);
    cluster.start_missing();
    wait_until_health_says(&cluster, "the data directory of node 2 was replaced: 1 partition has no majority");
    cluster.operate(&["partition", "recover", "t", "0", "--empty", "--yes"]);
    cluster.wait_until_healthy(WHOLE_WITHIN);
    cluster.finish(EXPECTED);
}

/// One came back under its old Raft id with an empty copy of the controller's log, and exited. If all did, no copy was left.
#[test]
#[ignore = "needs ten seconds or more"]
fn nodes_that_rejoin_without_need_come_back() {
    let mut cluster = start(3);
    cluster.operate(&["topic", "create", "t", "-r", "3"]);
    produce(&cluster, 0, "before");
    cluster.stop(2);
    rejoin(&cluster, 2);
    cluster.start_missing();
    cluster.wait_until_healthy(WHOLE_WITHIN);
    assert_eq!(records(&cluster, 0), "before,");

    for node in 0..3 {
        cluster.stop(node);
        rejoin(&cluster, node);
    }
    let chosen = Command::new(binary()).args(["recover-cluster", "--yes"]).arg(cluster.directory(0)).output();
    assert!(chosen.as_ref().expect("runs").status.success(), "{chosen:?}");
    cluster.start_missing();
    cluster.wait_until_healthy(WHOLE_WITHIN);
    assert_eq!(records(&cluster, 0), "before,");
    cluster.finish(EXPECTED);
}
