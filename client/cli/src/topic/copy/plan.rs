//! Everything that is decided and checked before a copy writes: for a new copy, or for one that continues.

use std::ops::Range;

use highwater_client::internal::ProducerExactExt;
use highwater_common::position::{Position, check_not_deleted};

use super::CopyArguments;
use super::checkpoint::{Checkpoint, MAX_MERGED_PARTITIONS, SourcePartition, TargetPartition};
use super::conversion::Conversion;
use super::job::CopyJob;
use super::placement::{KeyEvidence, KeyHash};
use super::survey::{CopyLosses, RecordSurvey};
use super::target::{CopyTarget, TargetTopic, check_partitions};
use super::topic_log::{TopicLog, partition_number};
use crate::confirm;
use crate::failure::Failure;
use crate::produce::TopicRules;

pub(super) struct CopyPlan {
    pub(super) checkpoint: Checkpoint,
    pub(super) conversion: Conversion,
    pub(super) is_resumed: bool,
    /// The number of records that a new copy has checked.
    pub(super) records: u64,
    topic: TargetTopic,
}

impl CopyPlan {
    /// Checks a new copy, and asks the user what the records do not tell. It changes nothing in the clusters.
    pub(super) async fn begin(job: &CopyJob<'_>, existing: Option<TopicLog>) -> Result<Self, Failure> {
        let arguments = job.arguments;
        let target = match existing {
            Some(log) => CopyTarget::existing(job, log).await?,
            None => CopyTarget::missing(job).await?,
        };
        let rules = TopicRules::new(&target.settings, Some(target.logs.len()));
        check_target(job, &rules)?;

        let ranges = source_ranges(job).await?;
        let sources = ranges.iter().map(|range| SourcePartition::starting_at(range.start)).collect();
        let mut conversion = job.conversion(job.range.times(), &target.settings, target.logs.len()).await?;
        let survey = RecordSurvey::run(job, ranges, &mut conversion, &rules).await?;

        let source_rules = TopicRules::new(&job.source_settings, Some(job.source.partitions()));
        let CopyLosses { mut warnings, notes } = survey.losses(&arguments.to, &source_rules, &rules);
        warnings.extend(selection_warnings(job, &conversion, survey.records));
        if let Some(schemas) = &conversion.schemas {
            warnings.extend(schemas.check().await?);
        }
        if moves_keys(job, &conversion) && survey.keys.has_keys() {
            conversion.placement.partitioner = choose_partitioner(job, &survey.keys, target.logs.len())?;
            if survey.keys.is_mixed() {
                warnings.push(format!(
                    "no usual partitioner fits all keys of {}. If a key is in several of its partitions, the copy does not \
                     keep the order between them, and compaction may keep an older value",
                    arguments.from
                ));
            }
        } else {
            conversion.placement.partitioner = arguments.partitioner;
        }

        for note in target.notes.iter().chain(&notes) {
            eprintln!("{note}");
        }
        confirm::deletion(&warnings, "copy these records", arguments.yes || arguments.dry_run)?;

        let checkpoint = Checkpoint {
            source: job.source_digest(),
            selection: job.selection_digest(),
            times: job.range.times(),
            partitioner: conversion.placement.partitioner,
            producer_id: job.target_client.producer().new_producer_id(&arguments.to).await?,
            sources,
            targets: target.logs.iter().map(TargetPartition::with_log).collect(),
            ..Checkpoint::default()
        };
        Ok(Self { checkpoint, conversion, is_resumed: false, records: survey.records, topic: target.topic })
    }

    /// Checks that the arguments mean the same copy as a checkpoint, which is stored in `group`.
    pub(super) async fn resume(
        job: &CopyJob<'_>,
        target: TopicLog,
        mut checkpoint: Checkpoint,
        group: &str,
    ) -> Result<Self, Failure> {
        check_partitions(job.arguments, &target)?;
        // A copy without a partitioner stops before its first key that has to move.
        if checkpoint.partitioner.is_none() && checkpoint.sources.len() != checkpoint.targets.len() {
            checkpoint.partitioner = job.arguments.partitioner;
        }
        if let Some(difference) = difference(job, &target, &checkpoint) {
            return Err(Failure::Usage(format!(
                "cannot continue the earlier copy into {}, because {difference}: name a new topic. To add other records \
                 to this one, run `highwater group delete {group}` and add --append, which duplicates those that it has",
                target.name()
            )));
        }

        let settings = target.settings().await?;
        let mut conversion = job.conversion(checkpoint.times.clone(), &settings, target.partitions()).await?;
        conversion.placement.partitioner = checkpoint.partitioner;
        if job.arguments.dry_run {
            let ends = job.source.offsets(Position::Latest).await?;
            let ranges = checkpoint.sources.iter().zip(ends).map(|(partition, end)| partition.next..end).collect();
            let rules = TopicRules::new(&settings, Some(target.partitions()));
            RecordSurvey::run(job, ranges, &mut conversion, &rules).await?;
        }

        eprintln!("continuing the earlier copy into {}", target.name());
        Ok(Self { checkpoint, conversion, is_resumed: true, records: 0, topic: TargetTopic::Existing(target) })
    }

    /// Registers the schemas, and creates the target if it is new.
    pub(super) async fn create(&mut self, job: &CopyJob<'_>) -> Result<TopicLog, Failure> {
        // The schemas come first, so that no topic is left that would reject its records.
        if let Some(schemas) = &mut self.conversion.schemas {
            schemas.register().await?;
        }
        let target = self.topic.open(job, self.checkpoint.targets.len()).await?;
        self.checkpoint.target_id = target.topic.id.to_string();

        if !self.is_resumed {
            // Retention may have moved on during the checks. The copy begins with what the source has now.
            let starts = job.source.offsets(Position::Earliest).await?;
            for (partition, start) in self.checkpoint.sources.iter_mut().zip(starts) {
                *partition = SourcePartition::starting_at(partition.first.max(start));
            }
        }
        Ok(target)
    }
}

/// Fails if a target with these rules cannot take this copy, whatever its records are.
fn check_target(job: &CopyJob<'_>, rules: &TopicRules) -> Result<(), Failure> {
    let CopyArguments { from, to, no_schemas, .. } = job.arguments;
    let fewest_partitions = job.source.partitions().div_ceil(MAX_MERGED_PARTITIONS);
    if rules.partitions < fewest_partitions {
        return Err(Failure::Usage(format!(
            "a copy merges at most {MAX_MERGED_PARTITIONS} partitions of {from} into one: give {to} at least {fewest_partitions}"
        )));
    }
    if rules.has_append_time {
        return Err(Failure::Usage(format!(
            "{to} would replace the timestamps of the records: give it message.timestamp.type=CreateTime until the copy has ended"
        )));
    }
    if let Some(rule) = rules.schemas.first()
        && *no_schemas
    {
        let part = rule.part.name();
        return Err(Failure::Usage(format!(
            "{to} validates the schema of each {part}: leave out --no-schemas, or give it {part}.schema.validation=none"
        )));
    }
    Ok(())
}

/// Returns warnings about a range or a filter that selects this number of records.
fn selection_warnings(job: &CopyJob<'_>, conversion: &Conversion, records: u64) -> Vec<String> {
    let CopyArguments { from, to, follow, .. } = job.arguments;
    let mut warnings = Vec::new();
    let takes_all = conversion.filter.is_empty() && job.range.begin == Position::Earliest && job.range.end.is_none();
    if records == 0 && !takes_all && !follow {
        warnings.push(format!("no record of {from} is within --offset and passes the filters"));
    }
    if job.filters_compacted_values() {
        warnings.push(format!(
            "{from} is compacted, and the filter looks at each record alone: if the newest value of a key does not pass \
             it, {to} keeps an older value of that key"
        ));
    }
    warnings
}

/// Returns the offsets of each source partition from the beginning of the copy to the present end.
async fn source_ranges(job: &CopyJob<'_>) -> Result<Vec<Range<i64>>, Failure> {
    let name = job.source.name();
    let starts = job.source.offsets(job.range.begin).await?;
    let ends = job.source.offsets(Position::Latest).await?;

    let mut ranges = Vec::new();
    for (partition, (start, end)) in starts.into_iter().zip(ends).enumerate() {
        check_not_deleted(job.range.begin, start, name, partition_number(partition), "--offset")
            .map_err(Failure::Error)?;
        if start > end {
            return Err(Failure::Usage(format!(
                "{name}-{partition} ends at offset {end}, before {start}: name a time"
            )));
        }
        ranges.push(start..end);
    }
    Ok(ranges)
}

/// Whether keys may belong into other partitions at the target than at the source.
fn moves_keys(job: &CopyJob<'_>, conversion: &Conversion) -> bool {
    job.arguments.partitioner.is_some()
        || conversion.placement.source_partitions != conversion.placement.target_partitions
        || conversion.schemas.as_ref().is_some_and(|schemas| schemas.may_change_keys())
}

/// Returns the partitioner that the user names, or else the one that the keys show. Otherwise it asks.
fn choose_partitioner(job: &CopyJob<'_>, keys: &KeyEvidence, partitions: usize) -> Result<Option<KeyHash>, Failure> {
    let CopyArguments { from, partitioner, .. } = job.arguments;
    if partitioner.is_some() || partitions == 1 {
        return Ok(*partitioner);
    }

    match keys.conclusion() {
        Ok(hash) => {
            eprintln!("the producers of {from} place keys as {} does", hash.name());
            Ok(Some(hash))
        }
        Err(doubt) => {
            KeyHash::ask(&format!("cannot tell which partitioner the producers of {from} use, because {doubt}"))
                .map(Some)
        }
    }
}

/// Says in what the arguments or the topics differ from those of a checkpoint, if they do.
fn difference(job: &CopyJob<'_>, target: &TopicLog, checkpoint: &Checkpoint) -> Option<&'static str> {
    if checkpoint.source != job.source_digest() {
        Some("it had another source, or the source was deleted and created again")
    } else if checkpoint.selection != job.selection_digest() {
        Some("it had another --offset, filter or --no-schemas")
    } else if job.arguments.partitioner.is_some() && job.arguments.partitioner != checkpoint.partitioner {
        Some("it had another partitioner")
    } else if checkpoint.sources.len() != job.source.partitions() || checkpoint.targets.len() != target.partitions() {
        Some("partitions were added to one of the topics")
    } else {
        None
    }
}
