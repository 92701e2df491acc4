//! `cluster nodes`: shows each broker with its partitions and its disks.

use std::collections::BTreeSet;

use highwater_client::admin::{NodeDisk, NodeStatus};
use highwater_client::{Broker, Partition};
use highwater_common::health::disks;
use highwater_common::json::status::{DiskStatus, NodeReport};
use highwater_common::units;
use serde::Serialize;

use super::ClusterArguments;
use crate::failure::Failure;
use crate::output;

/// One row of the output.
struct Node<'a> {
    id: i32,
    /// `None` for a node that has not registered.
    broker: Option<&'a Broker>,
    /// `None` if the cluster is Apache Kafka or an old release, or the client may not describe it.
    status: Option<&'a NodeStatus>,
    /// Empty if the node is down, or does not report its disks.
    disks: &'a [NodeDisk],
    is_silent: bool,
    is_fenced: bool,
    leads: usize,
    replicas: usize,
}

/// A node in `cluster nodes --json`.
#[derive(Serialize)]
struct NodeObject<'a> {
    id: i32,
    address: Option<String>,
    rack: Option<&'a str>,
    state: &'static str,
    leads: usize,
    replicas: usize,
    mode: Option<&'static str>,
    peer_address: Option<&'a str>,
    is_voter: Option<bool>,
    disks: Vec<DiskStatus>,
    #[serde(flatten)]
    report: NodeReport,
}

/// Runs `cluster nodes`.
pub(super) async fn run(arguments: ClusterArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let admin = client.admin();
    let cluster = admin.describe_cluster().await?;
    let topics = admin.list_topics().await?;
    let statuses = admin.describe_nodes().await.map(|all| all.nodes).unwrap_or_default();
    let disks = disks::of_nodes(&admin, &statuses).await;
    let silent: Vec<i32> = if statuses.is_empty() {
        let diagnoses = client.diagnose().await;
        let failed = diagnoses.iter().filter(|diagnosis| diagnosis.error.is_some());
        failed.map(|diagnosis| diagnosis.broker.id).collect()
    } else {
        statuses.iter().filter(|status| !status.is_alive).map(|status| status.id).collect()
    };

    let mut ids: BTreeSet<i32> = cluster.brokers.iter().map(|broker| broker.id).collect();
    ids.extend(statuses.iter().map(|status| status.id));

    let partitions: Vec<&Partition> = topics.iter().flat_map(|topic| &topic.partitions).collect();
    let mut nodes = ids.into_iter().map(|id| Node {
        id,
        broker: cluster.brokers.iter().find(|broker| broker.id == id),
        status: statuses.iter().find(|status| status.id == id),
        disks: disks.get(&id).map(Vec::as_slice).unwrap_or_default(),
        is_silent: silent.contains(&id),
        is_fenced: cluster.fenced.contains(&id),
        leads: partitions.iter().filter(|partition| partition.leader == id).count(),
        replicas: partitions.iter().filter(|partition| partition.replicas.contains(&id)).count(),
    });

    if arguments.json {
        return nodes.try_for_each(|node| output::object(&node.object()));
    }
    let mut names = vec!["BROKER", "ADDRESS", "RACK", "STATE", "LEADS", "REPLICAS", "MODE", "SIZE", "FREE"];
    names.extend(["DISK", "USED", "FULL-IN"]);
    let shows_journal = disks.values().flatten().any(|disk| disk.is_journal);
    if shows_journal {
        names.extend(["JOURNAL-DISK", "JOURNAL-USED", "JOURNAL-FULL-IN"]);
    }
    output::table(&names, &nodes.map(|node| node.row(shows_journal)).collect::<Vec<_>>())
}

impl Node<'_> {
    fn state(&self) -> &'static str {
        if self.is_silent || self.is_fenced { "silent" } else { "alive" }
    }

    fn object(&self) -> NodeObject<'_> {
        let Self { id, broker, status, leads, replicas, .. } = *self;
        NodeObject {
            id,
            address: broker.map(Broker::address),
            rack: broker.and_then(|broker| broker.rack.as_deref()),
            state: if self.is_fenced { "fenced" } else { self.state() },
            leads,
            replicas,
            mode: status.map(|status| status.mode.name()),
            peer_address: status.and_then(|status| status.peer_address.as_deref()),
            is_voter: status.map(|status| status.is_voter),
            disks: DiskStatus::of_node(id, self.disks),
            report: status.map(NodeReport::from).unwrap_or_default(),
        }
    }

    fn row(&self, shows_journal: bool) -> Vec<String> {
        let Self { id, broker, status, leads, replicas, .. } = self;
        let mut cells = vec![
            Some(id.to_string()),
            broker.map(Broker::address),
            broker.and_then(|broker| broker.rack.clone()),
            Some(self.state().to_owned()),
            Some(leads.to_string()),
            Some(replicas.to_string()),
            status.map(|status| status.mode.name().to_owned()),
            status.and_then(|status| status.log_bytes).map(units::human_size),
            status.and_then(|status| status.free_bytes).map(units::human_size),
        ];
        cells.extend(disk_cells(self.disks.iter().find(|disk| !disk.is_journal)));
        if shows_journal {
            cells.extend(disk_cells(self.disks.iter().find(|disk| disk.is_journal)));
        }
        cells.into_iter().map(|cell| cell.unwrap_or_else(|| "-".to_owned())).collect()
    }
}

/// Returns a disk's size, its share in use, and the time until it is full.
fn disk_cells(disk: Option<&NodeDisk>) -> [Option<String>; 3] {
    [
        disk.map(|disk| units::human_size(disk.total_bytes)),
        disk.map(|disk| format!("{}%", disk.used_percent())),
        disk.and_then(|disk| disk.time_to_full).map(units::human_duration),
    ]
}
