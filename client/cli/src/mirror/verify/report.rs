//! Prints the result of `mirror verify`.

use highwater_common::wording::count;
use serde_json::{Value, json};

use super::PartitionOutcome;
use super::partition::Verdict;
use crate::failure::Failure;
use crate::output;

/// Prints a row for each topic or an object for each partition, and returns the exit status.
pub(super) fn print(outcomes: &[PartitionOutcome<'_>], is_json: bool) -> Result<(), Failure> {
    let printed = match is_json {
        true => outcomes.iter().try_for_each(|outcome| output::object(&object(outcome))),
        false => print_topics(outcomes),
    };

    // A reader that has gone must not hide a difference.
    let different = verdicts(outcomes).filter(|verdict| verdict.comparison.differences > 0).count();
    let failed = outcomes.len() - verdicts(outcomes).count();
    if different > 0 {
        return Err(Failure::Unhealthy(format!("the clusters differ in {}", count(different, "partition"))));
    }
    if failed > 0 {
        return Err(Failure::error(format!("{} could not be compared", count(failed, "partition"))));
    }
    let equal = count(equal(outcomes), "record");
    let later = later(outcomes);
    eprintln!("no difference in {equal} of {}", count(outcomes.len(), "partition"));
    if later > 0 {
        eprintln!("the source has {} more, which were not copied or not committed yet", count(later, "offset"));
    }
    printed
}

fn verdicts<'a>(outcomes: &'a [PartitionOutcome<'_>]) -> impl Iterator<Item = &'a Verdict> {
    outcomes.iter().filter_map(|outcome| outcome.verdict.as_ref().ok())
}

fn equal(outcomes: &[PartitionOutcome<'_>]) -> u64 {
    verdicts(outcomes).map(|verdict| verdict.comparison.equal).sum()
}

fn later(outcomes: &[PartitionOutcome<'_>]) -> i64 {
    verdicts(outcomes).map(|verdict| verdict.later).fold(0, i64::saturating_add)
}

fn problem(PartitionOutcome { topic, partition, verdict }: &PartitionOutcome<'_>) -> Option<String> {
    let what = match verdict {
        Err(reason) => format!("not compared: {reason}"),
        Ok(Verdict { comparison, .. }) => {
            let (offset, what) = comparison.first_difference.as_ref()?;
            format!("{}, the first at offset {offset}: {what}", count(comparison.differences, "difference"))
        }
    };
    Some(output::escaped(&format!("{topic}-{partition}: {what}")))
}

fn print_topics(outcomes: &[PartitionOutcome<'_>]) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for of_topic in outcomes.chunk_by(|a, b| a.topic == b.topic) {
        let result = of_topic.iter().map(Agreement::of).find(|result| *result != Agreement::Equal);
        let result = result.unwrap_or(Agreement::Equal).name();
        rows.push(vec![
            of_topic[0].topic.to_owned(),
            of_topic.len().to_string(),
            equal(of_topic).to_string(),
            later(of_topic).to_string(),
            result.to_owned(),
        ]);
    }
    output::table(&["TOPIC", "PARTITIONS", "EQUAL-RECORDS", "NOT-COPIED-YET", "RESULT"], &rows)?;
    outcomes.iter().filter_map(problem).try_for_each(|problem| output::line(&problem))
}

/// Whether both clusters have the same records in a partition.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Agreement {
    Equal,
    Different,
    Failed,
}

impl Agreement {
    fn of(outcome: &PartitionOutcome<'_>) -> Self {
        match &outcome.verdict {
            Ok(verdict) if verdict.comparison.differences == 0 => Self::Equal,
            Ok(_) => Self::Different,
            Err(_) => Self::Failed,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Equal => "equal",
            Self::Different => "different",
            Self::Failed => "failed",
        }
    }
}

fn object(outcome: &PartitionOutcome<'_>) -> Value {
    let verdict = outcome.verdict.as_ref().ok();
    let first = verdict.and_then(|verdict| verdict.comparison.first_difference.as_ref());
    json!({
        "topic": outcome.topic, "partition": outcome.partition, "result": Agreement::of(outcome).name(),
        "start": verdict.map(|verdict| verdict.offsets.start), "end": verdict.map(|verdict| verdict.offsets.end),
        "equal_records": verdict.map(|verdict| verdict.comparison.equal), "not_copied": verdict.map(|verdict| verdict.later),
        "differences": verdict.map(|verdict| verdict.comparison.differences),
        "first_difference": first.map(|(offset, reason)| json!({ "offset": offset, "reason": reason })),
        "error": outcome.verdict.as_ref().err(),
    })
}
