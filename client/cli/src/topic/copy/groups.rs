//! Gives a stopped consumer group a position in the target, before every copied record that it has not read.
//!
//! The oldest timestamp among a partition's unread records gives a position that skips none of them. The first unread
//! record itself is at or after that position, and is found by its content.

use std::collections::{BTreeMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::ops::Range;

use highwater_client::internal::AdminOffsetMetadataExt;
use highwater_client::{Client, ConsumerRecord, ErrorCode, OffsetAndMetadata, StartFrom};
use highwater_common::cleanup::Cleanup;
use highwater_common::position::Position;

use super::job::CopyJob;
use super::plan::CopyPlan;
use super::reader::{OffsetReader, OnDeletion};
use super::topic_log::{TopicLog, partition_number};
use crate::failure::Failure;

/// The copied records in one target partition that a group has not read at the source.
#[derive(Clone, Default)]
struct Unread {
    oldest_timestamp: Option<i64>,
    /// The source partitions that they come from.
    sources: HashSet<usize>,
    /// The fingerprint of the first record from each of these.
    first_records: HashSet<u64>,
}

/// Checks before a copy that a group's position can be carried over. With `--follow`, it may still be running.
pub(super) async fn check(job: &CopyJob<'_>, group: &str) -> Result<(), Failure> {
    let source = &job.source;
    if source.client.admin().describe_group(group).await?.is_share_group() {
        return Err(Failure::Usage(format!(
            "{group} is a share group, which has no single position: let it finish the records of {} instead",
            source.name()
        )));
    }
    if source.client.admin().committed_in(group, source.name()).await?.is_empty() {
        return Err(Failure::NotFound(format!("group {group} has no committed offset in {}", source.name())));
    }

    job.target_client.admin().check_may_commit(group, &job.arguments.to).await?;
    if job.arguments.follow { Ok(()) } else { check_stopped(job, group).await }
}

/// Commits a group's position in the target. Returns false, and changes nothing, if it has one there.
pub(super) async fn carry_over(
    job: &CopyJob<'_>,
    target: &TopicLog,
    plan: &mut CopyPlan,
    group: &str,
) -> Result<bool, Failure> {
    let admin = target.client.admin();
    if !admin.committed_in(group, target.name()).await?.is_empty() {
        return Ok(false);
    }
    check_stopped(job, group).await?;

    let ranges = unread_ranges(&job.source, plan, group).await?;
    let source_starts = job.source.offsets(Position::Earliest).await?;
    let target_starts = target.offsets(Position::Earliest).await?;
    let has_lost_unread =
        ranges.iter().zip(source_starts).any(|(range, start)| !range.is_empty() && range.start < start);
    // The target may have unread records that the source no longer has, and they may be anywhere.
    let mut positions = target_starts.clone();
    if !has_lost_unread {
        positions = Box::pin(first_unread_offsets(&job.source, target, plan, ranges)).await?;
    }

    let mut offsets = BTreeMap::new();
    for (index, (position, start)) in positions.into_iter().zip(target_starts).enumerate() {
        // The group has not read what other producers have written to the target either.
        let offset = position.min(plan.checkpoint.targets[index].unmixed_end).max(start);
        offsets.insert(partition_number(index), OffsetAndMetadata::new(offset));
    }
    admin.commit_in(group, target.name(), &offsets).await?;
    Ok(true)
}

async fn check_stopped(job: &CopyJob<'_>, group: &str) -> Result<(), Failure> {
    for client in [&job.source.client, &job.target_client] {
        if has_members(client, group).await? {
            return Err(Failure::Error(format!("group {group} has members: stop them, and run the command again")));
        }
    }
    Ok(())
}

async fn has_members(client: &Client, group: &str) -> Result<bool, Failure> {
    match client.admin().describe_group(group).await {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(false),
        described => Ok(!described?.members.is_empty()),
    }
}

/// Returns the offsets of each source partition that are copied, and that the group has not read.
async fn unread_ranges(source: &TopicLog, plan: &CopyPlan, group: &str) -> Result<Vec<Range<i64>>, Failure> {
    let committed = source.client.admin().committed_in(group, source.name()).await?;

    let mut ranges = Vec::new();
    for (index, partition) in plan.checkpoint.sources.iter().enumerate() {
        let read = committed.get(&partition_number(index)).map_or(0, |position| position.offset);
        ranges.push(read.max(partition.first)..partition.next);
    }
    Ok(ranges)
}

/// Returns an offset in each target partition before which there is no record from these ranges of the source.
async fn first_unread_offsets(
    source: &TopicLog,
    target: &TopicLog,
    plan: &mut CopyPlan,
    ranges: Vec<Range<i64>>,
) -> Result<Vec<i64>, Failure> {
    let hasher = RandomState::new();
    let mut unread = vec![Unread::default(); target.partitions()];
    let mut reader = OffsetReader::new(source, ranges, OnDeletion::Fail);
    while let Some(fetched) = reader.next_batch().await? {
        let mut records = Vec::new();
        plan.conversion.convert(&fetched, &mut records).await?;
        for placed in records {
            unread[placed.target_partition].add(&placed.record, fetched.partition, &hasher);
        }
    }

    let ends: Vec<i64> = plan.checkpoint.targets.iter().map(|partition| partition.end).collect();
    let mut offsets = offsets_by_time(target, &unread, &ends).await?;
    // Compaction may have removed a first record and kept a later one with the same content.
    if Cleanup::of(&target.settings().await?).compacts {
        return Ok(offsets);
    }

    let ranges = offsets.iter().zip(&ends).map(|(offset, end)| *offset..*end).collect();
    let mut reader = OffsetReader::new(target, ranges, OnDeletion::Skip);
    let mut first_matches: Vec<Option<i64>> = vec![None; offsets.len()];
    while unread.iter().any(|partition| !partition.first_records.is_empty())
        && let Some(fetched) = reader.next_batch().await?
    {
        let partition = fetched.partition;
        for record in fetched.records() {
            if !unread[partition].first_records.remove(&fingerprint(&record.to_record(), &hasher)) {
                continue;
            }
            let first = *first_matches[partition].get_or_insert(record.offset);
            // While one is missing, the later records from its source partition may be before the first match.
            if unread[partition].first_records.is_empty() {
                offsets[partition] = first;
            }
        }
    }
    Ok(offsets)
}

/// Returns the first offset in each target partition that is not older than its unread records, or else its end.
async fn offsets_by_time(target: &TopicLog, unread: &[Unread], ends: &[i64]) -> Result<Vec<i64>, Failure> {
    let mut queries = Vec::new();
    for (index, (partition, end)) in unread.iter().zip(ends).enumerate() {
        let at = match partition.oldest_timestamp {
            None => StartFrom::Offset(*end),
            // A search by time does not find records without a timestamp.
            Some(..0) => StartFrom::Earliest,
            Some(timestamp) => StartFrom::Timestamp(timestamp),
        };
        queries.push((target.name().to_owned(), partition_number(index), at));
    }

    let listed = target.client.admin().list_offsets(&queries).await?;
    Ok(listed.iter().zip(ends).map(|(found, end)| if found.offset < 0 { *end } else { found.offset }).collect())
}

impl Unread {
    fn add(&mut self, record: &ConsumerRecord, source_partition: usize, hasher: &RandomState) {
        let oldest = self.oldest_timestamp.get_or_insert(record.timestamp);
        *oldest = record.timestamp.min(*oldest);
        if self.sources.insert(source_partition) {
            self.first_records.insert(fingerprint(record, hasher));
        }
    }
}

fn fingerprint(record: &ConsumerRecord, hasher: &RandomState) -> u64 {
    hasher.hash_one((record.timestamp, &record.key, &record.value))
}
