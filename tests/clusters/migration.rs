//! A live cluster without TLS becomes a secured one, on the ports that it already has. No client gets an error, but for one that never
//! moves.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use highwater_client::Tls;
use highwater_tests::certificates::Certificates;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::http;
use highwater_tests::load::{Load, check_records};
use highwater_tests::wait;
use tokio::runtime::Runtime;

const HEALTHY_WITHIN: Duration = Duration::from_secs(60);
const DEADLINE: Duration = Duration::from_secs(20);
/// What nodes may complain of during the change, and afterwards about the client that does not move.
const EXPECTED: &[&str] = &[
    "connection closed",
    "node is unreachable",
    "fencing an unreachable node",
    "rejected a connection",
    "security.enforce",
    "would-deny",
];

fn start_without_tls() -> (Cluster, Certificates) {
    let mut cluster =
        Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] }).with_distinct_hosts();
    let hosts = cluster.hosts();
    cluster.start_missing();
    cluster.operate(&["topic", "create", "t", "-p", "3", "-r", "3"]);
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    (cluster, Certificates::new(&hosts))
}

/// Restarts node by node with `tls.dir`.
fn restart_with_tls(cluster: &mut Cluster, certificates: &Certificates, more: &[&str], clients: &[&Load]) {
    for node in 0..3 {
        let tls = certificates.text(&cluster.peer(node).ip().to_string());
        cluster.set_arguments(node, &[&["--tls", &tls, "-D", "super.users=User:CN=orders"], more].concat());
        cluster.restart(node);
        cluster.wait_until_healthy(HEALTHY_WITHIN);
        clients.iter().for_each(|client| client.continues());
    }
}

#[test]
#[ignore = "needs twenty seconds of a processor or more; only tests/long runs it"]
fn a_live_cluster_changes_over_to_tls_without_an_error() {
    let (mut cluster, certificates) = start_without_tls();
    let runtime = Runtime::new().expect("a runtime");
    let bootstrap = cluster.bootstrap();
    let moves = Load::start(&runtime, &bootstrap, "moves", None);
    let stays = Load::start(&runtime, &bootstrap, "stays", None);
    restart_with_tls(&mut cluster, &certificates, &["-D", "security.enforce=false"], &[&moves, &stays]);
    let secured = Load::start(&runtime, &bootstrap, "secured", Some(Tls::directory(certificates.path("orders"))));
    secured.continues();
    let mut written = moves.stop(&runtime).expect("no error before it moves");
    let metrics = http::get(cluster.process(0).http(), "/metrics").expect("plain HTTP stays").1;
    assert!(metrics.contains("tls=\"true\",login=\"certificate\""), "who has moved is counted: {metrics}");
    cluster.set_operator(&certificates.text(&cluster.peer(0).ip().to_string()));
    restart_with_tls(&mut cluster, &certificates, &[], &[&secured]);
    stays.stop(&runtime).expect_err("a client without TLS is rejected in the end");
    written.extend(secured.stop(&runtime).expect("no error"));
    check_records(&bootstrap, &certificates.text("orders"), &written);
    cluster.finish(EXPECTED);
}

/// A proxy that passes connections on, but closes those that begin with a TLS handshake.
#[derive(Default)]
struct PlaintextProxy {
    passed: AtomicU64,
    blocked: AtomicU64,
}

impl PlaintextProxy {
    fn serve(&self, listener: &TcpListener, to: SocketAddr) {
        // A node may open a second connection before it writes to the first.
        std::thread::scope(|scope| {
            for from in listener.incoming().flatten() {
                // Nodes that start or end leave connections behind, and try again.
                scope.spawn(move || drop(self.pass(from, to)));
            }
        });
    }

    fn pass(&self, mut from: TcpStream, to: SocketAddr) -> io::Result<()> {
        let mut first = [0];
        from.read_exact(&mut first)?;
        if first == [0x16] {
            self.blocked.fetch_add(1, Ordering::Relaxed);
            return Ok(());
        }
        self.passed.fetch_add(1, Ordering::Relaxed);
        let mut to = TcpStream::connect(to)?;
        to.write_all(&first)?;
        for (mut from, mut to) in [(from.try_clone()?, to.try_clone()?), (to, from)] {
            std::thread::spawn(move || {
                let _broken = io::copy(&mut from, &mut to);
                to.shutdown(Shutdown::Both)
            });
        }
        Ok(())
    }
}

#[test]
fn nodes_fall_back_to_plaintext_only_during_the_change() {
    let mut cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    let hosts: Vec<String> = (0..3).map(|node| cluster.peer(node).ip().to_string()).collect();
    let certificates = Certificates::new(&hosts);
    let listener = TcpListener::bind((hosts[0].as_str(), 0)).expect("binds");
    let (port, to) = (listener.local_addr().expect("an address").port(), cluster.peer(0));
    let proxy = Arc::new(PlaintextProxy::default());
    let serving = Arc::clone(&proxy);
    std::thread::spawn(move || serving.serve(&listener, to));
    let list = format!("cluster.nodes=1={}:{port},{},{}", hosts[0], cluster.entry(1), cluster.entry(2));
    for (node, host) in hosts.iter().enumerate() {
        let tls = certificates.text(host);
        cluster.set_arguments(node, &["--tls", &tls, "-D", &list, "-D", "security.enforce=false"]);
    }
    cluster.start_missing();
    cluster.set_operator(&certificates.text(&hosts[0]));
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    cluster.kill(&[0, 1, 2]);
    let (passed, blocked) = (proxy.passed.load(Ordering::Relaxed), proxy.blocked.load(Ordering::Relaxed));
    assert!(passed > 0 && blocked > 0, "nodes try TLS first");
    cluster.set_arguments(1, &["--tls", &certificates.text(&hosts[1]), "-D", &list]);
    cluster.start_during(1, || {
        wait::until("the node tries again", DEADLINE, || proxy.blocked.load(Ordering::Relaxed) >= blocked + 5);
    });
    assert_eq!(proxy.passed.load(Ordering::Relaxed), passed, "it never tries without TLS");
    cluster.finish(EXPECTED);
}
