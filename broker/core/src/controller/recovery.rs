//! Recovery of partitions and clusters that have lost their majority for good: an operator chooses a replica, which
//! continues as the only voter with the log that it has.
//!
//! The logs of all other replicas are ignored from then on, and their Raft ids are never used again. A replica that comes
//! back later starts empty and copies the log of the chosen one.

use highwater_protocol::error_code::ErrorCode;
use prost::Message;
use uuid::Uuid;

use super::change::{Change, Command, Kind};
use super::image::{Image, Partition, ReplicaId};
use super::placement::initial_partition;
use super::{Rejection, Reply};

/// Number of replica numbers and producer id blocks to skip, because the lost nodes may have used them without the chosen
/// one knowing.
const SKIPPED_IDS: u32 = 1_000_000;

/// Notes that an operator has chosen a replica. It reports the end of its log next.
pub(super) fn recover(image: &Image, topic_id: Uuid, index: i32, raft_id: u64) -> (Vec<Change>, Reply) {
    match chosen(image, topic_id, index, raft_id) {
        Ok(partition) if Some(&partition) == image.partition(topic_id, index) => (Vec::new(), Reply::Accepted),
        Ok(partition) => (vec![partition.changed(topic_id)], Reply::Accepted),
        Err((code, message)) => (Vec::new(), Reply::Rejected { code, message }),
    }
}

fn chosen(image: &Image, topic_id: Uuid, index: i32, raft_id: u64) -> Result<Partition, Rejection> {
    let partition = image.partition(topic_id, index).filter(|_| !topic_id.is_nil());
    let partition =
        partition.ok_or_else(|| (ErrorCode::UnknownTopicOrPartition, "the partition does not exist".to_owned()))?;
    let node_id = ReplicaId::from_raft_id(raft_id).node_id;
    if partition.raft_id_on(node_id) != Some(raft_id) || partition.joining.contains(&raft_id) {
        let message = format!("broker {node_id} has no complete replica of the partition: choose another broker");
        return Err((ErrorCode::EligibleLeadersNotAvailable, message));
    }
    Ok(Partition { recovers_from: raft_id, ..partition.clone() })
}

impl Image {
    /// Returns the id under which a node continues alone with the controller's log.
    pub fn recovery_replica(&self, node_id: i32) -> ReplicaId {
        ReplicaId::new(node_id, self.next_replica.saturating_add(SKIPPED_IDS))
    }

    /// Returns the command that makes a replica the only voter of the controller's Raft group, and skips ids that may be in
    /// use.
    pub fn recovery_command(&self, alone: ReplicaId) -> Vec<u8> {
        let founders = self.controllers.as_ref().map(|group| group.founders.clone()).unwrap_or_default();
        let group = super::change::PartitionChange { founders, ..initial_partition(vec![alone.raft_id]) };
        let producer_ids = i64::from(SKIPPED_IDS).saturating_mul(super::PRODUCER_ID_BLOCK);
        let mut changes = vec![
            Kind::Controllers(group).into(),
            Kind::NextReplica(alone.number()).into(),
            Kind::NextProducerId(self.next_producer_id.saturating_add(producer_ids)).into(),
        ];
        changes.extend((!self.operations.voters.is_empty()).then(|| Kind::voters([]).into()));
        Command { changes }.encode_to_vec()
    }
}
