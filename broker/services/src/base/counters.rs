//! Counts what the process does, for `/metrics` and the console.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use highwater_core::controller::security::quotas::QuotaKey;
use highwater_node::{CompactionPass, FlushReport};
use highwater_protocol::api::ApiKey;
use highwater_storage::compaction::CompactionResult;
use parking_lot::Mutex;

use super::activity::{ActiveClient, Activity};
use super::disk_load::DiskLoad;
use super::disk_space::DiskSpace;
use super::limits::{CLIENT_SOFTWARES, STUCK_FLUSH};
use super::page::Page;
use super::traffic::Traffic;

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
pub struct Histogram {
    buckets: [AtomicU64; BUCKETS_US.len()],
    sum_us: AtomicU64,
}

/// All counters of a process.
pub struct Metrics {
    pub connections: AtomicI64,
    pub connections_closed: AtomicU64,
    pub bytes_in: AtomicU64,
    pub bytes_out: AtomicU64,
    /// Records in Produce requests that reached their replica.
    pub records_in: AtomicU64,
    pub traffic: Traffic,
    pub activity: Activity,
    pub disk_load: DiskLoad,
    pub disk_space: DiskSpace,
    pub(crate) cold_reads: AtomicU64,
    scrubbed_bytes: AtomicU64,
    compactions: AtomicU64,
    compacted_bytes: AtomicU64,
    freed_bytes: AtomicU64,
    flushes: AtomicU64,
    flushed_bytes: AtomicU64,
    flushed_segments: AtomicU64,
    flush_seconds: Histogram,
    /// When the running flush began.
    flush_began: Mutex<Option<Instant>>,
    requests: BTreeMap<ApiKey, (AtomicU64, Histogram)>,
    software: Mutex<BTreeSet<(String, String)>>,
    /// Open connections, by TLS and login.
    clients: Mutex<BTreeMap<ClientKind, i64>>,
    /// Logins, by mechanism and outcome.
    logins: Mutex<BTreeMap<(&'static str, &'static str), u64>>,
    /// The total time for which clients were throttled, by quota.
    throttled: Mutex<BTreeMap<&'static str, Duration>>,
}

/// Whether a client uses TLS, and how it has proven who it is.
type ClientKind = (bool, &'static str);

/// Counts a connection until it is dropped.
pub struct CountedClient {
    metrics: Arc<Metrics>,
    kind: ClientKind,
}

impl CountedClient {
    pub fn new(metrics: &Arc<Metrics>, kind: ClientKind) -> Self {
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
    pub fn add(&self, took: Duration) {
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let index = BUCKETS_US.iter().position(|bound| us <= *bound).unwrap_or(0);
        if let Some(bucket) = self.buckets.get(index) {
            bucket.fetch_add(1, Ordering::Relaxed);
        }
        self.sum_us.fetch_add(us, Ordering::Relaxed);
    }

    pub fn write(&self, page: &mut Page, name: &str, label: &str) {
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
    pub fn new(keys: impl Iterator<Item = ApiKey>) -> Self {
        Self {
            connections: AtomicI64::new(0),
            connections_closed: AtomicU64::new(0),
            bytes_in: AtomicU64::new(0),
            bytes_out: AtomicU64::new(0),
            records_in: AtomicU64::new(0),
            traffic: Traffic::default(),
            activity: Activity::default(),
            disk_load: DiskLoad::default(),
            disk_space: DiskSpace::default(),
            cold_reads: AtomicU64::new(0),
            scrubbed_bytes: AtomicU64::new(0),
            compactions: AtomicU64::new(0),
            compacted_bytes: AtomicU64::new(0),
            freed_bytes: AtomicU64::new(0),
            flushes: AtomicU64::new(0),
            flushed_bytes: AtomicU64::new(0),
            flushed_segments: AtomicU64::new(0),
            flush_began: Mutex::default(),
            flush_seconds: Histogram::default(),
            requests: keys.map(|key| (key, Default::default())).collect(),
            software: Mutex::default(),
            clients: Mutex::default(),
            logins: Mutex::default(),
            throttled: Mutex::default(),
        }
    }

    pub fn count_request(&self, key: ApiKey) {
        if let Some((count, _)) = self.requests.get(&key) {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub fn record_response(&self, key: ApiKey, took: Duration) {
        if let Some((_, histogram)) = self.requests.get(&key) {
            histogram.add(took);
        }
    }

    /// Returns how many responses of an API were timed, and their total latency in microseconds.
    pub fn responses(&self, key: ApiKey) -> (u64, u64) {
        let Some((_, histogram)) = self.requests.get(&key) else { return (0, 0) };
        let count = histogram.buckets.iter().map(|bucket| bucket.load(Ordering::Relaxed)).sum();
        (count, histogram.sum_us.load(Ordering::Relaxed))
    }

    pub fn set_running_flush(&self, began: Option<Instant>) {
        *self.flush_began.lock() = began;
    }

    /// Returns how long the running flush has taken so far, if it counts as stuck. The latency histogram cannot show
    /// that, because it has only finished flushes.
    pub fn stuck_flush(&self) -> Option<Duration> {
        self.flush_began.lock().map(|began| began.elapsed()).filter(|waited| *waited >= STUCK_FLUSH)
    }

    pub fn record_flush(&self, report: &FlushReport, took: Duration) {
        self.flushes.fetch_add(1, Ordering::Relaxed);
        self.flushed_bytes.fetch_add(report.bytes as u64, Ordering::Relaxed);
        self.flushed_segments.fetch_add(report.segments_synced as u64, Ordering::Relaxed);
        self.flush_seconds.add(took);
    }

    /// Returns the total time spent in flushes, including the running one.
    pub fn flush_time(&self) -> Duration {
        let running = self.flush_began.lock().map(|began| began.elapsed()).unwrap_or_default();
        running + Duration::from_micros(self.flush_seconds.sum_us.load(Ordering::Relaxed))
    }

    pub fn count_scrubbed(&self, bytes: u64) {
        self.scrubbed_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub fn record_compaction(&self, cleaned: &CompactionPass) {
        let CompactionResult { bytes_before, bytes_after, .. } = cleaned.done;
        self.compactions.fetch_add(1, Ordering::Relaxed);
        self.compacted_bytes.fetch_add(bytes_before, Ordering::Relaxed);
        self.freed_bytes.fetch_add(bytes_before.saturating_sub(bytes_after), Ordering::Relaxed);
    }

    pub fn count_login(&self, mechanism: &'static str, outcome: &'static str) {
        *self.logins.lock().entry((mechanism, outcome)).or_default() += 1;
    }

    /// Counts a pause that a quota imposes. `client` is `None` for the node's own connections.
    pub fn count_throttled(&self, client: Option<&ActiveClient>, quota: QuotaKey, time: Duration) {
        if let Some(client) = client {
            self.activity.count_throttled(client, quota.name(), time);
        }
        *self.throttled.lock().entry(quota.name()).or_default() += time;
    }

    pub fn record_client_software(&self, name: &str, version: &str) {
        let mut known = self.software.lock();
        if known.len() < CLIENT_SOFTWARES {
            known.insert((name.to_owned(), version.to_owned()));
        }
    }

    /// Writes all counters to a metrics page, except the per-topic ones.
    pub fn write(&self, page: &mut Page) {
        self.write_totals(page);
        self.write_clients(page);
        self.write_requests(page);
        self.activity.write(page);
    }

    fn write_totals(&self, page: &mut Page) {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        page.gauge("highwater_connections", "Open client connections.", self.connections.load(Ordering::Relaxed));
        page.counter(
            "highwater_connections_closed_by_broker_total",
            "Client connections that the node closed because of an error. The log has the reasons.",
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
        page.family("highwater_flush_seconds", "histogram", "Duration of flushes.");
        self.flush_seconds.write(page, "highwater_flush_seconds", "");
        page.gauge(
            "highwater_flush_stuck",
            "1 while a flush has waited for the disk for 10 s or more.",
            usize::from(self.stuck_flush().is_some()),
        );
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

fn seconds(us: u64) -> String {
    format!("{}.{:06}", us / 1_000_000, us % 1_000_000)
}
