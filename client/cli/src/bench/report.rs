//! The report of a benchmark, as text or as one JSON object.

use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use serde_json::{Map, Value, json};

use crate::failure::Failure;

/// The highest latency that the histogram tracks: ten minutes. Latencies are recorded in microseconds, with three
/// significant digits.
const LONGEST_MICROSECONDS: u64 = 600_000_000;
const DIGITS: u8 = 3;
/// The quantiles of the latency in a report, by name.
const QUANTILES: [(&str, f64); 5] = [("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("p99.9", 0.999), ("p99.99", 0.9999)];

/// Creates an empty histogram of latencies.
pub(super) fn histogram() -> Result<Histogram<u64>, Failure> {
    Histogram::new_with_bounds(1, LONGEST_MICROSECONDS, DIGITS).map_err(|error| Failure::error(error.to_string()))
}

/// Records one latency.
pub(super) fn record_latency(histogram: &mut Histogram<u64>, latency: Duration) {
    histogram.saturating_record(u64::try_from(latency.as_micros()).unwrap_or(u64::MAX).max(1));
}

/// The measurements of one or more connections.
pub(super) struct Tally {
    /// Requests answered.
    pub(super) requests: u64,
    /// The number of records in the answered requests, or 0 if they were not counted.
    pub(super) records: u64,
    /// Bytes of record batches.
    pub(super) bytes: u64,
    /// When the first request was sent.
    pub(super) begun: Option<Instant>,
    /// When the last request was answered.
    pub(super) ended: Option<Instant>,
    /// The latency of each request or record.
    pub(super) latency: Histogram<u64>,
}

impl Tally {
    /// Creates an empty tally.
    pub(super) fn new() -> Result<Self, Failure> {
        Ok(Self { requests: 0, records: 0, bytes: 0, begun: None, ended: None, latency: histogram()? })
    }

    /// Adds the measurements of another connection.
    pub(super) fn add(&mut self, other: &Self) -> Result<(), Failure> {
        self.requests = self.requests.saturating_add(other.requests);
        self.records = self.records.saturating_add(other.records);
        self.bytes = self.bytes.saturating_add(other.bytes);
        self.begun = [self.begun, other.begun].into_iter().flatten().min();
        self.ended = [self.ended, other.ended].into_iter().flatten().max();
        self.latency.add(&other.latency).map_err(|error| Failure::error(error.to_string()))
    }

    /// Extends the measured time span to include a request. With a fixed rate, the span lasts at least until the next
    /// request is due, `spacing` after this one.
    pub(super) fn cover(&mut self, due: Instant, answered: Instant, spacing: Duration) {
        self.begun.get_or_insert(due);
        self.ended = Some(answered.max(due + spacing));
    }

    fn seconds(&self) -> f64 {
        match (self.begun, self.ended) {
            (Some(begun), Some(ended)) => ended.saturating_duration_since(begun).as_secs_f64(),
            _ => 0.0,
        }
    }
}

/// Prints the settings of a benchmark and its results.
pub(super) fn print(bench: &str, settings: Map<String, Value>, tally: &Tally, as_json: bool) -> Result<(), Failure> {
    let mut report = Map::new();
    report.insert("bench".to_owned(), json!(bench));
    report.extend(settings);
    report.extend(numbers(tally));

    if let Some(rate) = report.get("rate_per_second").and_then(Value::as_f64)
        && let Some(reached) = report.get("records_per_second").and_then(Value::as_f64)
        && reached < rate * 0.9
    {
        eprintln!("only {reached:.0} of {rate} records per second were reached; the latencies include the backlog");
    }

    let printed = if as_json { Value::Object(report).to_string() } else { text(bench, &report) };
    crate::output::line(&printed)
}

#[expect(clippy::cast_precision_loss, reason = "measured numbers are not exact anyway")]
fn numbers(tally: &Tally) -> Map<String, Value> {
    let seconds = tally.seconds();
    let mut numbers = Map::new();
    numbers.insert("seconds".to_owned(), json!(rounded(seconds)));
    numbers.insert("requests".to_owned(), json!(tally.requests));
    if tally.records > 0 {
        numbers.insert("records".to_owned(), json!(tally.records));
        numbers.insert("records_per_second".to_owned(), per_second(tally.records as f64, seconds));
    }
    numbers.insert("bytes".to_owned(), json!(tally.bytes));
    numbers.insert("mb_per_second".to_owned(), per_second(tally.bytes as f64 / 1e6, seconds));
    numbers.insert("requests_per_second".to_owned(), per_second(tally.requests as f64, seconds));

    let latency = &tally.latency;
    if !latency.is_empty() {
        for (name, quantile) in QUANTILES {
            numbers.insert(format!("latency_ms_{name}"), milliseconds(latency.value_at_quantile(quantile) as f64));
        }
        numbers.insert("latency_ms_max".to_owned(), milliseconds(latency.max() as f64));
        numbers.insert("latency_ms_mean".to_owned(), milliseconds(latency.mean()));
    }

    numbers.insert("client_cpu_seconds".to_owned(), json!(rounded(cpu_seconds())));
    numbers
}

fn per_second(count: f64, seconds: f64) -> Value {
    let rate = if seconds > 0.0 { rounded(count / seconds) } else { 0.0 };
    json!(rate)
}

fn milliseconds(microseconds: f64) -> Value {
    json!(rounded(microseconds / 1000.0))
}

fn rounded(number: f64) -> f64 {
    (number * 1000.0).round() / 1000.0
}

/// Returns the processor time of this process.
fn cpu_seconds() -> f64 {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

fn text(bench: &str, report: &Map<String, Value>) -> String {
    let width = report.keys().map(String::len).max().unwrap_or(0);

    let mut lines = vec![format!("bench {bench}")];
    for (key, value) in report {
        if key == "bench" {
            continue;
        }
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        lines.push(format!("  {key:<width$}  {value}"));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tallies_of_two_connections_are_added() {
        let now = Instant::now();
        let mut first = Tally { requests: 1, bytes: 1_000_000, ..Tally::new().expect("valid limits") };
        first.begun = Some(now);
        first.ended = Some(now + Duration::from_secs(1));
        record_latency(&mut first.latency, Duration::from_millis(2));

        let mut second = Tally { requests: 3, bytes: 3_000_000, ..Tally::new().expect("valid limits") };
        second.begun = Some(now);
        second.ended = Some(now + Duration::from_secs(2));
        record_latency(&mut second.latency, Duration::from_millis(8));

        first.add(&second).expect("same limits");
        let numbers = numbers(&first);
        assert_eq!((&numbers["requests"], &numbers["mb_per_second"]), (&json!(4), &json!(2.0)));
        let max = numbers["latency_ms_max"].as_f64().expect("a number");
        assert!((7.9..8.1).contains(&max), "{max}");
    }

    #[test]
    fn latencies_above_the_limit_count_as_the_limit() {
        let mut histogram = histogram().expect("valid limits");
        record_latency(&mut histogram, Duration::from_secs(100_000));
        record_latency(&mut histogram, Duration::ZERO);
        assert_eq!(histogram.len(), 2);
    }

    /// `--rate 100/s --for 1s` reported 196/s: the time ended with the answer to the second of two batches.
    #[test]
    fn the_last_request_of_a_rate_counts_with_its_share_of_the_time() {
        let begin = Instant::now();
        let spacing = Duration::from_millis(630);
        let mut tally = Tally { records: 126, ..Tally::new().expect("valid limits") };
        for due in [begin, begin + spacing] {
            tally.cover(due, due + Duration::from_millis(10), spacing);
        }
        assert_eq!(numbers(&tally)["records_per_second"], json!(100.0));
    }
}
