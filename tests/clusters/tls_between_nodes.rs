//! Nodes connect to each other with TLS, and know each other by their certificates.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use highwater_tests::certificates::Certificates;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::process::raise_open_files;
use highwater_tests::programs::binary;
use highwater_tests::size::scaled;

const DEADLINE: Duration = Duration::from_secs(20);
const HEALTHY_WITHIN: Duration = Duration::from_secs(60);
/// Expected warnings about a node that is stopped, or is not let in.
const EXPECTED: &[&str] = &["connection closed", "node is silent", "fencing a silent node", "registration rejected"];
const WITH_TLS: &[(&str, &str)] = &[("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL")];

fn host(cluster: &Cluster, node: usize) -> String {
    cluster.peer(node).ip().to_string()
}

/// Presents this certificate to other nodes.
fn present(cluster: &mut Cluster, node: usize, certificates: &Certificates, name: &str, more: &[&str]) {
    let store = format!("ssl.keystore.location={}", certificates.text(name));
    let ca = format!("ssl.truststore.location={}", certificates.text("ca.crt"));
    cluster.set_arguments(node, &[&["-D", &store, "-D", &ca], more].concat());
}

/// Starts three nodes with certificates of one CA.
fn start() -> (Cluster, Certificates) {
    let mut cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: WITH_TLS });
    let hosts: Vec<String> = (0..3).map(|node| host(&cluster, node)).collect();
    let certificates = Certificates::new(&hosts);
    for (node, host) in hosts.iter().enumerate() {
        present(&mut cluster, node, &certificates, host, &[]);
    }
    cluster.start_missing();
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    (cluster, certificates)
}

#[test]
#[ignore = "needs ten seconds or more"]
fn nodes_form_a_cluster_restart_and_are_replaced_with_tls() {
    let (mut cluster, _certificates) = start();
    cluster.operate(&["topic", "create", "t", "-p", "3", "-r", "3"]);
    cluster.restart(0);
    cluster.kill(&[2]);
    cluster.lose_disk(2);
    cluster.start_missing();
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    cluster.finish(EXPECTED);
}

#[test]
fn a_certificate_is_valid_only_for_the_nodes_whose_host_it_names() {
    let (mut cluster, certificates) = start();
    let (first, second, third) = (host(&cluster, 0), host(&cluster, 1), host(&cluster, 2));
    cluster.kill(&[2]);
    // The certificate of another host is noticed at the start.
    present(&mut cluster, 2, &certificates, &second, &[]);
    let (_, log) = cluster.start_and_fail(2);
    assert!(log.iter().any(|line| line.contains(&format!("it does not name {third}"))), "{log:#?}");
    // So an intruder with node 2's certificate writes a list of nodes in which node 3 is on that host.
    // The two other addresses are correct, since either node may be the controller.
    let list = format!("cluster.nodes=1={first}:9093,2={second}:9093,3={second}:9999");
    let peer = format!("node.peer={second}:9999");
    present(&mut cluster, 2, &certificates, &second, &["-D", &list, "-D", &peer]);
    cluster.start_during(2, || {
        let reason = "the certificate does not name the host of node 3";
        assert!(cluster.process(0).wait_for_log(reason, DEADLINE).is_some(), "node 1 rejects frames");
    });
    cluster.lose_disk(2);
    let (_, log) = cluster.start_and_fail(2);
    let reason = "the certificate does not name the host of node 3";
    assert!(log.iter().any(|line| line.contains(reason)), "the controller rejects the registration: {log:#?}");
    cluster.finish(&[EXPECTED, &["rejected a connection"]].concat());
}

#[test]
fn strangers_get_nothing_from_the_port_for_nodes() {
    let (cluster, certificates) = start();
    let (node, peer) = (cluster.process(0), cluster.peer(0));
    let tried = Command::new(binary())
        .args(["topics", "-b", &peer.to_string(), "--tls", &certificates.text("orders")])
        .output();
    assert!(!tried.expect("runs").status.success(), "a client's certificate opens nothing");
    assert!(node.wait_for_log("its certificate names no host in cluster.nodes", DEADLINE).is_some());
    for (first, answer) in [(&b"HWP1"[..], "which this cluster needs"), (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "")] {
        let mut stream = TcpStream::connect(peer).expect("connects");
        stream.set_read_timeout(Some(DEADLINE)).expect("a deadline");
        stream.write_all(first).expect("writes");
        let mut said = Vec::new();
        // The rest of what was sent may reset the connection.
        let _ended = stream.read_to_end(&mut said);
        let said = String::from_utf8_lossy(&said);
        assert!(said.contains(answer) && said.is_empty() == answer.is_empty(), "{said}");
    }
    raise_open_files(1000);
    for wave in 0..scaled(1, 20) {
        let silent: Vec<TcpStream> = (0..1000).filter_map(|_| TcpStream::connect(peer).ok()).collect();
        cluster.operate(&["topic", "create", &format!("t{wave}"), "-p", "3", "-r", "3"]);
        cluster.wait_until_healthy(HEALTHY_WITHIN);
        drop(silent);
    }
    cluster.finish(&[EXPECTED, &["rejected a connection"]].concat());
}
