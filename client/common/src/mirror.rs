//! Mirrors as people see them: their state, their lag, and what to do about a partition that is not copied.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_client::admin::{
    CopyState, Mirror, MirrorFinding, MirroredPartition, MirroredTopic, MirroredTopicState, Severity,
};

use crate::{units, wording};

/// The reason that a promotion reports while it only waits for its final pass over the source's schema registry.
pub const READS_REGISTRY: &str = "the registry of the source is still being read";

/// The time lag below which a mirrored partition counts as caught up. While producers write, the lag is never 0 in all
/// partitions at once.
const CAUGHT_UP_MS: i64 = 1000;
/// How long a partition without lag still counts as caught up while its source does not respond. After that, the source
/// may have received new records.
const SILENT_MS: i64 = 3000;
/// The time lag above which a mirror gets a warning.
const FAR_BEHIND_MS: i64 = 10 * 60 * 1000;

/// What a finding is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FindingKind {
    Source,
    Topic,
    Other,
}

impl FindingKind {
    /// Parses the text that the client reports.
    pub fn of(finding: &MirrorFinding) -> Self {
        match finding.kind.as_str() {
            "source" => Self::Source,
            "topic" => Self::Topic,
            _ => Self::Other,
        }
    }
}

/// The state of some topics, taken together. In JSON it is its name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MirrorState {
    /// The state of the partition that is worst off.
    Mirrored(CopyState),
    Promoting,
    Promoted,
}

impl MirrorState {
    /// Returns the name of the state.
    pub fn name(self) -> &'static str {
        match self {
            Self::Mirrored(state) => state.name(),
            Self::Promoting => "promoting",
            Self::Promoted => "promoted",
        }
    }
}

impl serde::Serialize for MirrorState {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// The partitions of some topics, taken together.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Progress {
    #[cfg_attr(test, schemars(with = "String"))]
    pub state: MirrorState,
    /// The offsets that are not copied yet, unless that is unknown for a partition.
    pub lag: Option<i64>,
    /// The largest lag in time.
    pub lag_ms: Option<i64>,
    /// The offsets that the source deleted before they were copied.
    pub missed_offsets: i64,
}

impl Progress {
    /// Sums up a mirror.
    pub fn of_mirror(mirror: &Mirror) -> Self {
        let mut progress = Self::of(&mirror.topics);
        if mirror.is_paused && progress.state == MirrorState::Mirrored(CopyState::Copying) {
            progress.state = MirrorState::Mirrored(CopyState::Paused);
        }
        progress
    }

    /// Sums up a topic.
    pub fn of_topic(topic: &MirroredTopic) -> Self {
        Self::of(std::slice::from_ref(topic))
    }

    fn of(topics: &[MirroredTopic]) -> Self {
        let partitions: Vec<_> = copied_partitions(topics).map(|(_, partition)| partition).collect();
        let worst = partitions.iter().map(|partition| partition.state).max().unwrap_or_default();
        let state = if !topics.is_empty() && topics.iter().all(MirroredTopic::is_promoted) {
            MirrorState::Promoted
        } else if topics.iter().any(|topic| topic.state() == MirroredTopicState::Promoting) {
            MirrorState::Promoting
        } else {
            MirrorState::Mirrored(worst)
        };

        let mut lag = Some(0_i64);
        let mut lag_ms = None;
        let mut missed_offsets = 0_i64;
        for partition in partitions {
            lag = lag.and_then(|sum| Some(sum.saturating_add(partition.lag()?)));
            lag_ms = lag_ms.max(partition.lag_ms);
            missed_offsets = missed_offsets.saturating_add(partition.missed_offsets);
        }
        if state == MirrorState::Promoted {
            lag = None;
        }
        Self { state, lag, lag_ms, missed_offsets }
    }
}

/// Returns the partitions of the topics that are not promoted.
pub fn copied_partitions(topics: &[MirroredTopic]) -> impl Iterator<Item = (&MirroredTopic, &MirroredPartition)> {
    let topics = topics.iter().filter(|topic| !topic.is_promoted());
    topics.flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)))
}

/// Returns the state of one partition.
pub fn partition_state(topic: &MirroredTopic, partition: &MirroredPartition) -> &'static str {
    if topic.is_promoted() { MirrorState::Promoted.name() } else { partition.state.name() }
}

/// Whether a mirror has topics, and all that are not promoted follow their source closely.
pub fn has_caught_up(mirror: &Mirror) -> bool {
    !mirror.topics.is_empty() && copied_partitions(&mirror.topics).all(|(_, partition)| follows_closely(partition))
}

fn follows_closely(partition: &MirroredPartition) -> bool {
    if partition.state != CopyState::Copying {
        return false;
    }
    let Some(lag) = partition.lag() else { return false };

    let limit_ms = if lag == 0 { SILENT_MS } else { CAUGHT_UP_MS };
    partition.lag_ms.is_some_and(|lag_ms| lag_ms < limit_ms)
}

/// Returns the word for a severity.
pub fn severity(severity: Severity) -> &'static str {
    match severity {
        Severity::Info => "info",
        Severity::Warning => "warning",
        Severity::Blocking => "blocking",
    }
}

/// Formats a lag in time.
pub fn lag_time(ms: i64) -> String {
    if ms < 1000 { format!("{ms} ms") } else { units::human_duration(Duration::from_millis(ms.unsigned_abs())) }
}

/// Says what is wrong with a mirror and what to do, in one sentence for each cause.
pub fn warnings(mirror: &Mirror) -> Vec<String> {
    let name = &mirror.name;
    let mut by_state: BTreeMap<CopyState, Vec<_>> = BTreeMap::new();
    for (topic, partition) in copied_partitions(&mirror.topics) {
        by_state.entry(partition.state).or_default().push((topic, partition));
    }

    let mut warnings = Vec::new();
    for (state, partitions) in by_state.iter().rev() {
        let Some((topic, first)) = partitions.first() else { continue };
        let Some(advice) = advice(*state, name) else { continue };

        let error = first.error.as_ref().map(|error| format!(": {}", error.trim_end_matches('.'))).unwrap_or_default();
        let state = state.name();
        let count = wording::count(partitions.len(), "partition");
        let example = format!("{}-{}", topic.name, first.partition);
        warnings.push(format!("mirror {name} is {state} in {count}, such as {example}{error}. {advice}"));
    }
    if let Some(copying) = by_state.get(&CopyState::Copying) {
        warnings.extend(far_behind(name, copying));
    }

    let missed = Progress::of_mirror(mirror).missed_offsets;
    if missed > 0 {
        warnings.push(format!(
            "mirror {name} has missed {}, which the source deleted before they were copied: raise the retention there",
            wording::count(missed, "offset")
        ));
    }
    warnings
}

/// Says that a mirror cannot copy something that it needs, if that is so.
pub fn blocked(mirror: &Mirror) -> Option<String> {
    let finding = mirror
        .findings
        .iter()
        .find(|finding| finding.severity == Severity::Blocking || FindingKind::of(finding) == FindingKind::Source)?;
    let name = &mirror.name;
    let message = finding.message.trim_end_matches('.');
    Some(format!("mirror {name} is blocked: {message}. See `highwater mirror status {name}`"))
}

fn far_behind(name: &str, copying: &[(&MirroredTopic, &MirroredPartition)]) -> Option<String> {
    let (topic, partition) = copying.iter().max_by_key(|(_, partition)| partition.lag_ms)?;
    let lag_ms = partition.lag_ms?;
    if lag_ms <= FAR_BEHIND_MS {
        return None;
    }

    let lag = lag_time(lag_ms);
    let cause = match partition.source_stable_end {
        Some(end) if partition.copied_end == Some(end) && partition.source_end > Some(end) => {
            format!("It waits for a transaction that is open at the source since offset {end}")
        }
        _ => format!("See whether it catches up with `highwater mirror status {name}`"),
    };
    Some(format!("mirror {name} is {lag} behind in {}-{}. {cause}", topic.name, partition.partition))
}

fn advice(state: CopyState, name: &str) -> Option<String> {
    let keep = format!("`highwater mirror promote {name} TOPIC --force` keeps the records that are here");
    let resync = format!("`highwater mirror resync {name} TOPIC` deletes them, and copies the topic again");
    Some(match state {
        CopyState::Copying => return None,
        CopyState::Paused => format!("Run `highwater mirror resume {name}` before the source deletes records"),
        CopyState::Unknown => "No leader has reported. If that lasts, see `highwater cluster health`".to_owned(),
        CopyState::Retrying => "It resumes automatically once that is fixed".to_owned(),
        CopyState::Failed => format!("`highwater mirror resume {name}` tries again; {keep}; {resync}"),
        CopyState::SourceDeleted => {
            format!(
                "`highwater topic delete TOPIC` deletes it here, too, and a new topic of that name is then copied; {keep}"
            )
        }
        _ => format!("{keep}; {resync}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The state of a partition, both ends, and its lag in time.
    type Partition = (CopyState, Option<(i64, i64)>, i64);

    /// A mirror with a topic in this state.
    fn mirror(state: &str, partitions: &[Partition]) -> Mirror {
        let mut topic = MirroredTopic::default();
        (topic.name, topic.state) = ("t".to_owned(), state.to_owned());
        for (index, (state, ends, lag_ms)) in (0..).zip(partitions) {
            let mut partition = MirroredPartition::default();
            (partition.partition, partition.state, partition.lag_ms) = (index, *state, Some(*lag_ms));
            (partition.copied_end, partition.source_end) = ends.unzip();
            topic.partitions.push(partition);
        }
        let mut mirror = Mirror::default();
        (mirror.name, mirror.topics) = ("old".to_owned(), vec![topic]);
        mirror
    }

    #[test]
    fn a_partition_without_a_report_makes_the_lag_unknown() {
        let copying = (CopyState::Copying, Some((5, 8)), 20);
        let known = mirror("copying", &[copying, copying]);
        let progress = Progress {
            state: MirrorState::Mirrored(CopyState::Copying),
            lag: Some(6),
            lag_ms: Some(20),
            missed_offsets: 0,
        };
        assert_eq!((Progress::of_mirror(&known), has_caught_up(&known), warnings(&known)), (progress, true, vec![]));

        let silent = mirror("copying", &[copying, (CopyState::Unknown, None, 0)]);
        let Progress { state, lag, .. } = Progress::of_mirror(&silent);
        assert_eq!((state.name(), lag, has_caught_up(&silent)), ("unknown", None, false));
        assert!(!has_caught_up(&Mirror::default()), "its topics may not be created yet");
    }

    #[test]
    fn each_cause_has_one_warning_until_the_promotion() {
        let diverged = (CopyState::Diverged, Some((9, 9)), 0);
        let partitions = [(CopyState::Copying, Some((5, 8)), 3_600_000), diverged, diverged];
        let mut stopped = mirror("copying", &partitions);
        stopped.topics[0].partitions[0].source_stable_end = Some(5);
        let [first, second] = warnings(&stopped).try_into().expect("two causes");
        assert!(first.starts_with("mirror old is diverged in 2 partitions, such as t-1. `highwater mirror"), "{first}");
        assert!(second.starts_with("mirror old is 60 min behind in t-0. It waits for a transaction"), "{second}");

        let promoted = mirror("promoted", &partitions);
        assert_eq!((Progress::of_mirror(&promoted).state.name(), warnings(&promoted)), ("promoted", vec![]));
    }
}
