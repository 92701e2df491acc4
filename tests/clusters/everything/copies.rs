//! The two copies of the active cluster: its standby and its backup.

use std::time::Instant;

use highwater_client::Client;
use highwater_client::admin::RemoteDetail;
use highwater_tests::wait;
use serde_json::Value;

use super::sites::{DEADLINE, NODES, PASSWORD, Site, Sites, USER};
use super::topics::Topic;

pub(super) fn start_standby(standby: &mut Site, active: &Site) {
    standby.start();
    standby.create_user();

    let nodes = 0..active.cluster.hosts().len();
    let registries: Vec<String> =
        nodes.map(|node| format!("https://{USER}:{PASSWORD}@{}", active.cluster.http(node))).collect();
    let source = format!("--source {} --source-tls {}", active.cluster.bootstrap(), active.tls);
    standby.operate(&format!("mirror create active {source} --source-registry {}", registries.join(",")));
}

/// Does what the manual advises for a topic that was replaced on the source, once the mirror has noticed that.
pub(super) fn replace_deleted_topic(standby: &Site) {
    if standby.operate("mirror status active").contains("source-deleted") {
        standby.operate(&format!("topic delete {} --yes", Topic::Recreated.name()));
    }
}

/// Makes the standby a cluster of its own. The writers must have stopped.
pub(super) fn promote(standby: &Site) {
    wait::until_ok("the standby is promoted", DEADLINE, || {
        replace_deleted_topic(standby);
        standby.cluster.try_operate(&["mirror", "promote", "active", "--timeout", "30s"])
    });
}

/// Waits until everything is in a backup that was begun after this call.
pub(super) fn wait_for_backup(runtime: &tokio::runtime::Runtime, active: &Client) {
    let called = Instant::now();
    wait::until_ok("everything is backed up", DEADLINE, || {
        for node in 1..=NODES as i32 {
            let passed = called.elapsed();
            let admin = active.admin();
            let storage = runtime
                .block_on(admin.describe_remote_storage(node, None, RemoteDetail::WithBucket))
                .expect("the node answers");
            let of_partitions = storage.partitions.iter().map(|partition| partition.backup.as_ref());
            let of_cluster = storage.bucket.iter().map(|bucket| bucket.backup.as_ref());
            let mut backups = of_partitions.chain(of_cluster).flatten();
            if backups.any(|backup| backup.age.is_none_or(|age| age >= passed)) {
                return Err(format!("node {node} reports {storage:?}"));
            }
        }
        Ok(())
    });
}

/// Restores the backup of an earlier time beside the active cluster, as a rehearsal does.
pub(super) fn restore(sites: &mut Sites, at_ms: u128) {
    let info: Value = serde_json::from_str(&sites.active.operate("cluster info --json")).expect("an object");
    sites.restored.start();
    sites.restored.operate(&format!("restore {} --at {at_ms} --yes", info["cluster_id"].as_str().expect("an id")));
    sites.restored.create_user();
}

/// Loses the active cluster, and lets the restored one take over.
pub(super) fn take_over(sites: &mut Sites) {
    sites.active.cluster.kill(&Vec::from_iter(0..NODES));
    sites.restored.operate("backup take-over --yes");
}
