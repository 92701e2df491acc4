//! The health of a cluster, for `highwater cluster health` and the console. A cluster is healthy if it has a controller, all
//! brokers answer and accept records, every partition has a leader and all replicas in sync, and tiered storage and backups work.
//!
//! This file collects what the brokers say. `causes` turns that into problems, one for each cause.

pub mod addresses;
mod bucket;
mod causes;
mod dead_letters;
pub mod disks;
mod faults;
mod limits;
mod mirrors;
mod progress;
mod second_cluster;
mod subscriptions;
mod two_replicas;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};

use futures_util::future::join_all;
use highwater_client::admin::{ConfigResource, LogDir, NodeMode, NodeStatus, RemoteDetail};
use highwater_client::{Broker, Client, Topic};
use tokio::time::timeout;

use self::causes::Symptoms;
use self::disks::DiskStatus;
use self::faults::Faults;
use crate::remote::{BucketSummary, Remote};
use crate::silence::{ANSWER_TIMEOUT, first_answer, silent_brokers};

/// The setting with the free disk space below which a node rejects records. Apache Kafka does not have it.
pub const FREE_SPACE_FLOOR: &str = "log.free.space.floor.bytes";
/// The setting that can be turned off to admit clients without authentication or permissions. Apache Kafka does not
/// have it.
const ENFORCE: &str = "security.enforce";
/// Time limit for the lists of brokers and partitions.
const LISTS_WITHIN: Duration = Duration::from_secs(5);
/// How long before a broker's certificate expires the health check starts to warn.
pub const EXPIRY_NOTICE: Duration = Duration::from_secs(30 * 24 * 60 * 60);
/// The warning for a cluster whose nodes do not all run the same release.
pub const MIXED_RELEASES: &str = "the nodes run different releases";
/// The advice that goes with [`MIXED_RELEASES`].
pub const MIXED_RELEASES_ADVICE: &str = "That is expected during an upgrade: see `highwater cluster upgrade status`";

/// The result of [`check`].
#[derive(Clone, Default, Debug, serde::Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Health {
    /// What is wrong, the most urgent first. A healthy cluster has no problems.
    pub problems: Vec<Problem>,
    /// What will become a problem, one sentence each. Until then the cluster is healthy.
    pub warnings: Vec<String>,
    /// The bucket, if a node has one.
    pub bucket: Option<BucketSummary>,
    /// The disks of the nodes that have reported them.
    pub disks: Vec<DiskStatus>,
}

/// One cause, with all that follows from it. It is displayed as one line.
#[derive(Clone, Debug, serde::Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Problem {
    /// What sort of cause it is.
    pub kind: Cause,
    /// The brokers that are at fault, if that is known.
    pub brokers: Vec<i32>,
    /// The cause, as in "node 2 is down".
    pub cause: String,
    /// What follows from it, with counts and a few examples.
    pub effects: Vec<String>,
    /// What to do. Commands are in backticks.
    pub advice: String,
}

/// The sorts of problems.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Cause {
    /// The cluster, or a part of it, cannot be checked: no broker answers, or the client lacks a right.
    Unchecked,
    /// Brokers do not answer.
    Silent,
    /// A broker has exited, because it must not run with its data directory.
    Refused,
    /// Partitions have lost most of their replicas, with disks that were replaced or logs that are damaged.
    Lost,
    /// Replicas have stopped, because their committed records differ from those of their leaders.
    Conflict,
    /// There is no controller, although no broker is silent.
    NoController,
    /// Partitions have no leader, although their brokers answer.
    NoLeader,
    /// A broker has too little free space.
    DiskFull,
    /// Brokers that answer have replicas that are not in sync.
    Behind,
    /// Uploads, backups or reads of old records do not work.
    Bucket,
    /// Partitions or groups are being restored from the bucket.
    Restoring,
    /// A disk of a broker does not complete a flush.
    DiskStuck,
    /// The disk of a broker is much slower than those of the others.
    DiskSlow,
    /// Brokers that run do not reach each other, or only with small packets.
    Network,
    /// Nodes that should be one cluster belong to different ones.
    SecondCluster,
    /// A broker lacks the memory for a record that it has to replicate.
    Memory,
    /// A broker advertises an address that leads clients to another broker.
    Address,
}

impl Problem {
    /// Returns the cause with its effects, and without the advice.
    fn description(&self) -> String {
        if self.effects.is_empty() {
            return self.cause.clone();
        }
        format!("{}: {}", self.cause, self.effects.join("; "))
    }
}

impl std::fmt::Display for Problem {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(to, "{}. {}", self.description(), self.advice)
    }
}

impl Health {
    /// Returns the health of a cluster that cannot be asked.
    pub fn unreachable(reason: String) -> Self {
        let kind = Cause::Unchecked;
        let advice = "See `highwater doctor`".to_owned();
        let problem = Problem { kind, brokers: Vec::new(), cause: reason, effects: Vec::new(), advice };
        Self { problems: vec![problem], ..Self::default() }
    }
}

/// Checks a cluster. This takes milliseconds, and about 3 s while a broker is paused or cut off and not yet fenced.
pub async fn check(client: &Client) -> Health {
    examine(client).await.unwrap_or_else(Health::unreachable)
}

async fn examine(client: &Client) -> Result<Health, String> {
    let admin = client.admin();
    // In this order: with the topics, the client learns the addresses of new brokers.
    let topics = first_answer(LISTS_WITHIN, || admin.list_topics()).await?;
    let cluster = first_answer(LISTS_WITHIN, || admin.describe_cluster()).await?;

    // Clients get only these. The address of a fenced broker may belong to another one by now.
    let listed: Vec<Broker> =
        cluster.brokers.iter().filter(|broker| !cluster.fenced.contains(&broker.id)).cloned().collect();
    let unfenced: Vec<i32> = listed.iter().map(|broker| broker.id).collect();
    let (
        nodes,
        node_faults,
        second_clusters,
        silent,
        quorum,
        details,
        subscription_warnings,
        letter_warnings,
        mirror_warnings,
        limit_warnings,
        mut remote,
    ) = tokio::join!(
        timeout(ANSWER_TIMEOUT, admin.describe_nodes()),
        progress::ask(&admin, &cluster),
        second_cluster::problems(client, &cluster),
        silent_brokers(client, &cluster),
        first_answer(ANSWER_TIMEOUT, || async { Ok(admin.describe_quorum().await) }),
        join_all(unfenced.clone().into_iter().map(|id| timeout(ANSWER_TIMEOUT, details(client, id, &topics)))),
        subscriptions::warnings(&admin),
        dead_letters::warnings(&admin, unfenced.clone()),
        mirrors::warnings(&admin),
        limits::warnings(&admin),
        Remote::ask(&admin, unfenced, None, RemoteDetail::WithBucket),
    );
    remote.unanswered.retain(|node, _| !silent.contains_key(node));

    let mut free_bytes: bucket::FreeBytes = cluster.brokers.iter().map(|broker| (broker.id, None)).collect();
    let mut faults = Faults::default();
    let mut warnings = Vec::new();
    // Apache Kafka and older releases cannot describe nodes.
    if let Ok(Ok(nodes)) = nodes {
        faults = Faults::of(&nodes);
        for node in &nodes.nodes {
            free_bytes.entry(node.id).and_modify(|free| *free = node.free_bytes);
            warnings.extend(unusual_mode(node.id, node.mode));
        }
        warnings.extend(mixed_releases(&nodes.nodes));
    }

    faults.of_progress = progress::problems(&node_faults);
    faults.of_progress.extend(second_clusters);
    faults.of_progress.extend(addresses::shared(&listed));
    warnings.extend(addresses::partly_loopback(&listed));

    let mut disks = Vec::new();
    let mut disk_statuses = Vec::new();
    for broker in details.into_iter().flatten() {
        disks.extend(broker.disks);
        disk_statuses.extend(broker.disk_statuses);
        warnings.extend(broker.warnings);
    }
    warnings.extend(two_replicas::warnings(&topics, cluster.brokers.len()));
    warnings.extend(subscription_warnings);
    warnings.extend(letter_warnings);
    warnings.extend(mirror_warnings);
    warnings.extend(limit_warnings);

    let cluster_id = cluster.cluster_id.clone();
    let symptoms = Symptoms { cluster, topics, silent, quorum: quorum.ok(), disks, faults };
    let mut health = Health { problems: symptoms.problems(), warnings, bucket: None, disks: disk_statuses };
    bucket::examine(&mut health, &remote, &cluster_id, &free_bytes);
    Ok(health)
}

fn mixed_releases(nodes: &[NodeStatus]) -> Option<String> {
    let releases: BTreeSet<&str> = nodes.iter().filter_map(|node| node.release.as_deref()).collect();
    (releases.len() > 1).then(|| format!("{MIXED_RELEASES}. {MIXED_RELEASES_ADVICE}"))
}

fn unusual_mode(id: i32, mode: NodeMode) -> Option<String> {
    match mode {
        NodeMode::Joining => Some(format!("node {id} was added, and has not joined: start it")),
        NodeMode::Drained => {
            Some(format!("node {id} is drained: after its maintenance, run `highwater cluster undrain {id}`"))
        }
        NodeMode::Leaving => Some(format!("node {id} is being removed: see `highwater cluster moves`")),
        _ => None,
    }
}

/// What one broker says about itself.
struct BrokerDetails {
    disks: Vec<Problem>,
    disk_statuses: Vec<DiskStatus>,
    warnings: Vec<String>,
}

/// Asks a broker about its disks and its warnings. What it does not report is skipped. `topics` are those that
/// the client may describe.
async fn details(client: &Client, broker: i32, topics: &[Topic]) -> BrokerDetails {
    let admin = client.admin();
    let names = [FREE_SPACE_FLOOR.to_owned(), ENFORCE.to_owned()];
    let entries = admin.describe_configs(&ConfigResource::Broker(broker), Some(&names), false).await;
    let settings: BTreeMap<String, String> =
        entries.unwrap_or_default().into_iter().filter_map(|entry| Some((entry.name, entry.value?))).collect();

    let mut disks = Vec::new();
    let mut dirs = Vec::new();
    if let Some(floor) = settings.get(FREE_SPACE_FLOOR)
        && let Ok(floor) = floor.parse()
    {
        dirs = admin.describe_log_dirs(broker).await.unwrap_or_default();
        disks = full_disks(broker, floor, &dirs);
    }

    let mut warnings = Vec::new();
    if settings.get(ENFORCE).is_some_and(|value| value == "false") {
        warnings.push(format!("node {broker} accepts every client, because it has {ENFORCE}=false"));
    }
    if let Ok(Some(expiry)) = client.certificate_expiry(broker).await {
        warnings.extend(expiring_certificate(broker, expiry, SystemTime::now()));
    }

    // An older node asks all others before it answers, and one of them may be silent.
    let (measured, reported, waited) = tokio::join!(
        disks::of_node(&admin, broker),
        timeout(ANSWER_TIMEOUT / 2, admin.node_warnings(broker)),
        timeout(ANSWER_TIMEOUT / 2, admin.stuck_flush(broker))
    );
    let filling = measured.iter().filter(|disk| disk.needs_space);
    warnings.extend(filling.map(|disk| disks::warning(broker, disk, &dirs, topics)));
    if let Ok(Ok(Some(waited))) = waited {
        disks.push(stuck_flush(broker, waited));
    }
    if let Ok(Ok(reported)) = reported {
        warnings.extend(reported);
    }
    BrokerDetails { disks, disk_statuses: DiskStatus::of_node(broker, &measured), warnings }
}

fn stuck_flush(broker: i32, waited: Duration) -> Problem {
    let effects = vec![format!("a flush has waited for {} s, and producers are waiting too", waited.as_secs())];
    Problem { effects, ..faults::stuck_disk(broker) }
}

fn full_disks(broker: i32, floor: i64, dirs: &[LogDir]) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in dirs {
        let Some(free) = dir.usable_bytes else { continue };
        if free >= floor {
            continue;
        }

        // A node reports no free space if its journal has a disk of its own, and that one is full.
        let journal =
            if free == 0 { ", or the disk of log.journal.dir is full, where only more space helps" } else { "" };
        problems.push(Problem {
            kind: Cause::DiskFull,
            brokers: vec![broker],
            cause: format!("node {broker} rejects records"),
            effects: vec![format!("{free} bytes are free for {}, and {FREE_SPACE_FLOOR} is {floor}{journal}", dir.path)],
            advice: "Add space, or trim or delete a topic: `highwater topic list --size` shows the largest. In a cluster, nodes with free space take over leadership, and `highwater cluster balance` moves replicas away".to_owned(),
        });
    }
    problems
}

/// Returns a warning if the certificate of a broker expires soon.
fn expiring_certificate(broker: i32, expiry: SystemTime, now: SystemTime) -> Option<String> {
    if expiry >= now + EXPIRY_NOTICE {
        return None;
    }
    let date = jiff::Timestamp::try_from(expiry).ok()?.strftime("%Y-%m-%d");
    Some(format!("the certificate of node {broker} expires on {date}: see `highwater certificates --help`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_named_in_its_last_month() {
        let day = Duration::from_secs(24 * 60 * 60);
        let now = SystemTime::UNIX_EPOCH + 20_000 * day;
        assert_eq!(expiring_certificate(1, now + 31 * day, now), None);
        assert_eq!(
            expiring_certificate(2, now + 29 * day, now).as_deref(),
            Some("the certificate of node 2 expires on 2024-11-02: see `highwater certificates --help`")
        );
    }

    #[test]
    fn a_disk_below_the_floor_is_a_problem() {
        let dir = |free: i64| LogDir {
            path: "/data".to_owned(),
            total_bytes: Some(1000),
            usable_bytes: Some(free).filter(|free| *free >= 0),
            replicas: Vec::new(),
        };
        let entries = full_disks(3, 100, &[dir(99), dir(100), dir(-1)]);
        let line = "node 3 rejects records: 99 bytes are free for /data, and log.free.space.floor.bytes is 100. Add";
        assert!(entries.len() == 1 && entries[0].to_string().starts_with(line), "{entries:?}");
    }

    /// The console checks on a task of its HTTP server.
    #[test]
    fn a_check_can_move_between_threads() {
        fn is_send(_: impl Send) {}
        let _compiles = |client: &Client| is_send(check(client));
    }
}
