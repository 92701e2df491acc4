//! Finds a second cluster where a node of this one should be.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use highwater_client::admin::ClusterDescription;
use highwater_client::{Broker, Client};
use tokio::time::timeout;

use super::progress::FENCED_WITHIN;
use super::{Cause, Problem};

const ADVICE: &str = "First find out which cluster has your current records, and delete no files. Then stop the nodes \
    of the cluster that you give up, and start each with a new data directory and a node of the kept cluster in --nodes. Keep \
    their old directories: they contain the records that clients wrote to that cluster";

/// Asks which cluster answers at the bootstrap addresses and at those of fenced nodes. A node without an address for peers cannot
/// notice by itself that it is a second cluster.
pub(super) async fn problems(client: &Client, cluster: &ClusterDescription) -> Vec<Problem> {
    let fenced = cluster.brokers.iter().filter(|broker| cluster.fenced.contains(&broker.id));
    let mut addresses: BTreeSet<String> = fenced.map(Broker::address).collect();
    if client.bootstrap().len() > 1 {
        addresses.extend(client.bootstrap().iter().cloned());
    }
    let requests = addresses.iter().map(|address| timeout(FENCED_WITHIN, client.cluster_id_at(address)));
    let answers = join_all(requests).await;

    let mut problems = Vec::new();
    for (address, answer) in addresses.iter().zip(answers) {
        if let Ok(Ok(Some(other))) = answer
            && other != cluster.cluster_id
        {
            problems.push(Problem {
                kind: Cause::SecondCluster,
                brokers: Vec::new(),
                cause: format!("{address} belongs to cluster {other:.100}, but this is cluster {}", cluster.cluster_id),
                effects: vec!["clients may write to either of them".to_owned()],
                advice: ADVICE.to_owned(),
            });
        }
    }
    problems
}

/// Returns the problem for a node that has detected that it formed a second cluster, and therefore serves no clients.
pub(super) fn stopped(node: i32) -> Problem {
    Problem {
        kind: Cause::SecondCluster,
        brokers: vec![node],
        cause: format!("node {node} has formed a cluster of its own, and its peers belong to another one"),
        effects: vec!["it serves no clients".to_owned()],
        advice: ADVICE.to_owned(),
    }
}
