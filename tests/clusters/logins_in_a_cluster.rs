//! Users are the same on every node, and so are those who do not exist.

use highwater_tests::loopback::unused_address;
use highwater_tests::process::Process;
use highwater_tests::sasl;
use highwater_tests::size::scaled;
use highwater_tests::wire::Wire;
use tempfile::TempDir;

const IDS: [u8; 2] = [1, 2];

/// Starts both nodes at the same time, since each waits for the other.
fn start(list: &str, dirs: &[TempDir]) -> Vec<Process> {
    let start = |(id, dir): (u8, &TempDir)| {
        let id = id.to_string();
        let settings = [("cluster.nodes", list), ("node.id", &id), ("listeners", "SASL_PLAINTEXT://127.0.0.1:0")];
        Process::start_on_listeners(dir.path(), &settings)
    };
    std::thread::scope(|scope| {
        let starting: Vec<_> = IDS.into_iter().zip(dirs).map(|node| scope.spawn(move || start(node))).collect();
        starting.into_iter().map(|node| node.join().expect("starts")).collect()
    })
}

/// Returns what a node answers about a user: its salt and the number of rounds.
fn asked_about(user: &str, node: &Process) -> String {
    let mut wire = Wire::connect(node.kafka()).expect("connects");
    sasl::handshake(&mut wire, "SCRAM-SHA-512").expect("answers");
    let answer = sasl::authenticate(&mut wire, format!("n,,n={user},r=nonce").as_bytes()).expect("answers");
    let text = String::from_utf8(answer.auth_bytes.to_vec()).expect("text");
    text.split_once(",s=").expect("a salt").1.to_owned()
}

/// A salt that differs between nodes, or changes with a restart, would show that there is no such user.
#[test]
fn unknown_users_keep_their_salt_on_all_nodes_and_after_a_restart() {
    let list = IDS.map(|id| format!("{id}={}", unused_address())).join(",");
    let dirs = IDS.map(|_| tempfile::tempdir().expect("a directory"));
    let mut answers = Vec::new();
    for _ in 0..scaled(2, 20) {
        let nodes = start(&list, &dirs);
        answers.extend(nodes.iter().map(|node| asked_about("nobody", node)));
        assert_ne!(asked_about("somebody", &nodes[0]), answers[0]);
        drop(nodes);
    }
    assert!(answers.iter().all(|answer| *answer == answers[0]), "{answers:?}");
}
