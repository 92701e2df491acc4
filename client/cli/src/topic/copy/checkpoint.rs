//! How far a copy has come, and where that is stored.
//!
//! A checkpoint is JSON in the metadata of a consumer group's offsets in the target topic. So it is in the target's
//! cluster wherever the source is, and is deleted with the target. Brokers limit the metadata of one offset, so a long
//! text continues in the next partitions. One request commits all pieces together.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use highwater_client::internal::AdminOffsetMetadataExt;
use highwater_client::{ErrorCode, OffsetAndMetadata};
use highwater_protocol::records::batch::BatchHeader;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use uuid::Uuid;

use super::placement::KeyHash;
use super::topic_log::{TopicLog, partition_number};
use crate::failure::Failure;

/// The longest time between two checkpoints of a copy that is waiting for records.
pub(super) const SAVE_INTERVAL: Duration = Duration::from_secs(1);
/// How long a checkpoint must stay the same before its run counts as ended.
const TAKE_OVER_DELAY: Duration = Duration::from_secs(3);
/// The most source partitions for each target partition with which every checkpoint fits into its pieces.
pub(super) const MAX_MERGED_PARTITIONS: usize = 50;
/// The size of one piece. The default of `offset.metadata.max.bytes` is 4,096.
const PIECE_BYTES: usize = 4000;
/// How long to retry until the group's coordinator knows a new topic.
const NEW_TOPIC_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// The number of different sequence numbers. After the last one they begin at 0 again.
const SEQUENCES: i64 = 1 << 31;

/// The state of a copy before a round, and what that round writes.
#[derive(Clone, Default, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct Checkpoint {
    /// A random number that changes with each save. By it, a run notices another one.
    pub(super) stamp: u64,
    /// False if the run has ended in order.
    pub(super) is_running: bool,
    /// A digest of the source's cluster id, name and topic id.
    pub(super) source: String,
    /// A digest of the arguments that choose and change records.
    pub(super) selection: String,
    pub(super) target_id: String,
    /// The timestamps to copy. They are stored, because arguments such as `@-1h` mean another time in each run.
    pub(super) times: Range<i64>,
    /// The hash that places keys, or `None` if records keep their partitions.
    pub(super) partitioner: Option<KeyHash>,
    /// The producer id of all runs of this copy.
    pub(super) producer_id: i64,
    pub(super) sources: Vec<SourcePartition>,
    pub(super) targets: Vec<TargetPartition>,
}

/// The offsets of a source partition: `first <= next <= round_end`. As JSON, it is an array.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(into = "[i64; 3]")]
pub(super) struct SourcePartition {
    /// Where the copy began.
    pub(super) first: i64,
    /// All records before this offset are copied.
    pub(super) next: i64,
    /// The round copies the records before this offset.
    pub(super) round_end: i64,
}

/// What a target partition has of the copy. As JSON, it is an array.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(into = "[i64; 4]")]
pub(super) struct TargetPartition {
    /// The number of records that are known to be written.
    pub(super) records: i64,
    /// The number of further records that the round writes.
    pub(super) round_records: i64,
    /// The further records get this offset or later ones.
    pub(super) end: i64,
    /// No other producer has written a record before this offset.
    pub(super) unmixed_end: i64,
}

impl SourcePartition {
    pub(super) fn starting_at(offset: i64) -> Self {
        Self { first: offset, next: offset, round_end: offset }
    }
}

impl From<SourcePartition> for [i64; 3] {
    fn from(partition: SourcePartition) -> Self {
        [partition.first, partition.next, partition.round_end]
    }
}

impl TargetPartition {
    /// Describes a partition that has these offsets before the copy.
    pub(super) fn with_log(log: &Range<i64>) -> Self {
        Self { records: 0, round_records: 0, end: log.end, unmixed_end: log.start }
    }

    /// Returns the sequence number of the next record.
    pub(super) fn sequence(&self) -> i32 {
        i32::try_from(self.records.rem_euclid(SEQUENCES)).expect("a sequence number has 31 bits")
    }

    /// Returns how many records up to the end of one of the copy's own batches are not counted yet.
    pub(super) fn uncounted_records(&self, header: &BatchHeader) -> i64 {
        let distance = (i64::from(header.last_sequence()) + 1 - self.records).rem_euclid(SEQUENCES);
        // A greater distance means that the batch is older than the counted records.
        if distance < SEQUENCES / 2 { distance } else { 0 }
    }

    /// Counts records of the round as written. `end` is the offset after the last one, or 0 if that is unknown.
    pub(super) fn add_written(&mut self, records: i64, end: i64) {
        if self.unmixed_end == self.end && end - self.end == records {
            self.unmixed_end = end;
        }
        self.end = self.end.max(end);
        self.records += records;
        self.round_records -= records;
    }
}

impl From<TargetPartition> for [i64; 4] {
    fn from(partition: TargetPartition) -> Self {
        [partition.records, partition.round_records, partition.end, partition.unmixed_end]
    }
}

/// The group that holds the checkpoint of a target.
pub(super) struct CheckpointStore {
    group: String,
    /// The stamp of the checkpoint that this run has last loaded or saved.
    stamp: Option<u64>,
}

impl CheckpointStore {
    pub(super) fn new(target: &str) -> Self {
        // With the topic's name first, the ACLs for a team's prefix cover the group.
        Self { group: format!("{target}.highwater-copy"), stamp: None }
    }

    pub(super) fn group(&self) -> &str {
        &self.group
    }

    /// Returns the checkpoint of an earlier run, if there is one. Fails if that run is still going on.
    pub(super) async fn take_over(&mut self, target: &TopicLog) -> Result<Option<Checkpoint>, Failure> {
        let Some(checkpoint) = self.load(target).await? else { return Ok(None) };
        self.stamp = Some(checkpoint.stamp);

        if checkpoint.is_running {
            tokio::time::sleep(TAKE_OVER_DELAY).await;
            if !self.is_current(target).await? {
                return Err(Failure::Error(format!("another copy into {} is running: stop it first", target.name())));
            }
        }
        Ok(Some(checkpoint))
    }

    /// Stores a checkpoint with a new stamp. Fails if another run has saved one since this run did.
    pub(super) async fn save(&mut self, target: &TopicLog, checkpoint: &mut Checkpoint) -> Result<(), Failure> {
        if !self.is_current(target).await? {
            return Err(Failure::Error(format!(
                "another copy into {} has taken over, or the topic or the group {} was deleted",
                target.name(),
                self.group
            )));
        }

        checkpoint.stamp = Uuid::new_v4().as_u64_pair().0;
        let offsets = encode(checkpoint);
        let admin = target.client.admin();
        let deadline = Instant::now() + NEW_TOPIC_TIMEOUT;
        while let Err(error) = admin.commit_in(&self.group, target.name(), &offsets).await {
            if error.code() != Some(ErrorCode::UnknownTopicOrPartition) || Instant::now() >= deadline {
                return Err(error.into());
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
        self.stamp = Some(checkpoint.stamp);
        Ok(())
    }

    async fn is_current(&self, target: &TopicLog) -> Result<bool, Failure> {
        Ok(self.load(target).await?.map(|checkpoint| checkpoint.stamp) == self.stamp)
    }

    async fn load(&self, target: &TopicLog) -> Result<Option<Checkpoint>, Failure> {
        let group = &self.group;
        let offsets = target.client.admin().committed_in(group, target.name()).await?;
        let Ok(checkpoint) = decode(&offsets) else {
            return Err(Failure::Error(format!(
                "the offsets of group {group} are not the checkpoint of a copy: to begin a new copy, run `highwater group \
                 delete {group}`"
            )));
        };

        // The offsets of a deleted topic may outlive it for a moment.
        Ok(checkpoint.filter(|checkpoint| checkpoint.target_id == target.topic.id.to_string()))
    }
}

fn encode(checkpoint: &Checkpoint) -> BTreeMap<i32, OffsetAndMetadata> {
    let text = serde_json::to_vec(checkpoint).expect("its keys are text");
    assert!(text.len() <= PIECE_BYTES * checkpoint.targets.len(), "MAX_MERGED_PARTITIONS limits the size");

    let mut offsets = BTreeMap::new();
    for (index, (piece, partition)) in text.chunks(PIECE_BYTES).zip(&checkpoint.targets).enumerate() {
        let metadata = String::from_utf8(piece.to_vec()).expect("a checkpoint is ASCII");
        offsets
            .insert(partition_number(index), OffsetAndMetadata { metadata, ..OffsetAndMetadata::new(partition.end) });
    }
    offsets
}

/// Reads the first JSON value of the pieces. Pieces of a longer, older checkpoint may follow it.
fn decode(offsets: &BTreeMap<i32, OffsetAndMetadata>) -> Result<Option<Checkpoint>, serde_json::Error> {
    let text: String = offsets.values().map(|offset| offset.metadata.as_str()).collect();
    let mut values = serde_json::Deserializer::from_str(&text).into_iter::<Checkpoint>();
    values.next().transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_numbers(number: i64, targets: usize) -> Checkpoint {
        let target = TargetPartition { records: number, round_records: number, end: number, unmixed_end: number };
        Checkpoint {
            stamp: u64::MAX,
            source: "s".repeat(44),
            selection: "s".repeat(44),
            target_id: Uuid::nil().to_string(),
            times: i64::MIN..i64::MAX,
            partitioner: Some(KeyHash::Librdkafka),
            producer_id: i64::MAX,
            sources: vec![SourcePartition::starting_at(number); targets * MAX_MERGED_PARTITIONS],
            targets: vec![target; targets],
            ..Checkpoint::default()
        }
    }

    #[test]
    fn the_largest_checkpoint_fits_and_a_shorter_one_replaces_it() {
        assert_eq!(encode(&with_numbers(i64::MAX, 1)).len(), 1);
        let long = with_numbers(i64::MAX, 3);
        let mut offsets = encode(&long);
        assert_eq!(offsets.len(), 3);
        assert_eq!(decode(&offsets).expect("decodes"), Some(long));

        let short = with_numbers(0, 3);
        offsets.extend(encode(&short));
        assert_eq!(decode(&offsets).expect("decodes"), Some(short));
        assert_eq!(decode(&BTreeMap::new()).expect("decodes"), None);
    }

    #[test]
    fn records_are_counted_across_the_last_sequence_number() {
        let partition = TargetPartition { records: SEQUENCES - 2, round_records: 9, end: 0, unmixed_end: 0 };
        let batch = |base_sequence| BatchHeader {
            base_sequence,
            last_offset_delta: 4,
            ..BatchHeader::empty(highwater_client::Compression::None)
        };
        assert_eq!(partition.uncounted_records(&batch(partition.sequence())), 5);
        assert_eq!(partition.uncounted_records(&batch(partition.sequence() - 100)), 0);
    }

    #[test]
    fn a_record_of_another_producer_ends_the_unmixed_offsets() {
        let mut partition = TargetPartition { round_records: 9, ..TargetPartition::with_log(&(10..10)) };
        for (records, end, unmixed_end) in [(3, 13, 13), (3, 17, 13), (3, 20, 13)] {
            partition.add_written(records, end);
            assert_eq!((partition.end, partition.unmixed_end), (end, unmixed_end));
        }
        assert_eq!((partition.records, partition.round_records), (9, 0));
    }
}
