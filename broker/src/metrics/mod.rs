//! Counters, and their text for Prometheus.

pub(crate) mod lag;
mod process;
pub(crate) mod transactions;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use highwater_core::controller::image::Image;
use highwater_core::controller::security::quotas::QuotaKey;
use highwater_core::txn::Description;
use highwater_node::{CompactionPass, FlushReport, Partition};
use highwater_protocol::api::ApiKey;
use highwater_storage::compaction::CompactionResult;
use parking_lot::Mutex;

use self::lag::GroupLags;
use crate::api::{PartitionLeader, ReplicaNodes};
use crate::base::limits::CLIENT_SOFTWARES;
use crate::base::traffic::Traffic;
use crate::shell::Shell;

/// Upper bounds of latency buckets, in microseconds.
const BUCKETS_US: [u64; 17] = [
    100,
    250,
    500,
    1_000,
    2_500,
    5_000,
    10_000,
    25_000,
    100_000,
    500_000,
    1_000_000,
    2_500_000,
    5_000_000,
    10_000_000,
    30_000_000,
    60_000_000,
    u64::MAX,
];

/// Counts of latencies by bucket.
#[derive(Default)]
struct Histogram {
    buckets: [AtomicU64; BUCKETS_US.len()],
    sum_us: AtomicU64,
}

/// All counters of a process.
pub(crate) struct Metrics {
    pub(crate) connections: AtomicI64,
    pub(crate) connections_closed: AtomicU64,
    pub(crate) bytes_in: AtomicU64,
    pub(crate) bytes_out: AtomicU64,
    /// Records in Produce requests that reached their replica.
    pub(crate) records_in: AtomicU64,
    pub(crate) traffic: Traffic,
    pub(crate) cold_reads: AtomicU64,
    scrubbed_bytes: AtomicU64,
    compactions: AtomicU64,
    compacted_bytes: AtomicU64,
    freed_bytes: AtomicU64,
    flushes: AtomicU64,
    flushed_bytes: AtomicU64,
    flushed_segments: AtomicU64,
    flush_seconds: Histogram,
    requests: BTreeMap<ApiKey, (AtomicU64, Histogram)>,
    software: Mutex<BTreeSet<(String, String)>>,
    /// Open connections, by TLS and login.
    clients: Mutex<BTreeMap<ClientKind, i64>>,
    /// Logins, by mechanism and outcome.
    logins: Mutex<BTreeMap<(&'static str, &'static str), u64>>,
    /// For how long clients were stopped, by quota.
    throttled: Mutex<BTreeMap<&'static str, Duration>>,
}

/// Whether a client uses TLS, and how it has proven who it is.
type ClientKind = (bool, &'static str);

/// Counts a connection until it is dropped.
pub(crate) struct CountedClient {
    metrics: Arc<Metrics>,
    kind: ClientKind,
}

impl CountedClient {
    pub(crate) fn new(metrics: &Arc<Metrics>, kind: ClientKind) -> Self {
        *metrics.clients.lock().entry(kind).or_default() += 1;
        Self { metrics: Arc::clone(metrics), kind }
    }
}

impl Drop for CountedClient {
    fn drop(&mut self) {
        *self.metrics.clients.lock().entry(self.kind).or_default() -= 1;
    }
}

impl Histogram {
    fn add(&self, took: Duration) {
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let index = BUCKETS_US.iter().position(|bound| us <= *bound).unwrap_or(0);
        if let Some(bucket) = self.buckets.get(index) {
            bucket.fetch_add(1, Ordering::Relaxed);
        }
        self.sum_us.fetch_add(us, Ordering::Relaxed);
    }

    fn write(&self, page: &mut Page, name: &str, label: &str) {
        let mut count = 0;
        let comma = if label.is_empty() { "" } else { "," };
        for (bound, bucket) in BUCKETS_US.iter().zip(&self.buckets) {
            count += bucket.load(Ordering::Relaxed);
            let bound = if *bound == u64::MAX { "+Inf".to_owned() } else { seconds(*bound) };
            page.sample(&format!("{name}_bucket"), &format!("{label}{comma}le=\"{bound}\""), count);
        }
        page.sample(&format!("{name}_sum"), label, seconds(self.sum_us.load(Ordering::Relaxed)));
        page.sample(&format!("{name}_count"), label, count);
    }
}

impl Metrics {
    pub(crate) fn new(keys: impl Iterator<Item = ApiKey>) -> Self {
        Self {
            connections: AtomicI64::new(0),
            connections_closed: AtomicU64::new(0),
            bytes_in: AtomicU64::new(0),
            bytes_out: AtomicU64::new(0),
            records_in: AtomicU64::new(0),
            traffic: Traffic::default(),
            cold_reads: AtomicU64::new(0),
            scrubbed_bytes: AtomicU64::new(0),
            compactions: AtomicU64::new(0),
            compacted_bytes: AtomicU64::new(0),
            freed_bytes: AtomicU64::new(0),
            flushes: AtomicU64::new(0),
            flushed_bytes: AtomicU64::new(0),
            flushed_segments: AtomicU64::new(0),
            flush_seconds: Histogram::default(),
            requests: keys.map(|key| (key, Default::default())).collect(),
            software: Mutex::default(),
            clients: Mutex::default(),
            logins: Mutex::default(),
            throttled: Mutex::default(),
        }
    }

    pub(crate) fn count_request(&self, key: ApiKey) {
        if let Some((count, _)) = self.requests.get(&key) {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) fn record_response(&self, key: ApiKey, took: Duration) {
        if let Some((_, histogram)) = self.requests.get(&key) {
            histogram.add(took);
        }
    }

    /// Returns how many responses to a key were timed, and their total time in microseconds.
    #[cfg(feature = "console")]
    pub(crate) fn responses(&self, key: ApiKey) -> (u64, u64) {
        let Some((_, histogram)) = self.requests.get(&key) else { return (0, 0) };
        let count = histogram.buckets.iter().map(|bucket| bucket.load(Ordering::Relaxed)).sum();
        (count, histogram.sum_us.load(Ordering::Relaxed))
    }

    pub(crate) fn record_flush(&self, report: &FlushReport, took: Duration) {
        self.flushes.fetch_add(1, Ordering::Relaxed);
        self.flushed_bytes.fetch_add(report.bytes as u64, Ordering::Relaxed);
        self.flushed_segments.fetch_add(report.segments_synced as u64, Ordering::Relaxed);
        self.flush_seconds.add(took);
    }

    pub(crate) fn count_scrubbed(&self, bytes: u64) {
        self.scrubbed_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(crate) fn record_compaction(&self, cleaned: &CompactionPass) {
        let CompactionResult { bytes_before, bytes_after, .. } = cleaned.done;
        self.compactions.fetch_add(1, Ordering::Relaxed);
        self.compacted_bytes.fetch_add(bytes_before, Ordering::Relaxed);
        self.freed_bytes.fetch_add(bytes_before.saturating_sub(bytes_after), Ordering::Relaxed);
    }

    pub(crate) fn count_login(&self, mechanism: &'static str, outcome: &'static str) {
        *self.logins.lock().entry((mechanism, outcome)).or_default() += 1;
    }

    pub(crate) fn count_throttled(&self, quota: QuotaKey, time: Duration) {
        *self.throttled.lock().entry(quota.name()).or_default() += time;
    }

    pub(crate) fn record_client_software(&self, name: &str, version: &str) {
        let mut known = self.software.lock();
        if known.len() < CLIENT_SOFTWARES {
            known.insert((name.to_owned(), version.to_owned()));
        }
    }

    /// Returns all metrics in Prometheus' text format.
    pub(crate) fn text(&self, shell: &Shell, groups: &GroupLags, transactions: &[Description]) -> String {
        let mut page = Page::default();
        self.write_shell(&mut page, shell);
        shell.certificates.write_metrics(&mut page);
        self.write_clients(&mut page);
        self.write_requests(&mut page);
        process::write(&mut page);
        write_nodes(&mut page, shell);
        write_partitions(&mut page, shell);
        self.traffic.write(&mut page, &shell.node);
        lag::write(&mut page, shell, groups);
        transactions::write(&mut page, shell, transactions);
        page.0
    }

    fn write_shell(&self, page: &mut Page, shell: &Shell) {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let store = shell.node.store();
        page.counter(
            "highwater_would_deny_total",
            "Operations that ACLs would have denied, but security.enforce=false allowed. The log has them.",
            shell.authorizer.would_deny(),
        );
        page.gauge(
            "highwater_security_enforced",
            "0 if security.enforce=false lets clients and nodes in without TLS, a login or permission; otherwise 1.",
            usize::from(!shell.config.security.reports_only),
        );
        page.gauge("highwater_connections", "Open client connections.", self.connections.load(Ordering::Relaxed));
        page.counter(
            "highwater_connections_closed_by_broker_total",
            "Client connections that the broker closed because of an error. The log has the reasons.",
            load(&self.connections_closed),
        );
        page.counter("highwater_request_bytes_total", "Request bytes received.", load(&self.bytes_in));
        page.counter("highwater_response_bytes_total", "Response bytes sent.", load(&self.bytes_out));
        page.counter(
            "highwater_cold_reads_total",
            "Reads for fetches that came from the disk, or had to be verified first.",
            load(&self.cold_reads),
        );
        page.counter(
            "highwater_scrubbed_bytes_total",
            "Bytes of sealed segments verified in the background.",
            load(&self.scrubbed_bytes),
        );
        page.counter("highwater_compactions_total", "Completed compactions of a log.", load(&self.compactions));
        page.counter("highwater_compacted_bytes_total", "Bytes that compaction has read.", load(&self.compacted_bytes));
        page.counter(
            "highwater_compaction_freed_bytes_total",
            "Bytes that compaction has freed.",
            load(&self.freed_bytes),
        );
        page.counter("highwater_flushes_total", "Flushes. Each covers all partitions.", load(&self.flushes));
        page.counter("highwater_flushed_bytes_total", "Bytes of entries made durable.", load(&self.flushed_bytes));
        page.counter(
            "highwater_flushed_segments_total",
            "Segments that a flush synced directly instead of writing to the journal, because they had many new bytes.",
            load(&self.flushed_segments),
        );
        page.gauge(
            "highwater_unflushed_bytes",
            "Bytes of entries that are not flushed yet.",
            shell.node.unflushed_bytes(),
        );
        page.gauge(
            "highwater_unsynced_segment_bytes",
            "Segment bytes that are in the page cache, but may not be on the disk yet.",
            store.unsynced_bytes(),
        );
        page.gauge(
            "highwater_disk_free_bytes",
            "Free space on the disk of the data directory.",
            store.check_space().free,
        );
        page.gauge("highwater_fetch_sessions", "Fetch sessions (KIP-227).", shell.sessions.lock().len());
        page.family("highwater_flush_seconds", "histogram", "Duration of flushes.");
        self.flush_seconds.write(page, "highwater_flush_seconds", "");
    }

    fn write_clients(&self, page: &mut Page) {
        page.family(
            "highwater_client_connections",
            "gauge",
            "Open client connections by TLS and login: a SASL mechanism, certificate or none.",
        );
        for ((has_tls, login), count) in self.clients.lock().iter() {
            page.sample("highwater_client_connections", &format!("tls=\"{has_tls}\",login=\"{login}\""), count);
        }
        page.family(
            "highwater_logins_total",
            "counter",
            "Logins by SASL mechanism and outcome. The log has the reasons.",
        );
        for ((mechanism, outcome), count) in self.logins.lock().iter() {
            let label = format!("mechanism=\"{mechanism}\",outcome=\"{outcome}\"");
            page.sample("highwater_logins_total", &label, count);
        }
        page.family(
            "highwater_throttled_seconds_total",
            "counter",
            "Time for which connections were not read because of a quota.",
        );
        for (quota, time) in self.throttled.lock().iter() {
            let label = format!("quota=\"{quota}\"");
            page.sample("highwater_throttled_seconds_total", &label, time.as_secs_f64());
        }
    }

    fn write_requests(&self, page: &mut Page) {
        page.family("highwater_requests_total", "counter", "Requests by API key.");
        for (key, (count, _)) in &self.requests {
            let label = format!("api=\"{}\"", key.name());
            page.sample("highwater_requests_total", &label, count.load(Ordering::Relaxed));
        }
        page.family(
            "highwater_request_seconds",
            "histogram",
            "Time from request to response, for requests that have to wait.",
        );
        for (key, (_, histogram)) in &self.requests {
            histogram.write(page, "highwater_request_seconds", &format!("api=\"{}\"", key.name()));
        }
        page.family("highwater_client_software", "gauge", "Client software, as reported in ApiVersions (KIP-511).");
        for (name, version) in self.software.lock().iter() {
            page.sample("highwater_client_software", &format!("name=\"{name}\",version=\"{version}\""), 1);
        }
    }
}

/// Writes which nodes this one hears.
fn write_nodes(page: &mut Page, shell: &Shell) {
    let (image, node) = (shell.image(), &shell.node);
    let alive = image.brokers.keys().filter(|node_id| node.is_alive(**node_id));
    page.gauge("kafka_brokers", "Brokers in the cluster that are alive.", alive.count());
    page.family("highwater_peer_silent", "gauge", "1 if this node gets no heartbeats from another one.");
    for peer in image.brokers.keys().filter(|node_id| **node_id != node.identity().node_id) {
        page.sample("highwater_peer_silent", &format!("peer=\"{peer}\""), u8::from(!node.is_alive(*peer)));
    }
}

/// Writes metrics of partitions. Names beginning with `kafka_` are those of kafka_exporter.
fn write_partitions(page: &mut Page, shell: &Shell) {
    let image = shell.image();
    page.family("kafka_topic_partitions", "gauge", "Partitions of a topic.");
    for topic in image.topics() {
        page.sample("kafka_topic_partitions", &format!("topic=\"{}\"", topic.name), topic.partitions.len());
    }
    let partitions = shell.node.partitions().into_iter();
    let replicas: Vec<(String, Arc<dyn Partition>)> =
        partitions.map(|one| (labels(&one.key().topic, one.key().partition), one)).collect();
    write_replicas(page, shell, &replicas);
    write_leadership(page, shell, &image, &replicas);
}

fn labels(topic: &str, partition: i32) -> String {
    format!("topic=\"{topic}\",partition=\"{partition}\"")
}

/// Writes metrics of the replicas on this node.
fn write_replicas(page: &mut Page, shell: &Shell, replicas: &[(String, Arc<dyn Partition>)]) {
    let node_id = i64::from(shell.node.identity().node_id);
    page.each("kafka_topic_partition_current_offset", "High watermark of the partition.", replicas, |one| {
        Some(one.serving()?.view.high_watermark.0)
    });
    page.each("kafka_topic_partition_oldest_offset", "Log start of the partition.", replicas, |one| {
        Some(one.serving()?.view.log_start.0)
    });
    page.each("kafka_topic_partition_leader", "Node id of the partition's leader.", replicas, |one| {
        one.serving().map(|_| node_id)
    });
    page.each(
        "highwater_partition_lost_page_cache",
        "1 if this replica has lost records that were acknowledged from the page cache (flush.mode=os).",
        replicas,
        |one| Some(i64::from(Arc::clone(one).state().has_lost_records)),
    );
    page.each("highwater_log_bytes", "Size of the partition's segments here.", replicas, |one| {
        i64::try_from(one.reader().bytes()).ok()
    });
}

/// Writes the state of partitions that are led here, and of all partitions without a leader: those have no leader that could report
/// them, and perhaps no live replica either.
fn write_leadership(page: &mut Page, shell: &Shell, image: &Image, replicas: &[(String, Arc<dyn Partition>)]) {
    let node_id = shell.node.identity().node_id;
    let (mut reported, mut serving) = (Vec::new(), BTreeMap::new());
    for topic in image.topics() {
        for partition in &topic.partitions {
            let leader = PartitionLeader::of(shell, topic, partition.index);
            let has_leader = leader.error.is_none();
            if has_leader && leader.node_id != node_id {
                continue;
            }
            let labels = labels(&topic.name, partition.index);
            if !has_leader {
                serving.insert(labels.clone(), 0);
            }
            let nodes = ReplicaNodes::of(shell, partition, &leader);
            reported.push((labels, (leader, nodes)));
        }
    }
    for (labels, replica) in replicas {
        let is_usable = i64::from(Arc::clone(replica).state().offline.is_none());
        serving.entry(labels.clone()).or_insert(is_usable);
    }
    let serving: Vec<(String, i64)> = serving.into_iter().collect();
    let count = |nodes: &[i32]| i64::try_from(nodes.len()).ok();
    page.each("kafka_topic_partition_replicas", "Replicas of the partition.", &reported, |(_, nodes)| {
        count(&nodes.replicas)
    });
    page.each(
        "kafka_topic_partition_in_sync_replica",
        "In-sync replicas of the partition.",
        &reported,
        |(_, nodes)| count(&nodes.in_sync),
    );
    page.each(
        "kafka_topic_partition_under_replicated_partition",
        "1 if some replicas are not in sync, or the partition has no leader.",
        &reported,
        |(_, nodes)| Some(i64::from(nodes.in_sync.len() < nodes.replicas.len())),
    );
    page.each(
        "kafka_topic_partition_leader_is_preferred",
        "1 if the leader is the preferred replica.",
        &reported,
        |(leader, nodes)| Some(i64::from(nodes.replicas.first() == Some(&leader.node_id))),
    );
    page.each(
        "highwater_partition_serving",
        "1 if the partition has a leader and its replica here is usable.",
        &serving,
        |value| Some(*value),
    );
}

/// Metrics in Prometheus' text format.
#[derive(Default)]
pub(crate) struct Page(String);

impl Page {
    pub(crate) fn family(&mut self, name: &str, kind: &str, help: &str) {
        writeln!(self.0, "# HELP {name} {help}\n# TYPE {name} {kind}").expect("writes to a string");
    }

    pub(crate) fn sample(&mut self, name: &str, label: &str, value: impl std::fmt::Display) {
        let label = if label.is_empty() { String::new() } else { format!("{{{label}}}") };
        writeln!(self.0, "{name}{label} {value}").expect("writes to a string");
    }

    /// Writes a gauge with one sample for each item that has a value.
    fn each<T>(&mut self, name: &str, help: &str, items: &[(String, T)], value: impl Fn(&T) -> Option<i64>) {
        self.family(name, "gauge", help);
        for (labels, item) in items {
            if let Some(value) = value(item) {
                self.sample(name, labels, value);
            }
        }
    }

    pub(crate) fn counter(&mut self, name: &str, help: &str, value: impl std::fmt::Display) {
        self.family(name, "counter", help);
        self.sample(name, "", value);
    }

    pub(crate) fn gauge(&mut self, name: &str, help: &str, value: impl std::fmt::Display) {
        self.family(name, "gauge", help);
        self.sample(name, "", value);
    }
}

fn seconds(us: u64) -> String {
    format!("{}.{:06}", us / 1_000_000, us % 1_000_000)
}
