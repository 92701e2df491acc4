//! Listeners: clients inside and outside a network get the address that they can reach, and peers have their own port.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use highwater_protocol::message::{DescribeClusterRequest, FindCoordinatorRequest, MetadataRequest};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;

#[test]
fn clients_get_the_address_of_their_listener() {
    let node = TestNode::start_under(&["env", "HIGHWATER_EXTERNAL=127.0.0.1:0"], &[]);
    let line = node.process.wait_for_log("node is ready", Duration::from_secs(10)).expect("it says so");
    let line: serde_json::Value = serde_json::from_str(&line).expect("JSON");
    let listeners = line["fields"]["listeners"].as_str().expect("text");
    let outside = listeners.split_once("EXTERNAL://").and_then(|(_, address)| address.parse().ok());
    let outside: SocketAddr = outside.expect("an address");
    assert_ne!(outside, node.process.kafka());
    for address in [node.process.kafka(), outside] {
        let mut wire = Wire::connect(address).expect("connects");
        let metadata = wire.call(&MetadataRequest::default(), 12).expect("answers");
        let cluster =
            wire.call(&DescribeClusterRequest { endpoint_type: 1, ..Default::default() }, 1).expect("answers");
        let find = FindCoordinatorRequest { key: "group".to_owned(), ..Default::default() };
        let found = wire.call(&find, 3).expect("answers");
        let told = [
            (&metadata.brokers[0].host, metadata.brokers[0].port),
            (&cluster.brokers[0].host, cluster.brokers[0].port),
            (&found.host, found.port),
        ];
        assert_eq!(told.map(|(host, port)| format!("{host}:{port}")), [(); 3].map(|()| address.to_string()));
    }
}

/// The first bytes of a connection show what it carries. A client that sent only one of them kept a core busy.
#[test]
fn an_incomplete_message_closes_a_peer_connection() {
    let cluster = Cluster::start(Setup { nodes: 2, has_network: false, disk_bytes: None, settings: &[] });
    let mut stream = TcpStream::connect(cluster.peer(0)).expect("connects");
    stream.set_read_timeout(Some(Duration::from_secs(20))).expect("a deadline");
    stream.write_all(b"H").expect("writes");
    let ended = stream.read(&mut [0]);
    let is_over = ended.as_ref().map_or_else(|error| error.kind() == ErrorKind::ConnectionReset, |read| *read == 0);
    assert!(is_over, "{ended:?}");
}
