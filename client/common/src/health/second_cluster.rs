//! Finds a second cluster where a node of this one should be.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use highwater_client::admin::ClusterDescription;
use highwater_client::{Broker, Client};
use tokio::time::timeout;

use super::progress::FENCED_WITHIN;
use super::{Cause, Problem, addresses};

const ADVICE: &str = "First find out which cluster has your current records, and delete no files. Then stop the nodes \
    of the cluster that you give up, and start each with a new data directory and a node of the kept cluster in --nodes. Keep \
    their old directories: they contain the records that clients wrote to that cluster";

/// Asks which cluster answers at the bootstrap addresses and at those of all nodes. A node without an address for peers cannot
/// notice by itself that it is a second cluster, nor a node that its advertised address leads elsewhere.
pub(super) async fn problems(client: &Client, cluster: &ClusterDescription) -> Vec<Problem> {
    let mut asked: BTreeSet<String> = cluster.brokers.iter().map(Broker::address).collect();
    if client.bootstrap().len() > 1 {
        asked.extend(client.bootstrap().iter().cloned());
    }
    let requests = asked.iter().map(|address| timeout(FENCED_WITHIN, client.cluster_id_at(address)));
    let answers = join_all(requests).await;

    let mut problems = Vec::new();
    for (address, answer) in asked.iter().zip(answers) {
        if let Ok(Ok(Some(other))) = answer
            && other != cluster.cluster_id
        {
            let is_advertiser = |broker: &&Broker| broker.address() == *address && !cluster.fenced.contains(&broker.id);
            if let Some(broker) = cluster.brokers.iter().find(is_advertiser) {
                problems.push(addresses::of_other_cluster(broker));
                continue;
            }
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
