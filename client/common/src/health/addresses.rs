//! Advertised addresses that cannot work, wherever a client runs. `doctor` uses the same checks.

use std::collections::BTreeMap;
use std::net::IpAddr;

use highwater_client::Broker;
use highwater_text::terminal::escaped;

use super::{Cause, Problem};
use crate::wording;

/// Returns a problem for each address that several of these brokers advertise.
pub fn shared(brokers: &[Broker]) -> Vec<Problem> {
    let mut by_address: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for broker in brokers {
        by_address.entry(broker.address()).or_default().push(broker.id);
    }
    by_address.retain(|_, ids| ids.len() > 1);

    let problem = |(address, ids): (String, Vec<i32>)| Problem {
        kind: Cause::Address,
        cause: format!("nodes {} advertise the same address, {}", wording::ranges(&ids), escaped(&address)),
        brokers: ids,
        effects: vec!["clients reach the wrong node".to_owned()],
        advice: "Give each node its own address with --advertise. A shared address, such as a load balancer's, \
                 cannot work"
            .to_owned(),
    };
    by_address.into_iter().map(problem).collect()
}

/// Returns the problem of a broker at whose advertised address a node of another cluster answers.
pub fn of_other_cluster(broker: &Broker) -> Problem {
    Problem {
        kind: Cause::Address,
        brokers: vec![broker.id],
        cause: format!("node {} advertises {}, where another cluster answers", broker.id, escaped(&broker.address())),
        effects: vec!["clients may write to that cluster".to_owned()],
        advice: "Give the node an address that leads to it: --advertise, or --external (HIGHWATER_EXTERNAL) for \
                 clients outside its network"
            .to_owned(),
    }
}

/// Returns a warning if some of these brokers advertise a loopback address, and others do not. If all do, their ports
/// may be published or forwarded to the client's host, which works.
pub fn partly_loopback(brokers: &[Broker]) -> Option<String> {
    let ids: Vec<i32> = brokers.iter().filter(|broker| is_loopback(broker)).map(|broker| broker.id).collect();
    if ids.is_empty() || ids.len() == brokers.len() {
        return None;
    }
    let subject = match ids[..] {
        [id] => format!("node {id} advertises"),
        _ => format!("nodes {} advertise", wording::ranges(&ids)),
    };
    Some(format!(
        "{subject} a loopback address, unlike the other nodes, and clients on other hosts cannot reach it: set \
         --advertise to an address of the node's host"
    ))
}

/// Returns whether a broker advertises an address that leads each client to its own host.
pub fn is_loopback(broker: &Broker) -> bool {
    broker.host == "localhost" || broker.host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn brokers(addresses: &[(&str, i32)]) -> Vec<Broker> {
        (1..).zip(addresses).map(|(id, &(host, port))| Broker { id, host: host.to_owned(), port, rack: None }).collect()
    }

    #[test]
    fn nodes_with_one_address_are_one_problem() {
        assert!(shared(&brokers(&[("a", 1), ("a", 2), ("b", 1)])).is_empty());
        let problems = shared(&brokers(&[("a", 1), ("a", 1), ("b", 1)]));
        assert_eq!(problems.len(), 1);
        assert_eq!(problems[0].cause, "nodes 1-2 advertise the same address, a:1");
    }

    #[test]
    fn a_loopback_address_is_reported_only_beside_other_addresses() {
        assert_eq!(partly_loopback(&brokers(&[("localhost", 1), ("127.0.0.1", 2), ("::1", 3)])), None);
        assert_eq!(partly_loopback(&brokers(&[("a", 1), ("b", 1)])), None);
        let warning = partly_loopback(&brokers(&[("a", 1), ("127.0.0.1", 1)])).expect("a warning");
        assert!(warning.starts_with("node 2 advertises a loopback address"), "{warning}");
    }
}
