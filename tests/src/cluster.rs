//! A cluster of broker processes, and the faults that tests cause in it.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Output};
use std::time::Duration;

use highwater_protocol::records::batch::Batch;
use tempfile::TempDir;

use crate::loop_disk::{Cutter, ENDS_WITH_THE_TEST, LoopDisk};
use crate::loopback::ReservedPort;
use crate::network::Network;
use crate::process::{self, Process, Starting};
use crate::programs::binary;
use crate::size::scaled;
use crate::wire::Wire;
use crate::{calls, http, wait};

/// Only `tests/long` has the usual 50 partitions of each internal topic: creating and moving them takes most of a short test.
const FEW_COORDINATORS: &[(&str, &str)] =
    &[("offsets.topic.num.partitions", "6"), ("transaction.state.log.num.partitions", "6")];

/// What nodes may warn of in any test: a busy host holds up their heartbeats, connections, writes and flushes, too.
const ON_A_BUSY_HOST: &[&str] = &[
    "node is unreachable",
    "fencing an unreachable node",
    // Older releases use these words for the two warnings above.
    "node is silent",
    "fencing a silent node",
    "a majority of the replicas does not answer",
    "this node is stuck",
    "a flush is stuck",
    "its disk is much slower",
    "a blocked write keeps this node from handing over",
    "a disk of another node does not respond",
    "but entries do not",
    "its links with other nodes are broken",
];

/// How long a partition may be without a known leader.
const LEADER_DEADLINE: Duration = Duration::from_secs(60);

/// The size and environment of a cluster.
#[derive(Clone, Copy)]
pub struct Setup {
    /// Number of nodes.
    pub nodes: usize,
    /// Whether each node has its own network namespace, so that connections can be cut. Otherwise all use 127.0.0.1.
    pub has_network: bool,
    /// Size of a disk for each node, which can lose power, fill up and be slow. Without it nodes use directories.
    pub disk_bytes: Option<u64>,
    /// `-D` settings.
    pub settings: &'static [(&'static str, &'static str)],
}

/// A running cluster. Node numbers start at 0, node ids at 1.
pub struct Cluster {
    // Dropped first: no process may use a network or a disk when it is removed.
    processes: Vec<Option<Process>>,
    setup: Setup,
    /// The program of each node, from its next start on.
    programs: Vec<PathBuf>,
    /// Further arguments of each node.
    arguments: Vec<Vec<String>>,
    /// The command under which every node runs.
    wrapper: Vec<String>,
    /// The nodes that `--nodes` of a node names, if not all.
    lists: BTreeMap<usize, Vec<usize>>,
    /// The nodes that are not added yet, or were removed.
    left_out: Vec<usize>,
    /// The certificates with which operators connect, if they need any.
    operator: Option<String>,
    addresses: Vec<IpAddr>,
    storages: Vec<Storage>,
    network: Option<Network>,
    ports: Vec<Ports>,
    /// Log lines of processes that have ended.
    log: Vec<String>,
}

/// The ports of a node, which it keeps over restarts.
struct Ports {
    kafka: ReservedPort,
    peer: ReservedPort,
    http: ReservedPort,
}

impl Ports {
    fn reserve() -> Self {
        Self { kafka: ReservedPort::take(), peer: ReservedPort::take(), http: ReservedPort::take() }
    }
}

/// Where a node stores its data.
enum Storage {
    Directory(TempDir),
    Disk(LoopDisk),
}

impl Cluster {
    /// Starts all nodes, and waits until they are ready.
    pub fn start(setup: Setup) -> Self {
        let mut cluster = Self::prepare(setup);
        cluster.start_missing();
        cluster
    }

    /// Starts all nodes with the program of another release.
    pub fn start_program(setup: Setup, program: &Path) -> Self {
        let mut cluster = Self::prepare(setup);
        cluster.programs.fill(program.to_owned());
        cluster.start_missing();
        cluster
    }

    /// Starts all nodes under a command that ends by executing its arguments.
    pub fn start_under(wrapper: &[&str], setup: Setup) -> Self {
        let mut cluster = Self::prepare(setup);
        cluster.wrapper = wrapper.iter().map(|word| (*word).to_owned()).collect();
        cluster.start_missing();
        cluster
    }

    /// Picks addresses and directories, and starts nothing yet.
    pub fn prepare(setup: Setup) -> Self {
        let network = setup.has_network.then(|| Network::new(setup.nodes));
        let ports: Vec<Ports> = (0..setup.nodes).map(|_| Ports::reserve()).collect();
        let address = |node| network.as_ref().map_or(Ipv4Addr::LOCALHOST.into(), |network| network.address(node));
        let storage = |node: usize| match setup.disk_bytes {
            None => Storage::Directory(tempfile::tempdir().expect("a directory")),
            Some(bytes) => Storage::Disk(LoopDisk::new(&ports[node].kafka.number().to_string(), bytes)),
        };
        Self {
            processes: (0..setup.nodes).map(|_| None).collect(),
            setup,
            programs: vec![binary(); setup.nodes],
            arguments: vec![Vec::new(); setup.nodes],
            wrapper: Vec::new(),
            lists: BTreeMap::new(),
            left_out: Vec::new(),
            operator: None,
            addresses: (0..setup.nodes).map(address).collect(),
            storages: (0..setup.nodes).map(storage).collect(),
            network,
            ports,
            log: Vec::new(),
        }
    }

    /// Gives each node its own address on the loopback, so that their certificates name different hosts. Only Linux has such
    /// addresses.
    pub fn with_distinct_hosts(mut self) -> Self {
        assert!(
            self.network.is_none() && self.running().is_empty(),
            "call this before the first start, and without a network"
        );
        for (address, ports) in self.addresses.iter_mut().zip(&self.ports) {
            // The port makes the address unique among all clusters.
            let [high, low] = ports.kafka.number().to_be_bytes();
            *address = Ipv4Addr::new(127, 128, high, low).into();
        }
        self
    }

    /// Lets operators connect with the certificates in this directory.
    pub fn set_operator(&mut self, tls: &str) {
        self.operator = Some(tls.to_owned());
    }

    /// Sets further arguments of a node, from its next start on.
    pub fn set_arguments(&mut self, node: usize, arguments: &[&str]) {
        self.arguments[node] = arguments.iter().map(|argument| (*argument).to_owned()).collect();
    }

    /// Sets the program of a node, from its next start on.
    pub fn set_program(&mut self, node: usize, program: &Path) {
        self.programs[node] = program.to_owned();
    }

    /// Returns the bootstrap addresses: all nodes.
    pub fn bootstrap(&self) -> String {
        let addresses: Vec<String> = (0..self.setup.nodes).map(|node| self.kafka(node).to_string()).collect();
        addresses.join(",")
    }

    /// Returns the hosts of all nodes, as their certificates name them.
    pub fn hosts(&self) -> Vec<String> {
        self.addresses.iter().map(IpAddr::to_string).collect()
    }

    /// Returns the address of a node for clients.
    pub fn kafka(&self, node: usize) -> SocketAddr {
        SocketAddr::new(self.addresses[node], self.ports[node].kafka.number())
    }

    /// Returns the address for peers.
    pub fn peer(&self, node: usize) -> SocketAddr {
        SocketAddr::new(self.addresses[node], self.ports[node].peer.number())
    }

    /// Returns a node as `--nodes` and `cluster add` name it.
    pub fn entry(&self, node: usize) -> String {
        format!("{}={}", node + 1, self.peer(node))
    }

    /// Sets the nodes that `--nodes` of a node names, from its next start on. With an empty list, it has no `--nodes`.
    pub fn set_list(&mut self, node: usize, nodes: &[usize]) {
        self.lists.insert(node, nodes.to_vec());
    }

    fn running(&self) -> Vec<usize> {
        (0..self.setup.nodes).filter(|node| self.processes[*node].is_some()).collect()
    }

    /// Whether most nodes run.
    pub fn has_majority(&self) -> bool {
        self.running().len() > self.setup.nodes / 2
    }

    /// Returns the address of a node's HTTP port, also before it is ready.
    pub fn http(&self, node: usize) -> SocketAddr {
        SocketAddr::new(self.addresses[node], self.ports[node].http.number())
    }

    /// Starts all stopped nodes at the same time, since each may wait for the others.
    pub fn start_missing(&mut self) {
        let is_missing = |node: &usize| self.processes[*node].is_none() && !self.left_out.contains(node);
        let missing: Vec<usize> = (0..self.setup.nodes).filter(is_missing).collect();
        // All on this thread: a process ends with the thread that started it.
        let starting: Vec<(usize, Starting)> = missing.into_iter().map(|node| (node, self.begin(node))).collect();
        for (node, starting) in starting {
            self.processes[node] = Some(starting.ready());
        }
    }

    fn begin(&self, node: usize) -> Starting {
        let mut arguments = process::arguments(&self.directory(node), self.kafka(node), self.http(node));
        arguments.extend(["--id".to_owned(), (node + 1).to_string()]);
        if self.lists.get(&node).map_or(self.setup.nodes > 1, |listed| !listed.is_empty()) {
            let listed = self.lists.get(&node).cloned().unwrap_or_else(|| (0..self.setup.nodes).collect());
            let peers = listed.into_iter().map(|other| self.entry(other));
            arguments.extend(["--nodes".to_owned(), peers.collect::<Vec<_>>().join(",")]);
            // A test may list a proxy or a name in place of this address.
            arguments.extend(["--peer".to_owned(), self.peer(node).to_string()]);
        }
        // Each node has its own rack.
        arguments.extend(process::defines(&[("broker.rack", &format!("rack-{}", node + 1))]));
        arguments.extend(process::defines(scaled(FEW_COORDINATORS, &[])));
        arguments.extend(process::defines(self.setup.settings));
        arguments.extend(self.arguments[node].clone());
        let enter = self.network.iter().flat_map(|network| network.enter(node)).chain(self.wrapper.clone());
        let wrapper: Vec<String> = enter.chain(ENDS_WITH_THE_TEST.iter().map(|word| (*word).to_owned())).collect();
        let wrapper: Vec<&str> = wrapper.iter().map(String::as_str).collect();
        Starting::begin_program(&self.programs[node], &wrapper, &arguments)
    }

    /// Starts a node whose start must fail. Returns its exit status and log.
    pub fn start_and_fail(&self, node: usize) -> (ExitStatus, Vec<String>) {
        assert!(self.processes[node].is_none(), "node {node} runs");
        self.begin(node).ended()
    }

    /// Starts a node that the cluster must reject for this reason. Such a node keeps trying, so it is killed then.
    pub fn start_rejected(&self, node: usize, reason: &str) {
        assert!(self.begin(node).wait_for_rejection(reason), "node {node} does not become ready, and logs: {reason}");
    }

    /// Starts a node that cannot become ready, and kills it after `check`.
    pub fn start_during(&self, node: usize, check: impl FnOnce()) {
        assert!(self.processes[node].is_none(), "node {node} runs");
        let starting = self.begin(node);
        check();
        starting.kill();
    }

    /// Returns the data directory of a node.
    pub fn directory(&self, node: usize) -> PathBuf {
        match &self.storages[node] {
            Storage::Directory(dir) => dir.path().join("data"),
            Storage::Disk(disk) => disk.path().join("data"),
        }
    }

    /// Returns the process of a running node.
    pub fn process(&self, node: usize) -> &Process {
        self.processes[node].as_ref().expect("the node runs")
    }

    /// Kills nodes with SIGKILL.
    pub fn kill(&mut self, nodes: &[usize]) {
        for node in nodes {
            self.end(*node, Process::kill);
        }
    }

    /// Stops a node with SIGTERM and starts it again.
    pub fn restart(&mut self, node: usize) {
        self.stop(node);
        self.start_missing();
    }

    /// Stops a node with SIGTERM.
    pub fn stop(&mut self, node: usize) {
        self.end(node, |process| assert!(process.end().success(), "a clean stop is a success"));
    }

    fn end(&mut self, node: usize, end: impl FnOnce(&mut Process)) {
        let mut process = self.processes[node].take().expect("the node runs");
        end(&mut process);
        self.log.extend(process.last_words().map(|line| format!("node {node}: {line}")));
    }

    /// Runs an operator command until it succeeds: replicas may have to catch up first.
    pub fn operate(&self, verb: &[&str]) -> String {
        wait::until_ok(&format!("{verb:?} succeeds"), LEADER_DEADLINE, || self.try_operate(verb))
    }

    /// Runs an operator command once. Returns all that it prints, as an error if it fails.
    pub fn try_operate(&self, verb: &[&str]) -> Result<String, String> {
        let mut command = Command::new(binary());
        command.args(verb).env("HIGHWATER_BOOTSTRAP", self.bootstrap());
        command.envs(self.operator.iter().map(|tls| ("HIGHWATER_TLS", tls)));
        let Output { status, stdout, stderr } = command.output().expect("the binary runs");
        let text = String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned();
        if status.success() { Ok(text) } else { Err(text) }
    }

    /// Waits until every node is available and every replica has caught up.
    pub fn wait_until_healthy(&self, within: Duration) {
        self.operate(&["cluster", "health", "--wait", &within.as_secs().to_string()]);
    }

    /// Replaces the data directory of a stopped node by an empty one.
    pub fn lose_disk(&mut self, node: usize) {
        assert!(self.processes[node].is_none(), "node {node} runs");
        self.storages[node] = Storage::Directory(tempfile::tempdir().expect("a directory"));
    }

    /// Restarts the nodes as a larger cluster with new nodes, all on the loopback and with directories.
    pub fn grow(&mut self, nodes: usize) {
        self.kill(&self.running());
        for _ in self.setup.nodes..nodes {
            self.addresses.push(Ipv4Addr::LOCALHOST.into());
            self.ports.push(Ports::reserve());
            self.storages.push(Storage::Directory(tempfile::tempdir().expect("a directory")));
            self.processes.push(None);
            self.programs.push(binary());
            self.arguments.push(Vec::new());
        }
        self.setup.nodes = nodes;
        self.start_missing();
    }

    /// Keeps a node from being started with the others. If it runs, the cluster has removed it, and it must stop by itself.
    pub fn leave_out(&mut self, node: usize) {
        self.left_out.push(node);
        if self.processes[node].is_some() {
            self.end(node, |process| {
                assert!(
                    process.wait(LEADER_DEADLINE).is_some_and(|status| status.success()),
                    "a removed node stops cleanly"
                )
            });
        }
    }

    /// Starts only these nodes, and waits until they are ready.
    pub fn start_only(&mut self, nodes: &[usize]) {
        let others = (0..self.setup.nodes).filter(|node| !nodes.contains(node)).collect();
        let left_out = std::mem::replace(&mut self.left_out, others);
        self.start_missing();
        self.left_out = left_out;
    }

    /// Starts a node that was left out.
    pub fn take_in(&mut self, node: usize) {
        self.left_out.retain(|other| *other != node);
        self.start_missing();
    }

    /// Kills all nodes and returns their log. Only expected warnings and errors are allowed.
    pub fn finish(mut self, expected: &[&str]) -> Vec<String> {
        for node in self.running() {
            let lines = self.process(node).log();
            self.log.extend(lines.iter().map(|line| format!("node {node}: {line}")));
        }
        // The nodes that are killed last may warn about the first.
        let before_kills = self.log.len();
        self.kill(&self.running());
        let expected = [expected, ON_A_BUSY_HOST].concat();
        let is_unexpected = |line: &&String| is_warning(line) && !expected.iter().any(|text| line.contains(text));
        let warnings: Vec<&String> = self.log[..before_kills].iter().filter(is_unexpected).collect();
        assert!(warnings.is_empty(), "unexpected warnings: {warnings:#?}");
        std::mem::take(&mut self.log)
    }

    /// Prepares power cuts of disks, so that they can happen at the same time.
    pub fn cutters(&self, nodes: &[usize]) -> Vec<Cutter> {
        nodes.iter().map(|node| self.disk(*node).cutter()).collect()
    }

    /// Cuts the power of nodes: their processes end, and their disks lose what was not synced. Then mounts the disks again.
    pub fn cut_power(&mut self, nodes: &[usize], cutters: Vec<Cutter>) {
        cutters.into_iter().for_each(Cutter::cut);
        self.kill(nodes);
        nodes.iter().for_each(|node| self.disk(*node).mount_again());
    }

    /// Returns the disk of a node.
    pub fn disk(&self, node: usize) -> &LoopDisk {
        match &self.storages[node] {
            Storage::Disk(disk) => disk,
            Storage::Directory(_) => panic!("this cluster was set up without disks of its own"),
        }
    }

    /// Returns the network between the nodes.
    pub fn network(&self) -> &Network {
        self.network.as_ref().expect("this cluster was set up with a network of its own")
    }

    /// Returns the addresses that a node with its own network talks to: the other nodes, or its clients if it is the only node.
    pub fn others(&self, node: usize) -> Vec<IpAddr> {
        let others = self.addresses.iter().filter(|address| **address != self.addresses[node]);
        let others: Vec<IpAddr> = others.copied().collect();
        if others.is_empty() { vec![self.network().host()] } else { others }
    }

    /// Waits until each partition of a topic has a running leader, and returns the leaders. No node may be paused or cut off.
    pub fn leaders(&self, topic: &str) -> Vec<usize> {
        let is_running = |node: &usize| self.processes[*node].is_some();
        wait::until_some(&format!("every partition of {topic} has a leader"), LEADER_DEADLINE, || {
            let mut answers = self.running().into_iter().filter_map(|node| self.known_leaders(node, topic));
            answers.find(|leaders| leaders.iter().all(is_running))
        })
    }

    /// Returns where producers changed their epoch or id in a partition. Brokers cannot recognize records that were sent again after
    /// such a change, so this explains duplicates that the client caused.
    pub fn new_epochs(&self, topic: &str, partition: i32) -> Vec<String> {
        let leader = self.leaders(topic)[usize::try_from(partition).expect("a partition")];
        let mut wire = Wire::connect(self.kafka(leader)).expect("connects");
        let (mut epochs, mut told, mut from) = (BTreeMap::new(), Vec::new(), 0);
        loop {
            let data = calls::fetch(&mut wire, topic, partition, from).expect("answers");
            let bytes = data.records.and_then(|records| records.bytes().cloned()).unwrap_or_default();
            let found = Batch::all(bytes).expect("whole batches");
            let Some(last) = found.last() else { return told };
            from = last.header.next_offset().0;
            for header in found.iter().map(|batch| &batch.header).filter(|header| header.is_idempotent()) {
                if epochs.insert(header.producer_id, header.producer_epoch) != Some(header.producer_epoch) {
                    let (id, epoch, sequence) = (header.producer_id, header.producer_epoch, header.base_sequence);
                    told.push(format!(
                        "{topic}-{partition}, offset {}: producer {id}, epoch {epoch}, sequence {sequence}",
                        header.base_offset
                    ));
                }
            }
        }
    }

    /// Prints the partitions that a node leads, with the start and end of their logs.
    fn print_partitions(&self, node: usize) {
        match http::get(self.process(node).http(), "/metrics") {
            Ok((_, page)) => {
                let told = page.lines().filter(|line| line.starts_with("kafka_topic_partition_"));
                told.filter(|line| !line.contains("__consumer_offsets"))
                    .for_each(|line| eprintln!("node {node}: {line}"));
            }
            Err(error) => eprintln!("node {node} does not report what it leads: {error}"),
        }
    }

    fn known_leaders(&self, node: usize, topic: &str) -> Option<Vec<usize>> {
        let mut wire = Wire::connect(self.kafka(node)).ok()?;
        let mut partitions = calls::metadata(&mut wire, Some(&[topic])).ok()?.pop()?.partitions;
        partitions.sort_by_key(|partition| partition.partition_index);
        partitions.iter().map(|partition| usize::try_from(partition.leader_id - 1).ok()).collect()
    }
}

/// Whether a log line is a warning, an error or a panic.
fn is_warning(line: &str) -> bool {
    ["\"level\":\"WARN\"", "\"level\":\"ERROR\"", "panicked"].iter().any(|sign| line.contains(sign))
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.running().into_iter().for_each(|node| self.print_partitions(node));
            self.kill(&self.running());
            eprintln!("log of the nodes: {:#?}", self.log);
        }
    }
}
