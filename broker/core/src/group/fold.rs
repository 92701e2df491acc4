//! How records and markers change the replicated state.

use highwater_protocol::coordinator_record::GroupMetadataValue;
use highwater_protocol::ids::Offset;
use highwater_protocol::records::marker::TransactionMarker;

use super::consumer::{ConsumerGroup, ConsumerRecord, ConsumerSoftState};
use super::records::DecodedRecord;
use super::{Group, GroupMachine, TypeChange};
use crate::record::Change;

/// Number of producers without an open transaction that a partition remembers, in order to detect duplicate transaction
/// markers.
const KEPT_PRODUCERS: usize = 10_000;

impl GroupMachine {
    pub(super) fn fold_record(&mut self, change: &Change) {
        match change.decode() {
            DecodedRecord::Offset(key, value) => {
                // The younger record wins, so no open transaction may put its offset in force later (transaction rule 14).
                self.pending.replace(&key, Offset(i64::MAX));
                self.offsets.fold(key, value);
            }
            DecodedRecord::PartitionCount(key, value) => self.partition_counts.fold(key, value),
            DecodedRecord::Group(id, value) => {
                self.fold_and_count(id, |machine, id| machine.fold_generation(id, value))
            }
            DecodedRecord::Consumer(id, record) => {
                self.fold_and_count(id, |machine, id| machine.fold_consumer(&id, record, change.value.is_none()));
            }
            DecodedRecord::Share(id, record) => {
                self.has_folded_share_record = true;
                self.fold_and_count(id, |machine, id| machine.fold_share(id, record));
            }
            DecodedRecord::Other => {}
        }
    }

    fn fold_generation(&mut self, id: String, value: Option<GroupMetadataValue>) {
        match value {
            Some(value) => self.generations.insert(id, value),
            None => self.generations.remove(&id),
        };
    }

    fn fold_consumer(&mut self, id: &str, record: ConsumerRecord, is_tombstone: bool) {
        let exists = matches!(self.groups.get(id), Some(Group::Consumer(..)));
        if exists && record.deletes_group() {
            self.groups.remove(id);
            self.schedule(id);
            return;
        }

        if !exists && !is_tombstone {
            let group = Group::Consumer(ConsumerGroup::new(id), ConsumerSoftState::default());
            self.groups.insert(id.to_owned(), group);
        }
        if let Some(Group::Consumer(group, _)) = self.groups.get_mut(id) {
            group.fold(record);
        }
    }

    /// Applies a transaction marker. If the transaction is committed, its pending offsets become the groups' committed
    /// offsets.
    pub(super) fn fold_marker(&mut self, marker: &TransactionMarker, offset: Offset) {
        self.transactions.fold_marker(marker, offset);
        self.transactions.forget_oldest(KEPT_PRODUCERS);
        for (key, value) in self.pending.end(marker.producer_id, marker.result) {
            self.offsets.fold(key, Some(value));
        }
    }

    pub(super) fn finish_type_change(&mut self, id: String, change: TypeChange) {
        match (change, self.groups.get_mut(&id)) {
            (TypeChange::ToConsumer(new), Some(Group::Consumer(_, soft))) => *soft = new,
            (TypeChange::ToConsumer(_), _) => {}
            (TypeChange::ToClassic(group), _) => {
                self.groups.insert(id.clone(), Group::Classic(group));
            }
        }
        self.schedule(&id);
    }
}
