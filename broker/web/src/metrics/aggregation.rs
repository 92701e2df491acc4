//! Removes names from a page of metrics.
//!
//! Labels name topics, groups and more, but alerts must also fire for a Prometheus that has no login. So a series with
//! a name that the viewer may not see keeps only its [`PUBLIC_LABELS`], and is merged with the others that then look
//! the same. A metric or a label that is added later is hidden without any change here. The cost is two more passes
//! over the page, and three numbers for each counter with a name.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt::Write;
use std::hash::{BuildHasher, RandomState};

use super::lag::escape_label;

/// The labels that everybody may see, because their values are fixed words or node ids. Every other label counts as a
/// name that may be private.
const PUBLIC_LABELS: [&str; 16] = [
    "api",
    "error",
    "kind",
    "le",
    "login",
    "mechanism",
    "operation",
    "outcome",
    "peer",
    "quota",
    "reason",
    "resource",
    "severity",
    "state",
    "tls",
    "work",
];

/// Removes the names of topics, groups and other resources from metrics pages by aggregating their series, and keeps
/// the aggregated counters monotonic.
///
/// Prometheus treats a counter that falls as a restart, and counts its whole value as new events. So a sum still
/// includes the last values of series that have ended, such as those of a deleted topic.
#[derive(Default)]
pub(crate) struct Aggregator {
    hasher: RandomState,
    /// The counters with names on the last page, by the hash of their series.
    counters: HashMap<u64, Counter>,
    /// The final values of counters that have ended, summed by the hash of the aggregated series that they belong to.
    ended: HashMap<u64, f64>,
}

/// A label of a series.
pub(super) struct Label<'a> {
    pub(super) name: &'a str,
    /// The label's value, unescaped.
    pub(super) value: Cow<'a, str>,
}

struct Counter {
    /// The hash that identifies the aggregated series to which this counter is added.
    sum: u64,
    value: f64,
}

/// One parsed line of a metrics page: a series and its value.
struct Sample<'a> {
    /// The metric with its labels, as written.
    series: &'a str,
    metric: &'a str,
    labels: Vec<Label<'a>>,
    value: f64,
}

/// How the values of several series become one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Merge {
    /// A sum that never falls.
    Counter,
    Sum,
    Max,
    Min,
    /// The series are left out, because no aggregated value would be meaningful.
    Omit,
}

impl Aggregator {
    /// Returns a page with only the names that `is_visible` accepts.
    pub(super) fn without_names(&mut self, page: &str, is_visible: impl Fn(&Label<'_>) -> bool) -> String {
        let mut earlier = std::mem::take(&mut self.counters);
        for (_, lines) in families(page).filter(|(merge, _)| *merge == Merge::Counter) {
            for sample in lines.lines().filter_map(Sample::parse).filter(Sample::has_names) {
                self.note_counter(&sample, &mut earlier);
            }
        }
        for counter in earlier.into_values() {
            *self.ended.entry(counter.sum).or_default() += counter.value;
        }

        let mut text = String::new();
        for (merge, lines) in families(page) {
            self.write_family(&mut text, merge, lines, &is_visible);
        }
        text
    }

    /// Records a counter's current value, and removes it from `earlier` unless it was reset. Counters that remain in
    /// `earlier` count as ended.
    fn note_counter(&mut self, sample: &Sample<'_>, earlier: &mut HashMap<u64, Counter>) {
        let series = self.hasher.hash_one(sample.series);
        if earlier.get(&series).is_some_and(|counter| counter.value <= sample.value) {
            earlier.remove(&series);
        }
        let sum = self.hasher.hash_one(sample.series_without_names());
        self.counters.insert(series, Counter { sum, value: sample.value });
    }

    fn write_family(&self, text: &mut String, merge: Merge, lines: &str, is_visible: impl Fn(&Label<'_>) -> bool) {
        // In the order of the page, which the buckets of a histogram must keep. Public labels have few values.
        let mut merged: Vec<(String, f64)> = Vec::new();
        for line in lines.lines() {
            if line.starts_with('#') {
                writeln!(text, "{line}").expect("writes to a string");
                continue;
            }
            // A line that cannot be parsed may hold anything.
            let Some(sample) = Sample::parse(line) else { continue };
            if sample.labels.iter().all(|label| label.is_public() || is_visible(label)) {
                writeln!(text, "{line}").expect("writes to a string");
                continue;
            }

            let series = sample.series_without_names();
            match (merged.iter_mut().find(|(other, _)| *other == series), merge) {
                (_, Merge::Omit) => {}
                (None, _) => merged.push((series, sample.value)),
                (Some((_, value)), Merge::Counter | Merge::Sum) => *value += sample.value,
                (Some((_, value)), Merge::Max) => *value = value.max(sample.value),
                (Some((_, value)), Merge::Min) => *value = value.min(sample.value),
            }
        }

        for (series, value) in merged {
            let ended = self.ended.get(&self.hasher.hash_one(&series)).unwrap_or(&0.0);
            writeln!(text, "{series} {}", value + ended).expect("writes to a string");
        }
    }
}

/// Splits a page before each `# HELP`, and returns the parts with the way to merge their series.
fn families(page: &str) -> impl Iterator<Item = (Merge, &str)> {
    let mut rest = page;
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let end = rest.find("\n# HELP ").map_or(rest.len(), |position| position + 1);
        let (lines, later) = rest.split_at(end);
        rest = later;

        let declared = lines.lines().find_map(|line| line.strip_prefix("# TYPE ")?.split_once(' '));
        Some((declared.map_or(Merge::Omit, |(metric, kind)| Merge::of(metric, kind)), lines))
    })
}

impl Merge {
    /// Returns how to aggregate the series of a metric. A gauge that an alert reads is merged so that its worst value
    /// wins.
    fn of(metric: &str, kind: &str) -> Self {
        match metric {
            _ if kind != "gauge" => Self::Counter,
            "highwater_partition_serving"
            | "highwater_tls_certificate_expiry_seconds"
            | "kafka_topic_partition_leader_is_preferred" => Self::Min,
            "highwater_consumergroup_recent_rebalances" => Self::Max,
            "highwater_mirror_partition_state" | "kafka_topic_partition_under_replicated_partition" => Self::Max,
            "highwater_client_software" | "kafka_consumergroup_current_offset_sum" | "kafka_topic_partition_leader" => {
                Self::Omit
            }
            _ if metric.ends_with("_offset") => Self::Omit,
            _ if metric.ends_with("_seconds") || metric.ends_with("_ratio") => Self::Max,
            _ => Self::Sum,
        }
    }
}

impl<'a> Sample<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let (series, value) = line.rsplit_once(' ').filter(|_| !line.starts_with('#'))?;
        let value = value.parse().ok()?;
        let Some((metric, rest)) = series.split_once('{') else {
            return Some(Self { series, metric: series, labels: Vec::new(), value });
        };

        let mut rest = rest.strip_suffix('}')?;
        let mut labels = Vec::new();
        while !rest.is_empty() {
            let (name, quoted) = rest.split_once("=\"")?;
            let (value, after) = unquote(quoted)?;
            labels.push(Label { name, value });
            rest = after.strip_prefix(',').unwrap_or(after);
        }
        Some(Self { series, metric, labels, value })
    }

    fn has_names(&self) -> bool {
        !self.labels.iter().all(Label::is_public)
    }

    fn series_without_names(&self) -> String {
        let mut kept = Vec::new();
        for label in &self.labels {
            if let Some(value) = label.public_value() {
                kept.push(format!("{}=\"{}\"", label.name, escape_label(value)));
            }
        }
        if kept.is_empty() { self.metric.to_owned() } else { format!("{}{{{}}}", self.metric, kept.join(",")) }
    }
}

impl Label<'_> {
    fn is_public(&self) -> bool {
        PUBLIC_LABELS.contains(&self.name)
    }

    /// Returns the form of the label's value that everybody may see, if any. The groups of Highwater's own tools become
    /// a pattern, because alerts treat them differently.
    fn public_value(&self) -> Option<&str> {
        match self.name {
            "consumergroup" if self.value.starts_with("highwater-archive.") => Some("highwater-archive.*"),
            "consumergroup" if self.value.ends_with(".resent-letters") => Some("*.resent-letters"),
            "consumergroup" if self.value.ends_with(".highwater-copy") => Some("*.highwater-copy"),
            _ => self.is_public().then_some(&*self.value),
        }
    }
}

/// Returns the text before the closing quote, without its escapes, and the text after it.
fn unquote(text: &str) -> Option<(Cow<'_, str>, &str)> {
    let (plain, after) = text.split_once('"')?;
    if !plain.contains('\\') {
        return Some((Cow::Borrowed(plain), after));
    }

    let mut value = String::new();
    let mut characters = text.chars();
    loop {
        match characters.next()? {
            '"' => return Some((Cow::Owned(value), characters.as_str())),
            '\\' => value.push(characters.next().map(|escaped| if escaped == 'n' { '\n' } else { escaped })?),
            character => value.push(character),
        }
    }
}

#[cfg(test)]
mod tests {
    use highwater_services::base::page::Page;

    use super::*;

    /// Returns the samples that remain of a family for a viewer who sees only the value `own`.
    fn remaining(aggregator: &mut Aggregator, metric: &str, samples: &[(&str, i64)]) -> String {
        let mut page = Page::default();
        page.family(metric, if metric.ends_with("_total") { "counter" } else { "gauge" }, "Help.");
        for (labels, value) in samples {
            page.sample(metric, labels, value);
        }
        let text = aggregator.without_names(&page.0, |label| label.value == "own");
        text.lines().skip(2).collect::<Vec<_>>().join("; ").replace(metric, "m")
    }

    #[test]
    fn the_worst_value_of_a_gauge_remains() {
        let samples = [(r#"topic="a""#, 1), (r#"topic="own""#, 9), (r#"topic="b""#, 0), (r#"later="c""#, 1)];
        for (metric, expected) in [
            ("highwater_partition_serving", r#"m{topic="own"} 9; m 0"#),
            ("kafka_topic_partition_under_replicated_partition", r#"m{topic="own"} 9; m 1"#),
            ("a_later_metric_seconds", r#"m{topic="own"} 9; m 1"#),
            ("a_later_metric", r#"m{topic="own"} 9; m 2"#),
            ("kafka_topic_partition_oldest_offset", r#"m{topic="own"} 9"#),
        ] {
            assert_eq!(remaining(&mut Aggregator::default(), metric, &samples), expected, "{metric}");
        }
    }

    #[test]
    fn no_part_of_a_group_id_passes_for_a_public_label() {
        let ids = [r#"a",state="b"#, "c\n# HELP d 1", r"e\", "f} 1", "highwater-archive.g", "h.resent-letters"];
        let labels = ids.map(|id| format!(r#"consumergroup="{}",topic="own""#, escape_label(id)));
        let samples = labels.each_ref().map(|labels| (labels.as_str(), 1));
        assert_eq!(
            remaining(&mut Aggregator::default(), "lag", &samples),
            r#"m 4; m{consumergroup="highwater-archive.*"} 1; m{consumergroup="*.resent-letters"} 1"#
        );
    }

    /// A sum that fell with a deleted topic would raise the alert for new dead letters.
    #[test]
    fn a_sum_of_counters_never_falls() {
        let mut aggregator = Aggregator::default();
        let (a, b) = (r#"topic="a",reason="age""#, r#"topic="b",reason="age""#);
        for (samples, sum) in [(&[(a, 5), (b, 2)][..], 7), (&[(b, 3)], 8), (&[(b, 3)], 8), (&[(a, 1), (b, 1)], 10)] {
            assert_eq!(remaining(&mut aggregator, "drops_total", samples), format!(r#"m{{reason="age"}} {sum}"#));
        }
    }
}
