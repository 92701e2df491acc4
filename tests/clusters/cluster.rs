//! Causes faults in a cluster of broker processes, and checks the history of its clients.
//!
//! A fault is over when every partition acknowledges records again. `CLUSTER_ROUNDS=100` causes each fault a hundred times, as
//! `tests/long` does. `CLUSTER_FAULT=KilledLeader` causes only this one.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_checker::value::Partition;
use highwater_protocol::random::Random;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::network::Network;
use highwater_tests::recorder::Mark;
use highwater_tests::size::scaled;
use highwater_tests::wait;
use highwater_tests::workload::{Clients, TOPIC, Workload, partitions};

/// Number of nodes.
const NODES: usize = 3;
const SEED: u64 = 0x5eed_00c1;
/// Limit for the records of our client that are acknowledged before a fault.
const MOST_RECORDS: u64 = 500;
const RECOVERS_WITHIN: Duration = Duration::from_secs(30);
/// A partition is unavailable after this time without an acknowledgement.
const SILENCE: Duration = Duration::from_millis(300);

const DISK_BYTES: u64 = 512 << 20;
/// Additional disk space for each round: no records are deleted.
const ROUND_BYTES: u64 = 128 << 20;
/// Free space below which a broker rejects records.
const FLOOR_BYTES: u64 = 64 << 20;
const FLOOR: &str = "67108864";
/// Bytes per second of a slow disk.
const SLOW_BYTES: u64 = 2 << 20;
const SETTINGS: &[(&str, &str)] = &[
    ("log.segment.bytes", "8388608"),
    ("log.journal.file.bytes", "4194304"),
    ("log.free.space.floor.bytes", FLOOR),
    ("group.initial.rebalance.delay.ms", "0"),
];

/// Expected warnings: about clients that disconnect, nodes that are stopped, and disks without power.
const EXPECTED: &[&str] = &[
    "connection closed",
    "node is unreachable",
    "the disk is nearly full",
    "failed to connect to another node",
    "fencing an unreachable node",
    "a majority of the replicas does not answer",
    "os error 5",
];

/// A fault. Without another name it affects a leader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Fault {
    KilledLeader,
    KilledFollower,
    KilledAll,
    Paused,
    HearsNobody,
    HeardByNobody,
    CutOff,
    FullDisk,
    SlowDisk,
    LostPower,
    LostPowerAll,
}

/// A cluster and its clients.
struct Trial {
    cluster: Cluster,
    workload: Workload,
    random: Random,
    /// How long partitions were unavailable after each fault. Where no other node can take over, the time starts when the fault ends.
    outages: BTreeMap<Fault, Vec<Duration>>,
}

/// A leader and its partitions.
struct Victim {
    node: usize,
    led: Vec<Partition>,
}

#[test]
fn killed_nodes_lose_no_acknowledged_record() {
    kill_nodes(Clients::Ours);
}

#[test]
#[ignore = "needs the clients of other projects"]
fn killed_nodes_lose_no_acknowledged_record_with_all_clients() {
    kill_nodes(Clients::All);
}

fn kill_nodes(clients: Clients) {
    let setup = Setup { nodes: NODES, has_network: false, disk_bytes: None, settings: SETTINGS };
    let faults = [Fault::KilledLeader, Fault::KilledFollower, Fault::KilledAll];
    Trial::start(setup, clients).run(&faults, rounds());
}

#[test]
#[ignore = "needs root, loop devices and network namespaces"]
fn network_and_disk_faults_lose_no_acknowledged_record() {
    let setup = Setup { nodes: NODES, has_network: true, disk_bytes: Some(disk_bytes()), settings: SETTINGS };
    let network = [Fault::Paused, Fault::HearsNobody, Fault::HeardByNobody, Fault::CutOff];
    let disks = [Fault::FullDisk, Fault::SlowDisk, Fault::LostPower, Fault::LostPowerAll];
    Trial::start(setup, Clients::All).run(&[network, disks].concat(), rounds());
}

#[test]
#[ignore = "needs root, loop devices and an hour; only tests/long runs it"]
fn power_cuts_lose_no_acknowledged_record() {
    let setup = Setup { nodes: NODES, has_network: false, disk_bytes: Some(disk_bytes()), settings: SETTINGS };
    Trial::start(setup, Clients::All).run(&[Fault::LostPower, Fault::LostPowerAll], rounds());
}

fn rounds() -> usize {
    let given = std::env::var("CLUSTER_ROUNDS").ok();
    let usual = scaled(1, 100);
    given.map_or(usual, |given| given.parse().expect("CLUSTER_ROUNDS is a number"))
}

fn disk_bytes() -> u64 {
    DISK_BYTES + ROUND_BYTES * rounds() as u64
}

impl Trial {
    fn start(setup: Setup, clients: Clients) -> Self {
        let cluster = Cluster::start(setup);
        let workload = Workload::start_with(&cluster.bootstrap(), clients);
        Self { cluster, workload, random: Random(SEED), outages: BTreeMap::new() }
    }

    /// Causes every fault once in each round.
    fn run(mut self, faults: &[Fault], rounds: usize) {
        let only = std::env::var("CLUSTER_FAULT").ok();
        let is_wanted = |fault: &&Fault| only.as_ref().is_none_or(|only| *only == format!("{fault:?}"));
        for _ in 0..rounds {
            faults.iter().filter(is_wanted).for_each(|fault| self.strike(*fault));
        }
        self.finish(rounds);
    }

    /// Causes a fault under load, and waits until all partitions accept records again.
    fn strike(&mut self, fault: Fault) {
        let load = usize::try_from(self.random.below(MOST_RECORDS)).expect("small");
        self.workload.recorder().writes(load, RECOVERS_WITHIN);
        let victim = self.victim();
        let node = victim.node;
        let follower = (0..NODES).find(|other| *other != node);
        let all: [usize; NODES] = std::array::from_fn(|node| node);
        let others = || self.cluster.others(node);
        println!("{fault:?} strikes node {}", node + 1);
        let outages = match fault {
            Fault::KilledLeader => self.stop(&victim, |cluster| cluster.kill(&[node])),
            Fault::KilledFollower => match follower {
                Some(follower) => self.stop(&victim, |cluster| cluster.kill(&[follower])),
                None => return,
            },
            Fault::KilledAll => self.stop(&victim, |cluster| cluster.kill(&all)),
            Fault::Paused => {
                self.disturb(&victim, |cluster| cluster.process(node).pause(), |cluster| cluster.process(node).resume())
            }
            Fault::HearsNobody => self.cut(&victim, |network| network.deafen(node, &others())),
            Fault::HeardByNobody => self.cut(&victim, |network| network.mute(node, &others())),
            Fault::CutOff => self.cut(&victim, |network| {
                network.deafen(node, &others());
                network.mute(node, &others());
            }),
            Fault::FullDisk => self.fill_disk(&victim),
            Fault::SlowDisk => self.slow_disk(&victim),
            Fault::LostPower => self.cut_power(&victim, &[node]),
            Fault::LostPowerAll => self.cut_power(&victim, &all),
        };
        self.outages.entry(fault).or_default().extend(outages);
        self.outage(self.workload.recorder().mark(), &partitions());
    }

    fn victim(&mut self) -> Victim {
        let leaders = self.cluster.leaders(TOPIC);
        let node = leaders[usize::try_from(self.random.below(leaders.len() as u64)).expect("few partitions")];
        let led = partitions().into_iter().zip(leaders).filter(|(_, leader)| *leader == node);
        Victim { node, led: led.map(|(partition, _)| partition).collect() }
    }

    fn outage(&self, since: Mark, partitions: &[Partition]) -> Vec<Duration> {
        self.workload.recorder().writes_after(since, partitions, RECOVERS_WITHIN)
    }

    /// Stops nodes until the others have taken over, if they can.
    fn stop(&mut self, victim: &Victim, strike: impl FnOnce(&mut Cluster)) -> Vec<Duration> {
        let struck = self.workload.recorder().mark();
        strike(&mut self.cluster);
        if !self.cluster.has_majority() {
            self.cluster.start_missing();
        }
        let outages = self.outage(struck, &victim.led);
        self.cluster.start_missing();
        outages
    }

    fn cut_power(&mut self, victim: &Victim, nodes: &[usize]) -> Vec<Duration> {
        let cutters = self.cluster.cutters(nodes);
        self.stop(victim, |cluster| cluster.cut_power(nodes, cutters))
    }

    /// Causes a lasting fault, and ends it once other nodes have taken over or all partitions are unavailable.
    fn disturb(&self, victim: &Victim, begin: impl FnOnce(&Cluster), end: impl FnOnce(&Cluster)) -> Vec<Duration> {
        begin(&self.cluster);
        // Not earlier: the victim works until the fault takes effect.
        let struck = self.workload.recorder().mark();
        let taken_over = (NODES > 2).then(|| self.outage(struck, &victim.led));
        if taken_over.is_none() {
            self.silence(victim);
        }
        end(&self.cluster);
        taken_over.unwrap_or_else(|| self.outage(self.workload.recorder().mark(), &victim.led))
    }

    fn cut(&self, victim: &Victim, cut: impl FnOnce(&Network)) -> Vec<Duration> {
        self.disturb(victim, |cluster| cut(cluster.network()), |cluster| cluster.network().heal())
    }

    fn silence(&self, victim: &Victim) {
        self.workload.recorder().silence(victim.led[0], SILENCE, RECOVERS_WITHIN);
    }

    /// Fills a disk until the other nodes lead in the place of its node. That may be too quick for clients to notice.
    fn fill_disk(&self, victim: &Victim) -> Vec<Duration> {
        let disk = self.cluster.disk(victim.node);
        disk.fill("of another", FLOOR_BYTES / 2);
        let filled = self.workload.recorder().mark();
        wait::until("the full node leads nothing", RECOVERS_WITHIN, || {
            !self.cluster.leaders(TOPIC).contains(&victim.node)
        });
        let outages = self.outage(filled, &victim.led);
        disk.free("of another");
        outages
    }

    fn slow_disk(&self, victim: &Victim) -> Vec<Duration> {
        let disk = self.cluster.disk(victim.node);
        let slowed = self.workload.recorder().mark();
        disk.throttle(SLOW_BYTES);
        let outages = self.outage(slowed, &victim.led);
        disk.throttle(0);
        outages
    }

    fn finish(self, rounds: usize) {
        for (fault, outages) in self.outages {
            print(fault, outages);
        }
        let verdict = self.workload.finish();
        println!("{verdict}");
        if !verdict.is_clean() {
            let partitions = partitions().into_iter().filter_map(|partition| i32::try_from(partition.index).ok());
            partitions
                .flat_map(|partition| self.cluster.new_epochs(TOPIC, partition))
                .for_each(|line| println!("{line}"));
        }
        assert!(verdict.is_clean(), "{verdict}");
        assert!(verdict.acknowledged > 1000 * rounds as u64, "the load was a load: {verdict}");
        self.cluster.finish(EXPECTED);
    }
}

fn print(fault: Fault, mut outages: Vec<Duration>) {
    outages.sort_unstable();
    let last = outages.len() - 1;
    let [p50, p99, most] = [50, 99, 100].map(|percent| outages[last * percent / 100].as_millis());
    println!("{fault:?}: {} partitions not written to for p50 {p50} ms, p99 {p99} ms, at most {most} ms", last + 1);
}
