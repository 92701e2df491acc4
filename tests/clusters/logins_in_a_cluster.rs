//! Users are the same on every node, and so are those who do not exist.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use highwater_tests::process::Process;
use highwater_tests::sasl;
use highwater_tests::size::scaled;
use highwater_tests::wire::Wire;
use tempfile::TempDir;

const NODES: [u8; 2] = [1, 2];

/// Returns an address of the loopback that no other test uses.
fn address(node: u8) -> IpAddr {
    let [_, _, high, low] = std::process::id().to_be_bytes();
    Ipv4Addr::new(127, 64 + node, high, low).into()
}

/// Starts both nodes at the same time, since each waits for the other.
fn start(dirs: &[TempDir]) -> Vec<Process> {
    let start = |(node, dir): (u8, &TempDir)| {
        let host = address(node);
        let (nodes, id) = (NODES.map(|node| format!("{node}={}:9093", address(node))).join(","), node.to_string());
        let (listeners, peer) = (format!("SASL_PLAINTEXT://{host}:9092"), format!("{host}:9093"));
        let settings = [("cluster.nodes", &nodes), ("node.id", &id), ("node.peer", &peer), ("listeners", &listeners)];
        Process::start_on_listeners(dir.path(), &settings.map(|(key, value)| (key, value.as_str())))
    };
    std::thread::scope(|scope| {
        let starting: Vec<_> = NODES.into_iter().zip(dirs).map(|node| scope.spawn(move || start(node))).collect();
        starting.into_iter().map(|node| node.join().expect("starts")).collect()
    })
}

/// Returns what a node answers about a user: its salt and the number of rounds.
fn asked_about(user: &str, node: u8) -> String {
    let mut wire = Wire::connect(SocketAddr::new(address(node), 9092)).expect("connects");
    sasl::handshake(&mut wire, "SCRAM-SHA-512").expect("answers");
    let answer = sasl::authenticate(&mut wire, format!("n,,n={user},r=nonce").as_bytes()).expect("answers");
    let text = String::from_utf8(answer.auth_bytes.to_vec()).expect("text");
    text.split_once(",s=").expect("a salt").1.to_owned()
}

/// A salt that differs between nodes, or changes with a restart, would show that there is no such user.
#[test]
fn unknown_users_keep_their_salt_on_all_nodes_and_after_a_restart() {
    let dirs = NODES.map(|_| tempfile::tempdir().expect("a directory"));
    let mut answers = Vec::new();
    for _ in 0..scaled(2, 20) {
        let nodes = start(&dirs);
        answers.extend(NODES.map(|node| asked_about("nobody", node)));
        assert_ne!(asked_about("somebody", 1), answers[0]);
        drop(nodes);
    }
    assert!(answers.iter().all(|answer| *answer == answers[0]), "{answers:?}");
}
