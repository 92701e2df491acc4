//! A network for a test: each node has its own network namespace, a bridge connects them, and packets between them can be dropped.
//!
//! The bridge has its own namespace, too, since Docker drops bridged packets in the host's. Packets are dropped silently, so
//! connections stay open.

use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;
use std::process::Command;

use crate::loop_disk::{as_root, run};

/// Folder of named network namespaces.
const NAMESPACES: &str = "/run/netns";
/// Prefix of the namespaces. The id of the process that created them and a number follow.
const PREFIX: &str = "highwater-";
/// Last byte of the test's own address.
const HOST: u8 = 254;
/// Packets from addresses in `unheard` and to addresses in `untold` are dropped.
const TABLE: &str = "
add table inet faults
add set inet faults unheard { type ipv4_addr; }
add set inet faults untold { type ipv4_addr; }
add chain inet faults input { type filter hook input priority 0; }
add chain inet faults matches { type filter hook input priority 0; }
add chain inet faults output { type filter hook output priority 0; }
add rule inet faults input ip saddr @unheard drop
add rule inet faults output ip daddr @untold drop
";

/// A network. Removed when dropped; by then all its processes must have ended.
pub struct Network {
    /// Unique on this host.
    number: u8,
    nodes: usize,
}

impl Network {
    /// Creates a network for this number of nodes. Removes networks that killed test runs have left.
    pub fn new(nodes: usize) -> Self {
        remove_stale();
        let mut free = (0..=u8::MAX).filter_map(|number| Self::claim(number, nodes));
        let network = free.next().expect("no network can be made: run the tests as root");
        let bridge = network.namespace("bridge");
        run(&mut ip(&format!("-n {bridge} link add bridge type bridge")));
        run(&mut ip(&format!("-n {bridge} link set bridge up")));
        run(&mut ip(&format!("-n {bridge} link set host master bridge up")));
        let host = host_link(network.number);
        run(&mut ip(&format!("address add {}/24 dev {host}", network.host())));
        run(&mut ip(&format!("link set {host} up")));
        (0..nodes).for_each(|node| network.add(node, &bridge));
        network
    }

    /// Reserves a number: only one test on this host can create a link with its name.
    fn claim(number: u8, nodes: usize) -> Option<Self> {
        let host = host_link(number);
        let made = ip(&format!("link add {host} type veth peer name {host}-b")).output();
        if !made.is_ok_and(|output| output.status.success()) {
            return None;
        }
        let network = Self { number, nodes };
        let bridge = network.namespace("bridge");
        run(&mut ip(&format!("netns add {bridge}")));
        run(&mut ip(&format!("link set {host}-b netns {bridge} name host")));
        Some(network)
    }

    fn add(&self, node: usize, bridge: &str) {
        let namespace = self.namespace(&node.to_string());
        run(&mut ip(&format!("netns add {namespace}")));
        run(&mut ip(&format!("-n {namespace} link add eth0 type veth peer name node{node} netns {bridge}")));
        run(&mut ip(&format!("-n {bridge} link set node{node} master bridge up")));
        run(&mut ip(&format!("-n {namespace} address add {}/24 dev eth0", self.address(node))));
        run(&mut ip(&format!("-n {namespace} link set eth0 up")));
        run(&mut ip(&format!("-n {namespace} link set lo up")));
        self.filter(node, TABLE);
    }

    /// Returns the address of a node.
    pub fn address(&self, node: usize) -> IpAddr {
        self.at(u8::try_from(node + 1).expect("few nodes"))
    }

    /// Returns the address of the test and its clients.
    pub fn host(&self) -> IpAddr {
        self.at(HOST)
    }

    fn at(&self, last: u8) -> IpAddr {
        // Reserved for network tests.
        Ipv4Addr::new(198, 18, self.number, last).into()
    }

    /// Returns a wrapper that runs a command on a node.
    pub fn enter(&self, node: usize) -> [String; 2] {
        ["nsenter".to_owned(), format!("--net={NAMESPACES}/{}", self.namespace(&node.to_string()))]
    }

    /// Drops packets from these addresses to a node.
    pub fn deafen(&self, node: usize, to: &[IpAddr]) {
        self.forbid(node, "unheard", to);
    }

    /// Drops packets from a node to these addresses.
    pub fn mute(&self, node: usize, to: &[IpAddr]) {
        self.forbid(node, "untold", to);
    }

    /// Drops the packets to a node that match a condition of nftables.
    pub fn drop_if(&self, node: usize, condition: &str) {
        self.filter(node, &format!("add rule inet faults matches {condition} drop"));
    }

    /// Has a node send packets as a network card does. Otherwise a virtual link carries many as one.
    pub fn send_single_packets(&self, node: usize) {
        run(&mut ip(&format!("-n {} link set eth0 gso_max_segs 1", self.namespace(&node.to_string()))));
    }

    /// Limits what a node sends to so many kbit/s.
    pub fn limit(&self, node: usize, kbit: u32) {
        let limit = format!("qdisc replace dev eth0 root tbf rate {kbit}kbit burst 64kb latency 100ms");
        run(as_root("tc").args(["-n", &self.namespace(&node.to_string())]).args(limit.split(' ')));
    }

    fn forbid(&self, node: usize, set: &str, addresses: &[IpAddr]) {
        for address in addresses {
            self.filter(node, &format!("add element inet faults {set} {{ {address} }}"));
        }
    }

    /// Drops no more packets.
    pub fn heal(&self) {
        let all = "flush set inet faults unheard\nflush set inet faults untold\nflush chain inet faults matches";
        (0..self.nodes).for_each(|node| self.filter(node, all));
    }

    fn filter(&self, node: usize, rules: &str) {
        let [program, namespace] = self.enter(node);
        run(as_root(&program).arg(namespace).arg("nft").arg(rules));
    }

    fn namespace(&self, name: &str) -> String {
        format!("{PREFIX}{}-{}-{name}", std::process::id(), self.number)
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        remove(&format!("{PREFIX}{}-{}-", std::process::id(), self.number));
    }
}

fn host_link(number: u8) -> String {
    format!("highwater{number}")
}

/// Removes networks of killed test runs.
fn remove_stale() {
    for name in namespaces() {
        let owner = name.strip_prefix(PREFIX).and_then(|rest| rest.split('-').next());
        if owner.is_some_and(|process| !Path::new("/proc").join(process).exists()) {
            remove(&name);
        }
    }
}

/// Removes namespaces by prefix, and their links with them.
fn remove(beginning: &str) {
    for name in namespaces().filter(|name| name.starts_with(beginning)) {
        // Another test may have removed it already.
        drop(ip(&format!("netns del {name}")).output());
    }
}

fn namespaces() -> impl Iterator<Item = String> {
    let entries = fs::read_dir(NAMESPACES).into_iter().flatten().flatten();
    entries.map(|entry| entry.file_name().to_string_lossy().into_owned())
}

fn ip(arguments: &str) -> Command {
    let mut command = as_root("ip");
    command.args(arguments.split(' '));
    command
}
