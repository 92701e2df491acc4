//! Nodes take new certificates while they run, and a cluster outlives old ones.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use highwater_client::{Client, Partition, Tls};
use highwater_tests::certificates::{Certificates, TestCa, in_a_year};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::http;
use highwater_tests::load::{Load, TOPIC, check_records};
use highwater_tests::process::pause;
use highwater_tests::size::scaled;
use highwater_tests::wrong_clock::Clock;
use tempfile::TempDir;
use tokio::runtime::Runtime;

const NODES: usize = 3;
const SETUP: Setup = Setup { nodes: NODES, has_network: false, disk_bytes: None, settings: &[] };
const DEADLINE: Duration = Duration::from_secs(30);
const HEALTHY_WITHIN: Duration = Duration::from_secs(60);
/// How long a short-lived certificate is valid. By then, all nodes must have taken it.
const SHORT: Duration = Duration::from_secs(12);
const TAKEN: &str = "new connections get the new certificate";
/// What nodes may complain of.
const EXPECTED: &[&str] = &[
    "connection closed",
    "node is unreachable",
    "fencing an unreachable node",
    "cannot use the new certificate",
    "once this certificate has expired",
    "failed to connect to another node",
    "rejected a connection",
    "the clock of this host",
];

/// Directories with certificates of one CA, for nodes and for an operator.
struct Directories {
    ca: TestCa,
    dir: TempDir,
    hosts: Vec<String>,
}

impl Directories {
    fn of_node(&self, node: usize) -> PathBuf {
        self.dir.path().join(&self.hosts[node])
    }

    fn of_operator(&self) -> PathBuf {
        self.dir.path().join("operator")
    }

    /// Gives a node a new certificate.
    fn sign(&self, node: usize, expiry: SystemTime) {
        self.ca.write(&self.of_node(node), "node", Some(&self.hosts[node]), 1, expiry);
    }
}

fn hosts(cluster: &Cluster) -> Vec<String> {
    (0..NODES).map(|node| cluster.peer(node).ip().to_string()).collect()
}

fn create_topic(cluster: &Cluster) {
    cluster.operate(&["topic", "create", TOPIC, "-p", "3", "-r", "3"]);
    cluster.wait_until_healthy(HEALTHY_WITHIN);
}

fn start(cluster: Cluster) -> (Cluster, Directories) {
    let mut cluster = cluster.with_distinct_hosts();
    let dir = tempfile::tempdir().expect("a directory");
    let all = Directories { ca: TestCa::create(), dir, hosts: hosts(&cluster) };
    for node in 0..NODES {
        all.sign(node, in_a_year());
        cluster.set_arguments(node, &["--tls", all.of_node(node).to_str().expect("a path of letters")]);
    }
    // A certificate for the host of a node makes its owner an administrator.
    all.ca.write(&all.of_operator(), "operator", Some(&all.hosts[0]), 2, in_a_year());
    cluster.set_operator(all.of_operator().to_str().expect("a path of letters"));
    cluster.start_missing();
    create_topic(&cluster);
    (cluster, all)
}

/// Waits until a node has logged this about its certificate.
fn wait_for(cluster: &Cluster, node: usize, text: &str) {
    assert!(cluster.process(node).wait_for_log(text, DEADLINE).is_some(), "node {node} says: {text}");
}

#[test]
#[ignore = "needs ten seconds or more"]
fn unusable_files_leave_the_old_certificate_in_use() {
    let (mut cluster, all) = start(Cluster::prepare(SETUP));
    let of_node = |node, name: &str| all.of_node(node).join(name);
    let certificate = fs::read_to_string(of_node(0, "tls.crt")).expect("reads");
    fs::write(of_node(0, "tls.crt"), &certificate[..certificate.len() / 2]).expect("writes");
    fs::copy(of_node(2, "tls.key"), of_node(1, "tls.key")).expect("copies");
    all.sign(2, SystemTime::now() - Duration::from_secs(24 * 60 * 60));
    for (node, why) in [(0, "certificate in it"), (1, "does not belong to"), (2, "the certificate expired on")] {
        wait_for(&cluster, node, why);
    }
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    all.ca.write(&all.of_node(0), "node", Some("another.example"), 1, in_a_year());
    TestCa::create().write(&all.of_node(1), "node", Some(&all.hosts[1]), 1, in_a_year());
    fs::copy(of_node(0, "ca.crt"), of_node(1, "ca.crt")).expect("copies");
    for (node, why) in [(0, "it does not name"), (1, "not from a CA in ca.crt")] {
        wait_for(&cluster, node, why);
    }
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    (0..NODES).for_each(|node| all.sign(node, in_a_year()));
    (0..NODES).for_each(|node| wait_for(&cluster, node, TAKEN));
    cluster.restart(0);
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    cluster.finish(EXPECTED);
}

/// Open connections outlast their certificates, so the next restart is the first to fail.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_cluster_goes_on_when_its_certificates_have_expired() {
    let (mut cluster, all) = start(Cluster::prepare(SETUP));
    let (runtime, bootstrap) = (Runtime::new().expect("a runtime"), cluster.bootstrap());
    let load = Load::start(&runtime, &bootstrap, "load", Some(Tls::directory(all.of_operator())));
    load.continues();
    let expiry = SystemTime::now() + SHORT;
    (0..NODES).for_each(|node| all.sign(node, expiry));
    (0..NODES).for_each(|node| wait_for(&cluster, node, "once this certificate has expired"));
    while SystemTime::now() <= expiry + Duration::from_secs(1) {
        pause();
    }
    load.continues();
    cluster.kill(&[2]);
    load.continues();
    let (_, log) = cluster.start_and_fail(2);
    let why = format!("{:?}: the certificate expired on 20", all.of_node(2).join("tls.crt"));
    assert!(log.iter().any(|line| line.replace("\\\"", "\"").contains(&why)), "{why}: {log:#?}");
    (0..NODES).for_each(|node| all.sign(node, in_a_year()));
    cluster.start_missing();
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    load.continues();
    let written = load.stop(&runtime).expect("no error");
    check_records(&bootstrap, all.of_operator().to_str().expect("a path of letters"), &written);
    cluster.finish(EXPECTED);
}

/// A wrong clock is noticed, and costs neither records nor writes.
#[test]
#[ignore = "needs libfaketime"]
fn a_clock_that_jumps_a_year_stops_no_running_node() {
    let mut cluster = Cluster::prepare(SETUP);
    let clocks: Vec<Clock> = (0..NODES).map(|_| Clock::create()).collect();
    // From the first start. After a restart, leaders would move, and need connections that a wrong clock does not allow.
    for (node, clock) in clocks.iter().enumerate() {
        cluster.set_program(node, &clock.program());
    }
    let (mut cluster, all) = start(cluster);
    cluster.operate(&["topic", "alter", TOPIC, "--set", "retention.ms=-1", "--yes"]);
    let (runtime, bootstrap) = (Runtime::new().expect("a runtime"), cluster.bootstrap());
    let load = Load::start(&runtime, &bootstrap, "load", Some(Tls::directory(all.of_operator())));
    load.continues();
    // One node first, then all of them.
    for nodes in [0..1, 1..NODES] {
        for node in nodes {
            clocks[node].jump("+400d");
            wait_for(&cluster, node, "once this certificate has expired");
        }
        load.continues();
    }
    cluster.kill(&[0]);
    load.continues();
    let (_, log) = cluster.start_and_fail(0);
    assert!(log.iter().any(|line| line.contains("the certificate expired on 20")), "{log:#?}");
    clocks.iter().for_each(|clock| clock.jump("+0"));
    cluster.start_missing();
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    load.continues();
    let written = load.stop(&runtime).expect("no error");
    check_records(&bootstrap, all.of_operator().to_str().expect("a path of letters"), &written);
    cluster.finish(EXPECTED);
}

#[test]
#[ignore = "needs ten seconds or more"]
fn a_new_ca_replaces_the_old_one_in_three_steps() {
    let mut cluster = Cluster::prepare(SETUP).with_distinct_hosts();
    let certificates = Certificates::new(&hosts(&cluster));
    for (node, host) in hosts(&cluster).iter().enumerate() {
        cluster.set_arguments(node, &["--tls", &certificates.text(host), "-D", "super.users=User:CN=orders"]);
    }
    cluster.set_operator(&certificates.text(&hosts(&cluster)[0]));
    cluster.start_missing();
    create_topic(&cluster);
    let (runtime, bootstrap) = (Runtime::new().expect("a runtime"), cluster.bootstrap());
    let tls = || Tls::directory(certificates.path("orders"));
    let partitions = || -> Vec<Partition> {
        let found = async { Client::builder(&bootstrap).tls(tls()).connect().await?.metadata(Some(&[TOPIC])).await };
        runtime.block_on(found).expect("answers").topics.remove(TOPIC).expect("it exists").partitions
    };
    let load = Load::start(&runtime, &bootstrap, "load", Some(tls()));
    let steps = [("--new-ca", 2), ("--renew", 2), ("--drop-old-ca", 1)].into_iter().enumerate();
    for (node, (step, authorities)) in steps.cycle().take(3 * scaled(1, 5)) {
        let before = partitions();
        certificates.run(&[step]);
        for node in 0..NODES {
            wait_for(&cluster, node, TAKEN);
            let metrics = http::get(cluster.process(node).http(), "/metrics").expect("answers").1;
            assert!(metrics.contains(&format!("\nhighwater_tls_authorities {authorities}\n")), "{step}: {metrics}");
        }
        load.continues();
        for (old, new) in before.iter().zip(partitions()) {
            // Leadership returns to a node that was killed in the last step.
            let has_returned = new.leader == new.replicas[0];
            assert!(new.leader_epoch == old.leader_epoch || has_returned, "{step}: an election: {old:?}, {new:?}");
        }
        cluster.kill(&[node]);
        load.continues();
        cluster.start_missing();
        cluster.wait_until_healthy(HEALTHY_WITHIN);
    }
    let written = load.stop(&runtime).expect("no error");
    check_records(&bootstrap, &certificates.text("orders"), &written);
    cluster.finish(EXPECTED);
}
