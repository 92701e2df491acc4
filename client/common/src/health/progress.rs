//! Problems of nodes that run, but make too little progress: slow disks, broken links and too little memory.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::admin::{Admin, ClusterDescription, NodeFault};
use tokio::time::timeout;

use super::causes::examples;
use super::{Cause, Problem, second_cluster};
use crate::silence::ANSWER_TIMEOUT;

/// The short timeout for asking a fenced node about its faults. It is most likely down, but if it is only cut off from
/// its peers, no other node can report that.
pub(super) const FENCED_WITHIN: Duration = Duration::from_millis(300);

/// Asks every node for the faults that it has detected, and returns their union.
pub(super) async fn ask(admin: &Admin, cluster: &ClusterDescription) -> BTreeSet<NodeFault> {
    let requests = cluster.brokers.iter().map(|broker| {
        let within = if cluster.fenced.contains(&broker.id) { FENCED_WITHIN } else { ANSWER_TIMEOUT / 2 };
        timeout(within, admin.node_faults(broker))
    });
    let answers: Vec<Vec<NodeFault>> = join_all(requests).await.into_iter().flatten().flatten().collect();

    // The only node that runs hears nobody either.
    let is_alone = answers.len() == 1;
    answers.into_iter().flatten().filter(|fault| !(is_alone && matches!(fault, NodeFault::Isolated(_)))).collect()
}

/// Returns a problem for each node at fault, and one for each kind of broken links.
pub(super) fn problems(faults: &BTreeSet<NodeFault>) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut without_entries = Vec::new();
    let mut without_heartbeats = Vec::new();
    for fault in faults {
        match *fault {
            NodeFault::ReceivesNothing(node) => problems.push(receives_nothing(node)),
            NodeFault::Isolated(node) if !faults.contains(&NodeFault::ReceivesNothing(node)) => {
                problems.push(isolated(node))
            }
            NodeFault::SlowDisk(node) => problems.push(slow_disk(node)),
            NodeFault::SlowLinks(node) => problems.push(slow_links(node)),
            NodeFault::SecondCluster(node) => problems.push(second_cluster::stopped(node)),
            NodeFault::NoMemory(node) => problems.push(no_memory(node)),
            NodeFault::LostEntries { from, to } => without_entries.push((from, to)),
            NodeFault::LostHeartbeats { from, to } => without_heartbeats.push((from, to)),
            _ => {}
        }
    }

    let advice = "The network probably loses large packets: check the MTU of the hosts, and of tunnels between them";
    problems.extend(broken_links("heartbeats arrive, but records do not,", &without_entries, advice));
    let advice = "These nodes are running. Check the firewalls, routes and DNS between them";
    problems.extend(broken_links("nothing arrives", &without_heartbeats, advice));
    problems
}

fn receives_nothing(node: i32) -> Problem {
    Problem {
        kind: Cause::Network,
        brokers: vec![node],
        cause: format!("no other node reaches node {node}, although it runs and reaches them"),
        effects: vec!["it redirects its clients to other nodes".to_owned()],
        advice: "Check the firewall on its peer port, and its address in `highwater cluster nodes`".to_owned(),
    }
}

fn isolated(node: i32) -> Problem {
    Problem {
        kind: Cause::Network,
        brokers: vec![node],
        cause: format!("node {node} runs, but is cut off from the other nodes"),
        effects: Vec::new(),
        advice: "Check the firewalls, routes and DNS between the nodes, and its log for rejected connections"
            .to_owned(),
    }
}

fn slow_disk(node: i32) -> Problem {
    Problem {
        kind: Cause::DiskSlow,
        brokers: vec![node],
        cause: format!("the disk of node {node} is much slower than those of the other nodes"),
        effects: vec![
            "it is demoted: other nodes lead its partitions where they can, and its replicas may fall behind"
                .to_owned(),
        ],
        advice: "Check the disk for errors, throttling, exhausted burst credits and other workloads".to_owned(),
    }
}

fn slow_links(node: i32) -> Problem {
    Problem {
        kind: Cause::Network,
        brokers: vec![node],
        cause: format!("the links of node {node} are much slower than those of the other nodes"),
        effects: vec!["it is demoted: other nodes lead its partitions where they can".to_owned()],
        advice: "Check its network for packet loss, throttling, exhausted burst credits and other traffic".to_owned(),
    }
}

fn no_memory(node: i32) -> Problem {
    Problem {
        kind: Cause::Memory,
        brokers: vec![node],
        cause: format!("node {node} lacks the memory for a large record from its leader"),
        effects: vec!["its replicas fall behind".to_owned()],
        advice: "Give it more memory. To prevent this, lower max.message.bytes of topics with large records".to_owned(),
    }
}

fn broken_links(symptom: &str, links: &[(i32, i32)], advice: &str) -> Option<Problem> {
    if links.is_empty() {
        return None;
    }
    let brokers: BTreeSet<i32> = links.iter().flat_map(|(from, to)| [*from, *to]).collect();
    let named = examples(links.iter().map(|(from, to)| format!("from node {from} at node {to}")), ", ");
    Some(Problem {
        kind: Cause::Network,
        brokers: brokers.into_iter().collect(),
        cause: format!("{symptom} {named}"),
        effects: vec!["nodes with working links lead where they can".to_owned()],
        advice: advice.to_owned(),
    })
}
