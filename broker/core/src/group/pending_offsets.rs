//! Offsets that a transaction commits. They are pending until its marker comes, and are replicated state.
//!
//! The youngest record of a partition wins. So whatever is written to the log after a pending offset replaces it, and an end
//! of the transaction no longer puts it in force.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::coordinator_record::{OffsetCommitKey, OffsetCommitValue};
use highwater_protocol::ids::Offset;
use highwater_protocol::records::marker::Marker;
use prost::Message;

use super::records::DecodedRecord;
use crate::record::Change;

/// A topic's partition.
type TopicPartition = (String, i32);

struct PendingOffset {
    value: OffsetCommitValue,
    /// The offset of this commit's record in the coordinator's log.
    position: Offset,
}

/// The offsets of all groups that were committed in transactions which are still open. No inner map is empty.
#[derive(Default)]
pub(super) struct PendingOffsets {
    groups: BTreeMap<String, BTreeMap<TopicPartition, BTreeMap<i64, PendingOffset>>>,
    /// The groups in which each producer has pending offsets.
    producers: BTreeMap<i64, BTreeSet<String>>,
}

/// A pending offset in a snapshot. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Message)]
pub(super) struct SavedPendingOffset {
    #[prost(int64, tag = "1")]
    producer: i64,
    #[prost(int64, tag = "2")]
    position: i64,
    #[prost(bytes = "vec", tag = "3")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "4")]
    value: Vec<u8>,
}

impl PendingOffsets {
    /// Folds an offset of an open transaction.
    pub(super) fn add(&mut self, producer: i64, key: OffsetCommitKey, value: OffsetCommitValue, position: Offset) {
        self.producers.entry(producer).or_default().insert(key.group.clone());
        let partitions = self.groups.entry(key.group).or_default();
        let offsets = partitions.entry((key.topic, key.partition)).or_default();
        offsets.insert(producer, PendingOffset { value, position });
    }

    /// Removes a partition's pending offsets that were written before `position` in the coordinator's log, because a
    /// newer commit has superseded them.
    pub(super) fn replace(&mut self, key: &OffsetCommitKey, position: Offset) {
        if planted!(PendingOffsetsWin) {
            return;
        }
        let Some(partitions) = self.groups.get_mut(&key.group) else { return };
        let partition = (key.topic.clone(), key.partition);
        let Some(offsets) = partitions.get_mut(&partition) else { return };
        offsets.retain(|_, pending| pending.position > position);
        if offsets.is_empty() {
            partitions.remove(&partition);
        }
        if partitions.is_empty() {
            self.groups.remove(&key.group);
        }
    }

    /// Removes the pending offsets of a producer whose transaction has ended. Returns the offsets that now become
    /// committed, which is none if the transaction was aborted.
    pub(super) fn end(&mut self, producer: i64, result: Marker) -> Vec<(OffsetCommitKey, OffsetCommitValue)> {
        let mut committed = Vec::new();
        for group in self.producers.remove(&producer).unwrap_or_default() {
            let Some(partitions) = self.groups.get_mut(&group) else { continue };
            for ((topic, partition), offsets) in &mut *partitions {
                if let Some(PendingOffset { value, position }) = offsets.remove(&producer) {
                    let key = OffsetCommitKey { group: group.clone(), topic: topic.clone(), partition: *partition };
                    committed.push((key, value, position));
                }
            }
            partitions.retain(|_, offsets| !offsets.is_empty());
            if partitions.is_empty() {
                self.groups.remove(&group);
            }
        }
        debug_assert!(
            self.groups.values().flat_map(BTreeMap::values).all(|offsets| !offsets.contains_key(&producer)),
            "an offset stays pending after its marker (transaction rule 14)"
        );

        let mut is_aborted = result == Marker::Abort;
        if planted!(AbortedOffsetsCount) {
            is_aborted = false;
        }
        if is_aborted {
            return Vec::new();
        }

        // Older offsets of other open transactions must not replace these later (transaction rule 14).
        for (key, _, position) in &committed {
            self.replace(key, *position);
        }
        committed.into_iter().map(|(key, value, _)| (key, value)).collect()
    }

    /// Whether a transaction is about to change the offset of a partition.
    pub(super) fn has(&self, group: &str, topic: &str, partition: i32) -> bool {
        let partitions = self.groups.get(group);
        partitions.is_some_and(|partitions| partitions.contains_key(&(topic.to_owned(), partition)))
    }

    /// Whether a group has pending offsets.
    pub(super) fn has_group(&self, group: &str) -> bool {
        self.groups.contains_key(group)
    }

    /// Returns the groups with pending offsets.
    pub(super) fn groups(&self) -> impl Iterator<Item = &String> {
        self.groups.keys()
    }

    /// Returns the partitions of a group with pending offsets.
    pub(super) fn keys<'a>(&'a self, group: &'a str) -> impl Iterator<Item = OffsetCommitKey> + 'a {
        let partitions = self.groups.get(group).into_iter().flat_map(BTreeMap::keys);
        partitions.map(|(topic, partition)| OffsetCommitKey {
            group: group.to_owned(),
            topic: topic.clone(),
            partition: *partition,
        })
    }

    /// Returns the pending offsets in a topic.
    pub(super) fn in_topic<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = OffsetCommitKey> + 'a {
        let all = self.groups.keys().flat_map(|group| self.keys(group));
        all.filter(move |key| key.topic == topic)
    }

    pub(super) fn save(&self) -> Vec<SavedPendingOffset> {
        let mut saved = Vec::new();
        for (group, partitions) in &self.groups {
            for ((topic, partition), offsets) in partitions {
                let key = OffsetCommitKey { group: group.clone(), topic: topic.clone(), partition: *partition };
                for (producer, pending) in offsets {
                    let record = Change::offset(&key, Some(&pending.value));
                    saved.push(SavedPendingOffset {
                        producer: *producer,
                        position: pending.position.0,
                        key: record.key.into(),
                        value: record.value.unwrap_or_default().into(),
                    });
                }
            }
        }
        saved
    }

    pub(super) fn load(saved: Vec<SavedPendingOffset>) -> Self {
        let mut pending = Self::default();
        for SavedPendingOffset { producer, position, key, value } in saved {
            let change = Change { key: key.into(), value: Some(value.into()) };
            if let DecodedRecord::Offset(key, Some(value)) = change.decode() {
                pending.add(producer, key, value, Offset(position));
            }
        }
        pending
    }
}
