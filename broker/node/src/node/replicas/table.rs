//! A map from partitions to values. Each message and each batch looks one up, so each topic has a row that is indexed
//! by the partition number.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use highwater_protocol::ids::PartitionId;
use uuid::Uuid;

/// A map from partitions to values, with one row per topic that is indexed by partition number. Invariant: each row
/// ends with a value.
pub(super) struct PartitionTable<T>(BTreeMap<Uuid, Vec<Option<T>>>);

impl<T> Default for PartitionTable<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T> PartitionTable<T> {
    pub(super) fn get(&self, (topic, partition): &PartitionId) -> Option<&T> {
        self.0.get(topic)?.get(usize::try_from(*partition).ok()?)?.as_ref()
    }

    pub(super) fn insert(&mut self, (topic, partition): PartitionId, value: T) {
        let position = usize::try_from(partition).expect("the partitions of an image count from 0");
        let row = self.0.entry(topic).or_default();
        row.resize_with(row.len().max(position + 1), || None);
        row[position] = Some(value);
    }

    pub(super) fn remove(&mut self, (topic, partition): &PartitionId) -> Option<T> {
        let row = self.0.get_mut(topic)?;
        let value = row.get_mut(usize::try_from(*partition).ok()?)?.take();
        while row.pop_if(|last| last.is_none()).is_some() {}
        if row.is_empty() {
            self.0.remove(topic);
        }
        value
    }

    /// Panics unless each row ends with a value, and each value is at the position that `id_of` gives for it.
    pub(super) fn check_invariants(&self, id_of: impl Fn(&T) -> PartitionId) {
        for (topic, row) in &self.0 {
            assert!(matches!(row.last(), Some(Some(_))), "the row of topic {topic} does not end with a value");
            for (partition, value) in (0..).zip(row) {
                assert!(value.as_ref().is_none_or(|value| id_of(value) == (*topic, partition)), "a value is misplaced");
            }
        }
    }

    /// All values, in the order of their partitions.
    pub(super) fn values(&self) -> impl Iterator<Item = &T> {
        self.0.values().flatten().flatten()
    }

    /// Returns the values of a range of topics, in the order of their partitions.
    pub(super) fn values_of(&self, topics: RangeInclusive<Uuid>) -> impl Iterator<Item = &T> {
        self.0.range(topics).flat_map(|(_, row)| row).flatten()
    }
}
