//! The dashboard for Grafana. Each selector of its queries gets the job that the viewer chooses.

use serde_json::{Value, json};

/// The width of Grafana's grid.
const COLUMNS: usize = 24;
/// The height of the first row, which has the numbers.
const NUMBER_HEIGHT: usize = 4;
const CHART_HEIGHT: usize = 8;
const CHARTS_PER_ROW: usize = 3;

/// Numbers in the first row: title, query, and whether any value above 0 is bad.
const NUMBERS: [(&str, &str, bool); 8] = [
    ("Brokers", "max(kafka_brokers{})", false),
    ("Nodes down", "count(up{} == 0) or max(sum by (instance) (highwater_peer_silent{})) or vector(0)", true),
    ("Offline partitions", "count(min by (topic, partition) (highwater_partition_serving{}) == 0) or vector(0)", true),
    (
        "Partitions with replicas behind",
        "sum(max by (topic, partition) (kafka_topic_partition_under_replicated_partition{})) or vector(0)",
        true,
    ),
    ("Stopped subscriptions", "count(max by (subscription) (highwater_subscription_stopped{}) > 0) or vector(0)", true),
    (
        "Queues with unwritten letters",
        "count(sum by (group, topic) (highwater_queue_unwritten_letters{}) > 0) or vector(0)",
        true,
    ),
    ("Partitions", "sum(max by (topic) (kafka_topic_partitions{})) or vector(0)", false),
    ("Client connections", "sum(highwater_connections{})", false),
];

/// Charts: title, Grafana's unit, query, and legend.
const CHARTS: [(&str, &str, &str, &str); 30] = [
    (
        "Records written",
        "cps",
        "sum by (topic) (rate(highwater_topic_records_in_total{}[$__rate_interval]))",
        "{{topic}}",
    ),
    (
        "Bytes written",
        "binBps",
        "sum by (topic) (rate(highwater_topic_bytes_in_total{}[$__rate_interval]))",
        "{{topic}}",
    ),
    ("Bytes read", "binBps", "sum by (topic) (rate(highwater_topic_bytes_out_total{}[$__rate_interval]))", "{{topic}}"),
    (
        "Records read",
        "cps",
        "sum by (topic) (rate(highwater_topic_records_out_total{}[$__rate_interval]))",
        "{{topic}}",
    ),
    ("Bytes received", "binBps", "rate(highwater_request_bytes_total{}[$__rate_interval])", "{{instance}}"),
    ("Bytes sent", "binBps", "rate(highwater_response_bytes_total{}[$__rate_interval])", "{{instance}}"),
    ("Requests", "reqps", "sum by (api) (rate(highwater_requests_total{}[$__rate_interval])) > 0", "{{api}}"),
    (
        "Produce, 99th percentile",
        "s",
        "histogram_quantile(0.99, rate(highwater_request_seconds_bucket{api=\"Produce\"}[$__rate_interval]))",
        "{{instance}}",
    ),
    (
        "Flush, 99th percentile",
        "s",
        "histogram_quantile(0.99, rate(highwater_flush_seconds_bucket{}[$__rate_interval]))",
        "{{instance}}",
    ),
    (
        "Lag in records",
        "short",
        "max by (consumergroup, topic) (kafka_consumergroup_lag_sum{})",
        "{{consumergroup}} {{topic}}",
    ),
    (
        "Lag in time",
        "s",
        "max by (consumergroup, topic) (highwater_consumergroup_lag_seconds{})",
        "{{consumergroup}} {{topic}}",
    ),
    ("Oldest open transaction", "s", "highwater_transaction_oldest_seconds{}", "{{instance}}"),
    (
        "Dead letters",
        "cps",
        "sum by (group, topic) (rate(highwater_queue_dead_letters_total{}[$__rate_interval]))",
        "{{group}} {{topic}}",
    ),
    (
        "Records dropped from queues",
        "cps",
        "sum by (group, reason) (rate(highwater_queue_dropped_total{}[$__rate_interval]))",
        "{{group}} {{reason}}",
    ),
    (
        "Dead letters not written yet",
        "short",
        "sum by (group, topic) (highwater_queue_unwritten_letters{})",
        "{{group}} {{topic}}",
    ),
    ("Free disk space", "bytes", "highwater_disk_free_bytes{}", "{{instance}}"),
    ("Largest topics, with all replicas", "bytes", "topk(10, sum by (topic) (highwater_log_bytes{}))", "{{topic}}"),
    ("Partitions led", "short", "count by (instance) (kafka_topic_partition_leader{})", "{{instance}}"),
    ("Processor cores in use", "short", "rate(process_cpu_seconds_total{}[$__rate_interval])", "{{instance}}"),
    ("Memory", "bytes", "process_resident_memory_bytes{}", "{{instance}}"),
    ("Open files, of the limit", "percentunit", "process_open_fds{} / process_max_fds{}", "{{instance}}"),
    ("Largest topics in the bucket", "bytes", "topk(10, sum by (topic) (highwater_remote_bytes{}))", "{{topic}}"),
    ("Bytes that wait for upload", "bytes", "sum by (instance) (highwater_remote_waiting_bytes{})", "{{instance}}"),
    ("Age of the last backup", "s", "highwater_backup_age_seconds{}", "{{instance}}"),
    ("Bucket is usable and ours", "short", "highwater_bucket_usable{} * highwater_bucket_owned{}", "{{instance}}"),
    ("Cache of old records", "bytes", "highwater_remote_cache_bytes{}", "{{instance}}"),
    (
        "Failed reads of old records",
        "cps",
        "rate(highwater_remote_read_failures_total{}[$__rate_interval])",
        "{{instance}}",
    ),
    ("Mirrors: lag in records", "short", "sum by (mirror) (highwater_mirror_lag_records{})", "{{mirror}}"),
    ("Mirrors: lag in time", "s", "max by (mirror) (highwater_mirror_lag_seconds{})", "{{mirror}}"),
    (
        "Mirrors: bytes copied",
        "binBps",
        "sum by (mirror) (rate(highwater_mirror_copied_bytes_total{}[$__rate_interval]))",
        "{{mirror}}",
    ),
];

/// Returns the dashboard.
pub(super) fn dashboard() -> Value {
    let mut panels = Vec::new();
    for (position, (title, query, is_alarm)) in NUMBERS.into_iter().enumerate() {
        panels.push(number_panel(position, title, query, is_alarm));
    }
    for (position, (title, unit, query, legend)) in CHARTS.into_iter().enumerate() {
        panels.push(chart_panel(position, title, unit, query, legend));
    }

    json!({
        "uid": "highwater", "title": "Highwater", "tags": ["highwater", "kafka"], "schemaVersion": 39,
        "time": { "from": "now-1h", "to": "now" }, "refresh": "30s", "graphTooltip": 1,
        "templating": { "list": [
            { "name": "source", "label": "Prometheus", "type": "datasource", "query": "prometheus" },
            {
                "name": "job", "label": "Job", "type": "query", "datasource": data_source(), "refresh": 2,
                "query": "label_values(highwater_connections, job)",
            },
        ] },
        "panels": panels,
    })
}

/// Returns the Grafana panel that shows a single number. `position` is its index in [`NUMBERS`].
fn number_panel(position: usize, title: &str, query: &str, is_alarm: bool) -> Value {
    let width = COLUMNS / NUMBERS.len();
    let steps = if is_alarm {
        json!([{ "color": "green", "value": null }, { "color": "red", "value": 1 }])
    } else {
        json!([{ "color": "text", "value": null }])
    };

    json!({
        "id": position + 1, "type": "stat", "title": title, "datasource": data_source(),
        "gridPos": { "x": position * width, "y": 0, "w": width, "h": NUMBER_HEIGHT },
        "fieldConfig": { "defaults": { "thresholds": { "mode": "absolute", "steps": steps } }, "overrides": [] },
        "targets": [{ "refId": "A", "expr": of_job(query), "instant": true }],
    })
}

/// Returns the Grafana panel that shows a chart. `position` is its index in [`CHARTS`].
fn chart_panel(position: usize, title: &str, unit: &str, query: &str, legend: &str) -> Value {
    let id = NUMBERS.len() + position + 1;
    let width = COLUMNS / CHARTS_PER_ROW;
    let column = position % CHARTS_PER_ROW;
    let row = position / CHARTS_PER_ROW;

    json!({
        "id": id, "type": "timeseries", "title": title, "datasource": data_source(),
        "gridPos": { "x": column * width, "y": NUMBER_HEIGHT + row * CHART_HEIGHT, "w": width, "h": CHART_HEIGHT },
        "fieldConfig": { "defaults": { "unit": unit, "min": 0 }, "overrides": [] },
        // Grafana assumes a scrape every 15 s. Prometheus' default is 1 min, and a rate needs two samples.
        "targets": [{ "refId": "A", "expr": of_job(query), "legendFormat": legend, "interval": "1m" }],
    })
}

/// Returns a reference to the Prometheus data source that the viewer selects in the dashboard.
fn data_source() -> Value {
    json!({ "type": "prometheus", "uid": "${source}" })
}

/// Adds the label matcher `job="$job"` to each selector of a PromQL query.
fn of_job(query: &str) -> String {
    query.replace('{', "{job=\"$job\",").replace(",}", "}")
}
