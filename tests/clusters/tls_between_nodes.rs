//! Nodes connect to each other with TLS, and know each other by their certificates.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use highwater_tests::certificates::{Certificates, TestCa, in_a_year};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::loopback::unused_address;
use highwater_tests::process::raise_open_files;
use highwater_tests::programs::binary;
use highwater_tests::size::scaled;
use highwater_tests::wait;
use prost::Message;
use rustls::{ClientConnection, StreamOwned};
use uuid::Uuid;

const DEADLINE: Duration = Duration::from_secs(20);
const HEALTHY_WITHIN: Duration = Duration::from_secs(60);
/// Expected warnings about a node that is stopped, or is not let in.
const EXPECTED: &[&str] =
    &["connection closed", "node is unreachable", "fencing an unreachable node", "registration rejected"];
const WITH_TLS: &[(&str, &str)] = &[("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL")];
const SETUP: Setup = Setup { nodes: 3, has_network: false, disk_bytes: None, settings: WITH_TLS };

/// Presents the certificate in this directory to other nodes.
fn present(cluster: &mut Cluster, node: usize, dir: &Path, more: &[&str]) {
    let store = format!("ssl.keystore.location={}", dir.display());
    let ca = format!("ssl.truststore.location={}", dir.join("ca.crt").display());
    cluster.set_arguments(node, &[&["-D", &store, "-D", &ca], more].concat());
}

/// Starts three nodes with certificates of one CA.
fn start(mut cluster: Cluster) -> (Cluster, Certificates) {
    let hosts = cluster.hosts();
    let certificates = Certificates::new(&hosts);
    for (node, host) in hosts.iter().enumerate() {
        present(&mut cluster, node, &certificates.path(host), &[]);
    }
    cluster.start_missing();
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    (cluster, certificates)
}

#[test]
#[ignore = "needs ten seconds or more"]
fn nodes_form_a_cluster_restart_and_are_replaced_with_tls() {
    let (mut cluster, _certificates) = start(Cluster::prepare(SETUP).with_distinct_hosts());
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
    let mut cluster = Cluster::prepare(SETUP);
    let ca = TestCa::create();
    let dir = tempfile::tempdir().expect("a directory");
    // For certificates, these are different hosts.
    let [by_address, by_name] = ["127.0.0.1", "localhost"].map(|host| {
        ca.write(&dir.path().join(host), "node", Some(host), 1, in_a_year());
        dir.path().join(host)
    });
    let first_two = format!("cluster.nodes={},{}", cluster.entry(0), cluster.entry(1));
    let list = format!("{first_two},3=localhost:{}", cluster.peer(2).port());
    for (node, certificate) in [&by_address, &by_address, &by_name].into_iter().enumerate() {
        present(&mut cluster, node, certificate, &["-D", &list]);
    }
    cluster.start_missing();
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    cluster.kill(&[2]);

    // The certificate of another host is noticed at the start.
    present(&mut cluster, 2, &by_address, &["-D", &list]);
    let (_, log) = cluster.start_and_fail(2);
    assert!(log.iter().any(|line| line.contains("it does not name localhost")), "{log:#?}");

    // So an intruder with node 2's certificate writes a list of nodes in which node 3 is on that host.
    // The two other addresses are correct, since either node may be the controller.
    let intruder = unused_address();
    let list = format!("{first_two},3={intruder}");
    let peer = format!("node.peer={intruder}");
    present(&mut cluster, 2, &by_address, &["-D", &list, "-D", &peer]);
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

/// The first message of a connecting node.
#[derive(Message)]
struct Hello {
    #[prost(int32, tag = "1")]
    node_id: i32,
    #[prost(bytes = "vec", tag = "3")]
    cluster_id: Vec<u8>,
}

/// The answer to a [`Hello`].
#[derive(Message)]
struct Welcome {
    #[prost(string, tag = "1")]
    rejection: String,
}

/// Makes the TLS handshake of a node with the first node.
fn connect_as_node(cluster: &Cluster, certificates: &Certificates) -> StreamOwned<ClientConnection, TcpStream> {
    let mut config = certificates.client_config(&cluster.hosts()[0]);
    config.alpn_protocols = vec![b"highwater".to_vec()];
    let mut session = ClientConnection::new(Arc::new(config), cluster.peer(0).ip().into()).expect("a session");
    let mut socket = TcpStream::connect(cluster.peer(0)).expect("connects");
    socket.set_read_timeout(Some(DEADLINE)).expect("a deadline");
    session.complete_io(&mut socket).expect("the handshake succeeds");
    StreamOwned::new(session, socket)
}

fn introduce(stream: &mut (impl Read + Write), hello: &Hello) -> io::Result<Welcome> {
    let length = u32::try_from(hello.encoded_len()).expect("it is short");
    stream.write_all(&[b"HWP1", &length.to_be_bytes()[..], &hello.encode_to_vec()].concat())?;

    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut answer = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut answer)?;
    Ok(Welcome::decode(answer.as_slice())?)
}

/// A restarted node learns of added nodes while they connect. It rejected them, and blamed their certificates.
#[test]
fn a_certificate_counts_for_a_node_that_is_listed_after_the_tls_handshake() {
    let (cluster, certificates) = start(Cluster::prepare(SETUP));
    let info: serde_json::Value = serde_json::from_str(&cluster.operate(&["cluster", "info", "--json"])).expect("JSON");
    let cluster_id: Uuid = info["cluster_id"].as_str().expect("an id").parse().expect("a UUID");

    // On a busy host, the message may come too late for the connection, or before the node has updated its list.
    let too_early = "is not listed as a peer";
    let mut node_id = 3;
    let welcome = wait::until_ok("the node answers", HEALTHY_WITHIN, || {
        node_id += 1;
        let mut stream = connect_as_node(&cluster, &certificates);
        cluster.operate(&["cluster", "add", &format!("{node_id}={}", unused_address())]);
        let hello = Hello { node_id, cluster_id: cluster_id.as_bytes().to_vec() };
        let welcome = introduce(&mut stream, &hello).map_err(|error| error.to_string())?;
        if welcome.rejection.contains(too_early) { Err(welcome.rejection) } else { Ok(welcome) }
    });
    assert_eq!(welcome.rejection, "");
    cluster.finish(&[EXPECTED, &[too_early]].concat());
}

#[test]
fn strangers_get_nothing_from_the_port_for_nodes() {
    let (cluster, certificates) = start(Cluster::prepare(SETUP));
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
