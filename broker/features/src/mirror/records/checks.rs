//! Checks that the source's logs continue ours, and finds where to fetch.

use std::collections::HashMap;

use futures_util::future::join_all;
use highwater_client::internal::BrokerConnection;
use highwater_core::data::mirror::{Position, Stop, StopReason};
use highwater_protocol::api::ApiKey;
use highwater_protocol::ids::Offset;
use highwater_protocol::message::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use highwater_protocol::message::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use highwater_protocol::message::{ListOffsetsRequest, OffsetForLeaderEpochRequest};
use highwater_services::base::by_topic::{ByTopic, by_topic};
use tokio::time::Instant;
use uuid::Uuid;

use super::fetch::{self, Following, READ_COMMITTED};
use super::partition::{CopyFailure, LedPartition, check_code};
use crate::mirror::limits::MIRROR_COMPARISONS;
use crate::mirror::service::Mirrors;

/// The timestamp with which ListOffsets asks for the latest offset.
const LATEST: i64 = -1;
/// The timestamp with which ListOffsets asks for the earliest offset.
const EARLIEST: i64 = -2;
/// The isolation level at which the latest offset is the high watermark.
const READ_UNCOMMITTED: i8 = 0;
/// How long the source cluster may search its remote storage for a timestamp, in milliseconds.
const SEARCH_MS: i32 = 20_000;

/// Checks mirrored partitions against the source before copying. Returns each one ready to fetch, or with its failure.
pub(super) async fn check(
    mirrors: &Mirrors,
    connection: &BrokerConnection,
    partitions: Vec<LedPartition>,
    from_ms: Option<i64>,
) -> (Vec<Following>, Vec<(LedPartition, CopyFailure)>) {
    let positions = join_all(partitions.iter().map(|partition| position(mirrors, partition)).collect::<Vec<_>>()).await;
    let mut checks = Checks { connection, passed: Vec::new(), failed: Vec::new() };
    for (partition, position) in partitions.into_iter().zip(positions) {
        match position {
            Ok(position) => checks.passed.push(Following::new(partition, position)),
            Err(failure) => checks.failed.push((partition, failure)),
        }
    }
    if let Err(error) = checks.run(from_ms).await {
        checks.keep(|_| Err(CopyFailure::Retry(error.to_string())));
    }
    (checks.passed, checks.failed)
}

async fn position(mirrors: &Mirrors, partition: &LedPartition) -> Result<Position, CopyFailure> {
    partition.check_disk_space(mirrors, 0)?;
    let position = partition.position(mirrors).await?;
    if position.has_ended {
        return Err(CopyFailure::Retry("the topic is being promoted".to_owned()));
    }
    if let Some(stop) = position.stop {
        return Err(stop.into());
    }
    Ok(position)
}

struct Checks<'a> {
    connection: &'a BrokerConnection,
    passed: Vec<Following>,
    failed: Vec<(LedPartition, CopyFailure)>,
}

/// The answers of a response, by topic and partition.
#[derive(Default)]
struct OffsetAnswers(HashMap<(String, i32), OffsetAnswer>);

struct OffsetAnswer {
    error_code: i16,
    leader_epoch: i32,
    offset: i64,
}

impl OffsetAnswers {
    fn epoch_and_offset(&self, partition: &LedPartition) -> Result<(i32, Offset), CopyFailure> {
        let answer = self.0.get(&(partition.topic.to_string(), partition.index));
        let answer = answer.ok_or_else(|| CopyFailure::Retry("the source's answer lacks the partition".into()))?;
        check_code(answer.error_code)?;
        Ok((answer.leader_epoch, Offset(answer.offset)))
    }

    fn offset(&self, partition: &LedPartition) -> Result<Offset, CopyFailure> {
        self.epoch_and_offset(partition).map(|(_, offset)| offset)
    }
}

impl Checks<'_> {
    async fn run(&mut self, from_ms: Option<i64>) -> highwater_client::Result<()> {
        let epoch_ends = self.epoch_ends().await?;
        let ends = self.list_offsets(LATEST, READ_UNCOMMITTED, |_| true).await?;
        // The log start comes last: if it has passed our end, the source may have forgotten our epoch before.
        let starts = self.list_offsets(EARLIEST, READ_UNCOMMITTED, |_| true).await?;
        self.keep(|following| check_offsets(following, &epoch_ends, &ends, &starts));

        if let Some(from_ms) = from_ms {
            self.skip_to(from_ms).await?;
        }
        self.compare_last_batches().await
    }

    /// Keeps the partitions that pass a check.
    fn keep(&mut self, mut check: impl FnMut(&mut Following) -> Result<(), CopyFailure>) {
        for mut following in std::mem::take(&mut self.passed) {
            match check(&mut following) {
                Ok(()) => self.passed.push(following),
                Err(failure) => self.failed.push((following.partition, failure)),
            }
        }
    }

    /// Starts empty mirrored partitions at the source's offset for a timestamp, or at its end if no record is that
    /// late.
    async fn skip_to(&mut self, from_ms: i64) -> highwater_client::Result<()> {
        let is_new = |following: &Following| following.position.next_offset == Offset(0);
        // The end comes first, or a record that arrives in between would be skipped.
        let ends = self.list_offsets(LATEST, READ_COMMITTED, is_new).await?;
        let firsts = self.list_offsets(from_ms, READ_COMMITTED, is_new).await?;
        self.keep(|following| {
            if is_new(following) {
                let end = ends.offset(&following.partition)?;
                let first = firsts.offset(&following.partition)?;
                following.start = following.start.max(if first.0 < 0 { end } else { first });
            }
            Ok(())
        });
        Ok(())
    }

    /// Checks that the source still has each partition's last copied batch. A source that is restored from a copy of
    /// its disks repeats ids and epochs (mirror rule 5).
    async fn compare_last_batches(&mut self) -> highwater_client::Result<()> {
        let version = fetch::version(self.connection, self.passed.iter().map(|following| &following.partition))?;
        let mut outcomes = Vec::new();
        for chunk in self.passed.chunks(MIRROR_COMPARISONS) {
            let comparisons: Vec<_> =
                chunk.iter().map(|following| compare_last_batch(self.connection, version, following)).collect();
            outcomes.extend(join_all(comparisons).await);
        }
        let mut outcomes = outcomes.into_iter();
        self.keep(|_| outcomes.next().expect("each partition has an outcome"));
        Ok(())
    }

    /// Groups the partitions by topic, each with its part of a request, if it has one.
    fn by_topic<T>(&self, part: impl Fn(&Following) -> Option<T>) -> ByTopic<T> {
        by_topic(self.passed.iter().filter_map(|following| {
            let partition = &following.partition;
            Some((partition.topic.to_string(), Uuid::nil(), partition.index, part(following)?))
        }))
    }

    async fn epoch_ends(&self) -> highwater_client::Result<OffsetAnswers> {
        let topics = self.by_topic(|Following { partition, position, .. }| {
            (position.source_epoch >= 0).then_some(OffsetForLeaderPartition {
                partition: partition.index,
                current_leader_epoch: partition.source_epoch,
                leader_epoch: position.source_epoch,
            })
        });
        let mut answers = OffsetAnswers::default();
        if topics.is_empty() {
            return Ok(answers);
        }
        let topics =
            topics.into_iter().map(|(topic, _, parts)| OffsetForLeaderTopic { topic, partitions: values(parts) });
        let request = OffsetForLeaderEpochRequest { replica_id: -1, topics: topics.collect() };
        let version = self.connection.version(ApiKey::OffsetForLeaderEpoch)?;
        let response = self.connection.call(&request, version).await?;

        for topic in response.topics {
            for partition in topic.partitions {
                let answer = OffsetAnswer {
                    error_code: partition.error_code,
                    leader_epoch: partition.leader_epoch,
                    offset: partition.end_offset,
                };
                answers.0.insert((topic.topic.clone(), partition.partition), answer);
            }
        }
        Ok(answers)
    }

    async fn list_offsets(
        &self,
        timestamp: i64,
        isolation_level: i8,
        is_asked: fn(&Following) -> bool,
    ) -> highwater_client::Result<OffsetAnswers> {
        let topics = self.by_topic(|following| {
            is_asked(following).then(|| ListOffsetsPartition {
                partition_index: following.partition.index,
                current_leader_epoch: following.partition.source_epoch,
                timestamp,
                ..ListOffsetsPartition::default()
            })
        });
        let mut answers = OffsetAnswers::default();
        if topics.is_empty() {
            return Ok(answers);
        }
        let topics = topics.into_iter().map(|(name, _, parts)| ListOffsetsTopic { name, partitions: values(parts) });
        let request =
            ListOffsetsRequest { replica_id: -1, isolation_level, topics: topics.collect(), timeout_ms: SEARCH_MS };
        let version = self.connection.version(ApiKey::ListOffsets)?;
        let response = self.connection.call(&request, version).await?;

        for topic in response.topics {
            for partition in topic.partitions {
                let answer = OffsetAnswer {
                    error_code: partition.error_code,
                    leader_epoch: partition.leader_epoch,
                    offset: partition.offset,
                };
                answers.0.insert((topic.name.clone(), partition.partition_index), answer);
            }
        }
        Ok(answers)
    }
}

fn values<T>(parts: Vec<(i32, T)>) -> Vec<T> {
    parts.into_iter().map(|(_, part)| part).collect()
}

fn check_offsets(
    following: &mut Following,
    epoch_ends: &OffsetAnswers,
    ends: &OffsetAnswers,
    starts: &OffsetAnswers,
) -> Result<(), CopyFailure> {
    let Following { partition, position, start, .. } = following;
    let end = ends.offset(partition)?;
    *start = starts.offset(partition)?;

    // Mirror rule 5: in the source, the last copied epoch has to reach our end.
    if *start <= position.next_offset && position.source_epoch >= 0 {
        let (epoch, epoch_end) = epoch_ends.epoch_and_offset(partition)?;
        position.check_epoch(epoch, epoch_end)?;
    }
    if end.0 < 0 {
        return Err(CopyFailure::Retry("the source does not know the end of the partition".to_owned()));
    }
    if end < position.next_offset {
        let why =
            format!("the source ends at offset {}, and was copied up to offset {}", end.0, position.next_offset.0);
        return Err(Stop::new(StopReason::Diverged, why).into());
    }
    partition.progress.note_source(end.0, -1, Instant::now());
    Ok(())
}

async fn compare_last_batch(
    connection: &BrokerConnection,
    version: i16,
    following: &Following,
) -> Result<(), CopyFailure> {
    let Following { partition, position, start, .. } = following;
    let Some(offset) = position.last_batch_offset(*start) else { return Ok(()) };
    let records = fetch::one_batch(connection, version, partition, offset).await?;
    match position.check_last_batch(&records, &partition.progress.replica.config()) {
        // A new leader, or a read from remote storage, may need a moment. That shows nothing about the batch.
        Err(_) if records.is_empty() => {
            Err(CopyFailure::Retry(format!("the source sends no records at offset {}", offset.0)))
        }
        checked => Ok(checked?),
    }
}
