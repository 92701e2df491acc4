//! Recovery of partitions and clusters that have lost their majority for good: an operator chooses a replica, which
//! continues as the only voter with the log that it has.
//!
//! The logs of all other replicas are ignored from then on, and their Raft ids are never used again. A replica that
//! comes back later starts empty and copies the log of the chosen one. If no replica is left, the partition starts
//! again: from its backup, or empty.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::EntryId;
use prost::Message;
use uuid::Uuid;

use super::bucket::stored::Beginning;
use super::change::{Change, Command, Kind, PartitionChange};
use super::image::{Image, LogEnd, Partition, ReplicaId};
use super::limits::PRODUCER_ID_BLOCK;
use super::placement::initial_partition;
use crate::rejection::Rejection;

/// Number of replica numbers and producer id blocks that a recovery skips, because the lost nodes may have allocated
/// them without the surviving node knowing.
const SKIPPED_IDS: u32 = 1_000_000;
/// Number of terms that a partition skips when it starts empty. The lost replicas took their terms with them, and
/// clients ignore a leader whose epoch is below one that they have seen.
const SKIPPED_TERMS: u64 = 1_000_000;

/// Notes that an operator has chosen a replica. It reports the end of its log next.
pub(super) fn recover(image: &Image, topic_id: Uuid, index: i32, raft_id: u64) -> (Vec<Change>, Result<(), Rejection>) {
    match chosen(image, topic_id, index, raft_id) {
        Ok(partition) if Some(&partition) == image.partition(topic_id, index) => (Vec::new(), Ok(())),
        Ok(partition) => (vec![partition.changed(topic_id)], Ok(())),
        Err(rejection) => (Vec::new(), Err(rejection)),
    }
}

/// Lets a partition start again without records.
pub(super) fn recover_empty(
    image: &Image,
    topic_id: Uuid,
    index: i32,
    raft_id: u64,
) -> (Vec<Change>, Result<(), Rejection>) {
    match begin_again(image, topic_id, index, raft_id, Beginning::default()) {
        Ok(changes) => (changes, Ok(())),
        Err(rejection) => (Vec::new(), Err(rejection)),
    }
}

/// Makes a new replica the only voter of a partition, in a term above all earlier ones.
pub(super) fn begin_again(
    image: &Image,
    topic_id: Uuid,
    index: i32,
    raft_id: u64,
    beginning: Beginning,
) -> Result<Vec<Change>, Rejection> {
    let before = chosen(image, topic_id, index, raft_id)?;

    // The highest term that anyone has reported, or that a backup or an earlier recovery has used.
    let mut known_term = before.recovered_in_term;
    known_term = known_term.max(image.bucket.beginning(topic_id, index).term);
    known_term = known_term.max(beginning.term);
    for end in &before.log_ends {
        known_term = known_term.max(end.known_term);
    }
    if let Some(sole_voter) = before.sole_voter {
        known_term = known_term.max(sole_voter.term);
    }
    let term = known_term + SKIPPED_TERMS;

    let mut next_replica = image.next_replica;
    let empty_log = LogEnd { raft_id, known_term, last: EntryId::default() };
    let partition =
        Partition { recovered_in_term: term, ..before.with_sole_voter(&empty_log, term, &mut next_replica) };
    let mut changes = vec![partition.changed(topic_id), Kind::NextReplica(next_replica).into()];
    changes.extend(image.bucket.begin_at(topic_id, index, beginning));
    Ok(changes)
}

/// Returns the partition with a replica marked as the operator's choice. A replica that is still joining may be chosen
/// too, because it can have the log of an earlier data directory of its node.
fn chosen(image: &Image, topic_id: Uuid, index: i32, raft_id: u64) -> Result<Partition, Rejection> {
    let partition = if topic_id.is_nil() { None } else { image.partition(topic_id, index) };
    let Some(partition) = partition else {
        return Err(Rejection::new(ErrorCode::UnknownTopicOrPartition, "the partition does not exist".to_owned()));
    };

    let node_id = ReplicaId::from_raft_id(raft_id).node_id;
    if partition.raft_id_on(node_id) != Some(raft_id) {
        let message = format!("broker {node_id} has no replica of the partition: choose another broker");
        return Err(Rejection::new(ErrorCode::EligibleLeadersNotAvailable, message));
    }
    Ok(Partition { recovers_from: raft_id, ..partition.clone() })
}

impl Image {
    /// Returns the replica id with which a node becomes the only voter of the controller's Raft group in a recovery.
    pub fn recovery_replica(&self, node_id: i32) -> ReplicaId {
        ReplicaId::new(node_id, self.next_replica.saturating_add(SKIPPED_IDS))
    }

    /// Returns the command that makes a replica the only voter of the controller's Raft group, and skips ids that may
    /// be in use.
    pub fn recovery_command(&self, alone: ReplicaId, random: u64) -> Vec<u8> {
        let founders = self.controllers.as_ref().map(|group| group.founders.clone()).unwrap_or_default();
        let group = PartitionChange { founders, ..initial_partition(vec![alone.raft_id]) };
        let producer_ids = i64::from(SKIPPED_IDS).saturating_mul(PRODUCER_ID_BLOCK);
        let mut changes = vec![
            Kind::Controllers(group).into(),
            Kind::NextReplica(alone.number()).into(),
            Kind::NextProducerId(self.next_producer_id.saturating_add(producer_ids)).into(),
            self.registry.skip_ids(random),
        ];
        if !self.operations.voters.is_empty() {
            changes.push(Kind::voters([]).into());
        }
        Command { changes }.encode_to_vec()
    }
}
