//! `cluster nodes`: shows each broker with its partitions.

use std::collections::BTreeSet;

use highwater_client::admin::NodeStatus;
use highwater_client::{Broker, Partition};
use highwater_common::json::status::NodeReport;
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
        is_silent: silent.contains(&id),
        is_fenced: cluster.fenced.contains(&id),
        leads: partitions.iter().filter(|partition| partition.leader == id).count(),
        replicas: partitions.iter().filter(|partition| partition.replicas.contains(&id)).count(),
    });

    if arguments.json {
        return nodes.try_for_each(|node| output::object(&node.object()));
    }
    let names = ["BROKER", "ADDRESS", "RACK", "STATE", "LEADS", "REPLICAS", "MODE", "SIZE", "FREE"];
    output::table(&names, &nodes.map(|node| node.row()).collect::<Vec<_>>())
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
            report: status.map(NodeReport::from).unwrap_or_default(),
        }
    }

    fn row(&self) -> Vec<String> {
        let Self { id, broker, status, leads, replicas, .. } = self;
        let cells = [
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
        cells.into_iter().map(|cell| cell.unwrap_or_else(|| "-".to_owned())).collect()
    }
}
